//! The commands and procedures that back up, copy, erase and migrate data.

mod backup_and_restore;
mod copy_retention;
mod deletion_requests;
mod erase;
mod guides;
mod restore;
mod upgrades;
mod while_serving;
