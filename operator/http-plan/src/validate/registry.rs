//! Reads the fields of a SchemaRegistry into the settings of the registry, which are Confluent's.

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use ottla_connect_plan::model::{Connection, Properties};
use ottla_connect_plan::validate::{WORKERS, connection, settings};
use ottla_crds::Kind;
use ottla_crds::raw::ServerResource;
use ottla_model::document::{Place, setting_text};
use ottla_model::finding::{Findings, Reason};
use ottla_model::names;
use ottla_plan::Settings;
use ottla_plan::platform::Platform;
use ottla_plan::validate::read_peer;
use ottla_vocabulary::TopicName;

use crate::cluster::kafka_of;
use crate::login::{self, METHOD, PLAINTEXT};
use crate::model::{Attachment, Https, Role};

const PORT: u16 = 8081;
const TOPIC: &str = "_schemas";
const GROUP: &str = "schema-registry";

/// Confluent's keys that keep callers out. Dropping one with a warning could leave the registry open.
const OF_ACCESS: [&str; 7] = [
    METHOD,
    "resource.extension.class",
    "resource.extension.classes",
    "rest.servlet.initializor.classes",
    "schema.registry.resource.extension.class",
    "ssl.client.auth",
    "ssl.client.authentication",
];

/// The keys that `spec.config` may have. One that ends in a dot is a prefix.
const OF_USERS: &[&str] = &[
    "access.control.allow.headers",
    "access.control.allow.methods",
    "access.control.allow.origin",
    "authentication.method.kafka.",
    "authentication.method.principal.mapping.rules",
    "config.providers",
    "config.providers.",
    "kafkagroup.heartbeat.interval.ms",
    "kafkagroup.rebalance.timeout.ms",
    "kafkagroup.session.timeout.ms",
    "kafkastore.request.timeout.ms",
    "kafkastore.timeout.ms",
    "kafkastore.topic.config.",
    "kafkastore.topic.replication.factor",
    "kafkastore.topic.skip.validation",
    "leader.eligibility",
    "metadata.encoder.secret",
    "mode.mutability",
    "ottla.legacy.api",
    "ottla.permissions.cache.ms",
    "ottla.topic.quota.bytes",
    "schema.validate.fields",
    "schema.validate.new.schemas",
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
];
/// The prefixes of the keys that have a field, each with the remedy.
const OF_OPERATOR: [(&str, &str); 11] = [
    ("listeners", "use spec.http"),
    ("ssl.", "use spec.http.tls"),
    ("authentication.", "use spec.http.authentication"),
    ("host.name", "each server advertises its own address"),
    ("kafkastore.bootstrap.servers", "use spec.bootstrapServers"),
    ("kafkastore.security.", "use spec.tls and spec.authentication"),
    ("kafkastore.ssl.", "use spec.tls and spec.authentication"),
    ("kafkastore.sasl.", "use spec.authentication"),
    ("kafkastore.topic", "use spec.topic"),
    ("schema.registry.group.id", "use spec.groupId"),
    ("schema.compatibility.level", "use spec.compatibility"),
];

/// Reads everything that a bridge does not have in the same form.
pub(super) fn read(
    resource: &ServerResource,
    spec: &Place<'_>,
    platform: &Platform,
    operator: &Settings,
    findings: &mut Findings,
) -> Role {
    let mut all = settings::read(&spec.field("config"), forbidden, WORKERS, findings);
    // The registry only checks that it is set, so the secret stays out of the ConfigMap.
    all.entry("metadata.encoder.secret".to_owned()).and_modify(|secret| *secret = "hidden".to_owned());
    let (topic, group) = storage(spec, findings);
    all.insert("kafkastore.topic".to_owned(), topic.clone());
    all.insert("schema.registry.group.id".to_owned(), group.clone());
    all.extend(
        spec.field("compatibility").text().map(|level| ("schema.compatibility.level".to_owned(), level.to_owned())),
    );
    let http = spec.field("http").enter();
    let mut https = super::https(&http, findings);
    let follows_kafka = !http.field("authentication").is_present();
    let login = add_login(&mut all, &http, https.as_mut(), findings);
    if login.is_none() {
        refuse_access_control(&spec.field("config"), findings);
    }

    let attachment = kafka_of(resource).map(|kafka| Attachment {
        kafka: kafka.to_owned(),
        listener: spec.field("listener").text().map(str::to_owned),
        authentication: spec.field("authentication").field("type").text().map(str::to_owned),
        login: login.map(str::to_owned),
        follows_kafka,
        topic: topic.clone(),
        group: group.clone(),
    });
    let connection = if attachment.is_some() {
        let authentication = connection::authentication(&spec.field("authentication"), findings);
        Connection { authentication, ..Connection::default() }
    } else if spec.field("bootstrapServers").is_present() {
        let connection = connection::read(spec, findings);
        if login.is_some() {
            super::check_login(METHOD, &all, &connection, findings);
        }
        connection
    } else {
        let message = format!(
            "the label {} must name a Kafka resource in this namespace; add it, or set spec.bootstrapServers",
            names::CLUSTER
        );
        findings.refuse_as(WORKERS, Reason::InvalidResource, message);
        Connection::default()
    };
    let port = super::port(Kind::SchemaRegistry, &http, PORT, findings);
    let peers = callers(&http.field("networkPolicyPeers"), platform, operator, findings);
    let mut role = Role {
        connection,
        attachment,
        storage: Some((topic, group)),
        port,
        https,
        has_login: login.is_some(),
        peers,
        properties: all,
        ..Role::default()
    };
    if follows_kafka && role.attachment.is_none() {
        login::follow_connection(&mut role, platform, findings);
    }
    role
}

