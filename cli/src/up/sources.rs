//! Chooses the manifests of `ottla up`, and provides a default one.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use ottla_local::Folder;
use ottla_local::folder::{self, DEFAULT_MANIFEST};
use ottla_local::manifests::{Sources, survey};

use crate::init;
use crate::print::{one_line, print_error};

/// Returns the sources of a start. `last` are those of the previous run, and have no paths if they are unknown.
pub(super) fn choose(state: &Path, last: Sources, files: &[PathBuf], namespace: Option<&str>) -> Result<Sources> {
    if !files.is_empty() {
        // A forgotten `-n` must not replace the clusters with empty ones in another namespace.
        return Ok(if namespace.is_some() { Sources::new(files, namespace) } else { last.with_paths(files) });
    }
    let sources = if last.paths.is_empty() { Sources::new(&[first_manifest(state)?], namespace) } else { last };
    check_present(&sources)?;
    sources.check_namespace(&sources.paths, namespace)?;
    let sources = prefer_to_default(state, sources, Path::new(init::FILE))?;
    let paths: Vec<String> = sources.paths.iter().map(|path| path.display().to_string()).collect();
    print_error(&format!("using {}", one_line(&paths.join(", "))));
    Ok(sources)
}

/// Checks that the paths of an earlier command still exist.
pub(super) fn check_present(sources: &Sources) -> Result<()> {
    if let Some(gone) = sources.paths.iter().find(|path| !path.exists()) {
        bail!(
            "{} is followed, but gone: restore it, or run `ottla down`, and `ottla up` with the files to keep",
            gone.display()
        );
    }
    Ok(())
}

/// Drops the default manifest if the other files define its cluster, as that of `ottla init` does.
pub(super) fn drop_replaced_default(state: &Path, sources: &mut Sources) {
    let Ok(default) = state.join(DEFAULT_MANIFEST).canonicalize() else { return };
    let (own, others): (Vec<PathBuf>, Vec<PathBuf>) = sources.paths.iter().cloned().partition(|path| *path == default);
    let clusters = |paths: &[PathBuf]| -> Vec<String> {
        let manifests = survey(&Sources { paths: paths.to_vec(), scope: sources.scope.clone() });
        manifests.kafkas.iter().map(|kafka| format!("{}/{}", kafka.namespace(), kafka.name())).collect()
    };
    if clusters(&own).iter().any(|cluster| clusters(&others).contains(cluster)) {
        sources.paths = others;
    }
}

/// Replaces the default manifest with a file that was written since, if that defines the same cluster.
fn prefer_to_default(state: &Path, sources: Sources, file: &Path) -> Result<Sources> {
    let Ok(default) = state.join(DEFAULT_MANIFEST).canonicalize() else { return Ok(sources) };
    if !sources.paths.contains(&default) || !file.is_file() {
        return Ok(sources);
    }
    let mut extended = sources.clone();
    extended.add(&[file.to_owned()], None)?;
    drop_replaced_default(state, &mut extended);
    if !extended.paths.contains(&default) {
        return Ok(extended);
    }
    if extended.paths != sources.paths {
        let name = file.display();
        print_error(&format!(
            "note: {name} does not define the cluster of the last run; `ottla apply -f {name}` adds it"
        ));
    }
    Ok(sources)
}

fn first_manifest(state: &Path) -> Result<PathBuf> {
    // A guessed manifest would remove the clusters of that run, or take over their volumes.
    ensure!(
        !folder::has_resources(state)?,
        "{} has data of a run whose manifests are not known: name them with `ottla up -f FILE`",
        state.display()
    );
    if Path::new(init::FILE).exists() {
        return Ok(PathBuf::from(init::FILE));
    }
    let folder = Folder::open(state)?;
    let file = folder.path().join(DEFAULT_MANIFEST);
    std::fs::write(&file, init::MANIFEST).with_context(|| format!("write {}", file.display()))?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_gives_way_only_to_a_file_with_its_cluster() {
        let folder = tempfile::tempdir().unwrap();
        let state = folder.path().canonicalize().unwrap();
        let default = state.join(DEFAULT_MANIFEST);
        let file = state.join("written.yaml");
        std::fs::write(&default, init::MANIFEST).unwrap();
        let last = Sources::new(&[default], Some("shop"));
        let chosen = || prefer_to_default(&state, last.clone(), &file).unwrap().paths;
        assert_eq!(chosen(), last.paths);
        std::fs::write(&file, init::MANIFEST.replace("my-cluster", "other")).unwrap();
        assert_eq!(chosen(), last.paths);
        std::fs::write(&file, init::MANIFEST).unwrap();
        assert_eq!(chosen(), [file.as_path()]);
    }
}
