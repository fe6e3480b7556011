//! Client quotas to and from records. The crate `quotas` knows what they mean.

use ottla_quotas::{Entity, Quotas};
use ottla_wire::ClientQuotaRecord;
use ottla_wire::client_quota_record::EntityData;

pub(crate) fn replay_quota(quotas: &mut Quotas, record: &ClientQuotaRecord<'_>) {
    quotas.set(entity_of(record), &record.key, (!record.remove).then_some(record.value));
}

pub(crate) fn entity_of(record: &ClientQuotaRecord<'_>) -> Entity {
    record.entity.iter().map(|part| (part.entity_type, part.entity_name)).collect()
}

/// Returns the record that sets a value, or removes it.
pub(crate) fn quota_record(entity: &Entity, key: &str, value: Option<f64>) -> ClientQuotaRecord<'static> {
    let parts = entity.parts().map(|(entity_type, name)| EntityData {
        entity_type: entity_type.to_owned().into(),
        entity_name: name.map(|name| name.to_owned().into()),
    });
    ClientQuotaRecord {
        entity: parts.collect(),
        key: key.to_owned().into(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
    }
}

/// Returns the records of a snapshot.
pub(crate) fn quota_records(quotas: &Quotas) -> impl Iterator<Item = ClientQuotaRecord<'static>> {
    quotas.iter().flat_map(|(entity, values)| values.iter().map(|(key, value)| quota_record(entity, key, Some(*value))))
}
