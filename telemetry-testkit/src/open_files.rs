//! Raises the test process's open file limit.

/// Raises the open file limit enough for many parallel tests. The macOS default is 256, and each server or database
/// uses several descriptors. The servers call this automatically.
///
/// Child processes inherit the limit, so a test that needs a low limit must set it on the child.
pub fn allow_many_open_files() {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

        const MIN_OPEN_FILES: u64 = 4096;

        let limit = getrlimit(Resource::Nofile);
        let wanted = limit.maximum.unwrap_or(MIN_OPEN_FILES).min(MIN_OPEN_FILES);
        if limit.current.is_some_and(|current| current < wanted) {
            // Ignore errors: a test that runs out of descriptors fails with its own message.
            let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), ..limit });
        }
    }
}
