//! The owner of a log directory (`meta.properties`, version 1): the cluster, the node, and the directory's own id. A
//! broker rejects a directory of another cluster or node, and a copy of a directory that it already uses.
//!
//! While a directory has offloaded records, the version is `1-tiered`. Kafka and earlier releases refuse that. They
//! would start each partition at its first local record, and the other replicas would then delete the earlier ones.
//! While it has a [journal](crate::journal), the version ends in `-journal`, because they would not replay it.

use std::io::IoSlice;
use std::path::Path;

use ottla_records::crc::crc32c;
use ottla_vocabulary::{NodeId, Uuid};

use crate::files::{Durability, FileError, FileFault, FileOperation, Files, read_whole, replace_whole};
use crate::layout::META_PROPERTIES;

/// Four short lines and a comment.
const BYTES_MAX: u64 = 64 << 10;

const VERSION: &str = "\nversion=1\n";

/// The reasons why only some brokers may open a directory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Marks {
    pub(crate) is_tiered: bool,
    pub(crate) has_journal: bool,
}

/// The content of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetaProperties {
    /// The cluster id. It can be any text, although Kafka derives it from a UUID.
    pub cluster_id: String,
    /// The node's id.
    pub node_id: NodeId,
    /// The directory id. Kafka before 3.7 does not write it.
    pub directory_id: Option<Uuid>,
}

/// Why the file cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetaPropertiesError {
    /// An I/O error occurred.
    #[error(transparent)]
    File(#[from] FileError),
    /// The file is malformed.
    #[error("{path} {what}")]
    Malformed {
        /// The file.
        path: String,
        /// A description of the problem.
        what: String,
    },
}

/// Reads the file of a log directory. Returns `None` if the directory is not formatted.
///
/// # Errors
/// On an I/O error, or if the file is malformed.
pub fn read(files: &dyn Files, directory: &Path) -> Result<Option<MetaProperties>, MetaPropertiesError> {
    Ok(read_with_marks(files, directory)?.map(|(properties, _)| properties))
}

/// Like [`read`], and also returns the directory's marks.
pub(crate) fn read_with_marks(
    files: &dyn Files,
    directory: &Path,
) -> Result<Option<(MetaProperties, Marks)>, MetaPropertiesError> {
    let path = directory.join(META_PROPERTIES);
    let Some(text) = read_whole(files, &path, BYTES_MAX)? else { return Ok(None) };
    let malformed = |what| MetaPropertiesError::Malformed { path: path.display().to_string(), what };
    let version = java_properties::read(text.as_slice()).ok().and_then(|mut all| all.remove("version"));
    let version = version.unwrap_or_default();
    let marks = Marks { is_tiered: version.contains("-tiered"), has_journal: version.contains("-journal") };
    Ok(Some((parse(&text).map_err(malformed)?, marks)))
}

/// Durably writes the file of a log directory.
///
/// # Errors
/// On an I/O error.
pub fn write(files: &dyn Files, directory: &Path, properties: &MetaProperties) -> Result<(), FileError> {
    replace_whole(files, &directory.join(META_PROPERTIES), render(properties).as_bytes(), Durability::Synced)
}

/// Durably changes the marks of a directory, none of whose logs may be open. Does nothing if it is not formatted.
pub(crate) fn change_marks(
    files: &dyn Files,
    directory: &Path,
    change: impl FnOnce(&mut Marks),
) -> Result<(), FileError> {
    let path = directory.join(META_PROPERTIES);
    let found = read_with_marks(files, directory).map_err(|error| match error {
        MetaPropertiesError::File(error) => error,
        MetaPropertiesError::Malformed { what, .. } => FileError::new(FileOperation::Read, &path, FileFault::Io(what)),
    })?;
    let Some((properties, mut marks)) = found else { return Ok(()) };
    change(&mut marks);
    replace_whole(files, &path, render_marked(&properties, marks).as_bytes(), Durability::Synced)
}

/// Durably marks the directory of a partition's folder as tiered.
pub(crate) fn mark_tiered(files: &dyn Files, folder: &Path) -> Result<(), FileError> {
    let directory = folder.parent().unwrap_or(folder);
    let text = match read_with_marks(files, directory) {
        Ok(Some((properties, marks))) if !marks.is_tiered => {
            render_marked(&properties, Marks { is_tiered: true, ..marks })
        }
        Err(MetaPropertiesError::File(error)) => return Err(error),
        // No broker without tiered storage starts on such a directory.
        Ok(_) | Err(MetaPropertiesError::Malformed { .. }) => return Ok(()),
    };
    // Several partitions may do this at once, so each has its own temporary file.
    let unique = crc32c(folder.as_os_str().as_encoded_bytes());
    let temporary = directory.join(format!("{META_PROPERTIES}.{unique:08x}.tmp"));
    let file = files.create(&temporary)?;
    file.write_at(0, &[IoSlice::new(text.as_bytes())])?;
    file.sync()?;
    files.rename(&temporary, &directory.join(META_PROPERTIES))?;
    files.sync_folder(directory)
}

