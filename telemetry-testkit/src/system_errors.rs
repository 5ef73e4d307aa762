//! Errors whose number and text differ between systems. Tests compare messages that contain them.

use std::io;

/// Such as `No such file or directory (os error 2)`.
pub fn file_not_found() -> io::Error {
    io::Error::from_raw_os_error(2)
}

/// Such as `Connection refused (os error 111)`.
pub fn connection_refused() -> io::Error {
    Numbers { linux: 111, macos: 61, windows: 10061 }.error()
}

/// Such as `Connection reset by peer (os error 104)`.
pub fn connection_reset() -> io::Error {
    Numbers { linux: 104, macos: 54, windows: 10054 }.error()
}

/// The number of one error on each system.
struct Numbers {
    linux: i32,
    macos: i32,
    windows: i32,
}

impl Numbers {
    fn error(&self) -> io::Error {
        io::Error::from_raw_os_error(match std::env::consts::OS {
            "macos" => self.macos,
            "windows" => self.windows,
            _ => self.linux,
        })
    }
}
