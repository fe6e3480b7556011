//! Typed, read-only views of observed objects.
//!
//! A view borrows a document and checks nothing: a field that is missing or has another type reads as absent, so an odd
//! object never stops a plan. The view of each kind dereferences to [`Meta`]. Our custom resources are read through
//! the types of `ottla-crds` instead.

use core::ops::Deref;

use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::names::{self, Keys};
use crate::time::time_of;

/// An object of any kind, or a pod template.
#[derive(Clone, Copy)]
pub struct Meta<'a>(&'a Value);

/// The status of an object.
#[derive(Clone, Copy)]
pub struct Status<'a>(&'a Value);

/// One condition of a status.
#[derive(Clone, Copy)]
pub struct Condition<'a>(&'a Value);

macro_rules! views {
    ($($(#[$comment:meta])* $view:ident,)*) => {$(
        $(#[$comment])*
        #[derive(Clone, Copy)]
        pub struct $view<'a>(Meta<'a>);

        impl<'a> $view<'a> {
            /// Views a document.
            pub fn of(body: &'a Value) -> $view<'a> {
                $view(Meta(body))
            }
        }

        impl<'a> Deref for $view<'a> {
            type Target = Meta<'a>;

            fn deref(&self) -> &Meta<'a> {
                &self.0
            }
        }
    )*};
}

views! {
    /// A pod, or a template for pods.
    Pod,
    /// A StatefulSet.
    StatefulSet,
    /// A PersistentVolumeClaim.
    Claim,
    /// A ConfigMap.
    ConfigMap,
}

impl<'a> Meta<'a> {
    /// Views a document.
    pub fn of(body: &'a Value) -> Meta<'a> {
        Meta(body)
    }

    /// Returns the document, for a field that only one rule reads.
    pub fn body(self) -> &'a Value {
        self.0
    }

    /// Returns the uid, which is empty if the object has none.
    pub fn uid(self) -> &'a str {
        self.0["metadata"]["uid"].as_str().unwrap_or_default()
    }

    /// Returns a label.
    pub fn label(self, key: &str) -> Option<&'a str> {
        self.0["metadata"]["labels"][key].as_str()
    }

    /// Returns an annotation.
    pub fn annotation(self, key: &str) -> Option<&'a str> {
        self.0["metadata"]["annotations"][key].as_str()
    }

    /// Returns all annotations.
    pub fn annotations(self) -> Keys {
        texts(&self.0["metadata"]["annotations"]).map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    /// Returns the creation time.
    pub fn created(self) -> Option<Timestamp> {
        time_of(&self.0["metadata"]["creationTimestamp"])
    }

    /// Returns whether the object is being deleted.
    pub fn is_terminating(self) -> bool {
        self.0["metadata"]["deletionTimestamp"].is_string()
    }

    /// Returns whether the object has an owner with this uid.
    pub fn is_owned_by(self, owner: &str) -> bool {
        !owner.is_empty() && list(&self.0["metadata"]["ownerReferences"]).any(|reference| reference["uid"] == owner)
    }

    /// Returns whether the object has no owner, and this manager's label. Tools such as Velero restore objects like that.
    pub fn is_orphan_of(self, manager: &str) -> bool {
        self.label(names::MANAGED_BY) == Some(manager) && list(&self.0["metadata"]["ownerReferences"]).next().is_none()
    }

    /// Returns whether the labels say that this operator manages the object for this Kafka. Owners are not checked:
    /// claims have none, and neither do pods while their StatefulSet is being replaced.
    pub fn has_our_labels(self, cluster: &str) -> bool {
        self.label(names::MANAGED_BY) == Some(names::OPERATOR)
            && self.label(names::CLUSTER) == Some(cluster)
            && !self.is_of_other_kind()
    }

    /// Returns whether Strimzi's operator manages the object.
    pub fn is_strimzis(self) -> bool {
        self.label(names::MANAGED_BY) == Some(names::STRIMZI_OPERATOR)
    }

    /// Returns whether the object was created for a resource other than a Kafka. A KafkaConnect may have the same name
    /// as a Kafka, and then their objects have the same cluster label.
    pub fn is_of_other_kind(self) -> bool {
        self.label(names::KIND).is_some_and(|kind| kind != "Kafka")
    }

    /// Returns whether an annotation of a pod or of its workload asks for a restart.
    pub fn requests_restart(self) -> bool {
        names::is_true(self.annotation(names::MANUAL_ROLLING_UPDATE))
    }

    /// Returns whether the controller of a workload has observed the latest spec, and so creates pods from the latest
    /// template.
    pub fn is_observed(self) -> bool {
        let generation = self.0["metadata"]["generation"].as_i64().unwrap_or(0);
        generation <= self.0["status"]["observedGeneration"].as_i64().unwrap_or(-1)
    }

    /// Returns the status.
    pub fn status(self) -> Status<'a> {
        Status(&self.0["status"])
    }
}

