//! Chooses the JDK of the image `connect`. Plugins may need the Java of Strimzi's image, which Debian has from release 13.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use ottla_harness::{cache, conda};
use serde_json::Value;

use super::contents;
use crate::build::Target;
use crate::program;

/// The Java of Strimzi's image.
const MAJOR_MIN: u32 = 21;
/// The versions in conda-forge. Raise them after security updates.
const CONDA_JDK: &str = "21.0.10";
const CONDA_JPEG: &str = "3.2.0";
/// The only library of conda-forge's JDK that workers may use and Debian lacks, and its license in the image.
const JPEG_LIBRARY: &str = "lib/libjpeg.so.8";
const JPEG_NOTICES: &str = "usr/share/doc/libjpeg-turbo";

/// Returns the JDK in `JAVA_HOME`, or else the one on the path. If that is too old, it prefers conda-forge's.
pub(super) fn choose(target: &Target) -> Result<PathBuf> {
    let installed = match std::env::var_os("JAVA_HOME") {
        Some(home) => std::path::absolute(home)?,
        None => {
            let jlink =
                fs::canonicalize(program::find("jlink").context("find jlink; install a JDK, or set JAVA_HOME")?)?;
            jlink.ancestors().nth(2).context("jlink is in the folder bin of a JDK")?.to_owned()
        }
    };
    let major = major(&installed)?;
    if major < MAJOR_MIN {
        if cfg!(target_arch = "x86_64") && target.is_native()? && program::find("micromamba").is_some() {
            return download();
        }
        eprintln!(
            "warning: the image connect for {} gets Java {major}, and cannot run plugins for Java {MAJOR_MIN}; see images/README.md",
            target.architecture()
        );
    }
    Ok(installed)
}

/// Returns the major version of a JDK.
pub(super) fn major(jdk: &Path) -> Result<u32> {
    let release =
        fs::read_to_string(jdk.join("release")).with_context(|| format!("read the version of {}", jdk.display()))?;
    let version = contents::field(&release, "JAVA_VERSION=\"")?;
    Ok(String::from_iter(version.chars().take_while(char::is_ascii_digit)).parse()?)
}

fn download() -> Result<PathBuf> {
    let versions = format!("{CONDA_JDK} {CONDA_JPEG}");
    let prefix = cache::made_from(cache::folder("connect-jdk")?, versions.as_bytes(), |prefix| {
        let mut install = conda::install(prefix, &["openjdk"], CONDA_JDK);
        // The other dependencies are for screens and sound, or come from Debian.
        install.arg(format!("libjpeg-turbo=={CONDA_JPEG}")).arg("--no-deps");
        program::run(&mut install)
            .with_context(|| format!("download a JDK; or set JAVA_HOME to Java {MAJOR_MIN} or later"))
    })?;
    Ok(std::path::absolute(prefix.join("lib/jvm"))?)
}

/// Adds the libraries that a JRE from conda-forge's JDK needs to an image. Returns them as components of an SBOM.
pub(super) fn add_libraries(jdk: &Path, root: &Path) -> Result<Option<Value>> {
    let Some(prefix) = jdk.ancestors().nth(2).filter(|prefix| prefix.ends_with("connect-jdk")) else { return Ok(None) };
    fs::copy(prefix.join(JPEG_LIBRARY), root.join("opt/java").join(JPEG_LIBRARY))?;
    fs::create_dir_all(root.join(JPEG_NOTICES))?;
    for notice in ["LICENSE.md", "README.ijg"] {
        fs::copy(prefix.join("share/doc/libjpeg-turbo").join(notice), root.join(JPEG_NOTICES).join(notice))?;
    }
    let purl = format!("pkg:conda/libjpeg-turbo@{CONDA_JPEG}");
    Ok(Some(contents::component(&purl, "libjpeg-turbo", CONDA_JPEG, &format!("see /{JPEG_NOTICES}"))))
}
