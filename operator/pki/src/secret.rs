//! The parts of a Secret that matter for certificates: name, annotations and data. The plan owns all other metadata.

use std::collections::BTreeMap;
use std::fmt;

/// The generation of the certificate in a `*-ca-cert` Secret. Users raise it when they renew an authority of their own.
pub(crate) const CERTIFICATE_GENERATION: &str = "strimzi.io/ca-cert-generation";
/// The generation of the key in a `*-ca` Secret.
pub(crate) const KEY_GENERATION: &str = "strimzi.io/ca-key-generation";
/// When the key in a `*-ca` Secret was created, in milliseconds since 1970. It is removed once that key signs.
pub(crate) const REPLACED_AT: &str = "ottla.io/replaced-at";
/// Requests a new certificate for the same key when set to "true" on a `*-ca-cert` Secret.
pub const FORCE_RENEW: &str = "strimzi.io/force-renew";
/// Requests a new key when set to "true" on a `*-ca` Secret.
pub const FORCE_REPLACE: &str = "strimzi.io/force-replace";

/// The name, annotations and decoded data of a Secret. A Secret that does not exist has neither annotations nor data.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret {
    /// `metadata.name`, for messages.
    pub name: String,
    /// The annotations. Those that this crate does not know are ignored when reading, and never written.
    pub annotations: BTreeMap<String, String>,
    /// The data, decoded from base64.
    pub data: BTreeMap<String, Vec<u8>>,
}

impl Secret {
    /// Returns an empty Secret, which stands for one that does not exist yet.
    pub fn named(name: impl Into<String>) -> Secret {
        Secret { name: name.into(), ..Secret::default() }
    }

    /// Returns whether this `*-ca-cert` Secret is the operator's copy of an external authority, which has no key.
    pub fn is_of_external(&self) -> bool {
        self.annotations.contains_key(KEY_GENERATION)
    }

    /// Returns the value of an annotation, if it is a number.
    pub(crate) fn generation(&self, annotation: &str) -> Option<u32> {
        self.annotations.get(annotation)?.parse().ok()
    }

    pub(crate) fn is_set(&self, annotation: &str) -> bool {
        self.annotations.get(annotation).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }
}

impl fmt::Debug for Secret {
    /// Shows the names of the entries, never their values.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries: Vec<&String> = self.data.keys().collect();
        f.debug_struct("Secret")
            .field("name", &self.name)
            .field("annotations", &self.annotations)
            .field("entries", &entries)
            .finish()
    }
}
