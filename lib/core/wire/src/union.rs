//! Records that carry their own type, as in the metadata log and the coordinators' topics. The enums are generated;
//! this module adds the framing around a record's body.
//!
//! An unknown type yields an error that contains its number, so that the log's reader can preserve the record.

use crate::reader::Reader;
use crate::writer::Writer;
use crate::{
    GroupRecordKey, GroupRecordValue, MetadataRecord, ShareRecordKey, ShareRecordValue, TransactionRecordKey,
    TransactionRecordValue, WireError,
};

/// One of several message types, identified by a number.
pub trait Union<'a>: Sized {
    /// The name of this kind of record in error messages.
    const WHAT: &'static str;

    /// Returns the record's type.
    fn kind(&self) -> i16;

    /// Returns the oldest and the newest version of the record's type.
    fn versions(&self) -> (i16, i16);

    /// Reads the body of a record of this type, without framing.
    fn read_body(kind: i16, version: i16, reader: &mut Reader<'a>) -> Result<Self, WireError>;

    /// Writes the record's body, without framing.
    fn write_body(&self, writer: &mut Writer, version: i16) -> Result<(), WireError>;
}

/// The only version of a metadata record's framing so far.
const METADATA_FRAME_VERSION: u32 = 1;

impl<'a> MetadataRecord<'a> {
    /// Decodes a record value: the frame version, type and version as varints, followed by the body.
    pub fn from_bytes(bytes: &'a [u8]) -> Result<MetadataRecord<'a>, WireError> {
        let mut reader = Reader::new(bytes);
        let frame_version = reader.unsigned_varint()?;
        if frame_version != METADATA_FRAME_VERSION {
            return Err(WireError::UnknownKey { what: "metadata frame version", key: frame_version as i32 });
        }
        let kind = short(reader.unsigned_varint()?, Self::WHAT)?;
        let version = short(reader.unsigned_varint()?, "version of a metadata record")?;
        let record = MetadataRecord::read_body(kind, version, &mut reader)?;
        reader.finish().map(|()| record)
    }

    /// Encodes the record as a record value.
    pub fn to_bytes(&self, version: i16) -> Result<Vec<u8>, WireError> {
        let mut writer = Writer::new();
        for number in [METADATA_FRAME_VERSION, self.kind() as u32, version as u32] {
            writer.unsigned_varint(number);
        }
        self.write_body(&mut writer, version)?;
        Ok(writer.into_bytes())
    }
}

fn short(number: u32, what: &'static str) -> Result<i16, WireError> {
    i16::try_from(number).map_err(|_| WireError::UnknownKey { what, key: number as i32 })
}

/// Decodes the key of a coordinator record: a two-byte type, followed by the body, which is always version 0.
fn key_from_bytes<'a, U: Union<'a>>(bytes: &'a [u8]) -> Result<U, WireError> {
    let mut reader = Reader::new(bytes);
    let kind = reader.int16()?;
    U::read_body(kind, 0, &mut reader)
}

fn key_to_bytes<'a, U: Union<'a>>(key: &U) -> Result<Vec<u8>, WireError> {
    let mut writer = Writer::new();
    writer.int16(key.kind());
    key.write_body(&mut writer, 0)?;
    Ok(writer.into_bytes())
}

/// Decodes the value of a coordinator record: a two-byte version, followed by the body of the key's type.
fn value_from_bytes<'a, U: Union<'a>>(kind: i16, bytes: &'a [u8]) -> Result<U, WireError> {
    let mut reader = Reader::new(bytes);
    let version = reader.int16()?;
    U::read_body(kind, version, &mut reader)
}

fn value_to_bytes<'a, U: Union<'a>>(value: &U, version: i16) -> Result<Vec<u8>, WireError> {
    let mut writer = Writer::new();
    writer.int16(version);
    value.write_body(&mut writer, version)?;
    Ok(writer.into_bytes())
}

macro_rules! coordinator_records {
    ($($key:ident, $value:ident;)*) => { $(
        impl<'a> $key<'a> {
            /// Decodes a record key: its type, followed by the body.
            pub fn from_bytes(bytes: &'a [u8]) -> Result<Self, WireError> {
                key_from_bytes(bytes)
            }

            /// Encodes the record key.
            pub fn to_bytes(&self) -> Result<Vec<u8>, WireError> {
                key_to_bytes(self)
            }
        }

        impl<'a> $value<'a> {
            /// Decodes a record value of the type given by its key: its version, followed by the body.
            pub fn from_bytes(kind: i16, bytes: &'a [u8]) -> Result<Self, WireError> {
                value_from_bytes(kind, bytes)
            }

            /// Encodes the record value.
            pub fn to_bytes(&self, version: i16) -> Result<Vec<u8>, WireError> {
                value_to_bytes(self, version)
            }
        }
    )* };
}

coordinator_records! {
    GroupRecordKey, GroupRecordValue;
    TransactionRecordKey, TransactionRecordValue;
    ShareRecordKey, ShareRecordValue;
}