impl<'a> Pod<'a> {
    /// Returns whether the pod is ready, although it may be terminating.
    pub fn is_ready(self) -> bool {
        self.status().holds("Ready")
    }

    /// Returns whether the pod is ready and is not being deleted.
    pub fn is_up(self) -> bool {
        self.is_ready() && !self.is_terminating()
    }

    /// Returns whether the pod has ended for good. An evicted pod remains as `Failed` until its controller removes it.
    pub fn has_ended(self) -> bool {
        matches!(self.status().phase(), Some("Failed" | "Succeeded"))
    }

    /// Returns when the pod's readiness last changed, or the epoch if it reports none.
    pub fn ready_since(self) -> Timestamp {
        self.status().since("Ready").unwrap_or_default()
    }

    /// Returns since when the pod has been unready. A pod without a machine reports no readiness.
    pub fn down_since(self) -> Timestamp {
        self.ready_since().max(self.created().unwrap_or_default())
    }

    /// Returns when the termination grace period of a terminating pod ends.
    pub fn grace_ends_at(self) -> Option<Timestamp> {
        time_of(&self.body()["metadata"]["deletionTimestamp"])
    }

    /// Returns why the pod is not ready: it cannot be scheduled, or one of its containers is waiting. The text is empty
    /// in any other case.
    pub fn why_not_ready(self) -> String {
        let unscheduled = self.status().condition("PodScheduled").filter(|scheduled| scheduled.is_false());
        let waiting = || self.init_containers().chain(self.containers()).find_map(|one| one["state"].get("waiting"));
        let Some(cause) = unscheduled.map(|unscheduled| unscheduled.0).or_else(waiting) else { return String::new() };
        Vec::from_iter(["reason", "message"].into_iter().filter_map(|field| cause[field].as_str())).join(": ")
    }

    /// Returns whether the pod's node is not running: the pod cannot be scheduled, or its containers cannot start or
    /// keep crashing. A node next to a broken sidecar still replicates and serves.
    pub fn is_stuck(self) -> bool {
        let is_running =
            self.containers().any(|one| one["name"] == names::CONTAINER && one["state"]["running"].is_object());
        !is_running && !self.why_not_ready().is_empty()
    }

    /// Returns whether the pod runs a broker.
    pub fn is_broker(self) -> bool {
        self.label(names::BROKER_ROLE) == Some("true")
    }

    /// Returns whether the pod runs a controller.
    pub fn is_controller(self) -> bool {
        self.label(names::CONTROLLER_ROLE) == Some("true")
    }

    /// Returns the machine to which the pod is assigned.
    pub fn machine(self) -> Option<&'a str> {
        self.body()["spec"]["nodeName"].as_str()
    }

    /// Returns the volumes of the pod's spec.
    pub fn volumes(self) -> impl Iterator<Item = &'a Value> {
        list(&self.body()["spec"]["volumes"])
    }

    /// Returns whether the pod has a volume of this name.
    pub fn has_volume(self, name: &str) -> bool {
        self.volumes().any(|volume| volume["name"] == name)
    }

    /// Returns the names of the claims that the pod uses.
    pub fn claims(self) -> impl Iterator<Item = &'a str> {
        self.volumes().filter_map(|volume| volume["persistentVolumeClaim"]["claimName"].as_str())
    }

    /// Returns the statuses of the pod's containers.
    pub fn containers(self) -> impl Iterator<Item = &'a Value> + Clone {
        list(&self.body()["status"]["containerStatuses"])
    }

    /// Returns the statuses of the pod's init containers.
    pub fn init_containers(self) -> impl Iterator<Item = &'a Value> + Clone {
        list(&self.body()["status"]["initContainerStatuses"])
    }
}

impl<'a> StatefulSet<'a> {
    /// Returns the number of pods that the spec asks for.
    pub fn replicas(self) -> Option<u64> {
        self.body()["spec"]["replicas"].as_u64()
    }

    /// Returns the template for new pods.
    pub fn template(self) -> Pod<'a> {
        Pod::of(&self.body()["spec"]["template"])
    }
}

