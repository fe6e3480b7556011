//! Runs the balancer of each cluster, with the state folder as its store. The balancer is the operator's.
//!
//! The KafkaRebalances that it generates are kept in the state, and listed together with those of the manifests. A
//! manifest with the name of a generated one only carries a request for it, such as an approval.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_administration::balancer::{Balancer, Store, Write};
use ottla_balancing::automatic::Purpose;
use ottla_balancing::{ANNOTATION, Cluster};
use ottla_crds::Kind;
use ottla_crds::raw::KafkaRebalance;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_plan::Action;
use serde_json::Value;
use tokio::time::Instant;

use crate::folder::Folder;
use crate::manifests::Manifests;
use crate::state::State;
use crate::{LocalError, now, random};

const KIND: &str = Kind::KafkaRebalance.name();

/// The balancers, by the uid of their Kafka resource.
#[derive(Debug, Default)]
pub(crate) struct Balancers(BTreeMap<String, Slot>);

#[derive(Debug, Default)]
struct Slot {
    balancer: Balancer,
    /// The facts of its last pass, and when the next one is due unless they change.
    last: Option<(Cluster, Instant)>,
}

/// The store for one pass.
pub(crate) struct FolderStore<'a> {
    pub(crate) namespace: &'a str,
    pub(crate) rebalances: &'a mut Vec<KafkaRebalance>,
    pub(crate) state: &'a mut State,
    pub(crate) folder: &'a Folder,
    /// Whether the balancer has written a ConfigMap, which the next plan for the cluster reads.
    pub(crate) has_written: bool,
}

impl Balancers {
    /// Adopts newly read manifests: adds the generated KafkaRebalances to them,
    /// forgets the removed ones, reports on those without a cluster, and makes all balancers due.
    pub(crate) fn take(&mut self, manifests: &mut Manifests, state: &mut State) -> Result<(), random::Unavailable> {
        let Manifests { kafkas, rebalances, .. } = manifests;
        let has_cluster = |resource: &KafkaRebalance| {
            let cluster = resource.label(names::CLUSTER);
            kafkas.iter().any(|kafka| kafka.namespace() == resource.namespace() && Some(kafka.name()) == cluster)
        };
        let names_generated = |resource: &mut KafkaRebalance| {
            let mut near = kafkas.iter().filter(|kafka| kafka.namespace() == resource.namespace());
            near.any(|kafka| Purpose::ALL.iter().any(|purpose| purpose.resource_name(kafka.name()) == resource.name()))
        };
        state.rebalances.retain(has_cluster);
        pass_on_requests(&rebalances.extract_if(.., names_generated).collect::<Vec<_>>(), state);
        rebalances.extend(state.rebalances.iter().cloned());
        for (namespace, name) in state.removed(rebalances) {
            forget(state, &namespace, &name);
        }
        for resource in rebalances {
            state.identify(resource)?;
            if let Some(status) = ottla_balancing::unserved(resource, now()).filter(|_| !has_cluster(resource)) {
                state.report(resource, status);
            }
        }
        self.0.retain(|uid, _| kafkas.iter().any(|kafka| kafka.metadata.uid.as_ref() == Some(uid)));
        self.0.values_mut().for_each(|slot| slot.last = None);
        Ok(())
    }

    /// Runs a pass of a cluster's balancer if one is due. Returns the time until the supervisor should come back.
    pub(crate) async fn pass(&mut self, cluster: Cluster, mut store: FolderStore<'_>) -> Result<Duration, LocalError> {
        let slot = self.0.entry(cluster.owner.uid.clone()).or_default();
        let due = slot.last.as_ref().filter(|(last, _)| *last == cluster).map(|(_, due)| *due);
        if let Some(rest) = due.and_then(|due| due.checked_duration_since(Instant::now())) {
            return Ok(rest);
        }
        let delay = slot.balancer.pass(&cluster, &mut store, now).await?;
        slot.last = Some((cluster, Instant::now() + delay));
        Ok(if store.has_written { Duration::ZERO } else { delay })
    }
}

