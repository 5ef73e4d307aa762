//! Crashes, concurrent processes, wrong clocks, full disks and damaged files.

mod clocks;
mod concurrency;
mod damaged_files;
mod damaged_sets;
mod full_disk;
mod kills;
mod missing_files;
mod recovery;
