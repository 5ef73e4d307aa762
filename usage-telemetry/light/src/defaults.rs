//! Builder defaults shared by this crate and `usage-telemetry`.

use std::path::{self, Path, PathBuf};

use telemetry_core::Builder;
use telemetry_log_sink::ReportText;
use telemetry_record_sink::RecordDirectory;

/// Adds all linked providers and sinks, and the settings for a plain-text log and the data directory.
pub fn with_defaults(builder: Builder, data_dir: Option<PathBuf>) -> Builder {
    let name = builder.product().name;
    let no_data_dir =
        format!("Each telemetry report will be counted as a separate installation: {name} has no data directory");

    let builder =
        builder.default_setting(ReportText::PlainText).warn_without_state_dir("installation", no_data_dir).discover();
    let Some(directory) = data_dir else { return builder };

    // Make the path absolute at startup, in case the server calls `chdir` later. The core does this for `state_dir`.
    with_settings_for(builder, &directory).state_dir(&directory).at_start(move |builder| {
        let resolved = path::absolute(Path::new(".").join(&directory)).unwrap_or(directory);
        with_settings_for(builder, &resolved)
    })
}

/// Adds the settings that contain the path of the data directory.
fn with_settings_for(builder: Builder, data_dir: &Path) -> Builder {
    #[cfg(feature = "environment")]
    let builder = builder
        .default_setting(crate::environment::DataDirectory(data_dir.to_owned()))
        .default_setting(crate::environment::CreatedAtStart(data_dir.to_owned()));

    builder.default_setting(RecordDirectory::new(data_dir.join("telemetry-reports")))
}
