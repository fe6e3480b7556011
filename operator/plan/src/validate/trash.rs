//! Gives new clusters a day of trash. Existing and adopted ones keep erasing at once, because their owners may rely on that.
//!
//! The pools' ConfigMaps record the choice before the first pod exists. The claims have a copy, for a Kafka that is
//! recreated on them.

use ottla_config::trash::RETENTION;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};

use crate::model::{Spec, VolumeSource};
use crate::rules::Pass;

/// Annotation of a pool's ConfigMap and claims: the cluster was founded with a trash.
pub(crate) const RECORD: &str = "ottla.io/founded-with-trash";
const DAY_MS: &str = "86400000";

/// Adds the default and its record to the spec of a cluster that is new, or was founded with a trash.
pub(super) fn add_default(pass: &Pass<'_>, spec: &mut Spec) {
    if spec.release.wanted.ignores(RETENTION) || !(is_recorded(pass) || is_new(pass)) {
        return;
    }
    for pool in &mut spec.draft.pools {
        pool.templates.claim.annotations.insert(RECORD.to_owned(), "true".to_owned());
    }
    // A broker cannot see the limit of an `emptyDir`, so its trash could get the pod evicted.
    let brokers = spec.draft.pools.iter().filter(|pool| pool.is_broker);
    let has_limit = brokers
        .flat_map(|pool| &pool.storage.volumes)
        .any(|volume| matches!(volume.source, VolumeSource::Ephemeral { size_limit: Some(_) }));
    if !has_limit && !spec.draft.config.contains_key(RETENTION) {
        spec.draft.config.insert(RETENTION.to_owned(), DAY_MS.to_owned());
        // The pod templates stay those of their release, so an earlier operator restarts nothing either.
        spec.derived.insert(RETENTION.to_owned());
    }
}

fn is_recorded(pass: &Pass<'_>) -> bool {
    let kinds = [ObjectKind::ConfigMap, ObjectKind::PersistentVolumeClaim];
    let mut objects = kinds.into_iter().flat_map(|kind| pass.world.of_kind(kind)).map(|(_, body)| Meta::of(body));
    objects.any(|object| object.has_our_labels(pass.kafka.name()) && object.annotation(RECORD).is_some())
}

/// Returns whether neither Ottla nor Strimzi has ever run a node of this cluster.
fn is_new(pass: &Pass<'_>) -> bool {
    let Pass { kafka, world, .. } = *pass;
    let component = names::component(kafka.name());
    let kinds =
        [ObjectKind::PersistentVolumeClaim, ObjectKind::Pod, ObjectKind::StatefulSet, ObjectKind::StrimziPodSet];
    let mut objects = kinds.into_iter().flat_map(|kind| world.of_kind(kind)).map(|(_, body)| Meta::of(body));
    !kafka.status.has_been_ready()
        && kafka.annotation(names::ADOPT_CLAIMS).is_none()
        && objects.all(|object| object.label(names::NAME) != Some(component.as_str()))
}
