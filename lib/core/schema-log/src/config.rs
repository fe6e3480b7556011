//! The configuration and the mode of a subject, a context or the whole registry. `ottla-registry-api` decides which of
//! them applies to a request.

use serde::{Deserialize, Serialize};

use crate::contract::{Metadata, RuleSet};

/// Declares an enum that JSON spells with the given names.
macro_rules! names {
    ($(#[$attribute:meta])* $kind:ident { $($(#[$default:meta])? $variant:ident = $name:literal,)+ }) => {
        $(#[$attribute])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        pub enum $kind {
            $(#[doc = concat!("`", $name, "`.")] $(#[$default])? #[serde(rename = $name)] $variant,)+
        }

        impl $kind {
            /// The names of all values.
            pub const NAMES: &[&str] = &[$($name),+];

            /// Returns the name in the API and in the log.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }

            /// Parses a name, ignoring case.
            pub fn parse(name: &str) -> Option<Self> {
                [$(Self::$variant),+].into_iter().find(|value| value.name().eq_ignore_ascii_case(name))
            }
        }
    };
}
pub(crate) use names;

names! {
    /// A compatibility level: which earlier versions a new version is compared with, and in which directions.
    #[derive(Default)]
    Level {
        None = "NONE",
        #[default]
        Backward = "BACKWARD",
        BackwardTransitive = "BACKWARD_TRANSITIVE",
        Forward = "FORWARD",
        ForwardTransitive = "FORWARD_TRANSITIVE",
        Full = "FULL",
        FullTransitive = "FULL_TRANSITIVE",
    }
}

names! {
    /// How strictly JSON Schemas are compared.
    Policy {
        Strict = "STRICT",
        Lenient = "LENIENT",
        Logical = "LOGICAL",
    }
}

names! {
    /// Which changes are allowed. In the modes `IMPORT` and `FORWARD`, the caller chooses ids and versions.
    #[derive(Default)]
    Mode {
        #[default]
        ReadWrite = "READWRITE",
        ReadOnly = "READONLY",
        ReadOnlyOverride = "READONLY_OVERRIDE",
        Import = "IMPORT",
        Forward = "FORWARD",
    }
}

/// A configuration. A field that is not set is inherited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Config {
    /// The subject that this subject stands for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alias: Option<String>,
    /// Whether schemas are normalized even if a request does not ask for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
    /// Whether the field names in the property `confluent:reserved` are refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub validate_fields: Option<bool>,
    /// Turns on strict checks of the names and defaults in new schemas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub validate_new_schemas: Option<bool>,
    /// Whether a registry that runs rules checks their expressions. Stored for such registries in the same group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub validate_rules: Option<bool>,
    /// The compatibility level.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compatibility_level: Option<Level>,
    /// The policy for JSON Schemas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compatibility_policy: Option<Policy>,
    /// A metadata property. Only versions with equal values of it are compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compatibility_group: Option<String>,
    /// Metadata that a new version's own metadata overrides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_metadata: Option<Metadata>,
    /// Metadata that overrides a new version's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub override_metadata: Option<Metadata>,
    /// Rules that a new version's own rules override.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_rule_set: Option<RuleSet>,
    /// Rules that override a new version's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub override_rule_set: Option<RuleSet>,
}
