//! The names and contents on a simulated disk, both as a program sees them and as far as they are durable.
//!
//! A file's content is durable up to its last sync, and later writes are pending. Likewise, creating, renaming and
//! removing are durable once the folder is synced. `Image::after_power_loss` chooses which pending changes survive.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ottla_vocabulary::Timestamp;

use super::names::Names;
use crate::random::Random;

/// Identifies a file's content independently of its name.
pub(crate) type Inode = u64;

/// All names and contents.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Image {
    names: Names,
    durable_names: Names,
    /// The name changes that are not durable yet, in order.
    waiting: Vec<NameChange>,
    contents: BTreeMap<Inode, Content>,
    next_inode: Inode,
}

/// The target of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Name {
    Folder,
    File(Inode),
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum NameChange {
    Set { path: PathBuf, name: Name },
    Rename { from: PathBuf, to: PathBuf },
    Remove { path: PathBuf },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Content {
    bytes: Vec<u8>,
    durable: Vec<u8>,
    waiting: Vec<ContentChange>,
    modified: Timestamp,
    /// The number of changes to existing bytes. While it stays the same, the file has only grown.
    rewrites: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ContentChange {
    Write { position: u64, bytes: Vec<u8> },
    Truncate { length: u64 },
}

impl NameChange {
    fn is_in(&self, folder: &Path) -> bool {
        match self {
            NameChange::Set { path, .. } | NameChange::Remove { path } => is_child(path, folder),
            NameChange::Rename { from, to } => is_child(from, folder) || is_child(to, folder),
        }
    }

    fn folder(&self) -> Option<PathBuf> {
        match self {
            NameChange::Set { path, .. } | NameChange::Remove { path } | NameChange::Rename { to: path, .. } => {
                path.parent().map(ToOwned::to_owned)
            }
        }
    }

    fn apply(&self, names: &mut Names) {
        match self {
            NameChange::Set { path, name } => names.insert(path.clone(), *name),
            NameChange::Remove { path } => drop(names.remove_subtree(path)),
            NameChange::Rename { from, to } => {
                for (old, name) in names.remove_subtree(from) {
                    let rest = old.strip_prefix(from).unwrap_or(Path::new(""));
                    let new = if rest.as_os_str().is_empty() { to.clone() } else { to.join(rest) };
                    names.insert(new, name);
                }
            }
        }
    }
}

/// Returns the rest of a path below a folder. It compares bytes, because `Path` parses both sides on every call, which
/// would dominate the time of a sweep.
fn relative<'a>(path: &'a Path, folder: &Path) -> Option<&'a [u8]> {
    let folder = folder.as_os_str().as_encoded_bytes();
    let rest = path.as_os_str().as_encoded_bytes().strip_prefix(folder)?;
    if rest.is_empty() || folder.ends_with(b"/") { Some(rest) } else { rest.strip_prefix(b"/") }
}

fn is_child(path: &Path, folder: &Path) -> bool {
    relative(path, folder).is_some_and(|rest| !rest.is_empty() && !rest.contains(&b'/'))
}

impl ContentChange {
    fn apply(&self, bytes: &mut Vec<u8>) {
        match self {
            ContentChange::Write { position, bytes: written } => {
                let (from, to) = (*position as usize, *position as usize + written.len());
                if bytes.len() < to {
                    bytes.resize(to, 0);
                }
                bytes[from..to].copy_from_slice(written);
            }
            ContentChange::Truncate { length } => bytes.resize(*length as usize, 0),
        }
    }
}

impl Image {
    /// Returns an image with only the root folder.
    pub(crate) fn empty() -> Image {
        let mut names = Names::default();
        names.insert(PathBuf::from("/"), Name::Folder);
        Image { durable_names: names.clone(), names, ..Image::default() }
    }

    pub(crate) fn name(&self, path: &Path) -> Option<Name> {
        self.names.get(path)
    }

    /// Returns the inode of a file.
    pub(crate) fn inode(&self, path: &Path) -> Option<Inode> {
        match self.name(path)? {
            Name::File(inode) => Some(inode),
            Name::Folder => None,
        }
    }

    pub(crate) fn names_in(&self, folder: &Path) -> impl Iterator<Item = (&Path, Name)> {
        self.names.below(folder).filter(move |(path, _)| is_child(path, folder))
    }

    pub(crate) fn length(&self, inode: Inode) -> u64 {
        self.contents.get(&inode).map_or(0, |content| content.bytes.len() as u64)
    }

