//! The files and sockets that the running agent needs, but is denied access to.
//!
//! `check` can't find this out itself, because it runs as root. So the agent tests its own access, and stores each
//! [`Denial`] in its status file, with the owner and mode that it saw. `check` reports the denial until they change,
//! so that a repair shows at once. The agent repeats its test regularly, which catches any other kind of repair.
//!
//! The status file belongs to the agent's user, so a path in it is only compared and printed, never opened.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use self::obstacle::{Obstacle, is_denied};
use crate::findings::Problem;
use crate::systemd_paths::{HEADERS_ADVICE, PASSWORD_ADVICE};

/// A file or socket that the agent opens again for each report.
#[derive(Debug)]
pub(crate) struct NeededFile {
    pub(crate) purpose: Purpose,
    pub(crate) path: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Purpose {
    NodeSocket,
    NodeCaFile,
    PasswordFile,
    EndpointCaFile,
    HeaderFile,
}

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct Denial {
    obstacle: Option<Obstacle>,
    path: String,
    purpose: Purpose,
}

impl NeededFile {
    /// Tests this process's access.
    pub(crate) fn denial(&self) -> Option<Denial> {
        // Look first. After a repair between the two steps, the new mode must not be stored as the denying one.
        let obstacle = Obstacle::find(&self.path);
        is_denied(self).then(|| Denial { obstacle, path: self.path.display().to_string(), purpose: self.purpose })
    }
}

impl Purpose {
    /// Returns the advice for an agent that is denied access.
    pub(crate) fn fix(self) -> String {
        match self {
            Self::NodeSocket => {
                "run the agent as the node's user (for the service, use the socket.conf drop-in)".to_owned()
            }
            Self::NodeCaFile | Self::EndpointCaFile => "make it world-readable".to_owned(),
            Self::PasswordFile => format!("let the agent's user read it ({PASSWORD_ADVICE})"),
            Self::HeaderFile => format!("let the agent's user read it ({HEADERS_ADVICE})"),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::NodeSocket => "the node's socket",
            Self::NodeCaFile | Self::EndpointCaFile => "the CA file",
            Self::PasswordFile => "the password file",
            Self::HeaderFile => "the header file",
        }
    }
}

impl Denial {
    /// Returns `true` if the denial doesn't affect third-party sinks.
    pub(crate) fn affects_only_endpoint(&self) -> bool {
        matches!(self.purpose, Purpose::EndpointCaFile | Purpose::HeaderFile)
    }

    /// Returns `true` if the owner or mode has changed. This is known only for the command's `own` files.
    pub(crate) fn is_outdated(&self, own: &[NeededFile]) -> bool {
        let Some(file) = own.iter().find(|file| file.path == Path::new(&self.path)) else { return false };
        self.obstacle.as_ref().is_some_and(|obstacle| obstacle.has_changed(&file.path))
    }

    pub(crate) fn problem(&self) -> Problem {
        let path = Path::new(&self.path);
        let cause = match self.obstacle.as_ref().and_then(|obstacle| obstacle.locate(path)) {
            Some(directory) if directory != path => format!("permission denied for {}", directory.display()),
            _ => "permission denied".to_owned(),
        };

        let reason = format!("the running agent can't open {} {} ({cause})", self.purpose.name(), self.path);
        Problem::new(reason, self.purpose.fix())
    }
}

#[cfg(unix)]
mod obstacle {
    use std::fs;
    use std::os::unix::fs::MetadataExt;
    use std::path::Path;

    use rustix::fs::{Access, AtFlags, CWD, accessat};
    use rustix::io::Errno;
    use serde::{Deserialize, Serialize};

    use super::{NeededFile, Purpose};

    /// The ID that a user namespace shows for foreign users and groups. The service has one, through `PrivateUsers=`.
    const UNMAPPED_ID: u32 = 65534;

    /// Asks the kernel instead of opening the file, so that the node gets no additional connection.
    pub(super) fn is_denied(file: &NeededFile) -> bool {
        let access = if file.purpose == Purpose::NodeSocket { Access::WRITE_OK } else { Access::READ_OK };
        accessat(CWD, &file.path, access, AtFlags::EACCESS) == Err(Errno::ACCESS)
    }

    /// The denied file as the agent saw it, or the directory above it that the agent can't enter.
    #[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
    pub(super) struct Obstacle {
        /// The inode's change time, in seconds and nanoseconds.
        changed: (i64, i64),
        device: u64,
        group: u32,
        /// 0 for the file itself, 1 for its directory, and so on.
        level: usize,
        mode: u32,
        owner: u32,
    }

    impl Obstacle {
        pub(super) fn find(path: &Path) -> Option<Self> {
            let mut parts = path.ancestors().enumerate();
            let (level, file) = parts.find_map(|(level, part)| Some((level, fs::metadata(part).ok()?)))?;

            let changed = (file.ctime(), file.ctime_nsec());
            Some(Self { changed, device: file.dev(), group: file.gid(), level, mode: file.mode(), owner: file.uid() })
        }

        pub(super) fn locate<'a>(&self, path: &'a Path) -> Option<&'a Path> {
            path.ancestors().nth(self.level)
        }

        /// Whether the owner, group or mode is different now. New contents or a recreated socket aren't enough.
        pub(super) fn has_changed(&self, path: &Path) -> bool {
            let Some(Ok(file)) = self.locate(path).map(fs::metadata) else { return false };
            let changed = (file.ctime(), file.ctime_nsec());

            // On another device, the agent saw a mount of its sandbox, such as the empty /home of `ProtectHome=`.
            if file.dev() != self.device || changed == self.changed {
                return false;
            }

            // An ID that the agent couldn't see can't be compared. But `chown` sets only the change time, unlike a write.
            let may_be_chowned = changed != (file.mtime(), file.mtime_nsec());
            let differs = |seen, id| seen != id && (seen != UNMAPPED_ID || may_be_chowned);
            file.mode() != self.mode || differs(self.owner, file.uid()) || differs(self.group, file.gid())
        }
    }
}

/// Stubs for Windows, where files have no mode, and there is no service with a user of its own.
#[cfg(windows)]
mod obstacle {
    use std::path::Path;

    use serde::{Deserialize, Serialize};

    use super::NeededFile;

    pub(super) fn is_denied(_file: &NeededFile) -> bool {
        false
    }

    #[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
    pub(super) struct Obstacle;

    impl Obstacle {
        pub(super) fn find(_path: &Path) -> Option<Self> {
            None
        }

        pub(super) fn locate<'a>(&self, _path: &'a Path) -> Option<&'a Path> {
            None
        }

        pub(super) fn has_changed(&self, _path: &Path) -> bool {
            false
        }
    }
}
