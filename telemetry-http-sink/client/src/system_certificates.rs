//! Loads the system's root certificates.

use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use webpki::anchor_from_trusted_cert;

use crate::certificates::{RootsError, certificates, no_certificates_error, read_bytes};

/// The environment variable for a CA file that replaces the system's roots.
const FILE_VARIABLE: &str = "SSL_CERT_FILE";

/// The environment variable for CA directories that replace the system's roots.
const DIRECTORY_VARIABLE: &str = "SSL_CERT_DIR";

/// Returns the system's root certificates, or those in `SSL_CERT_FILE` and `SSL_CERT_DIR`.
///
/// Each call reads them again, which takes a few milliseconds.
///
/// # Errors
///
/// If there are no roots. The error is [`RootsError::NotInstalled`] only if the system has no certificate file at all.
pub fn roots_of_system() -> Result<Arc<RootCertStore>, RootsError> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty());
    let locations =
        Locations { file: variable(FILE_VARIABLE).map(PathBuf::from), directories: variable(DIRECTORY_VARIABLE) };

    load(&locations).map(Arc::new)
}

/// The values of `SSL_CERT_FILE` and `SSL_CERT_DIR`. If neither is set, the system's default locations are used.
struct Locations {
    file: Option<PathBuf>,
    /// A list of directories in the same format as `PATH`.
    directories: Option<OsString>,
}

/// Lists the certificate files, followed by their directories, so that an unreadable directory can be reported.
fn files(Locations { file, directories }: &Locations) -> Vec<PathBuf> {
    let (file, directories) = match (file, directories) {
        #[cfg(all(unix, not(target_os = "macos")))]
        (None, None) => {
            let mut found = openssl_probe::probe();

            // `openssl_probe` treats an inaccessible directory as missing, which would hide the permission error.
            let default_directory = Path::new("/etc/ssl/certs");
            if default_directory.try_exists().is_err() {
                found.cert_dir.push(default_directory.to_owned());
            }
            (found.cert_file, found.cert_dir)
        }
        _ => (file.clone(), directories.iter().flat_map(env::split_paths).collect::<Vec<_>>()),
    };

    let entries = directories.iter().filter_map(|directory| fs::read_dir(directory).ok()).flatten().flatten();
    let entries = entries.map(|entry| entry.path()).filter(|path| !is_sibling_symlink(path));
    file.into_iter().chain(entries).chain(directories.iter().cloned()).collect()
}

/// Returns `true` for a symlink within one directory, such as the hash link that OpenSSL needs per certificate.
fn is_sibling_symlink(path: &Path) -> bool {
    fs::read_link(path).is_ok_and(|file| file.components().count() == 1)
}

/// Loads the roots. One usable certificate is enough, because system stores often include unusable ones.
fn load(locations: &Locations) -> Result<RootCertStore, RootsError> {
    let files = files(locations);
    if locations.file.is_none() && locations.directories.is_none() {
        return load_system(&files);
    }

    let mut roots = RootCertStore::empty();
    let mut file_error = None;
    for path in &files {
        let result = read_bytes(path).and_then(|file| add_file(&mut roots, &file));
        // Report errors only for `SSL_CERT_FILE`, because directories may contain unrelated files.
        if locations.file.as_ref() == Some(path) {
            file_error = result.err();
        }
    }

    if roots.is_empty() { Err(no_roots_error(locations, file_error)) } else { Ok(roots) }
}

