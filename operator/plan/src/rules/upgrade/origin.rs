//! Spreads out the restarts after an operator upgrade. A new version or setting changes the pod templates of all
//! clusters at once, so each cluster gets its own restart time. Changes by the user are applied immediately.
//!
//! The pods of a held cluster are not restarted at all. Their template is normally unchanged, but it can differ in the
//! operator's proxies, or in a value that was read back after a webhook had changed it. It then keeps its revision.
//!
//! The origin of a template is recorded on the pool's ConfigMap, because a StatefulSet can be recreated at any time.

use ottla_model::{fingerprint, names};
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};

use crate::model::{Cluster, Pool};
use crate::release::Release;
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
}

/// Returns the origin of a template, including whether its pods must wait for their turn.
pub(crate) fn decide(
    cluster: &Cluster,
    pool: &Pool,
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
    };
    let config = world.pool_config(&cluster.name, &pool.name);
    let Some(config) = config.filter(|config| config.has_our_labels(&cluster.name)) else { return origin };
    let last = config.annotation(names::ORIGIN).and_then(|text| serde_json::from_str::<Origin>(text).ok());
    let Some(last) = last else { return origin };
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
    origin
}
