//! The `metricsConfig` of a Kafka, as it writes it.

/// How a cluster's metrics are named.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Naming {
    /// What the resource asks for, with the path of that field.
    pub(crate) source: Option<(String, Source)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    AllowList(Vec<String>),
    External {
        config_map: String,
        key: String,
    },
    /// Until Strimzi 0.22.
    Inline(String),
}
