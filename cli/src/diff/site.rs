//! Reads resources and objects from the place where they run: Kubernetes, or the folder of `ottla up`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use ottla_client::Admin;
use ottla_crds::Kind;
use ottla_crds::raw::{DEFAULT_NAMESPACE, Kafka};
use ottla_local::manifests::Sources;
use ottla_local::{View, folder};
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_plan::platform::Platform;
use ottla_plan::{Settings, World, surroundings};
use serde_json::{Value, json};

use crate::clusters::{self, Target};
use crate::kubectl::{self, Kubectl};
use crate::plugin;

/// The kinds that are always read. The others are read only if the files have some, because their definitions may be absent.
const KINDS: [Kind; 4] = [Kind::Kafka, Kind::KafkaNodePool, Kind::KafkaTopic, Kind::KafkaUser];
/// The most names on one command line of kubectl.
const NAMES_MAX: usize = 200;

/// The place where the clusters run.
pub(super) struct Site<'a> {
    state: &'a Path,
    target: &'a Target,
    /// The namespace of the resources that name none. `ottla up` has its own default.
    namespace: Option<String>,
    /// The view of `ottla up`, or `None` on Kubernetes.
    view: Option<View>,
}

impl<'a> Site<'a> {
    /// Chooses Kubernetes if the options name any brokers but local ones.
    pub(super) fn open(state: &'a Path, target: &'a Target, namespace: Option<&str>) -> Result<Site<'a>> {
        let namespace = namespace.or(plugin::namespace()).map(str::to_owned);
        if !target.is_explicit() {
            let view = clusters::view(state).context("for a cluster on Kubernetes, run `kubectl ottla diff`; here")?;
            return Ok(Site { state, target, namespace, view: Some(view) });
        }
        let namespace = match namespace {
            Some(namespace) => namespace,
            None => Kubectl { namespace: "" }
                .run(&["config", "view", "--minify", "--output=jsonpath={..namespace}"])
                .context("kubectl has no default namespace; give --namespace")?,
        };
        let namespace = if namespace.is_empty() { DEFAULT_NAMESPACE.to_owned() } else { namespace };
        Ok(Site { state, target, namespace: Some(namespace), view: None })
    }

    pub(super) fn namespace(&self) -> Option<String> {
        self.namespace.clone()
    }

    /// Returns the name of the only Kafka that is compared, if the options have one.
    pub(super) fn chosen(&self) -> Option<&str> {
        plugin::kafka_name().or(self.target.local_name()).and_then(|name| name.rsplit('/').next())
    }

    pub(super) fn sources(&self, paths: &[PathBuf]) -> Sources {
        match (&self.view, &self.namespace) {
            (Some(view), None) => view.sources().with_paths(paths),
            (_, namespace) => Sources::new(paths, namespace.as_deref()),
        }
    }

    /// Lists the resources of some namespaces.
    pub(super) fn resources(
        &self,
        namespaces: &BTreeSet<String>,
        kinds: &BTreeSet<String>,
        selector: Option<&str>,
    ) -> Result<Vec<Value>> {
        if let Some(view) = &self.view {
            ensure!(
                selector.is_none(),
                "--selector needs Kubernetes; name the earlier manifests with --before instead"
            );
            let view = json!(view);
            let lists = view.as_object().into_iter().flatten().filter_map(|(_, field)| field.as_array());
            return Ok(lists.flatten().filter(|one| one["metadata"].is_object()).cloned().collect());
        }
        let kinds = kinds.iter().filter_map(|name| Kind::from_name(name)).chain(KINDS);
        let kinds = BTreeSet::from_iter(kinds.map(|kind| format!("{}.{}", kind.plural(), kind.group())));
        let (kinds, selector) =
            (Vec::from_iter(kinds).join(","), format!("--selector={}", selector.unwrap_or_default()));
        let mut resources = Vec::new();
        for namespace in namespaces {
            let listed = Kubectl { namespace }.list(&[&kinds, &selector, "--show-managed-fields"]);
            resources.extend(listed.with_context(|| format!("list the resources of namespace {namespace}"))?);
        }
        Ok(resources)
    }

    /// Returns the objects of a cluster. On Kubernetes, those are only the ones with its label.
    pub(super) fn world(&self, kafka: &Kafka) -> Result<World> {
        let Some(view) = &self.view else {
            let kubectl = Kubectl { namespace: kafka.namespace() };
            return kubectl.world(kafka.name(), kubectl.run(&["api-versions"])?.contains("core.strimzi.io/"));
        };
        let mut world = folder::world(self.state, kafka.namespace())?;
        if let Platform::Machine(machine) = &mut world.platform {
            machine.folder = self.state.canonicalize()?.join(kafka.namespace()).display().to_string();
            machine.host = view.host.unwrap_or(machine.host);
        }
        Ok(world)
    }

    /// Returns the settings of the operator that has created the objects in `world`.
    pub(super) fn settings(&self, kafka: &Kafka, world: &World) -> Result<Settings> {
        if self.view.is_some() {
            return Ok(ottla_local::supervisor::settings());
        }
        let mut settings = Kubectl { namespace: kafka.namespace() }.operator_settings()?;
        ensure!(!settings.image.is_empty(), "no Deployment of the operator was found");
        // Unless it is told otherwise, the operator selects machines of its own architecture.
        let selectors =
            world.of_kind(ObjectKind::StatefulSet).map(|(_, set)| &set["spec"]["template"]["spec"]["nodeSelector"]);
        let mut architectures = selectors.filter_map(|selector| selector[surroundings::ARCHITECTURE].as_str());
        settings.architecture = settings.architecture.or(architectures.next().map(str::to_owned));
        Ok(settings)
    }

    /// Returns those of the objects that exist.
    pub(super) fn objects(&self, namespace: &str, keys: &[ObjectKey]) -> Result<Vec<Object>> {
        if self.view.is_some() {
            let world = folder::world(self.state, namespace)?;
            return Ok(keys
                .iter()
                .filter_map(|key| Some(Object { key: key.clone(), body: world.get(key)?.clone() }))
                .collect());
        }
        let mut objects = Vec::new();
        // Without Strimzi, this kind is not defined. Those of the cluster are in its world already.
        let keys = Vec::from_iter(keys.iter().filter(|key| key.kind != ObjectKind::StrimziPodSet));
        for keys in keys.chunk_by(|one, other| one.kind == other.kind).flat_map(|keys| keys.chunks(NAMES_MAX)) {
            let kind = kubectl::resource(keys[0].kind);
            let names = keys.iter().map(|key| key.name.as_str());
            let found = self.get(namespace, &Vec::from_iter([kind.as_str(), "--"].into_iter().chain(names)))?;
            objects.extend(found.into_iter().filter_map(Object::observed));
        }
        Ok(objects)
    }

    /// Returns the objects that `kubectl get` finds. `ottla up` has none.
    pub(super) fn get(&self, namespace: &str, arguments: &[&str]) -> Result<Vec<Value>> {
        if self.view.is_some() {
            return Ok(Vec::new());
        }
        let found = Kubectl { namespace }.get(&[&["--show-managed-fields"], arguments].concat())?;
        // For a single name, kubectl prints no list.
        Ok(found["items"].as_array().cloned().unwrap_or(vec![found]))
    }

    /// Connects to the brokers of a cluster.
    pub(super) async fn connect(&self, kafka: &Kafka) -> Result<Admin> {
        let (addresses, settings) = self.target.connection_to(self.state, kafka)?;
        let mut admin = Admin::connect(&addresses, settings).await?;
        let (found, id) = (admin.cluster().await?.id, kafka.status.cluster_id.as_deref().unwrap_or("none"));
        ensure!(found == id, "they must have the cluster id of the Kafka, {id} (got {found})");
        Ok(admin)
    }
}
