//! Unpacks untrusted tar and zip archives.
//!
//! Only directories and regular files are created. A link to a file in the archive becomes a copy. No path can therefore
//! pass through a link, and checking the text of a path is enough to keep it inside the destination.

use std::fs::{self, File, Permissions};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use flate2::read::MultiGzDecoder;
use tar::EntryType;

/// The limits of an unpacked archive. Plugins have a few hundred files, and their jars do not compress.
const LIMITS: Limits = Limits { bytes: 4 << 30, entries: 100_000 };
/// The longest chain of links. Shared libraries have chains of two.
const LINK_DEPTH_MAX: usize = 8;
/// The longest target of a link, as in Linux.
const LINK_BYTES_MAX: u64 = 4096;

const REMEDY: &str = "Use an archive without this entry";

#[derive(Clone, Copy)]
struct Limits {
    bytes: u64,
    entries: usize,
}

/// A directory that is being filled.
struct Destination<'a> {
    root: &'a Path,
    limits: Limits,
    used: Limits,
    /// Each link's path and target, relative to the root.
    links: Vec<(PathBuf, PathBuf)>,
}

/// Unpacks a gzip-compressed tar archive into the empty directory `root`.
pub(crate) fn tgz(archive: &Path, root: &Path) -> Result<()> {
    read_tar(MultiGzDecoder::new(File::open(archive)?), Destination::new(root, LIMITS))
}

/// Unpacks a zip archive into the empty directory `root`.
pub(crate) fn zip(archive: &Path, root: &Path) -> Result<()> {
    const DAMAGED: &str = "the file is not a valid zip archive (check the artifact's type and URL)";
    let mut destination = Destination::new(root, LIMITS);
    let mut archive = zip::ZipArchive::new(BufReader::new(File::open(archive)?)).context(DAMAGED)?;
    for index in 0..archive.len() {
        let mut entry = archive.by_index(index).context(DAMAGED)?;
        // Archives made on Windows may separate with backslashes.
        let name = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
        let path = destination.admit(Path::new(&name))?;
        if name.ends_with('/') {
            destination.add_directory(&path)?;
        } else if entry.is_symlink() {
            let target = io::read_to_string(entry.take(LINK_BYTES_MAX)).context(DAMAGED)?;
            destination.add_link(&path, path.parent(), Path::new(&target))?;
        } else {
            destination.add_file(&path, entry.unix_mode().unwrap_or(0), &mut entry)?;
        }
    }
    destination.copy_links()
}

fn read_tar(archive: impl Read, mut destination: Destination<'_>) -> Result<()> {
    const DAMAGED: &str = "the file is not a valid tar.gz archive (check the artifact's type and URL)";
    // The second half is for headers and skipped contents, which no other limit covers.
    let mut archive = tar::Archive::new(archive.take(destination.limits.bytes * 2));
    for entry in archive.entries().context(DAMAGED)? {
        let mut entry = entry.context(DAMAGED)?;
        let kind = entry.header().entry_type();
        // `git archive` writes the commit id into such a header.
        if kind == EntryType::XGlobalHeader {
            continue;
        }
        let path = destination.admit(&entry.path().context(DAMAGED)?)?;
        match kind {
            EntryType::Directory => destination.add_directory(&path)?,
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                destination.add_file(&path, entry.header().mode().unwrap_or(0), &mut entry)?;
            }
            EntryType::Symlink | EntryType::Link => {
                let target = entry.link_name().context(DAMAGED)?.context(DAMAGED)?;
                destination.add_link(&path, path.parent().filter(|_| kind == EntryType::Symlink), &target)?;
            }
            _ => bail!("the archive's entry {path:?} is a device or a pipe, which a plugin cannot have. {REMEDY}"),
        }
    }
    destination.copy_links()
}

impl<'a> Destination<'a> {
    fn new(root: &'a Path, limits: Limits) -> Self {
        Self { root, limits, used: Limits { bytes: 0, entries: 0 }, links: Vec::new() }
    }

