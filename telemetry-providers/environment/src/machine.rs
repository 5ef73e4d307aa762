//! Reads this machine: its system, its processor, its limits, and signs of a container.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::SystemTime;
use std::{env, fs};

use telemetry_core::{CollectError, Context, Version};

use crate::cgroup::Cgroups;
use crate::operating_system::{self, OperatingSystem};
use crate::os_release::OsRelease;
use crate::process::{is_started_at, shares_root};
use crate::{Architecture, file, resources};

const NO_CORES: CollectError = CollectError::Unavailable("can't determine the number of CPU cores");
const UNSEEN: CollectError = CollectError::NotThere("the server process isn't visible to this process");
const CONTAINED: CollectError =
    CollectError::NotThere("the machine's CPU core count isn't visible from inside a container");
const UNMARKED: CollectError = CollectError::NotThere(
    "can't tell whether this is a container: other processes are hidden, but no runtime was detected",
);
const NO_MEMORY: CollectError = CollectError::Unavailable("can't determine the total memory");
const NO_ARCHITECTURE: CollectError = CollectError::NotThere("unrecognized CPU architecture");

/// The machine of this process. Create a new value for each report. A host can take single values from it,
/// such as [`Machine::cores`], and supply the others.
#[derive(Clone, Debug)]
pub struct Machine {
    root: PathBuf,
    variables: Variables,
    /// Whether a container engine or an image has set a variable that [`Variables`] lacks.
    has_variable_of_engine: bool,
    cgroups: Cgroups,
    release: OnceLock<OsRelease>,
}

/// Environment variables that are signs of a container, if they are set and not empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Variables {
    /// `DOTNET_RUNNING_IN_CONTAINER`.
    pub dotnet_running_in_container: bool,
    /// `KUBERNETES_SERVICE_HOST`.
    pub kubernetes_service_host: bool,
}

impl Machine {
    /// Reads this machine, with the environment variables of this process.
    #[must_use]
    pub fn this() -> Self {
        let has_variable_of_engine = has_variable_of_engine(|name| env::var_os(name)?.into_string().ok());
        Self { has_variable_of_engine, ..Self::new("/", Variables::of_process()) }
    }

    /// Reads this machine, but all files from the tree under `root`.
    #[must_use]
    pub fn new(root: impl Into<PathBuf>, variables: Variables) -> Self {
        let root = root.into();
        let cgroups = Cgroups::new(&root);
        Self { root, variables, has_variable_of_engine: false, cgroups, release: OnceLock::new() }
    }

    /// Returns the operating system. For Linux, it is the distribution.
    ///
    /// # Errors
    ///
    /// If reports have no name for it.
    pub fn operating_system(&self) -> Result<OperatingSystem, CollectError> {
        match OperatingSystem::of_target(env::consts::OS) {
            Some(OperatingSystem::Linux) => Ok(self.release().system),
            other => other.ok_or(CollectError::NotThere("unrecognized operating system")),
        }
    }

    /// Returns the version of the operating system. For Linux, it is that of the distribution.
    ///
    /// # Errors
    ///
    /// If the version or the distribution is unknown, or if the version does not consist of numbers.
    pub fn operating_system_version(&self) -> Result<Version, CollectError> {
        match OperatingSystem::of_target(env::consts::OS) {
            Some(OperatingSystem::Linux) => self.release().version.clone(),
            _ => operating_system::version(),
        }
    }

    /// Whether another process of this machine has the same root directory, and so the same operating system. In another
    /// container, it does not.
    ///
    /// `started` is the start time of that process. If this process can't see the other one, the result is `false`.
    #[must_use]
    pub fn shares_system_with(&self, process: u32, started: SystemTime) -> bool {
        is_started_at(&self.root, process, started) && shares_root(&self.root, process)
    }

    /// Returns the number of cores that this process can use. Affinity and quota limit it, and a part of a core counts as one.
    ///
    /// # Errors
    ///
    /// If the system does not return it.
    pub fn cores(&self) -> Result<u32, CollectError> {
        let process = resources::available_cores().ok_or(NO_CORES)?;
        Ok(resources::limited_cores(process, self.cgroups.core_limits()))
    }

    /// Returns the number of cores that another process of this machine can use.
    ///
    /// `started` is the start time of that process. It is needed because the same number can mean another process in a container.
    ///
    /// # Errors
    ///
    /// If this process can't see the other one or its limits.
    pub fn cores_of(&self, process: u32, started: SystemTime) -> Result<u32, CollectError> {
        if !is_started_at(&self.root, process, started) {
            return Err(UNSEEN);
        }

        let name = process.to_string();
        let cgroups = Cgroups::for_process(&self.root, &name);
        if !cgroups.have_visible_cores() {
            return Err(UNSEEN);
        }

        let cores = resources::available_cores_to(&self.root, &name).ok_or(UNSEEN)?;
        Ok(resources::limited_cores(cores, cgroups.core_limits()))
    }