impl<'a> Claim<'a> {
    /// Returns the PersistentVolume to which the claim is bound.
    pub fn volume(self) -> Option<&'a str> {
        self.body()["spec"]["volumeName"].as_str()
    }

    /// Returns whether the claim is bound to a volume.
    pub fn is_bound(self) -> bool {
        self.volume().is_some()
    }

    /// Returns the size that the claim asks for.
    pub fn request(self) -> Option<&'a str> {
        self.body()["spec"]["resources"]["requests"]["storage"].as_str()
    }

    /// Returns the size of the claim's volume.
    pub fn capacity(self) -> Option<&'a str> {
        self.body()["status"]["capacity"]["storage"].as_str()
    }
}

impl<'a> ConfigMap<'a> {
    /// Returns the text of an entry.
    pub fn entry(self, key: &str) -> Option<&'a str> {
        self.body()["data"][key].as_str()
    }

    /// Returns the name and the text of each entry.
    pub fn entries(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        texts(&self.body()["data"])
    }
}

impl<'a> Status<'a> {
    /// Views the value of a field `status`.
    pub fn of(status: &'a Value) -> Status<'a> {
        Status(status)
    }

    /// Returns all conditions.
    pub fn conditions(self) -> impl Iterator<Item = Condition<'a>> + Clone {
        list(&self.0["conditions"]).map(Condition)
    }

    /// Returns the first condition of a type, whatever its status.
    pub fn condition(self, kind: &str) -> Option<Condition<'a>> {
        self.conditions().find(|condition| condition.kind() == kind)
    }

    /// Returns whether the condition of a type is true.
    pub fn holds(self, kind: &str) -> bool {
        self.condition(kind).is_some_and(Condition::is_true)
    }

    /// Returns when the condition of a type last changed.
    pub fn since(self, kind: &str) -> Option<Timestamp> {
        self.condition(kind)?.since()
    }

    /// Returns the phase.
    pub fn phase(self) -> Option<&'a str> {
        self.0["phase"].as_str()
    }
}

impl<'a> Condition<'a> {
    /// Returns the type, such as `Ready`.
    pub fn kind(self) -> &'a str {
        self.0["type"].as_str().unwrap_or_default()
    }

    /// Returns the status: `True`, `False` or `Unknown`.
    pub fn status(self) -> &'a str {
        self.0["status"].as_str().unwrap_or_default()
    }

    /// Returns whether the status is `True`.
    pub fn is_true(self) -> bool {
        self.status() == "True"
    }

    /// Returns whether the status is `False`. A condition whose status is `Unknown` is neither true nor false.
    pub fn is_false(self) -> bool {
        self.status() == "False"
    }

    /// Returns the reason, which is empty if the condition has none.
    pub fn reason(self) -> &'a str {
        self.0["reason"].as_str().unwrap_or_default()
    }

    /// Returns the message.
    pub fn message(self) -> Option<&'a str> {
        self.0["message"].as_str()
    }

    /// Returns the time of the last change.
    pub fn since(self) -> Option<Timestamp> {
        time_of(&self.0["lastTransitionTime"])
    }

    /// Returns the condition as it was observed.
    pub fn body(self) -> &'a Value {
        self.0
    }
}

fn list(field: &Value) -> impl Iterator<Item = &Value> + Clone {
    field.as_array().into_iter().flatten()
}

fn texts(field: &Value) -> impl Iterator<Item = (&str, &str)> {
    field.as_object().into_iter().flatten().filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn fields_of_the_wrong_type_read_as_absent() {
        let metadata = json!({"uid": 7, "labels": [], "annotations": {"a": 1}, "ownerReferences": {"uid": "u"}});
        let odd = json!({"metadata": metadata, "spec": "text", "status": {"conditions": [7, {"type": "Ready"}]}});
        for body in [odd, json!(null), json!([])] {
            let pod = Pod::of(&body);
            assert_eq!((pod.uid(), pod.label("a"), pod.annotation("a"), pod.machine()), ("", None, None, None));
            assert_eq!((pod.is_ready(), pod.is_owned_by("u"), pod.down_since()), (false, false, Timestamp(0)));
            assert_eq!((pod.claims().count(), pod.why_not_ready()), (0, String::new()));
        }
    }

    #[test]
    fn a_terminating_pod_can_be_ready_but_is_not_up() {
        let ready = json!({"type": "Ready", "status": "True", "lastTransitionTime": "1970-01-01T00:00:05Z"});
        let body =
            json!({"metadata": {"deletionTimestamp": "1970-01-01T00:00:09Z"}, "status": {"conditions": [ready]}});
        let pod = Pod::of(&body);
        assert_eq!((pod.is_ready(), pod.is_up()), (true, false));
        assert_eq!((pod.ready_since(), pod.grace_ends_at()), (Timestamp(5_000), Some(Timestamp(9_000))));
    }
}
