//! Client quotas (KIP-546): limits for users, client ids and addresses.

use std::collections::BTreeMap;

use ottla_wire::alter_client_quotas_request::{AlterClientQuotasRequest, EntityData, EntryData, OpData};
use ottla_wire::{AlterClientQuotasResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse};

use super::{Admin, Effect, check};
use crate::error::ClientError;

/// The entity type of users.
pub const USER: &str = "user";
/// The entity type of client ids.
pub const CLIENT_ID: &str = "client-id";
/// The entity type of addresses.
pub const IP: &str = "ip";

/// The subject of a quota: a name for each entity type, or `None` for the default of that type.
pub type QuotaEntity = BTreeMap<String, Option<String>>;

/// New values by key, such as `producer_byte_rate`; `None` removes a quota.
pub type QuotaChanges = BTreeMap<String, Option<f64>>;

/// Returns the entity for a user across all client ids; without a name, the default user entity.
pub fn user_entity(name: Option<&str>) -> QuotaEntity {
    QuotaEntity::from([(USER.to_owned(), name.map(str::to_owned))])
}

impl Admin {
    /// Returns the quotas of all entities.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn quotas(&mut self) -> Result<BTreeMap<QuotaEntity, BTreeMap<String, f64>>, ClientError> {
        let answer = self.connection.call(&DescribeClientQuotasRequest::default()).await?;
        let response: DescribeClientQuotasResponse<'_> = answer.read()?;
        check("DescribeClientQuotas", response.error_code, response.error_message.as_deref())?;
        let entries = response.entries.iter().flatten().map(|entry| {
            let entity = entry.entity.iter().map(|one| (one.entity_type.into_owned(), one.entity_name.map(Into::into)));
            (entity.collect(), entry.values.iter().map(|one| (one.key.into_owned(), one.value)).collect())
        });
        Ok(entries.collect())
    }

    /// Changes the quotas of several entities in one request. Returns the entities whose change was rejected.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn alter_quotas(
        &mut self,
        changes: &BTreeMap<QuotaEntity, QuotaChanges>,
        effect: Effect,
    ) -> Result<BTreeMap<QuotaEntity, ClientError>, ClientError> {
        let entries = changes.iter().map(|(entity, changes)| {
            let entity = entity.iter();
            let entity = entity.map(|(kind, name)| EntityData {
                entity_type: kind.into(),
                entity_name: name.as_ref().map(Into::into),
            });
            let ops = changes.iter();
            let ops = ops.map(|(key, value)| OpData {
                key: key.into(),
                value: value.unwrap_or(0.0),
                remove: value.is_none(),
            });
            EntryData { entity: entity.collect(), ops: ops.collect() }
        });
        let request =
            AlterClientQuotasRequest { entries: entries.collect(), validate_only: effect == Effect::ValidateOnly };
        let answer = self.connection.call(&request).await?;
        let response: AlterClientQuotasResponse<'_> = answer.read()?;
        let refused = response.entries.iter().filter_map(|entry| {
            let error = check("AlterClientQuotas", entry.error_code, entry.error_message.as_deref()).err()?;
            let entity = entry.entity.iter().map(|one| (one.entity_type.into_owned(), one.entity_name.map(Into::into)));
            Some((entity.collect(), error))
        });
        Ok(refused.collect())
    }
}
