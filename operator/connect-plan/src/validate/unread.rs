//! Explains the fields that validation did not read: why they have no effect, or why they are not needed.

use ottla_crds::Kind;
use ottla_model::document::Document;
use ottla_model::finding::Findings;
use ottla_plan::validate::unread::report_with;

use super::WORKERS;
use crate::model::{Runtime, Workers};

const OTHER_AUTHENTICATION: &str = "this type of authentication does not use it";
const NO_BUILD: &str = "no image is built";
const NO_PODS: &str = "the workers are processes of this machine, not pods";

/// Why fields that users may rely on have no effect. The longest matching prefix wins, and among equals the last.
pub const REASONS: &[(&str, &str)] = &[
    ("spec.authentication", OTHER_AUTHENTICATION),
    ("spec.target.authentication", OTHER_AUTHENTICATION),
    ("spec.consumer.authentication", OTHER_AUTHENTICATION),
    ("spec.producer.authentication", OTHER_AUTHENTICATION),
    ("spec.clusters", "no mirror uses this cluster, or its type of authentication does not use the field"),
    (
        "spec.mirrors",
        "a newer field of the mirror takes precedence, or its type of authentication does not use the field",
    ),
    ("spec.connectCluster", "spec.target takes precedence"),
    ("spec.whitelist", "spec.include takes precedence"),
    ("spec.metrics", "spec.metricsConfig takes precedence"),
    ("spec.affinity", "spec.template.pod.affinity takes precedence"),
    ("spec.tolerations", "spec.template.pod.tolerations takes precedence"),
    ("spec.metricsConfig", "this type of metrics does not use it"),
    ("spec.metricsConfig.valueFrom.configMapKeyRef.optional", "the ConfigMap must exist"),
    ("spec.logging", "this type of logging does not use it"),
    ("spec.logging.valueFrom.configMapKeyRef.optional", "the ConfigMap must exist"),
    ("spec.rack", "this type of rack does not use it"),
    ("spec.build", "it lists no plugins"),
    ("spec.build.plugins", "this type of artifact does not use it"),
    ("spec.build.output.additionalKanikoOptions", "plugins are appended to the image as one layer, without Kaniko"),
    ("spec.build.output.additionalBuildOptions", "plugins are appended to the image as one layer, without Buildah"),
    ("spec.build.output.additionalPushOptions", "plugins are appended to the image as one layer, without Buildah"),
    ("spec.buildResources", "it applies only to a spec.build without resources of its own"),
    ("spec.insecureSourceRepository", "there is no Source-to-Image build"),
    ("spec.template.buildConfig", NO_BUILD),
    ("spec.template.buildPod", NO_BUILD),
    ("spec.template.buildContainer", NO_BUILD),
    ("spec.template.buildServiceAccount", NO_BUILD),
    ("spec.template.jmxSecret", "spec.jmxOptions asks for no password"),
];

/// The fields that need pods.
pub const OF_PODS: [&str; 15] = [
    "spec.image",
    "spec.resources",
    "spec.livenessProbe",
    "spec.readinessProbe",
    "spec.affinity",
    "spec.tolerations",
    "spec.rack",
    "spec.jmxOptions",
    "spec.template",
    "spec.template.buildConfig",
    "spec.template.buildPod",
    "spec.template.buildContainer",
    "spec.template.jmxSecret",
    "spec.build.resources",
    "spec.buildResources",
];

/// Why fields are unnecessary. They are common in Strimzi manifests, and get a note rather than a warning.
const INAPPLICABLE: [(&str, &str); 4] = [
    ("spec.version", "the workers run the version of Kafka that their image or distribution has"),
    ("spec.clientRackInitImage", "the operator tells the workers their racks"),
    ("spec.template.clusterRoleBinding", "the workers need no rights in Kubernetes"),
    ("spec.template.initContainer", "this container exists only with spec.rack.topologyKey"),
];

/// Reports all unread fields.
pub(super) fn report(document: &Document<'_>, workers: &Workers, has_pods: bool, findings: &mut Findings) {
    let (mut reasons, mut inapplicable) = (REASONS.to_vec(), INAPPLICABLE.to_vec());
    match workers.kind {
        Kind::KafkaMirrorMaker => {
            reasons.push(("spec.image", "the original MirrorMaker is not run, so the operator's image is used"));
        }
        Kind::KafkaConnectS2I => {
            reasons.push(("spec.image", "there is no Source-to-Image build, so the operator's image is used"));
        }
        _ => {}
    }
    if workers.runtime == Runtime::Native {
        inapplicable.push(("spec.jvmOptions", "the native mirror has no Java virtual machine"));
    }
    if !has_pods {
        reasons.extend(OF_PODS.map(|path| (path, NO_PODS)));
        reasons.push(("spec.plugins", "image volumes need Kubernetes; list the plugins in spec.build"));
        reasons.push(("spec.build.output", "no image is built, and the plugins are downloaded to this machine"));
    }
    report_with(document, &reasons, &inapplicable, WORKERS, findings);
}
