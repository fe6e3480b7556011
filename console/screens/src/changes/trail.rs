//! The latest changes of the brokers' audit trail, for visitors who may read its topic.
//!
//! These visitors share one copy, which each request extends over its own visitor's connection. A row of the trail is
//! never left out in favor of an entry of the journal, because those can be forged.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use ottla_advice::audit::{describe, word};
use ottla_advice::count;
use ottla_audit::{Action, Event, Kind, TOPIC};
use ottla_console_cluster::journal::{Change, Difference, Entry, Subject};
use ottla_console_cluster::{Call, Connection, Operation, Problem, Tried, View};
use ottla_observer::trail::{self, Stored, Trail};
use ottla_search::Masks;
use ottla_vocabulary::{Offset, TopicId};
use parking_lot::Mutex;
use tokio::time::timeout;

use super::ECHO_MS;

/// The most records that are read to catch up, and the size of the kept events as JSON. A trail may have a gigabyte.
const RECORDS_MAX: i64 = 50_000;
const BYTES_MAX: usize = 1 << 20;

/// The milliseconds within which one author's events about single partitions count as one change.
const SAME_CHANGE_MS: u64 = 2000;

/// The longest wait of a page. The next request continues.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// An event in the form of the journal's entries.
#[derive(Clone)]
pub(super) struct Audited {
    pub(super) entry: Entry,
    pub(super) action: Action,
    /// The author's address and client id.
    pub(super) origin: Option<String>,
    offset: Offset,
    bytes: usize,
}

/// The part of the trail that a visitor gets.
#[derive(Default)]
pub(super) struct Excerpt {
    /// The events, sorted by time.
    pub(super) events: Vec<Arc<Audited>>,
    /// A sentence that says how much of the trail is shown.
    pub(super) extent: String,
    pub(super) warning: Option<String>,
}

#[derive(Default)]
struct Latest {
    topic: TopicId,
    events: VecDeque<Arc<Audited>>,
    bytes: usize,
    /// The offset at which reading continues.
    next: i64,
    /// True if older events were skipped or dropped.
    is_cut: bool,
}

pub(super) async fn observe(call: &Call, view: &View) -> Excerpt {
    let Some(topic) = view.topic(TOPIC).ok().filter(|topic| view.operations(topic).contains(Operation::Read)) else {
        let extent = format!("Their authors need Ottla's audit trail, and the right Read on `{TOPIC}`.");
        return Excerpt { extent, ..Excerpt::default() };
    };
    if !Masks::of_topic(&call.cluster.settings().masks, TOPIC, &[]).is_empty() {
        let extent = format!("A mask applies to `{TOPIC}`, so the audit trail is only shown in Messages.");
        return Excerpt { extent, ..Excerpt::default() };
    }
    let shared = call.cluster.part::<Mutex<Latest>>();
    let failure = match timeout(WAIT_MAX, Box::pin(catch_up(call, &shared, topic.id))).await {
        Ok(read) => read.err().map(|problem| problem.answer),
        Err(_) => Some("It is still being read.".to_owned()),
    };
    let latest = shared.lock();
    let mut events: Vec<_> = latest.events.iter().cloned().collect();
    events.sort_by_key(|event| event.entry.at);
    let extent = match latest.is_cut {
        true => "The latest changes of the audit trail are included; `ottla audit` prints all.",
        false => "All changes of the audit trail are included.",
    };
    let warning = failure.map(|reason| format!("The newest events of the audit trail may be missing. {reason}"));
    Excerpt { events, extent: extent.to_owned(), warning }
}

impl Excerpt {
    /// Returns whether the trail has the change of a topic that the console has only noticed.
    pub(super) fn explains(&self, noticed: &Entry) -> bool {
        if noticed.who.is_some() || !matches!(noticed.change.subject, Subject::Topic(_)) {
            return false;
        }
        let age = |entry: &Entry| noticed.at.saturating_sub(entry.at);
        let first = self.events.partition_point(|event| ECHO_MS.end <= age(&event.entry));
        let near = self.events[first..].iter().take_while(|event| ECHO_MS.contains(&age(&event.entry)));
        let mut near = near.filter(|event| event.entry.change.subject == noticed.change.subject);
        if noticed.change.differences.is_empty() {
            return near.any(|event| event.entry.change.what == noticed.change.what);
        }
        // Each setting has its own event.
        let altered = near.filter(|event| event.action == Action::Alter);
        let listed: Vec<&Difference> = altered.flat_map(|event| &event.entry.change.differences).collect();
        noticed.change.differences.iter().all(|one| listed.iter().any(|own| super::causes(own, one)))
    }
}

async fn catch_up(call: &Call, latest: &Mutex<Latest>, topic: TopicId) -> Result<(), Problem> {
    let attempt = "read the audit trail";
    let mut admin = call.visitor.admin().await?;
    let Some(offsets) = Box::pin(trail::offsets(&mut admin, None)).await.tried(attempt)? else { return Ok(()) };
    let start = latest.lock().resume(topic, offsets.start, offsets.end);
    if offsets.end <= start {
        return Ok(());
    }
    let Connection { bootstrap, settings } = call.visitor.connection();
    let mut reader = Trail::start(&bootstrap, settings, start);
    while reader.position() < offsets.end {
        let events = reader.read().await.tried(attempt)?;
        latest.lock().add(topic, &events, reader.position());
    }
    Ok(())
}

impl Latest {
    /// Drops the events that the topic no longer has, and returns the offset at which to read.
    fn resume(&mut self, topic: TopicId, start: Offset, end: Offset) -> Offset {
        let first = start.0.max(end.0 - RECORDS_MAX);
        if self.topic != topic || self.next < first {
            *self = Latest { topic, next: first, is_cut: start.0 < first, ..Latest::default() };
        }
        while self.events.front().is_some_and(|event| event.offset < start) {
            self.drop_oldest();
        }
        Offset(self.next)
    }

