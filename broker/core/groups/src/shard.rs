//! The coordinator of one partition of `__consumer_offsets`: takes requests, records and the time, and returns actions.
//!
//! The caller needs exclusive access from passing in an event until it has carried out the actions, in order. Every
//! reply must wait until the log is committed up to its end at the time of the reply, because the reply may depend on a
//! record that was just appended.

mod replay;

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_metadata::Image;
use ottla_replicated::Machine;
use ottla_vocabulary::{Duration, GroupId, Instant, Now, Offset, PartitionIndex, TopicName};
use ottla_wire::ErrorCode;

use crate::classic::StaticRejoin;
use crate::consumer::request::Refusal;
use crate::consumer::{Cluster, ConsumerGroup, Finish};
use crate::events::EventLog;
use crate::group::Group;
use crate::meters::{Event, Reporter};
use crate::offsets::{Deletion, PendingOffsets, Postponed};
use crate::record::Record;
use crate::request::{Committed, Join, Joined, Reply, Request};
use crate::settings::{ConsumerGroupConfig, Settings, ShareGroupConfig, StreamsGroupConfig};
use crate::share::{self, ShareGroup};
use crate::streams::{self, StreamsGroup};
use crate::timers::{Timer, Timers};

/// Committed offsets of one group. They are boxed, because even a map with one entry allocates room for 11.
pub(crate) type Offsets = BTreeMap<(TopicName, PartitionIndex), Box<Committed>>;

/// An action for the caller to carry out. Actions must be carried out in order.
#[derive(Debug)]
pub enum Action<To> {
    /// Send a reply once everything appended so far is committed.
    Reply {
        /// The recipient.
        to: To,
        /// The reply.
        reply: Reply,
    },
    /// Append the records as one batch, then call [`Shard::on_appended`] or [`Shard::on_append_failed`] before anything
    /// else.
    Append {
        /// The records, in order.
        records: Vec<Record>,
        /// The continuation to pass back.
        then: Continuation<To>,
    },
}

/// The continuation of an append.
#[derive(Debug)]
pub struct Continuation<To>(pub(crate) Purpose<To>);

#[derive(Debug)]
pub(crate) enum Purpose<To> {
    /// No request waits for the append.
    Keep,
    /// Like `Keep`, for the tombstones of expired offsets.
    Expiry,
    /// A request waits for the append. `failed` builds its reply from the error code if the append fails.
    Answer { to: To, reply: Reply, failed: fn(&Reply, ErrorCode) -> Reply },
    /// The assignment of this group's generation.
    Assignment { group: GroupId },
    /// A static member has rejoined under a new id.
    Rejoin(Box<StaticRejoin<To>>),
    /// A consumer group has changed.
    Consumer { finish: Box<Finish>, then: Box<Purpose<To>> },
    /// A streams group has changed.
    Streams { finish: Box<streams::Finish>, then: Box<Purpose<To>> },
    /// An empty consumer or streams group is deleted to make way for the classic group that this join creates.
    Join { join: Box<Join>, to: To },
    /// A group or some of its offsets are deleted, and more batches may follow.
    Deletion(Deletion<To>),
    /// A share group has changed.
    Share(Box<share::Pending<To>>),
}

/// The context of a protocol step: the time, the settings, and where timers and actions go.
pub(crate) struct Out<'s, To> {
    pub(crate) now: Now,
    pub(crate) settings: &'s Settings,
    pub(crate) timers: &'s mut Timers,
    pub(crate) events: &'s mut EventLog,
    pub(crate) actions: &'s mut Vec<Action<To>>,
}

impl<To> Out<'_, To> {
    pub(crate) fn reply(&mut self, to: To, reply: Reply) {
        self.actions.push(Action::Reply { to, reply });
    }

    /// Logs and refuses a join.
    pub(crate) fn refuse_join(&mut self, to: To, join: &Join, error: ErrorCode) {
        self.events.on_refused_join(self.now, join, error);
        self.reply(to, Reply::Join(Joined::refused(join.member.clone(), error)));
    }

    pub(crate) fn append(&mut self, records: Vec<Record>, purpose: Purpose<To>) {
        self.actions.push(Action::Append { records, then: Continuation(purpose) });
    }
}

