//! Every acknowledged report is stored exactly once, no matter when receivers are killed.

use crate::fixtures::kills::{check, is_long_run};
use crate::support::TestReceiver;

#[test]
fn killing_the_receiver_neither_loses_nor_duplicates_reports() {
    check(&mut [TestReceiver::start()], if is_long_run() { 50 } else { 10 }, |_| {});
}
