//! The definition of one configuration key: a row of the table in [`crate::catalogue`].
//!
//! Rows are constants built by chained `const fn`s, so they are easy to read and cost nothing at startup.
//! [`crate::value`] parses values, and [`crate::bounds`] checks them.

use crate::bounds::Bounds;

/// One configuration key of Kafka 4.4.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// The name in `server.properties`, in a topic's or in a group's configuration.
    pub name: &'static str,
    /// The type of its values.
    pub kind: Kind,
    /// The default value.
    pub default: Default,
    /// The allowed values.
    pub bounds: Bounds,
    /// The importance that Kafka's documentation gives it.
    pub importance: Importance,
    /// Whether and how it changes on a running broker.
    pub update: Update,
    /// Whether Kafka hides it from descriptions unless it is set, and gives no guarantees about it.
    pub internal: bool,
    /// For a topic or group key: the broker keys that it falls back to, in order of precedence.
    pub broker_synonyms: &'static [&'static str],
    /// Whether the key has an effect here, and in which component.
    pub support: Support,
    /// A description in a sentence or two.
    pub documentation: &'static str,
}

/// Kafka's types of configuration values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// `true` or `false`, ignoring case.
    Boolean,
    /// A string, trimmed.
    String,
    /// A 32-bit integer.
    Int,
    /// A 16-bit integer.
    Short,
    /// A 64-bit integer.
    Long,
    /// A floating-point number in Java's notation.
    Double,
    /// A comma-separated list of strings.
    List,
    /// The name of a Java class.
    Class,
    /// A string that is never shown.
    Password,
}

/// The default value of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Default {
    /// There is none: the key must be set.
    Required,
    /// Unset, which is not the same as empty.
    Null,
    /// This text, parsed like any other.
    Text(&'static str),
}

impl Default {
    /// Returns the text of the default, if there is one.
    pub const fn text(self) -> Option<&'static str> {
        match self {
            Default::Text(text) => Some(text),
            Default::Required | Default::Null => None,
        }
    }
}

/// The importance of a key in Kafka's documentation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Importance {
    /// Rarely changed.
    Low,
    /// Changed for tuning.
    Medium,
    /// Worth reviewing on every cluster.
    High,
}

/// Whether and how a key changes on a running broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Update {
    /// Only by a restart.
    ReadOnly,
    /// By altering one broker's configuration.
    PerBroker,
    /// By altering the cluster's default or one broker's configuration. All topic, group and client-metrics keys have
    /// this mode.
    ClusterWide,
}