    /// Returns the number of all cores of the machine, without the limits of this process.
    ///
    /// # Errors
    ///
    /// If this process can be in a container, or if the system does not return it.
    pub fn all_cores(&self) -> Result<u32, CollectError> {
        match self.is_container() {
            Ok(false) => resources::online_cores(&self.root).ok_or(NO_CORES),
            Ok(true) => Err(CONTAINED),
            Err(unknown) => Err(unknown),
        }
    }

    /// Returns the memory that this process can use, in bytes. Control groups can limit it.
    ///
    /// # Errors
    ///
    /// If the system does not return it.
    pub fn memory(&self) -> Result<u64, CollectError> {
        let machine = resources::total_memory().ok_or(NO_MEMORY)?;
        Ok(resources::limited_memory(machine, self.cgroups.memory_limits()))
    }

    /// Whether this process runs in a container.
    ///
    /// Container engines create `/.dockerenv`, `/run/.containerenv`, `/run/systemd/container` or `/run/host/container-manager`.
    /// Images of .NET set `DOTNET_RUNNING_IN_CONTAINER`, LXC and some images set `container`, and Amazon ECS sets
    /// `AWS_EXECUTION_ENV`. Kubernetes counts as a container.
    ///
    /// # Errors
    ///
    /// If there is no such sign, but the control groups can't be read, or the process is in a process namespace of its own.
    pub fn is_container(&self) -> Result<bool, CollectError> {
        let has_variable = self.variables.dotnet_running_in_container || self.has_variable_of_engine;
        if has_variable || has_mark(&self.root) || self.is_kubernetes()? {
            return Ok(true);
        }

        // containerd alone leaves no mark. But sandboxes on a host have such a namespace, too, so it proves nothing.
        if has_own_process_namespace(&self.root) && !is_wsl(&self.root) { Err(UNMARKED) } else { Ok(false) }
    }

    /// Whether this process runs on Kubernetes.
    ///
    /// It has the variable `KUBERNETES_SERVICE_HOST`, the directory of a service account, or a control group with `kubepods`
    /// in its name.
    ///
    /// # Errors
    ///
    /// If there is no sign of it, but the control groups can't be read.
    pub fn is_kubernetes(&self) -> Result<bool, CollectError> {
        let account = self.root.join("var/run/secrets/kubernetes.io/serviceaccount");
        let is_marked = self.variables.kubernetes_service_host || account.is_dir();
        if is_marked { Ok(true) } else { self.cgroups.are_of_kubernetes() }
    }

    /// Returns the architecture of this process.
    ///
    /// # Errors
    ///
    /// If reports have no name for it.
    pub fn architecture(&self) -> Result<Architecture, CollectError> {
        Architecture::of_target(env::consts::ARCH).ok_or(NO_ARCHITECTURE)
    }

    /// Returns the size of the file system with `data`, in bytes.
    ///
    /// This takes at most 1 s. If a file system has not answered by then, later calls fail at once until it does.
    ///
    /// # Errors
    ///
    /// If the directory can't be read in time.
    pub async fn disk(&self, cx: &Context, data: &Path) -> Result<u64, CollectError> {
        resources::disk_size(cx, data).await
    }

    fn release(&self) -> &OsRelease {
        self.release.get_or_init(|| OsRelease::under(&self.root))
    }
}

/// Whether a container engine has left a mark below this root.
fn has_mark(root: &Path) -> bool {
    let exists = |mark| root.join(mark).exists();
    let names_engine = |mark| file::read_small(&root.join(mark)).is_some_and(|name| is_engine(&name));

    exists(".dockerenv")
        || exists("run/.containerenv")
        || names_engine("run/systemd/container")
        || names_engine("run/host/container-manager")
}

/// Whether a container engine or an image has set one of the variables that `value` returns.
fn has_variable_of_engine(value: impl Fn(&str) -> Option<String>) -> bool {
    // Windows ignores the case of names, so it would also find a user's `CONTAINER`.
    let names_engine = cfg!(unix) && value("container").is_some_and(|name| is_engine(&name));
    names_engine || value("AWS_EXECUTION_ENV").is_some_and(|name| name.starts_with("AWS_ECS_"))
}

/// systemd treats WSL as a container, but it is a virtual machine.
const WSL: &str = "wsl";

fn is_engine(name: &str) -> bool {
    !matches!(name.trim(), "" | WSL)
}

fn is_wsl(root: &Path) -> bool {
    file::read_small(&root.join("run/systemd/container")).is_some_and(|name| name.trim() == WSL)
}

fn has_own_process_namespace(root: &Path) -> bool {
    /// Linux gives this fixed number to the namespace in which it starts.
    const FIRST: &str = "pid:[4026531836]";

    fs::read_link(root.join("proc/self/ns/pid")).is_ok_and(|namespace| namespace != Path::new(FIRST))
}

impl Variables {
    /// Reads the variables of this process.
    #[must_use]
    pub fn of_process() -> Self {
        let is_set = |name| env::var_os(name).is_some_and(|value| !value.is_empty());
        Self {
            dotnet_running_in_container: is_set("DOTNET_RUNNING_IN_CONTAINER"),
            kubernetes_service_host: is_set("KUBERNETES_SERVICE_HOST"),
        }
    }
}

#[cfg(test)]
mod tests;
