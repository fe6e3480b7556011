//! Logs the changes of members and the rebalances of all types of groups, and remembers why each group last rebalanced.
//!
//! Kafka's records have no place for a reason, so a new coordinator knows none.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_vocabulary::{GroupId, MemberId, Now, Timestamp};
use ottla_waiting::{LogLimit, clipped};
use ottla_wire::ErrorCode;

use crate::consumer::request::Refusal;
use crate::group::Group;
use crate::record::Record;
use crate::request::Join;
use crate::shard::Shard;

/// The limits for the lines of all groups of a node.
#[derive(Debug, Default)]
pub struct GroupLogLimit {
    /// This limit covers the restart of an application with 200 members.
    pub(crate) changes: LogLimit<500>,
    /// A refused client may retry without a pause, which must not crowd out the changes.
    pub(crate) refusals: LogLimit<100>,
}

/// The length at which a remembered reason is cut.
const REASON_BYTES_MAX: usize = 400;
/// The length at which an id is cut in a remembered reason.
const ID_BYTES_MAX: usize = 100;
/// The memory of a remembered rebalance.
pub(crate) const LAST_REBALANCE_BYTES: usize = REASON_BYTES_MAX + 100;

/// The fixed reasons of Java's consumer, which are the only ones that are remembered. Any other text may name a topic that
/// the group no longer reads, so that nobody's right to see it is checked.
const KNOWN_REASONS: [&str; 11] = [
    "cached metadata has changed",
    "consumer poll timeout has expired",
    "consumer pro-actively leaving the group",
    "encountered ILLEGAL_GENERATION",
    "encountered UNKNOWN_MEMBER_ID",
    "need to revoke partitions",
    "rebalance enforced by user",
    "received assignment does not match the current subscription",
    "subscription has changed",
    "the consumer is being closed",
    "the consumer unsubscribed from all topics",
];

/// The event that began a group's latest rebalance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastRebalance {
    /// Its time.
    pub at: Timestamp,
    /// The member and the cause, as a clause.
    pub reason: Box<str>,
}

/// The kind of an event. Those up to `WarmedUp` are about a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    Joined,
    Left,
    Away,
    Replaced,
    Changed,
    NewMetadata,
    LeaderRejoined,
    SessionTimeout,
    JoinTimeout,
    SyncTimeout,
    RebalanceTimeout,
    WarmedUp,
    Topics,
    Initialized,
    Settings,
    Downgraded,
    TooLarge,
    NotStored,
}

impl Cause {
    fn as_str(self) -> &'static str {
        match self {
            Cause::Joined => "joined",
            Cause::Left => "left",
            Cause::Away => "left for a restart",
            Cause::Replaced => "replaced the member with the same group.instance.id",
            Cause::Changed => "changed its subscription or settings",
            Cause::NewMetadata => "rejoined with a changed subscription or other owned partitions",
            Cause::LeaderRejoined => "rejoined as the leader",
            Cause::SessionTimeout => "was removed after its session timeout",
            Cause::JoinTimeout => "was removed for not rejoining within the rebalance timeout",
            Cause::SyncTimeout => "was removed for not fetching its assignment within the rebalance timeout",
            Cause::RebalanceTimeout => "was removed for not confirming its assignment within the rebalance timeout",
            Cause::WarmedUp => "became ready to take over a task",
            Cause::Topics => "the subscribed topics or their partitions changed",
            Cause::Initialized => "partitions became ready to be assigned",
            Cause::Settings => "the group's settings changed",
            Cause::Downgraded => "the group returned to the classic protocol",
            Cause::TooLarge => "the group exceeded group.max.size",
            Cause::NotStored => "the assignment could not be stored",
        }
    }
}

/// A change of a member or a group.
#[derive(Debug)]
pub(crate) struct Event {
    cause: Cause,
    member: Option<Subject>,
    /// The client's own explanation (KIP-800).
    client_reason: Option<String>,
}

#[derive(Debug)]
struct Subject {
    id: MemberId,
    client_id: String,
    host: String,
}

impl Event {
    pub(crate) fn of_group(cause: Cause) -> Event {
        Event { cause, member: None, client_reason: None }
    }

    pub(crate) fn of_member(cause: Cause, id: &MemberId, client_id: &str, host: &str) -> Event {
        let host = host.trim_start_matches('/').to_owned();
        let member = Subject { id: id.clone(), client_id: clipped(client_id).to_owned(), host };
        Event { cause, member: Some(member), client_reason: None }
    }

