//! The cases in which the brokers' own default for the trash, one day, does not fit a cluster.

use ottla_config::trash::RETENTION;
use ottla_model::ObjectKind;
use ottla_model::view::Meta;

use crate::model::{Spec, VolumeSource};
use crate::release::Change;
use crate::rules::Pass;

/// Annotation of a pool's ConfigMap and claims: release 1.0 founded the cluster, and configured a trash for it. It stays
/// after an upgrade, because nodes of that release would erase the trash during the roll, or on the way back.
pub(crate) const RECORD: &str = "ottla.io/founded-with-trash";
const DAY_MS: &str = "86400000";

/// Sets the retention of the trash where the brokers' default is wrong, unless the owner has set it.
pub(super) fn adjust_default(pass: &Pass<'_>, spec: &mut Spec) {
    let is_recorded = is_recorded(pass);
    if is_recorded {
        for pool in &mut spec.draft.pools {
            pool.templates.claim.annotations.insert(RECORD.to_owned(), "true".to_owned());
        }
    }
    // A broker cannot see the limit of an `emptyDir`, so its trash could get the pod evicted, with all its records.
    let brokers = spec.draft.pools.iter().filter(|pool| pool.is_broker);
    let has_limit = brokers
        .flat_map(|pool| &pool.storage.volumes)
        .any(|volume| matches!(volume.source, VolumeSource::Ephemeral { size_limit: Some(_) }));
    let retention = if has_limit && spec.release.wanted.has(Change::DefaultTrash) {
        "0"
    } else if is_recorded && !has_limit {
        DAY_MS
    } else {
        return;
    };
    if !spec.draft.config.contains_key(RETENTION) {
        spec.draft.config.insert(RETENTION.to_owned(), retention.to_owned());
        spec.derived.insert(RETENTION.to_owned());
    }
}

fn is_recorded(pass: &Pass<'_>) -> bool {
    let kinds = [ObjectKind::ConfigMap, ObjectKind::PersistentVolumeClaim];
    let mut objects = kinds.into_iter().flat_map(|kind| pass.world.of_kind(kind)).map(|(_, body)| Meta::of(body));
    objects.any(|object| object.has_our_labels(pass.kafka.name()) && object.annotation(RECORD).is_some())
}
