//! Files that nodes need from the user's own Secrets. They are copied into the Secret of each pool, so a change reaches running nodes.

use ottla_crds::Path;
use ottla_vocabulary::Secret;

/// A file that is assembled from entries of the user's Secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopiedFile {
    /// The field that asks for the file, for messages.
    pub path: Path,
    /// The entry in the Secrets of the pools.
    pub entry: String,
    /// The expected content.
    pub kind: FileKind,
    /// The Secrets, each with the name of an entry or a pattern such as `*.crt`.
    pub sources: Vec<(String, String)>,
    /// The content that was read from the sources, or else the last copy.
    pub content: Option<Secret>,
}

/// The expected content of a [`CopiedFile`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// Certificates in PEM form.
    Certificates,
    /// Any text.
    Password,
}

impl CopiedFile {
    /// The placeholder in settings for the directory in which a node finds these files.
    pub const FOLDER: &str = "{certificates}";
}
