//! What `erase` reports for each installation, date range or field.

pub(super) enum EraseOutcome {
    /// What was erased, or would be, such as `3 reports`.
    Found(String),
    /// Why there is nothing to erase.
    Nothing(String),
}
