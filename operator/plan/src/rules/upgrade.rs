//! Spreads out the restarts after an operator upgrade. A new version or setting changes the pod templates of all
//! clusters at once, so each cluster gets its own restart time. Changes by the user are applied immediately.
//!
//! The origin of a template is recorded on the pool's ConfigMap, because a StatefulSet can be recreated at any time.

use ottla_model::{fingerprint, names};
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};

use crate::model::{Cluster, Pool};
use crate::settings::Settings;
use crate::world::World;

/// The period over which restarts are spread after an upgrade. A hundred clusters are six seconds apart on average.
const SPREAD_MS: u64 = 600_000;

/// The inputs from which a pool's pod template was rendered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Origin {
    /// The template's fingerprint.
    revision: String,
    /// Fingerprint of the operator's version and all its settings.
    operator: String,
    /// Fingerprint of the user's resources.
    asked_for: String,
    /// The time before which ready pods are not restarted for this template.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) restart_after: Option<i64>,
}

/// Returns the origin of a template, including whether its pods must wait for their turn.
pub(crate) fn origin(
    cluster: &Cluster,
    pool: &Pool,
    revision: &str,
    world: &World,
    settings: &Settings,
    now: Timestamp,
) -> Origin {
    let mut origin = Origin {
        revision: revision.to_owned(),
        // Includes all settings, so that none that affects pods can be forgotten.
        operator: fingerprint::of_text(&format!("{settings:?}")),
        asked_for: cluster.asked_for.clone(),
        restart_after: None,
    };
    let config = world.pool_config(&cluster.name, &pool.name);
    let Some(config) = config.filter(|config| config.has_our_labels(&cluster.name)) else { return origin };
    let last = config.annotation(names::ORIGIN).and_then(|text| serde_json::from_str::<Origin>(text).ok());
    let turn = || {
        let place = fingerprint::number(&cluster.owner.uid) % u128::from(SPREAD_MS);
        now.0 + i64::try_from(place).unwrap_or(0)
    };
    origin.restart_after = match last {
        Some(last) if last.revision == origin.revision => last.restart_after,
        Some(last) => (last.operator != origin.operator && last.asked_for == origin.asked_for).then(turn),
        // An earlier release did not record the origin.
        None => Some(turn()),
    };
    origin
}