fn forbidden(key: &str) -> Option<&'static str> {
    if key == "kafkastore.topic.config.cleanup.policy" {
        return Some("the topic is always compacted");
    }
    if OF_USERS.iter().any(|known| key == *known || (known.ends_with('.') && key.starts_with(known))) {
        return None;
    }
    let remedy = OF_OPERATOR.iter().find(|(prefix, _)| key.starts_with(prefix));
    Some(remedy.map_or("the registry has no such setting, or the operator sets it", |(_, why)| why))
}

/// Refuses the keys of [`OF_ACCESS`], unless they are off.
fn refuse_access_control(config: &Place<'_>, findings: &mut Findings) {
    let is_on = |text: String| !["", "none", "false"].contains(&text.trim().to_ascii_lowercase().as_str());
    for place in OF_ACCESS.map(|key| config.field(key)) {
        if place.peek().and_then(setting_text).is_some_and(is_on) {
            let rule =
                "has no effect, so it would keep nobody out; set a login in spec.http.authentication, or remove it";
            findings.refuse(WORKERS, place.path(), rule);
        }
    }
}

/// Reads the topic and the group. All servers of one topic must share a group, and those of different topics must not,
/// so the default group is derived from the topic.
pub(crate) fn storage(spec: &Place<'_>, findings: &mut Findings) -> (String, String) {
    let (topic_place, group_place) = (spec.field("topic"), spec.field("groupId"));
    let topic = topic_place.text().unwrap_or(TOPIC);
    if TopicName::new(topic).is_err() {
        let rule = format!(
            "must be a topic name of at most 249 letters, digits, dots, hyphens and underscores (got {topic:?})"
        );
        findings.refuse(WORKERS, topic_place.path(), rule);
    }
    let group = match group_place.text() {
        Some(group) => group.to_owned(),
        None if topic == TOPIC => GROUP.to_owned(),
        None => format!("{GROUP}-{topic}"),
    };
    // In an ACL, `*` would stand for every group.
    if group.trim().is_empty() || group == "*" {
        findings.refuse(WORKERS, group_place.path(), format!("must name one group (got {group:?})"));
    }
    (topic.to_owned(), group)
}

/// Adds the settings of `http.authentication`, and returns its type unless that is `none`.
fn add_login<'a>(
    all: &mut Properties,
    http: &Place<'a>,
    https: Option<&mut Https>,
    findings: &mut Findings,
) -> Option<&'a str> {
    let section = http.field("authentication");
    let method = section.field("type").text().filter(|method| *method != "none")?;
    all.insert(METHOD.to_owned(), method.to_owned());
    let allows_plaintext = section.field("allowPlaintext").flag() == Some(true);
    if method == "mtls" {
        let place = http.field("tls").field("trustedCertificates");
        let trusted = connection::trusted(&place, findings);
        match https.filter(|_| !trusted.is_empty()) {
            Some(https) => https.trusted = trusted,
            None => findings.refuse(
                WORKERS,
                place.path(),
                "is missing: the type mtls needs the CAs of callers' certificates",
            ),
        }
    } else if https.is_none() && allows_plaintext {
        all.insert(PLAINTEXT.to_owned(), "true".to_owned());
    } else if https.is_none() {
        super::refuse_plaintext(http, "spec.http.authentication.allowPlaintext: true", findings);
    }
    Some(method)
}

/// Reads who may connect. As on a listener, an empty list admits everybody.
fn callers(
    place: &Place<'_>,
    platform: &Platform,
    operator: &Settings,
    findings: &mut Findings,
) -> Option<Vec<NetworkPolicyPeer>> {
    if let Some(machine) = platform.machine() {
        if machine.is_exposed() && place.is_present() {
            let rule = "asks for a network that keeps others out, which one machine does not have; remove it, or use a loopback address";
            findings.refuse(WORKERS, place.path(), rule);
        }
        return None;
    }
    place.take()?;
    if !operator.network_policies {
        let message = format!(
            "{} has no effect, because the operator's STRIMZI_NETWORK_POLICY_GENERATION is false; write your own NetworkPolicy",
            place.path()
        );
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
        return None;
    }
    let peers: Vec<_> = place.elements().iter().filter_map(|peer| read_peer(peer, WORKERS, findings)).collect();
    (!peers.is_empty()).then_some(peers)
}
