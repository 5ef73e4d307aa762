//! The certificates of the authorities that this system trusts.

use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls_native_certs::load_native_certs;
use webpki::anchor_from_trusted_cert;

use crate::certificates::{RootsError, certificates, read_bytes, without_certificates};

/// The variables that replace the system's roots.
const VARIABLES: [&str; 2] = ["SSL_CERT_FILE", "SSL_CERT_DIR"];

/// The values of [`VARIABLES`], if they are set.
type Places = [Option<OsString>; 2];

/// Returns the roots of this system, or those in `SSL_CERT_FILE` and `SSL_CERT_DIR`.
///
/// Decoding them takes milliseconds, so they stay in memory until one of their files changes.
///
/// # Errors
///
/// If there are no roots. The error names the variable, if one is set.
pub fn roots_of_system() -> Result<Arc<RootCertStore>, RootsError> {
    static LAST: Mutex<Option<Roots>> = Mutex::new(None);
    let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
    current(&mut last, VARIABLES.map(|name| env::var_os(name).filter(|value| !value.is_empty())))
}

/// Returns the last roots, or reads them again.
fn current(last: &mut Option<Roots>, places: Places) -> Result<Arc<RootCertStore>, RootsError> {
    let roots = match last.take().filter(|last| last.are_current(&places)) {
        Some(roots) => roots,
        None => Roots::read(places)?,
    };
    Ok(Arc::clone(&last.insert(roots).store))
}

/// Decoded roots, and the files that they are from.
struct Roots {
    store: Arc<RootCertStore>,
    places: Places,
    /// Also the directories, which change with each new and each removed file. Empty if changes can't be seen.
    files: Vec<(PathBuf, Version)>,
}

/// When a file was changed and created, and its size.
type Version = Option<(SystemTime, Option<SystemTime>, u64)>;

/// Some file systems have times of whole seconds. A later change could have the same time.
const SMALLEST_AGE: Duration = Duration::from_secs(2);

impl Roots {
    fn read(places: Places) -> Result<Self, RootsError> {
        let now = SystemTime::now();
        let paths = files(&places);
        // A change while they are read counts as a later one.
        let mut files: Vec<_> = paths.iter().map(|path| (path.clone(), version(path))).collect();
        let is_old = |time: SystemTime| now.duration_since(time).is_ok_and(|age| age >= SMALLEST_AGE);
        if files.iter().any(|(_, version)| version.is_some_and(|(changed, ..)| !is_old(changed))) {
            files = Vec::new();
        }
        Ok(Self { store: Arc::new(load(&places, &paths)?), places, files })
    }

    /// All clients of one report share the roots without another look at the files.
    fn are_current(&self, places: &Places) -> bool {
        let are_unchanged = || !self.files.is_empty() && self.files.iter().all(|(path, known)| version(path) == *known);
        self.places == *places && (Arc::strong_count(&self.store) > 1 || are_unchanged())
    }
}

fn version(path: &Path) -> Version {
    let file = fs::metadata(path).ok()?;
    Some((file.modified().ok()?, file.created().ok(), file.len()))
}

/// The files with certificates, and their directories.
fn files([file, directories]: &Places) -> Vec<PathBuf> {
    let (file, directories) = match (file, directories) {
        // `load_native_certs` reads the same.
        #[cfg(all(unix, not(target_os = "macos")))]
        (None, None) => {
            let found = openssl_probe::probe();
            (found.cert_file, found.cert_dir)
        }
        _ => (file.as_ref().map(PathBuf::from), directories.iter().flat_map(env::split_paths).collect::<Vec<_>>()),
    };
    let entries = directories.iter().filter_map(|directory| fs::read_dir(directory).ok()).flatten().flatten();
    let entries = entries.map(|entry| entry.path()).filter(|path| !is_second_name(path));
    file.into_iter().chain(entries).chain(directories.iter().cloned()).collect()
}

/// Whether this is a link to a file of the same directory. OpenSSL needs one for each certificate.
fn is_second_name(path: &Path) -> bool {
    fs::read_link(path).is_ok_and(|file| file.components().count() == 1)
}

fn load([file, directories]: &Places, files: &[PathBuf]) -> Result<RootCertStore, RootsError> {
    let [file_variable, directory_variable] = VARIABLES;
    let in_variable = |variable, path, cause| RootsError::InVariable { variable, path, cause: Box::new(cause) };
    let mut roots = RootCertStore::empty();
    // If nothing else is wrong with the file, but there are no roots, its certificates are damaged.
    let damaged = |file| in_variable(file_variable, PathBuf::from(file), RootsError::Damaged { number: 1 });
    let mut error = file.as_ref().map(damaged);
    if file.is_none() && directories.is_none() {
        load_native_certs().certs.iter().for_each(|certificate| add(&mut roots, certificate));
    } else {
        for path in files {
            // Directories can have other files, too.
            if let (Err(cause), true) = (add_file(&mut roots, path), file.as_ref().is_some_and(|file| path == file)) {
                error = Some(in_variable(file_variable, path.clone(), cause));
            }
        }
    }
    match (error, directories) {
        _ if !roots.is_empty() => Ok(roots),
        (Some(error), _) => Err(error),
        (None, Some(list)) => {
            let cause = fs::read_dir(list).map_or_else(RootsError::Unreadable, |_| RootsError::Invalid);
            Err(in_variable(directory_variable, list.into(), cause))
        }
        (None, None) => Err(RootsError::NotInstalled),
    }
}

