//! The `import` command.

mod columns;
mod matching;
mod node_logs;
mod previous_collector;
