//! `kafka-consumer-groups`. Its tables have Kafka's columns in Kafka's order, because scripts pick them by number.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{ArgGroup, Args};
use ottla_client::admin::groups::{Group, ListedGroup};
use ottla_client::{ErrorCode, address};
use ottla_wire::{FindCoordinatorRequest, FindCoordinatorResponse};
use serde_json::{Value, json};

use super::joined;
use super::properties::take;
use crate::groups::{lag_rows, reset};
use crate::output::{Table, aligned, cell};
use crate::print::{one_line, print_error, print_line};
use crate::session::Session;

/// The types of consumer groups, as Kafka prints them.
const TYPES: [&str; 2] = ["Classic", "Consumer"];

/// Lists, describes and deletes consumer groups. `--timeout MS` limits each wait. See also `--reset-offsets --help`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)), group(ArgGroup::new("which")))]
pub(super) struct Options {
    /// Print the names of the groups.
    #[arg(long, group = "action", conflicts_with = "group")]
    list: bool,
    /// Show groups.
    #[arg(long, group = "action", requires = "which")]
    describe: bool,
    /// Delete groups that have no members.
    #[arg(long, group = "action", requires = "which")]
    delete: bool,
    /// A group; may be repeated.
    #[arg(long, group = "which")]
    group: Vec<String>,
    /// All consumer groups.
    #[arg(long, group = "which")]
    all_groups: bool,
    /// Describe the offsets and the lag (the default).
    #[arg(long, conflicts_with_all = ["list", "delete", "members", "state"])]
    offsets: bool,
    /// Describe the members.
    #[arg(long, conflicts_with_all = ["list", "delete", "state"])]
    members: bool,
    /// With --members: add their partitions.
    #[arg(long, requires = "members")]
    verbose: bool,
    /// Show the state. With --list, a value such as `stable,empty` selects groups.
    #[arg(long, num_args = 0..=1, default_missing_value = "", conflicts_with = "delete")]
    state: Option<String>,
    /// With --list: show the type. A value such as `classic,consumer` selects groups.
    #[arg(long = "type", value_name = "TYPE", num_args = 0..=1, default_missing_value = "", value_parser = types)]
    #[arg(conflicts_with_all = ["describe", "delete"])]
    kind: Option<String>,
}

/// Moves the offsets of a group that has no members.
#[derive(Debug, Args)]
pub(super) struct ResetOptions {
    #[command(flatten)]
    reset: reset::Reset,
    /// Print the offsets as lines for --from-file.
    #[arg(long)]
    export: bool,
}

/// Removes `--timeout`, which every action takes, and returns its value.
pub(super) fn take_timeout(words: &mut Vec<String>) -> Result<Option<Duration>> {
    let Some(text) = take(words, &["--timeout"])?.pop() else { return Ok(None) };
    let number = text.parse::<u32>().ok();
    let millis =
        number.with_context(|| format!("--timeout must be from 0 to {} milliseconds (got {text:?})", u32::MAX))?;
    Ok(Some(Duration::from_millis(u64::from(millis))))
}

/// Runs every action but `--reset-offsets`.
pub(super) async fn run(session: &mut Session, options: Options) -> Result<()> {
    let mut ids = options.group.clone();
    if ids.is_empty() {
        let mut listed = session.admin.groups().await?;
        listed.retain(|_, group| !["share", "streams"].contains(&group.kind.as_str()));
        if options.list && (options.state.is_some() || options.kind.is_some()) {
            print_list(listed, &options);
            return Ok(());
        }
        ids.extend(listed.into_keys());
    }
    for id in &ids {
        if options.describe {
            match session.admin.group(id).await? {
                Some(group) => describe(session, id, &group, &options).await?,
                None => ensure!(options.all_groups, "Consumer group '{id}' does not exist."),
            }
        } else if options.delete {
            session.admin.delete_group(id).await.with_context(|| format!("cannot delete group {id}"))?;
        } else {
            print_line(&one_line(id));
        }
    }
    if options.delete {
        let names = joined(ids.iter().map(|id| format!("'{}'", one_line(id))), ", ");
        print_line(&format!("Deletion of requested consumer groups ({names}) was successful."));
    }
    Ok(())
}