    pub(crate) fn with_reason(self, reason: Option<&str>) -> Event {
        Event { client_reason: reason.filter(|text| !text.is_empty()).map(str::to_owned), ..self }
    }

    fn clause(&self) -> Box<str> {
        let cause = self.cause.as_str();
        let Some(Subject { id, client_id, host }) = &self.member else { return cause.into() };
        let [id, client_id] = [id.as_str(), client_id].map(|text| &text[..text.floor_char_boundary(ID_BYTES_MAX)]);
        let said = self.client_reason.as_deref().unwrap_or_default();
        let known = KNOWN_REASONS.into_iter().find(|known| said.starts_with(*known));
        let own = known.map(|text| format!(", saying {text:?}")).unwrap_or_default();
        let clause = format!("{client_id} at {host} (member {id}) {cause}{own}");
        clause[..clause.floor_char_boundary(REASON_BYTES_MAX)].into()
    }
}

/// The events of a draft. They are published once its records are in the log.
#[derive(Debug, Default)]
pub(crate) struct Events {
    changes: Vec<Event>,
    /// The new group epoch and its cause.
    rebalance: Option<(i32, Event)>,
}

impl Events {
    pub(crate) fn add(&mut self, event: Event) {
        self.changes.push(event);
    }

    /// Notes a new group epoch. Its cause is the draft's last change of a member, or else `otherwise`.
    pub(crate) fn on_epoch(&mut self, epoch: i32, otherwise: Cause) {
        let known = self.rebalance.take().map(|(_, event)| event);
        let event = known.or_else(|| self.changes.pop_if(|last| last.cause != Cause::Replaced));
        self.rebalance = Some((epoch, event.unwrap_or_else(|| Event::of_group(otherwise))));
    }
}

/// The recipient of a shard's events.
#[derive(Debug, Default)]
pub(crate) struct EventLog {
    pub(crate) limit: Arc<GroupLogLimit>,
    last: BTreeMap<GroupId, LastRebalance>,
}

impl EventLog {
    pub(crate) fn publish(&mut self, now: Now, group: &GroupId, events: Events) {
        events.changes.iter().for_each(|event| self.on_member(now, group, event));
        if let Some((epoch, event)) = events.rebalance {
            self.on_rebalance(now, group, epoch, &event);
        }
    }

    /// Logs an event that begins no rebalance.
    pub(crate) fn on_member(&self, now: Now, group: &GroupId, event: &Event) {
        self.write(now, group, None, event, "a member changed");
    }

    /// Logs and remembers the event that begins the rebalance towards a generation or group epoch.
    pub(crate) fn on_rebalance(&mut self, now: Now, group: &GroupId, generation: i32, event: &Event) {
        self.write(now, group, Some(generation), event, "rebalancing the group");
        self.last.insert(group.clone(), LastRebalance { at: now.wall, reason: event.clause() });
    }

    /// Logs the end of a classic group's rebalance.
    pub(crate) fn on_completed<To>(&self, now: Now, completed: &Group<To>) {
        let group = clipped(completed.id.as_str());
        let count = completed.members.len();
        self.limit.changes.write(now.instant, |omitted_before| {
            tracing::info!(group, generation = completed.generation, count, omitted_before, "completed a rebalance");
        });
    }

    /// Logs the removal of a member that has missed a deadline.
    pub(crate) fn on_timeout(&self, now: Now, group: &GroupId, member: &MemberId, cause: Cause) {
        let [group, member] = [group.as_str(), member.as_str()].map(clipped);
        let timeout = if cause == Cause::SessionTimeout { "session" } else { "rebalance" };
        self.limit.changes.write(now.instant, |omitted_before| {
            tracing::info!(group, member, omitted_before, "removing a member after its {timeout} timeout");
        });
    }

    /// Logs a refused heartbeat or sync if it fences a member or keeps it out.
    pub(crate) fn on_refused(&self, now: Now, group: &GroupId, member: &MemberId, refusal: &Refusal) {
        if !keeps_out(refusal.code) {
            return;
        }
        let [group, member] = [group.as_str(), member.as_str()].map(clipped);
        let reason = refusal.message.as_deref().map(clipped);
        self.limit.refusals.write(now.instant, |omitted_before| {
            tracing::info!(group, member, error = refusal.code.name(), reason, omitted_before, "refused a member");
        });
    }

