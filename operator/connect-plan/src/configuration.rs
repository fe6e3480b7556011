//! Everything that workers read when they start: properties, logging, metrics rules, credentials and the user's
//! variables. Takes the model and the referenced objects; `render` puts the result into objects or files.

pub mod logging;
mod properties;

use k8s_openapi::api::core::v1::EnvVar;
use ottla_metrics::{AllowList, Rules};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::fingerprint;
use ottla_model::names::Keys;
use ottla_plan::allow_list::{self, Process};
use ottla_plan::platform::Platform;
use serde_json::{Value, json};

pub(crate) use self::properties::for_machine;
pub use self::properties::{add_providers, text};
use crate::connector::Sources;
use crate::credentials::Credentials;
use crate::model::{Connector, Metrics, Properties, Runtime, Workers};
use crate::references::{Entries, References};
use crate::{applied, names, rest_tls, revisions};

/// The configuration of a cluster of workers.
pub(crate) struct Configuration {
    /// The properties of a worker in a pod.
    pub(crate) properties: Properties,
    /// The content of the ConfigMap, by file name.
    pub(crate) files: Keys,
    /// The certificates, keys and passwords, by file name.
    pub(crate) credentials: Entries,
    /// The connectors of a mirror, with placeholders that workers can resolve.
    pub(crate) connectors: Vec<Connector>,
    /// The values of the user's environment variables, as far as they are known outside a pod.
    pub(crate) variables: Keys,
    /// The fingerprint of all parts that a worker reads only once.
    pub(crate) fingerprint: String,
    /// The value of [`names::WORKER_BROKERS`].
    pub(crate) brokers: String,
    /// The value of [`names::WORKER_INPUTS`].
    pub(crate) inputs: Option<String>,
}

/// Builds the configuration.
pub(crate) fn build(
    workers: &Workers,
    secrets: &Sources,
    platform: &Platform,
    references: &mut References<'_>,
    findings: &mut Findings,
) -> Configuration {
    let sources = workers.sources.iter().map(|source| (Some(source.alias.as_str()), &source.connection));
    let clusters: Vec<_> = [(None, &workers.connection)].into_iter().chain(sources).collect();
    let mut credentials = Credentials::new(workers, &clusters, platform, references);
    let mut properties = properties::of(workers);
    // The settings without a prefix come first, so that a message names the one that users know.
    let mut prefixed: Properties =
        properties.extract_if(.., |key, _| properties::CLIENTS.iter().any(|client| key.starts_with(client))).collect();
    credentials.resolve(&mut properties, references);
    credentials.resolve(&mut prefixed, references);
    properties.append(&mut prefixed);
    if let Some(secret) = &workers.rest_tls_secret {
        properties.extend(rest_tls::properties(credentials.directory));
        credentials.files.extend(rest_tls::credentials(workers, secret, references));
    }
    let mut connectors = workers.connectors.clone();
    for connector in &mut connectors {
        crate::registry_token::add(&mut connector.config, &workers.namespace, platform, references);
        credentials.resolve(&mut connector.config, references);
    }

    let templates = &workers.templates;
    let mut value = |variable: &EnvVar| Some((variable.name.clone(), references.variable(variable)?));
    let variables = workers.external_environment.iter().chain(&templates.container.environment);
    let variables = variables.filter_map(&mut value).collect();
    if platform.machine().is_none() {
        workers.external_volumes.iter().for_each(|volume| references.check_volume(volume));
        references.check_template(templates);
    }
    let values = properties.values().chain(connectors.iter().flat_map(|connector| connector.config.values()));
    secrets.secrets(values).iter().for_each(|secret| references.follow(secret));
    // The volumes of a KafkaConnect may be for its KafkaConnectors, which restart on their own.
    secrets.mounted_secrets().filter(|_| workers.kind.is_mirror()).for_each(|secret| references.follow(secret));
    let inputs = revisions::text(&references.revisions);

    if !workers.kind.is_mirror() {
        properties::add_secret_provider(&mut properties, platform);
    }
    let mut files = Keys::from([(names::PROPERTIES_FILE.to_owned(), text(&properties))]);
    let rules = metrics_rules(workers.metrics.as_ref(), workers.runtime, references, findings);
    files.extend(rules.map(|rules| (names::METRICS_FILE.to_owned(), rules)));
    // Workers reload the logging configuration, so that is left out.
    let fingerprint = fingerprint::of_value(&json!([files, references.digest()]));
    let mut logging = logging::file(&workers.logging, &logging::OF_WORKERS, references, findings);
    if workers.runtime == Runtime::Native {
        logging::warn_of_appenders(&logging, findings);
    } else {
        logging = logging::without_settings(&logging);
    }
    files.insert(names::LOGGING_FILE.to_owned(), logging);
    let (brokers, credentials) = (brokers(workers, &properties, &credentials.files, &variables), credentials.files);
    Configuration { properties, files, credentials, connectors, variables, fingerprint, brokers, inputs }
}

