//! Wakes a KafkaAccess when the cluster or the user that it refers to changes, using the existing watches.
//!
//! A subscription fires once and is renewed by the reconciliation that follows. That bounds the channels: they hold at most two messages
//! for each KafkaAccess.

use std::collections::BTreeMap;
use std::sync::Mutex;

use futures::channel::mpsc::UnboundedSender;
use kube::runtime::reflector::ObjectRef;
use ottla_crds::Kind;
use ottla_plan::binding::Reference;

use crate::clusters::Key;
use crate::compact::CompactAccess;
use crate::context::lock;

/// The channel to the controller that serves a KafkaAccess.
pub(crate) type Trigger = UnboundedSender<ObjectRef<CompactAccess>>;

type Subscriptions = BTreeMap<Reference, BTreeMap<Key, Trigger>>;

/// The KafkaAccess resources of all namespaces, by the resources that they refer to.
#[derive(Default)]
pub(crate) struct Dependents(Mutex<Subscriptions>);

impl Dependents {
    /// Subscribes a KafkaAccess to the next change of a resource. Call it before reading the resource, or a change may be missed.
    pub(crate) fn subscribe(&self, source: &Reference, namespace: &str, name: &str, trigger: &Trigger) {
        lock(&self.0)
            .entry(source.clone())
            .or_default()
            .insert((namespace.to_owned(), name.to_owned()), trigger.clone());
    }

    /// Wakes the subscribers of a resource.
    pub(crate) fn wake(&self, kind: Kind, namespace: &str, name: &str) {
        let source = Reference { kind, namespace: namespace.to_owned(), name: name.to_owned() };
        let subscribers = lock(&self.0).remove(&source).unwrap_or_default();
        for ((namespace, name), trigger) in subscribers {
            // Sending fails only after the controller has stopped.
            let _ = trigger.unbounded_send(ObjectRef::new(&name).within(&namespace));
        }
    }

    /// Removes the subscriptions of a deleted KafkaAccess.
    pub(crate) fn forget(&self, namespace: &str, name: &str) {
        let key = (namespace.to_owned(), name.to_owned());
        lock(&self.0).retain(|_, subscribers| {
            subscribers.remove(&key);
            !subscribers.is_empty()
        });
    }
}
