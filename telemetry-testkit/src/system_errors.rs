//! OS errors whose code and text vary by platform, for building the messages that tests expect.

use std::io;

/// Returns this platform's version of `No such file or directory (os error 2)`.
pub fn file_not_found() -> io::Error {
    io::Error::from_raw_os_error(2)
}

/// Returns this platform's version of `Connection refused (os error 111)`.
pub fn connection_refused() -> io::Error {
    ErrorCodes { linux: 111, macos: 61, windows: 10061 }.error()
}

/// Returns this platform's version of `Connection reset by peer (os error 104)`.
pub fn connection_reset() -> io::Error {
    ErrorCodes { linux: 104, macos: 54, windows: 10054 }.error()
}

struct ErrorCodes {
    linux: i32,
    macos: i32,
    windows: i32,
}

impl ErrorCodes {
    fn error(&self) -> io::Error {
        io::Error::from_raw_os_error(match std::env::consts::OS {
            "macos" => self.macos,
            "windows" => self.windows,
            _ => self.linux,
        })
    }
}
