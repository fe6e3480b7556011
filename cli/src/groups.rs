//! `ottla groups`: lists and deletes consumer groups, and shows their members and their lag.

pub(crate) mod reset;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ottla_client::admin::groups::{Group, GroupMember};
use ottla_client::admin::members::PartitionName;
use ottla_client::{Admin, Edge, OffsetQuery};
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::help::Examples;
use crate::output::{Output, Table, cell, count};
use crate::topics;

pub(crate) const EXAMPLES: Examples = &[
    ("List all groups", "ottla groups list"),
    ("Show how far a group is behind", "ottla groups describe billing"),
    (
        "Preview a reset to a point in time",
        "ottla groups reset-offsets billing --all-topics --to-datetime 2026-03-01T14:30:00",
    ),
    ("Read the last hour again", "ottla groups reset-offsets billing --topic orders --by-duration 1h --execute"),
    ("Skip one record in partition 2", "ottla groups reset-offsets billing --topic orders:2 --shift-by 1 --execute"),
    ("Forget the offsets of one topic", "ottla groups delete-offsets audit --topic orders"),
    ("Delete a group", "ottla groups delete billing"),
];

/// The subcommands of `ottla groups`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// List the groups (the default).
    #[command(alias = "ls")]
    List {
        /// Only groups in one of these states, such as Stable or Empty.
        #[arg(long, value_delimiter = ',', num_args = 0..=1)]
        state: Vec<String>,
    },
    /// Show the offsets and the lag of groups, or their members.
    Describe(Describe),
    /// Move the offsets of a group that has no members. Shows a preview, and asks on a terminal.
    #[command(visible_alias = "reset")]
    ResetOffsets(reset::Reset),
    /// Delete a group's offsets for a topic.
    #[command(alias = "offset-delete")]
    DeleteOffsets {
        #[command(flatten)]
        group: OneGroup,
        /// The topic, or some of its partitions as `orders:0,2`; may be repeated.
        #[arg(long, short, required = true)]
        topic: Vec<String>,
    },
    /// Delete a group that has no members, with its offsets.
    #[command(alias = "rm")]
    Delete(OneGroup),
}

/// One group, given as an argument or with the option of Kafka's scripts.
#[derive(Debug, Args)]
pub(crate) struct OneGroup {
    /// The group. `--group GROUP` works too.
    #[arg(value_name = "GROUP", required_unless_present = "group", conflicts_with = "group")]
    name: Option<String>,
    #[arg(long, short, hide = true)]
    group: Option<String>,
}

impl OneGroup {
    pub(crate) fn name(&self) -> &str {
        self.name.as_deref().or(self.group.as_deref()).expect("one of the two is required")
    }
}

/// Options of `ottla groups describe`.
#[derive(Debug, Args)]
pub(crate) struct Describe {
    /// The groups. `--group GROUP` works too.
    #[arg(value_name = "GROUP", required_unless_present_any = ["group", "all_groups"])]
    names: Vec<String>,
    #[arg(long, short, hide = true)]
    group: Vec<String>,
    /// All consumer groups.
    #[arg(long, conflicts_with_all = ["names", "group"])]
    all_groups: bool,
    /// Show the offsets and the lag (the default).
    #[arg(long, conflicts_with_all = ["members", "state"])]
    offsets: bool,
    /// Show the members instead of the offsets.
    #[arg(long)]
    members: bool,
    /// Show the state instead of the offsets.
    #[arg(long, conflicts_with = "members")]
    state: bool,
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    match action.unwrap_or(Action::List { state: Vec::new() }) {
        Action::List { state } => {
            let is_wanted = |found: &str| state.is_empty() || state.iter().any(|one| one.eq_ignore_ascii_case(found));
            let groups = admin.groups().await?.into_iter().filter(|(_, group)| is_wanted(&group.state));
            let rows = groups.map(|(id, group)| json!([id, group.kind, group.state]));
            output.table(&Table::new("group type state", rows), "there are no such groups");
        }
        Action::Describe(options) => describe(admin, options, output).await?,
        Action::ResetOffsets(options) => reset::run(admin, &options, output).await?,
        Action::DeleteOffsets { group, topic } => {
            let (id, partitions) = (group.name(), select(admin, &topic).await?);
            let deleted = admin.delete_group_offsets(id, &partitions).await;
            deleted.with_context(|| format!("cannot delete offsets of group {id}"))?;
            let sentence = format!("deleted the offsets of group {id} for {}", count(partitions.len(), "partition"));
            output.done(&sentence, &json!({"group": id, "partitions": partitions.len()}));
        }
        Action::Delete(group) => {
            let id = group.name();
            admin.delete_group(id).await.with_context(|| format!("cannot delete group {id}"))?;
            output.done(&format!("deleted group {id}"), &json!({"group": id, "deleted": true}));
        }
    }
    Ok(())
}

