//! AlterClientQuotas: each entity's quotas change together or not at all, independently of the other entities.

use std::collections::BTreeMap;

use ottla_quotas::Entity;
use ottla_wire::ErrorCode;

use super::memory::Estimates;
use super::{Context, Decision, Record, Refusal};
use crate::image::quotas::quota_record;

/// The requested changes for one entity.
#[derive(Clone, Debug)]
pub struct Alteration {
    /// The entity whose quotas change.
    pub entity: Entity,
    /// Keys with their new values; `None` removes one.
    pub changes: Vec<(String, Option<f64>)>,
}

/// The result for each entity that a request names.
pub type Results = BTreeMap<Entity, Result<(), Refusal>>;

/// Sets and removes quotas, or with `validate_only` only checks the changes. As in Kafka, an entity that is named twice is reported as
/// refused although its first alteration takes effect.
pub fn decide_alter_quotas(context: Context<'_>, alterations: &[Alteration], validate_only: bool) -> Decision<Results> {
    let (mut records, mut results) = (Vec::new(), Results::new());
    let mut estimates = Estimates::new(context);
    for Alteration { entity, changes } in alterations {
        let by_key: BTreeMap<&str, Option<f64>> = changes.iter().map(|(key, value)| (key.as_str(), *value)).collect();
        let altered = if results.contains_key(entity) || by_key.len() < changes.len() {
            Err(format!("Ignoring duplicate entity {entity}"))
        } else {
            alter(context, entity, by_key)
        };
        let altered = altered.map_err(|message| Refusal::new(ErrorCode::InvalidRequest, message));
        let result = altered.and_then(|made| estimates.add_settings(&made).map(|()| records.extend(made)));
        results.insert(entity.clone(), result);
    }
    if validate_only {
        records.clear();
    }
    Decision::new(records, results)
}

fn alter(context: Context<'_>, entity: &Entity, changes: BTreeMap<&str, Option<f64>>) -> Result<Vec<Record>, String> {
    entity.check()?;
    let mut records = Vec::new();
    for (key, value) in changes {
        if let Some(value) = value {
            entity.check_quota(key, value)?;
        }
        if context.image.quotas.get(entity, key) != value {
            records.push(quota_record(entity, key, value).into());
        }
    }
    Ok(records)
}
