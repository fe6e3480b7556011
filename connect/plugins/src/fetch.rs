//! Fills a directory with plugins, in Strimzi's layout: `<plugin>/<artifact's folder>/<files>`.
//!
//! An artifact is assembled elsewhere and renamed into place. Then a hidden marker next to its folder records the
//! artifact's settings. A later run skips the artifacts whose markers match, and removes those that are no longer wanted.
//! It never removes a folder that has no marker.

use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::artifact::{self, Artifact, Plugin};
use crate::credentials::Credentials;
use crate::download::download;
use crate::http::Http;
use crate::{digest, maven, unpack};

/// The start of a marker's name, which the artifact's folder completes.
const MARKER: &str = ".fetched-";
/// The folder for unfinished work. Its name is fixed, so that a run removes what a killed one left behind.
const SCRATCH: &str = ".unfinished";

/// Where plugins go, and how their servers are reached.
#[derive(Clone, Debug)]
pub struct FetchOptions {
    /// The directory that gets one folder for each plugin. Only one process may fill it at a time.
    pub directory: PathBuf,
    /// A directory that keeps Maven's downloads, and the files that have a checksum. Processes may share it.
    pub cache: Option<PathBuf>,
    /// Logins for servers and registries.
    pub credentials: Credentials,
    /// PEM files with CAs to trust in addition to the system's.
    pub ca_files: Vec<PathBuf>,
    /// The absolute path of `mvn`. By default, it is looked up on the path.
    pub maven: Option<PathBuf>,
}

impl FetchOptions {
    /// Returns the options for public servers, without a cache.
    pub fn new(directory: impl Into<PathBuf>) -> Self {
        let credentials = Credentials::default();
        Self { directory: directory.into(), cache: None, credentials, ca_files: Vec::new(), maven: None }
    }
}

/// A folder for unfinished work, which is removed on drop.
pub(crate) struct Scratch(pub(crate) PathBuf);

impl Scratch {
    pub(crate) fn create(directory: &Path) -> Result<Self> {
        let path = std::path::absolute(directory)?.join(SCRATCH);
        remove(&path).and_then(|()| fs::create_dir_all(&path)).with_context(|| format!("create {}", path.display()))?;
        Ok(Self(path))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // The next run tries again.
        let _ = remove(&self.0);
    }
}

/// Makes `options.directory` hold `plugins`.
///
/// # Errors
/// When an artifact is invalid, or cannot be downloaded, verified or unpacked. Nothing of that artifact is left behind.
pub fn fetch(plugins: &[Plugin], options: &FetchOptions) -> Result<()> {
    artifact::validate(plugins)?;
    let http = Http::new(&options.ca_files)?;
    let scratch = Scratch::create(&options.directory)?;
    for plugin in plugins {
        let directory = options.directory.join(&plugin.name);
        fs::create_dir_all(&directory).with_context(|| format!("create {}", directory.display()))?;
        for artifact in &plugin.artifacts {
            install(&http, artifact, options, &directory, &scratch.0)
                .with_context(|| format!("plugin {}, artifact {artifact}", plugin.name))?;
        }
    }
    prune(plugins, &options.directory)
        .with_context(|| format!("remove old plugins from {}", options.directory.display()))
}

fn install(http: &Http, artifact: &Artifact, options: &FetchOptions, plugin: &Path, scratch: &Path) -> Result<()> {
    let name = artifact.folder();
    let (folder, marker) = (plugin.join(&name), plugin.join(format!("{MARKER}{name}")));
    let settings = digest::sha256(&serde_json::to_vec(artifact)?);
    if folder.is_dir() && fs::read_to_string(&marker).is_ok_and(|marked| marked == settings) {
        return Ok(());
    }
    eprintln!("fetching {artifact}");
    let staged = scratch.join("artifact");
    fs::create_dir(&staged)?;
    let fetched = |file| download(http, file, options, scratch);
    match artifact {
        Artifact::Jar(file) => place(&fetched(file)?, &staged.join(format!("{name}.jar")))?,
        Artifact::Other(file) => place(&fetched(file)?, &staged.join(file.file_name.as_ref().unwrap_or(&name)))?,
        Artifact::Tgz(file) => unpack::tgz(&fetched(file)?, &staged)?,
        Artifact::Zip(file) => unpack::zip(&fetched(file)?, &staged)?,
        Artifact::Maven(maven) => {
            // Maven does not replace a copy that is newer than its source.
            remove(&scratch.join("project"))?;
            maven::resolve(maven, options, &http.proxies, scratch, &staged)?;
        }
    }
    // The empty marker claims the folder, and matches no settings.
    fs::write(&marker, "")?;
    remove(&folder)?;
    fs::rename(&staged, &folder)?;
    Ok(fs::write(&marker, settings)?)
}

fn place(file: &Path, destination: &Path) -> io::Result<()> {
    fs::copy(file, destination)?;
    fs::set_permissions(destination, Permissions::from_mode(0o644))
}

/// Removes the artifacts that an earlier run installed and `plugins` lack.
fn prune(plugins: &[Plugin], directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let Ok(entries) = fs::read_dir(&path) else { continue };
        let plugin = plugins.iter().find(|plugin| path.ends_with(&plugin.name));
        let wanted: Vec<String> = plugin.iter().flat_map(|plugin| &plugin.artifacts).map(Artifact::folder).collect();
        let mut is_pruned = false;
        for entry in entries {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let folder = name.strip_prefix(MARKER).filter(|it| it.len() == 8 && !wanted.iter().any(|name| name == it));
            if let Some(folder) = folder {
                remove(&path.join(folder))?;
                fs::remove_file(path.join(&name))?;
                is_pruned = true;
            }
        }
        if is_pruned && plugin.is_none() && fs::read_dir(&path)?.next().is_none() {
            fs::remove_dir(&path)?;
        }
    }
    Ok(())
}

fn remove(folder: &Path) -> io::Result<()> {
    fs::remove_dir_all(folder).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
