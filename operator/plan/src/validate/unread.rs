//! Reports the fields that validation did not read, each with its path and, if one is known, the reason.

use ottla_crds::{Path, Step};
use ottla_model::document::Document;
use ottla_model::finding::{Findings, Reason, Subject};

const NO_JMX: &str = "the brokers have no JMX; have your monitoring scrape /metrics on port 9404, and remove the field";
const NO_LISTENER: &str = "no listener of the cluster uses it";
const OF_POOLS: &str = "every KafkaNodePool has its own";
const OTHER_ISSUER: &str = "only the type cert-manager uses it";

/// Reasons why fields that users may rely on have no effect. The longest matching path prefix wins.
const REASONS: &[(&str, &str)] = &[
    ("spec.kafka.template.pod", OF_POOLS),
    ("spec.kafka.template.podSet", OF_POOLS),
    ("spec.kafka.template.kafkaContainer", OF_POOLS),
    ("spec.kafka.template.initContainer", OF_POOLS),
    ("spec.kafka.template.persistentVolumeClaim", OF_POOLS),
    ("spec.kafka.affinity", "the affinity of a pod template takes precedence"),
    ("spec.kafka.tolerations", "the tolerations of a pod template take precedence"),
    ("spec.kafka.rack", "this type of rack does not use it"),
    ("spec.kafka.quotas", "this type of quotas does not use it"),
    ("spec.kafka.jmxOptions", NO_JMX),
    ("spec.jmxTrans", NO_JMX),
    ("spec.kafka.logging", "this type of logging does not use it"),
    ("spec.clusterCa.certManager", OTHER_ISSUER),
    ("spec.clientsCa.certManager", OTHER_ISSUER),
    ("spec.kafka.resources", "every KafkaNodePool sets its own resources"),
    ("spec.kafka.authorization", "this type of authorization does not use it"),
    ("spec.kafka.listeners", "this kind of listener does not use it"),
    ("spec.kafka.template.externalBootstrapService", NO_LISTENER),
    ("spec.kafka.template.perPodService", NO_LISTENER),
    ("spec.template.perPodService", NO_LISTENER),
    ("spec.kafka.template.externalBootstrapIngress", NO_LISTENER),
    ("spec.kafka.template.perPodIngress", NO_LISTENER),
    ("spec.template.perPodIngress", NO_LISTENER),
    ("spec.kafka.template.externalBootstrapRoute", NO_LISTENER),
    ("spec.kafka.template.perPodRoute", NO_LISTENER),
    ("spec.template.perPodRoute", NO_LISTENER),
    (
        "spec.cruiseControl.apiUsers",
        "the REST API of Cruise Control is not served; use KafkaRebalance or `ottla balance`",
    ),
    ("spec.cruiseControl.config", "the operator's balancer has no such setting, and serves no REST API"),
];

/// Reasons why fields are unnecessary: their purpose is met anyway or does not exist here. They are common in Strimzi
/// manifests, and get a note rather than a warning.
const INAPPLICABLE: &[(&str, &str)] = &[
    ("spec.zookeeper", "no ZooKeeper is run: the brokers keep their metadata themselves"),
    ("spec.kafka.jvmOptions", "the brokers have no Java virtual machine"),
    ("spec.jvmOptions", "the brokers have no Java virtual machine"),
    ("spec.kafka.template.jmxSecret", "the brokers have no Java virtual machine"),
    ("spec.kafka.brokerRackInitImage", "the operator tells the brokers their racks"),
    ("spec.kafka.template.clusterRoleBinding", "the brokers need no rights in Kubernetes"),
    ("spec.kafka.metrics", "spec.kafka.metricsConfig takes precedence"),
    ("spec.kafka.metricsConfig", "this type of metrics does not use it"),
    ("spec.kafkaExporter", "the brokers serve the exporter's metrics themselves, without a pod for it"),
    ("spec.kafka.tlsSidecar", "no sidecar is needed"),
    ("spec.kafka.template.tlsSidecarContainer", "no sidecar is needed"),
    ("spec.entityOperator", "it has neither a topicOperator nor a userOperator"),
    ("spec.entityOperator.tlsSidecar", "no sidecar is needed"),
    ("spec.entityOperator.topicOperator", "topics are served by the operator itself, without a pod of their own"),
    ("spec.entityOperator.userOperator", "users are served by the operator itself, without a pod of their own"),
    ("spec.topicOperator", "topics are served by the operator itself, without a pod of their own"),
    ("spec.entityOperator.template", "there is no pod of an entity operator"),
    ("spec.entityOperator.affinity", "there is no pod of an entity operator"),
    ("spec.entityOperator.tolerations", "there is no pod of an entity operator"),
    ("spec.cruiseControl", "rebalances are carried out by the operator itself, without a pod of their own"),
    ("spec.cruiseControl.brokerCapacity.disk", "the brokers report the sizes of their volumes"),
    ("spec.cruiseControl.brokerCapacity.cpuUtilization", "the CPU capacity comes from brokerCapacity.cpu or resources"),
    ("spec.kafka.replicas", "the node pools say how many nodes there are"),
    ("spec.kafka.storage.id", "only volumes of jbod have ids"),
    ("spec.storage.id", "only volumes of jbod have ids"),
    ("spec.kafka.storage", "the node pools define the storage"),
    ("spec.kafka.template.statefulset.podManagementPolicy", "pods are always managed in parallel"),
];

