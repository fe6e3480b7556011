//! The pod template of the workers. It keeps Strimzi's command, paths and ports.

use k8s_openapi::api::core::v1::{Container, PodSpec, Volume};
use ottla_model::{fingerprint, names as shared};
use ottla_plan::model::Metadata;
use ottla_plan::parts::{container_port, mount};
use ottla_plan::rules::{detached, relabel, resources};
use ottla_plan::surroundings;
use serde_json::{Value, json};

use super::{Wanted, environment, plugins};
use crate::model::Runtime;
use crate::workload::{Extras, Health};
use crate::{names, resize, rest_tls};

/// Workers have one endpoint for all probes.
const HEALTH: Health = Health { port: names::REST_PORT_NAME, liveness: "/health", readiness: "/health" };

/// Renders the pod template, with the fingerprints by which outdated pods are recognized.
pub(crate) fn template(wanted: &Wanted<'_>) -> Value {
    let workers = wanted.workers;
    let (spec, configuration) = (json!(spec(wanted)), &wanted.configuration.fingerprint);
    let given = workers.given_metadata();
    let memory = relabel::memory(&given).map(|memory| (shared::GIVEN.to_owned(), memory));
    let revision_of = |spec: &Value| {
        let parts = [spec, &json!(configuration)];
        surroundings::revision(&parts, &given, &workers.templates.service_account, wanted.settings)
    };
    let revision = revision_of(&spec);
    let base = workers.resizes_in_place.then(|| revision_of(&resize::fixed_part(workers, &spec)));
    let Metadata { mut labels, mut annotations } = given;
    annotations.extend(base.map(|base| (resources::BASE.to_owned(), base)));
    if !workers.templates.templated_volumes.is_empty() {
        labels.insert(detached::LABEL.to_owned(), "true".to_owned());
    }
    labels.extend(workers.names().labels());
    annotations.extend(memory);
    annotations.extend(shared::keys([
        (shared::CONFIGURATION_HASH, configuration),
        (shared::REVISION, &revision),
        (names::WORKER_RUNTIME, workers.runtime.name()),
        (names::WORKER_GROUP, &format!("{} {}", workers.group_id, workers.topics.all().join(" "))),
        (names::WORKER_BROKERS, &wanted.configuration.brokers),
    ]));
    annotations.extend(wanted.configuration.inputs.clone().map(|inputs| (names::WORKER_INPUTS.to_owned(), inputs)));
    if workers.rest_tls_secret.is_some() {
        annotations.insert(names::WORKER_REST_TLS.to_owned(), "true".to_owned());
    }
    json!({"metadata": {"labels": labels, "annotations": annotations}, "spec": spec})
}

fn spec(wanted: &Wanted<'_>) -> PodSpec {
    let workers = wanted.workers;
    let (mut volumes, mut mounts) = (Vec::new(), Vec::new());
    for volume in &workers.external_volumes {
        // The user's name is that of a directory, which need not be a valid name for a volume.
        let name = format!("ext-conf-{}", &fingerprint::of_text(&volume.name)[24..]);
        mounts.push(mount(&name, &format!("{}/{}", names::EXTERNAL_PATH, volume.name), true));
        volumes.push(Volume { name, ..volume.clone() });
    }
    volumes.extend(workers.templates.templated_volumes.iter().cloned());
    plugins::mount_images(workers, &mut volumes, &mut mounts);
    let init_containers = Vec::from_iter(plugins::download(wanted, &mut volumes, &mut mounts));
    let is_native_mirror = workers.runtime == Runtime::Native;
    workers.pod_spec(container(wanted), Extras { volumes, mounts, init_containers, is_native_mirror }, wanted.settings)
}

fn container(wanted: &Wanted<'_>) -> Container {
    let workers = wanted.workers;
    let command = match workers.runtime {
        Runtime::Java => vec!["/opt/kafka/kafka_connect_run.sh".to_owned()],
        Runtime::Native => {
            let file = format!("{}/{}", names::CONFIG_PATH, names::PROPERTIES_FILE);
            vec![names::PROGRAM.to_owned(), "mirror".to_owned(), file]
        }
    };
    let mut ports = vec![container_port(names::REST_PORT_NAME, names::REST_PORT)];
    ports.extend(workers.metrics.as_ref().map(|_| container_port(shared::METRICS_PORT_NAME, shared::METRICS_PORT)));
    ports.extend(workers.jmx.map(|_| container_port(names::JMX_PORT_NAME, names::JMX_PORT)));
    let mut container = Container {
        command: Some(command),
        env: Some(environment::of_container(wanted)),
        ports: Some(ports),
        ..workers.container(&wanted.image, HEALTH, wanted.settings)
    };
    if workers.rest_tls_secret.is_some() {
        rest_tls::adapt_probes(workers, &mut container);
    }
    container
}
