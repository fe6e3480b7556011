//! Turns a KafkaBridge or a SchemaRegistry of any API version into the model and a list of findings. Fields that no rule
//! has read become warnings with their paths.

mod bridge;
mod registry;

use ottla_connect_plan::model::{Authentication, Connection, Properties};
use ottla_connect_plan::validate::{WORKERS, check_name, connection, process, replicas, templates, unread, workload};
use ottla_connect_plan::workload::Workload;
use ottla_connect_plan::{client, names};
use ottla_crds::Kind;
use ottla_crds::raw::ServerResource;
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Findings, Reason};
use ottla_plan::Settings;
use ottla_plan::image::Image;
use ottla_plan::platform::Platform;
use ottla_plan::validate::unread::report_with;
use ottla_plan::validate::{self as shared, rack};

pub(crate) use self::registry::storage;
use crate::model::{Https, Servers, management_port};

const NO_PODS: &str = "the servers are processes of this machine, not pods";

/// The SASL mechanisms of the servers' Kafka client.
const MECHANISMS: [&str; 4] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"];

/// Why fields have no effect, in addition to the reasons for workers.
const REASONS: [(&str, &str); 5] = [
    ("spec.enableMetrics", "spec.metricsConfig takes precedence"),
    ("spec.listener", "spec.bootstrapServers takes precedence"),
    ("spec.tls", "the listener's own certificates are trusted; set spec.bootstrapServers to choose others"),
    ("spec.http.tls.trustedCertificates", "only the type mtls of spec.http.authentication uses them"),
    ("spec.template.pod.templatedVolumes", "all servers have the same volumes; use spec.template.pod.volumes"),
];

/// Why fields are unnecessary. They get a note rather than a warning.
const INAPPLICABLE: [(&str, &str); 4] = [
    ("spec.jvmOptions", "the bridge has no Java virtual machine"),
    ("spec.clientRackInitImage", "the operator tells the servers their racks"),
    ("spec.template.clusterRoleBinding", "the servers need no rights in Kubernetes"),
    ("spec.template.initContainer", "this container exists only with spec.rack.topologyKey"),
];

/// Validates a resource. Returns no model if the resource is refused.
pub(crate) fn servers(
    resource: &ServerResource,
    platform: &Platform,
    settings: &Settings,
) -> (Option<Servers>, Findings) {
    let (kind, mut all) = (resource.kind, Findings::default());
    let findings = &mut all;
    shared::check_spec(&resource.spec, kind, WORKERS, findings);
    check_name(resource, findings);
    if !findings.refusals.is_empty() {
        return (None, all);
    }
    let document = Document::new("spec", &resource.spec);
    let (spec, has_pods) = (document.place(), platform.machine().is_none());
    let mut role = match kind {
        Kind::KafkaBridge => bridge::read(resource.name(), &spec, findings),
        _ => registry::read(resource, &spec, platform, settings, findings),
    };
    check_mechanism(&role.connection, findings);
    let rack =
        (has_pods && kind == Kind::KafkaBridge).then(|| rack::read(&spec.field("rack"), WORKERS, findings)).flatten();
    if rack.is_some() {
        role.properties.entry("kafka.consumer.client.rack".to_owned()).or_insert_with(|| names::RACK.to_owned());
    }
    let replicas = replicas(&spec.field("replicas"), 1, findings);
    let image = has_pods.then(|| image(&spec.field("image"), findings)).flatten();
    let common = workload(resource, &spec, has_pods, settings, findings);
    if kind == Kind::KafkaBridge {
        role.peers = common.callers.peers();
    }
    let logging = process::logging(&spec.field("logging"), findings);
    let templates = templates::read(kind, &spec, has_pods, None, rack.as_ref(), findings);
    let servers = Servers { workload: Workload { replicas, rack, templates, ..common }, image, role, logging };
    if !findings.refusals.is_empty() {
        return (None, all);
    }
    let mut reasons = [unread::REASONS, &REASONS].concat();
    if !has_pods {
        if servers.templates.pod_spec.spec.volumes.is_some() {
            let message = format!(
                "spec.template.pod.volumes has no effect: {NO_PODS}; read a Secret with ${{strimzisecrets:SECRET:KEY}}"
            );
            findings.warn(WORKERS, Reason::UnsupportedFields, message);
        }
        reasons.extend(unread::OF_PODS.into_iter().chain(["spec.http.networkPolicyPeers"]).map(|path| (path, NO_PODS)));
    }
    report_with(&document, &reasons, &INAPPLICABLE, WORKERS, findings);
    (Some(servers), all)
}

