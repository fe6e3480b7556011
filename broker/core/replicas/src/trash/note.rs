//! The files that describe the trash. Each holds a part of one `TrashedTopic` in its wire format, and then a CRC-32C: the
//! topic itself, one replica, or the offsets of one coordinator. New fields must be tagged, as on the wire.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_commit_log::{FileError, Files};
use ottla_records::crc::crc32c;
use ottla_wire::describe_log_dirs_response::TrashedTopic;
use ottla_wire::{Element, Form, Reader, WireError, Writer};

const FORM: Form = Form { version: 4, flexible: true };

/// The limit for a file, which is enough for millions of offsets.
const BYTES_MAX: u64 = 256 << 20;

/// The content of a valid file. It stays encoded, which takes the least memory.
#[derive(Clone, Debug)]
pub(super) struct Note(Arc<[u8]>);

impl Note {
    pub(super) fn new(topic: &TrashedTopic<'_>) -> Note {
        let mut writer = Writer::new();
        topic.encode(&mut writer, FORM).expect("all texts come from records with the same limits");
        let mut bytes = writer.into_bytes();
        let checksum = crc32c(&bytes);
        bytes.extend(checksum.to_be_bytes());
        Note(bytes.into())
    }

    /// Reads a file. Returns `None` if it is missing or damaged.
    pub(super) fn load(files: &dyn Files, path: &Path) -> Result<Option<Note>, FileError> {
        let Some(bytes) = read_whole(files, path, BYTES_MAX)? else { return Ok(None) };
        let is_intact = bytes
            .split_last_chunk::<4>()
            .is_some_and(|(body, checksum)| crc32c(body) == u32::from_be_bytes(*checksum) && decode(body).is_ok());
        if !is_intact {
            tracing::error!(file = %path.display(), "a note in the trash is damaged; the data that it describes cannot be restored");
        }
        Ok(is_intact.then(|| Note(bytes.into())))
    }

    pub(super) fn store(&self, files: &dyn Files, path: &Path) -> Result<(), FileError> {
        replace_whole(files, path, &self.0, Durability::Synced)
    }

    pub(super) fn read(&self) -> TrashedTopic<'_> {
        decode(&self.0).expect("a note is checked when it is loaded")
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }

    pub(super) fn memory_bytes(&self) -> u64 {
        self.0.len() as u64
    }
}

fn decode(bytes: &[u8]) -> Result<TrashedTopic<'_>, WireError> {
    TrashedTopic::decode(&mut Reader::new(bytes), FORM)
}
