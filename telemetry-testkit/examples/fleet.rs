//! Prints a simulated fleet's reports up to yesterday, for `telemetry-receiver import -`. The arguments are the number
//! of installations and the number of days.

use std::{env, io};

use telemetry_testkit::Fleet;

fn main() -> io::Result<()> {
    let mut numbers = env::args().skip(1).filter_map(|number| number.parse().ok());
    let installations = numbers.next().unwrap_or(300);
    let days = numbers.next().unwrap_or(90);

    Fleet::until_yesterday(installations, days).export(&mut io::BufWriter::new(io::stdout().lock()))
}
