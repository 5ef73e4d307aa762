//! A provider that reports this machine's GPUs.

use std::fs;
use std::io::ErrorKind;

use telemetry_core::value::Version;
use telemetry_core::{CollectError, Reading, Section, register_values};

/// The machine's GPUs.
#[derive(Section)]
#[section(reason = "Shows how many servers could use a GPU")]
pub struct AcmeGpu {
    /// GPUs with a render node in `/dev/dri`.
    pub device_count: u64,
    /// The Nvidia driver version.
    pub driver: Reading<Version>,
}

register_values!(AcmeGpu, read);

fn read() -> Result<AcmeGpu, CollectError> {
    // The agent's service hides `/dev/dri`, so list the nodes in `/sys`.
    let device_count = match fs::read_dir("/sys/class/drm") {
        Ok(files) => count_render_nodes(files)?,
        // No directory means no devices. After any other error, the count is unknown.
        Err(error) if error.kind() == ErrorKind::NotFound => 0,
        Err(error) => return Err(error.into()),
    };
    Ok(AcmeGpu { device_count, driver: driver().into() })
}

/// A GPU has several entries, such as `card0` and `renderD128`, but only one render node.
fn count_render_nodes(files: fs::ReadDir) -> Result<u64, CollectError> {
    let mut count = 0;
    for file in files {
        if file?.file_name().to_string_lossy().starts_with("renderD") {
            count += 1;
        }
    }
    Ok(count)
}

fn driver() -> Result<Version, CollectError> {
    Ok(Version::parse_lossy(&fs::read_to_string("/sys/module/nvidia/version")?)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_gpu_is_counted_once() {
        let directory = tempfile::tempdir().unwrap();
        for name in ["card0", "card0-HDMI-A-1", "card1", "renderD128", "renderD129", "version"] {
            fs::write(directory.path().join(name), "").unwrap();
        }

        let files = fs::read_dir(directory.path()).unwrap();
        assert_eq!(count_render_nodes(files).unwrap(), 2);
    }
}
