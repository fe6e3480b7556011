//! `ottla reassign generate`: has the planner spread the replicas of some topics evenly over a set of brokers. It counts
//! replicas and leaders of these topics only; `ottla balance` weighs the load of the whole cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Args;
use ottla_balance::{Broker, BrokerState, Limits, Mode, Partition, Request, World};
use ottla_client::Admin;
use ottla_vocabulary::{NodeId, PartitionIndex, TopicName, TopicPartition};

use super::{Plan, before_moves, file};
use crate::output::{count, nodes};
use crate::print::{print_error, print_line};
use crate::topics;

/// Options of `ottla reassign generate`.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The topics; may be repeated.
    #[arg(long, value_delimiter = ',', required_unless_present = "topics_to_move_json_file")]
    topic: Vec<String>,
    /// The topics, in the file format of kafka-reassign-partitions.
    #[arg(long, value_name = "FILE")]
    topics_to_move_json_file: Option<PathBuf>,
    /// The brokers that get replicas [default: all that are running].
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    broker_list: Vec<i32>,
    /// The new number of replicas [default: unchanged].
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..))]
    replication_factor: Option<u16>,
}

/// Prints the plan.
pub(super) async fn run(admin: &mut Admin, options: Options) -> Result<()> {
    let mut names = options.topic;
    names.extend(options.topics_to_move_json_file.as_deref().map(file::read_topics).transpose()?.into_iter().flatten());
    let found = topics::named(admin, &names).await?;
    let current: Plan =
        topics::partitions(&found).map(|(name, partition)| (name, partition.replicas.clone())).collect();
    let current = before_moves(admin, current).await?;
    let running = admin.registered_brokers().await?.into_iter().filter(|broker| !broker.is_fenced);
    let mut racks: BTreeMap<NodeId, Option<String>> = running.map(|broker| (broker.id, broker.rack)).collect();
    if let Some(id) = options.broker_list.iter().find(|id| !racks.contains_key(&NodeId(**id))) {
        bail!("broker {id} is not running; the running brokers are {}", nodes(&racks.into_keys().collect::<Vec<_>>()));
    }
    racks.retain(|id, _| options.broker_list.is_empty() || options.broker_list.contains(&id.0));
    let plan = spread(&current, &racks, options.replication_factor.map(usize::from))?;
    print_line(&file::render_plan(&plan));
    print_error(&format!(
        "this plan copies {}; save it, and run `ottla reassign execute FILE`",
        count(copies(&current, &plan), "replica")
    ));
    Ok(())
}

/// Returns the new replicas of each partition on the brokers of `racks`: `factor` of them, or as many as it has.
fn spread(current: &Plan, racks: &BTreeMap<NodeId, Option<String>>, factor: Option<usize>) -> Result<Plan> {
    let ids: BTreeSet<NodeId> = current.values().flatten().chain(racks.keys()).copied().collect();
    let broker = |id: NodeId| match racks.get(&id) {
        Some(rack) => Broker { rack: rack.clone(), ..Broker::new(id) },
        None => Broker { state: BrokerState::Leaving, ..Broker::new(id) },
    };
    let mut world = World { brokers: ids.into_iter().map(broker).collect(), partitions: Vec::new() };
    let limits = Limits { balanced_percent: [0; _], ..Limits::default() };
    let mut request = Request { limits, ..Request::new(Mode::Full) };
    for ((topic, number), replicas) in current {
        let topic = TopicName::new(topic)?;
        request.replication_factors.extend(factor.map(|factor| (topic.clone(), factor)));
        world.partitions.push(Partition::new(TopicPartition::new(topic, PartitionIndex(*number)), replicas, 0));
    }
    let planned = ottla_balance::plan(&world, &request)?;
    if let Some(obstacle) = planned.obstacles.first() {
        bail!("{obstacle}");
    }
    let mut plan = current.clone();
    plan.extend(
        planned.moves.into_iter().map(|one| ((one.partition.topic.to_string(), one.partition.partition.0), one.to)),
    );
    Ok(plan)
}

/// Returns the number of replicas that a plan copies.
fn copies(current: &Plan, plan: &Plan) -> usize {
    plan.iter().map(|(name, new)| new.iter().filter(|id| !current[name].contains(id)).count()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans for partitions such as `12 23`, where each digit is a broker, on brokers such as `1a 2b 3`, where a letter is a
    /// rack. Returns the numbers of replicas and of leaders of each broker, and the number of replicas to copy.
    fn check(partitions: &str, brokers: &str, factor: Option<usize>) -> (Vec<usize>, Vec<usize>, usize) {
        let id = |digit: char| NodeId(digit.to_digit(10).unwrap() as i32);
        let current =
            (0..).zip(partitions.split(' ')).map(|(n, ids)| (("t".to_owned(), n), ids.chars().map(id).collect()));
        let racks = brokers.split(' ').map(|one| (id(one.chars().next().unwrap()), one.get(1..2).map(str::to_owned)));
        let (current, racks): (Plan, BTreeMap<_, _>) = (current.collect(), racks.collect());
        let plan = spread(&current, &racks, factor).unwrap();
        let replicas = racks.keys().map(|id| plan.values().filter(|ids| ids.contains(id)).count());
        let mut leaders: Vec<usize> =
            racks.keys().map(|id| plan.values().filter(|ids| ids[0] == *id).count()).collect();
        leaders.sort_unstable();
        (replicas.collect(), leaders, copies(&current, &plan))
    }

    #[test]
    fn replicas_move_only_as_far_as_balance_and_racks_require() {
        assert_eq!(check("12 23 31", "1 2 3", None), (vec![2; 3], vec![1; 3], 0), "nothing to do");
        assert_eq!(check("12 23 31", "1 2", None), (vec![3; 2], vec![1, 2], 2), "a broker leaves");
        assert_eq!(check("1 1 1", "1 2 3", None), (vec![1; 3], vec![1; 3], 2), "brokers join");
        assert_eq!(check("12 21", "1a 2a 3b", None).0, [1, 1, 2], "each rack gets a replica");
        assert_eq!(check("12 12", "1 2", None), (vec![2; 2], vec![1; 2], 0), "leaders are spread");
        assert_eq!(check("12 21", "1 2", Some(1)), (vec![1; 2], vec![1; 2], 0));
        assert_eq!(check("123 231 312 123", "1 2 3 4", None), (vec![3; 4], vec![1; 4], 3));
    }
}