/// The coordinator of one partition. `To` is the address of a reply, which is opaque to the shard.
#[derive(Debug)]
pub struct Shard<To> {
    pub(crate) settings: Settings,
    pub(crate) cluster: Cluster,
    /// Classic groups.
    pub(crate) groups: BTreeMap<GroupId, Group<To>>,
    pub(crate) consumers: BTreeMap<GroupId, ConsumerGroup>,
    pub(crate) shares: BTreeMap<GroupId, ShareGroup>,
    pub(crate) streams: BTreeMap<GroupId, StreamsGroup>,
    pub(crate) offsets: BTreeMap<GroupId, Offsets>,
    pub(crate) pending: PendingOffsets,
    pub(crate) postponed: Vec<Postponed>,
    pub(crate) timers: Timers,
    pub(crate) events: EventLog,
    pub(crate) reporter: Reporter,
    pub(crate) actions: Vec<Action<To>>,
    pub(crate) is_lag_measured: bool,
    is_wall_trusted: bool,
    /// False until the metadata has caught up with the loaded offsets. Until then, a missing topic may still exist.
    is_image_current: bool,
}

impl<To> Shard<To> {
    /// Creates an empty shard. Replay the partition into it, then call [`Shard::on_loaded`].
    pub fn new(settings: Settings) -> Shard<To> {
        Shard {
            settings,
            cluster: Cluster::default(),
            groups: BTreeMap::new(),
            consumers: BTreeMap::new(),
            shares: BTreeMap::new(),
            streams: BTreeMap::new(),
            offsets: BTreeMap::new(),
            pending: PendingOffsets::default(),
            postponed: Vec::new(),
            timers: Timers::default(),
            events: EventLog::default(),
            reporter: Reporter::default(),
            actions: Vec::new(),
            is_lag_measured: false,
            is_wall_trusted: true,
            is_image_current: true,
        }
    }

    /// Starts the members' sessions and the timers, after the partition has been replayed.
    pub fn on_loaded(&mut self, now: Now) {
        self.each_group(now, Group::resume);
        for id in self.consumers.keys().cloned().collect::<Vec<_>>() {
            self.start_sessions(now, &id);
        }
        self.start_share_sessions(now);
        self.start_streams_sessions(now);
        self.count_groups();
        if self.has_unbound_offsets() {
            self.timers.at(now.instant, Timer::BindOffsets);
        }
        self.timers.at(now.instant + self.settings.offsets_retention_check_interval, Timer::ExpireOffsets);
    }

    /// Updates the size limit of a batch of `__consumer_offsets`, which can change at any time.
    pub fn set_record_bytes_max(&mut self, bytes: usize) {
        self.settings.record_bytes_max = bytes;
    }

    /// Updates the broker's dynamic configuration of share groups.
    pub fn set_share_config(&mut self, config: &ShareGroupConfig) {
        self.settings.share.clone_from(config);
    }

    /// Updates the broker's dynamic configuration of streams groups.
    pub fn set_streams_config(&mut self, config: &StreamsGroupConfig) {
        if self.settings.streams != *config {
            self.settings.streams = config.clone();
        }
    }

    /// Sets whether the wall clock can be trusted. While it cannot, no offsets expire.
    pub fn set_wall_trusted(&mut self, is_trusted: bool) {
        self.is_wall_trusted = is_trusted;
    }

    /// Sets whether the observed image shows the election of this coordinator, and so all topics of its loaded offsets.
    pub fn set_image_current(&mut self, is_current: bool) {
        self.is_image_current = is_current;
    }

    /// Updates the cluster's metadata and the broker's dynamic configuration. Groups react at their next heartbeat.
    pub fn observe(&mut self, image: &Arc<Image>, config: &ConsumerGroupConfig) {
        self.cluster.update(image, !self.consumers.is_empty() || !self.shares.is_empty() || !self.streams.is_empty());
        if self.settings.consumer != *config {
            self.settings.consumer = config.clone();
        }
    }

