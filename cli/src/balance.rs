//! `ottla balance`: shows how evenly a cluster is loaded and what would improve it, and carries that out on approval.
//!
//! This file turns the options into a request for the planner. `proposal` prints the plan, and `job` runs the same executor
//! as the operator does for a KafkaRebalance.

mod job;
mod proposal;

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ottla_administration::balancing;
use ottla_balance::{Goal, Mode, Request, World};
use ottla_client::Admin;
use ottla_plan::settings::KeyPattern;
use ottla_vocabulary::{NodeId, TopicName};

use self::proposal::Proposal;
use crate::help::Examples;
use crate::output::{Output, cell, nodes};
use crate::print::print_line;
use crate::{Administration, confirm, values};

pub(crate) const EXAMPLES: Examples = &[
    ("Show the load of each broker, and the moves that would even it out", "ottla balance --dry-run"),
    (
        "Carry them out at a limited rate, and leave some topics alone",
        "ottla balance --throttle 50MiB --excluded-topics '__.*' --yes",
    ),
    (
        "Count only replicas and leaders",
        "ottla balance full --goals ReplicaDistributionGoal,LeaderReplicaDistributionGoal",
    ),
    ("Fill a new broker", "ottla balance add-brokers 3"),
    ("Empty a broker before it is removed", "ottla balance remove-brokers 3"),
    ("Even out the disks of each broker", "ottla balance disks"),
    ("Even out the leaders, which copies no data", "ottla balance leaders --yes"),
];

/// The command line of `ottla balance`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    administration: Administration<Action>,
}

/// The subcommands of `ottla balance`.
#[derive(Debug, Subcommand)]
enum Action {
    /// Even out disk usage, traffic, replicas and leaders, and repair racks (the default).
    Full,
    /// Move replicas to these brokers only, until they have their share.
    AddBrokers(Brokers),
    /// Move all replicas off these brokers, which may be down.
    RemoveBrokers(Brokers),
    /// Even out the log directories within each broker.
    Disks,
    /// Move all replicas off these log directories, to the other directories of their brokers.
    #[command(after_help = "Examples:\n  ottla balance remove-disks 1:/var/lib/kafka/data-2")]
    RemoveDisks {
        /// The directories, as `ottla log-dirs` shows them.
        #[arg(value_name = "BROKER:PATH", required = true, value_parser = directory)]
        directories: Vec<(NodeId, String)>,
    },
    /// Even out the leaders, without copying data.
    Leaders,
}

#[derive(Debug, Args)]
struct Brokers {
    /// The ids of the brokers.
    #[arg(value_name = "ID,…", required = true, value_delimiter = ',')]
    ids: Vec<i32>,
}

#[derive(Debug, Args)]
struct Options {
    /// Carry out the proposal without asking.
    #[arg(long, short, global = true)]
    yes: bool,
    /// Only show the proposal. This is the default without a terminal.
    #[arg(long, global = true)]
    dry_run: bool,
    /// What to even out, by Cruise Control's goal names [default: all].
    #[arg(long, global = true, value_name = "GOAL,…", value_delimiter = ',', value_parser = goal)]
    goals: Vec<Goal>,
    /// The topics that stay where they are. The expression must match a whole name.
    #[arg(long, global = true, value_name = "REGEX", value_parser = KeyPattern::new)]
    excluded_topics: Option<KeyPattern>,
    /// The most bytes per second that each broker copies, such as 50MiB [default: Ottla's brokers adapt the rate].
    #[arg(long, global = true, value_name = "RATE", value_parser = values::bytes_per_second)]
    throttle: Option<u64>,
    /// The most moves into or out of one broker at a time [default: 5, or 2 between its directories].
    #[arg(long, global = true, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..))]
    concurrent_moves: Option<u16>,
    /// List all findings and moves, not only the first.
    #[arg(long, short, global = true)]
    verbose: bool,
}

/// Runs the command.
pub(crate) fn run(state: &Path, Arguments { options, administration }: Arguments) -> Result<()> {
    let request = options.request(administration.action.as_ref())?;
    administration.run(state, async move |admin, _, output| balance(admin, request, &options, output).await)
}