/// Returns the partitions selected by options such as `orders` and `orders:0,2`.
async fn select(admin: &mut Admin, options: &[String]) -> Result<BTreeSet<PartitionName>> {
    let mut partitions = BTreeSet::new();
    for option in options {
        let (topic, numbers) = match option.split_once(':') {
            Some((topic, numbers)) => (topic, numbers.split(',').map(str::parse).collect::<Result<Vec<i32>, _>>().ok()),
            None => (option.as_str(), Some(Vec::new())),
        };
        let numbers =
            numbers.with_context(|| format!("--topic {option}: expected partition numbers, as in {topic}:0,2"))?;
        partitions.extend(topics::select(admin, topic, &numbers).await?);
    }
    Ok(partitions)
}

async fn describe(admin: &mut Admin, options: Describe, output: Output) -> Result<()> {
    let mut ids = [options.names, options.group].concat();
    if options.all_groups {
        let listed = admin.groups().await?.into_iter();
        ids.extend(listed.filter(|(_, group)| !["share", "streams"].contains(&group.kind.as_str())).map(|(id, _)| id));
    }
    let mut groups = BTreeMap::new();
    for id in ids {
        match admin.group(&id).await.with_context(|| format!("cannot describe group {id}"))? {
            Some(group) => drop(groups.insert(id, group)),
            None => ensure!(options.all_groups, "there is no consumer group {id}; `ottla groups` lists the groups"),
        }
    }
    if options.state {
        let rows = groups.iter().map(|(id, one)| json!([id, one.kind, one.state, one.assignor, one.members.len()]));
        output.table(&Table::new("group type state assignor members", rows), "there are no groups");
    } else if options.members {
        let rows = groups.iter().flat_map(|(id, group)| group.members.iter().map(move |member| member_row(id, member)));
        let table = Table::new("group consumer-id instance-id host client-id assignment", rows);
        output.table(&table, "there are no members");
    } else {
        let mut rows = Vec::new();
        for (id, group) in &groups {
            let (own, total) = lag_rows(admin, id, group).await?;
            let members = count(group.members.len(), "member");
            let id = cell(&json!(id));
            output.remark(&format!("group {id} is {} with {members}; {total}", group.state));
            rows.extend(own);
        }
        let table =
            Table::new("group topic partition current-offset log-end-offset lag client-id host consumer-id", rows);
        output.table(&table, "there are no offsets");
    }
    Ok(())
}

fn member_row(group: &str, member: &GroupMember) -> Value {
    let partitions: Vec<String> = member.partitions.iter().map(|(topic, number)| format!("{topic}-{number}")).collect();
    json!([group, member.id, member.instance_id, member.host, member.client_id, partitions])
}

/// Returns a row for each partition that a group reads or has an offset for, and a clause about the total lag.
pub(crate) async fn lag_rows(admin: &mut Admin, id: &str, group: &Group) -> Result<(Vec<Value>, String)> {
    let committed = admin.offsets_of_group(id, group.is_share()).await?;
    let mut owners: BTreeMap<&PartitionName, Option<&GroupMember>> =
        committed.keys().map(|name| (name, None)).collect();
    for member in &group.members {
        owners.extend(member.partitions.iter().map(|name| (name, Some(member))));
    }
    // A partition that has no leader, or is gone, has no known end; the others are still shown.
    let names: Vec<&str> = owners.keys().map(|name| name.0.as_str()).collect::<BTreeSet<_>>().into_iter().collect();
    let found: Vec<_> = admin.topics_named(&names).await?.into_values().flatten().collect();
    let led = topics::partitions(&found).filter(|(name, one)| one.leader != NodeId::NONE && owners.contains_key(name));
    let led: Vec<PartitionName> = led.map(|(name, _)| name).collect();
    let ends = admin.offsets(&led, OffsetQuery::Edge(Edge::End)).await?;
    // The topics' other partitions count too: a consumer that fails on the first record leaves no offset.
    let all = topics::partitions(&found).filter(|(name, _)| !owners.contains_key(name)).count() + owners.len();
    let (mut total, mut known) = (0_i64, 0);
    let mut rows = Vec::new();
    for (name, owner) in owners {
        let (current, end) = (committed.get(name).map(|offset| offset.0), ends.get(name).map(|offset| offset.0));
        let lag = current.zip(end).map(|(current, end)| end - current);
        // An offset beyond the end is not valid, so auto.offset.reset decides where the group continues.
        if let Some(lag) = lag.filter(|lag| 0 <= *lag).or(end.filter(|end| *end == 0)) {
            (total, known) = (total.saturating_add(lag), known + 1);
        }
        let (client, host, member) = (owner.map(|m| &m.client_id), owner.map(|m| &m.host), owner.map(|m| &m.id));
        rows.push(json!([id, name.0, name.1, current, end, lag, client, host, member]));
    }
    let total = match known {
        0 => "its lag is not known".to_owned(),
        _ if known == all => format!("its total lag is {total}"),
        _ => format!("its lag is {total} in {known} of {all} partitions, and not known in the others"),
    };
    Ok((rows, total))
}

/// Fails if a group has members, which would overwrite its offsets.
async fn ensure_idle(admin: &mut Admin, id: &str) -> Result<()> {
    match admin.group(id).await? {
        Some(group) if !group.members.is_empty() => bail!(
            "group {id} has {}; stop its consumers first (`ottla groups describe {id} --members` shows them)",
            count(group.members.len(), "member")
        ),
        _ => Ok(()),
    }
}
