//! The trait that every generated message implements.

use core::fmt::Debug;

use crate::WireError;
use crate::element::Element;
use crate::form::Form;
use crate::reader::Reader;
use crate::writer::Writer;

/// One of Kafka's messages: a request, a response, a record, or data embedded in one of these.
pub trait Message<'a>: Element<'a> + Default + Debug + PartialEq {
    /// Kafka's name.
    const NAME: &'static str;
    /// The API key or record type; -1 if there is none.
    const KEY: i16;
    /// The oldest version that is served.
    const VERSION_MIN: i16;
    /// The newest version.
    const VERSION_MAX: i16;
    /// The first version with compact lengths and tagged fields; `i16::MAX` if there is none.
    const FLEXIBLE_MIN: i16;

    /// Returns the form of a version, or an error if the message has no such version.
    fn form(version: i16) -> Result<Form, WireError> {
        if Self::VERSION_MIN <= version && version <= Self::VERSION_MAX {
            Ok(Form { version, flexible: Self::FLEXIBLE_MIN <= version })
        } else {
            Err(WireError::Version { message: Self::NAME, version })
        }
    }

    /// Reads a message, and advances the reader past it.
    fn read(reader: &mut Reader<'a>, version: i16) -> Result<Self, WireError> {
        Self::decode(reader, Self::form(version)?)
    }

    /// Writes the message. Fails if a field is set that `version` lacks and that is not ignorable.
    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), WireError> {
        self.encode(writer, Self::form(version)?)
    }

    /// Reads a message that fills all of `bytes`.
    fn from_bytes(bytes: &'a [u8], version: i16) -> Result<Self, WireError> {
        let mut reader = Reader::new(bytes);
        let message = Self::read(&mut reader, version)?;
        reader.finish().map(|()| message)
    }

    /// Returns the encoded message. Its records must be in memory.
    fn to_bytes(&self, version: i16) -> Result<Vec<u8>, WireError> {
        let mut writer = Writer::new();
        self.write(&mut writer, version)?;
        Ok(writer.into_bytes())
    }
}
