//! The Debian system that an image's programs and libraries are taken from.
//!
//! For this machine's architecture, that is the machine itself. For another, the packages are downloaded from the machine's
//! sources and unpacked in the cache. Their programs run through qemu, which needs neither root nor `binfmt_misc`.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::cache;

use super::java::list;
use crate::build::{Platform, Target};
use crate::{packages, program, progress};

/// The packages that every image takes files from.
const BASE: [&str; 4] = ["base-files", "bash", "busybox-static", "libc-bin"];
/// dpkg's database.
const DATABASE: &str = "var/lib/dpkg";

/// Installed or unpacked Debian packages.
pub(super) struct System {
    root: PathBuf,
    /// The platform, unless it is this machine's.
    pub(super) foreign: Option<&'static Platform>,
}

impl System {
    /// Returns this machine.
    pub(super) fn host() -> Self {
        Self { root: "/".into(), foreign: None }
    }

    /// Returns the system for an image. Unless that is this machine, it has the current versions of `wanted`.
    pub(super) fn of(target: &Target, image: &str, wanted: &[&str]) -> Result<Self> {
        let Some(platform) = target.foreign_platform()? else { return Ok(Self::host()) };
        packages::ensure(&[packages::QEMU])?;
        let architecture = target.architecture();
        let step = progress::step(format!("unpack Debian for {image} on {architecture}"));
        let folder = fs::canonicalize(cache::folder(&format!("debian-{architecture}"))?)?;
        let root = download(&folder, architecture, image, wanted)
            .with_context(|| format!("get Debian's packages for {architecture} from this machine's sources"))?;
        step.done();
        Ok(Self { root, foreign: Some(platform) })
    }

    /// Returns where a file of the system is on this machine.
    pub(super) fn path(&self, file: impl AsRef<Path>) -> PathBuf {
        self.root.join(file.as_ref().strip_prefix("/").unwrap_or(file.as_ref()))
    }

    /// Resolves the links in a path of the system.
    pub(super) fn resolve(&self, file: &Path) -> Result<PathBuf> {
        let real = fs::canonicalize(self.path(file)).with_context(|| format!("resolve {}", file.display()))?;
        Ok(Path::new("/").join(real.strip_prefix(&self.root)?))
    }

    /// Returns a command that runs a program of the system.
    pub(super) fn command(&self, program: &str) -> Command {
        let Some(platform) = self.foreign else { return Command::new(program) };
        let mut qemu = Command::new(platform.emulator);
        qemu.arg("-L").arg(&self.root).arg(self.path(program));
        qemu
    }

    /// Returns a command that queries the system's packages.
    pub(super) fn dpkg_query(&self) -> Command {
        let mut query = Command::new("dpkg-query");
        query.arg("--admindir").arg(self.path(DATABASE));
        query
    }

    /// Returns the system's shared libraries that `files` on this machine need, except those that are in `image`.
    pub(super) fn libraries(&self, image: &Path, files: impl IntoIterator<Item = PathBuf>) -> BTreeSet<PathBuf> {
        let mut libraries = BTreeSet::new();
        for file in files {
            let mut ldd = self.command(self.foreign.map_or("ldd", |platform| platform.loader));
            // With this variable, the emulated loader does what ldd does. Both fail for a static program, which needs nothing.
            ldd.env("QEMU_SET_ENV", "LD_TRACE_LOADED_OBJECTS=1");
            let linked = program::output(ldd.arg(file)).unwrap_or_default();
            let words = linked.lines().filter(|line| line.starts_with('\t')).flat_map(str::split_whitespace);
            let paths = words.map(Path::new).filter(|path| path.is_absolute() && !path.starts_with(image));
            libraries.extend(paths.map(|path| Path::new("/").join(path.strip_prefix(&self.root).unwrap_or(path))));
        }
        libraries
    }
}

