//! Reads and writes the brokers' list of the places that new replicas avoid. `ottla-balancing` decides what it lists.

use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ClientError, ConfigChange, Effect};
use ottla_plan::cruise_control::{EMPTIED_LOG_DIRS, Emptied};

/// Returns the list that is set for all brokers, or `None` if the broker is too old to know the key and hides its value.
pub(super) async fn observe(admin: &mut Admin) -> Result<Option<Emptied>, ClientError> {
    let entry = admin.config(ResourceType::Broker, "").await?.remove(EMPTIED_LOG_DIRS);
    let Some(entry) = entry else { return Ok(Some(Emptied::default())) };
    Ok(entry.value.map(|value| Emptied::parse(&value).unwrap_or_default()))
}

/// Replaces the list.
pub(crate) async fn set(admin: &mut Admin, wanted: &Emptied) -> Result<(), ClientError> {
    let change = if wanted.0.is_empty() { ConfigChange::Delete } else { ConfigChange::Set(wanted.to_string()) };
    admin.alter_config((ResourceType::Broker, ""), &[(EMPTIED_LOG_DIRS.to_owned(), change)].into(), Effect::Apply).await
}
