//! The parts of DER that Kerberos uses. Each of its structures is a sequence of numbered fields. Reading never recurses.

use ottla_vocabulary::Timestamp;
use x509_parser::asn1_rs::{Any, FromDer, GeneralizedTime};
use yasna::Tag;

use crate::error::KerberosError::{self, Malformed};
use crate::name::Name;

pub(crate) const INTEGER: u8 = 0x02;
pub(crate) const BITS: u8 = 0x03;
pub(crate) const OCTETS: u8 = 0x04;
pub(crate) const TIME: u8 = 0x18;
pub(crate) const TEXT: u8 = 0x1b;
pub(crate) const SEQUENCE: u8 = 0x30;
/// Added to the number of a message.
pub(crate) const APPLICATION: u8 = 0x60;
/// Added to the number of a field.
const FIELD: u8 = 0xa0;

/// The fields of a structure by their numbers. The largest structure has eleven.
pub(crate) struct Fields<'a>([Option<&'a [u8]>; 11]);

impl<'a> Fields<'a> {
    /// Reads a message with this application number.
    pub(crate) fn of_message(number: u8, bytes: &'a [u8]) -> Result<Fields<'a>, KerberosError> {
        Fields::of(content(APPLICATION + number, bytes)?)
    }

    fn of(bytes: &'a [u8]) -> Result<Fields<'a>, KerberosError> {
        let (mut rest, mut fields) = (content(SEQUENCE, bytes)?, [None; 11]);
        while let Some(&tag) = rest.first() {
            let field = fields.get_mut(usize::from(tag.wrapping_sub(FIELD))).filter(|field| field.is_none());
            *field.ok_or(Malformed)? = Some(take(tag, &mut rest)?);
        }
        Ok(Fields(fields))
    }

    pub(crate) fn has(&self, number: usize) -> bool {
        self.0[number].is_some()
    }

    /// Returns the encoded value of a field.
    pub(crate) fn raw(&self, number: usize) -> Result<&'a [u8], KerberosError> {
        self.0[number].ok_or(Malformed)
    }

    pub(crate) fn structure(&self, number: usize) -> Result<Fields<'a>, KerberosError> {
        Fields::of(self.raw(number)?)
    }

    pub(crate) fn octets(&self, number: usize) -> Result<&'a [u8], KerberosError> {
        content(OCTETS, self.raw(number)?)
    }

    /// Returns the low 32 bits of an integer. Implementations disagree on whether sequence numbers are signed.
    pub(crate) fn integer(&self, number: usize) -> Result<i32, KerberosError> {
        match content(INTEGER, self.raw(number)?)? {
            [first, rest @ ..] if rest.len() <= 4 => {
                Ok(rest.iter().fold(i32::from(first.cast_signed()), |value, byte| value << 8 | i32::from(*byte)))
            }
            _ => Err(Malformed),
        }
    }

    /// Returns whether a flag is set. Flags are numbered from the left.
    pub(crate) fn flag(&self, number: usize, flag: usize) -> Result<bool, KerberosError> {
        let bits = content(BITS, self.raw(number)?)?;
        Ok(bits.get(1 + flag / 8).is_some_and(|byte| byte & (0x80 >> (flag % 8)) != 0))
    }

    pub(crate) fn time(&self, number: usize) -> Result<Timestamp, KerberosError> {
        let text = content(TIME, self.raw(number)?)?;
        if !matches!(text, [digits @ .., b'Z'] if digits.len() == 14 && digits.iter().all(u8::is_ascii_digit)) {
            return Err(Malformed);
        }
        let time = GeneralizedTime::from_bytes(text).and_then(|time| time.utc_datetime()).map_err(|_| Malformed)?;
        Ok(Timestamp(time.unix_timestamp() * 1000))
    }

    /// Reads a realm from this field, and the rest of a name from the next one.
    pub(crate) fn name(&self, number: usize) -> Result<Name, KerberosError> {
        let text = |bytes: &[u8]| str::from_utf8(bytes).map(str::to_owned).map_err(|_| Malformed);
        let (mut rest, mut components) = (content(SEQUENCE, self.structure(number + 1)?.raw(1)?)?, Vec::new());
        while !rest.is_empty() {
            // Real names have up to three components.
            if 8 <= components.len() {
                return Err(Malformed);
            }
            components.push(text(take(TEXT, &mut rest)?)?);
        }
        Ok(Name { components, realm: text(content(TEXT, self.raw(number)?)?)? })
    }
}

/// Returns the content of the first value in `bytes`, which must have this tag.
pub(crate) fn content(tag: u8, mut bytes: &[u8]) -> Result<&[u8], KerberosError> {
    take(tag, &mut bytes)
}

fn take<'a>(tag: u8, bytes: &mut &'a [u8]) -> Result<&'a [u8], KerberosError> {
    if bytes.first() != Some(&tag) {
        return Err(Malformed);
    }
    let (rest, value) = Any::from_der(bytes).map_err(|_| Malformed)?;
    *bytes = rest;
    Ok(value.data)
}

/// Encodes a structure from the numbers and encoded values of its fields.
pub(crate) fn structure(fields: &[(u8, &[u8])]) -> Vec<u8> {
    yasna::construct_der(|writer| {
        writer.write_sequence(|sequence| {
            for &(number, value) in fields {
                sequence.next().write_tagged(Tag::context(number.into()), |field| field.write_der(value));
            }
        });
    })
}

/// Encodes a message with this application number.
pub(crate) fn message(number: u8, fields: &[(u8, &[u8])]) -> Vec<u8> {
    application(number, &structure(fields))
}

/// Wraps `content` in the tag of this application number.
pub(crate) fn application(number: u8, content: &[u8]) -> Vec<u8> {
    yasna::construct_der(|writer| {
        writer.write_tagged(Tag::application(number.into()), |inner| inner.write_der(content));
    })
}
