//! Keeps the worker in its classic group: joins, assigns if it leads, and renews its lease with heartbeats.
//!
//! Jobs keep running during a rebalance. `ottla_coordination::assignment` explains why that is safe.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_client::backoff::Backoff;
use ottla_client::group::classic::{ByMember, ClassicMember, Heartbeats, Protocol};
use ottla_client::{ClientError, ErrorCode, GroupSettings};
use ottla_coordination::Job;
use ottla_coordination::assignment::{Assignment, Claims, Member};
use ottla_coordination::lease::Lease;
use tokio::time::MissedTickBehavior;

use crate::startup::Reminder;
use crate::worker::{Seat, Worker};

/// Apache's workers do not offer this name, so the coordinator refuses a mixed group. Their leader would assign any
/// connector to any member, and would not understand these members' metadata.
const PROTOCOL: Protocol = Protocol { kind: "connect", name: "ottla-mirror-1" };

/// The worker's side of the group protocol.
#[derive(Debug)]
pub(crate) struct Membership<'a> {
    worker: &'a Worker,
    member: ClassicMember,
    heartbeats: Heartbeats,
    /// Outlives the seat, so that the worker gets its tasks back after an outage.
    previous: BTreeSet<Job>,
}

impl<'a> Membership<'a> {
    /// Prepares to join.
    pub(crate) fn new(worker: &'a Worker) -> Membership<'a> {
        let (endpoint, settings) = (&worker.properties.endpoint, &worker.properties.settings);
        let mut group = GroupSettings {
            session: settings.session_timeout,
            rebalance_max: settings.rebalance_timeout,
            ..GroupSettings::default()
        };
        group.consumer.connection = endpoint.settings.clone();
        // A coordinator that hangs must leave enough of the lease to find its successor.
        group.consumer.connection.timeout = endpoint.settings.timeout.min(settings.session_timeout / 3);
        let (member, heartbeats) = ClassicMember::new(&endpoint.bootstrap, group, &settings.group_id, PROTOCOL);
        Membership { worker, member, heartbeats, previous: BTreeSet::new() }
    }

    /// Takes part in the group until it is dropped.
    pub(crate) async fn run(&mut self) {
        let worker = self.worker;
        let (mut backoff, mut reminder) = (Backoff::new(), Reminder::default());
        loop {
            worker.group.send_modify(|group| group.is_rebalancing = true);
            let joining = async {
                loop {
                    match join(worker, &mut self.member, &mut self.previous).await {
                        Ok(reported) => return reported,
                        Err(error) => on_error(worker, &error, &mut reminder),
                    }
                    backoff.wait().await;
                }
            };
            let reported = tokio::select! {
                reported = joining => reported,
                () = beat_while_joining(worker, &mut self.heartbeats) => continue,
            };
            self.stay(&reported, &mut reminder).await;
        }
    }

    /// Leaves the group, so that the other members take over at once.
    pub(crate) async fn leave(&mut self) -> Result<(), ClientError> {
        match self.member.leave().await {
            // The connection has been idle since the last rebalance, and the coordinator may have closed it or moved.
            Err(error) if error.is_retriable() => self.member.leave().await,
            left => left,
        }
    }

    /// Sends heartbeats until this worker must join again.
    async fn stay(&mut self, reported: &Claims, reminder: &mut Reminder) {
        let worker = self.worker;
        let (mut configs, mut local) = (worker.configs.state.clone(), worker.local.subscribe());
        let mut ticks = tokio::time::interval(worker.properties.settings.heartbeat_interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while !must_rejoin(worker, reported) {
            tokio::select! {
                _ = configs.changed() => {}
                _ = local.changed() => {}
                _ = ticks.tick() => {
                    let sent = worker.now();
                    let Err(error) = self.heartbeats.send().await else {
                        renew(worker, sent, false);
                        continue;
                    };
                    match error.code() {
                        Some(ErrorCode::RebalanceInProgress) => return renew(worker, sent, true),
                        // A generation was formed without this member.
                        Some(ErrorCode::IllegalGeneration) => lose_seat(worker),
                        _ => on_error(worker, &error.into(), reminder),
                    }
                }
            }
        }
    }
}

/// Takes part in one rebalance. Returns the claims that this worker reported.
async fn join(worker: &Worker, member: &mut ClassicMember, previous: &mut BTreeSet<Job>) -> Result<Claims> {
    let running = worker.local.borrow().running.clone();
    let claims = match &worker.group.borrow().seat {
        Some(seat) => seat.assignment.claims(&seat.member_id, &worker.configs.state.borrow(), &running),
        None => running,
    };
    let report = Member { address: worker.id.clone(), claims, previous: previous.clone() };
    let members = member.join(&serde_json::to_vec(&report)?).await?;
    let identity = member.membership();
    let assignments = match members {
        Some(members) => assign(worker, &identity.member_id, members).await?,
        None => ByMember::new(),
    };
    let sent = worker.now();
    let assignment = member.sync(assignments).await?;
    let assignment: Assignment = serde_json::from_slice(&assignment).context("the leader's assignment is malformed")?;
    let share = assignment.shares.get(&identity.member_id).context("the leader's assignment omits this worker")?;
    tracing::info!(
        generation = identity.generation,
        workers = assignment.shares.len(),
        is_leader = assignment.leader == identity.member_id,
        tasks = share.granted.len(),
        "joined the group"
    );
    previous.clone_from(&share.planned);
    let settings = &worker.properties.settings;
    let lease = Lease::new(settings.session_timeout, settings.rebalance_timeout, sent);
    worker.group.send_modify(|group| {
        group.seat = Some(Seat { member_id: identity.member_id, assignment, lease });
        (group.generation, group.is_rebalancing, group.trouble) = (identity.generation, false, None);
        group.completed_rebalances += 1;
    });
    Ok(report.claims)
}

async fn assign(worker: &Worker, leader: &str, members: ByMember) -> Result<ByMember> {
    worker.configs.read_to_end().await?;
    // A member with malformed metadata gets no share, so that the others can proceed.
    let reports = members.iter().filter_map(|(id, bytes)| Some((id.clone(), serde_json::from_slice(bytes).ok()?)));
    let reports: BTreeMap<String, Member> = reports.collect();
    let assignment = serde_json::to_vec(&Assignment::decide(leader, worker.configs.state.borrow().layout(), &reports))?;
    Ok(members.into_keys().map(|id| (id, assignment.clone())).collect())
}

/// Renews the lease while a join waits for other members, which takes a whole session if one of them has died.
async fn beat_while_joining(worker: &Worker, heartbeats: &mut Heartbeats) {
    loop {
        tokio::time::sleep(worker.properties.settings.heartbeat_interval).await;
        if worker.group.borrow().seat.is_none() {
            continue;
        }
        let sent = worker.now();
        match heartbeats.send().await.map_err(|error| error.code()) {
            Ok(()) | Err(Some(ErrorCode::RebalanceInProgress)) => renew(worker, sent, true),
            Err(Some(ErrorCode::UnknownMemberId)) => lose_seat(worker),
            // The join reports other errors.
            Err(_) => {}
        }
    }
}

fn must_rejoin(worker: &Worker, reported: &Claims) -> bool {
    worker.group.borrow().seat.as_ref().is_none_or(|seat| {
        let (configs, local) = (worker.configs.state.borrow(), worker.local.borrow());
        seat.assignment.must_rejoin(&seat.member_id, &configs, reported, &local.running)
    })
}

fn renew(worker: &Worker, sent: Duration, is_rebalancing: bool) {
    worker.group.send_modify(|group| {
        group.seat.iter_mut().for_each(|seat| seat.lease.on_heartbeat(sent, is_rebalancing));
        group.trouble = None;
    });
}

fn lose_seat(worker: &Worker) {
    if worker.group.send_if_modified(|group| group.seat.take().is_some()) {
        tracing::warn!("the group has removed this worker; it aborts its tasks and joins again");
    }
}

fn on_error(worker: &Worker, error: &anyhow::Error, reminder: &mut Reminder) {
    let group_id = &worker.properties.settings.group_id;
    let trouble = match error.downcast_ref::<ClientError>().and_then(ClientError::code) {
        Some(ErrorCode::UnknownMemberId) => return lose_seat(worker),
        Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration) => return,
        Some(ErrorCode::InconsistentGroupProtocol) => format!(
            "group.id: native workers cannot share a group with Apache's workers or with consumers ({group_id:?} has such \
             members); this worker joins once they have all stopped"
        ),
        Some(ErrorCode::GroupAuthorizationFailed) => {
            format!("group.id: the worker's user may not join the group {group_id:?}; grant it Read on the group")
        }
        Some(ErrorCode::InvalidSessionTimeout) => format!(
            "session.timeout.ms: must be between the brokers' group.min.session.timeout.ms and \
             group.max.session.timeout.ms (got {})",
            worker.properties.settings.session_timeout.as_millis()
        ),
        _ => format!("waiting for the coordinator of the group {group_id}: {error:#}"),
    };
    let trouble = worker.properties.concealment.apply(&trouble);
    reminder.warn(&trouble);
    worker.group.send_modify(|group| group.trouble = Some(trouble));
}
