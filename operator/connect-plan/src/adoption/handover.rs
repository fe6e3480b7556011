//! Finds each operator's objects of a resource, and removes those that are in the other's way.

use ottla_crds::Kind;
use ottla_model::view::Meta;
use ottla_model::{ObjectKey, ObjectKind};
use ottla_plan::Action;
use serde_json::Value;

use super::Adoption;
use crate::detached;

/// A side of an adoption.
#[derive(Clone, Copy)]
pub(super) enum Operator {
    Strimzi,
    Ottla,
}

impl<'a> Adoption<'a> {
    /// Returns the object through which an operator keeps the pods running.
    pub(super) fn workload(&self, operator: Operator) -> Option<(ObjectKey, Meta<'a>)> {
        let kind = match operator {
            _ if self.resource.kind == Kind::KafkaBridge => ObjectKind::Deployment,
            Operator::Strimzi => ObjectKind::StrimziPodSet,
            Operator::Ottla => ObjectKind::StatefulSet,
        };
        let key = kind.named(self.names.component());
        let body = if kind.is_asked_for() { self.inquiry.object(&key) } else { self.inquiry.world.get(&key) };
        body.filter(|body| self.is_of(operator, body)).map(|body| (key, Meta::of(body)))
    }

    /// Returns the name of one of an operator's pods that has not ended.
    pub(super) fn pod(&self, operator: Operator) -> Option<&'a str> {
        let mut pods = self.inquiry.world.pods();
        pods.find(|(_, pod)| self.is_of(operator, pod.body()) && !pod.has_ended()).map(|(name, _)| name)
    }

    /// Describes the next step of removing an operator's workload. Returns `None` once the other's can be created.
    ///
    /// Pods stay, and the next workload replaces them one at a time. Those of a mirror stop first: native and Java workers
    /// cannot share a group, and each operator's connectors name files that the other's pods lack.
    pub(super) fn release(&self, operator: Operator) -> Option<(String, Option<Action>)> {
        let must_stop = self.resource.kind.is_mirror();
        let Some((key, workload)) = self.workload(operator) else {
            let mut pods = self.inquiry.world.pods().filter(|(_, pod)| self.is_of(operator, pod.body()));
            if let Some(action) = pods.find_map(|(name, pod)| detached::release(name, pod, must_stop)) {
                return Some((format!("releasing {}", action.target()), Some(action)));
            }
            return self
                .pod(operator)
                .filter(|_| must_stop)
                .map(|pod| (format!("waiting for pod {pod} to stop"), None));
        };
        let (text, uid) = (format!("removing {key}"), workload.uid().to_owned());
        let action = match must_stop {
            true => Action::Delete { key, uid },
            false => Action::Replace { key, uid, because: "the other operator takes them over".to_owned() },
        };
        Some((text, (!workload.is_terminating()).then_some(action)))
    }

    /// Deletes the objects that Strimzi has not taken back. Secrets cannot be listed, so they go before the ConfigMaps that
    /// lead to them.
    pub(super) fn delete_rendered(&self) -> Vec<Action> {
        let (names, world) = (self.names, self.inquiry.world);
        let slots = world.of_kind(ObjectKind::ConfigMap).filter_map(|(name, _)| name.strip_prefix(&names.config()));
        let secrets = slots.chain([""]).map(|slot| ObjectKind::Secret.named(format!("{}{slot}", names.credentials())));
        secrets.chain([ObjectKind::Job.named(names.build())]).for_each(|key| _ = self.inquiry.object(&key));
        let ours = world.iter().filter(|(_, body)| names.has_labels(body) && !Meta::of(body).is_terminating());
        let deletions =
            ours.map(|(key, body)| Action::Delete { key: key.clone(), uid: Meta::of(body).uid().to_owned() });
        let (first, others): (Vec<_>, _) = deletions.partition(|action| action.target().kind.is_asked_for());
        if first.is_empty() { others } else { first }
    }

    fn is_of(&self, operator: Operator, body: &Value) -> bool {
        match operator {
            Operator::Strimzi => self.names.has_strimzis_labels(body),
            Operator::Ottla => self.names.has_labels(body),
        }
    }
}
