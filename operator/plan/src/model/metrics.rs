//! The `metricsConfig` of a Kafka, as it writes it.

/// The naming of a cluster's metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Naming {
    /// The path of the field that selects the names, and its content.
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
