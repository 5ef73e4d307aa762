//! Tests the serialization format of sets.

use croaring::Bitmap;

use super::support::{TestStore, day};
use crate::store::sets::{ALL, Sets};
use crate::store::tables::days::sets::batches;

/// The set {1, 2} in the portable Roaring bitmap format, which all releases read and write.
const ONE_AND_TWO: &str = "3A30000001000000000001001000000001000200";

async fn store_with_one_and_two() -> TestStore {
    let store = TestStore::new().await;
    let mut sets = Sets::default();
    sets.add(ALL, "", Bitmap::from([1, 2]));

    let mut transaction = store.begin().await.unwrap();
    transaction.write_sets(day(1), &sets).await.unwrap();
    transaction.commit().await.unwrap();
    store
}

#[tokio::test]
async fn sets_are_stored_in_the_portable_format() {
    let store = store_with_one_and_two().await;

    let query = "SELECT hex(installations) FROM telemetry_set";
    let stored: Vec<String> = store.snapshot().await.unwrap().fetch_column(query, []).await.unwrap();
    assert_eq!(stored, [ONE_AND_TWO]);
}

#[tokio::test]
async fn loading_a_corrupt_set_returns_an_error() {
    let store = store_with_one_and_two().await;
    let unsorted = ONE_AND_TWO.replace("1000000001000200", "1000000002000100");
    let cut_off = &ONE_AND_TWO[..ONE_AND_TWO.len() - 2];

    for damaged in ["", "FFFFFFFFFFFFFFFF", cut_off, &unsorted] {
        store.execute(&format!("UPDATE telemetry_set SET installations = x'{damaged}'")).await;

        let error = store.snapshot().await.unwrap().all_sets(day(1)).await.unwrap_err();
        assert!(error.to_string().contains("a stored installation set is damaged"), "{damaged}: {error}");
    }
}

#[test]
fn batches_hold_eight_mebibytes_or_one_larger_field() {
    let sizes = [("a", 5), ("b", 3), ("c", 1), ("d", 20), ("e", 1)].map(|(field, size)| (field, size << 20));

    assert_eq!(batches(sizes), [vec!["a", "b"], vec!["c"], vec!["d"], vec!["e"]]);
}
