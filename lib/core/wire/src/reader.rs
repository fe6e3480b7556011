//! A cursor over untrusted bytes. Every length is checked against the remaining input, and nothing allocates or panics.
//!
//! Strings and arrays borrow from the frame. Like Kafka's reader, it treats any negative length as null, and accepts
//! tagged fields in any order and repeatedly (the last one wins). Unlike Kafka's, it requires that strings are UTF-8
//! and that a known tagged field matches its declared size.

use std::borrow::Cow;

use ottla_vocabulary::Uuid;

use crate::WireError;
use crate::array::Array;
use crate::element::{Element, Width};
use crate::form::Form;
use crate::records::Records;

/// Non-compact strings have a signed 16-bit length, and Kafka applies the same limit to compact ones.
pub(crate) const STRING_BYTES_MAX: usize = i16::MAX as usize;

/// A bounded cursor over a frame.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
    entries: usize,
}

impl<'a> Reader<'a> {
    /// Creates a reader at the start of `bytes`.
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader { bytes, at: 0, entries: 0 }
    }

    /// Returns the number of bytes read.
    pub fn position(&self) -> usize {
        self.at
    }

    /// Returns the number of elements in all arrays read so far, at any depth. Arrays of single bytes do not count.
    ///
    /// Each of these elements is present in the input, so a false count never raises the number.
    pub fn entries(&self) -> usize {
        self.entries
    }

    /// Returns the number of unread bytes.
    pub fn remaining(&self) -> usize {
        self.bytes.len() - self.at
    }

    /// Returns the unread bytes without consuming them.
    pub fn rest(&self) -> &'a [u8] {
        &self.bytes[self.at..]
    }

    /// Checks that all bytes have been read.
    pub fn finish(&self) -> Result<(), WireError> {
        match self.remaining() {
            0 => Ok(()),
            left => Err(WireError::Trailing { at: self.at, left }),
        }
    }

    /// Reads the next `count` bytes.
    #[inline]
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], WireError> {
        match self.bytes[self.at..].get(..count) {
            Some(taken) => {
                self.at += count;
                Ok(taken)
            }
            None => Err(self.truncated(count)),
        }
    }

    #[cold]
    fn truncated(&self, wanted: usize) -> WireError {
        WireError::Truncated { at: self.at, wanted, left: self.remaining() }
    }

    #[inline]
    fn array_of_bytes<const WIDTH: usize>(&mut self) -> Result<[u8; WIDTH], WireError> {
        match self.bytes[self.at..].first_chunk::<WIDTH>() {
            Some(bytes) => {
                self.at += WIDTH;
                Ok(*bytes)
            }
            None => Err(self.truncated(WIDTH)),
        }
    }

    /// Reads a byte as a boolean. Any non-zero value is true.
    #[inline]
    pub fn bool(&mut self) -> Result<bool, WireError> {
        Ok(self.int8()? != 0)
    }

    /// Reads an `i8`.
    #[inline]
    pub fn int8(&mut self) -> Result<i8, WireError> {
        self.array_of_bytes().map(i8::from_be_bytes)
    }

    /// Reads a big-endian `i16`.
    #[inline]
    pub fn int16(&mut self) -> Result<i16, WireError> {
        self.array_of_bytes().map(i16::from_be_bytes)
    }

    /// Reads a big-endian `i32`.
    #[inline]
    pub fn int32(&mut self) -> Result<i32, WireError> {
        self.array_of_bytes().map(i32::from_be_bytes)
    }

    /// Reads a big-endian `i64`.
    #[inline]
    pub fn int64(&mut self) -> Result<i64, WireError> {
        self.array_of_bytes().map(i64::from_be_bytes)
    }

    /// Reads a big-endian `u16`.
    #[inline]
    pub fn uint16(&mut self) -> Result<u16, WireError> {
        self.array_of_bytes().map(u16::from_be_bytes)
    }

    /// Reads a big-endian `u32`.
    #[inline]
    pub fn uint32(&mut self) -> Result<u32, WireError> {
        self.array_of_bytes().map(u32::from_be_bytes)
    }

    /// Reads a big-endian `f64`.
    #[inline]
    pub fn float64(&mut self) -> Result<f64, WireError> {
        self.array_of_bytes().map(f64::from_be_bytes)
    }

    /// Reads a UUID.
    #[inline]
    pub fn uuid(&mut self) -> Result<Uuid, WireError> {
        self.array_of_bytes().map(Uuid)
    }

    /// Reads an unsigned varint of at most 32 bits.
    #[inline]
    pub fn unsigned_varint(&mut self) -> Result<u32, WireError> {
        match self.bytes.get(self.at) {
            // Nearly every length and tag is below 128.
            Some(&byte) if byte < 0x80 => {
                self.at += 1;
                Ok(u32::from(byte))
            }
            _ => self.long_varint(32).map(|value| value as u32),
        }
    }

    /// Reads an unsigned varint of at most 64 bits.
    pub fn unsigned_varlong(&mut self) -> Result<u64, WireError> {
        self.long_varint(64)
    }

    fn long_varint(&mut self, bits: u32) -> Result<u64, WireError> {
        let start = self.at;
        let mut value = 0u64;
        let mut shift = 0;
        loop {
            let [byte] = self.array_of_bytes::<1>()?;
            let low = u64::from(byte & 0x7f);
            if shift >= bits || low >> (bits - shift).min(7) != 0 {
                return Err(WireError::Varint { at: start });
            }
            value |= low << shift;
            shift += 7;
            if byte < 0x80 {
                return Ok(value);
            }
        }
    }

    /// Reads a length, or `None` for null. The caller checks it against the remaining bytes.
    #[inline]
    fn length(&mut self, form: Form) -> Result<Option<u32>, WireError> {
        if form.flexible {
            let start = self.at;
            let length_and_one = self.unsigned_varint()?;
            if length_and_one > i32::MAX as u32 {
                return Err(WireError::Varint { at: start });
            }
            Ok(length_and_one.checked_sub(1))
        } else {
            Ok(u32::try_from(self.int32()?).ok())
        }
    }

    fn not_null<T>(&self, value: Option<T>) -> Result<T, WireError> {
        value.ok_or(WireError::Null { at: self.at })
    }

    /// Reads a non-null string.
    #[inline]
    pub fn string(&mut self, form: Form) -> Result<Cow<'a, str>, WireError> {
        match self.string_length(form)? {
            Some(length) => self.text(length),
            None => Err(WireError::Null { at: self.at }),
        }
    }

    /// Reads a nullable string.
    #[inline]
    pub fn nullable_string(&mut self, form: Form) -> Result<Option<Cow<'a, str>>, WireError> {
        match self.string_length(form)? {
            Some(length) => self.text(length).map(Some),
            None => Ok(None),
        }
    }

    #[inline]
    fn string_length(&mut self, form: Form) -> Result<Option<u32>, WireError> {
        if form.flexible { self.length(form) } else { Ok(u32::try_from(self.int16()?).ok()) }
    }

    fn text(&mut self, length: u32) -> Result<Cow<'a, str>, WireError> {
        let length = length as usize;
        if length > STRING_BYTES_MAX {
            return Err(WireError::LongString { length });
        }
        let at = self.at;
        match std::str::from_utf8(self.take(length)?) {
            Ok(text) => Ok(Cow::Borrowed(text)),
            Err(_) => Err(WireError::NotUtf8 { at }),
        }
    }

    /// Reads a non-null byte string.
    #[inline]
    pub fn bytes(&mut self, form: Form) -> Result<Cow<'a, [u8]>, WireError> {
        let value = self.nullable_bytes(form)?;
        self.not_null(value)
    }

    /// Reads a nullable byte string.
    #[inline]
    pub fn nullable_bytes(&mut self, form: Form) -> Result<Option<Cow<'a, [u8]>>, WireError> {
        match self.length(form)? {
            Some(length) => Ok(Some(Cow::Borrowed(self.take(length as usize)?))),
            None => Ok(None),
        }
    }

    /// Reads a non-null record set.
    pub fn records(&mut self, form: Form) -> Result<Records<'a>, WireError> {
        let value = self.nullable_records(form)?;
        self.not_null(value)
    }

    /// Reads a nullable record set.
    pub fn nullable_records(&mut self, form: Form) -> Result<Option<Records<'a>>, WireError> {
        match self.length(form)? {
            Some(length) => Ok(Some(Records::Bytes(self.take(length as usize)?))),
            None => Ok(None),
        }
    }

    /// Reads a non-null array. The elements are validated but not collected.
    #[inline]
    pub fn array<T: Element<'a>>(&mut self, form: Form) -> Result<Array<'a, T>, WireError> {
        match self.length(form)? {
            Some(count) => self.walk(count, form),
            None => Err(WireError::Null { at: self.at }),
        }
    }

    /// Reads a nullable array.
    #[inline]
    pub fn nullable_array<T: Element<'a>>(&mut self, form: Form) -> Result<Option<Array<'a, T>>, WireError> {
        match self.length(form)? {
            Some(count) => self.walk(count, form).map(Some),
            None => Ok(None),
        }
    }

    /// Finds the end of an array by reading each element once.
    fn walk<T: Element<'a>>(&mut self, count: u32, form: Form) -> Result<Array<'a, T>, WireError> {
        let start = self.at;
        // Every element takes at least one byte (the generator enforces this), so a larger count is invalid. This also
        // keeps the time spent here proportional to the frame size.
        if count as usize > self.remaining() {
            return Err(WireError::Count { at: start, count, left: self.remaining() });
        }
        match T::width(form) {
            Width::Exactly(width) => {
                self.take(count as usize * width)?;
            }
            Width::BeforeTags(width) => {
                for _ in 0..count {
                    // Tagged fields are rare. Without any, the next byte is their count, zero.
                    match self.bytes.get(self.at + width) {
                        Some(0) => self.at += width + 1,
                        _ => drop(T::decode(self, form)?),
                    }
                }
            }
            Width::Varies => {
                for _ in 0..count {
                    T::decode(self, form)?;
                }
            }
        }
        if T::width(form) != Width::Exactly(1) {
            self.entries += count as usize;
        }
        Ok(Array::walked(&self.bytes[start..self.at], count, form))
    }

    /// Reads a nullable struct, which is preceded by a presence byte (KIP-893).
    pub fn nullable_struct<T: Element<'a>>(&mut self, form: Form) -> Result<Option<T>, WireError> {
        if self.int8()? < 0 { Ok(None) } else { T::decode(self, form).map(Some) }
    }

    /// Reads a nullable struct in a tagged field, where null is 0 instead of −1.
    pub fn nullable_tagged_struct<T: Element<'a>>(&mut self, form: Form) -> Result<Option<T>, WireError> {
        if self.unsigned_varint()? == 0 { Ok(None) } else { T::decode(self, form).map(Some) }
    }

    /// Reads the tagged fields at the end of a struct. `known` either reads the field and returns true, or returns
    /// false without reading, and the field is skipped. Each field takes at least two bytes, which bounds their number.
    pub fn tags(
        &mut self,
        mut known: impl FnMut(u32, &mut Reader<'a>) -> Result<bool, WireError>,
    ) -> Result<(), WireError> {
        for _ in 0..self.unsigned_varint()? {
            let tag = self.unsigned_varint()?;
            let size = self.unsigned_varint()? as usize;
            let start = self.at;
            self.take(size)?;
            let mut field = Reader { bytes: &self.bytes[..self.at], at: start, entries: 0 };
            if known(tag, &mut field)? && field.at != self.at {
                return Err(WireError::TagSize { at: field.at, tag });
            }
            self.entries += field.entries;
        }
        Ok(())
    }

    /// Skips the tagged fields of a struct that defines none.
    #[inline]
    pub fn skip_tags(&mut self) -> Result<(), WireError> {
        match self.bytes.get(self.at) {
            Some(0) => {
                self.at += 1;
                Ok(())
            }
            _ => self.tags(|_, _| Ok(false)),
        }
    }
}