fn add_file(roots: &mut RootCertStore, path: &Path) -> Result<(), RootsError> {
    let file = read_bytes(path)?;
    let found = certificates(&file);
    if found.is_empty() {
        return Err(without_certificates(&file));
    }
    found.iter().flatten().for_each(|certificate| add(roots, certificate));
    Ok(())
}

/// Systems have most certificates in several files, and some that `rustls` does not support.
fn add(roots: &mut RootCertStore, certificate: &CertificateDer<'_>) {
    let root = anchor_from_trusted_cert(certificate).ok().filter(|root| !roots.roots.contains(root));
    roots.roots.extend(root.map(|root| root.to_owned()));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(places: &Places) -> Result<RootCertStore, RootsError> {
        super::load(places, &files(places))
    }

    /// Writes a new authority to a file.
    #[cfg(unix)]
    fn write_authority(path: &Path) {
        fs::copy(telemetry_testkit::Authority::new().unwrap().file(), path).unwrap();
    }

    #[test]
    #[cfg(unix)] // Windows can't open a directory to change its time.
    fn certificates_count_as_soon_as_their_files_change() {
        let (mut last, temp) = (None, tempfile::tempdir().unwrap());
        let [one, other] = ["one.pem", "other.pem"].map(|name| temp.path().join(name));
        let places = || [None, Some(temp.path().into())];
        let mut check = |expected: usize| {
            let roots = current(&mut last, places()).unwrap().roots.clone();
            assert_eq!(roots.len(), expected);
            for path in [temp.path(), &one, &other].into_iter().filter(|path| path.exists()) {
                let an_hour_ago = SystemTime::now() - Duration::from_secs(3600);
                fs::File::open(path).unwrap().set_modified(an_hour_ago).unwrap();
            }
            current(&mut last, places()).unwrap();
            assert!(last.as_ref().unwrap().are_current(&places()));
            roots
        };
        write_authority(&one);
        let first = check(1);
        write_authority(&other);
        check(2);
        fs::remove_file(&one).unwrap();
        let second = check(1);
        assert_ne!(first, second);
        write_authority(&other);
        assert_ne!(check(1), second);
        let damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        for (text, problem) in
            [("hello", "no certificates in PEM form"), (damaged, "a damaged certificate, number 1: copy it again")]
        {
            fs::write(&other, text).unwrap();
            let error = current(&mut last, [Some(other.clone().into()), None]).unwrap_err().to_string();
            assert_eq!(error, format!("SSL_CERT_FILE names {}, which has {problem}", other.display()));
        }
    }

    /// Compares the error for a variable that names this path.
    #[cfg(unix)]
    #[track_caller]
    fn check(variable: &str, path: &Path, expected: &str) {
        let error = load(&VARIABLES.map(|name| (name == variable).then(|| path.as_os_str().to_owned()))).unwrap_err();
        let expected = expected.replace("PATH", &path.display().to_string());
        assert!(error.to_string().starts_with(&format!("{variable} names {expected}")), "{error}");
    }

    #[test]
    #[cfg(unix)]
    fn variables_name_small_regular_files() {
        let temp = tempfile::tempdir().unwrap();
        let [sparse, pipe] = ["sparse", "pipe"].map(|name| temp.path().join(name));
        let (file, directory) = ("SSL_CERT_FILE", "SSL_CERT_DIR");
        check(file, Path::new("/no/such.pem"), "PATH, which can't be read: No such file");
        check(directory, Path::new("/no/such"), "PATH, which can't be read: No such file");
        check(directory, temp.path(), "PATH, which has no certificates in PEM form");
        fs::File::create(&sparse).unwrap().set_len(8 << 30).unwrap();
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        check(file, &sparse, "PATH, which can't be read: it is larger than 1 MiB");
        for path in [pipe.as_path(), Path::new("/dev/zero"), temp.path()] {
            check(file, path, "PATH, which can't be read: it is not a regular file");
        }
        check(directory, temp.path(), "PATH, which has no certificates in PEM form");
    }

    #[test]
    fn all_directories_of_a_list_count_together() {
        let authorities = [(); 2].map(|()| telemetry_testkit::Authority::new().unwrap());
        let places = authorities.each_ref().map(|authority| {
            let place = tempfile::tempdir().unwrap();
            fs::copy(authority.file(), place.path().join("authority.pem")).unwrap();
            fs::write(place.path().join("README"), "hello").unwrap();
            place
        });
        let list = env::join_paths(places.iter().map(tempfile::TempDir::path)).unwrap();
        assert_eq!(load(&[None, Some(list)]).unwrap().len(), 2);
    }
}
