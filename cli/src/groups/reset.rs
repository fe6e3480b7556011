//! `ottla groups reset-offsets`: computes a group's new offsets, shows them beside the old ones, and commits them on request.
//! On a terminal it asks. The sentences of its preview are those of the console.

mod file;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use ottla_client::admin::groups::Group;
use ottla_client::admin::reset;
use ottla_client::{Admin, Edge};
use ottla_observer::reset::{consequences, shift, topic_ids};
use ottla_vocabulary::{Offset, Timestamp};
use serde_json::json;

use super::{OneGroup, ensure_idle, select};
use crate::output::{Output, Table};
use crate::{confirm, values};

const DONE: &str = "the offsets were reset";

/// Options of `ottla groups reset-offsets`.
#[derive(Debug, Args)]
pub(crate) struct Reset {
    #[command(flatten)]
    pub(crate) group: OneGroup,
    /// The topic, or some of its partitions as `orders:0,2`; may be repeated.
    #[arg(long, required_unless_present_any = ["all_topics", "from_file"])]
    topic: Vec<String>,
    /// All partitions for which the group has an offset.
    #[arg(long, conflicts_with = "topic")]
    all_topics: bool,
    #[command(flatten)]
    to: Destination,
    /// Commit the new offsets without asking.
    #[arg(long)]
    pub(crate) execute: bool,
    /// Only show the new offsets. This is the default without a terminal.
    #[arg(long, conflicts_with = "execute")]
    dry_run: bool,
}

/// The new offsets. An offset out of range is clamped to the partition's start or end.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Destination {
    /// To the oldest retained record.
    #[arg(long)]
    to_earliest: bool,
    /// To the end: skip everything.
    #[arg(long)]
    to_latest: bool,
    /// To this offset.
    #[arg(long, value_name = "OFFSET")]
    to_offset: Option<i64>,
    /// Forward by this many offsets, or back if negative.
    #[arg(long, value_name = "COUNT", allow_negative_numbers = true)]
    shift_by: Option<i64>,
    /// To the first record at or after this time, such as 2026-03-01T14:30:00 (UTC).
    #[arg(long, value_name = "TIME", value_parser = values::time)]
    to_datetime: Option<Timestamp>,
    /// To the first record that is at most this old, such as 2h or PT2H.
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    by_duration: Option<Duration>,
    /// To the offsets in a CSV file with lines such as `orders,2,4711`: topic, partition, offset. The group may come first.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["topic", "all_topics"])]
    from_file: Option<PathBuf>,
}

/// The new offsets, with the facts that they stand on.
struct Plan {
    resets: Vec<reset::Reset>,
    topic_ids: BTreeMap<String, String>,
    is_share: bool,
}

/// Shows the new offsets, and commits them with `--execute` or if the user agrees.
pub(super) async fn run(admin: &mut Admin, options: &Reset, output: Output) -> Result<()> {
    let id = options.group.name();
    if options.execute || options.dry_run || !confirm::is_possible(output) {
        show(id, &apply(admin, options).await?, output);
        output.remark(if options.execute { DONE } else { "this is a preview; add --execute to reset the offsets" });
        return Ok(());
    }
    let to = options.to.read(id)?;
    let mut seen = Plan::observe(admin, options, &to).await?;
    loop {
        show(id, &seen.resets, output);
        if let Err(obstacle) = ensure_idle(admin, id).await {
            output.remark(&format!("this is a preview: {obstacle:#}"));
            return Ok(());
        }
        if !confirm::is_approved("Move the offsets?", output)? {
            output.remark("the offsets were not changed");
            return Ok(());
        }
        let now = Plan::observe(admin, options, &to).await?;
        if seen.holds_in(&now) {
            seen.commit(admin, id).await?;
            output.remark(DONE);
            return Ok(());
        }
        output.remark(
            "the group or its topics have changed since the preview, so nothing was done; this is the new preview",
        );
        seen = now;
    }
}

