//! The StatefulSet of a pool. It creates pods but never restarts them.

use k8s_openapi::api::apps::v1::{
    StatefulSet, StatefulSetOrdinals, StatefulSetPersistentVolumeClaimRetentionPolicy, StatefulSetSpec,
    StatefulSetUpdateStrategy,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use super::{claim, config_map, metadata, pod};
use crate::model::{Cluster, Pool};
use crate::parts;
use crate::rules::upgrade::origin::{self, Origin};
use crate::rules::{detached, reconfigure};
use crate::settings::Settings;
use crate::world::World;

/// Renders the StatefulSet of a pool. Also returns the origin of its pod template.
pub(crate) fn render(
    cluster: &Cluster,
    pool: &Pool,
    carried: &Keys,
    world: &World,
    settings: &Settings,
    now: Timestamp,
) -> (Object, Origin) {
    let labels = names::keys([(names::POOL_NAME, &pool.name)]);
    let mut template = pool.templates.stateful_set.clone();
    template.labels = pool.inherited_labels.clone();
    template.labels.extend(pool.templates.stateful_set.labels.clone());
    template.annotations.insert(names::STORAGE.to_owned(), pool.storage.to_value().to_string());
    let (attached, others) = detached::split(pool, pool.started);
    template.annotations.extend((!others.is_empty()).then(|| (detached::ORDINALS.to_owned(), detached::text(others))));
    if !pool.templates.templated_volumes.is_empty() {
        template.annotations.insert(names::NODE_IDS.to_owned(), config_map::node_ids(pool));
    }
    let first = attached.first().copied().or(pool.nodes.first());
    let made = Pool { storage: pool.storage_now.clone(), ..pool.clone() };
    let claims = claim::templates(cluster, &made);
    // Claims with `deleteClaim` are deleted through their own owner reference.
    let retention = "Retain".to_owned();
    let spec = StatefulSetSpec {
        service_name: Some(names::brokers_service(&cluster.name)),
        replicas: Some(i32::try_from(attached.len()).unwrap_or(i32::MAX)),
        ordinals: Some(StatefulSetOrdinals { start: Some(first.map_or(0, |node| node.ordinal)) }),
        // Nodes need each other to become ready, so none may wait for another.
        pod_management_policy: Some("Parallel".to_owned()),
        // Only the plan restarts a node.
        update_strategy: Some(StatefulSetUpdateStrategy { type_: Some("OnDelete".to_owned()), rolling_update: None }),
        selector: selector(cluster, pool, world),
        persistent_volume_claim_retention_policy: Some(StatefulSetPersistentVolumeClaimRetentionPolicy {
            when_deleted: Some(retention.clone()),
            when_scaled: Some(retention),
        }),
        template: pod::template(cluster, &made, settings),
        volume_claim_templates: Some(claims).filter(|claims| !claims.is_empty()),
        ..StatefulSetSpec::default()
    };
    let set = StatefulSet {
        metadata: metadata(cluster, &names::pool(&cluster.name, &pool.name), &labels, &template),
        spec: Some(spec),
        status: None,
    };
    let mut object = Object::new(ObjectKind::StatefulSet, &set);
    let fingerprint = pod::fingerprint(cluster, pool, &object.body["spec"]["template"], settings);
    let origin = origin::decide(cluster, &made, &object.body["spec"]["template"], &fingerprint, world, settings, now);
    let of_pods = &mut object.body["spec"]["template"]["metadata"]["annotations"];
    of_pods[names::REVISION] = Value::String(origin.revision.clone());
    carried.iter().for_each(|(key, value)| of_pods[key] = value.as_str().into());
    // Not part of the revision, because these settings change without a restart.
    of_pods[names::STARTED_WITH] = reconfigure::text(&reconfigure::changeable(cluster)).into();
    if let Some(after) = origin.restart_after {
        object.body["metadata"]["annotations"][names::RESTART_AFTER] = after.to_string().into();
    }
    parts::mark_fixed(&mut object);
    (object, origin)
}

/// Returns the selector. It excludes detached pods, which the controller would delete as being out of its range.
fn selector(cluster: &Cluster, pool: &Pool, world: &World) -> LabelSelector {
    let (key, operator) = (detached::LABEL.to_owned(), "DoesNotExist".to_owned());
    let is_attached = LabelSelectorRequirement { key, operator, values: None };
    let observed = world.stateful_set(&names::pool(&cluster.name, &pool.name));
    LabelSelector {
        match_labels: Some(names::pool_selector(&cluster.name, &pool.name)),
        match_expressions: detached::must_exclude(pool, observed).then(|| vec![is_attached]),
    }
}
