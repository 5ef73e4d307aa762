//! A frozen clock, so that the minute or day can't roll over during a test.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{self, Command, Stdio};

use anyhow::{Context, Result, ensure};

const LIBRARY: &str = "stopped-clock.so";

/// Compiles a library into `directory`, and returns the environment variables that preload it. A program that loads it
/// reads the current time, as a Unix timestamp, from the file `clock` in its working directory.
pub fn stopped_clock(directory: &Path) -> Result<[(&'static str, PathBuf); 2]> {
    let temporary = directory.join(format!("clock.{}", process::id()));

    let mut compiler = Command::new("cc");
    compiler.args(["-shared", "-fPIC", "-x", "c", "-", "-o"]).arg(&temporary);
    let mut compiling = compiler.stdin(Stdio::piped()).spawn().context("no C compiler")?;
    compiling.stdin.take().context("no input")?.write_all(SOURCE.as_bytes())?;
    ensure!(compiling.wait()?.success(), "the clock can't be compiled");

    // Rename instead of overwriting, because another test binary may have the old library loaded.
    fs::rename(temporary, directory.join(LIBRARY))?;

    // The loader splits `LD_PRELOAD` at spaces, so the directory can't be part of it.
    Ok([("LD_LIBRARY_PATH", directory.to_owned()), ("LD_PRELOAD", LIBRARY.into())])
}

const SOURCE: &str = r#"
#include <stdio.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    static time_t shown;
    if (clock != CLOCK_REALTIME) {
        return (int)syscall(SYS_clock_gettime, clock, time);
    }
    FILE *file = fopen("clock", "r");
    if (file) {
        // The file is empty for a moment while a test writes it.
        time_t read;
        if (fscanf(file, "%ld", &read) == 1) {
            shown = read;
        }
        fclose(file);
    }
    *time = (struct timespec){.tv_sec = shown};
    return 0;
}
"#;