/// Returns the bootstrap addresses, with a fingerprint of the files and variables that their placeholders name.
fn brokers(workers: &Workers, properties: &Properties, files: &Entries, variables: &Keys) -> String {
    let addresses = properties.get("bootstrap.servers").map_or("", String::as_str);
    let variables = variables.iter().map(|(name, value)| (name, value.as_bytes()));
    let all = files.iter().map(|(name, value)| (name, value.as_slice())).chain(variables);
    let named: Vec<_> = all.filter(|(name, _)| addresses.contains(&format!(":{name}}}"))).collect();
    if named.is_empty() {
        return addresses.to_owned();
    }
    format!("{addresses}{}{}", applied::BEFORE_FINGERPRINT, fingerprint::of_value(&json!([named, workers.owner.uid])))
}

/// Returns the configuration of the JMX exporter as JSON, if it names the metrics. Checks that a native program can
/// follow it, or the allow list.
pub fn metrics_rules(
    metrics: Option<&Metrics>,
    runtime: Runtime,
    references: &mut References<'_>,
    findings: &mut Findings,
) -> Option<String> {
    let rules = read_rules(metrics?, runtime, references, findings);
    if runtime == Runtime::Native {
        check_native_metrics(metrics, rules.as_deref(), findings);
    }
    rules
}

fn check_native_metrics(metrics: Option<&Metrics>, rules: Option<&str>, findings: &mut Findings) {
    let checked = match (metrics, rules) {
        (Some(Metrics::Reporter { allow_list }), _) => {
            AllowList::parse(&allow_list::setting(allow_list, Process::Worker))
                .map(|_| Vec::new())
                .map_err(|why| format!("values.allowList: each entry {why}"))
        }
        (_, Some(rules)) => Rules::parse(rules).map(|rules| rules.warnings().to_vec()),
        (_, None) => return,
    };
    if let Err(why) = &checked {
        let message = format!("spec.metricsConfig: {why}; correct it");
        findings.refuse_as(&Subject::Workers, Reason::InvalidResource, message);
    }
    for warning in checked.unwrap_or_default() {
        findings.warn(&Subject::Workers, Reason::UnsupportedFields, format!("spec.metricsConfig: {warning}"));
    }
}

fn read_rules(
    metrics: &Metrics,
    runtime: Runtime,
    references: &mut References<'_>,
    findings: &mut Findings,
) -> Option<String> {
    let entry = match metrics {
        Metrics::Reporter { .. } => return None,
        // An empty map only used to switch the metrics on.
        Metrics::InlineExporter(rules) if runtime == Runtime::Native && *rules == json!({}) => return None,
        Metrics::InlineExporter(rules) => return Some(rules.to_string()),
        Metrics::Exporter(entry) => entry,
    };
    let field = "spec.metricsConfig.valueFrom";
    let why = match ottla_yaml::java_configuration(&references.text(entry, field)?) {
        Ok(Value::Null) => return Some("{}".to_owned()),
        Ok(rules @ Value::Object(_)) => return Some(rules.to_string()),
        Ok(_) => "it is not a map".to_owned(),
        Err(error) => error.to_string(),
    };
    let message = format!(
        "{field}: the entry \"{}\" of ConfigMap {} must be a configuration of the JMX exporter in YAML ({why}); correct it",
        entry.key, entry.config_map
    );
    findings.refuse_as(&Subject::Workers, Reason::InvalidResource, message);
    None
}