    /// Logs a refused join if it keeps a member out. A new member has no id yet, so the line names its client.
    pub(crate) fn on_refused_join(&self, now: Now, join: &Join, code: ErrorCode) {
        if !keeps_out(code) {
            return;
        }
        let [group, member, client_id] =
            [join.group.as_str(), join.member.as_str(), join.client_id.as_str()].map(clipped);
        let host = join.client_host.trim_start_matches('/');
        self.limit.refusals.write(now.instant, |omitted_before| {
            tracing::info!(group, member, client_id, host, error = code.name(), omitted_before, "refused a member");
        });
    }

    /// Clients' texts are string fields, which the log escapes.
    fn write(&self, now: Now, group: &GroupId, generation: Option<i32>, event: &Event, message: &str) {
        let member = event.member.as_ref();
        self.limit.changes.write(now.instant, |omitted_before| {
            tracing::info!(
                group = clipped(group.as_str()),
                generation,
                member = member.map(|one| clipped(one.id.as_str())),
                client_id = member.map(|one| one.client_id.as_str()),
                host = member.map(|one| one.host.as_str()),
                reason = event.cause.as_str(),
                client_reason = event.client_reason.as_deref(),
                omitted_before,
                "{message}"
            );
        });
    }
}

/// Returns whether an error fences a member or keeps it out, unlike those of an ordinary rebalance.
fn keeps_out(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::FencedInstanceId
            | ErrorCode::FencedMemberEpoch
            | ErrorCode::GroupMaxSizeReached
            | ErrorCode::InconsistentGroupProtocol
            | ErrorCode::InvalidSessionTimeout
            | ErrorCode::UnreleasedInstanceId
    )
}

impl<To> Shard<To> {
    /// Returns a group's last rebalance and its topics.
    pub(crate) fn last_rebalance(&self, id: &GroupId) -> Option<(LastRebalance, BTreeSet<String>)> {
        let last = self.events.last.get(id)?.clone();
        let consumed = self.consumers.get(id).into_iter().flat_map(|group| group.subscribed_topics());
        let shared = self.shares.get(id).into_iter().flat_map(|group| group.stored.subscribed_topics());
        let streamed = self.streams.get(id).and_then(|group| group.topology()).into_iter().flat_map(|one| one.topics());
        let mut topics = self.groups.get(id).and_then(Group::subscribed_topics).unwrap_or_default();
        topics.extend(consumed.chain(shared).chain(streamed).map(str::to_owned));
        Some((last, topics))
    }

    /// Forgets the rebalances of the groups that these replayed records have deleted.
    pub(crate) fn forget_rebalances(&mut self, records: &[Record]) {
        for id in records.iter().filter(|record| !matches!(record, Record::Offset { .. })).filter_map(Record::group) {
            if !self.has_typed_group(id) {
                self.events.last.remove(id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Duration;

    use super::*;

    #[test]
    fn a_remembered_reason_quotes_no_topic() {
        for (said, quoted) in [
            ("consumer poll timeout has expired.", r#", saying "consumer poll timeout has expired""#),
            ("subscription has changed from [salaries] to [orders]", r#", saying "subscription has changed""#),
            ("salaries was deleted", ""),
        ] {
            let event = Event::of_member(Cause::Left, &MemberId::new("m"), "app", "/::1").with_reason(Some(said));
            assert_eq!(event.clause().into_string(), format!("app at ::1 (member m) left{quoted}"));
        }
    }

    #[test]
    fn refusals_do_not_crowd_out_rebalances() {
        let log = EventLog::default();
        let now = Now::default();
        let join = Join {
            group: GroupId::new("g"),
            member: MemberId::new("m"),
            instance: None,
            client_id: String::new(),
            client_host: String::new(),
            protocol_type: String::new(),
            protocols: Vec::new(),
            session_timeout: Duration::ZERO,
            rebalance_timeout: Duration::ZERO,
            requires_member_id: false,
            can_skip_assignment: false,
            unique: String::new(),
            reason: None,
        };
        for _ in 0..1000 {
            log.on_refused_join(now, &join, ErrorCode::InvalidSessionTimeout);
            log.on_refused(now, &join.group, &join.member, &Refusal::from(ErrorCode::FencedMemberEpoch));
        }
        let mut written = Vec::new();
        log.limit.refusals.write(now.instant, |_| written.push("refusal"));
        log.limit.changes.write(now.instant, |_| written.push("change"));
        assert_eq!(written, ["change"]);
    }
}
