//! Finds messages in a program's log. A missing message is an error, so the demo can't show what didn't happen.

use anyhow::{Context, Result, ensure};

/// Everything that a program has logged so far.
pub(crate) struct Log(pub(crate) String);

/// A registered provider or sink.
pub(crate) struct Plugin<'a> {
    pub(crate) name: &'a str,
    pub(crate) crate_name: &'a str,
}

impl Log {
    /// Returns the most recent message that contains `text`.
    pub(crate) fn last(&self, text: &str) -> Result<&str> {
        let message = self.messages().filter(|message| message.contains(text)).last();
        message.with_context(|| format!("the log doesn't contain {text:?}:\n{}", self.0))
    }

    /// Returns the agent's startup notice, from its heading to the schedule.
    pub(crate) fn notice(&self) -> Result<String> {
        let schedule = self.last("Telemetry reports will be collected")?;

        let from_heading = self.messages().skip_while(|message| *message != "Telemetry");
        let lines: Vec<_> = from_heading.take_while(|message| *message != schedule).collect();
        ensure!(!lines.is_empty(), "the log doesn't contain the startup notice:\n{}", self.0);

        Ok(format!("{}\n{schedule}", lines.join("\n")))
    }

    /// Parses the lists that follow `prefix`. An entry looks like `LogSink (telemetry-log-sink 0.1.0)`.
    pub(crate) fn plugins(&self, prefix: &str) -> Result<Vec<Plugin<'_>>> {
        let lists = self.messages().filter_map(|message| message.strip_prefix(prefix));

        let mut plugins = Vec::new();
        for entry in lists.flat_map(|list| list.split(", ")) {
            let (name, origin) = entry.split_once(" (").with_context(|| format!("expected a crate in {entry:?}"))?;
            let crate_name = origin.split(' ').next().unwrap_or(origin);
            plugins.push(Plugin { name, crate_name });
        }

        ensure!(!plugins.is_empty(), "the log doesn't contain {prefix:?}:\n{}", self.0);
        Ok(plugins)
    }

    /// Returns the messages without their timestamps and levels.
    fn messages(&self) -> impl Iterator<Item = &str> {
        self.0.lines().filter_map(|line| {
            let (_, message) = line.split_once(" INFO ").or_else(|| line.split_once(" DEBUG "))?;
            Some(message)
        })
    }
}