    pub(crate) fn modified(&self, inode: Inode) -> Timestamp {
        self.contents.get(&inode).map_or(Timestamp(0), |content| content.modified)
    }

    pub(crate) fn set_modified(&mut self, inode: Inode, modified: Timestamp) {
        self.contents.entry(inode).or_default().modified = modified;
    }

    pub(crate) fn bytes(&self, inode: Inode) -> &[u8] {
        self.contents.get(&inode).map_or(&[], |content| &content.bytes)
    }

    pub(crate) fn rewrites(&self, inode: Inode) -> u64 {
        self.contents.get(&inode).map_or(0, |content| content.rewrites)
    }

    /// Returns the total size of all linked files.
    pub(crate) fn used(&self) -> u64 {
        self.names.iter().filter_map(|(_, name)| inode_of(name)).map(|inode| self.length(inode)).sum()
    }

    pub(crate) fn create_folder(&mut self, path: &Path) {
        let mut missing: Vec<&Path> = path.ancestors().filter(|above| self.name(above).is_none()).collect();
        missing.reverse();
        for folder in missing {
            self.change_names(NameChange::Set { path: folder.to_owned(), name: Name::Folder });
        }
    }

    pub(crate) fn create_file(&mut self, path: &Path) -> Inode {
        let inode = self.next_inode;
        self.next_inode += 1;
        self.contents.insert(inode, Content::default());
        self.change_names(NameChange::Set { path: path.to_owned(), name: Name::File(inode) });
        inode
    }

    pub(crate) fn rename(&mut self, from: &Path, to: &Path) {
        self.change_names(NameChange::Rename { from: from.to_owned(), to: to.to_owned() });
    }

    pub(crate) fn remove(&mut self, path: &Path) {
        self.change_names(NameChange::Remove { path: path.to_owned() });
    }

    pub(crate) fn sync_folder(&mut self, folder: &Path) {
        // If a folder replaced one that was renamed or removed, the journal commits that change, and the changes inside
        // the old folder, before any later one.
        let moves = |change: &NameChange| match change {
            NameChange::Rename { from: path, .. } | NameChange::Remove { path } => {
                relative(folder, path).is_some()
                    || (change.is_in(folder) && self.waiting.iter().any(|other| other.is_in(path)))
            }
            NameChange::Set { .. } => false,
        };
        if let Some(last) = self.waiting.iter().rposition(moves) {
            for change in self.waiting.drain(..=last) {
                change.apply(&mut self.durable_names);
            }
        }
        let (synced, waiting) = std::mem::take(&mut self.waiting).into_iter().partition(|change| change.is_in(folder));
        self.waiting = waiting;
        let synced: Vec<NameChange> = synced;
        for change in synced {
            change.apply(&mut self.durable_names);
        }
    }

    pub(crate) fn write(&mut self, inode: Inode, position: u64, bytes: &[u8]) {
        self.change_content(inode, ContentChange::Write { position, bytes: bytes.to_vec() });
    }

    pub(crate) fn truncate(&mut self, inode: Inode, length: u64) {
        self.change_content(inode, ContentChange::Truncate { length });
    }

    pub(crate) fn sync(&mut self, inode: Inode) {
        let content = self.contents.entry(inode).or_default();
        for change in std::mem::take(&mut content.waiting) {
            change.apply(&mut content.durable);
        }
    }

    /// Simulates a failed sync: the pages are marked clean, and some of them are never written.
    pub(crate) fn lose_waiting(&mut self, inode: Inode, random: &mut Random) {
        let content = self.contents.entry(inode).or_default();
        for change in std::mem::take(&mut content.waiting) {
            if random.percent(50) {
                change.apply(&mut content.durable);
            }
        }
    }

    /// Drops the page cache from a position on, so that programs see only durable and pending data.
    pub(crate) fn forget_cached(&mut self, inode: Inode, from: usize) {
        let content = self.contents.entry(inode).or_default();
        content.rewrites += 1;
        let mut stored = content.durable.clone();
        for change in &content.waiting {
            change.apply(&mut stored);
        }
        content.bytes.truncate(from);
        content.bytes.extend(stored.get(content.bytes.len()..).unwrap_or_default());
    }

