//! What all resources that run Kafka clients in pods have in common, whether the clients are Connect workers or HTTP
//! servers: the metadata of objects, the objects around the pods, and the frame of a pod.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{
    ConfigMap, Container, PodSpec, Probe, ResourceRequirements, Secret, ServiceAccount, Volume, VolumeMount,
};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use ottla_crds::Kind;
use ottla_model::names::Keys;
use ottla_model::{Object, ObjectKind};
use ottla_plan::Settings;
use ottla_plan::model::{ContainerTemplate, Metadata, Probes, Rack};
use ottla_plan::parts::{self, mount};

use crate::callers::Callers;
use crate::model::Templates;
use crate::names::{self, Names};
use crate::references::Entries;

/// The volume of the credentials.
const CREDENTIALS_VOLUME: &str = "credentials";
/// The default size limit of `/tmp`. Compression codecs and JDBC drivers unpack native libraries there.
const TMP_SIZE: &str = "64Mi";
/// A container that is not alive after this many probes is restarted. Scanning a hundred plugins takes minutes.
const STARTUP_PROBES_MAX: i32 = 600;
/// `/health` of a busy worker answers only after 10 s.
const PROBE_TIMEOUT_SECONDS: i32 = 15;
/// A pod starts without a rack after this time. That costs traffic between zones, whereas waiting costs an outage.
const RACK_SECONDS_MAX: u32 = 120;

/// The parts of a validated resource that do not depend on the program in its pods.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The kind of the resource.
    pub kind: Kind,
    /// The name of the resource.
    pub name: String,
    /// The namespace of all objects.
    pub namespace: String,
    /// The resource, which owns all objects.
    pub owner: OwnerReference,
    /// The labels of the resource that its objects inherit.
    pub inherited_labels: Keys,
    /// The number of pods. It may be zero.
    pub replicas: i32,
    /// How many pods may be down at once for maintenance.
    pub down_max: i32,
    /// CPU and memory of a container.
    pub resources: Option<ResourceRequirements>,
    /// The user's probe settings.
    pub probes: Probes,
    /// The source of the pods' racks.
    pub rack: Option<Rack>,
    /// The permitted callers of the API.
    pub callers: Callers,
    /// The user's templates.
    pub templates: Templates,
}

/// The parts of a pod that only some programs need.
#[derive(Debug, Default)]
pub struct Extras {
    /// Volumes of the pod.
    pub volumes: Vec<Volume>,
    /// Mounts of the main container.
    pub mounts: Vec<VolumeMount>,
    /// Containers that run before it.
    pub init_containers: Vec<Container>,
    /// True if the pod runs the native mirror, whose own image can wait for the rack.
    pub is_native_mirror: bool,
}

/// The HTTP endpoints at which a container is probed.
#[derive(Clone, Copy, Debug)]
pub struct Health {
    /// The name of the port.
    pub port: &'static str,
    /// The path for liveness.
    pub liveness: &'static str,
    /// The path for readiness.
    pub readiness: &'static str,
}