impl Store for FolderStore<'_> {
    type Error = LocalError;

    async fn rebalances(&mut self) -> Result<Vec<KafkaRebalance>, LocalError> {
        Ok(self.rebalances.clone())
    }

    async fn config_map(&mut self, name: &str) -> Result<Option<Value>, LocalError> {
        Ok(self.state.object(self.namespace, &ObjectKind::ConfigMap.named(name)).map(|object| object.body))
    }

    async fn write(&mut self, write: Write<'_>) -> Result<(), LocalError> {
        let FolderStore { namespace, rebalances, state, .. } = self;
        match write {
            Write::ConfigMap(object) => {
                let objects = &mut state.namespaces.entry((*namespace).to_owned()).or_default().objects;
                objects.execute(&Action::Apply(object.clone()))?;
                self.has_written |= Meta::of(&object.body).label(names::CLUSTER).is_some();
            }
            Write::Create(resource) => {
                let mut resource = resource.clone();
                state.rebalances.push(resource.clone());
                state.identify(&mut resource)?;
                rebalances.push(resource);
            }
            Write::Delete(resource) => {
                state.rebalances.retain(|other| !is_same(other, resource));
                rebalances.retain(|other| !is_same(other, resource));
                forget(state, namespace, resource.name());
            }
            Write::Status(resource, status) => {
                let found = rebalances.iter_mut().find(|other| is_same(other, resource));
                found.into_iter().for_each(|found| state.report(found, status.clone()));
            }
            Write::Answer(resource, answered) => {
                let answered: Vec<(String, String)> = answered.clone().into_iter().collect();
                let found = rebalances.iter_mut().find(|other| is_same(other, resource));
                found.into_iter().for_each(|found| state.answer(found, &answered));
            }
            Write::Event(resource, event) => {
                let subject = resource.map(|resource| format!("{KIND} {}: ", resource.name())).unwrap_or_default();
                match event.is_warning {
                    true => tracing::warn!("{subject}{}: {}", event.reason, event.note),
                    false => tracing::info!("{subject}{}: {}", event.reason, event.note),
                }
                return Ok(());
            }
        }
        Ok(self.folder.save(self.state)?)
    }
}

/// Copies the requests that have changed in the manifests to the generated resources. One that stays in its file is not
/// for a later resource of the same name, whose proposal the user has not seen.
fn pass_on_requests(manifests: &[KafkaRebalance], state: &mut State) {
    let key = |resource: &KafkaRebalance| format!("{}/{}", resource.namespace(), resource.name());
    let requests = manifests.iter().filter_map(|one| Some((key(one), one.annotation(ANNOTATION)?.to_owned())));
    let earlier = std::mem::replace(&mut state.requests, requests.collect());
    for generated in &mut state.rebalances {
        let request = state.requests.get(&key(generated));
        if request != earlier.get(&key(generated)) {
            let annotations = generated.metadata.annotations.get_or_insert_default();
            annotations.remove(ANNOTATION);
            annotations.extend(request.map(|value| (ANNOTATION.to_owned(), value.clone())));
        }
    }
}

/// Forgets a resource and deletes its ConfigMap, as the garbage collector of Kubernetes would.
fn forget(state: &mut State, namespace: &str, name: &str) {
    state.forget(KIND, namespace, name);
    if let Some(namespace) = state.namespaces.get_mut(namespace) {
        namespace.objects.remove_owned(ObjectKind::ConfigMap, Kind::KafkaRebalance, &[name].into());
    }
}

fn is_same(one: &KafkaRebalance, other: &KafkaRebalance) -> bool {
    (one.namespace(), one.name()) == (other.namespace(), other.name())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_approval_that_stays_in_its_file_is_not_for_the_next_proposal() {
        let generated = KafkaRebalance::new("n", "c-healing-racks", json!({}));
        let mut approval = generated.clone();
        approval.metadata.annotations = Some(names::keys([(ANNOTATION, "approve")]));
        let (approvals, mut state) = ([approval], State::default());
        for expected in [Some("approve"), None] {
            state.rebalances = vec![generated.clone()];
            pass_on_requests(&approvals, &mut state);
            assert_eq!(state.rebalances[0].annotation(ANNOTATION), expected);
        }
        pass_on_requests(&[], &mut state);
        pass_on_requests(&approvals, &mut state);
        assert_eq!(state.rebalances[0].annotation(ANNOTATION), Some("approve"));
    }
}
