//! File ownership when root runs commands on a service user's database. These tests need root.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, lchown, symlink};

use rustix::process::Signal;
use telemetry_testkit::skip_unless;

use crate::support::{TestReceiver, assert_contains, exported, report};

const ROOT: u32 = 0;
const SERVICE: u32 = 65_532;
const OTHER_USER: u32 = 4711;

const DATABASE: &str = "telemetry.sqlite";
const KEY: &str = "telemetry.key";
const LOCK: &str = "telemetry.sqlite.lock";

/// Returns a stopped receiver whose files belong to [`SERVICE`], in a world-writable directory owned by root. Returns
/// `None` if the test isn't running as root.
fn on_root_owned_volume() -> Option<TestReceiver> {
    skip_unless!(Root);

    let mut receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    receiver.succeed(&["backup", "backup.sqlite"]);
    receiver.signal(Signal::TERM);
    assert!(receiver.wait());

    fs::set_permissions(receiver.directory.path(), Permissions::from_mode(0o777)).unwrap();
    for name in [DATABASE, KEY, LOCK] {
        set_owner(&receiver, name, SERVICE);
    }
    Some(receiver)
}

fn set_owner(receiver: &TestReceiver, name: &str, user: u32) {
    chown(receiver.path(name), Some(user), Some(user)).unwrap();
}

fn owner(receiver: &TestReceiver, name: &str) -> u32 {
    fs::metadata(receiver.path(name)).unwrap().uid()
}

fn remove_database(receiver: &TestReceiver) {
    for suffix in ["", "-wal", "-shm", ".lock"] {
        let _ = fs::remove_file(receiver.path(&format!("{DATABASE}{suffix}")));
    }
}

#[test]
fn lock_file_inherits_the_database_owner() {
    let Some(receiver) = on_root_owned_volume() else { return };
    set_owner(&receiver, KEY, ROOT);
    receiver.verify(1);

    fs::remove_file(receiver.path(LOCK)).unwrap();
    receiver.verify(1);
    assert_eq!(owner(&receiver, LOCK), SERVICE);

    set_owner(&receiver, LOCK, ROOT);
    receiver.verify(1);
    assert_eq!(owner(&receiver, LOCK), SERVICE);
}

#[test]
fn restore_keeps_the_database_owner_and_backups_belong_to_the_caller() {
    let Some(receiver) = on_root_owned_volume() else { return };
    set_owner(&receiver, KEY, ROOT);

    receiver.succeed(&["backup", "new.sqlite"]);
    receiver.succeed(&["restore", "new.sqlite"]);

    assert_eq!(owner(&receiver, "new.sqlite"), ROOT);
    assert_eq!(owner(&receiver, DATABASE), SERVICE);
}

#[test]
fn new_database_inherits_the_key_file_owner() {
    let Some(receiver) = on_root_owned_volume() else { return };

    for command in [["restore", "backup.sqlite"], ["import", "export"]] {
        remove_database(&receiver);
        receiver.succeed(&command);

        assert_eq!(owner(&receiver, DATABASE), SERVICE, "{command:?}");
        assert_eq!(owner(&receiver, LOCK), SERVICE, "{command:?}");
    }
}

/// This happens on a new machine, where root copies the key file into the service's directory.
#[test]
fn new_database_inherits_the_directory_owner_if_root_owns_the_key_file() {
    let Some(receiver) = on_root_owned_volume() else { return };
    remove_database(&receiver);
    set_owner(&receiver, KEY, ROOT);
    set_owner(&receiver, ".", SERVICE);

    receiver.succeed(&["restore", "backup.sqlite"]);

    assert_eq!(owner(&receiver, DATABASE), SERVICE);
    assert_eq!(owner(&receiver, LOCK), SERVICE);
}

#[test]
fn unrelated_files_at_the_lock_path_are_never_chowned() {
    let Some(receiver) = on_root_owned_volume() else { return };
    let lock = receiver.path(LOCK);
    set_owner(&receiver, ".", SERVICE);
    fs::write(receiver.path("other"), "").unwrap();

    set_owner(&receiver, LOCK, OTHER_USER);
    assert!(receiver.fail(&["verify"]).contains("the file is owned by another user"));
    assert_eq!(owner(&receiver, LOCK), OTHER_USER);

    fs::remove_file(&lock).unwrap();
    symlink("other", &lock).unwrap();
    assert!(receiver.fail(&["verify"]).contains("not a regular file"));
    assert_eq!(owner(&receiver, "other"), ROOT);

    fs::remove_file(&lock).unwrap();
    fs::hard_link(receiver.path("other"), &lock).unwrap();
    assert!(receiver.fail(&["verify"]).contains("the file has multiple hard links"));
    assert_eq!(owner(&receiver, "other"), ROOT);

    fs::rename(receiver.path("backup.sqlite"), &lock).unwrap();
    receiver.verify(1);
    assert_eq!(owner(&receiver, LOCK), ROOT);
}

/// Returns a stopped receiver without a database, in a directory of [`SERVICE`]. Root owns the empty file `other`.
fn with_file_of_root() -> Option<TestReceiver> {
    let receiver = on_root_owned_volume()?;
    remove_database(&receiver);
    set_owner(&receiver, ".", SERVICE);
    fs::write(receiver.path("other"), "").unwrap();
    Some(receiver)
}

#[test]
fn root_follows_a_link_of_the_service_only_to_a_file_of_the_service() {
    let Some(receiver) = with_file_of_root() else { return };
    symlink("link", receiver.path(DATABASE)).unwrap();
    symlink("other", receiver.path("link")).unwrap();
    lchown(receiver.path("link"), Some(SERVICE), None).unwrap();

    for command in [["import", "export"], ["restore", "backup.sqlite"]] {
        assert_contains(&receiver.fail(&command), "can't follow the link");
        assert_eq!(owner(&receiver, "other"), ROOT);
    }

    set_owner(&receiver, "other", SERVICE);
    receiver.succeed(&["import", "export"]);
}

#[test]
fn hard_linked_database_is_not_given_to_the_service() {
    let Some(receiver) = with_file_of_root() else { return };
    fs::hard_link(receiver.path("other"), receiver.path(DATABASE)).unwrap();

    receiver.succeed(&["import", "export"]);

    assert_eq!(owner(&receiver, "other"), ROOT);
}

/// With systemd's `DynamicUser`, the state directory itself is such a link.
#[test]
fn database_behind_links_of_root_is_given_to_the_service() {
    let Some(receiver) = with_file_of_root() else { return };
    for (link, target) in [("state", "."), (DATABASE, "link"), ("link", "other")] {
        symlink(target, receiver.path(link)).unwrap();
    }

    receiver.succeed(&["import", "export", "--database", "state/telemetry.sqlite"]);

    assert_eq!(owner(&receiver, "other"), SERVICE);
}
