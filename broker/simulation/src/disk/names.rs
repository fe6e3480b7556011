//! The files and folders of a simulated disk, by path.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::image::Name;

/// A map from paths, in their order. Its keys are bytes, because `Path` parses both sides in every comparison, which
/// would take a fifth of a simulation's time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Names(BTreeMap<Vec<u8>, (PathBuf, Name)>);

impl Names {
    pub(super) fn get(&self, path: &Path) -> Option<Name> {
        self.0.get(&key(path)).map(|(_, name)| *name)
    }

    pub(super) fn insert(&mut self, path: PathBuf, name: Name) {
        self.0.insert(key(&path), (path, name));
    }

    /// Iterates over a path and all paths below it.
    pub(super) fn subtree(&self, root: &Path) -> impl Iterator<Item = (&Path, Name)> + use<'_> {
        self.0.range(subtree_keys(root)).map(|(_, (path, name))| (path.as_path(), *name))
    }

    /// Removes a path and all paths below it, and returns them.
    pub(super) fn remove_subtree(&mut self, root: &Path) -> Vec<(PathBuf, Name)> {
        self.0.extract_if(subtree_keys(root), |_, _| true).map(|(_, entry)| entry).collect()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Path, Name)> {
        self.0.values().map(|(path, name)| (path.as_path(), *name))
    }
}

/// Returns the bytes of a path with 0 as the separator, so that the contents of a folder directly follow it.
fn key(path: &Path) -> Vec<u8> {
    let bytes = path.as_os_str().as_encoded_bytes();
    let bytes = bytes.strip_suffix(b"/").unwrap_or(bytes);
    bytes.iter().map(|&byte| if byte == b'/' { 0 } else { byte }).collect()
}

fn subtree_keys(root: &Path) -> Range<Vec<u8>> {
    let start = key(root);
    let end = [&start[..], &[1]].concat();
    start..end
}