/// Runs `--reset-offsets`.
pub(super) async fn reset_offsets(session: &mut Session, options: ResetOptions) -> Result<()> {
    let resets = reset::apply(&mut session.admin, &options.reset).await?;
    if options.export {
        let lines = resets.iter().map(|one| format!("{},{},{}", one.partition.0, one.partition.1, one.new.0));
        print_line(&joined(lines, "\n"));
    } else {
        let id = options.reset.group.name();
        let rows = resets.iter().map(|one| json!([id, one.partition.0, one.partition.1, one.new.0]));
        print_table("GROUP,TOPIC,PARTITION,NEW-OFFSET", rows);
    }
    if !options.reset.execute {
        print_error("this is a preview; add --execute to reset the offsets");
    }
    Ok(())
}

fn types(list: &str) -> Result<String, &'static str> {
    let is_valid = list.is_empty() || list.split(',').all(|name| type_name(name).is_some());
    if is_valid { Ok(list.to_owned()) } else { Err("must be classic, consumer, or both with a comma between them") }
}

fn type_name(text: &str) -> Option<&'static str> {
    TYPES.into_iter().find(|name| name.eq_ignore_ascii_case(text.trim()))
}

/// Prints the groups that `--type` and `--state` select, with a column for each option that is given.
fn print_list(mut groups: BTreeMap<String, ListedGroup>, options: &Options) {
    let selects = |list: Option<&str>, value: &str| {
        list.is_none_or(|list| list.is_empty() || list.split(',').any(|one| one.trim().eq_ignore_ascii_case(value)))
    };
    // Brokers before 3.8 report no type, and have only classic groups.
    let kind = |group: &ListedGroup| type_name(&group.kind).unwrap_or("Classic");
    groups.retain(|_, group| {
        selects(options.kind.as_deref(), kind(group)) && selects(options.state.as_deref(), &group.state)
    });
    let table = if options.kind.is_some() {
        let columns = if options.state.is_some() { "group type state" } else { "group type" };
        Table::new(columns, groups.iter().map(|(id, group)| json!([id, kind(group), group.state])))
    } else {
        Table::new("group state", groups.iter().map(|(id, group)| json!([id, group.state])))
    };
    print_line(&table.text());
}

async fn describe(session: &mut Session, id: &str, group: &Group, options: &Options) -> Result<()> {
    if group.members.is_empty() {
        print_error(&format!("\nConsumer group '{}' has no active members.", one_line(id)));
    }
    if options.members {
        let rows = group.members.iter().map(|one| {
            let assignment = joined(one.partitions.iter().map(|(topic, number)| format!("{topic}:{number}")), ";");
            json!([id, one.id, one.host, one.client_id, one.partitions.len(), assignment])
        });
        let more = if options.verbose { ",ASSIGNMENT" } else { "" };
        print_table(&format!("GROUP,CONSUMER-ID,HOST,CLIENT-ID,#PARTITIONS{more}"), rows);
    } else if options.offsets || options.state.is_none() {
        let (rows, _) = lag_rows(&mut session.admin, id, group).await?;
        let rows = rows.iter().map(|row| json!([id, row[1], row[2], row[3], row[4], row[5], row[8], row[7], row[6]]));
        print_table("GROUP,TOPIC,PARTITION,CURRENT-OFFSET,LOG-END-OFFSET,LAG,CONSUMER-ID,HOST,CLIENT-ID", rows);
    } else {
        let coordinator = coordinator(session, id).await?;
        let row = json!([id, coordinator, group.assignor, group.state, group.members.len()]);
        print_table("GROUP,COORDINATOR (ID),ASSIGNMENT-STRATEGY,STATE,#MEMBERS", [row]);
    }
    Ok(())
}

async fn coordinator(session: &Session, id: &str) -> Result<String> {
    /// The last version that asks for a single key.
    const VERSION: i16 = 3;
    let request = FindCoordinatorRequest { key: id.into(), ..Default::default() };
    let mut connection = session.connection();
    let answer = connection.call_idempotent(session.bounds(VERSION), &request).await?;
    let response: FindCoordinatorResponse<'_> = answer.read()?;
    ensure!(response.error_code == 0, "group {id} has no coordinator: {:?}", ErrorCode::from(response.error_code));
    Ok(format!("{} ({})", address(&response.host, response.port), response.node_id))
}

/// Prints a table after an empty line, which scripts skip by counting lines.
fn print_table(heads: &str, rows: impl IntoIterator<Item = Value>) {
    let heads: Vec<String> = heads.split(',').map(str::to_owned).collect();
    let count = heads.len();
    let rows = rows.into_iter().map(|row| (0..count).map(|index| cell(&row[index])).collect::<Vec<_>>());
    print_line(&format!("\n{}", aligned(heads, rows)));
}
