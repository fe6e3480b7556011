//! Finds the replication factor for the topics of mirrors and workers. Apache Kafka's default is one replica, however many
//! brokers it has.

use ottla_client::{Admin, ClientError, NodeId};
use ottla_mirroring::topics::decide_replicas;

use crate::rights::settled;

const DEFAULT: &str = "default.replication.factor";

/// Returns the replication factor with which to create a topic; `None` for the brokers' default.
///
/// # Errors
/// If the brokers cannot be listed.
pub async fn replication_factor(admin: &mut Admin, configured: Option<i16>) -> Result<Option<i16>, ClientError> {
    if configured.is_some() {
        return Ok(configured);
    }
    let running = Box::pin(admin.discover_brokers()).await?;
    // Since Kafka 4, a broker that is restarting counts too.
    let registered = settled(Box::pin(admin.registered_brokers()).await)?.map_or(0, |brokers| brokers.len());
    let brokers = registered.max(running.len());
    match running.first() {
        Some(id) if 1 < brokers => Ok(decide_replicas(brokers, Box::pin(read_default(admin, *id)).await)),
        _ => Ok(None),
    }
}

/// Returns a broker's default, which it tells only with DescribeConfigs on the cluster.
async fn read_default(admin: &mut Admin, id: NodeId) -> Option<usize> {
    let mut settings = admin.at_broker(id).await.ok()?.broker_config(id, [DEFAULT]).await.ok()?;
    settings.remove(DEFAULT)?.value?.parse().ok()
}
