//! A table of function pointers for every message of `wire`, so that tests can iterate over all of them.

use ottla_wire::{Message, Reader, WireError};

/// One message's codec.
#[derive(Clone, Copy)]
pub struct Codec {
    /// Kafka's name.
    pub name: &'static str,
    /// API key or record type, -1 for none.
    pub key: i16,
    /// The oldest version.
    pub version_min: i16,
    /// The newest version.
    pub version_max: i16,
    /// Reads a message from the start of the bytes, and returns its length.
    pub measure: fn(&[u8], i16) -> Result<usize, WireError>,
    /// Decodes a whole message in one version, and encodes it in another.
    pub convert: Convert,
    /// Decodes a message, and returns its `Debug` output.
    pub show: fn(&[u8], i16) -> Result<String, WireError>,
    /// Encodes the default message.
    pub default: fn(i16) -> Result<Vec<u8>, WireError>,
}

/// Converts a message's bytes from one version to another.
pub type Convert = fn(&[u8], i16, i16) -> Result<Vec<u8>, Failure>;

/// The step at which a conversion failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The bytes cannot be decoded.
    Read(WireError),
    /// The message cannot be encoded in the target version.
    Write(WireError),
}

macro_rules! table {
    ($($module:ident :: $name:ident;)*) => {
        &[$( Codec {
            name: stringify!($name),
            key: <ottla_wire::$module::$name as Message>::KEY,
            version_min: <ottla_wire::$module::$name as Message>::VERSION_MIN,
            version_max: <ottla_wire::$module::$name as Message>::VERSION_MAX,
            measure: |bytes, version| {
                let mut reader = Reader::new(bytes);
                ottla_wire::$module::$name::read(&mut reader, version).map(|_| reader.position())
            },
            convert: |bytes, from, to| {
                let message = ottla_wire::$module::$name::from_bytes(bytes, from).map_err(Failure::Read)?;
                message.to_bytes(to).map_err(Failure::Write)
            },
            show: |bytes, version| Ok(format!("{:?}", ottla_wire::$module::$name::from_bytes(bytes, version)?)),
            default: |version| ottla_wire::$module::$name::default().to_bytes(version),
        } ),*]
    };
}

/// The codecs of all messages.
pub const CODECS: &[Codec] = ottla_wire::every_message!(table);

impl Codec {
    /// Returns the codec of the message with this name.
    pub fn named(name: &str) -> Option<&'static Codec> {
        CODECS.iter().find(|codec| codec.name == name)
    }

    /// Returns all versions.
    pub fn versions(&self) -> std::ops::RangeInclusive<i16> {
        self.version_min..=self.version_max
    }

    /// Checks the property that must hold for any input: either it is refused, or it can be encoded in the same version
    /// and survives another round trip. Returns whether the input was accepted.
    ///
    /// # Panics
    /// Panics with the message's name and version if the property does not hold.
    pub fn check_any_bytes(&self, bytes: &[u8], version: i16) -> bool {
        let Ok(length) = (self.measure)(bytes, version) else { return false };
        let written = (self.convert)(&bytes[..length], version, version)
            .unwrap_or_else(|error| panic!("{} v{version} was read and is not written: {error:?}", self.name));
        let again = (self.convert)(&written, version, version);
        assert_eq!(again.as_ref(), Ok(&written), "{} v{version} written twice", self.name);
        true
    }
}
