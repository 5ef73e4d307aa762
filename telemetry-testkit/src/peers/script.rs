//! Scripted behaviour for simulated servers.

use std::collections::VecDeque;

use super::answer::Answer;
use super::steps::Step;
use super::watched::Watched;

/// An [`Answer`] for each request, or [`Step`]s for each connection. The last entry repeats.
#[derive(Debug)]
pub struct Script<T>(Watched<VecDeque<T>>);

impl<T: Clone> Script<T> {
    /// Returns the next entry, or `None` if the script is empty.
    pub(crate) fn next(&self) -> Option<T> {
        self.0.change(|remaining| if remaining.len() > 1 { remaining.pop_front() } else { remaining.front().cloned() })
    }

    pub(crate) fn replace(&self, entries: Vec<T>) {
        self.0.change(|remaining| *remaining = entries.into());
    }
}

impl<T> From<Vec<T>> for Script<T> {
    fn from(entries: Vec<T>) -> Self {
        Self(Watched::new(entries.into()))
    }
}

/// The same response for each request.
impl From<Answer> for Script<Answer> {
    fn from(answer: Answer) -> Self {
        vec![answer].into()
    }
}

/// The same steps for each connection.
impl From<Vec<Step>> for Script<Vec<Step>> {
    fn from(steps: Vec<Step>) -> Self {
        vec![steps].into()
    }
}

impl<T> Default for Script<T> {
    fn default() -> Self {
        Vec::new().into()
    }
}