/// Returns the new offsets, and commits them with `--execute`. It never asks.
pub(crate) async fn apply(admin: &mut Admin, options: &Reset) -> Result<Vec<reset::Reset>> {
    let id = options.group.name();
    let plan = Plan::observe(admin, options, &options.to.read(id)?).await?;
    if options.execute {
        plan.commit(admin, id).await?;
    }
    Ok(plan.resets)
}

fn show(id: &str, resets: &[reset::Reset], output: Output) {
    let rows = resets.iter().map(|reset::Reset { partition, old, new, end, .. }| {
        let old = old.map(|old| old.0);
        json!([id, partition.0, partition.1, old, new.0, old.map(|old| new.0 - old), end.0 - new.0])
    });
    output.table(&Table::new("group topic partition current-offset new-offset change new-lag", rows), "");
    for (severity, text) in consequences(resets, 0) {
        output.remark(&format!("{}: {text}", severity.label()));
    }
}

impl Plan {
    async fn observe(admin: &mut Admin, options: &Reset, to: &reset::Destination) -> Result<Plan> {
        let id = options.group.name();
        let group = admin.group(id).await?;
        let is_share = group.as_ref().is_some_and(Group::is_share);
        let current = admin.offsets_of_group(id, is_share).await?;
        let partitions = match to {
            reset::Destination::Each(offsets) => offsets.keys().cloned().collect(),
            _ if options.all_topics => current.keys().cloned().collect(),
            _ => select(admin, &options.topic).await?,
        };
        ensure!(!partitions.is_empty(), "group {id} has no offsets; check its name, or name a topic with --topic");
        let topic_ids = topic_ids(admin, partitions.iter()).await?;
        let resets = match admin.plan_reset(&current, &partitions, to).await {
            // Hints are chosen by the client's error.
            Err(reset::ResetError::Client(error)) => return Err(error.into()),
            planned => planned?,
        };
        if group.is_none() && current.is_empty() {
            crate::print::print_error(&format!("note: the group {id} is new; `ottla groups` lists the existing ones"));
        }
        Ok(Plan { resets, topic_ids, is_share })
    }

    /// Returns true if these new offsets still have the effect that was shown. Records may have been added since.
    fn holds_in(&self, now: &Plan) -> bool {
        let holds = |(seen, now): (&reset::Reset, &reset::Reset)| {
            (&seen.partition, seen.old) == (&now.partition, now.old)
                && (now.start..=now.end).contains(&seen.new)
                && shift(seen) == shift(&reset::Reset { new: seen.new, ..now.clone() })
        };
        self.topic_ids == now.topic_ids
            && self.resets.len() == now.resets.len()
            && self.resets.iter().zip(&now.resets).all(holds)
    }

    async fn commit(&self, admin: &mut Admin, id: &str) -> Result<()> {
        ensure_idle(admin, id).await?;
        let new = self.resets.iter().map(|one| (one.partition.clone(), one.new)).collect();
        let set = admin.set_offsets_of_group(id, self.is_share, &new).await;
        set.with_context(|| format!("cannot set the offsets of group {id}"))
    }
}

impl Destination {
    fn read(&self, group: &str) -> Result<reset::Destination> {
        use reset::Destination as To;
        if let Some(path) = &self.from_file {
            let read = || file::offsets(&ottla_local::input::read(path, ottla_text::FILE_BYTES_MAX)?, group);
            return read().map(To::Each).with_context(|| format!("--from-file {}", path.display()));
        }
        let time = self.to_datetime.or(self.by_duration.map(values::ago)).map(To::Time);
        let named = time.or(self.shift_by.map(To::Shift)).or(self.to_offset.map(|offset| To::Offset(Offset(offset))));
        Ok(named.unwrap_or(To::Edge(if self.to_earliest { Edge::Beginning } else { Edge::End })))
    }
}
