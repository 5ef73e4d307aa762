//! Builds the release artifacts: Debian packages, tarballs, container images, SBOMs and checksums.

use std::env::consts::ARCH;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use xshell::{Cmd, Shell, cmd};

use super::build::{BuildDirectories, Linkage, source_date_epoch, target_triple};
use super::licences;
use super::sysroot::{OLDEST_RELEASE, sysroot};
use crate::checking::{ensure_installed, require_programs};
use crate::terminal::line;
use crate::workspace::{self, DIST_PROFILE};

/// The version shared by all workspace crates.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

const CARGO_DEB_VERSION: &str = "3.8.0";
const CARGO_CYCLONEDX_VERSION: &str = "0.5.10";

/// The name of the test that generates each program's man pages and shell completions.
const MAN_PAGE_TEST: &str = "writes_manual_pages";

/// The trusted certificates and their licence, from Debian's package `ca-certificates`.
const CERTIFICATE_FILES: [&str; 2] = ["etc/ssl/certs/ca-certificates.crt", "usr/share/doc/ca-certificates/copyright"];

/// The checksum file, in `sha256sum` format.
const CHECKSUM_FILE: &str = "SHA256SUMS";

pub(super) fn debian_path(program: &str) -> Result<PathBuf> {
    let architectures = [("x86_64", "amd64"), ("aarch64", "arm64")];
    let found = architectures.into_iter().find(|(name, _)| *name == ARCH);
    let (_, architecture) = found.with_context(|| format!("unsupported architecture {ARCH}"))?;
    Ok(downloads()?.join(format!("{program}_{VERSION}-1_{architecture}.deb")))
}

/// Returns the path of a program's image archive for `docker load`.
pub(super) fn image_path(program: &str) -> Result<PathBuf> {
    Ok(downloads()?.join(format!("{}-image.tar", stem(program))))
}

fn stem(program: &str) -> String {
    format!("{program}-{VERSION}-{ARCH}-linux")
}

/// Returns the directory for the release artifacts and their checksums.
pub(crate) fn downloads() -> Result<PathBuf> {
    Ok(workspace::target()?.join("package/downloads"))
}

/// Generates the man pages of a built program, and writes its Debian package.
pub(super) fn build_debian(program: &str) -> Result<()> {
    // Selecting all crates reuses the build of the tests.
    workspace::run_test(&workspace::ALL, MAN_PAGE_TEST)?;
    pack_debian(program, &BuildDirectories::new()?, &debian_path(program)?)
}

/// Writes the Debian package of a built program. cargo-deb reads the table `package.metadata.deb` of the program's manifest.
pub(super) fn pack_debian(program: &str, directories: &BuildDirectories, file: &Path) -> Result<()> {
    let cargo_deb = ensure_installed("cargo-deb", CARGO_DEB_VERSION)?;
    let shell = Shell::new()?;
    let triple = target_triple();
    shell.change_dir(&directories.source);
    shell.remove_path(file)?;
    write_licences(program, Linkage::Dynamic, &directories.source.join("packaging/generated").join(program))?;

    let pack = cmd!(
        shell,
        "{cargo_deb} deb --quiet --no-build --no-strip --package {program} --target {triple} --output {file}"
    );
    // cargo-deb replaces `target/release` in the assets with the directory of this profile.
    let pack = pack.args(["--profile", DIST_PROFILE]).env("CARGO_TARGET_DIR", &directories.target);
    Ok(pack.env("SOURCE_DATE_EPOCH", source_date_epoch()?).quiet().ignore_stdout().run()?)
}

fn write_licences(program: &str, linkage: Linkage, directory: &Path) -> Result<()> {
    let text = match linkage {
        Linkage::Dynamic => licences::collect(program, &target_triple())?,
        Linkage::Static => licences::collect_with_glibc(program, &target_triple(), &sysroot(OLDEST_RELEASE)?)?,
    };
    Ok(workspace::shell()?.write_file(directory.join(licences::FILE_NAME), text)?)
}

/// Checks that the package doesn't require a newer glibc than Ubuntu 22.04 ships.
pub(super) fn check_c_library(program: &str) -> Result<()> {
    const UBUNTU_GLIBC_MINOR: u32 = 35;
    let shell = workspace::shell()?;
    let file = debian_path(program)?;
    let program = BuildDirectories::new()?.binary_path(program, Linkage::Dynamic);

    let depends = cmd!(shell, "dpkg-deb --field {file} Depends").quiet().read()?;
    let symbols = cmd!(shell, "objdump --private-headers {program}").quiet().read()?;
    let needed = format!("{depends}\n{symbols}");

    let versions = ["libc6 (>= 2.", "GLIBC_2."].map(|name| {
        let versions = needed.split(name).skip(1);
        versions.filter_map(|rest| rest.split(|end: char| !end.is_ascii_digit()).next()?.parse::<u32>().ok()).max()
    });
    let [Some(package), Some(program)] = versions else { bail!("no glibc version found in {needed}") };

    let needed = package.max(program);
    ensure!(
        needed <= UBUNTU_GLIBC_MINOR,
        "the package needs glibc 2.{needed}, but Ubuntu 22.04 has 2.{UBUNTU_GLIBC_MINOR}"
    );
    line(format_args!("         needs glibc 2.{needed}"));
    Ok(())
}

