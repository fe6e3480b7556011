//! Reads the elements of a DER structure one after the other, for the formats of stores.

use anyhow::{Context, Result, ensure};
use x509_parser::asn1_rs::{Any, FromDer, Oid};

/// The tag of an integer.
pub(super) const INTEGER: u8 = 0x02;
/// The tag of an octet string.
pub(super) const OCTETS: u8 = 0x04;
const IDENTIFIER: u8 = 0x06;
/// The tag of a sequence.
pub(super) const SEQUENCE: u8 = 0x30;
/// The tag of a set.
pub(super) const SET: u8 = 0x31;
/// The tag `[0] IMPLICIT` of an octet string.
pub(super) const IMPLICIT: u8 = 0x80;
/// The tag `[0] EXPLICIT`.
pub(super) const EXPLICIT: u8 = 0xa0;

const DAMAGED: &str = "it is damaged or not encoded in DER; write it again with keytool or OpenSSL";

/// The elements that have not been read yet.
#[derive(Clone, Copy)]
pub(super) struct Der<'a>(pub(super) &'a [u8]);

impl<'a> Der<'a> {
    /// Returns whether all elements have been read.
    pub(super) fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether the next element has this tag.
    pub(super) fn is_at(self, tag: u8) -> bool {
        self.0.first() == Some(&tag)
    }

    /// Reads the next element, which must have this tag, and returns its contents.
    pub(super) fn take(&mut self, tag: u8) -> Result<Der<'a>> {
        ensure!(self.is_at(tag), DAMAGED);
        let (rest, element) = Any::from_der(self.0).ok().context(DAMAGED)?;
        self.0 = rest;
        Ok(Der(element.data))
    }

    /// Reads an octet string.
    pub(super) fn octets(&mut self) -> Result<&'a [u8]> {
        Ok(self.take(OCTETS)?.0)
    }

    /// Reads an integer.
    pub(super) fn number(&mut self) -> Result<u32> {
        let (rest, number) = u32::from_der(self.0).ok().context(DAMAGED)?;
        self.0 = rest;
        Ok(number)
    }

    /// Reads a sequence that begins with an object identifier. Returns the identifier in dotted form, and the other elements.
    pub(super) fn identified(&mut self) -> Result<(String, Der<'a>)> {
        let mut sequence = self.take(SEQUENCE)?;
        let identifier = sequence.take(IDENTIFIER)?.0;
        ensure!(!identifier.is_empty(), DAMAGED);
        Ok((Oid::new(identifier.into()).to_id_string(), sequence))
    }
}