    /// Handles a request. The reply goes to `to`, now or later.
    pub fn on_request(&mut self, now: Now, request: Request, to: To) -> Vec<Action<To>> {
        self.reporter.touch(now.instant);
        match request {
            Request::Sync(sync) if self.consumers.contains_key(&sync.who.group) => self.emulate_sync(now, &sync, to),
            Request::Heartbeat(who) if self.consumers.contains_key(&who.group) => self.emulate_heartbeat(now, &who, to),
            Request::Leave { group, members } if self.consumers.contains_key(&group) => {
                self.emulate_leave(now, &group, members, to);
            }
            Request::ConsumerHeartbeat(heartbeat) => self.consumer_heartbeat(now, *heartbeat, to),
            Request::ConsumerDescribe { group } => {
                self.reply(to, Reply::ConsumerDescribe(self.describe_consumer_group(&group)));
            }
            Request::StreamsHeartbeat(heartbeat) => self.streams_heartbeat(now, *heartbeat, to),
            Request::StreamsDescribe { group } => {
                self.reply(to, Reply::StreamsDescribe(self.describe_streams_group(&group)));
            }
            Request::Join(join) => self.join(now, join, to),
            Request::Sync(sync) => self.sync(now, sync, to),
            Request::Heartbeat(who) => self.heartbeat(now, &who, to),
            Request::Leave { group, members } => self.leave(now, &group, members, to),
            Request::OffsetCommit(commit) => self.commit_offsets(now, commit, to),
            Request::OffsetFetch { group, partitions, require_stable, member, epoch } => {
                let checked = self.consumers.get(&group).map_or(Ok(()), |one| one.check_fetch(member.as_ref(), epoch));
                let checked = self.streams.get(&group).map_or(checked, |one| one.check_fetch(member.as_ref(), epoch));
                let reply = checked.map(|()| self.fetch_offsets(&group, partitions, require_stable));
                self.reply(to, Reply::OffsetFetch(reply));
            }
            Request::OffsetDelete { group, partitions } => self.delete_offsets(now, &group, partitions, to),
            Request::Share { group, request } => self.on_share_request(now, &group, *request, to),
            Request::Delete { group } if self.shares.contains_key(&group) => self.reply(to, Reply::IsShareGroup),
            Request::Delete { group } => self.delete_group(now, &group, to),
            Request::Describe { group } => self.reply(to, Reply::Describe(self.describe(&group))),
            Request::LastRebalance { group } => self.reply(to, Reply::LastRebalance(self.last_rebalance(&group))),
            Request::List => self.reply(to, Reply::List(self.list())),
        }
        std::mem::take(&mut self.actions)
    }

    /// Replays the records of an [`Action::Append`], which were appended at `offset`, and runs the continuation.
    pub fn on_appended(
        &mut self,
        now: Now,
        offset: Offset,
        records: &[Record],
        then: Continuation<To>,
    ) -> Vec<Action<To>> {
        let purpose = match then.0 {
            Purpose::Rejoin(rejoin) => {
                self.with_group(now, &rejoin.group.clone(), |group, out| group.finish_static_rejoin(*rejoin, out));
                Purpose::Keep
            }
            other => other,
        };
        if let Purpose::Consumer { finish, .. } = &purpose {
            self.before_replay(now, finish);
        }
        for (place, record) in records.iter().enumerate() {
            // Records that were decided on this state cannot conflict with it.
            let replayed = self.replay(Offset(offset.0 + place as i64), record);
            debug_assert_eq!(replayed, Ok(()));
        }
        self.forget_rebalances(records);
        self.reporter.add_records(records, matches!(purpose, Purpose::Expiry));
        self.reporter.touch(now.instant);
        self.proceed(now, purpose, records);
        std::mem::take(&mut self.actions)
    }

