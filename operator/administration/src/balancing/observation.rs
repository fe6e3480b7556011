//! Reads the facts about a cluster. It takes eight requests and one more for each broker, however many partitions there are.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{Partition, Signals, World};
use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_plan::cruise_control::Emptied;
use ottla_vocabulary::NodeId;

use super::emptied;
use super::throttle::{self, LISTS, Owner, Present, Throttle};
use super::world::{IN_SYNC_MIN, Responses};
use crate::questions::without_trash;

/// A cluster at one moment.
#[derive(Clone, Debug, Default)]
pub struct Observation {
    /// The planner's facts. The caller adds what brokers do not know: capacities, and what is leaving or lost.
    pub world: World,
    /// The running brokers that did not describe their directories, each with the error.
    pub silent: BTreeMap<NodeId, String>,
    /// Whether some brokers are Apache Kafka's. They measure no load and do not throttle moves by themselves.
    pub has_apache_brokers: bool,
    /// The brokers and directories that new replicas avoid. Apache Kafka has no such list.
    pub(crate) emptied: Option<Emptied>,
    pub(super) throttles: Present,
}

/// Observes a cluster. A broker that does not respond is a fact, not an error.
///
/// # Errors
/// When no broker or no controller responds, or the user may not describe the cluster.
pub async fn observe(admin: &mut Admin) -> Result<Observation, ClientError> {
    admin.discover_brokers().await?;
    let brokers = admin.registered_brokers().await?;
    // A move that ends between two requests must still count as moving, or its old and new replicas together would look
    // like a higher replication factor.
    let mut moves = admin.describe_reassignments().await?;
    let topics = admin.topics().await?;
    moves.extend(admin.describe_reassignments().await?);
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let settings = admin.topic_settings(&names, &[IN_SYNC_MIN, LISTS[0], LISTS[1]]).await?;
    let rates = throttle::observe_rates(admin, Owner::Balancer).await?;

    let running: BTreeSet<NodeId> = brokers.iter().filter(|broker| !broker.is_fenced).map(|broker| broker.id).collect();
    let (mut directories, mut silent) = (BTreeMap::new(), BTreeMap::new());
    for (id, answer) in admin.log_directories_with_trash_of(&running).await {
        match answer {
            Ok(found) => drop(directories.insert(id, Vec::from_iter(found.into_iter().map(without_trash)))),
            Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => return Err(error),
            Err(error) => drop(silent.insert(id, error.to_string())),
        }
    }
    let omits_fenced = !admin.is_at_least_kafka_4().await?;
    let responses = Responses { brokers, omits_fenced, topics, moves, settings, directories };
    let (world, has_apache_brokers) = (responses.world(), responses.has_apache_brokers());
    let emptied = if has_apache_brokers { None } else { emptied::observe(admin).await? };
    Ok(Observation {
        world,
        silent,
        has_apache_brokers,
        emptied,
        throttles: Present { lists: responses.settings, rates },
    })
}

impl Observation {
    /// Returns the signals for the planner's executor that brokers can tell.
    pub fn signals(&self) -> Signals {
        Signals { silent: self.silent.keys().copied().collect(), ..Signals::default() }
    }

    /// Returns whether a throttle of the balancer is in force although nothing moves, as after a crash.
    pub fn has_leftover_throttle(&self) -> bool {
        !self.throttles.matches(Owner::Balancer, &Throttle::default())
            && !self.world.partitions.iter().any(Partition::is_moving)
    }
}
