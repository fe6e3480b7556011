//! Publishes the supervisor's state for other commands.

use ottla_plan::{ObjectKind, names, world};

use super::{NodeKey, Supervisor};
use crate::process::{Phase, Process};
use crate::view::{Node, View};

impl Supervisor {
    /// Writes the view, if it has changed.
    pub(super) fn show(&self) {
        if let Err(error) = self.folder.show(&self.view()) {
            tracing::warn!("{error}");
        }
    }

    pub(super) fn view(&self) -> View {
        let of_process = |((namespace, name), process): (&NodeKey, &Process)| {
            let node = self.state.namespaces.get(namespace)?;
            let body = node.objects.get(&ObjectKind::Pod.named(name))?;
            let roles = [("controller", names::CONTROLLER_ROLE), ("broker", names::BROKER_ROLE)];
            let roles = roles.into_iter().filter(|(_, label)| world::label(&body, label) == Some("true"));
            let roles = roles
                .map(|(role, _)| role)
                .chain(node.workers.get(name).map(|one| if one.is_server() { "server" } else { "worker" }));
            let node_state = process.node_state();
            Some(Node {
                namespace: namespace.clone(),
                cluster: world::label(&body, names::CLUSTER).unwrap_or_default().to_owned(),
                name: name.clone(),
                roles: roles.map(str::to_owned).collect(),
                is_ready: node_state.is_ready,
                since: node_state.since.0,
                trouble: node_state.trouble,
                activity: match process.phase() {
                    Phase::Preparing(activity) => Some(activity.to_owned()),
                    Phase::Running | Phase::BackingOff => None,
                },
                health: process.health(),
                log: process.log().display().to_string(),
            })
        };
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
            complaints: self.complaint.iter().chain(&self.failures).chain(&self.manifests.unserved).cloned().collect(),
        }
    }
}
