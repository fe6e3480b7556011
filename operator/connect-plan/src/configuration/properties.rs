//! The properties of a worker, by Apache's keys. Both runtimes read them.

use ottla_mirroring::client::{Role, token_files};
use ottla_model::names::METRICS_PORT;
use ottla_plan::allow_list::{self, Process};
use ottla_plan::platform::{LOOPBACK, Platform};

use crate::client;
use crate::model::{Metrics, Properties, Runtime, Workers};
use crate::names;

/// The prefixes of the settings for the clients of connectors.
pub(super) const CLIENTS: [&str; 3] = ["admin.", "consumer.", "producer."];

/// How long the tasks of a missing worker wait for its return. With the session timeout of 10 s, they are idle for less
/// than a minute. Apache's default is 5 minutes, and the wait does not end when the worker is back.
const REBALANCE_DELAY_MS: &str = "45000";

/// Kafka's own config providers, under the names that Strimzi reserves.
const PROVIDERS: [(&str, &str); 3] = [
    ("strimzienv", "org.apache.kafka.common.config.provider.EnvVarConfigProvider"),
    ("strimzifile", "org.apache.kafka.common.config.provider.FileConfigProvider"),
    ("strimzidir", DIRECTORY_PROVIDER),
];
const DIRECTORY_PROVIDER: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
/// The setting that confines the directory provider.
const ALLOWED_PATHS: &str = "config.providers.strimzidir.param.allowed.paths";

/// The class of Strimzi's metrics reporter.
const REPORTER: &str = "io.strimzi.kafka.metrics.prometheus.ClientMetricsReporter";
/// The address at which that reporter, or the native runtime, serves metrics.
const REPORTER_LISTENER: &str = "prometheus.metrics.reporter.listener";
/// The metrics that Strimzi's reporter serves by default: those that the dashboards of Connect and MirrorMaker query.
const ALLOW_LIST: [&str; 14] = [
    "kafka_admin_client_admin_client_metrics_connection_count",
    "kafka_connect_connect_coordinator_metrics.*",
    "kafka_connect_connect_worker_metrics_.*",
    "kafka_connect_connect_worker_rebalance.*",
    "kafka_connect_connector_metrics.*",
    "kafka_connect_connector_task_metrics.*",
    "kafka_connect_mirror_.*",
    "kafka_connect_task_error_metrics.*",
    "kafka_consumer_consumer_coordinator_metrics.*",
    "kafka_consumer_consumer_fetch_manager_metrics.*",
    "kafka_consumer_consumer_metrics.*",
    "kafka_producer_producer_metrics.*",
    "kafka_producer_producer_node_metrics_incoming_byte",
    "kafka_producer_producer_topic.*",
];

/// Returns the properties of a worker in a pod. Secrets are still placeholders of [`crate::names`].
pub(super) fn of(workers: &Workers) -> Properties {
    let mut all = defaults(workers);
    for (key, value) in client::properties(&workers.connection, None) {
        match key.as_str() {
            // The clients of connectors inherit the address, but not the security settings.
            "bootstrap.servers" => set(&mut all, &key, value),
            _ => set_for_clients(&mut all, &key, &value),
        }
    }
    all.extend(workers.config.clone());
    set(&mut all, "group.id", &workers.group_id);
    set(&mut all, "config.storage.topic", &workers.topics.config);
    set(&mut all, "offset.storage.topic", &workers.topics.offset);
    set(&mut all, "status.storage.topic", &workers.topics.status);
    set(&mut all, "rest.advertised.host.name", "${strimzienv:ADVERTISED_HOSTNAME}");
    set(&mut all, "rest.advertised.port", names::REST_PORT.to_string());
    add_providers(&mut all);
    set(&mut all, ALLOWED_PATHS, "/opt/kafka");
    if workers.runtime == Runtime::Native {
        set(&mut all, "listeners", format!("http://:{}", names::REST_PORT));
        allow_token_files(workers, &mut all);
    }
    if workers.runtime == Runtime::Java {
        set(&mut all, "plugin.path", names::PLUGINS_PATH);
        add_metrics(workers, &mut all);
    } else if let Some(metrics) = &workers.metrics {
        set(&mut all, REPORTER_LISTENER, format!("http://:{METRICS_PORT}"));
        // The class selects the names of the series.
        if let Metrics::Reporter { allow_list } = metrics {
            add_to_list(&mut all, "metric.reporters", REPORTER);
            if !allow_list.is_empty() {
                set(
                    &mut all,
                    "prometheus.metrics.reporter.allowlist",
                    allow_list::setting(allow_list, Process::Worker),
                );
            }
        }
    }
    if workers.has_tracing {
        let package = "io.opentelemetry.instrumentation.kafkaclients.v2_6";
        add_to_list(&mut all, "consumer.interceptor.classes", &format!("{package}.TracingConsumerInterceptor"));
        add_to_list(&mut all, "producer.interceptor.classes", &format!("{package}.TracingProducerInterceptor"));
    }
    all
}

