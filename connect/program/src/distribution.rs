//! The Java distribution: a directory with Apache's worker, which Maven fills from `java/pom.xml`.
//!
//! Images, `ottla up` and the tests all install it from here, so they run the same jars.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

pub use crate::training::archive_classes;

/// The version of Apache's worker.
pub const KAFKA_VERSION: &str = "4.3.2";

const POM: &str = include_str!("../java/pom.xml");
/// The copy of the POM. It is written last, so it marks a complete installation.
const MARKER: &str = "pom.xml";
/// The names of the distribution's jars in `libs/`, one on each line. Users' images may add others.
const LIBRARIES: &str = "libs.txt";
/// The class data sharing archive.
pub(crate) const CLASS_ARCHIVE: &str = "classes.jsa";

/// The jars in `libs/`.
pub(crate) struct Libraries {
    /// The distribution's own jars.
    pub(crate) own: Vec<PathBuf>,
    /// The jars that a user added.
    pub(crate) added: Vec<PathBuf>,
}

/// Returns the directory for this version of the distribution in the user's cache.
///
/// # Errors
/// When none of `OTTLA_CACHE`, `XDG_CACHE_HOME` and `HOME` is set.
pub fn default_directory() -> Result<PathBuf> {
    let below = |variable: &str, path: &str| Some(Path::new(&std::env::var_os(variable)?).join(path));
    let cache = below("OTTLA_CACHE", "")
        .or_else(|| below("XDG_CACHE_HOME", "ottla"))
        .or_else(|| below("HOME", ".cache/ottla"))
        .context("find the cache: set OTTLA_CACHE or HOME")?;
    Ok(cache.join("connect").join(&ottla_plugins::sha256(POM.as_bytes())[..12]))
}

/// Installs the distribution into `directory`, unless it is there. Several processes may call this at once.
///
/// # Errors
/// When the directory has other contents, or Maven is missing or fails.
pub fn install(directory: &Path) -> Result<()> {
    let failed = || format!("cannot install Kafka Connect {KAFKA_VERSION} into {}", directory.display());
    let is_installed = || fs::read_to_string(directory.join(MARKER)).is_ok_and(|pom| pom == POM);
    if is_installed() {
        return Ok(());
    }
    let _lock = lock(directory).with_context(failed)?;
    if is_installed() { Ok(()) } else { download(&std::path::absolute(directory)?).with_context(failed) }
}

/// Creates `directory`, and waits until no other process changes it.
pub(crate) fn lock(directory: &Path) -> Result<File> {
    fs::create_dir_all(directory)?;
    let lock = File::open(directory)?;
    lock.lock()?;
    Ok(lock)
}

fn download(directory: &Path) -> Result<()> {
    // Until it is renamed, this folder shows that the other contents are from an interrupted installation.
    let project = directory.join(".installing");
    ensure!(
        project.exists() || fs::read_dir(directory)?.next().is_none(),
        "it must be empty, but holds other files or another version. Remove it, or choose another directory"
    );
    eprintln!("downloading Kafka Connect {KAFKA_VERSION}");
    // Maven would keep a jar that was copied in part.
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if ["libs", "plugins", "agents", "maven", ".installing"].iter().any(|name| path.ends_with(name)) {
            fs::remove_dir_all(path)?;
        }
    }
    fs::create_dir(&project)?;
    fs::write(project.join(MARKER), POM)?;
    let mut maven = Command::new("mvn");
    ottla_plugins::run_maven(maven.arg("package").arg(format!("-Dhome={}", directory.display())), &project)?;
    let jars = jars(&directory.join("libs"))?;
    let names: Vec<_> = jars.iter().filter_map(|jar| jar.file_name()?.to_str()).collect();
    fs::write(directory.join(LIBRARIES), names.join("\n") + "\n")?;
    fs::rename(project.join(MARKER), directory.join(MARKER))?;
    Ok(fs::remove_dir_all(&project)?)
}

impl Libraries {
    pub(crate) fn read(home: &Path) -> Result<Self> {
        let names = fs::read_to_string(home.join(LIBRARIES)).with_context(|| {
            format!("--home: {0} is not a Kafka Connect distribution. Run `ottla-connect install {0}`", home.display())
        })?;
        let is_own = |jar: &PathBuf| names.lines().any(|name| jar.ends_with(name));
        let (own, added) = jars(&home.join("libs"))?.into_iter().partition(is_own);
        Ok(Self { own, added })
    }
}

/// Returns the jars in `folder`, sorted by name.
pub(crate) fn jars(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut jars = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))? {
        jars.push(entry?.path());
    }
    jars.retain(|path| path.extension().is_some_and(|extension| extension == "jar"));
    jars.sort();
    Ok(jars)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_is_that_of_the_pom() {
        assert!(POM.contains(&format!("<kafka.version>{KAFKA_VERSION}</kafka.version>")));
    }

    #[test]
    fn a_directory_with_other_files_is_left_alone() {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("libs")).unwrap();
        assert!(format!("{:#}", install(directory.path()).unwrap_err()).contains("must be empty"));
        assert!(directory.path().join("libs").exists());
    }
}
