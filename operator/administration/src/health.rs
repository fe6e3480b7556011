//! Asks a broker for the health of its cluster: the quorum's leader, and the partitions that lack a leader or a replica.

use std::collections::BTreeMap;

use ottla_client::admin::members::{PartitionName, Reassignment};
use ottla_client::{Admin, ClientError, Topic};
use ottla_plan::Access;
use ottla_plan::question::{Figures, Health};
use ottla_vocabulary::NodeId;

use crate::connection::connect_for_plan;

/// Asks for the health of a cluster. It keeps its connection, because a handshake costs more than the question.
#[derive(Debug, Default)]
pub struct HealthProbe {
    connection: Option<(Access, Admin)>,
}

impl HealthProbe {
    /// Returns the health of the cluster behind `access`. After a failure, the next call connects anew.
    pub async fn ask(&mut self, access: &Access) -> Health {
        let mut admin = match self.connection.take() {
            Some((known, admin)) if known == *access => admin,
            _ => match connect_for_plan(access).await {
                Ok(admin) => admin,
                Err(_) => return Health::Unknown,
            },
        };
        let leader = match admin.quorum().await.map(|quorum| quorum.leader) {
            Ok(Some(leader)) => leader,
            // A broker holds this request until it can forward it to an active controller.
            Ok(None) | Err(ClientError::Timeout { .. }) => return Health::NoQuorumLeader,
            Err(_) => return Health::Unknown,
        };
        let Ok(figures) = figures(&mut admin, leader).await else { return Health::Unknown };
        self.connection = Some((access.clone(), admin));
        Health::Known(figures)
    }
}

async fn figures(admin: &mut Admin, leader: NodeId) -> Result<Figures, ClientError> {
    let topics = admin.topics().await?;
    let figures = count(leader, &topics, &BTreeMap::new());
    if figures.under_replicated == 0 {
        return Ok(figures);
    }
    Ok(count(leader, &topics, &admin.describe_reassignments().await?))
}

fn count(quorum_leader: NodeId, topics: &[Topic], moves: &BTreeMap<PartitionName, Reassignment>) -> Figures {
    let mut figures = Figures { quorum_leader, offline: BTreeMap::new(), under_replicated: 0 };
    for topic in topics {
        for (number, partition) in (0..).zip(&topic.partitions) {
            if partition.leader == NodeId::NONE {
                figures.offline.insert(format!("{}-{number}", topic.name), partition.replicas.clone());
            }
            let is_added =
                |id: &NodeId| moves.get(&(topic.name.clone(), number)).is_some_and(|one| one.adding.contains(id));
            if partition.replicas.iter().any(|id| !partition.in_sync.contains(id) && !is_added(id)) {
                figures.under_replicated += 1;
            }
        }
    }
    figures
}