/// Packs the files of the Debian package for systems without `dpkg`.
pub(super) fn make_tarball(program: &str) -> Result<()> {
    let shell = workspace::shell()?;
    let directory = downloads()?;
    let stem = stem(program);
    let debian = debian_path(program)?;
    let tree = directory.join(&stem);
    cmd!(shell, "dpkg-deb --extract {debian} {tree}").quiet().run()?;

    let tarball = directory.join(format!("{stem}.tar.gz"));
    let time = source_date_epoch()?;
    let reproducible_flags = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--format=ustar"];
    let pack =
        cmd!(shell, "tar --create --file {tarball} --use-compress-program 'gzip --no-name --best' --mtime=@{time}");
    pack.args(reproducible_flags).arg("--directory").arg(&directory).arg(&stem).quiet().run()?;

    Ok(shell.remove_path(tree)?)
}

/// Builds a container image with the statically linked program, its licences and CA certificates.
pub(super) fn build_image(program: &str) -> Result<()> {
    require_programs(&["buildah"])?;
    let shell = workspace::shell()?;
    let tag = format!("{program}:{VERSION}");
    let file = image_path(program)?;

    let files = workspace::target()?.join("package").join(program);
    shell.remove_path(&files)?;
    write_image_files(program, &files)?;

    let version = format!("VERSION={VERSION}");
    let revision = format!("REVISION={}", workspace::head(&shell)?);
    let containerfile = format!("packaging/{program}.Containerfile");
    let build = buildah(&shell, &["build", "--quiet", "--timestamp", &source_date_epoch()?, "--build-arg", &version])?;
    build.args(["--build-arg", &revision, "--tag", &tag, "--file", &containerfile]).arg(files).read()?;
    shell.remove_path(&file)?;
    buildah(&shell, &["push", "--quiet", &tag, &format!("docker-archive:{}:{tag}", file.display())])?.read()?;
    Ok(())
}

/// Returns a `buildah` command. Buildah is used because it needs neither a daemon nor network access.
pub(super) fn buildah<'a>(shell: &'a Shell, arguments: &[&str]) -> Result<Cmd<'a>> {
    let images = workspace::target()?.join("package/images");
    let root = images.join("root");
    let run_root = images.join("runroot");
    Ok(cmd!(shell, "buildah --storage-driver vfs --root {root} --runroot {run_root} {arguments...}").quiet())
}

fn write_image_files(program: &str, root: &Path) -> Result<()> {
    let shell = workspace::shell()?;
    let built = BuildDirectories::new()?.binary_path(program, Linkage::Static);
    for directory in ["usr/bin", "usr/share/doc/ca-certificates", "etc/ssl/certs"] {
        shell.create_dir(root.join(directory))?;
    }
    shell.create_dir(root.join("var/lib").join(program))?;

    let catalogues = workspace::root()?.join(program).join("catalogues");
    if catalogues.exists() {
        shell.create_dir(root.join("usr/share"))?;
        let share = root.join("usr/share").join(program);
        cmd!(shell, "cp --recursive {catalogues} {share}").quiet().run()?;
    }

    write_licences(program, Linkage::Static, &root.join("usr/share/doc").join(program))?;
    shell.copy_file(built, root.join("usr/bin").join(program))?;

    // This machine's own certificates could include private CAs.
    let debian = sysroot(OLDEST_RELEASE)?;
    for file in CERTIFICATE_FILES {
        shell.copy_file(debian.join(file), root.join(file))?;
    }

    // Without this file, some resolvers ignore /etc/hosts.
    Ok(shell.write_file(root.join("etc/nsswitch.conf"), "hosts: files dns\n")?)
}

/// Writes the program's software bill of materials (SBOM) in `CycloneDX` format.
pub(super) fn write_sbom(program: &str) -> Result<()> {
    let tool = ensure_installed("cargo-cyclonedx", CARGO_CYCLONEDX_VERSION)?;
    let shell = workspace::shell()?;
    let triple = target_triple();

    // The tool writes a file into every crate of the workspace, so it runs on a copy.
    let copy = workspace::target()?.join("package/sbom");
    workspace::copy_source(&copy)?;
    shell.change_dir(&copy);

    let list = cmd!(shell, "{tool} cyclonedx --quiet --manifest-path {program}/Cargo.toml --target {triple}");
    let list = list.args(["--format", "json", "--spec-version", "1.5", "--no-build-deps"]);
    // `SOURCE_DATE_EPOCH` keeps the current time and a random serial number out of the file.
    list.env("SOURCE_DATE_EPOCH", source_date_epoch()?).quiet().run()?;

    let generated = copy.join(program).join(format!("{program}.cdx.json"));
    fs::copy(generated, downloads()?.join(format!("{}.cdx.json", stem(program))))?;
    Ok(shell.remove_path(copy)?)
}

/// Writes and prints the checksums of all release artifacts.
pub(crate) fn write_checksums() -> Result<()> {
    let shell = workspace::shell()?;
    shell.change_dir(downloads()?);
    shell.remove_path(CHECKSUM_FILE)?;

    let files = shell.read_dir(".")?;
    let names = files.iter().filter_map(|file| file.file_name());
    let sums = cmd!(shell, "sha256sum -- {names...}").quiet().read()?;
    shell.write_file(CHECKSUM_FILE, format!("{sums}\n"))?;

    for (sum, file) in sums.lines().zip(&files) {
        line(format_args!("         {sum} ({} bytes)", fs::metadata(file)?.len()));
    }
    Ok(())
}
