//! Finds the manifest files in the paths that the user gave, and notices their changes.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use super::{Level, Remark, Scope};

/// The endings of the files that kubectl reads in a folder.
const ENDINGS: [&str; 3] = ["yaml", "yml", "json"];

/// The advice for a kustomization.
pub(super) const KUSTOMIZATION: &str =
    "skipped, so its patches and names do not apply; to apply them, give the output of `kubectl kustomize` instead";

/// Expands each folder into its manifest files, sorted by name, and adds remarks about the rest. A file counts once,
/// however often it is named.
pub(super) fn files(paths: &[PathBuf], remarks: &mut Vec<Remark>) -> Vec<PathBuf> {
    let real = |path: &PathBuf| path.canonicalize().unwrap_or_else(|_| path.clone());
    let given: BTreeSet<PathBuf> = paths.iter().map(real).collect();
    let (mut files, mut seen) = (Vec::new(), BTreeSet::new());
    for path in paths {
        let found = match path.is_dir().then(|| entries(path)) {
            None => vec![path.clone()],
            Some(Ok(entries)) => {
                let (found, others): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| is_manifest(entry));
                let skipped = others.iter().filter_map(|entry| Some((entry, why_skipped(entry)?)));
                let skipped = skipped.filter(|(entry, _)| !given.contains(&real(entry)));
                remarks.extend(skipped.map(|(entry, why)| Remark::about_file(Level::Note, entry, why)));
                found
            }
            Some(Err(error)) => {
                remarks.push(Remark::about_file(Level::Error, path, &format!("cannot be read: {error}")));
                continue;
            }
        };
        for file in found.into_iter().filter(|file| seen.insert(real(file))) {
            // A kustomization needs no kind.
            match file.file_stem().is_some_and(|stem| stem == "kustomization") {
                true => remarks.push(Remark::about_file(Level::Note, &file, KUSTOMIZATION)),
                false => files.push(file),
            }
        }
    }
    files
}

/// Returns the paths as other processes need them. Links stay, because their targets may change.
pub fn absolute(paths: &[PathBuf]) -> Vec<PathBuf> {
    paths.iter().map(|path| std::path::absolute(path).unwrap_or_else(|_| path.clone())).collect()
}

/// Returns a hash of the scope, and of the names, sizes and modification times of the files.
pub(super) fn fingerprint(paths: &[PathBuf], scope: &Scope) -> String {
    let mut text = String::new();
    for path in absolute(paths) {
        // A folder without manifests counts too.
        let _ = writeln!(text, "{}", path.display());
        let inside = entries(&path).map(|entries| entries.into_iter().filter(|entry| is_manifest(entry)).collect());
        for file in inside.unwrap_or_else(|_| vec![path]) {
            let facts = file.metadata().ok().map(|facts| (facts.len(), facts.modified().ok()));
            let _ = writeln!(text, "{} {facts:?}", file.display());
        }
    }
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    scope.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

fn entries(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut entries: Vec<PathBuf> = folder.read_dir()?.filter_map(|entry| Some(entry.ok()?.path())).collect();
    entries.sort();
    Ok(entries)
}

fn is_manifest(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ENDINGS.iter().any(|one| ending == *one)) && !path.is_dir()
}

/// Returns why an entry of a folder is not read, if its owner may expect that it is.
fn why_skipped(path: &Path) -> Option<&'static str> {
    let ending = path.extension().unwrap_or_default().to_ascii_lowercase();
    if path.file_name()?.as_encoded_bytes().starts_with(b".") {
        None
    } else if path.is_dir() {
        Some("skipped, because folders in a folder are not read; name it too if it has manifests")
    } else {
        let why = "skipped, because only the endings .yaml, .yml and .json are read in a folder; rename it";
        ENDINGS.iter().any(|one| ending == *one).then_some(why)
    }
}
