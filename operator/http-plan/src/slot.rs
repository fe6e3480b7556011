//! Gives each configuration of the servers its own ConfigMap and Secret, so that an old server can restart while new ones
//! fail.
//!
//! The pairs are numbered slots. Slot 0 has the plain names, and holds a copy of the current configuration whenever no old
//! server uses it. A process on a machine has its own files, so there is only slot 0 there.

use ottla_connect_plan::names::Names;
use ottla_connect_plan::references::{self, Entries};
use ottla_connect_plan::roll;
use ottla_model::view::{Meta, Pod};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_plan::World;
use ottla_plan::question::Inquiry;
use serde_json::Value;

/// One pair of a ConfigMap and a Secret.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Slot(usize);

impl Slot {
    /// Returns the slot that already has the configuration with this fingerprint, or else the first that no pod uses.
    pub(crate) fn choose(names: Names<'_>, fingerprint: &str, world: &World) -> Slot {
        if world.platform.machine().is_some() {
            return Slot::default();
        }
        let mut known = template(names, world).into_iter().chain(pods(names, world));
        if let Some(same) = known.find(|pod| Meta::of(pod).annotation(names::CONFIGURATION_HASH) == Some(fingerprint)) {
            return Slot::of_pod(names, same);
        }
        let mut slot = Slot::default();
        while slot.is_used(names, world) {
            slot.0 += 1;
        }
        slot
    }

    /// Returns the slot that a pod or a pod template mounts.
    pub(crate) fn of_pod(names: Names<'_>, pod: &Value) -> Slot {
        let mut volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
        volumes.find_map(|volume| Slot::of_config(names, volume["configMap"]["name"].as_str()?)).unwrap_or_default()
    }

    /// Returns the slot of a ConfigMap, if it has the name of one.
    pub(crate) fn of_config(names: Names<'_>, name: &str) -> Option<Slot> {
        match name.strip_prefix(&names.config())? {
            "" => Some(Slot::default()),
            rest => rest.strip_prefix('-')?.parse().ok().map(Slot),
        }
    }

    /// Returns whether a pod mounts the slot. During an adoption, Strimzi's pods mount slot 0.
    pub(crate) fn is_used(self, names: Names<'_>, world: &World) -> bool {
        let theirs = world.pods().filter(|(_, pod)| names.has_strimzis_labels(pod.body()) && !pod.has_ended());
        pods(names, world).chain(theirs.map(|(_, pod)| pod.body())).any(|pod| Slot::of_pod(names, pod) == self)
    }

    pub(crate) fn config(self, names: Names<'_>) -> ObjectKey {
        ObjectKind::ConfigMap.named(self.name(&names.config()))
    }

    pub(crate) fn secret(self, names: Names<'_>) -> ObjectKey {
        ObjectKind::Secret.named(self.name(&names.credentials()))
    }

    /// Makes a pod spec mount this slot in place of slot 0.
    pub(crate) fn mount(self, names: Names<'_>, spec: &mut Value) {
        for volume in spec["volumes"].as_array_mut().into_iter().flatten() {
            for (field, plain) in [("/configMap/name", names.config()), ("/secret/secretName", names.credentials())] {
                if let Some(name) = volume.pointer_mut(field).filter(|name| name.as_str() == Some(&plain)) {
                    *name = self.name(&plain).into();
                }
            }
        }
    }

    /// Takes the objects that pods refer to, rendered for slot 0. Returns those to write if this slot is the current one.
    pub(crate) fn fill(self, names: Names<'_>, inputs: Vec<Object>, world: &World) -> Vec<Object> {
        if self == Slot::default() {
            return inputs;
        }
        let (pair, mut objects): (Vec<_>, Vec<_>) = inputs
            .into_iter()
            .partition(|object| matches!(object.key.kind, ObjectKind::ConfigMap | ObjectKind::Secret));
        for mut object in pair.iter().cloned() {
            object.key.name = self.name(&object.key.name);
            object.body["metadata"]["name"] = object.key.name.as_str().into();
            objects.push(object);
        }
        if !Slot::default().is_used(names, world) {
            objects.extend(pair);
        }
        objects
    }

    fn name(self, plain: &str) -> String {
        if self.0 == 0 { plain.to_owned() } else { format!("{plain}-{}", self.0) }
    }
}

/// Returns the pod template of the Deployment.
pub(crate) fn template<'a>(names: Names<'_>, world: &'a World) -> Option<&'a Value> {
    world.named(ObjectKind::Deployment, &names.component()).map(|deployment| &deployment["spec"]["template"])
}

/// Returns the stored credentials of the Deployment's slot, and then those of slot 0.
pub(crate) fn credentials<'a>(names: Names<'a>, inquiry: &'a Inquiry<'_>) -> impl Iterator<Item = Entries> {
    inquiry.object(&ObjectKind::Deployment.named(names.component()));
    let current = template(names, inquiry.world).map(|template| Slot::of_pod(names, template));
    current.into_iter().chain([Slot::default()]).map(move |slot| references::stored(slot.secret(names).name, inquiry))
}

/// Returns the pods that have not ended.
pub(crate) fn pods<'a>(names: Names<'_>, world: &'a World) -> impl Iterator<Item = &'a Value> + use<'a> {
    roll::pods(names, world).into_iter().map(|(_, pod)| pod).filter(|pod| !Pod::of(pod).has_ended())
}