impl Workload {
    /// Returns the names of its objects.
    pub fn names(&self) -> Names<'_> {
        Names { kind: self.kind, resource: &self.name }
    }

    /// Returns the metadata of an object.
    pub fn metadata(&self, name: &str, template: &Metadata) -> ObjectMeta {
        let mut labels = self.inherited_labels.clone();
        labels.extend(template.labels.clone());
        labels.extend(self.names().labels());
        parts::metadata(name, &self.namespace, labels, template.annotations.clone(), self.owner.clone())
    }

    /// Returns the user's labels and annotations for pods.
    pub fn given_metadata(&self) -> Metadata {
        let mut labels = self.inherited_labels.clone();
        labels.extend(self.templates.pod.labels.clone());
        let own = self.names().labels();
        labels.retain(|key, _| !own.contains_key(key));
        Metadata { labels, annotations: self.templates.pod.annotations.clone() }
    }

    /// Renders the objects that every pod refers to: its ServiceAccount, its ConfigMap with `annotations`, and the Secret
    /// with its credentials.
    pub fn pod_inputs(&self, files: &Keys, annotations: &Keys, credentials: &Entries) -> Vec<Object> {
        let metadata = self.metadata(&self.names().component(), &self.templates.service_account);
        let account = ServiceAccount { metadata, ..ServiceAccount::default() };
        let template = Metadata { labels: Keys::new(), annotations: annotations.clone() };
        let metadata = self.metadata(&self.names().config(), &template);
        let config = ConfigMap { metadata, data: Some(files.clone()), ..ConfigMap::default() };
        vec![
            Object::new(ObjectKind::ServiceAccount, &account),
            Object::new(ObjectKind::ConfigMap, &config),
            self.secret(&self.names().credentials(), &Metadata::default(), credentials),
        ]
    }

    /// Renders a Secret.
    pub fn secret(&self, name: &str, template: &Metadata, entries: &Entries) -> Object {
        let data: BTreeMap<_, _> =
            entries.iter().map(|(key, value)| (key.clone(), ByteString(value.clone()))).collect();
        let metadata = self.metadata(name, template);
        let secret = Secret { metadata, data: Some(data), type_: Some("Opaque".to_owned()), ..Secret::default() };
        Object::new(ObjectKind::Secret, &secret)
    }

    /// Renders the PodDisruptionBudget.
    pub fn disruption_budget(&self) -> Object {
        let spec = PodDisruptionBudgetSpec {
            min_available: Some(IntOrString::Int(self.replicas.saturating_sub(self.down_max).max(0))),
            selector: Some(parts::selector(self.names().selector())),
            ..PodDisruptionBudgetSpec::default()
        };
        let metadata = self.metadata(&self.names().component(), &self.templates.disruption_budget);
        Object::new(ObjectKind::PodDisruptionBudget, &PodDisruptionBudget { metadata, spec: Some(spec), status: None })
    }

    /// Returns the main container, without its command, ports and the operator's variables.
    pub fn container(&self, image: &str, health: Health, settings: &Settings) -> Container {
        // The startup probe runs every second and suspends the other two, so that no probe needs an initial delay.
        let startup = Probe { failure_threshold: Some(STARTUP_PROBES_MAX), ..Probe::default() };
        let probe = |laid, path, period| Some(parts::probe(laid, health.port, path, PROBE_TIMEOUT_SECONDS, period));
        Container {
            resources: self.resources.clone(),
            startup_probe: probe(&startup, health.liveness, 1),
            liveness_probe: probe(&self.probes.liveness, health.liveness, 20),
            readiness_probe: probe(&self.probes.readiness, health.readiness, 2),
            ..base_container(&self.names().component(), image, &self.templates.container, settings)
        }
    }

    /// Returns the spec of a pod with this main container. It meets the *restricted* Pod Security Standard unless the
    /// user's template overrides that.
    pub fn pod_spec(&self, container: Container, extras: Extras, settings: &Settings) -> PodSpec {
        let laid = &self.templates.pod_spec;
        let config_volume = match self.kind {
            Kind::KafkaBridge => "kafka-bridge-configurations",
            Kind::SchemaRegistry => "schema-registry-configurations",
            _ => "kafka-connect-configurations",
        };
        let mut volumes = vec![
            parts::config_volume(config_volume, self.names().config()),
            parts::secret_volume(CREDENTIALS_VOLUME, &self.names().credentials(), &[]),
            parts::tmp_volume(laid.tmp_size_limit.as_deref().unwrap_or(TMP_SIZE)),
        ];
        let mut mounts = vec![
            mount(config_volume, names::CONFIG_PATH, true),
            mount(CREDENTIALS_VOLUME, names::CREDENTIALS_PATH, true),
            mount(parts::TMP_VOLUME, "/tmp", false),
        ];
        volumes.extend(extras.volumes);
        mounts.extend(extras.mounts);
        let (mut init_containers, mut spec) = (extras.init_containers, parts::pod_spec(&laid.spec, settings));
        if let Some(Rack::Label(key)) = &self.rack {
            volumes.push(parts::pod_volume(vec![parts::label_file(names::RACK_FILE, key)]));
            mounts.push(mount(parts::POD_VOLUME, names::RACK_PATH, true));
            init_containers.push(self.rack_container(extras.is_native_mirror, settings));
            parts::require_machine_label(key, spec.affinity.get_or_insert_default());
        }
        volumes.extend(laid.spec.volumes.iter().flatten().cloned());
        mounts.extend(self.templates.container.volume_mounts.clone());
        let spec = PodSpec {
            init_containers: Some(init_containers).filter(|containers| !containers.is_empty()),
            containers: vec![Container { volume_mounts: Some(mounts), ..container }],
            volumes: Some(volumes),
            // Its token stays mounted: users grant it rights for config providers, and cloud identities build on it.
            service_account_name: Some(self.names().component()),
            ..spec
        };
        ottla_plan::surroundings::adapt(spec, settings)
    }

    /// Returns the init container that waits until the operator has copied the rack from the machine to the pod. Except
    /// for the native mirror, it uses the operator's Java image, which is known to have a shell.
    fn rack_container(&self, is_native_mirror: bool, settings: &Settings) -> Container {
        let file = format!("{}/{}", names::RACK_PATH, names::RACK_FILE);
        let (image, command) = if is_native_mirror {
            let seconds = format!("--seconds={RACK_SECONDS_MAX}");
            (&settings.mirror_image, vec![names::PROGRAM.to_owned(), "await-rack".to_owned(), seconds, file])
        } else {
            // Kubernetes turns `$$` into `$`.
            let script =
                format!("i=0; while [ ! -s {file} ] && [ $$i -lt {RACK_SECONDS_MAX} ]; do sleep 1; i=$$((i+1)); done");
            (&settings.connect_image, vec!["/bin/sh".to_owned(), "-c".to_owned(), script])
        };
        let template = &self.templates.init_container;
        let mut container = base_container(names::RACK_CONTAINER, image, template, settings);
        container.volume_mounts.get_or_insert_default().insert(0, mount(parts::POD_VOLUME, names::RACK_PATH, true));
        Container {
            command: Some(command),
            // A namespace whose quota requires limits rejects containers without them.
            resources: self.resources.clone(),
            ..container
        }
    }
}

/// Returns a container with the settings that all containers share.
pub(crate) fn base_container(name: &str, image: &str, template: &ContainerTemplate, settings: &Settings) -> Container {
    Container {
        name: name.to_owned(),
        image: Some(image.to_owned()),
        image_pull_policy: settings.image_pull_policy.clone(),
        env: Some(template.environment.clone()).filter(|variables| !variables.is_empty()),
        volume_mounts: Some(template.volume_mounts.clone()),
        security_context: template.security_context.clone().or_else(|| Some(parts::container_security())),
        // The end of the log tells the status why a container has failed.
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        ..Container::default()
    }
}