/// Whether a key has an effect here. The documentation shows this.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// The key is honoured by the named component.
    By(&'static str),
    /// The key has no effect, for this permanent reason.
    NoEffect(&'static str),
    /// The key has no effect until the named feature is implemented.
    NotYet(&'static str),
}

const fn key(name: &'static str, kind: Kind, default: Default) -> Key {
    Key {
        name,
        kind,
        default,
        bounds: Bounds::Any,
        importance: Importance::Medium,
        update: Update::ReadOnly,
        internal: false,
        broker_synonyms: &[],
        support: Support::NotYet("not looked at"),
        documentation: "",
    }
}

pub(crate) const fn boolean(name: &'static str, default: bool) -> Key {
    key(name, Kind::Boolean, Default::Text(if default { "true" } else { "false" }))
}

pub(crate) const fn string(name: &'static str, default: &'static str) -> Key {
    key(name, Kind::String, Default::Text(default))
}

pub(crate) const fn int(name: &'static str, default: &'static str) -> Key {
    key(name, Kind::Int, Default::Text(default))
}

pub(crate) const fn short(name: &'static str, default: &'static str) -> Key {
    key(name, Kind::Short, Default::Text(default))
}

pub(crate) const fn long(name: &'static str, default: &'static str) -> Key {
    key(name, Kind::Long, Default::Text(default))
}

pub(crate) const fn double(name: &'static str, default: &'static str) -> Key {
    key(name, Kind::Double, Default::Text(default))
}

pub(crate) const fn list(name: &'static str, default: &'static str) -> Key {
    key(name, Kind::List, Default::Text(default))
}

pub(crate) const fn class(name: &'static str, default: &'static str) -> Key {
    key(name, Kind::Class, Default::Text(default))
}

/// Defines a key of any type that is unset by default.
pub(crate) const fn unset(name: &'static str, kind: Kind) -> Key {
    key(name, kind, Default::Null)
}

/// Defines a key of any type that must be set.
pub(crate) const fn required(name: &'static str, kind: Kind) -> Key {
    key(name, kind, Default::Required)
}

impl Key {
    pub(crate) const fn bounds(mut self, bounds: Bounds) -> Key {
        self.bounds = bounds;
        self
    }

    pub(crate) const fn at_least(self, least: i64) -> Key {
        self.bounds(Bounds::AtLeast(least))
    }

    pub(crate) const fn between(self, least: i64, most: i64) -> Key {
        self.bounds(Bounds::Between(least, most))
    }

    pub(crate) const fn one_of(self, allowed: &'static [&'static str]) -> Key {
        self.bounds(Bounds::OneOf(allowed))
    }

    pub(crate) const fn low(mut self) -> Key {
        self.importance = Importance::Low;
        self
    }

    pub(crate) const fn high(mut self) -> Key {
        self.importance = Importance::High;
        self
    }

    pub(crate) const fn per_broker(mut self) -> Key {
        self.update = Update::PerBroker;
        self
    }

    pub(crate) const fn cluster_wide(mut self) -> Key {
        self.update = Update::ClusterWide;
        self
    }

    pub(crate) const fn internal(mut self) -> Key {
        self.internal = true;
        self
    }

    pub(crate) const fn falls_back_to(mut self, synonyms: &'static [&'static str]) -> Key {
        self.broker_synonyms = synonyms;
        self
    }

    pub(crate) const fn by(mut self, part: &'static str) -> Key {
        self.support = Support::By(part);
        self
    }

    pub(crate) const fn no_effect(mut self, reason: &'static str) -> Key {
        self.support = Support::NoEffect(reason);
        self
    }

    pub(crate) const fn not_yet(mut self, part: &'static str) -> Key {
        self.support = Support::NotYet(part);
        self
    }

    pub(crate) const fn doc(mut self, documentation: &'static str) -> Key {
        self.documentation = documentation;
        self
    }

    /// Returns whether its values are withheld from responses and logs.
    pub fn is_sensitive(&self) -> bool {
        self.kind == Kind::Password
    }
}

impl Kind {
    /// Returns Kafka's name of the type, as used in its documentation and error messages.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Boolean => "boolean",
            Kind::String => "string",
            Kind::Int => "int",
            Kind::Short => "short",
            Kind::Long => "long",
            Kind::Double => "double",
            Kind::List => "list",
            Kind::Class => "class",
            Kind::Password => "password",
        }
    }

    /// Returns the `ConfigType` of a DescribeConfigs response.
    pub const fn code(self) -> i8 {
        match self {
            Kind::Boolean => 1,
            Kind::String => 2,
            Kind::Int => 3,
            Kind::Short => 4,
            Kind::Long => 5,
            Kind::Double => 6,
            Kind::List => 7,
            Kind::Class => 8,
            Kind::Password => 9,
        }
    }
}

impl Importance {
    /// Returns Kafka's name of the importance.
    pub const fn name(self) -> &'static str {
        match self {
            Importance::Low => "low",
            Importance::Medium => "medium",
            Importance::High => "high",
        }
    }
}

impl Update {
    /// Returns Kafka's name of the update mode.
    pub const fn name(self) -> &'static str {
        match self {
            Update::ReadOnly => "read-only",
            Update::PerBroker => "per-broker",
            Update::ClusterWide => "cluster-wide",
        }
    }
}
