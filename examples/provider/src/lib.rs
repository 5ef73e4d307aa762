//! A provider that reports this machine's GPUs.

use std::fs;
use std::io::ErrorKind;

use telemetry_core::{CollectError, Reading, Section, Version, register_values};

/// The machine's GPUs.
#[derive(Section)]
#[section(reason = "Shows how many servers could use a GPU")]
pub struct AcmeGpu {
    /// GPU device files in `/dev/dri`.
    pub device_count: u64,
    /// The Nvidia driver version.
    pub driver: Reading<Version>,
}

register_values!(AcmeGpu, read);

fn read() -> Result<AcmeGpu, CollectError> {
    let device_count = match fs::read_dir("/dev/dri") {
        Ok(files) => files.count() as u64,
        // No directory means no devices. After any other error, the count is unknown.
        Err(error) if error.kind() == ErrorKind::NotFound => 0,
        Err(error) => return Err(error.into()),
    };
    Ok(AcmeGpu { device_count, driver: driver().into() })
}

fn driver() -> Result<Version, CollectError> {
    Ok(fs::read_to_string("/sys/module/nvidia/version")?.trim().parse()?)
}
