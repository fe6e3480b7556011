//! Renders the KafkaMirrorMaker2 of a migration. Credentials become references to Secrets, which the findings list.

use anyhow::Result;
use ottla_config::Properties;
use ottla_connect_plan::names::secret_entry;
use ottla_mirroring::settings::{FENCE, KAFKA_USERS, MIGRATION};
use ottla_mirroring::{Config, Settings};
use serde_json::{Value, json};

use super::survey::{NewCluster, Survey};
use super::{Arguments, Findings};

/// The alias of the source.
pub(super) const OLD: &str = "old";
const NEW: &str = "new";
/// The mirror's defaults, and the state of registries and of vendors' services.
const EXCLUDED_TOPICS: &str = r"mm2.*\.internal,.*\.replica,__.*,_schemas,_confluent.*,_redpanda.*";
/// The groups of those services keep their members for as long as the old cluster runs, so they could never move.
const EXCLUDED_GROUPS: &str = "console-consumer-.*,__.*,schema-registry,_confluent.*,ConfluentTelemetryReporter.*";

const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
/// The settings of a login that may be kept in Git.
const PUBLIC_KEYS: [&str; 6] = [
    "sasl.mechanism",
    "sasl.client.callback.handler.class",
    "sasl.login.callback.handler.class",
    TOKEN_URL,
    "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.scope",
];
const SECRET_KEYS: [&str; 2] = ["sasl.jaas.config", "sasl.oauthbearer.client.credentials.client.secret"];

/// Returns the settings that the mirror will have, so that the plan selects the same topics and groups.
pub(super) fn settings(arguments: &Arguments) -> Result<Settings> {
    let of_fields = [
        ("source.cluster.alias", OLD),
        ("target.cluster.alias", NEW),
        ("topics", arguments.topics.as_str()),
        ("topics.exclude", EXCLUDED_TOPICS),
        ("groups", arguments.groups.as_str()),
        ("groups.exclude", EXCLUDED_GROUPS),
    ];
    let mut config = switches(arguments);
    config.extend(of_fields.map(|(key, value)| (key.to_owned(), value.to_owned())));
    Ok(Settings::parse(&config)?)
}

/// Returns the type of authentication of the mirror's own KafkaUser. Without one, it logs in as this command does.
pub(super) fn own_login(arguments: &Arguments, new: &NewCluster) -> Option<&'static str> {
    match (mechanism(&new.properties), has_store(&new.properties, "keystore")) {
        _ if arguments.no_users => None,
        (Some("SCRAM-SHA-512"), false) => Some("scram-sha-512"),
        (None, true) => Some("tls"),
        _ => None,
    }
}

/// Returns the mirror's principal on the new cluster, unless a token or a foreign certificate decides it.
pub(super) fn principal(arguments: &Arguments, new: &NewCluster) -> Option<String> {
    let name = match own_login(arguments, new) {
        Some("tls") => format!("CN={}", arguments.mirror_name()),
        Some(_) => arguments.mirror_name(),
        None if mechanism(&new.properties).is_some() || has_store(&new.properties, "keystore") => new.user.clone()?,
        None => "ANONYMOUS".to_owned(),
    };
    Some(format!("User:{name}"))
}

/// Builds the resource.
pub(super) fn render(arguments: &Arguments, survey: &Survey, findings: &mut Findings) -> Value {
    let secret = secret_name(arguments, OLD);
    let properties = &survey.old.properties;
    let mut source = connection(OLD, properties, &secret, findings);
    if has_store(properties, "truststore") {
        refer(&secret, "ca.crt", "the certificates of the trust store, as PEM", findings);
    }
    if let Some(login) = same_login(properties, &secret, findings) {
        source["authentication"] = login;
    }
    let mirror = json!({
        "source": source,
        "topicsPattern": arguments.topics,
        "topicsExcludePattern": EXCLUDED_TOPICS,
        "groupsPattern": arguments.groups,
        "groupsExcludePattern": EXCLUDED_GROUPS,
        "sourceConnector": {"autoRestart": {"enabled": true}, "config": connector_config(arguments, survey, findings)},
    });
    let kind = ottla_crds::Kind::KafkaMirrorMaker2;
    json!({
        "apiVersion": kind.api_version(),
        "kind": kind.name(),
        "metadata": {"name": arguments.name},
        "spec": {
            "replicas": 1,
            // The alerts about late writes need the workers' metrics.
            "metricsConfig": {"type": "strimziMetricsReporter"},
            "target": target(arguments, &survey.new, findings),
            "mirrors": [mirror],
        },
    })
}