fn render_marked(properties: &MetaProperties, marks: Marks) -> String {
    let tiered = if marks.is_tiered { "-tiered" } else { "" };
    let journal = if marks.has_journal { "-journal" } else { "" };
    render(properties).replacen(VERSION, &format!("\nversion=1{tiered}{journal}\n"), 1)
}

fn render(properties: &MetaProperties) -> String {
    let MetaProperties { cluster_id, node_id, directory_id } = properties;
    let directory = directory_id.map_or(String::new(), |id| format!("directory.id={id}\n"));
    format!("#{VERSION}cluster.id={}\nnode.id={node_id}\n{directory}", escape(cluster_id))
}

/// Escapes a property value as Java does.
fn escape(value: &str) -> String {
    let mut escaped = String::with_capacity(value.len());
    for (place, character) in value.chars().enumerate() {
        match character {
            '\\' | '=' | ':' | '#' | '!' => escaped.extend(['\\', character]),
            ' ' if place == 0 => escaped.push_str("\\ "),
            '\n' => escaped.push_str("\\n"),
            '\r' => escaped.push_str("\\r"),
            '\t' => escaped.push_str("\\t"),
            ' '..='~' => escaped.push(character),
            _ => {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    escaped.push_str(&format!("\\u{unit:04X}"));
                }
            }
        }
    }
    escaped
}

fn parse(text: &[u8]) -> Result<MetaProperties, String> {
    let properties = java_properties::read(text).map_err(|error| format!("is not a properties file: {error}"))?;
    let needed = |key: &str| properties.get(key).ok_or_else(|| format!("has no {key}"));
    let version = needed("version")?;
    let node_key = match version.as_str() {
        "1" | "1-tiered" | "1-journal" | "1-tiered-journal" => "node.id",
        "0" => "broker.id", // written by a ZooKeeper-based cluster
        _ => return Err(format!("has the unknown version {version}")),
    };
    let node = needed(node_key)?;
    let node_id = node.parse().map(NodeId).map_err(|_| format!("has {node_key} `{node}`, which is not a number"))?;
    let directory = properties.get("directory.id");
    let directory_id = directory.map(|id| id.parse::<Uuid>().map_err(|error| format!("has directory.id {error}")));
    Ok(MetaProperties { cluster_id: needed("cluster.id")?.clone(), node_id, directory_id: directory_id.transpose()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_from_kafka_is_parsed() {
        let text = "#\n#Sat Nov 21 10:53:00 UTC 2026\ncluster.id=b-VQjfUSQ9\\=x\ndirectory.id=vPeOCWypqUOSepEvx0cbog\nnode.id=7\nversion=1\n";
        let properties = parse(text.as_bytes()).unwrap();
        assert_eq!(properties.cluster_id, "b-VQjfUSQ9=x");
        assert_eq!(properties.node_id, NodeId(7));
        assert_eq!(properties.directory_id.map(|id| id.to_string()).as_deref(), Some("vPeOCWypqUOSepEvx0cbog"));
        assert_eq!(parse(render(&properties).as_bytes()), Ok(properties));
    }

    #[test]
    fn unusual_cluster_ids_round_trip() {
        for cluster_id in ["a=b:c#d!e\\f", " lead", "tab\tnew\nline", "schön"] {
            let properties =
                MetaProperties { cluster_id: cluster_id.to_owned(), node_id: NodeId(0), directory_id: None };
            assert_eq!(parse(render(&properties).as_bytes()), Ok(properties));
        }
    }

    #[test]
    fn errors_name_the_missing_or_invalid_key() {
        let error = |text: &str| parse(text.as_bytes()).unwrap_err();
        assert_eq!(error(""), "has no version");
        assert_eq!(error("version=2"), "has the unknown version 2");
        assert_eq!(error("version=1\nnode.id=x"), "has node.id `x`, which is not a number");
        assert_eq!(error("version=1\nnode.id=1"), "has no cluster.id");
        assert!(error("version=1\nnode.id=1\ncluster.id=c\ndirectory.id=d").starts_with("has directory.id `d` is not"));
    }
}