/// Adapts the properties to one process on a machine. It listens only on loopback, because the REST API has no login and
/// lets callers run code.
pub(crate) fn for_machine(of_pod: &Properties, rest_port: u16, metrics_port: u16, plugins: &str) -> Properties {
    let mut all = of_pod.clone();
    set(&mut all, "listeners", format!("http://{LOOPBACK}:{rest_port}"));
    set(&mut all, "rest.advertised.host.name", LOOPBACK.to_string());
    set(&mut all, "rest.advertised.port", rest_port.to_string());
    // Kafka allows a relative path only if no paths are listed.
    all.remove(ALLOWED_PATHS);
    for (key, value) in &mut all {
        if key == "plugin.path" {
            plugins.clone_into(value);
        } else if key.ends_with(REPORTER_LISTENER) {
            *value = format!("http://{LOOPBACK}:{metrics_port}");
        }
    }
    all
}

/// Adds the config providers for variables and files to those that the user has named.
pub fn add_providers(all: &mut Properties) {
    for (alias, class) in PROVIDERS {
        add_to_list(all, "config.providers", alias);
        set(all, &format!("config.providers.{alias}.class"), class);
    }
}

/// Adds the provider with which connectors read Secrets. On a machine, each Secret is a directory.
pub(super) fn add_secret_provider(all: &mut Properties, platform: &Platform) {
    let class = if platform.machine().is_some() { DIRECTORY_PROVIDER } else { names::SECRET_PROVIDER_CLASS };
    add_to_list(all, "config.providers", names::SECRET_PROVIDER);
    set(all, &format!("config.providers.{}.class", names::SECRET_PROVIDER), class);
}

/// Formats properties as a file.
pub fn text(properties: &Properties) -> String {
    let mut file = ottla_config::Properties::new();
    properties.iter().for_each(|(key, value)| file.set(key, value));
    file.to_string()
}

/// Returns the settings that the user's configuration may override.
fn defaults(workers: &Workers) -> Properties {
    let mut all = Properties::new();
    let (converter, parts): (&str, &[&str]) = match workers.kind.is_mirror() {
        true => ("org.apache.kafka.connect.converters.ByteArrayConverter", &["key", "value", "header"]),
        false => ("org.apache.kafka.connect.json.JsonConverter", &["key", "value"]),
    };
    for part in parts {
        set(&mut all, &format!("{part}.converter"), converter);
    }
    // The brokers' default. Apache's default is 3, with which a worker cannot start on a smaller cluster.
    for topic in ["config", "offset", "status"] {
        set(&mut all, &format!("{topic}.storage.replication.factor"), "-1");
    }
    if workers.runtime == Runtime::Java {
        set(&mut all, "scheduled.rebalance.max.delay.ms", REBALANCE_DELAY_MS);
    }
    if workers.rack.is_some() {
        set(&mut all, "consumer.client.rack", names::RACK);
    }
    all
}

/// Allows the files that the connectors' logins send, which a native worker would refuse otherwise.
fn allow_token_files(workers: &Workers, all: &mut Properties) {
    for connector in &workers.connectors {
        for role in Role::ALL {
            let files = token_files(&ottla_mirroring::client::config(role, &connector.config, all));
            // A login that comes from a Secret may name a file in any of the user's volumes.
            let files = files.unwrap_or_else(|| vec!["/mnt".to_owned()]);
            // A worker does not start with a relative path in this list.
            for file in files.iter().filter(|file| file.starts_with('/') && !file.contains(',')) {
                add_to_list(all, ALLOWED_PATHS, file);
            }
        }
    }
}

fn add_metrics(workers: &Workers, all: &mut Properties) {
    let reporter = match &workers.metrics {
        None => return,
        Some(Metrics::Exporter(_) | Metrics::InlineExporter(_)) => "org.apache.kafka.common.metrics.JmxReporter",
        Some(Metrics::Reporter { allow_list }) => {
            let allowed = if allow_list.is_empty() { ALLOW_LIST.join(",") } else { allow_list.join(",") };
            set_for_clients(all, "prometheus.metrics.reporter.allowlist", &allowed);
            set_for_clients(all, REPORTER_LISTENER, &format!("http://:{METRICS_PORT}"));
            set_for_clients(all, &format!("{REPORTER_LISTENER}.enable"), "true");
            REPORTER
        }
    };
    for prefix in [""].into_iter().chain(CLIENTS) {
        let key = format!("{prefix}metric.reporters");
        // Any list replaces Kafka's default, which is the JMX reporter.
        if workers.jmx.is_some() {
            add_to_list(all, &key, "org.apache.kafka.common.metrics.JmxReporter");
        }
        add_to_list(all, &key, reporter);
    }
}

fn set(all: &mut Properties, key: &str, value: impl Into<String>) {
    all.insert(key.to_owned(), value.into());
}

/// Sets a key for the worker itself and for the clients of its connectors.
fn set_for_clients(all: &mut Properties, key: &str, value: &str) {
    for prefix in [""].into_iter().chain(CLIENTS) {
        set(all, &format!("{prefix}{key}"), value);
    }
}

/// Appends an element to a comma-separated list, unless the list has it.
fn add_to_list(all: &mut Properties, key: &str, element: &str) {
    let list = all.entry(key.to_owned()).or_default();
    if list.trim().is_empty() {
        element.clone_into(list);
    } else if list.split(',').all(|present| present.trim() != element) {
        *list = format!("{list},{element}");
    }
}