    /// Runs a continuation after its records were replayed.
    fn proceed(&mut self, now: Now, purpose: Purpose<To>, records: &[Record]) {
        match purpose {
            Purpose::Consumer { finish, then } => {
                self.finish(now, *finish, records);
                self.proceed(now, *then, records);
            }
            Purpose::Streams { finish, then } => {
                self.finish_streams(now, *finish);
                self.proceed(now, *then, records);
            }
            Purpose::Answer { to, reply, .. } => self.reply(to, reply),
            Purpose::Assignment { group } => {
                self.reporter.add(Event::ClassicRebalance, 1);
                self.with_group(now, &group, |group, out| group.hand_over(out));
            }
            Purpose::Join { join, to } => self.join(now, *join, to),
            Purpose::Share(pending) => self.conclude_share(now, *pending, Ok(())),
            Purpose::Deletion(deletion) => self.continue_deletion(now, deletion),
            Purpose::Keep | Purpose::Expiry | Purpose::Rejoin(_) => {}
        }
    }

    /// Handles an [`Action::Append`] whose records are not in the log and never will be.
    pub fn on_append_failed(&mut self, now: Now, error: ErrorCode, then: Continuation<To>) -> Vec<Action<To>> {
        match then.0 {
            Purpose::Keep | Purpose::Expiry => {}
            Purpose::Consumer { finish, then } => {
                self.abandon(now, &finish);
                return self.on_append_failed(now, error, Continuation(*then));
            }
            Purpose::Streams { finish, then } => {
                self.abandon_streams(now, &finish);
                return self.on_append_failed(now, error, Continuation(*then));
            }
            Purpose::Join { join, to } => self.reply(to, Reply::Join(Joined::refused(join.member, error))),
            Purpose::Share(pending) => self.conclude_share(now, *pending, Err(error)),
            Purpose::Deletion(Deletion { to, failed, .. }) => self.reply(to, failed(error)),
            Purpose::Answer { to, reply, failed } => self.reply(to, failed(&reply, error)),
            Purpose::Assignment { group } => self.with_group(now, &group, |group, out| group.take_back(error, out)),
            Purpose::Rejoin(rejoin) => self.with_group(now, &rejoin.group.clone(), |_, out| rejoin.refuse(error, out)),
        }
        std::mem::take(&mut self.actions)
    }

    /// Returns when [`Shard::on_time`] must be called next.
    pub fn next_due(&self) -> Option<Instant> {
        self.timers.next_due().into_iter().chain(self.reporter.due).min()
    }

    /// Fires the timers that are due.
    pub fn on_time(&mut self, now: Now) -> Vec<Action<To>> {
        if self.is_count_due(now.instant) {
            self.count_groups();
        }
        let set = self.timers.cutoff();
        while let Some(timer) = self.timers.pop(now.instant, set) {
            self.reporter.touch(now.instant);
            match timer {
                // The next removal must be decided on the result of this one, so the other timers wait for the next call.
                Timer::Consumer(group, member) => {
                    if self.expire_consumer(now, &group, &member) {
                        break;
                    }
                }
                Timer::Streams(group, member) => {
                    if self.expire_streams_member(now, &group, &member) {
                        break;
                    }
                }
                Timer::Share(group, member) => {
                    self.expire_share_member(now, &group, &member);
                    break;
                }
                Timer::Heartbeat(group, member) => {
                    self.with_group(now, &group, |group, out| group.expire(&member, out));
                }
                Timer::Pending(group, member) => {
                    self.with_group(now, &group, |group, out| group.expire_pending(&member, out));
                    self.forget_if_never_joined(&group);
                }
                Timer::Join(group) => self.with_group(now, &group, Group::join_is_due),
                Timer::Sync(group) => self.with_group(now, &group, Group::sync_is_due),
                Timer::BindOffsets if self.has_unbound_offsets() => {
                    if self.is_image_current {
                        self.bind_offsets();
                    }
                    // The append may fail, and offsets in open transactions are left out.
                    self.timers.at(now.instant + Duration::from_secs(5), Timer::BindOffsets);
                }
                Timer::BindOffsets => {}
                Timer::PostponeExpiry => self.postpone_expiry(now),
                Timer::ExpireOffsets => {
                    if self.is_wall_trusted && self.postponed.is_empty() {
                        self.expire_offsets(now);
                    }
                    self.timers.at(now.instant + self.settings.offsets_retention_check_interval, Timer::ExpireOffsets);
                }
            }
        }
        std::mem::take(&mut self.actions)
    }

