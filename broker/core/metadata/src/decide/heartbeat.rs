//! BrokerHeartbeat: a broker reports its metadata offset, its failed and cordoned log directories, and whether it wants
//! to be unfenced, fenced or shut down.

use std::collections::BTreeSet;

use ottla_vocabulary::{BrokerEpoch, NodeId, Offset, Uuid};
use ottla_wire::{BrokerHeartbeatRequest, BrokerRegistrationChangeRecord};

use super::leadership::{BrokerChange, PartitionChange, on_broker_change};
use super::{Context, Outcome, Record, Refusal, outcome};
use crate::image::Broker;
use crate::sessions::Sessions;

/// The reply to a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// Whether it has replayed its own registration.
    pub is_caught_up: bool,
    /// Whether it is fenced.
    pub is_fenced: bool,
    /// Whether it may shut down now.
    pub should_shut_down: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BrokerStatus {
    Fenced,
    Unfenced,
    ControlledShutdown,
    ShutdownNow,
}

/// Decides on a heartbeat. Call [`Sessions::on_heartbeat`] first.
pub fn decide_heartbeat(
    context: Context<'_>,
    sessions: &Sessions,
    request: &BrokerHeartbeatRequest<'_>,
) -> Outcome<HeartbeatReply> {
    outcome(heartbeat(context, sessions, request))
}

fn heartbeat(
    context: Context<'_>,
    sessions: &Sessions,
    request: &BrokerHeartbeatRequest<'_>,
) -> Result<(Vec<Record>, HeartbeatReply), Refusal> {
    let broker = context.broker_in_epoch(NodeId(request.broker_id), BrokerEpoch(request.broker_epoch))?;
    let is_caught_up = broker.registered_at.0 <= request.current_metadata_offset;
    let now = match broker {
        Broker { fenced: true, .. } => BrokerStatus::Fenced,
        Broker { in_controlled_shutdown: true, .. } => BrokerStatus::ControlledShutdown,
        _ => BrokerStatus::Unfenced,
    };
    let offline = match context.metadata_version().has_directories() {
        true => request.offline_log_dirs.iter().filter(|id| broker.directories.contains(id)).collect(),
        false => BTreeSet::new(),
    };
    let next = match next_status(context, sessions, broker, request, now, is_caught_up) {
        // What the broker may lead depends on its directories, so it is unfenced only by the next heartbeat.
        BrokerStatus::Unfenced if now == BrokerStatus::Fenced && !offline.is_empty() => now,
        next => next,
    };
    let mut records = match next {
        _ if now == next => Vec::new(),
        BrokerStatus::Fenced => fenced(context, broker),
        // Kafka writes this record even for a broker that is already fenced.
        BrokerStatus::ShutdownNow => fenced(context, broker),
        BrokerStatus::Unfenced => unfenced(context, broker),
        BrokerStatus::ControlledShutdown => going_down(context, broker),
    };
    records.extend(directories_offline(context, broker, &offline));
    if context.metadata_version().has_cordoned_directories()
        && let Some(cordoned) = &request.cordoned_log_dirs
    {
        records.extend(directories_cordoned(broker, cordoned.iter().collect()));
    }
    let reply = HeartbeatReply {
        is_caught_up,
        is_fenced: matches!(next, BrokerStatus::Fenced | BrokerStatus::ShutdownNow),
        should_shut_down: next == BrokerStatus::ShutdownNow,
    };
    Ok((records, reply))
}

fn next_status(
    context: Context<'_>,
    sessions: &Sessions,
    broker: &Broker,
    request: &BrokerHeartbeatRequest<'_>,
    now: BrokerStatus,
    is_caught_up: bool,
) -> BrokerStatus {
    let leads = || context.image.topics.has_leaderships(broker.id);
    match now {
        BrokerStatus::Fenced if request.want_shut_down => BrokerStatus::ShutdownNow,
        BrokerStatus::Fenced if !request.want_fence && is_caught_up => BrokerStatus::Unfenced,
        BrokerStatus::Unfenced if request.want_fence && request.want_shut_down => BrokerStatus::ShutdownNow,
        BrokerStatus::Unfenced if request.want_fence => BrokerStatus::Fenced,
        BrokerStatus::Unfenced if request.want_shut_down && leads() => BrokerStatus::ControlledShutdown,
        BrokerStatus::Unfenced if request.want_shut_down => BrokerStatus::ShutdownNow,
        BrokerStatus::ControlledShutdown if leads() => BrokerStatus::ControlledShutdown,
        BrokerStatus::ControlledShutdown => {
            // All other brokers must know the new leaders before the old one stops.
            let known = sessions.lowest_active_offset(context.image).unwrap_or(Offset(i64::MAX));
            let began = broker.shutdown_at.unwrap_or(Offset::NONE);
            if began <= known { BrokerStatus::ShutdownNow } else { BrokerStatus::ControlledShutdown }
        }
        other => other,
    }
}

/// Fences a broker. Its partitions get new leaders, or none.
pub(super) fn fenced(context: Context<'_>, broker: &Broker) -> Vec<Record> {
    let mut records = on_broker_change(context, BrokerChange::Leaves(broker.id));
    records.push(change(broker, |record| record.fenced = 1).into());
    records
}

fn unfenced(context: Context<'_>, broker: &Broker) -> Vec<Record> {
    let mut records = vec![change(broker, |record| record.fenced = -1).into()];
    records.extend(on_broker_change(context, BrokerChange::Returns(broker.id)));
    records
}

fn going_down(context: Context<'_>, broker: &Broker) -> Vec<Record> {
    let mut records = vec![change(broker, |record| record.in_controlled_shutdown = 1).into()];
    records.extend(on_broker_change(context, BrokerChange::Leaves(broker.id)));
    records
}

/// Takes the replicas in failed directories, and only those, out of leadership and the ISR.
fn directories_offline(context: Context<'_>, broker: &Broker, lost: &BTreeSet<Uuid>) -> Vec<Record> {
    if lost.is_empty() {
        return Vec::new();
    }
    let online: Vec<Uuid> = broker.directories.iter().copied().filter(|id| !lost.contains(id)).collect();
    let mut records = Vec::new();
    for topic in context.image.topics.sorted() {
        let on_lost = |id: Option<Uuid>| id.is_some_and(|id| lost.contains(&id));
        for (index, partition) in &topic.partitions {
            if on_lost(partition.directory_of(broker.id)) {
                let mut made = PartitionChange::new(context, topic, *index, partition);
                made.broker = Some(BrokerChange::Leaves(broker.id));
                made.isr.retain(|replica| *replica != broker.id);
                records.extend(made.record());
            }
        }
    }
    records.push(change(broker, |record| record.log_dirs = online.into()).into());
    records
}

fn directories_cordoned(broker: &Broker, cordoned: Vec<Uuid>) -> Option<Record> {
    let set = |ids: &[Uuid]| ids.iter().copied().collect::<BTreeSet<_>>();
    let unchanged = broker.cordoned.as_ref().is_some_and(|known| set(known) == set(&cordoned));
    (!unchanged).then(|| change(broker, |record| record.cordoned_log_dirs = Some(cordoned.into())).into())
}

fn change(
    broker: &Broker,
    fill: impl FnOnce(&mut BrokerRegistrationChangeRecord<'static>),
) -> BrokerRegistrationChangeRecord<'static> {
    let mut record = BrokerRegistrationChangeRecord {
        broker_id: broker.id.0,
        broker_epoch: broker.epoch.0,
        ..BrokerRegistrationChangeRecord::default()
    };
    fill(&mut record);
    record
}