fn switches(arguments: &Arguments) -> Config {
    let switches = [
        (MIGRATION, "true", true),
        (FENCE, "true", arguments.fence),
        (KAFKA_USERS, "true", arguments.moves_users()),
        ("sync.topic.acls.enabled", "false", arguments.without_rights),
    ];
    let chosen = switches.into_iter().filter(|(.., is_chosen)| *is_chosen);
    chosen.map(|(key, value, _)| (key.to_owned(), value.to_owned())).collect()
}

fn connector_config(arguments: &Arguments, survey: &Survey, findings: &mut Findings) -> Config {
    let mut config = switches(arguments);
    if survey.new.default_replicas < survey.replicas() {
        for key in ["replication.factor", "offset-syncs.topic.replication.factor"] {
            config.insert(key.to_owned(), survey.replicas().to_string());
        }
    }
    for (access, (side, alias)) in survey.registries.iter().flatten().zip([("source", OLD), ("target", NEW)]) {
        config.insert(format!("{MIGRATION}.{side}.registry.url"), access.url.clone());
        if let Some(rate) = access.rate.filter(|_| alias == OLD) {
            config.insert(format!("{MIGRATION}.source.registry.requests.per.second"), rate.to_string());
        }
        note_loopback(&access.url, findings);
        for (key, value, content) in [
            ("registry.user.info", &access.user_info, "USER:PASSWORD for the registry"),
            ("registry.certificates", &access.certificates, "the registry's CAs, as PEM"),
        ] {
            if value.is_some() {
                let placeholder = refer(&secret_name(arguments, alias), key, content, findings);
                config.insert(format!("{MIGRATION}.{side}.{key}"), placeholder);
            }
        }
    }
    config
}

fn target(arguments: &Arguments, new: &NewCluster, findings: &mut Findings) -> Value {
    let name = arguments.mirror_name();
    let mut target = connection(NEW, &new.properties, &format!("{}-cluster-ca-cert", new.kafka), findings);
    target["groupId"] = json!(name);
    for purpose in ["config", "offset", "status"] {
        // Mirrors never copy topics that are named like this, so none of the old cluster is in the way.
        target[format!("{purpose}StorageTopic")] = json!(format!("mm2-{purpose}.{}.internal", arguments.name));
    }
    let login = match own_login(arguments, new) {
        Some("tls") => {
            let pair = json!({"secretName": name, "certificate": "user.crt", "key": "user.key"});
            Some(json!({"type": "tls", "certificateAndKey": pair}))
        }
        Some(kind) => {
            let password = json!({"secretName": name, "password": "password"});
            Some(json!({"type": kind, "username": name, "passwordSecret": password}))
        }
        None => same_login(&new.properties, &secret_name(arguments, NEW), findings),
    };
    if let Some(login) = login {
        target["authentication"] = login;
    }
    target
}

/// Returns a cluster's section without its login. `authority` is the Secret with its CA, unless that is a public one.
fn connection(alias: &str, properties: &Properties, authority: &str, findings: &mut Findings) -> Value {
    let addresses = value(properties, "bootstrap.servers").unwrap_or_default();
    note_loopback(addresses, findings);
    let mut section = json!({"alias": alias, "bootstrapServers": addresses});
    if has_store(properties, "truststore") {
        section["tls"] = json!({"trustedCertificates": [{"secretName": authority, "certificate": "ca.crt"}]});
    } else if protocol(properties).ends_with("SSL") {
        section["tls"] = json!({"trustedCertificates": []});
    }
    section
}

