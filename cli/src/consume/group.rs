//! `ottla consume --group`: reads as a member of a group, and commits only the records that the user has seen or given up.

use std::io::Write;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use ottla_client::{
    Admin, ConsumerSettings, Edge, GroupConsumer, GroupProtocol, GroupSettings, OffsetQuery, Offsets, Record,
};
use tokio::signal::unix::{SignalKind, signal};

use super::printer::Printer;
use super::span::Stop;
use super::{Arguments, Loss, Protocol, end, in_time, reader_leaves};
use crate::print::print_error;
use crate::scripts::consumer as script;

/// The interval at which a member with `--end` checks its positions. No record announces that it was assigned an exhausted partition.
const END_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Prints records as a member of a group. Then commits the offsets of the printed records and leaves the group.
pub(super) async fn share<W: Write>(
    (addresses, consumer): (&[String], ConsumerSettings),
    group: &str,
    arguments: &Arguments,
    printer: &mut Printer<'_, W>,
) -> Result<()> {
    let auto_commit = commits(arguments)?;
    ensure!(
        !auto_commit || !printer.is_filtered() || arguments.accept_loss.contains(&Loss::FilteredRecords),
        "group {group} would also commit the records that the filter leaves out, so its applications would never get \
         them\nhint: `--no-commit` leaves its offsets alone, and `--accept-loss filtered-records` moves them"
    );
    let topics = &arguments.topics;
    let mut admin = Admin::connect(addresses, consumer.connection.clone()).await?;
    let mut goal = None;
    if arguments.end {
        let partitions = Box::pin(topics.partitions(&mut admin, &[])).await?;
        if let Some(wait_max) = arguments.transaction_wait(consumer.isolation) {
            Box::pin(end::await_transactions(&mut admin, &partitions, Stop::End, wait_max)).await?;
        }
        let firsts = admin.offsets(&partitions, OffsetQuery::Edge(Edge::Beginning)).await?;
        let mut ends = admin.visible_offsets(&partitions, OffsetQuery::Edge(Edge::End), consumer.isolation).await?;
        ends.retain(|name, end| firsts.get(name).is_none_or(|first| first < end));
        goal = Some(Goal { admin, ends });
    } else {
        // Otherwise a member would wait silently for a misspelled topic.
        for topic in topics.named() {
            if admin.topic(topic).await?.is_none() {
                print_error(&format!("there is no topic {topic} yet; waiting for it"));
            }
        }
        if Box::pin(topics.resolve(&mut admin)).await?.is_empty() {
            print_error(&format!("no topic matches {topics} yet; waiting for one"));
        }
    }
    // Until here, a signal may end the process: it has joined no group.
    let mut terminated = signal(SignalKind::terminate())?;
    if arguments.is_watched() {
        let until = if arguments.end { "up to its end" } else { "until Ctrl-C" };
        printer.printed.suspend(|| print_error(&format!("joining group {group}, and reading {topics} {until}")));
    }
    let protocol = match arguments.group_protocol {
        Protocol::Classic => GroupProtocol::Classic,
        Protocol::Consumer => GroupProtocol::Consumer,
    };
    let mut resets = script::resets(addresses, &consumer);
    let settings =
        script::with_properties(GroupSettings { consumer, protocol, auto_commit, ..GroupSettings::default() });
    let mut member = GroupConsumer::subscribe(addresses, settings, group, topics.subscription()?);
    let interrupted = || if arguments.end { Err(anyhow!("interrupted before the end of {topics}")) } else { Ok(()) };
    let outcome = tokio::select! {
        outcome = print_all(&mut member, &mut resets, goal, arguments, printer) => outcome,
        _ = tokio::signal::ctrl_c() => interrupted(),
        _ = terminated.recv() => interrupted(),
        () = reader_leaves() => Ok(()),
    };
    if let Some(unprinted) = printer.pending.first() {
        member.stop_before(unprinted);
    }
    let left = tokio::select! {
        left = member.leave() => left.map_err(Into::into),
        // A second Ctrl-C stops waiting for an unreachable broker.
        _ = tokio::signal::ctrl_c() => Err(anyhow!("interrupted; the offsets may not be committed")),
    };
    outcome.and(left)
}

/// Returns whether the member commits. The file of client properties may be that of an application that commits by itself.
fn commits(arguments: &Arguments) -> Result<bool> {
    let (properties, _) = arguments.target.properties()?;
    let is_enabled = properties.get("enable.auto.commit").is_none_or(|value| value.trim().eq_ignore_ascii_case("true"));
    Ok(!arguments.no_commit && script::commits().unwrap_or(is_enabled))
}

async fn print_all<W: Write>(
    member: &mut GroupConsumer,
    resets: &mut script::Resets,
    mut goal: Option<Goal>,
    arguments: &Arguments,
    printer: &mut Printer<'_, W>,
) -> Result<()> {
    while 0 < printer.left {
        let next = async {
            match &mut goal {
                Some(goal) => goal.next(member, resets).await,
                None => resets.next_records(member).await.map(Some),
            }
        };
        let Some(records) = in_time(arguments, next).await?.flatten() else { break };
        printer.print(records).await?;
    }
    Ok(())
}

/// The offsets up to which a member reads with `--end`.
struct Goal {
    admin: Admin,
    /// The ends of the partitions that had records at the start.
    ends: Offsets,
}

impl Goal {
    /// Waits for the member's next records. Returns `None` once it has read its partitions up to their ends.
    async fn next(&mut self, member: &mut GroupConsumer, resets: &mut script::Resets) -> Result<Option<Vec<Record>>> {
        while !self.is_reached(member).await? {
            if let Ok(records) = tokio::time::timeout(END_CHECK_INTERVAL, resets.next_records(member)).await {
                return records.map(Some);
            }
        }
        Ok(None)
    }

    async fn is_reached(&mut self, member: &GroupConsumer) -> Result<bool> {
        if let Some(is_reached) = member.has_reached(&self.ends) {
            return Ok(is_reached);
        }
        let membership = member.membership();
        if membership.generation <= 0 {
            return Ok(false);
        }
        // The other members have all partitions, so their commits count.
        let committed = self.admin.group_offsets(&membership.group).await?;
        Ok(self.ends.iter().all(|(name, end)| Some(end) <= committed.get(name)))
    }
}