    /// Fails all waiting requests after this broker has lost the partition. The shard must not be used afterwards.
    pub fn on_leadership_lost(&mut self, now: Now) -> Vec<Action<To>> {
        self.each_group(now, |group, out| {
            for member in group.members.values_mut() {
                member.refuse(ErrorCode::NotCoordinator, out);
            }
        });
        std::mem::take(&mut self.actions)
    }

    /// Returns the offsets and generations of the log, as records. Tests compare them with those of a shard that replayed the
    /// log. For a group that is rebalancing, this is its last generation.
    pub fn live_records(&self) -> impl Iterator<Item = Record> {
        let offsets = self.offsets.iter().flat_map(|(group, offsets)| {
            offsets.iter().map(|(place, committed)| Record::offset(group, place, Some(Committed::clone(committed))))
        });
        let groups = self.groups.values().filter_map(|group| {
            let generation = group.kept.as_deref()?.clone();
            Some(Record::Group { group: group.id.clone(), generation: Some(generation) })
        });
        let consumers = self
            .consumers
            .iter()
            .flat_map(|(id, group)| group.live_changes().map(|change| Record::Consumer { group: id.clone(), change }));
        let shares = self.shares.iter().flat_map(|(id, group)| {
            group.stored.live_changes().map(|change| Record::Share { group: id.clone(), change })
        });
        let streams = self
            .streams
            .iter()
            .flat_map(|(id, group)| group.live_changes().map(|change| Record::Streams { group: id.clone(), change }));
        offsets.chain(groups).chain(consumers).chain(shares).chain(streams)
    }

    /// Returns whether there is a group of any type with this name. Committed offsets alone count as a classic group.
    pub fn has_group(&self, id: &GroupId) -> bool {
        self.has_typed_group(id) || self.offsets.contains_key(id) || self.pending.has_group(id)
    }

    /// Returns the groups that consist of offsets alone, committed or pending.
    pub(crate) fn simple_groups(&self) -> impl Iterator<Item = &GroupId> {
        let pending = self.pending.groups().filter(|id| !self.offsets.contains_key(*id));
        self.offsets.keys().chain(pending).filter(|id| !self.has_typed_group(id))
    }

    pub(crate) fn has_typed_group(&self, id: &GroupId) -> bool {
        self.groups.contains_key(id)
            || self.consumers.contains_key(id)
            || self.shares.contains_key(id)
            || self.streams.contains_key(id)
    }

    /// Removes a group that nobody ever joined, so that clients which only request a member id leave nothing behind.
    pub(crate) fn forget_if_never_joined(&mut self, id: &GroupId) {
        if self.groups.get(id).is_some_and(Group::was_never_joined) {
            self.groups.remove(id);
        }
    }

    /// Runs a protocol step on a classic group, if it exists.
    pub(crate) fn with_group(&mut self, now: Now, id: &GroupId, step: impl FnOnce(&mut Group<To>, &mut Out<'_, To>)) {
        if let Some(group) = self.groups.get_mut(id) {
            let Shard { settings, timers, events, actions, .. } = self;
            let mut out = Out { now, settings, timers, events, actions };
            step(group, &mut out);
        }
    }

    pub(crate) fn reply(&mut self, to: To, reply: Reply) {
        self.actions.push(Action::Reply { to, reply });
    }

    /// Returns the error for an id that is not that of a group of this type.
    pub(crate) fn not_found(&self, group_type: &str, id: &GroupId) -> Refusal {
        let reason = if self.has_group(id) { format!("is not a {group_type} group") } else { "not found".to_owned() };
        Refusal::new(ErrorCode::GroupIdNotFound, format!("Group {id} {reason}."))
    }

    /// Returns the context for a step outside of a group.
    pub(crate) fn out(&mut self, now: Now) -> Out<'_, To> {
        let Shard { settings, timers, events, actions, .. } = self;
        Out { now, settings, timers, events, actions }
    }

    fn each_group(&mut self, now: Now, mut step: impl FnMut(&mut Group<To>, &mut Out<'_, To>)) {
        let Shard { settings, timers, events, actions, .. } = self;
        let mut out = Out { now, settings, timers, events, actions };
        for group in self.groups.values_mut() {
            step(group, &mut out);
        }
    }
}

#[cfg(test)]
mod tests;
