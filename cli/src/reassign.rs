//! `ottla reassign`: plans how partitions move between brokers, starts the moves, and waits for them.
//!
//! Plans use the JSON format of `kafka-reassign-partitions`, so either program can execute the other's plans.

mod file;
mod spread;
mod throttle;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ottla_client::admin::members::{PartitionName, Reassignment};
use ottla_client::{Admin, ClientError};
use ottla_vocabulary::NodeId;
use serde_json::json;

use self::throttle::Cleanup;
use crate::console::{print_error, print_line};
use crate::help::Examples;
use crate::output::{Output, Table, Unit, count, nodes, progress};
use crate::{quotas, topics};

pub(crate) const EXAMPLES: Examples = &[
    (
        "Plan two replicas of each partition, spread over three brokers",
        "ottla reassign generate --topic orders --broker-list 1,2,3 --replication-factor 2 > plan.json",
    ),
    ("Carry out the plan at a limited rate, and wait for it", "ottla reassign execute plan.json --throttle 50MiB"),
    ("Show what is moving", "ottla reassign list"),
    ("Check that the plan is complete", "ottla reassign verify plan.json"),
    ("Stop the moves of a plan", "ottla reassign cancel plan.json"),
];

/// The first and the longest pause between polls. The pause doubles each time.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));
/// The number of polls after which replicas that differ from the plan, with nothing moving, count as final. The
/// connected broker learns of a completed move slightly later than the controller.
const POLLS_MAX: usize = 8;

/// The replicas of each partition, the preferred leader first.
type Plan = BTreeMap<PartitionName, Vec<NodeId>>;

/// The subcommands of `ottla reassign`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show the partitions that are moving (the default).
    List,
    /// Print a plan that spreads topics evenly over brokers and racks, and moves few replicas.
    Generate(Generate),
    /// Start the moves of a plan, and wait until they are complete.
    Execute(Execute),
    /// Check that a plan is complete and remove its throttle. Fails if it is not complete.
    Verify(PlanFile),
    /// Stop the moves of a plan. Partitions that are still moving keep their old replicas.
    Cancel(PlanFile),
}

