//! Creates the nodes that plans want, keeps them running, and cleans up after removed ones. `process` runs a single
//! node.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use ottla_crds::Kind;
use ottla_crds::raw::Kafka;
use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names};
use ottla_plan::{Plan, WantedNode, hibernation};
use serde_json::Value;

use super::{LocalError, NodeKey, Supervisor, WORKERS, is_free};
use crate::files;
use crate::objects::Objects;
use crate::process::{Phase, Process, Recipe, Stop};
use crate::state::Namespace;

impl Supervisor {
    /// Records the status of each node in its pod, and finishes the deletion of terminating pods and claims.
    pub(super) fn observe(&mut self) -> Result<(), LocalError> {
        for ((namespace, pod), process) in &self.processes {
            let Some(namespace) = self.state.namespaces.get_mut(namespace) else { continue };
            let status = process.node_state().status();
            namespace.objects.update(&ObjectKind::Pod.named(pod), |body| body["status"] = status);
            if process.phase() == Phase::BackingOff {
                // Another program may have taken a port since it was assigned.
                let host = self.options.host;
                namespace.keep_ports(|socket, port| {
                    let is_kept = socket.pod != *pod || is_free(host, port);
                    if !is_kept && socket.is_remembered() {
                        self.failures.push(format!(
                            "another program listens on port {port} of controller {pod}, which cannot change its port; stop that program"
                        ));
                    }
                    is_kept || socket.is_remembered()
                });
            }
        }
        self.processes.retain(|_, process| !process.has_stopped());
        for (home, namespace) in &mut self.state.namespaces {
            for pod in namespace.objects.of_kind(ObjectKind::Pod) {
                let is_running = self.processes.contains_key(&(home.clone(), pod.key.name.clone()));
                if Meta::of(&pod.body).is_terminating() && !is_running {
                    namespace.objects.remove(&pod.key);
                    if !namespace.nodes.contains_key(&pod.key.name) && !namespace.workers.contains_key(&pod.key.name) {
                        let of_worker = self.folder.path().join(home).join(WORKERS).join(&pod.key.name);
                        files::remove_folder(&of_worker).map_err(refused(&of_worker))?;
                        remove_unclaimed(&self.folder.path().join(home), &pod.key.name, &namespace.objects)?;
                    }
                }
            }
            let pods = namespace.objects.of_kind(ObjectKind::Pod);
            for claim in namespace.objects.of_kind(ObjectKind::PersistentVolumeClaim) {
                let is_used = pods.iter().any(|pod| Pod::of(&pod.body).claims().any(|used| used == claim.key.name));
                if Meta::of(&claim.body).is_terminating() && !is_used {
                    let folder = self.folder.path().join(home).join("volumes").join(&claim.key.name);
                    files::remove_folder(&folder).map_err(refused(&folder))?;
                    namespace.objects.remove(&claim.key);
                }
            }
        }
        Ok(())
    }

    /// Adopts the plan's set of nodes, creates the missing ones, and keeps all of them running.
    pub(super) fn settle_nodes(&mut self, kafka: &Kafka, plan: &Plan) -> Result<(), LocalError> {
        let home = kafka.namespace().to_owned();
        let Some(namespace) = self.state.namespaces.get_mut(&home) else { return Ok(()) };
        if let Some(wanted) = &plan.nodes {
            let names: BTreeSet<&str> = wanted.iter().map(|node| node.pod.as_str()).collect();
            // The nodes of a deleted pool stay until the plan deletes their StatefulSet.
            let goes = |node: &WantedNode| {
                let set = ObjectKind::StatefulSet.named(&node.stateful_set);
                let is_planned = plan.objects.iter().any(|object| object.key == set);
                !names.contains(node.pod.as_str()) && (is_planned || namespace.objects.get(&set).is_none())
            };
            let gone = namespace.nodes.values().filter(|node| node.cluster == kafka.name() && goes(node));
            for pod in gone.map(|node| node.pod.clone()).collect::<Vec<_>>() {
                terminate(namespace, &mut self.processes, &home, &pod);
            }
            namespace.nodes.extend(wanted.iter().map(|node| (node.pod.clone(), node.clone())));
        }
        let is_asleep = |node: &WantedNode| {
            let set = namespace.objects.get(&ObjectKind::StatefulSet.named(&node.stateful_set));
            set.is_some_and(|set| hibernation::is_asleep(&set))
        };
        let (asleep, nodes): (Vec<WantedNode>, Vec<WantedNode>) =
            namespace.nodes.values().filter(|node| node.cluster == kafka.name()).cloned().partition(is_asleep);
        for node in asleep {
            delete_pod(namespace, self.processes.get_mut(&(home.clone(), node.pod.clone())), &node.pod, Stop::WithAll);
        }
        for node in &nodes {
            if namespace.objects.get(&ObjectKind::Pod.named(&node.pod)).is_none() {
                make(namespace, node)?;
            }
        }
        // Save before starting nodes, so that a crash cannot leave a node whose inputs are missing from the state.
        self.folder.save(&self.state)?;
        for node in nodes {
            self.keep_running(&home, node)?;
        }
        Ok(())
    }

