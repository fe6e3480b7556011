//! The fields of statuses that the API server drops, because the installed definitions are Strimzi's or older ones of ours.
//!
//! A status with such a field never equals the stored one. Every pass would write it again, for each of thousands of topics.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use ottla_crds::Kind;
use serde_json::{Map, Value};
use tokio::time::Instant;

use crate::context::lock;
use crate::owner::Owner;

/// The time after which a dropped field is written again, because the definitions may have been upgraded.
const RETRY: Duration = Duration::from_secs(600);

/// When each field was last dropped.
static DROPPED: Mutex<BTreeMap<(Kind, String), Instant>> = Mutex::new(BTreeMap::new());

/// Returns whether a resource has as much of a status as the API server would store.
pub(super) fn is_stored(owner: Owner<'_>, status: &Value) -> bool {
    let (Some(stored), Some(planned)) = (owner.status.as_object(), status.as_object()) else {
        return owner.status == status;
    };
    let is_dropped =
        |field: &String| lock(&DROPPED).get(&(owner.kind, field.clone())).is_some_and(|time| time.elapsed() < RETRY);
    let is_same = |(field, value)| stored.get(field).map_or_else(|| is_dropped(field), |stored| stored == value);
    stored.keys().all(|field| planned.contains_key(field)) && planned.iter().all(is_same)
}

/// Compares a status that was sent with the JSON text of the one that the API server has stored.
pub(super) fn learn(kind: Kind, sent: &Value, stored: Option<&str>) {
    let Some(stored) = stored.and_then(|text| serde_json::from_str::<Map<String, Value>>(text).ok()) else { return };
    let mut dropped = lock(&DROPPED);
    for (field, _) in sent.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
        match stored.contains_key(field) {
            true => dropped.remove(&(kind, field.clone())),
            false => dropped.insert((kind, field.clone()), Instant::now()),
        };
    }
}