async fn balance(admin: &mut Admin, mut request: Request, options: &Options, output: Output) -> Result<()> {
    let observation = balancing::observe(admin).await.context("cannot observe the cluster")?;
    check_brokers(&request.mode, &observation.world)?;
    request.excluded_topics = options.excluded(&observation.world);
    let proposal = Proposal::new(&observation, &request, options)?;
    if !output.is_json() {
        proposal.print(options.verbose);
    }
    let has_work = !proposal.plan.moves.is_empty() || observation.has_leftover_throttle();
    let is_approved =
        options.yes || (has_work && !options.dry_run && confirm::is_approved("\nCarry out this proposal?", output)?);
    let mut document = proposal.json();
    let mut ended = Ok(());
    if is_approved {
        request.bytes_max = Some(proposal.plan.report.budget());
        let outcome = job::run(admin, request, options).await?;
        if has_work && !output.is_json() {
            print_line(&outcome.text());
        }
        (document["result"], ended) = (outcome.json(), outcome.check());
    } else if has_work {
        output.remark("nothing was changed; add --yes to carry out the proposal");
    }
    if output.is_json() {
        print_line(&format!("{document:#}"));
    }
    ended
}

impl Options {
    /// Returns the request for the planner, without its excluded topics. Rejects options that would have no effect.
    fn request(&self, action: Option<&Action>) -> Result<Request> {
        let ids = |brokers: &Brokers| brokers.ids.iter().copied().map(NodeId).collect();
        let mode = match action {
            None | Some(Action::Full) => Mode::Full,
            Some(Action::AddBrokers(brokers)) => Mode::AddBrokers(ids(brokers)),
            Some(Action::RemoveBrokers(brokers)) => Mode::RemoveBrokers(ids(brokers)),
            Some(Action::Disks) => Mode::Disks,
            Some(Action::RemoveDisks { directories }) => Mode::RemoveDisks(directories.iter().cloned().collect()),
            Some(Action::Leaders) => Mode::Leaders,
        };
        // Not left to clap, which overlooks a conflict between an option before the subcommand and one after it.
        ensure!(!(self.yes && self.dry_run), "--yes and --dry-run contradict each other; leave one out");
        ensure!(
            self.goals.is_empty() || matches!(mode, Mode::Full | Mode::AddBrokers(_) | Mode::Leaders),
            "--goals: applies only to full, add-brokers and leaders; leave it out"
        );
        ensure!(
            self.excluded_topics.is_none() || !matches!(mode, Mode::RemoveBrokers(_) | Mode::RemoveDisks(_)),
            "--excluded-topics: does not apply when brokers or disks are emptied, because every replica must leave; leave it out"
        );
        ensure!(
            (self.throttle.is_none() && self.concurrent_moves.is_none()) || mode != Mode::Leaders,
            "--throttle and --concurrent-moves: do not apply to leaders, because no data is copied; leave them out"
        );
        let mut request = Request::new(mode);
        if !self.goals.is_empty() {
            request.goals = self.goals.iter().copied().collect();
        }
        if let Some(count) = self.concurrent_moves {
            (request.limits.moves_per_broker, request.limits.directory_moves_per_broker) = (count.into(), count.into());
        }
        Ok(request)
    }

    fn excluded(&self, world: &World) -> BTreeSet<TopicName> {
        let Some(pattern) = &self.excluded_topics else { return BTreeSet::new() };
        let topics: BTreeSet<&TopicName> = world.partitions.iter().map(|partition| &partition.name.topic).collect();
        topics.into_iter().filter(|topic| pattern.matches(topic.as_str())).cloned().collect()
    }
}

/// Rejects a broker to empty that the cluster has never heard of. For the planner it is empty already, but here it is a typo.
fn check_brokers(mode: &Mode, world: &World) -> Result<()> {
    let Mode::RemoveBrokers(ids) = mode else { return Ok(()) };
    let holders = world.partitions.iter().flat_map(|partition| &partition.replicas).map(|replica| replica.broker);
    let known: BTreeSet<NodeId> = world.brokers.iter().map(|broker| broker.id).chain(holders).collect();
    if let Some(id) = ids.difference(&known).next() {
        bail!("there is no broker {id}; the brokers are {}", cell(&nodes(&Vec::from_iter(known.iter().copied()))));
    }
    Ok(())
}

fn goal(name: &str) -> Result<Goal> {
    let goal = Goal::parse(name)?;
    ensure!(goal.is_supported(), "{goal} is not supported; leave it out");
    Ok(goal)
}

fn directory(text: &str) -> Result<(NodeId, String)> {
    let parsed = text.split_once(':').and_then(|(id, path)| Some((NodeId(id.parse().ok()?), path)));
    let (id, path) = parsed.context("expected a broker and a path, such as 1:/var/lib/kafka/data-2")?;
    Ok((id, path.trim_end_matches('/').to_owned()))
}