/// Refuses an authentication that the servers' Kafka client does not have.
fn check_mechanism(connection: &Connection, findings: &mut Findings) {
    let is_unknown = |name: &&String| {
        !name.contains("${") && !MECHANISMS.iter().any(|known| known.eq_ignore_ascii_case(name.trim()))
    };
    let Some(Authentication::Custom { uses_sasl: true, config }) = &connection.authentication else { return };
    let Some(name) = config.get("sasl.mechanism").filter(is_unknown) else { return };
    let known = MECHANISMS.join(", ");
    let message = format!("spec.authentication.config: sasl.mechanism must be one of {known} (got {name})");
    findings.refuse_as(WORKERS, Reason::NotSupported, message);
}

/// Refuses a login that no broker could check. `key` is the setting that turns it on.
fn check_login(key: &str, all: &Properties, connection: &Connection, findings: &mut Findings) {
    let own = client::properties(connection, None);
    let protocol = all.get(&format!("{key}.kafka.security.protocol")).unwrap_or(&own["security.protocol"]);
    if !protocol.contains("${") && !protocol.trim().to_ascii_uppercase().starts_with("SASL") {
        let message = format!(
            "spec: the brokers check the logins of callers, which needs a listener with SASL (got {protocol}); use such a \
             listener, or set {key}.kafka.bootstrap.servers and {key}.kafka.security.protocol in spec.config"
        );
        findings.refuse_as(WORKERS, Reason::InvalidResource, message);
    }
}

fn image(place: &Place<'_>, findings: &mut Findings) -> Option<String> {
    let image = place.text().filter(|image| !image.is_empty())?;
    let parsed = Image::parse(image);
    if parsed.is_strimzis() || parsed.name == "kafka-bridge" || image.contains("/kafka-bridge") {
        let message = format!(
            "{} has no effect: images of Strimzi's bridge lack Ottla's programs (got {image}); the operator's image is used",
            place.path()
        );
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
        return None;
    }
    Some(image.to_owned())
}

/// Reads `http.port`.
fn port(kind: Kind, http: &Place<'_>, default: u16, findings: &mut Findings) -> u16 {
    let place = http.field("port");
    let port = place.whole().and_then(|port| u16::try_from(port).ok()).unwrap_or(default);
    if port == management_port(kind, Some(port.into())) {
        findings.refuse(
            WORKERS,
            place.path(),
            format!("must not be {port}, the port for health and metrics; choose another"),
        );
    }
    port
}

/// Reads `http.tls`, except for the CAs of callers.
fn https(http: &Place<'_>, findings: &mut Findings) -> Option<Https> {
    let pair = Some(http.field("tls").field("certificateAndKey")).filter(Place::is_present)?;
    let [certificate, key] = ["certificate", "key"].map(|field| connection::entry(&pair, field, findings));
    Some(Https { certificate, key, trusted: Vec::new() })
}

/// Refuses a login without TLS. `consent` is the setting with which the user accepts that.
fn refuse_plaintext(http: &Place<'_>, consent: &str, findings: &mut Findings) {
    let rule = format!("is missing: callers' credentials would be sent unencrypted; add it, or set {consent}");
    findings.refuse(WORKERS, http.field("tls").path(), rule);
}