/// Returns the `authentication` that logs in as a client with these properties does. Only the type `custom` fits every
/// mechanism, and SASL together with a certificate.
fn same_login(properties: &Properties, secret: &str, findings: &mut Findings) -> Option<Value> {
    let uses_sasl = mechanism(properties).is_some();
    let mut config = Config::new();
    for (key, text) in properties.iter().filter(|(_, text)| uses_sasl && !text.trim().is_empty()) {
        // The query of a URL can hold an API key.
        if SECRET_KEYS.contains(&key) || (key == TOKEN_URL && text.contains('?')) {
            config.insert(key.to_owned(), refer(secret, key, &describe_secret(key, properties), findings));
        } else if PUBLIC_KEYS.contains(&key) {
            config.insert(key.to_owned(), text.trim().to_owned());
        }
    }
    if has_store(properties, "keystore") {
        config.insert("ssl.keystore.type".to_owned(), "PEM".to_owned());
        for (key, entry, content) in [
            ("ssl.keystore.certificate.chain", "user.crt", "the client's certificate, as PEM"),
            ("ssl.keystore.key", "user.key", "the client's key, as unencrypted PEM"),
        ] {
            config.insert(key.to_owned(), refer(secret, entry, content, findings));
        }
    }
    (!config.is_empty()).then(|| json!({"type": "custom", "sasl": uses_sasl, "config": config}))
}

/// Describes a secret property's value. A file with librdkafka's keys has no JAAS line to copy.
fn describe_secret(key: &str, properties: &Properties) -> String {
    const LOGIN: &str = r#" username="USER" password="PASSWORD""#;
    let (module, options) = match mechanism(properties).filter(|_| key == "sasl.jaas.config").unwrap_or_default() {
        "PLAIN" => ("plain.Plain", LOGIN),
        "SCRAM-SHA-256" | "SCRAM-SHA-512" => ("scram.Scram", LOGIN),
        "OAUTHBEARER" => ("oauthbearer.OAuthBearer", " OPTIONS"),
        _ => return "the value of that property in the client's file".to_owned(),
    };
    format!("the login in the form org.apache.kafka.common.security.{module}LoginModule required{options};")
}

/// Lists an entry of a Secret, and returns its placeholder.
fn refer(secret: &str, key: &str, content: &str, findings: &mut Findings) -> String {
    findings.secret(secret, key, content);
    secret_entry(secret, key)
}

fn secret_name(arguments: &Arguments, alias: &str) -> String {
    format!("{}-{alias}", arguments.name)
}

fn note_loopback(address: &str, findings: &mut Findings) {
    if ["localhost", "127.0.0.1", "[::1]"].iter().any(|host| address.contains(host)) {
        findings.note("mirror", format!("reaches {address} only on this machine; for Kubernetes, change that address"));
    }
}

fn mechanism(properties: &Properties) -> Option<&str> {
    value(properties, "sasl.mechanism").filter(|_| protocol(properties).starts_with("SASL"))
}

fn has_store(properties: &Properties, store: &str) -> bool {
    let is_set = |part: &str| value(properties, &format!("ssl.{store}.{part}")).is_some();
    protocol(properties).ends_with("SSL")
        && ["location", "certificates", "certificate.chain", "key"].into_iter().any(is_set)
}

fn protocol(properties: &Properties) -> String {
    value(properties, "security.protocol").unwrap_or_default().to_ascii_uppercase()
}

fn value<'p>(properties: &'p Properties, key: &str) -> Option<&'p str> {
    properties.get(key).map(str::trim).filter(|value| !value.is_empty())
}
