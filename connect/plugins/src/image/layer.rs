//! Packs plugins into an image layer. The same files always give the same bytes.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use aws_lc_rs::digest::SHA256;
use flate2::Compression;
use flate2::write::GzEncoder;
use tar::{Builder, EntryType, Header};

use crate::artifact::{Artifact, Plugin};
use crate::digest::Hashing;

/// The plugin path of Strimzi's images and of ours.
const PLUGINS: &str = "opt/kafka/plugins";

/// A layer in a file.
pub(super) struct Layer {
    pub(super) file: PathBuf,
    pub(super) bytes: u64,
    /// The digest of the compressed archive.
    pub(super) digest: String,
    /// The digest of the uncompressed archive.
    pub(super) diff_id: String,
}

/// Writes the `plugins` that were fetched into `directory` to `file`.
pub(super) fn pack(plugins: &[Plugin], directory: &Path, file: PathBuf) -> io::Result<Layer> {
    let compressed = Hashing::new(&SHA256, BufWriter::new(File::create(&file)?));
    // Jars are compressed already, so a higher level would only cost time.
    let mut archive = Builder::new(Hashing::new(&SHA256, GzEncoder::new(compressed, Compression::fast())));
    for parent in ["opt", "opt/kafka", PLUGINS] {
        append_directory(&mut archive, Path::new(parent))?;
    }
    for plugin in plugins {
        let name = Path::new(PLUGINS).join(&plugin.name);
        append_directory(&mut archive, &name)?;
        for folder in plugin.artifacts.iter().map(Artifact::folder).collect::<BTreeSet<_>>() {
            append(&mut archive, &directory.join(&plugin.name).join(&folder), &name.join(&folder))?;
        }
    }
    let (encoder, diff_id) = archive.into_inner()?.finish();
    let (mut writer, digest) = encoder.finish()?.finish();
    writer.flush()?;
    let bytes = fs::metadata(&file)?.len();
    Ok(Layer { file, bytes, digest: format!("sha256:{digest}"), diff_id: format!("sha256:{diff_id}") })
}

fn append(archive: &mut Builder<impl Write>, source: &Path, name: &Path) -> io::Result<()> {
    let metadata = fs::metadata(source)?;
    if metadata.is_file() {
        let mode = if metadata.permissions().mode() & 0o111 == 0 { 0o644 } else { 0o755 };
        return archive.append_data(&mut header(EntryType::Regular, mode, metadata.len()), name, File::open(source)?);
    }
    append_directory(archive, name)?;
    let children = fs::read_dir(source)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<BTreeSet<_>>>()?;
    // In a layer, a file named `.wh.x` deletes `x` from the image below.
    let mut children = children.iter().filter(|child| !child.as_encoded_bytes().starts_with(b".wh."));
    children.try_for_each(|child| append(archive, &source.join(child), &name.join(child)))
}

fn append_directory(archive: &mut Builder<impl Write>, name: &Path) -> io::Result<()> {
    archive.append_data(&mut header(EntryType::Directory, 0o755, 0), name, io::empty())
}

fn header(kind: EntryType, mode: u32, bytes: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(bytes);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    header
}