/// Options of `ottla reassign generate`.
#[derive(Debug, Args)]
pub(crate) struct Generate {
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

/// Options of `ottla reassign execute`.
#[derive(Debug, Args)]
pub(crate) struct Execute {
    #[command(flatten)]
    plan: PlanFile,
    /// The bytes per second that each broker may copy for the moves, such as 50MiB.
    #[arg(long, value_name = "RATE", value_parser = bytes_per_second)]
    throttle: Option<u64>,
    /// Return once the moves have started. `ottla reassign verify` then removes the throttle.
    #[arg(long)]
    no_wait: bool,
    /// Start even though other partitions are moving.
    #[arg(long)]
    additional: bool,
}

/// A plan file, given as an argument or with the option of Kafka's script.
#[derive(Debug, Args)]
pub(crate) struct PlanFile {
    /// The plan. `--reassignment-json-file FILE` works too.
    #[arg(required_unless_present = "reassignment_json_file", conflicts_with = "reassignment_json_file")]
    file: Option<PathBuf>,
    #[arg(long, hide = true)]
    reassignment_json_file: Option<PathBuf>,
}

impl PlanFile {
    fn read(&self) -> Result<Plan> {
        file::read_plan(
            self.file.as_ref().or(self.reassignment_json_file.as_ref()).expect("one of the two is required"),
        )
    }
}

fn bytes_per_second(text: &str) -> Result<u64> {
    let rate = quotas::rate(text).filter(|rate| 1.0 <= *rate);
    Ok(rate.context("expected bytes per second, such as 50000000 or 50MiB")? as u64)
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    match action.unwrap_or(Action::List) {
        Action::List => {
            let moving = admin.describe_reassignments().await?.into_iter();
            let rows = moving.map(|(name, one)| {
                json!([name.0, name.1, nodes(&one.replicas), nodes(&one.adding), nodes(&one.removing)])
            });
            output.table(&Table::new("topic partition replicas adding removing", rows), "no partition is moving");
            Ok(())
        }
        Action::Generate(options) => generate(admin, options).await,
        Action::Execute(options) => execute(admin, &options, output).await,
        Action::Verify(plan) => verify(admin, &plan.read()?, Cleanup::Remove, output).await,
        Action::Cancel(plan) => {
            let (plan, moving) = (plan.read()?, admin.reassignments().await?);
            let stopped: BTreeSet<PartitionName> = plan.keys().filter(|name| moving.contains(*name)).cloned().collect();
            ensure_accepted("cancel", admin.cancel_reassignments(&stopped).await?)?;
            throttle::clean_up(admin, &plan, Cleanup::Remove).await?;
            let sentence = format!("cancelled the moves of {}", count(stopped.len(), "partition"));
            output.done(&sentence, &json!({"cancelled": stopped.len()}));
            Ok(())
        }
    }
}

async fn generate(admin: &mut Admin, options: Generate) -> Result<()> {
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
    let plan = spread::plan(&current, &racks, options.replication_factor.map(usize::from))?;
    print_line(&file::render_plan(&plan));
    let copies = plan.iter().map(|(name, new)| new.iter().filter(|id| !current[name].contains(id)).count()).sum();
    print_error(&format!(
        "this plan copies {}; save it, and run `ottla reassign execute FILE`",
        count(copies, "replica")
    ));
    Ok(())
}

async fn execute(admin: &mut Admin, options: &Execute, output: Output) -> Result<()> {
    let plan = options.plan.read()?;
    let others = admin.reassignments().await?.iter().filter(|name| !plan.contains_key(*name)).count();
    ensure!(
        others == 0 || options.additional,
        "other partitions are moving; wait for `ottla reassign list` to be empty, or add --additional"
    );
    let current = replicas(admin, &plan).await?;
    let current = before_moves(admin, current).await?;
    let known: BTreeSet<NodeId> = admin.registered_brokers().await?.iter().map(|broker| broker.id).collect();
    if let Some(id) = plan.values().flatten().find(|id| !known.contains(id)) {
        bail!("the plan names broker {id}, which the cluster does not have");
    }
    output.remark(&format!("to undo the moves, save and execute this plan:\n{}", file::render_plan(&current)));
    let cleanup = match options.throttle {
        Some(rate) => throttle::set(admin, &current, &plan, rate).await.context("cannot set the throttle")?,
        None => Cleanup::Keep,
    };
    if let Err(error) = ensure_accepted("move", admin.reassign(&plan).await?) {
        if let Err(cause) = throttle::clean_up(admin, &plan, cleanup).await {
            print_error(&format!("cannot remove the throttle: {cause:#}"));
        }
        return Err(error);
    }
    if options.no_wait {
        let sentence = format!(
            "started the moves of {}; `ottla reassign verify FILE` checks them",
            count(plan.len(), "partition")
        );
        output.done(&sentence, &json!({"started": plan.len()}));
        return Ok(());
    }
    tokio::select! {
        done = wait(admin, &plan) => done.context("the moves go on; `ottla reassign verify FILE` checks them")?,
        _ = tokio::signal::ctrl_c() => bail!("the moves go on; `ottla reassign verify FILE` checks them, `ottla reassign cancel FILE` stops them"),
    }
    verify(admin, &plan, cleanup, output).await
}

/// Waits until no partition of the plan is moving, and shows the bytes that have been copied.
async fn wait(admin: &mut Admin, plan: &Plan) -> Result<()> {
    let bar = progress(Some(0), Unit::Bytes);
    let (mut pause, mut polls) = (PAUSES.0, 0);
    loop {
        let mut moving = admin.describe_reassignments().await?;
        moving.retain(|name, _| plan.contains_key(name));
        if moving.is_empty() {
            polls += 1;
            if polls == POLLS_MAX || replicas(admin, plan).await? == *plan {
                return Ok(());
            }
        } else if !bar.is_hidden() {
            let left = bytes_left(admin, &moving).await;
            let total = bar.length().unwrap_or(0).max(left);
            bar.set_length(total);
            bar.set_position(total - left);
            bar.set_message(format!("{} moving", count(moving.len(), "partition")));
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(PAUSES.1);
    }
}

/// Returns how many bytes remain to be copied. This is only for display, so unresponsive brokers are skipped.
async fn bytes_left(admin: &mut Admin, moving: &BTreeMap<PartitionName, Reassignment>) -> u64 {
    let mut sizes: BTreeMap<(NodeId, PartitionName), u64> = BTreeMap::new();
    for broker in moving.values().flat_map(|one| &one.replicas).collect::<BTreeSet<_>>() {
        let Ok(mut there) = admin.at_broker(*broker).await else { continue };
        let replicas = there.log_directories().await.into_iter().flatten().flat_map(|directory| directory.replicas);
        sizes.extend(replicas.map(|(name, bytes)| ((*broker, name), bytes)));
    }
    let left = moving.iter().map(|(name, one)| {
        let size = |broker: &NodeId| sizes.get(&(*broker, name.clone())).copied().unwrap_or(0);
        let whole = one.replicas.iter().map(size).max().unwrap_or(0);
        one.adding.iter().map(|broker| whole.saturating_sub(size(broker))).sum::<u64>()
    });
    left.sum()
}

async fn verify(admin: &mut Admin, plan: &Plan, cleanup: Cleanup, output: Output) -> Result<()> {
    let (moving, current) = (admin.reassignments().await?, replicas(admin, plan).await?);
    let state = |name: &PartitionName| match moving.contains(name) {
        true => "Moving",
        false if current[name] == plan[name] => "Complete",
        false => "Different",
    };
    let rows =
        plan.iter().map(|(name, planned)| json!([name.0, name.1, state(name), nodes(&current[name]), nodes(planned)]));
    output.table(&Table::new("topic partition state replicas planned", rows), "");
    ensure!(plan.keys().all(|name| !moving.contains(name)), "partitions are still moving; verify again later");
    throttle::clean_up(admin, plan, cleanup).await.context("cannot remove the throttle")?;
    ensure!(
        current == *plan,
        "some partitions have other replicas than planned; `ottla reassign execute FILE` moves them"
    );
    Ok(())
}

/// Returns the replicas that the partitions of a plan have now.
async fn replicas(admin: &mut Admin, plan: &Plan) -> Result<Plan> {
    let names: Vec<&String> = plan.keys().map(|(topic, _)| topic).collect::<BTreeSet<_>>().into_iter().collect();
    let found = topics::named(admin, &names).await?;
    let current = topics::partitions(&found).filter(|(name, _)| plan.contains_key(name));
    let current: Plan = current.map(|(name, partition)| (name, partition.replicas.clone())).collect();
    match plan.keys().find(|name| !current.contains_key(*name)) {
        Some((topic, number)) => bail!("the plan names partition {number} of topic {topic}, which does not exist"),
        None => Ok(current),
    }
}

/// Removes the replicas that are being added. A moving partition lists them with the old ones, which would inflate its
/// replication factor.
async fn before_moves(admin: &mut Admin, mut current: Plan) -> Result<Plan> {
    for (name, moving) in admin.describe_reassignments().await? {
        current.entry(name).and_modify(|replicas| replicas.retain(|id| !moving.adding.contains(id)));
    }
    Ok(current)
}

fn ensure_accepted(attempt: &str, refused: BTreeMap<PartitionName, ClientError>) -> Result<()> {
    let number = count(refused.len(), "partition");
    let Some(((topic, partition), error)) = refused.into_iter().next() else { return Ok(()) };
    Err(error).context(format!("cannot {attempt} {number} (the rest of the plan was accepted); {topic}-{partition}"))
}
