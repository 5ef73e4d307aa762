//! Migrates the state files of earlier releases.

use std::path::Path;
use std::time::SystemTime;
use std::{fs, io};

use serde_json::{Map, Value, json};

use super::LOCK;
use crate::files::{self, OWNER_ONLY};
use crate::output;

/// The core's state file.
const STATE: &str = "telemetry.json";

// The state files of earlier releases, superseded by the core's state file.
const LAST_REPORT: &str = "last-report";
const SEEN_FIELDS: &str = "seen-fields";
const NOTICE: &str = "notice";

/// Migrates the state files of earlier releases to the core's state file.
pub(super) fn migrate(root: &Path, folder: &Path) -> io::Result<()> {
    // The first release stored `last-report` directly in the state directory. But if that directory has a lock file, it
    // is itself a node's folder, so leave its files alone.
    let in_root = root.join(LAST_REPORT);
    if !root.join(LOCK).exists() && in_root.exists() {
        fs::rename(in_root, folder.join(LAST_REPORT))?;
    }

    let last_report = files::read_to_string(&folder.join(LAST_REPORT)).ok();
    let fields = files::read_to_string(&folder.join(SEEN_FIELDS)).ok();
    if !folder.join(STATE).exists() && (last_report.is_some() || fields.is_some()) {
        let fields: Option<Map<_, _>> = fields.map(|text| text.lines().map(parse_seen_field).collect());
        let state = json!({ "fields": fields, "lastReport": last_report.as_deref().and_then(unix_seconds) });
        files::replace(&folder.join(STATE), &state.to_string(), OWNER_ONLY)?;
    }

    for name in [LAST_REPORT, SEEN_FIELDS, NOTICE] {
        let _ = fs::remove_file(folder.join(name));
    }
    Ok(())
}

/// Parses a line of `seen-fields`: a field's path and, for a new field, the time when a notice first announced it.
fn parse_seen_field(line: &str) -> (String, Value) {
    let (path, announced) = line.split_once(' ').unwrap_or((line, ""));
    (path.to_owned(), json!(unix_seconds(announced)))
}

fn unix_seconds(time: &str) -> Option<u64> {
    let time = output::parse_time(time)?;
    Some(time.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs())
}
