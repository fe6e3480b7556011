//! Reads the fields of a KafkaBridge into the settings of the bridge, which are Strimzi's.

use ottla_bridge_api::config::{self, Config};
use ottla_connect_plan::model::{Metrics, Properties};
use ottla_connect_plan::validate::{WORKERS, connection, process, settings};
use ottla_crds::Kind;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason};
use ottla_plan::allow_list::{self, Process};

use crate::model::Role;

/// The port of the API, with or without TLS.
const PORT: u16 = 8080;
/// The setting that makes callers log in.
const LOGIN: &str = "bridge.http.authentication";
/// What may follow [`LOGIN`] in a key, besides the properties of a Kafka client under `.kafka.`.
const OF_LOGIN: [&str; 3] = ["", ".allow.plaintext", ".principal.mapping.rules"];
/// The sections for Kafka's clients, each with the prefix of its settings.
const CLIENTS: [(&str, &str); 3] =
    [("consumer", "kafka.consumer."), ("producer", "kafka.producer."), ("adminClient", "kafka.admin.")];
/// The prefixes that `spec.config` may not have, each with the remedy.
const OF_OPERATOR: [(&str, &str); 6] = [
    ("kafka.", "use spec.consumer, spec.producer or spec.adminClient"),
    ("http.", "use spec.http"),
    ("bridge.metrics", "use spec.metricsConfig"),
    ("bridge.tracing", "use spec.tracing"),
    ("bridge.id", "it is the name of the resource"),
    ("bridge.peers", "the operator tells the servers their peers"),
];

/// Reads everything that a registry does not have in the same form.
pub(super) fn read(name: &str, spec: &Place<'_>, findings: &mut Findings) -> Role {
    let mut all = Properties::from([("bridge.id".to_owned(), name.to_owned())]);
    let http = spec.field("http").enter();
    let of_operator = |key: &str| OF_OPERATOR.iter().find(|(prefix, _)| key.starts_with(prefix)).map(|(_, why)| *why);
    add(&mut all, "", &spec.field("config"), of_operator, findings);
    let of_tls = |key: &str| {
        let is_allowed = key.starts_with("ssl.enabled.") || key.starts_with("ssl.truststore.");
        (!is_allowed).then_some("only protocols, cipher suites and the trust store can be set")
    };
    add(&mut all, "http.", &http.field("tls").field("config"), of_tls, findings);
    for (section, prefix) in CLIENTS {
        let forbidden =
            |key: &str| settings::of_connection(key).or((key == "group.id").then_some("callers name their groups"));
        add(&mut all, prefix, &spec.field(section).enter().field("config"), forbidden, findings);
    }
    add_switches(&mut all, spec);
    if process::tracing(&spec.field("tracing"), findings) {
        all.insert("bridge.tracing".to_owned(), "opentelemetry".to_owned());
    }
    let metrics = add_metrics(&mut all, spec, findings);

    let https = super::https(&http, findings);
    let has_login = read_login(&all, &spec.field("config"), findings);
    let consent = format!("{LOGIN}.allow.plaintext");
    if has_login && https.is_none() && all.get(&consent).is_none_or(|value| value != "true") {
        super::refuse_plaintext(&http, &format!("{consent}: true in spec.config"), findings);
    }
    let connection = connection::read(spec, findings);
    if has_login {
        super::check_login(LOGIN, &all, &connection, findings);
    }
    check(&all, findings);
    let port = super::port(Kind::KafkaBridge, &http, PORT, findings);
    let publishes_metrics = metrics.is_some() || spec.field("enableMetrics").peek().is_some_and(|flag| flag == true);
    Role { connection, port, https, has_login, publishes_metrics, properties: all, metrics, ..Role::default() }
}