/// Unpacks packages and their dependencies below `folder`, unless they are up to date. Returns the root of their files.
fn download(folder: &Path, architecture: &str, image: &str, wanted: &[&str]) -> Result<PathBuf> {
    let _lock = cache::fill(folder)?;
    let (root, archives) = (folder.join(image), folder.join("archives"));
    let apt = |arguments: &[&str]| {
        // With a state of its own, apt sees an empty system and leaves this machine's lists alone.
        let mut apt = packages::apt();
        apt.args(["Architecture", "Architectures"].map(|key| format!("-oAPT::{key}={architecture}")));
        apt.args(["State", "Cache"].map(|key| format!("-oDir::{key}={}", folder.display())));
        apt.arg("-oDir::State::status=/dev/null").args(arguments);
        apt
    };
    let install = |how| program::output(apt(&["install", "--no-install-recommends", how]).args(BASE).args(wanted));
    fs::create_dir_all(folder.join("lists/partial"))?;
    program::run(&mut apt(&["update"]))?;
    let (versions, stamp) = (install("--simulate")?, root.join("versions"));
    if fs::read_to_string(&stamp).is_ok_and(|unpacked| unpacked == versions) {
        return Ok(root);
    }
    program::run(Command::new("rm").args(["--recursive", "--force"]).args([&root, &archives]))?;
    fs::create_dir_all(archives.join("partial"))?;
    install("--download-only")?;
    unpack(&archives, &root)?;
    fs::remove_dir_all(archives)?;
    fs::write(stamp, versions)?;
    Ok(root)
}

/// Unpacks the packages in `archives` into `root`, and records them as dpkg would. dpkg itself would run their scripts.
fn unpack(archives: &Path, root: &Path) -> Result<()> {
    for name in ["bin", "lib", "lib64", "sbin"] {
        fs::create_dir_all(root.join("usr").join(name))?;
        symlink(format!("usr/{name}"), root.join(name))?;
    }
    let (database, mut status) = (root.join(DATABASE), String::new());
    fs::create_dir_all(database.join("info"))?;
    for archive in list(archives)?.iter().filter(|file| file.extension().is_some_and(|it| it == "deb")) {
        let control = program::output(Command::new("dpkg-deb").arg("--field").arg(archive))?;
        let extract = r#"dpkg-deb --fsys-tarfile "$0" | tar --extract --verbose --keep-directory-symlink"#;
        let listed = program::output(
            Command::new("bash").args(["-o", "pipefail", "-c", extract]).arg(archive).current_dir(root),
        )?;
        let files =
            listed.lines().filter(|line| *line != "./").filter_map(|line| line.trim_end_matches('/').strip_prefix('.'));
        let name = super::contents::field(&control, "Package: ")?;
        fs::write(database.join(format!("info/{name}.list")), String::from_iter(files.flat_map(|file| [file, "\n"])))?;
        status.extend([&control, "Status: install ok installed\n\n"]);
    }
    fs::write(database.join("status"), status)?;
    // An absolute link would lead to this machine's file.
    for link in program::output(Command::new("find").arg(root).args(["-lname", "/*"]))?.lines() {
        let inside = root.join(fs::read_link(link)?.strip_prefix("/")?);
        fs::remove_file(link)?;
        symlink(inside, link)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::contents;
    use super::*;

    #[test]
    #[ignore = "needs debian"]
    fn an_image_lists_the_unpacked_packages_and_not_those_of_this_machine() {
        let folder = tempfile::tempdir().unwrap();
        let build = "umask 022; mkdir -p p/DEBIAN p/bin p/usr/share/doc/shell p/usr/share/common-licenses
            cat >p/DEBIAN/control; touch p/bin/bash p/usr/share/doc/shell/copyright; ln -s /bin/bash p/bin/sh
            dpkg-deb --build p shell.deb";
        let control = "Package: shell\nVersion: 7\nArchitecture: arm64\nMulti-Arch: same\nDescription: a shell\n";
        program::feed(Command::new("sh").args(["-ec", build]).current_dir(&folder), control).unwrap();
        let system = System { root: folder.path().canonicalize().unwrap().join("root"), foreign: None };
        unpack(folder.path(), &system.root).unwrap();

        // The locale and the CAs are named by their folders.
        for (image, path) in [("link", "/usr/bin/sh"), ("folder", "/usr/share/doc/shell")] {
            let image = folder.path().join(image);
            contents::record_packages(&system, &image, &[path.into()].into()).unwrap();
            let listed: Vec<_> = contents::packages(&image).unwrap().iter().map(|one| one["purl"].clone()).collect();
            assert_eq!(listed, ["pkg:deb/debian/shell@7"]);
        }
    }
}