/// Path prefixes, each with an explanation.
pub type Explanations<'a> = &'a [(&'a str, &'a str)];

/// Reports all unread fields of a Kafka resource or a pool.
pub(super) fn report(document: &Document<'_>, subject: &Subject, findings: &mut Findings) {
    report_with(document, REASONS, INAPPLICABLE, subject, findings);
}

/// Reports all unread fields: with a note those that only `inapplicable` explains, and the others with a warning.
pub fn report_with<'a>(
    document: &Document<'_>,
    reasons: Explanations<'a>,
    inapplicable: Explanations<'a>,
    subject: &Subject,
    findings: &mut Findings,
) {
    for path in document.unread() {
        let text = path.to_string();
        // Unknown fields were already reported by the schema check.
        let is_unknown = |finding: &ottla_model::finding::Finding| {
            finding.subject == *subject
                && finding.reason == Reason::UnknownFields
                && finding.message.split(' ').next().is_some_and(|unknown| begins(&text, unknown))
        };
        if findings.warnings.iter().any(is_unknown) {
            continue;
        }
        let find = |table: Explanations<'a>| {
            table.iter().filter(|(beginning, _)| begins(&text, beginning)).max_by_key(|(beginning, _)| beginning.len())
        };
        match (find(reasons), find(inapplicable)) {
            (None, Some((_, why))) => {
                findings.note(subject, format!("{text} is not needed: {why}"));
                warn_of_java_proxies(document, &text, why, subject, findings);
            }
            (None, None) if document.is_empty_at(&path) => {}
            // Charts render empty lists, which ask for nothing. An empty map may, as `jmxOptions: {}` does.
            _ if is_empty_list(document, &path) => {}
            (reason, _) => {
                let why = reason.map_or("it is not built yet", |(_, why)| why);
                findings.warn(subject, Reason::UnsupportedFields, format!("{text} has no effect: {why}"));
            }
        }
    }
}

/// Warns about proxies among the system properties of a Java virtual machine that does not exist. Unlike its other
/// options, they decide whether outgoing requests arrive.
fn warn_of_java_proxies(document: &Document<'_>, path: &str, why: &str, subject: &Subject, findings: &mut Findings) {
    let options = match path {
        "spec.jvmOptions" => document.place().field("jvmOptions"),
        "spec.kafka.jvmOptions" => document.place().field("kafka").field("jvmOptions"),
        _ => return,
    };
    for property in options.field("javaSystemProperties").elements() {
        let name = property.field("name").peek().and_then(serde_json::Value::as_str);
        let variable = match name {
            Some("http.proxyHost") => "HTTP_PROXY",
            Some("https.proxyHost") => "HTTPS_PROXY",
            _ => continue,
        };
        let message = format!(
            "{} names a proxy, and has no effect: {why}; set the variable {variable} in the container's template, and remove it",
            property.path()
        );
        findings.warn(subject, Reason::UnsupportedFields, message);
    }
}

fn is_empty_list(document: &Document<'_>, path: &Path) -> bool {
    let Some(root) = document.place().peek() else { return false };
    let value = path.steps().iter().skip(1).fold(root, |value, step| match step {
        Step::Field(name) => &value[name.as_str()],
        Step::Element(index) => &value[*index],
    });
    value.as_array().is_some_and(Vec::is_empty)
}

/// Returns whether a path starts with another, comparing whole fields.
fn begins(path: &str, beginning: &str) -> bool {
    path.strip_prefix(beginning).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}
