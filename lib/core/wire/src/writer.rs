//! An output buffer, with gaps for records that are sent from files.
//!
//! A fetch response consists of encoded bytes and file spans. The [`Writer`] counts the lengths of the spans and
//! records their positions, and the shell sends bytes and spans alternately. Records are never inspected here.

use ottla_vocabulary::Uuid;

use crate::WireError;
use crate::array::Array;
use crate::element::Element;
use crate::form::Form;
use crate::reader::STRING_BYTES_MAX;
use crate::records::Records;

/// A position in a writer's output at which external bytes are inserted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Splice {
    /// The position in the writer's own bytes.
    pub at: usize,
    /// The number of inserted bytes.
    pub length: u32,
    /// The tag of the [`Records::Elsewhere`] that was written.
    pub tag: u32,
}

/// A buffer for encoding a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Writer {
    bytes: Vec<u8>,
    splices: Vec<Splice>,
}

impl Writer {
    /// Creates an empty writer.
    pub fn new() -> Writer {
        Writer::default()
    }

    /// Creates an empty writer with room for `capacity` bytes.
    pub fn with_capacity(capacity: usize) -> Writer {
        Writer { bytes: Vec::with_capacity(capacity), splices: Vec::new() }
    }

    /// Returns the total length, including spliced bytes.
    pub fn len(&self) -> usize {
        self.bytes.len() + self.splices.iter().map(|splice| splice.length as usize).sum::<usize>()
    }

