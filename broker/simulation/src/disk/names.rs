//! The files and folders of a simulated disk, by path.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::path::{Path, PathBuf};

use super::image::Name;

/// Maps paths to files and folders. A folder precedes its contents.
///
/// The keys are bytes, because `Path` parses both sides in every comparison, which would take a fifth of a simulation's
/// time. So a path with `//` or `/./` is not found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Names(BTreeMap<Vec<u8>, (PathBuf, Name)>);

impl Names {
    pub(super) fn get(&self, path: &Path) -> Option<Name> {
        self.0.get(key(path)).map(|(_, name)| *name)
    }

    pub(super) fn insert(&mut self, path: PathBuf, name: Name) {
        self.0.insert(key(&path).to_vec(), (path, name));
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Path, Name)> {
        self.0.values().map(|(path, name)| (path.as_path(), *name))
    }

    /// Iterates over the contents of a folder, at any depth.
    pub(super) fn below(&self, folder: &Path) -> impl Iterator<Item = (&Path, Name)> + use<'_> {
        self.0.range(keys_below(folder)).map(|(_, (path, name))| (path.as_path(), *name))
    }

    /// Removes a path and all paths below it, and returns them.
    pub(super) fn remove_subtree(&mut self, root: &Path) -> Vec<(PathBuf, Name)> {
        let mut removed = Vec::from_iter(self.0.remove(key(root)));
        removed.extend(self.0.extract_if(keys_below(root), |_, _| true).map(|(_, entry)| entry));
        removed
    }
}

fn key(path: &Path) -> &[u8] {
    match path.as_os_str().as_encoded_bytes() {
        [folder @ .., b'/'] if !folder.is_empty() => folder,
        whole => whole,
    }
}

/// Returns the bounds of the keys that continue a folder's path with `/`. The byte after that is `0`.
fn keys_below(folder: &Path) -> (Bound<Vec<u8>>, Bound<Vec<u8>>) {
    let folder = key(folder).strip_suffix(b"/").unwrap_or(key(folder));
    (Bound::Excluded([folder, b"/"].concat()), Bound::Excluded([folder, b"0"].concat()))
}
