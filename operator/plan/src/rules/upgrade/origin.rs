//! Spreads out the restarts after an operator upgrade. A new version or setting changes the pod templates of all
//! clusters at once, so each cluster gets its own restart time. Changes by the user are applied immediately.
//!
//! The pods of a held cluster are not restarted at all. Their template is normally unchanged, but it can differ in the
//! operator's proxies, or in a value that was read back after a webhook had changed it. It then keeps its revision.
//!
//! The origin of a template is recorded on the pool's ConfigMap, because a StatefulSet can be recreated at any time.

use std::collections::BTreeMap;

use ottla_model::view::Pod;
use ottla_model::{fingerprint, names};
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::model::{Cluster, Pool};
use crate::release::Release;
use crate::render::{self, Changes};
use crate::settings::Settings;
use crate::world::World;

/// The period over which restarts are spread after an upgrade. A hundred clusters are six seconds apart on average.
const SPREAD_MS: u64 = 600_000;

/// The inputs from which a pool's pod template was rendered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Origin {
    /// The revision by which pods are compared with the template.
    pub(crate) revision: String,
    /// The template's fingerprint, if it is not the revision.
    #[serde(skip_serializing_if = "Option::is_none")]
    rendered: Option<String>,
    /// The template's release.
    release: Release,
    /// Fingerprint of the operator's version and all its settings.
    operator: String,
    /// Fingerprint of the user's resources.
    asked_for: String,
    /// The time before which ready pods are not restarted for this template.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) restart_after: Option<i64>,
    /// The changes since each earlier revision that pods had when this one was written. The same write replaces the
    /// configuration that they could be derived from.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    since: BTreeMap<String, Changes>,
}

impl Origin {
    /// Returns the changes between a pod's template and this one, as far as they are known.
    pub(crate) fn missed_by(&self, pod: Pod<'_>) -> Changes {
        pod.annotation(names::REVISION).and_then(|revision| self.since.get(revision)).cloned().unwrap_or_default()
    }
}

/// Returns the origin of a template, including whether its pods must wait for their turn.
pub(crate) fn decide(
    cluster: &Cluster,
    pool: &Pool,
    template: &Value,
    rendered: &str,
    world: &World,
    settings: &Settings,
    now: Timestamp,
) -> Origin {
    let mut origin = Origin {
        revision: rendered.to_owned(),
        rendered: None,
        release: cluster.release.wanted.clone(),
        // Includes all settings, so that none that affects pods can be forgotten.
        operator: fingerprint::of_text(&format!("{settings:?}")),
        asked_for: cluster.asked_for.clone(),
        restart_after: None,
        since: BTreeMap::new(),
    };
    let Some(last) = recorded(&cluster.name, pool, world) else { return origin };
    let turn = || {
        let place = fingerprint::number(&cluster.owner.uid) % u128::from(SPREAD_MS);
        now.0 + i64::try_from(place).unwrap_or(0)
    };
    let is_same_template = last.rendered.as_ref().unwrap_or(&last.revision) == rendered;
    let is_by_operator = last.operator != origin.operator && last.asked_for == origin.asked_for;
    let is_held = cluster.release.is_held && last.release == origin.release;
    if is_held && (is_same_template || is_by_operator) && last.revision != rendered {
        origin.rendered = Some(std::mem::replace(&mut origin.revision, last.revision.clone()));
    }
    origin.restart_after = match is_same_template && last.revision == origin.revision {
        true => last.restart_after,
        false => is_by_operator.then(turn),
    };
    origin.since = last.since;
    if last.revision != origin.revision {
        let is_in_use = |revision: &str| world.pods().any(|(_, pod)| pod.annotation(names::REVISION) == Some(revision));
        origin.since.retain(|revision, _| *revision != origin.revision && is_in_use(revision));
        origin.since.insert(last.revision, Changes::default());
        let latest = render::changes(cluster, pool, template, world);
        for changes in origin.since.values_mut() {
            changes.keys.extend(latest.keys.iter().cloned());
            changes.fields.extend(latest.fields.iter().cloned());
        }
    }
    origin
}

/// Returns the changes that a pod has missed, as far as they are known.
pub(crate) fn missed_by(pod: Pod<'_>, cluster: &str, pool: &Pool, world: &World) -> Changes {
    recorded(cluster, pool, world).map(|origin| origin.missed_by(pod)).unwrap_or_default()
}

fn recorded(cluster: &str, pool: &Pool, world: &World) -> Option<Origin> {
    let config = world.pool_config(cluster, &pool.name).filter(|config| config.has_our_labels(cluster))?;
    serde_json::from_str(config.annotation(names::ORIGIN)?).ok()
}
