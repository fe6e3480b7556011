//! Everything that a server reads: its properties, logging, metrics rules, credentials and the user's variables. Takes the
//! model and the referenced objects; `render` puts the result into objects or files.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use ottla_connect_plan::configuration::{add_providers, logging, metrics_rules, text};
use ottla_connect_plan::credentials::{self, Credentials};
use ottla_connect_plan::model::{Properties, Runtime};
use ottla_connect_plan::names::REGISTRY_TOKEN_FILE as TOKEN_FILE;
use ottla_connect_plan::references::{Entries, References};
use ottla_connect_plan::{client, names};
use ottla_model::finding::Findings;
use ottla_model::names::Keys;
use ottla_model::{ObjectKind, fingerprint};
use ottla_plan::platform::{LOOPBACK, Platform};
use serde_json::json;

use crate::model::Servers;

/// The ConfigMap entry and file name of the properties. It is Strimzi's.
pub(crate) const PROPERTIES_FILE: &str = "application.properties";
/// The variable with a pod's address.
pub(crate) const POD_IP: &str = "POD_IP";
/// The credential with the certificate chain of the API.
pub(crate) const CERTIFICATE_FILE: &str = "_server.crt";
/// The credential with its private key.
pub(crate) const KEY_FILE: &str = "_server.key";
const CALLERS_FILE: &str = "_callers.crt";

/// Strimzi's name for the bridge's own logger, because users' inline settings refer to it.
const OF_BRIDGE: [(&str, &str); 1] = [("logger.bridge.name", "io.strimzi.kafka.bridge")];

/// The configuration of all servers of a resource.
pub(crate) struct Configuration {
    /// The properties, except for a server's own addresses.
    pub(crate) properties: Properties,
    /// The content of the ConfigMap, by file name.
    pub(crate) files: Keys,
    /// The certificates, keys and passwords, by file name.
    pub(crate) credentials: Entries,
    /// The values of the user's environment variables, as far as they are known outside a pod.
    pub(crate) variables: Keys,
    /// The fingerprint of all parts that a server reads only once.
    pub(crate) fingerprint: String,
}

/// Builds the configuration. `token` is the operator's login at a registry.
pub(crate) fn build(
    servers: &Servers,
    token: Option<&str>,
    platform: &Platform,
    references: &mut References<'_>,
    findings: &mut Findings,
) -> Configuration {
    let role = &servers.role;
    let mut credentials = Credentials::new(servers, &[(None, &role.connection)], platform, references);
    let mut all = role.properties.clone();
    let prefix = if servers.is_bridge() { "kafka." } else { "kafkastore." };
    all.extend(
        client::properties(&role.connection, None).into_iter().map(|(key, value)| (format!("{prefix}{key}"), value)),
    );
    add_providers(&mut all);
    credentials.resolve(&mut all, references);
    add_certificates(servers, &mut all, &mut credentials, references);
    if let Some(token) = token {
        credentials.files.insert(TOKEN_FILE.to_owned(), token.into());
        references.track_generated(token.as_bytes());
        all.insert("ottla.admin.token".to_owned(), format!("${{strimzidir:{}:{TOKEN_FILE}}}", credentials.directory));
    }
    if servers.is_bridge() {
        all.insert("bridge.peers".to_owned(), peers(servers, platform));
    }
    let variables = servers.templates.container.environment.iter();
    let variables =
        variables.filter_map(|variable| Some((variable.name.clone(), references.variable(variable)?))).collect();
    let has_pods = platform.machine().is_none();
    if has_pods {
        references.check_template(&servers.templates);
    }

    let mut files = Keys::new();
    if let Some(rules) = metrics_rules(role.metrics.as_ref(), Runtime::Native, references, findings) {
        // On a machine, the files are in the working directory.
        let directory = if has_pods { names::CONFIG_PATH } else { "." };
        all.insert("bridge.metrics.exporter.config.path".to_owned(), format!("{directory}/{}", names::METRICS_FILE));
        files.insert(names::METRICS_FILE.to_owned(), rules);
    }
    let of_pod = [role.port, servers.management_port()].map(|port| SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)));
    files.insert(PROPERTIES_FILE.to_owned(), properties_file(servers, &all, of_pod));
    // Servers reload the logging configuration, so that is left out.
    let fingerprint = fingerprint::of_value(&json!([files, references.digest()]));
    let loggers: &[_] = if servers.is_bridge() { &OF_BRIDGE } else { &[] };
    let file = logging::file(&servers.logging, loggers, references, findings);
    logging::warn_of_appenders(&file, findings);
    files.insert(names::LOGGING_FILE.to_owned(), file);
    Configuration { properties: all, files, credentials: credentials.files, variables, fingerprint }
}