/// Loads the system's CA files. `rustls-native-certs` reads the same ones, but treats an empty variable as a path.
///
/// Callers may fall back to other roots on [`RootsError::NotInstalled`], so an unusable file is a different error.
#[cfg(all(unix, not(target_os = "macos")))]
fn load_system(paths: &[PathBuf]) -> Result<RootCertStore, RootsError> {
    /// The bundle size limit in bytes. It is generous, because companies add their own CAs to the system's bundle.
    const MAX_BUNDLE_SIZE: u64 = 64 * 1024 * 1024;

    let mut roots = RootCertStore::empty();
    let mut first_problem = None;
    for path in paths {
        let problem = if path.is_dir() {
            fs::read_dir(path).err().map(RootsError::Unreadable)
        } else {
            let file = crate::file::read_bytes(path, MAX_BUNDLE_SIZE).map_err(RootsError::Unreadable);
            match file.and_then(|file| add_file(&mut roots, &file)) {
                // Reported only if no roots are found at all, which means that this file's certificates are damaged.
                Ok(()) => Some(RootsError::Damaged { number: 1 }),
                // Uninstalling the `ca-certificates` package can leave dangling symlinks.
                Err(RootsError::Unreadable(error)) if error.kind() == std::io::ErrorKind::NotFound => None,
                // Ignore unrelated files, such as a README.
                Err(RootsError::Invalid) if path.extension().is_none_or(|end| end != "crt" && end != "pem") => None,
                Err(error) => Some(error),
            }
        };

        if let (None, Some(cause)) = (&first_problem, problem) {
            first_problem = Some(RootsError::InSystem { path: path.clone(), cause: Box::new(cause) });
        }
    }

    if roots.is_empty() { Err(first_problem.unwrap_or(RootsError::NotInstalled)) } else { Ok(roots) }
}

/// Loads the roots from the platform's native certificate store.
#[cfg(any(not(unix), target_os = "macos"))]
fn load_system(_paths: &[PathBuf]) -> Result<RootCertStore, RootsError> {
    let found = rustls_native_certs::load_native_certs();

    let mut roots = RootCertStore::empty();
    for certificate in &found.certs {
        add(&mut roots, certificate);
    }
    if !roots.is_empty() {
        return Ok(roots);
    }

    // A variable that is set here must be empty. `load_native_certs` treated it as a path and skipped the store.
    if let Some(variable) = [FILE_VARIABLE, DIRECTORY_VARIABLE].into_iter().find(|name| env::var_os(name).is_some()) {
        return Err(RootsError::EmptyVariable(variable));
    }
    match found.errors.into_iter().next() {
        Some(error) => Err(RootsError::Unreadable(std::io::Error::other(error))),
        None => Err(RootsError::NotInstalled),
    }
}

fn no_roots_error(locations: &Locations, file_error: Option<RootsError>) -> RootsError {
    if let Some(file) = &locations.file {
        // If nothing else is wrong with the file, its certificates are damaged.
        let cause = file_error.unwrap_or(RootsError::Damaged { number: 1 });
        return RootsError::InVariable { variable: FILE_VARIABLE, path: file.clone(), cause: Box::new(cause) };
    }

    if let Some(list) = &locations.directories {
        let cause = fs::read_dir(list).map_or_else(RootsError::Unreadable, |_| RootsError::Invalid);
        return RootsError::InVariable { variable: DIRECTORY_VARIABLE, path: list.into(), cause: Box::new(cause) };
    }

    RootsError::NotInstalled
}

fn add_file(roots: &mut RootCertStore, file: &[u8]) -> Result<(), RootsError> {
    let found = certificates(file);
    if found.is_empty() {
        return Err(no_certificates_error(file));
    }

    for certificate in found.iter().flatten() {
        add(roots, certificate);
    }
    Ok(())
}

