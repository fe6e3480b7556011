//! Publishes the supervisor's state for other commands.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_crds::raw::{Kafka, RawResource};
use ottla_crds::{CommonStatus, Condition, Marker, Part, Status};
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, condition, names};

use super::{NodeKey, Supervisor};
use crate::manifests::{Level, absolute, title};
use crate::process::{Phase, Process};
use crate::view::{Node, View};

impl Supervisor {
    /// Writes the view, if it has changed.
    pub(super) fn show(&self) {
        if let Err(error) = self.folder.show(&self.view()) {
            tracing::warn!("{error}");
        }
        self.folder.show_progress(None);
    }

    pub(super) fn view(&self) -> View {
        let of_process = |((namespace, name), process): (&NodeKey, &Process)| {
            let node = self.state.namespaces.get(namespace)?;
            let body = node.objects.get(&ObjectKind::Pod.named(name))?;
            let roles = [("controller", names::CONTROLLER_ROLE), ("broker", names::BROKER_ROLE)];
            let roles = roles.into_iter().filter(|(_, label)| Meta::of(&body).label(label) == Some("true"));
            let roles = roles
                .map(|(role, _)| role)
                .chain(node.workers.get(name).map(|one| if one.is_server() { "server" } else { "worker" }));
            let node_state = process.node_state();
            Some(Node {
                namespace: namespace.clone(),
                cluster: Meta::of(&body).label(names::CLUSTER).unwrap_or_default().to_owned(),
                name: name.clone(),
                roles: roles.map(str::to_owned).collect(),
                is_ready: node_state.is_ready,
                since: node_state.since.0,
                // A process that is being replaced must not fail the command that waits for its successor.
                trouble: node_state.trouble.filter(|_| !Meta::of(&body).is_terminating()),
                activity: match process.phase() {
                    Phase::Preparing(activity) => Some(activity.to_owned()),
                    Phase::Running | Phase::BackingOff => None,
                },
                health: process.health(),
                log: process.log().display().to_string(),
            })
        };
        let remarks = self.manifests.remarks.iter().map(ToString::to_string);
        View {
            process: std::process::id(),
            kafkas: self.manifests.kafkas.clone(),
            pools: self.manifests.pools.clone(),
            topics: self.manifests.topics.clone(),
            users: self.manifests.users.clone(),
            accesses: self.manifests.accesses.clone(),
            rebalances: self.manifests.rebalances.clone(),
            workers: self.manifests.workers.clone(),
            connectors: self.manifests.connectors.clone(),
            servers: self.manifests.servers.clone(),
            schemas: self.manifests.schemas.clone(),
            nodes: self.processes.iter().filter_map(of_process).collect(),
            complaints: self.complaint.iter().chain(&self.failures).cloned().chain(remarks).collect(),
            places: self.places(),
            is_behind: self.topics.are_behind() || self.users.are_behind(),
            pending: self.pending(),
            files: absolute(&self.sources.paths).iter().map(|file| file.display().to_string()).collect(),
            scope: self.sources.scope.clone(),
            fingerprint: self.fingerprint.clone(),
            host: Some(self.options.host),
            racks: self.options.racks.clone(),
        }
    }

    fn places(&self) -> BTreeMap<String, String> {
        let (manifests, mut places) = (&self.manifests, BTreeMap::new());
        let mut add = |(kind, metadata, stalled): (&str, &ObjectMeta, Option<&Condition>)| {
            let Some(message) = stalled.and_then(Condition::message) else {
                return;
            };
            let [namespace, name] =
                [&metadata.namespace, &metadata.name].map(|text| text.as_deref().unwrap_or_default());
            let resource = title(kind, namespace, name);
            if let Some(remark) = manifests.remark(Level::Error, &resource, message) {
                places.insert(resource, remark.place());
            }
        };
        // A cluster and its pools repeat each other's refusals, so the place of one would often be wrong.
        let has_pools =
            |kafka: &&Kafka| manifests.pools.iter().any(|pool| pool.label(names::CLUSTER) == Some(kafka.name()));
        manifests.kafkas.iter().filter(|kafka| !has_pools(kafka)).map(parts).for_each(&mut add);
        manifests.topics.iter().map(parts).chain(manifests.users.iter().map(parts)).for_each(&mut add);
        manifests.accesses.iter().map(parts).chain(manifests.connectors.iter().map(parts)).for_each(&mut add);
        manifests.schemas.iter().map(parts).for_each(&mut add);
        for host in manifests.workers.iter().chain(&manifests.servers) {
            add((host.kind.name(), &host.metadata, CommonStatus::decode(&host.status).condition(condition::STALLED)));
        }
        places
    }
}

fn parts<K: Marker>(resource: &RawResource<K>) -> (&'static str, &ObjectMeta, Option<&Condition>) {
    (K::NAME, &resource.metadata, resource.status.condition(condition::STALLED))
}
