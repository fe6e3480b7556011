//! The settings of a worker's process: its JVM, logging and metrics.

use serde_json::Value;

use super::Properties;

/// The options of a Java virtual machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JvmOptions {
    /// The value of `-Xms`, such as `512m`.
    pub heap_initial: Option<String>,
    /// The value of `-Xmx`.
    pub heap_max: Option<String>,
    /// The `-XX` options by name. The values `true` and `false` switch a flag.
    pub advanced: Properties,
    /// Whether garbage collections are logged.
    pub logs_collections: bool,
    /// The system properties, in the user's order.
    pub system_properties: Vec<(String, String)>,
}

/// JMX access to the workers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Jmx {
    /// Whether clients need a password, which the operator generates.
    pub has_password: bool,
}

/// One entry of a ConfigMap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigMapEntry {
    /// The name of the ConfigMap.
    pub config_map: String,
    /// The key of the entry.
    pub key: String,
}

/// The log levels of the workers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Logging {
    /// Properties of Log4j 2 that are laid over the defaults, such as `rootLogger.level`. The Log4j 1 keys of older
    /// manifests are already converted. It is empty if the user sets nothing.
    Inline(Properties),
    /// A whole configuration file. It may be for Log4j 1 if the manifest is older than Strimzi 0.46.
    External(ConfigMapEntry),
}

/// How workers serve metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Metrics {
    /// Through the JMX exporter, with its configuration in a ConfigMap.
    Exporter(ConfigMapEntry),
    /// Through the JMX exporter, with its configuration in the resource, as before Strimzi 0.22.
    InlineExporter(Value),
    /// Through Strimzi's metrics reporter.
    Reporter {
        /// Regular expressions for the names of the served metrics. An empty list means the default.
        allow_list: Vec<String>,
    },
}
