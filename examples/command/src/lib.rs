//! A provider that runs a command, and survives one that hangs.

use std::process::Stdio;

use telemetry_core::{CollectError, Context, Provider, Section, register_provider};
use tokio::process::Command;

/// The machine's file systems.
#[derive(Section)]
#[section(reason = "Shows how many volumes to test with")]
pub struct AcmeDisks {
    /// Mounted local file systems.
    pub mount_count: usize,
}

#[derive(Default)]
struct DisksProvider;

register_provider!(DisksProvider);

impl Provider for DisksProvider {
    type Section = AcmeDisks;

    async fn collect(&self, _: &Context) -> Result<AcmeDisks, CollectError> {
        let table = run("/bin/df", &["-l", "-P"]).await?;
        Ok(AcmeDisks { mount_count: table.lines().skip(1).count() })
    }
}

async fn run(program: &str, arguments: &[&str]) -> Result<String, CollectError> {
    let mut command = Command::new(program);
    command.args(arguments).env_clear().stdin(Stdio::null()).kill_on_drop(true);

    let output = command.output().await?;
    if !output.status.success() {
        return Err(CollectError::Invalid("the command failed"));
    }
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

#[cfg(all(test, unix))]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::mpsc;
    use std::time::Duration;
    use std::{fs, process, thread};

    use telemetry_core::Telemetry;
    use telemetry_core::testing::{self, PRODUCT};

    use super::*;

    /// Only a failing test waits this long.
    const TIMEOUT: Duration = Duration::from_secs(30);

    #[test]
    fn file_systems_are_counted() {
        assert!(testing::collect(&DisksProvider).unwrap().mount_count > 0);
    }

    #[test]
    fn hung_command_is_killed_and_the_next_report_has_the_section() {
        // The command holds this pipe open, so reading it ends when the command does.
        let directory = tempfile::tempdir().unwrap();
        let pipe = directory.path().join("pipe");
        assert!(process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());

        let script = format!("exec /bin/sleep 120 > '{}'", pipe.display());
        let (ended, has_ended) = mpsc::channel();
        thread::spawn(move || ended.send(fs::read(pipe).unwrap()));

        let telemetry = Telemetry::builder(PRODUCT).provider(HangsOnce { script, has_run: false.into() }).start();
        let report = || telemetry.preview().wait(TIMEOUT).unwrap().unwrap().into_report();

        assert_eq!(report().absent()[0].to_string(), "acmeDisks (timed out after 5 s)");
        assert!(has_ended.recv_timeout(TIMEOUT).is_ok(), "the command is still running");
        assert!(report().text().contains("mountCount"));
    }

    /// Runs a script for the first report, and `df` for the later ones.
    struct HangsOnce {
        script: String,
        has_run: AtomicBool,
    }

    impl Provider for HangsOnce {
        type Section = AcmeDisks;

        async fn collect(&self, cx: &Context) -> Result<AcmeDisks, CollectError> {
            if !self.has_run.swap(true, Ordering::SeqCst) {
                run("/bin/sh", &["-c", &self.script]).await?;
            }
            DisksProvider.collect(cx).await
        }
    }
}