    /// Flips a bit of a file, both on the medium and in the page cache.
    pub(crate) fn flip_bit(&mut self, inode: Inode, random: &mut Random) -> Option<u64> {
        let content = self.contents.get_mut(&inode).filter(|content| !content.bytes.is_empty())?;
        let bit = random.below(content.bytes.len() as u64 * 8);
        let (place, mask) = ((bit / 8) as usize, 1 << (bit % 8));
        content.rewrites += 1;
        content.bytes[place] ^= mask;
        if let Some(byte) = content.durable.get_mut(place) {
            *byte ^= mask;
        }
        Some(place as u64)
    }

    /// Returns the image after a power loss.
    pub(crate) fn after_power_loss(&self, random: &mut Random) -> Image {
        let mut after = Image { next_inode: self.next_inode, ..Image::default() };
        after.names = self.surviving_names(random);
        let referenced: BTreeSet<Inode> = after.names.iter().filter_map(|(_, name)| inode_of(name)).collect();
        // Some disks write sectors of 512 bytes, others of 4 KiB, and file systems write pages.
        let sector = if random.percent(50) { 512 } else { 4096 };
        let kept_percent = [0, 10, 50, 90, 100][random.index(5)];
        for inode in referenced {
            let bytes =
                self.contents.get(&inode).map_or(Vec::new(), |content| content.survive(sector, kept_percent, random));
            let modified = self.modified(inode);
            let content = Content { durable: bytes.clone(), bytes, waiting: Vec::new(), modified, rewrites: 0 };
            after.contents.insert(inode, content);
        }
        after.durable_names = after.names.clone();
        after
    }

    fn surviving_names(&self, random: &mut Random) -> Names {
        let mut names = self.durable_names.clone();
        let is_moved = |change: &NameChange| match change {
            NameChange::Rename { from: path, .. } | NameChange::Remove { path } => {
                self.waiting.iter().any(|other| other.is_in(path))
            }
            NameChange::Set { .. } => false,
        };
        if random.percent(50) || self.waiting.iter().any(is_moved) {
            // One journal for the whole file system: a prefix of all changes survives.
            let survive = random.index(self.waiting.len() + 1);
            self.waiting[..survive].iter().for_each(|change| change.apply(&mut names));
        } else {
            // Otherwise a prefix of each folder's changes survives.
            let folders: BTreeSet<Option<PathBuf>> = self.waiting.iter().map(NameChange::folder).collect();
            for folder in folders {
                let of_folder: Vec<_> = self.waiting.iter().filter(|change| change.folder() == folder).collect();
                let survive = random.index(of_folder.len() + 1);
                of_folder[..survive].iter().for_each(|change| change.apply(&mut names));
            }
        }
        // The contents of a lost folder are lost too.
        let mut reachable = Names::default();
        for (path, name) in names.iter() {
            if path.parent().is_none_or(|folder| folder.parent().is_none() || reachable.get(folder).is_some()) {
                reachable.insert(path.to_owned(), name);
            }
        }
        reachable
    }

    fn change_names(&mut self, change: NameChange) {
        change.apply(&mut self.names);
        self.waiting.push(change);
    }

    fn change_content(&mut self, inode: Inode, change: ContentChange) {
        let content = self.contents.entry(inode).or_default();
        let (ContentChange::Write { position: from, .. } | ContentChange::Truncate { length: from }) = &change;
        content.rewrites += u64::from((*from as usize) < content.bytes.len());
        change.apply(&mut content.bytes);
        content.waiting.push(change);
    }
}

impl Content {
    /// Returns the content after a power loss: the synced data, and any subset of the sectors of later writes. Where
    /// the length was updated but the data was not, there are zeros.
    fn survive(&self, sector: usize, kept_percent: u64, random: &mut Random) -> Vec<u8> {
        let mut bytes = self.durable.clone();
        for change in &self.waiting {
            match change {
                ContentChange::Truncate { .. } => {
                    if random.percent(kept_percent) {
                        change.apply(&mut bytes);
                    }
                }
                ContentChange::Write { position, bytes: written } => {
                    let mut from = 0;
                    while from < written.len() {
                        let at = *position as usize + from;
                        let to = (from + sector - at % sector).min(written.len());
                        let piece = ContentChange::Write { position: at as u64, bytes: written[from..to].to_vec() };
                        if random.percent(kept_percent) {
                            piece.apply(&mut bytes);
                        } else if random.percent(20) && bytes.len() < at + to - from {
                            bytes.resize(at + to - from, 0);
                        }
                        from = to;
                    }
                }
            }
        }
        bytes
    }
}

fn inode_of(name: Name) -> Option<Inode> {
    match name {
        Name::File(inode) => Some(inode),
        Name::Folder => None,
    }
}