/// Returns the properties file of a server that listens at these two addresses.
pub(crate) fn properties_file(servers: &Servers, shared: &Properties, [api, management]: [SocketAddr; 2]) -> String {
    let own = if servers.is_bridge() {
        [
            ("http.host", api.ip().to_string()),
            ("http.port", api.port().to_string()),
            ("http.management.port", management.port().to_string()),
        ]
    } else {
        let host = if api.ip().is_unspecified() { format!("${{strimzienv:{POD_IP}}}") } else { api.ip().to_string() };
        // Unlike the bridge, the registry takes 0.0.0.0 literally. Without a host it also accepts IPv6.
        let [api, management] = [api, management]
            .map(|one| if one.ip().is_unspecified() { format!(":{}", one.port()) } else { one.to_string() });
        [
            ("listeners", format!("{}://{api}", servers.scheme())),
            ("management.listener", format!("http://{management}")),
            ("host.name", host),
        ]
    };
    let mut all = shared.clone();
    all.extend(own.map(|(key, value)| (key.to_owned(), value)));
    if servers.is_bridge() && management.ip() != api.ip() {
        all.insert("http.management.host".to_owned(), management.ip().to_string());
    }
    text(&all)
}

/// Returns the addresses of the API and of the management port of a process on a machine. Loopback stands in for a
/// NetworkPolicy there.
pub(crate) fn addresses(servers: &Servers, ordinal: i32, host: IpAddr, platform: &Platform) -> [SocketAddr; 2] {
    let pod = servers.names().pod(ordinal);
    let private = if host.is_loopback() { host } else { LOOPBACK };
    let of_api = if servers.role.peers.is_some() { private } else { host };
    [(of_api, servers.role.port), (private, servers.management_port())]
        .map(|(host, port)| SocketAddr::new(host, platform.port(&pod, port)))
}

/// Returns where the servers of a bridge find each other. On Kubernetes, this does not depend on their number.
fn peers(servers: &Servers, platform: &Platform) -> String {
    let Some(machine) = platform.machine() else {
        return format!("{}.{}.svc:{}", servers.peers_service(), servers.namespace, servers.role.port);
    };
    let each = (0..servers.replicas).map(|ordinal| addresses(servers, ordinal, machine.host, platform)[0].to_string());
    each.collect::<Vec<_>>().join(",")
}

/// Adds the certificates of the API. Servers reload their own, so a renewal restarts nothing.
fn add_certificates(
    servers: &Servers,
    all: &mut Properties,
    credentials: &mut Credentials<'_>,
    references: &mut References<'_>,
) {
    if !servers.role.has_tls() {
        return;
    }
    let directory = credentials.directory;
    let mut set = |key: &str, value: String| drop(all.insert(key.to_owned(), value));
    let keys = if servers.is_bridge() {
        set("http.ssl.enable", "true".to_owned());
        ["http.ssl.certificate.location", "http.ssl.key.location"]
    } else {
        set("ssl.keystore.type", "PEM".to_owned());
        ["ssl.keystore.location", "ssl.keystore.key.location"]
    };
    for (key, file) in keys.into_iter().zip([CERTIFICATE_FILE, KEY_FILE]) {
        set(key, format!("{directory}/{file}"));
    }
    credentials.files.extend(servers.role.issued.clone().unwrap_or_default());
    let Some(https) = &servers.role.https else { return };
    for (file, entry) in [(CERTIFICATE_FILE, &https.certificate), (KEY_FILE, &https.key)] {
        let secret = ObjectKind::Secret.named(&entry.secret);
        let content = references.entry(&secret, &entry.key, "spec.http.tls.certificateAndKey");
        credentials.files.insert(file.to_owned(), content.unwrap_or_default());
    }
    if !https.trusted.is_empty() {
        let field = "spec.http.tls.trustedCertificates";
        let bundle = https.trusted.iter().flat_map(|one| credentials::certificates(one, field, references)).collect();
        credentials.files.insert(CALLERS_FILE.to_owned(), bundle);
        set("ssl.truststore.type", "PEM".to_owned());
        set("ssl.truststore.location", format!("{directory}/{CALLERS_FILE}"));
    }
}
