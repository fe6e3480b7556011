//! Refuses a changed alias of a mirror. Offsets are stored under the connector's name, which has both aliases, so a
//! renamed connector would copy every record again.

use ottla_crds::raw::WorkerResource;
use ottla_model::finding::{Findings, Reason};

use super::mirror_connectors::SOURCE;
use super::{Role, WORKERS};
use crate::applied::{self, Applied};
use crate::model::Connector;

/// Refuses a new source connector that replaces one between the same two clusters.
pub(super) fn check(resource: &WorkerResource, role: &Role, findings: &mut Findings) {
    let recorded = Applied::of(&resource.status).connectors();
    let connects_alike = |old: &Connector, new: &Connector| {
        ["source.cluster.bootstrap.servers", "target.cluster.bootstrap.servers"].into_iter().all(|key| {
            let both = old.config.get(key).zip(new.config.get(key));
            both.is_some_and(|(old, new)| applied::is_same_cluster(old, new, resource.namespace()))
        })
    };
    let added = only_in(&role.connectors, &recorded);
    for old in only_in(&recorded, &role.connectors) {
        let Some(new) = added.iter().find(|new| connects_alike(old, new)) else { continue };
        let message = format!(
            "the aliases of a mirror must not change, because the connector {} would not have the offsets of {} and \
             would copy every record again; restore the alias, or remove the mirror's sourceConnector in one change and \
             add it under the new alias in the next",
            new.name, old.name
        );
        findings.refuse_as(WORKERS, Reason::InvalidResource, message);
    }
}

/// Returns the source connectors whose names the `others` lack.
fn only_in<'a>(connectors: &'a [Connector], others: &[Connector]) -> Vec<&'a Connector> {
    let sources = connectors.iter().filter(|one| one.class() == SOURCE);
    sources.filter(|one| others.iter().all(|other| other.name != one.name)).collect()
}