/// Adds a root, skipping duplicates and certificates that `rustls` doesn't support. System stores contain both.
fn add(roots: &mut RootCertStore, certificate: &CertificateDer<'_>) {
    let Ok(root) = anchor_from_trusted_cert(certificate) else { return };
    if !roots.roots.contains(&root) {
        roots.roots.push(root.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write_new_ca(path: &Path) {
        fs::copy(telemetry_testkit::Authority::new().unwrap().file(), path).unwrap();
    }

    #[test]
    fn roots_follow_changes_to_their_files() {
        let temp = tempfile::tempdir().unwrap();
        let [one, other] = ["one.pem", "other.pem"].map(|name| temp.path().join(name));
        let check = |expected: usize| {
            let roots = load(&Locations { file: None, directories: Some(temp.path().into()) }).unwrap().roots;
            assert_eq!(roots.len(), expected);
            roots
        };

        write_new_ca(&one);
        let first = check(1);
        write_new_ca(&other);
        check(2);

        fs::remove_file(&one).unwrap();
        let second = check(1);
        assert_ne!(first, second);
        write_new_ca(&other);
        assert_ne!(check(1), second);

        let damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        for (text, problem) in [("hello", "no PEM certificates"), (damaged, "a damaged certificate (number 1)")] {
            fs::write(&other, text).unwrap();
            let locations = Locations { file: Some(other.clone()), directories: None };
            let error = load(&locations).unwrap_err().to_string();
            assert_eq!(error, format!("SSL_CERT_FILE points to {}, which contains {problem}", other.display()));
        }
    }

    /// Asserts the error message when `variable` points to `path`.
    #[cfg(unix)]
    #[track_caller]
    fn check(variable: &str, path: &Path, expected: &str) {
        let locations = match variable {
            FILE_VARIABLE => Locations { file: Some(path.into()), directories: None },
            _ => Locations { file: None, directories: Some(path.into()) },
        };
        let error = load(&locations).unwrap_err();

        let expected = expected.replace("PATH", &path.display().to_string());
        assert!(error.to_string().starts_with(&format!("{variable} points to {expected}")), "{error}");
    }

    #[test]
    #[cfg(unix)]
    fn ssl_cert_variables_reject_missing_oversized_and_special_files() {
        let temp = tempfile::tempdir().unwrap();
        let [sparse, pipe] = ["sparse", "pipe"].map(|name| temp.path().join(name));
        let file = "SSL_CERT_FILE";
        let directory = "SSL_CERT_DIR";

        check(file, Path::new("/no/such.pem"), "PATH, which can't be read: No such file");
        check(directory, Path::new("/no/such"), "PATH, which can't be read: No such file");
        check(directory, temp.path(), "PATH, which contains no PEM certificates");

        fs::File::create(&sparse).unwrap().set_len(8 << 30).unwrap();
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        check(file, &sparse, "PATH, which can't be read: the file is larger than 1 MiB");
        for path in [pipe.as_path(), Path::new("/dev/zero"), temp.path()] {
            check(file, path, "PATH, which can't be read: not a regular file");
        }
        check(directory, temp.path(), "PATH, which contains no PEM certificates");
    }

    #[test]
    #[cfg(all(unix, not(target_os = "macos")))]
    fn unusable_system_bundle_is_not_reported_as_not_installed() {
        let temp = tempfile::tempdir().unwrap();
        let [bundle, readme, link] = ["ca-certificates.crt", "README", "old.pem"].map(|name| temp.path().join(name));
        let load = || load_system(&files(&Locations { file: None, directories: Some(temp.path().into()) }));
        let is_reported = || matches!(load(), Err(RootsError::InSystem { path, .. }) if path == bundle);

        fs::write(readme, "hello").unwrap();
        std::os::unix::fs::symlink("/no/such.crt", link).unwrap();
        std::assert_matches!(load(), Err(RootsError::NotInstalled));

        fs::write(&bundle, "").unwrap();
        assert!(is_reported(), "the operator has removed all authorities");

        fs::write(&bundle, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n").unwrap();
        assert!(is_reported(), "the bundle is damaged");

        write_new_ca(&bundle);
        assert_eq!(load().unwrap().len(), 1);

        // A symlink loop is unreadable even for root.
        fs::remove_file(&bundle).unwrap();
        std::os::unix::fs::symlink(&bundle, &bundle).unwrap();
        assert!(is_reported(), "the bundle is unreadable");
    }

    #[test]
    fn ssl_cert_dir_loads_roots_from_every_listed_directory() {
        let cas = [(); 2].map(|()| telemetry_testkit::Authority::new().unwrap());
        let locations = cas.each_ref().map(|ca| {
            let directory = tempfile::tempdir().unwrap();
            fs::copy(ca.file(), directory.path().join("authority.pem")).unwrap();
            fs::write(directory.path().join("README"), "hello").unwrap();
            directory
        });

        let list = env::join_paths(locations.iter().map(tempfile::TempDir::path)).unwrap();
        assert_eq!(load(&Locations { file: None, directories: Some(list) }).unwrap().len(), 2);
    }
}
