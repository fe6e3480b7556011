//! Stores a value as JSON, after a line with the format's version and a CRC-32C.

use ottla_records::crc::crc32c;
use serde::Serialize;
use serde::de::DeserializeOwned;

const FORMAT: &str = "ottla-backup 1 ";

/// Why a document cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum DocumentError {
    /// The first line names another format.
    #[error("its format is unknown; use the version of Ottla that wrote it")]
    Format,
    /// The content has changed.
    #[error("its checksum does not match")]
    Checksum,
    /// The content is of another type.
    #[error(transparent)]
    Content(#[from] serde_json::Error),
}

/// Encodes a document.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    let json = serde_json::to_vec(value).expect("the keys of all maps are strings");
    [format!("{FORMAT}{:08x}\n", crc32c(&json)).into_bytes(), json].concat()
}

/// Checks and decodes a document.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DocumentError> {
    let rest = bytes.strip_prefix(FORMAT.as_bytes()).ok_or(DocumentError::Format)?;
    let (checksum, json) = rest.split_at_checked("01234567\n".len()).ok_or(DocumentError::Checksum)?;
    if checksum != format!("{:08x}\n", crc32c(json)).as_bytes() {
        return Err(DocumentError::Checksum);
    }
    Ok(serde_json::from_slice(json)?)
}
