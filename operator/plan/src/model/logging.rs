//! The `logging` sections of a Kafka, as it writes them.

use ottla_model::names;

/// The `logging` sections of a Kafka.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Sections {
    pub(crate) nodes: Option<Section>,
    pub(crate) topics: Option<Section>,
    pub(crate) users: Option<Section>,
    pub(crate) balancing: Option<Section>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Section {
    pub(crate) path: String,
    pub(crate) source: Source,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Inline(names::Keys),
    /// Manifests before Strimzi 0.22 name no key.
    External {
        config_map: String,
        key: Option<String>,
    },
}
