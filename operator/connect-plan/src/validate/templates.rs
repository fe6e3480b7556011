//! Reads the templates for the objects of a cluster of workers or HTTP servers. Those of a build are in `plugins`.

use k8s_openapi::api::core::v1 as core;
use ottla_crds::Kind;
use ottla_model::document::Place;
use ottla_model::finding::Findings;
use ottla_plan::model::{ContainerTemplate, Metadata, Rack};
use ottla_plan::validate::template;

use super::WORKERS;
use crate::model::{Jmx, Templates};

/// Reads `spec.template`, and the older `affinity` and `tolerations`.
pub fn read(
    kind: Kind,
    spec: &Place<'_>,
    has_pods: bool,
    jmx: Option<Jmx>,
    rack: Option<&Rack>,
    findings: &mut Findings,
) -> Templates {
    let templates = spec.field("template").enter();
    let section = |name: &str| templates.field(name).enter();
    let container = section(container_field(kind));
    if !has_pods {
        return of_process(&section("pod"), &container, findings);
    }
    let mut stateful_set = metadata(&section("deployment"), findings);
    let Metadata { labels, annotations } = metadata(&section("podSet"), findings);
    stateful_set.labels.extend(labels);
    stateful_set.annotations.extend(annotations);
    let has_jmx_secret = jmx.is_some_and(|jmx| jmx.has_password);
    let mut all = Templates {
        stateful_set,
        recreates: section("deployment").field("deploymentStrategy").text() == Some("Recreate"),
        pod: metadata(&section("pod"), findings),
        pod_spec: template::pod_spec(&section("pod"), spec, WORKERS, findings),
        templated_volumes: Vec::new(),
        container: template::container(&container, WORKERS, findings),
        init_container: match rack {
            Some(Rack::Label(_)) => template::container(&section("initContainer"), WORKERS, findings),
            _ => ContainerTemplate::default(),
        },
        api_service: template::service(&section("apiService"), WORKERS, findings),
        headless_service: template::service(&section("headlessService"), WORKERS, findings),
        service_account: metadata(&section("serviceAccount"), findings),
        disruption_budget: metadata(&section("podDisruptionBudget"), findings),
        jmx_secret: if has_jmx_secret { metadata(&section("jmxSecret"), findings) } else { Metadata::default() },
    };
    if Kind::WORKERS.contains(&kind) {
        let containers = [&all.container, &all.init_container];
        all.templated_volumes =
            template::templated_volumes(&section("pod"), containers, &mut all.pod_spec, WORKERS, findings);
    }
    all
}

/// Returns the field of `spec.template` that describes the main container.
fn container_field(kind: Kind) -> &'static str {
    match kind {
        Kind::KafkaMirrorMaker => "mirrorMakerContainer",
        Kind::KafkaBridge => "bridgeContainer",
        Kind::SchemaRegistry => "registryContainer",
        _ => "connectContainer",
    }
}

/// Reads what a process without a pod can have: variables, and files from Secrets and ConfigMaps.
fn of_process(pod: &Place<'_>, container: &Place<'_>, findings: &mut Findings) -> Templates {
    let mut templates = Templates::default();
    let has_files = |volume: &Place<'_>| volume.field("secret").is_present() || volume.field("configMap").is_present();
    for volume in pod.field("volumes").elements().into_iter().filter(has_files) {
        templates
            .pod_spec
            .spec
            .volumes
            .get_or_insert_default()
            .extend(template::taken::<core::Volume>(&volume, WORKERS, findings));
    }
    templates.container = ContainerTemplate {
        environment: template::taken(&container.field("env"), WORKERS, findings).unwrap_or_default(),
        security_context: None,
        volume_mounts: template::taken(&container.field("volumeMounts"), WORKERS, findings).unwrap_or_default(),
    };
    templates
}

/// Reads the labels and annotations of one template.
pub(super) fn metadata(place: &Place<'_>, findings: &mut Findings) -> Metadata {
    template::metadata(place, WORKERS, findings)
}
