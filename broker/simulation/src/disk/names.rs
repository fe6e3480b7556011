//! The files and folders of a simulated disk, by path.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::image::Name;

/// A map from paths, in which a folder precedes its contents. Its keys are bytes, because `Path` parses both sides in
/// every comparison, which would take a fifth of a simulation's time.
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
    let bytes = path.as_os_str().as_encoded_bytes();
    bytes.strip_suffix(b"/").unwrap_or(bytes)
}

fn keys_below(folder: &Path) -> Range<Vec<u8>> {
    [key(folder), b"/"].concat()..[key(folder), &[b'/' + 1]].concat()
}