    /// Counts an entry, and returns its normalized path.
    fn admit(&mut self, name: &Path) -> Result<PathBuf> {
        self.used.entries += 1;
        let limit = self.limits.entries;
        ensure!(
            self.used.entries <= limit,
            "the archive has more than {limit} entries. Split it into several artifacts"
        );
        normalize(name).with_context(|| format!("the archive's entry {name:?} leads outside the archive. {REMEDY}"))
    }

    fn add_directory(&self, path: &Path) -> Result<()> {
        fs::create_dir_all(self.root.join(path)).with_context(|| format!("unpack {path:?}"))
    }

    /// Writes a file. Of its `mode`, only the permission to execute is kept.
    fn add_file(&mut self, path: &Path, mode: u32, content: &mut impl Read) -> Result<()> {
        self.add_directory(path.parent().unwrap_or(path))?;
        let mut write = || {
            let mut file = File::create(self.root.join(path))?;
            file.set_permissions(Permissions::from_mode(if mode & 0o111 == 0 { 0o644 } else { 0o755 }))?;
            io::copy(&mut content.take(self.limits.bytes - self.used.bytes + 1), &mut file)
        };
        self.used.bytes += write().with_context(|| format!("unpack {path:?}"))?;
        let limit = self.limits.bytes;
        ensure!(
            self.used.bytes <= limit,
            "the archive unpacks to more than {limit} bytes. Split it into several artifacts"
        );
        Ok(())
    }

    /// Remembers a link whose `target` is relative to `base`, or else to the root.
    fn add_link(&mut self, path: &Path, base: Option<&Path>, target: &Path) -> Result<()> {
        let Some(resolved) = normalize(&base.unwrap_or(Path::new("")).join(target)) else {
            bail!("the archive's entry {path:?} is a link to {target:?}, which leads outside the archive. {REMEDY}")
        };
        self.links.push((path.to_owned(), resolved));
        Ok(())
    }

    fn copy_links(mut self) -> Result<()> {
        for _ in 0..LINK_DEPTH_MAX {
            for (path, target) in std::mem::take(&mut self.links) {
                let source = self.root.join(&target);
                if !source.is_file() {
                    self.links.push((path, target));
                } else if path != target {
                    let mut file = File::open(source)?;
                    self.add_file(&path, file.metadata()?.permissions().mode(), &mut file)?;
                }
            }
        }
        for (path, target) in self.links {
            eprintln!("warning: skipped the link {path:?}, because {target:?} is not a file of the archive");
        }
        Ok(())
    }
}

/// Removes `.` and `..` from a path. Returns `None` if it is absolute or leaves its root.
fn normalize(path: &Path) -> Option<PathBuf> {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => normal.push(name),
            Component::CurDir => {}
            Component::ParentDir => normal.pop().then_some(())?,
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some(normal)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Unpacks a file of 6000 bytes and `links` links to it.
    fn unpack(links: usize, limits: Limits) -> Result<()> {
        let mut archive = tar::Builder::new(Vec::new());
        let mut header = tar::Header::new_gnu();
        header.set_size(6000);
        archive.append_data(&mut header, "file", &[0; 6000][..]).unwrap();
        header.set_size(0);
        header.set_entry_type(EntryType::Symlink);
        for index in 0..links {
            archive.append_link(&mut header, format!("link-{index}"), "file").unwrap();
        }
        let root = tempfile::tempdir().unwrap();
        read_tar(&archive.into_inner().unwrap()[..], Destination::new(root.path(), limits))
    }

    #[test]
    fn files_and_the_copies_of_links_count_towards_the_limits() {
        let refusal = |links, bytes, entries| unpack(links, Limits { bytes, entries }).unwrap_err().to_string();
        unpack(2, Limits { bytes: 18_000, entries: 3 }).unwrap();
        assert!(refusal(0, 5999, 3).contains("more than 5999 bytes"));
        assert!(refusal(2, 17_999, 3).contains("more than 17999 bytes"));
        assert!(refusal(2, 18_000, 2).contains("more than 2 entries"));
    }
}