    /// Adds the changes that no other request has added meanwhile.
    fn add(&mut self, topic: TopicId, events: &[Stored], next: Offset) {
        if self.topic != topic {
            return;
        }
        for stored in events {
            if self.next <= stored.offset.0 && !stored.event.action.is_access() {
                let event = audited(stored);
                match self.events.back_mut().filter(|last| last.is_continued_by(&event)) {
                    Some(last) => self.bytes += Arc::make_mut(last).absorb(event),
                    None => {
                        self.bytes += event.bytes;
                        self.events.push_back(Arc::new(event));
                    }
                }
            }
        }
        self.next = self.next.max(next.0);
        while BYTES_MAX < self.bytes {
            self.drop_oldest();
            self.is_cut = true;
        }
    }

    fn drop_oldest(&mut self) {
        self.bytes -= self.events.pop_front().map_or(0, |event| event.bytes);
    }
}

impl Audited {
    /// Returns true if both are parts of one election or reassignment, which has an event for each partition.
    fn is_continued_by(&self, next: &Audited) -> bool {
        matches!(self.action, Action::Elect | Action::Reassign)
            && (self.action, &self.entry.who, &self.origin) == (next.action, &next.entry.who, &next.origin)
            && self.entry.at.abs_diff(next.entry.at) < SAME_CHANGE_MS
    }

    /// Adds the partitions of another event, and returns the bytes that this takes.
    fn absorb(&mut self, next: Audited) -> usize {
        let (own, other) =
            (std::mem::replace(&mut self.entry.change, Change::new(Subject::Cluster, "")), next.entry.change);
        let topic = other.topics().find(|topic| own.topics().all(|known| known != *topic)).map(str::to_owned);
        let mut change = own.with_differences(other.differences);
        let bytes = if change.more_differences == 0 { next.bytes } else { topic.as_ref().map_or(0, String::len) };
        change.other_topics.extend(topic);
        let verb = if self.action == Action::Elect { "Elected leaders" } else { "Reassigned replicas" };
        let partitions = count(change.differences.len() + change.more_differences, "partition");
        change.what = format!("{verb} of {partitions} in {}.", count(change.topics().count(), "topic"));
        (self.entry.change, self.bytes) = (change, self.bytes + bytes);
        bytes
    }
}

fn audited(Stored { offset, event, json }: &Stored) -> Audited {
    let values = event.changes.iter().map(|one| Difference::new(&one.key, one.old.as_ref(), one.new.as_ref()));
    let change = Change::new(subject(event), format!("{}.", describe(event)));
    let author = event.author.as_ref();
    let entry = Entry {
        id: format!("audit-{}", offset.0),
        at: event.time_ms,
        who: author.map(|author| word(&author.principal)),
        puts_back: None,
        // Equal values stay, because a secret is hidden both before and after its change.
        change: Change { differences: values.collect(), ..change },
    };
    let origin = author.map(|author| format!("from {} with client id {}", author.address, word(&author.client_id)));
    Audited { entry, action: event.action, origin, offset: *offset, bytes: json.len() }
}

fn subject(event: &Event) -> Subject {
    match event.kind {
        Kind::Topic => Subject::Topic(event.name.clone()),
        Kind::Group => Subject::Group(event.name.clone()),
        _ => Subject::Cluster,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_is_one_change() {
        let stored = |offset: i64, time_ms, topic| {
            let event = Event::new(time_ms, Action::Elect, Kind::Topic, topic);
            Stored {
                offset: Offset(offset),
                event: event.with(&offset.to_string(), Some("1"), Some("2")),
                json: vec![0; 9],
            }
        };
        let first = (0..70).map(|offset| stored(offset, 0, if offset < 9 { "orders" } else { "refunds" }));
        let mut latest = Latest::default();
        latest.add(TopicId::default(), &Vec::from_iter(first.chain([stored(70, 60_000, "orders")])), Offset(71));
        let rows = Vec::from_iter(latest.events.iter().map(|event| event.entry.change.what.as_str()));
        assert_eq!(rows, ["Elected leaders of 70 partitions in 2 topics.", "Elected leaders of topic orders."]);
        assert_eq!(latest.bytes, latest.events.iter().map(|event| event.bytes).sum::<usize>());
    }

    #[test]
    fn the_copy_has_each_change_once_and_stays_within_its_size() {
        let stored = |offset, action| Stored {
            offset: Offset(offset),
            event: Event::new(0, action, Kind::Topic, "orders"),
            json: vec![0; BYTES_MAX / 2],
        };
        let kept = |latest: &Latest| latest.events.iter().map(|event| event.offset.0).collect::<Vec<_>>();
        let topic = TopicId::default();
        let mut latest = Latest::default();
        for _ in 0..2 {
            latest.add(topic, &[stored(0, Action::Create), stored(1, Action::Read)], Offset(2));
        }
        assert_eq!((kept(&latest), latest.is_cut), (vec![0], false));
        latest.add(topic, &[stored(2, Action::Alter), stored(3, Action::Delete)], Offset(4));
        assert_eq!((kept(&latest), latest.is_cut), (vec![2, 3], true));
        assert_eq!(latest.resume(topic, Offset(3), Offset(9)), Offset(4));
        assert_eq!(kept(&latest), [3]);
        assert_eq!(latest.resume(topic, Offset(3), Offset(RECORDS_MAX + 9)), Offset(9));
        assert!(latest.events.is_empty());
    }
}