/// Returns whether callers must log in. A mistyped key is refused, because ignoring it would leave the bridge open.
fn read_login(all: &Properties, config: &Place<'_>, findings: &mut Findings) -> bool {
    let is_unknown = |rest: &str| !OF_LOGIN.contains(&rest) && !rest.starts_with(".kafka.");
    for key in all.keys().filter(|key| key.strip_prefix(LOGIN).is_some_and(is_unknown)) {
        let rule =
            format!("is not a setting of the bridge; to make callers log in, set {LOGIN} to basic, bearer or mtls");
        findings.refuse(WORKERS, &config.path().field(key), rule);
    }
    let methods = all.get(LOGIN).map_or_else(|| "none".to_owned(), |methods| methods.trim().to_ascii_lowercase());
    let has_trust =
        ["location", "certificates"].iter().any(|key| all.contains_key(&format!("http.ssl.truststore.{key}")));
    if methods.split(',').any(|method| method.trim() == "mtls") && !has_trust {
        let rule = "has mtls, which needs the CAs of callers; set ssl.truststore.certificates in spec.http.tls.config";
        findings.refuse(WORKERS, &config.path().field(LOGIN), rule);
    }
    methods != "none"
}

/// Adds a map of the user's settings under a prefix. Those without effect are dropped with a warning.
fn add(
    all: &mut Properties,
    prefix: &str,
    place: &Place<'_>,
    forbidden: impl Fn(&str) -> Option<&'static str>,
    findings: &mut Findings,
) {
    for (key, value) in settings::read(place, forbidden, WORKERS, findings) {
        // Strimzi's bridge has config providers for each client, and ours has them for the whole file.
        if key == "config.providers" {
            all.entry(key).and_modify(|list| *list += &format!(",{value}")).or_insert(value);
        } else if key.starts_with("config.providers.") {
            all.insert(key, value);
        } else if let Some(why) = config::unsupported(&format!("{prefix}{key}")) {
            let message = format!("{} has no effect: {why}", place.path().field(&key));
            findings.warn(WORKERS, Reason::Configuration, message);
        } else {
            all.insert(format!("{prefix}{key}"), value);
        }
    }
}

/// Adds the settings for CORS, and for the halves of the API.
fn add_switches(all: &mut Properties, spec: &Place<'_>) {
    let mut set = |key: &str, value: Option<String>| all.extend(value.map(|value| (key.to_owned(), value)));
    let cors = spec.field("http").field("cors");
    let mut is_enabled = true;
    for list in ["allowedOrigins", "allowedMethods"] {
        let text = cors.field(list).take().and_then(ottla_model::document::setting_text);
        // The bridge would take an empty list for its default, which allows everything.
        is_enabled &= text.as_ref().is_some_and(|text| !text.trim().is_empty());
        set(&format!("http.cors.{list}"), text);
    }
    set("http.cors.enabled", Some(is_enabled.to_string()));
    for half in ["consumer", "producer"] {
        set(&format!("http.{half}.enabled"), spec.field(half).field("enabled").flag().map(|flag| flag.to_string()));
    }
    set(
        "http.timeoutSeconds",
        spec.field("consumer").field("timeoutSeconds").whole().map(|seconds| seconds.to_string()),
    );
}

/// Adds the settings for metrics. Like a broker's, they are served unless the resource turns them off.
fn add_metrics(all: &mut Properties, spec: &Place<'_>, findings: &mut Findings) -> Option<Metrics> {
    let metrics = process::metrics(spec, findings);
    let kind = match &metrics {
        None if spec.field("enableMetrics").flag() == Some(false) => return None,
        Some(Metrics::Reporter { allow_list }) => {
            let key = "kafka.prometheus.metrics.reporter.allowlist".to_owned();
            all.extend((!allow_list.is_empty()).then(|| (key, allow_list::setting(allow_list, Process::Bridge))));
            "strimziMetricsReporter"
        }
        _ => "jmxPrometheusExporter",
    };
    all.insert("bridge.metrics".to_owned(), kind.to_owned());
    metrics
}

/// Refuses values with which the bridge would not start. Only the bridge can resolve those with placeholders.
fn check(all: &Properties, findings: &mut Findings) {
    let mut known = all.clone();
    known.retain(|_, value| !value.contains("${"));
    if let Err(why) = Config::read(&known) {
        let message = format!("spec: the bridge would not start: {why}");
        findings.refuse_as(WORKERS, Reason::InvalidResource, message);
    }
}