    /// Starts a node unless its pod is terminating, or updates its files if it is already running.
    fn keep_running(&mut self, home: &str, node: WantedNode) -> Result<(), LocalError> {
        let objects = self.state.namespaces.get(home).map(|namespace| &namespace.objects);
        let pod = objects.and_then(|objects| objects.get(&ObjectKind::Pod.named(&node.pod)));
        let Some(pod) = pod.filter(|pod| !Meta::of(pod).is_terminating()) else { return Ok(()) };
        let folder = self.folder.path().join(home).join("nodes").join(&node.pod);
        let (key, recipe) =
            ((home.to_owned(), node.pod.clone()), Recipe::Node { rack: node.rack(&pod), node: Box::new(node) });
        match self.processes.get(&key) {
            Some(process) => process.update(recipe).map_err(refused(&folder))?,
            None => {
                let (program, changed) = (self.options.program.clone(), Arc::clone(&self.changed));
                self.processes.insert(key, Process::start(program, folder, recipe, changed));
            }
        }
        Ok(())
    }

    /// Stops the nodes of clusters that are no longer in the manifests. Their claims stay.
    pub(super) fn stop_removed_clusters(&mut self) {
        for (home, name) in self.state.removed(&self.manifests.kafkas) {
            let Some(namespace) = self.state.namespaces.get_mut(&home) else { continue };
            let pods: Vec<String> =
                namespace.nodes.values().filter(|node| node.cluster == name).map(|node| node.pod.clone()).collect();
            if !pods.is_empty() {
                tracing::info!(
                    "Kafka {home}/{name} was removed from the manifests; stopping its nodes and keeping its persistent volumes"
                );
            }
            for pod in pods {
                terminate(namespace, &mut self.processes, &home, &pod);
            }
            // As on Kubernetes, a Kafka that returns learns of its past only from the claims.
            for kind in [ObjectKind::ConfigMap, ObjectKind::Service, ObjectKind::StatefulSet] {
                namespace.objects.remove_owned(kind, Kind::Kafka, &[name.as_str()].into());
            }
            self.state.report(&mut Kafka::new(&home, &name, Value::Null), Value::Null);
        }
    }
}

/// Removes the ephemeral volumes of a node that is gone for good. Unlike on Kubernetes, these volumes survive restarts
/// of the node.
fn remove_unclaimed(home: &Path, pod: &str, objects: &Objects) -> Result<(), LocalError> {
    let volumes = home.join("volumes");
    let is_claimed = |name: &str| objects.get(&ObjectKind::PersistentVolumeClaim.named(name)).is_some();
    let names = files::names(&volumes).map_err(refused(&volumes))?;
    for name in names.iter().filter(|name| names::is_claim_of(name, pod) && !is_claimed(name)) {
        let volume = volumes.join(name);
        files::remove_folder(&volume).map_err(refused(&volume))?;
    }
    Ok(())
}

/// Stops a node or a worker for good.
pub(super) fn terminate(namespace: &mut Namespace, processes: &mut BTreeMap<NodeKey, Process>, home: &str, pod: &str) {
    namespace.nodes.remove(pod);
    namespace.workers.remove(pod);
    delete_pod(namespace, processes.get_mut(&(home.to_owned(), pod.to_owned())), pod, Stop::Alone);
}

/// Deletes a pod, once its process has stopped.
fn delete_pod(namespace: &mut Namespace, process: Option<&mut Process>, pod: &str, how: Stop) {
    let key = ObjectKind::Pod.named(pod);
    match process {
        Some(process) => {
            namespace.objects.terminate(&key);
            process.stop(how);
        }
        None => namespace.objects.remove(&key),
    }
}

/// Creates a node's pod and its missing claims.
fn make(namespace: &mut Namespace, node: &WantedNode) -> Result<(), LocalError> {
    for (name, body) in node.volumes.iter().filter_map(|volume| volume.claim.as_ref()) {
        let key = ObjectKind::PersistentVolumeClaim.named(name);
        if namespace.objects.get(&key).is_none() {
            namespace.objects.create(key, body.clone())?;
        }
    }
    let pod = node.pod();
    Ok(namespace.objects.create(pod.key, pod.body)?)
}

/// Returns a function that adds the path to an I/O error.
pub(super) fn refused(path: &Path) -> impl Fn(std::io::Error) -> LocalError {
    let path = path.display().to_string();
    move |cause| LocalError::Refused(path.clone(), cause)
}
