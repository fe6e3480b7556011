//! Decides `plugin.path` and `plugin.discovery`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};

/// Returns the settings to add to the worker's `properties`. `built_in` is the distribution's plugin directory.
pub(super) fn decide(
    properties: &BTreeMap<String, String>,
    built_in: &Path,
    added_jars: &[PathBuf],
) -> Vec<(&'static str, String)> {
    let configured = properties.get("plugin.path").map_or("", String::as_str);
    let mut directories: Vec<&str> = configured.split(',').map(str::trim).filter(|it| !it.is_empty()).collect();
    let built_in_text = built_in.to_string_lossy();
    if !directories.iter().any(|directory| Path::new(directory) == built_in) {
        directories.push(&built_in_text);
    }
    let mut settings = vec![("plugin.path", directories.join(","))];
    if !properties.contains_key("plugin.discovery") {
        match check_manifests(&directories, added_jars) {
            Ok(()) => settings.push(("plugin.discovery", "service_load".to_owned())),
            Err(reason) => eprintln!("The worker will scan all classes for plugins, which slows its start: {reason:#}"),
        }
    }
    settings
}

/// Checks that ServiceLoader manifests list every plugin class.
fn check_manifests(directories: &[&str], added_jars: &[PathBuf]) -> Result<()> {
    let check = |locations: &[PathBuf]| match ottla_plugins::find_unlisted_class(locations)? {
        Some(class) => bail!("no ServiceLoader manifest lists {class}"),
        None => Ok(()),
    };
    for directory in directories {
        ensure!(!directory.contains("${"), "plugin.path contains a placeholder");
        // The worker itself reports a directory that is missing.
        for entry in fs::read_dir(directory).into_iter().flatten() {
            let plugin = entry?.path();
            check(std::slice::from_ref(&plugin)).with_context(|| format!("in {}", plugin.display()))?;
        }
    }
    check(added_jars).context("on the class path")
}