    /// Returns whether nothing has been written.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty() && self.splices.is_empty()
    }

    /// Returns the writer's own bytes, and its splices in order.
    pub fn into_parts(self) -> (Vec<u8>, Vec<Splice>) {
        (self.bytes, self.splices)
    }

    /// Returns the bytes of a message that has no splices.
    ///
    /// # Panics
    /// Panics if there are splices, which would be lost.
    pub fn into_bytes(self) -> Vec<u8> {
        assert!(self.splices.is_empty(), "records that lie elsewhere are sent from there: use `into_parts`");
        self.bytes
    }

    /// Writes bytes without a length prefix.
    #[inline]
    pub fn raw(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Writes a boolean as 1 or 0.
    #[inline]
    pub fn bool(&mut self, value: bool) {
        self.bytes.push(u8::from(value));
    }

    /// Writes an `i8`.
    #[inline]
    pub fn int8(&mut self, value: i8) {
        self.raw(&value.to_be_bytes());
    }

    /// Writes a big-endian `i16`.
    #[inline]
    pub fn int16(&mut self, value: i16) {
        self.raw(&value.to_be_bytes());
    }

    /// Writes a big-endian `i32`.
    #[inline]
    pub fn int32(&mut self, value: i32) {
        self.raw(&value.to_be_bytes());
    }

    /// Writes a big-endian `i64`.
    #[inline]
    pub fn int64(&mut self, value: i64) {
        self.raw(&value.to_be_bytes());
    }

    /// Writes a big-endian `u16`.
    #[inline]
    pub fn uint16(&mut self, value: u16) {
        self.raw(&value.to_be_bytes());
    }

    /// Writes a big-endian `u32`.
    #[inline]
    pub fn uint32(&mut self, value: u32) {
        self.raw(&value.to_be_bytes());
    }

    /// Writes a big-endian `f64`.
    #[inline]
    pub fn float64(&mut self, value: f64) {
        self.raw(&value.to_be_bytes());
    }

    /// Writes a UUID.
    #[inline]
    pub fn uuid(&mut self, value: Uuid) {
        self.raw(&value.0);
    }

    /// Writes an unsigned 32-bit varint.
    #[inline]
    pub fn unsigned_varint(&mut self, value: u32) {
        self.unsigned_varlong(u64::from(value));
    }

    /// Writes an unsigned 64-bit varint.
    #[inline]
    pub fn unsigned_varlong(&mut self, value: u64) {
        let mut left = value;
        while left >= 0x80 {
            self.bytes.push(left as u8 | 0x80);
            left >>= 7;
        }
        self.bytes.push(left as u8);
    }

    fn length(&mut self, length: Option<usize>, form: Form) -> Result<(), WireError> {
        let signed = match length {
            Some(length) => i32::try_from(length).map_err(|_| WireError::LongLength { length })?,
            None => -1,
        };
        if form.flexible {
            self.unsigned_varint(signed.wrapping_add(1) as u32);
        } else {
            self.int32(signed);
        }
        Ok(())
    }

    /// Writes a non-null string.
    pub fn string(&mut self, value: &str, form: Form) -> Result<(), WireError> {
        self.nullable_string(Some(value), form)
    }

    /// Writes a nullable string.
    pub fn nullable_string(&mut self, value: Option<&str>, form: Form) -> Result<(), WireError> {
        let length = value.map(str::len);
        match length {
            Some(length) if length > STRING_BYTES_MAX => return Err(WireError::LongString { length }),
            _ if form.flexible => self.length(length, form)?,
            // Checked against the limit just above.
            _ => self.int16(length.map_or(-1, |length| length as i16)),
        }
        self.raw(value.unwrap_or_default().as_bytes());
        Ok(())
    }

    /// Writes a non-null byte string.
    pub fn bytes(&mut self, value: &[u8], form: Form) -> Result<(), WireError> {
        self.nullable_bytes(Some(value), form)
    }

    /// Writes a nullable byte string.
    pub fn nullable_bytes(&mut self, value: Option<&[u8]>, form: Form) -> Result<(), WireError> {
        self.length(value.map(<[u8]>::len), form)?;
        self.raw(value.unwrap_or_default());
        Ok(())
    }

    /// Writes a non-null record set.
    pub fn records(&mut self, value: &Records<'_>, form: Form) -> Result<(), WireError> {
        self.nullable_records(Some(value), form)
    }

    /// Writes a nullable record set.
    pub fn nullable_records(&mut self, value: Option<&Records<'_>>, form: Form) -> Result<(), WireError> {
        match value {
            Some(Records::Bytes(bytes)) => self.bytes(bytes, form),
            Some(&Records::Elsewhere { length, tag }) => {
                self.length(Some(length as usize), form)?;
                self.splices.push(Splice { at: self.bytes.len(), length, tag });
                Ok(())
            }
            None => self.length(None, form),
        }
    }

    /// Writes a non-null array.
    pub fn array<'a, T: Element<'a>>(&mut self, value: &Array<'a, T>, form: Form) -> Result<(), WireError> {
        self.length(Some(value.len()), form)?;
        value.try_for_each(|element| element.encode(self, form))
    }

    /// Writes a nullable array.
    pub fn nullable_array<'a, T: Element<'a>>(
        &mut self,
        value: Option<&Array<'a, T>>,
        form: Form,
    ) -> Result<(), WireError> {
        match value {
            Some(array) => self.array(array, form),
            None => self.length(None, form),
        }
    }

    /// Writes a nullable struct, preceded by a presence byte (KIP-893).
    pub fn nullable_struct<'a, T: Element<'a>>(&mut self, value: Option<&T>, form: Form) -> Result<(), WireError> {
        match value {
            Some(value) => {
                self.int8(1);
                value.encode(self, form)
            }
            None => {
                self.int8(-1);
                Ok(())
            }
        }
    }

    /// Writes a nullable struct in a tagged field, where null is 0 instead of −1.
    pub fn nullable_tagged_struct<'a, T: Element<'a>>(
        &mut self,
        value: Option<&T>,
        form: Form,
    ) -> Result<(), WireError> {
        self.int8(value.is_some().into());
        value.map_or(Ok(()), |value| value.encode(self, form))
    }

    /// Starts the tagged fields at the end of a struct. They must be written in ascending tag order.
    pub fn tags(&mut self) -> Tags<'_> {
        let count_at = self.bytes.len();
        self.bytes.push(0);
        Tags { writer: self, count_at }
    }

    /// Inserts at `start` the number of bytes written since then.
    fn prefix_size(&mut self, start: usize) -> Result<(), WireError> {
        let length = self.bytes.len() - start;
        let size = u32::try_from(length).map_err(|_| WireError::LongLength { length })?;
        let mut prefix = Writer::new();
        prefix.unsigned_varint(size);
        // No field with records is tagged, so no splice moves.
        self.bytes.splice(start..start, prefix.bytes);
        Ok(())
    }

    /// Overwrites four bytes that were written before.
    pub(crate) fn patch_int32(&mut self, at: usize, value: i32) {
        self.bytes[at..at + 4].copy_from_slice(&value.to_be_bytes());
    }
}

/// A writer for the tagged fields of one struct.
#[derive(Debug)]
pub struct Tags<'w> {
    writer: &'w mut Writer,
    count_at: usize,
}

impl Tags<'_> {
    /// Writes one field: its tag, its size, and the output of `write`.
    pub fn field(
        &mut self,
        tag: u32,
        write: impl FnOnce(&mut Writer) -> Result<(), WireError>,
    ) -> Result<(), WireError> {
        // The count fits in one byte, because the generator refuses a struct with more than 127 tagged fields.
        self.writer.bytes[self.count_at] += 1;
        self.writer.unsigned_varint(tag);
        let start = self.writer.bytes.len();
        write(self.writer)?;
        self.writer.prefix_size(start)
    }
}
