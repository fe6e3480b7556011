//! Decides where `ottla consume` stops, and waits for the transactions that are open before that offset.
//!
//! A reader of committed records sees a partition end at its first open transaction. Stopping there would leave out the
//! records that others have written and committed since.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use ottla_client::admin::members::PartitionName;
use ottla_client::{Admin, Edge, Isolation, OffsetQuery, Offsets};
use ottla_vocabulary::{Offset, Timestamp};

use super::span::Stop;
use crate::print::print_error;

/// The wait without `--timeout-ms`. It outlasts a transaction with Kafka's default timeout of one minute.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(120);
/// The time after which the wait is explained. A busy topic always has a short transaction.
const SILENCE: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Lowers the ends of partitions to a stop.
pub(super) async fn limit(admin: &mut Admin, ends: &mut Offsets, stop: Stop) -> Result<()> {
    match stop {
        Stop::End => {}
        Stop::Offset(stop) => ends.values_mut().for_each(|end| *end = Offset(stop).min(*end)),
        Stop::Time(time) => {
            // The protocol gives negative times other meanings.
            let query = OffsetQuery::Time(time.max(Timestamp(0)));
            for (name, stop) in admin.offsets(ends.keys(), query).await? {
                ends.entry(name).and_modify(|end| *end = stop.min(*end));
            }
        }
    }
    Ok(())
}

/// Waits until the transactions that are now open before a stop have ended. Returns whether there were any.
pub(super) async fn await_transactions(
    admin: &mut Admin,
    partitions: &BTreeSet<PartitionName>,
    stop: Stop,
    wait_max: Duration,
) -> Result<bool> {
    let mut ends = admin.offsets(partitions, OffsetQuery::Edge(Edge::End)).await?;
    limit(admin, &mut ends, stop).await?;
    let began = Instant::now();
    let (mut has_waited, mut is_explained) = (false, false);
    loop {
        let stable = admin.visible_offsets(ends.keys(), OffsetQuery::Edge(Edge::End), Isolation::ReadCommitted).await?;
        ends.retain(|name, end| stable.get(name).is_some_and(|stable| stable < end));
        let Some(name) = ends.keys().next() else { return Ok(has_waited) };
        let place = format!("offset {} of {}-{}", stable[name], name.0, name.1);
        if wait_max <= began.elapsed() {
            bail!(
                "a transaction is still open at {place}, and hides the records behind it\nhint: `ottla transactions \
                 producers {}` shows it, and `--accept-loss blocked-records` stops before it",
                name.0
            );
        }
        if !is_explained && SILENCE <= began.elapsed() {
            print_error(&format!("waiting for the end of the transaction at {place}"));
            is_explained = true;
        }
        has_waited = true;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
