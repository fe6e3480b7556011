//! Kafka's replication throttles (KIP-73): rates on the brokers, and on each topic two lists of the replicas that the rates
//! apply to. Ottla's brokers need them only for moves between directories, because a reassignment carries its own rate.
//!
//! Our throttles are recognizable in the cluster itself, so they can be cleared after a crash without any stored state, and a
//! user's own are never changed. Our entries in a list stand between two markers, and our rates end in fixed digits.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::configs::{Origin, ResourceType};
use ottla_client::admin::members::{PartitionName, Reassignment};
use ottla_client::backoff::Backoff;
use ottla_client::{Admin, ClientError, ConfigChange, Effect};
use ottla_vocabulary::NodeId;

/// The keys of a topic's lists: the replicas that send, and those that receive.
pub(super) const LISTS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// The keys of the rates: for sending, for receiving, and for copying between directories.
const RATES: [&str; 3] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];
/// The partitions of the markers before and after our entries. No topic can have them.
const MARKERS: [i32; 2] = [i32::MAX - 1, i32::MAX];
/// The last three digits of our rates. A person chooses round numbers or powers of two. If this changes, a new release
/// does not clear the throttles of an older one.
const RATE_MARK: u64 = 713;
/// How often a change is sent until the connected broker reports it. With the backoff this takes a few seconds.
const ATTEMPTS_MAX: usize = 8;

/// Who sets a throttle. Neither touches the other's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The operator or `ottla balance`. Its rates are cluster-wide, so that they can be cleared while a broker is down.
    Balancer = 1,
    /// `ottla reassign`. Its rates are set on each broker, where Kafka's script expects them.
    Reassign = 2,
}

/// The limits that should be in force.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Throttle {
    /// The bytes per second that each broker may send and receive for `moves`.
    pub replication_rate: Option<u64>,
    /// The moves between brokers.
    pub moves: BTreeMap<PartitionName, Reassignment>,
    /// The bytes per second that each broker may copy between its directories.
    pub directory_rate: Option<u64>,
}

/// The throttles that are in force, whoever has set them.
#[derive(Clone, Debug, Default)]
pub(super) struct Present {
    /// The lists of all topics.
    pub(super) lists: Settings,
    /// The rates where the owner sets its own.
    pub(super) rates: Settings,
}

/// Settings by key, for each topic or broker. The brokers' default has an empty name.
pub(super) type Settings = BTreeMap<String, BTreeMap<String, String>>;
type Changes = BTreeMap<String, BTreeMap<String, ConfigChange>>;

/// Replaces the owner's throttle. Returns the rates that someone else has set, as sentences: they stay, and apply in place
/// of the wanted ones.
///
/// # Errors
/// When a request fails. Calling it again completes the change.
pub async fn set(admin: &mut Admin, owner: Owner, wanted: &Throttle) -> Result<Vec<String>, ClientError> {
    let mut backoff = Backoff::new();
    let mut foreign = Vec::new();
    // Brokers learn of a change after the controller has confirmed it. Without waiting for that, the next call could
    // overlook this throttle and leave it behind.
    for _ in 0..ATTEMPTS_MAX {
        let present = Present { lists: observe_lists(admin).await?, rates: observe_rates(admin, owner).await? };
        foreign = present.foreign_rates(wanted);
        let (of_topics, of_brokers) =
            (decide_lists(&present.lists, owner, wanted), decide_rates(&present.rates, wanted));
        if of_topics.is_empty() && of_brokers.is_empty() {
            break;
        }
        if !of_topics.is_empty() {
            let changes: Vec<_> = of_topics.iter().map(|(topic, changes)| (topic.as_str(), changes)).collect();
            for answer in admin.alter_topic_configs(&changes).await?.into_values() {
                answer.or_else(|error| if error.is_unknown_topic() { Ok(()) } else { Err(error) })?;
            }
        }
        for (broker, changes) in &of_brokers {
            admin.alter_config((ResourceType::Broker, broker), changes, Effect::Apply).await?;
        }
        backoff.wait().await;
    }
    Ok(foreign)
}

/// Removes the owner's throttle, if there is one.
///
/// # Errors
/// When a request fails. Calling it again completes the change.
pub async fn clear(admin: &mut Admin, owner: Owner) -> Result<(), ClientError> {
    set(admin, owner, &Throttle::default()).await.map(drop)
}

/// Removes the owner's throttle, unless a topic that it applies to is still moving.
///
/// # Errors
/// When a request fails. Calling it again completes the change.
pub async fn clear_if_unused(admin: &mut Admin, owner: Owner) -> Result<(), ClientError> {
    let moving: BTreeSet<String> = admin.reassignments().await?.into_iter().map(|(topic, _)| topic).collect();
    let mut lists = observe_lists(admin).await?;
    lists.retain(|topic, _| moving.contains(topic));
    if decide_lists(&lists, owner, &Throttle::default()).is_empty() { clear(admin, owner).await } else { Ok(()) }
}

/// Returns the move of a partition from some replicas to others.
pub fn reassignment(from: &[NodeId], to: &[NodeId]) -> Reassignment {
    let missing = |all: &[NodeId], some: &[NodeId]| all.iter().copied().filter(|id| !some.contains(id)).collect();
    let (adding, removing): (Vec<NodeId>, Vec<NodeId>) = (missing(to, from), missing(from, to));
    Reassignment { replicas: [to, &removing].concat(), adding, removing }
}

async fn observe_lists(admin: &mut Admin) -> Result<Settings, ClientError> {
    let topics = admin.topics().await?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    admin.topic_settings(&names, &LISTS).await
}

/// Returns the rates that are set where the owner sets its own.
pub(super) async fn observe_rates(admin: &mut Admin, owner: Owner) -> Result<Settings, ClientError> {
    // Older brokers accept cluster-wide rates and ignore them (KAFKA-10190).
    let (names, origin) = if owner == Owner::Balancer && admin.is_at_least_kafka_4().await? {
        (vec![String::new()], Origin::ClusterDefault)
    } else {
        let brokers = admin.cluster().await?.brokers;
        (brokers.iter().map(NodeId::to_string).collect(), Origin::Dynamic(ResourceType::Broker))
    };
    let mut rates = Settings::new();
    for name in names {
        let configs = admin.config(ResourceType::Broker, &name).await?.into_iter();
        let own = configs.filter(|(key, config)| RATES.contains(&key.as_str()) && config.origin == origin);
        rates.insert(name, own.map(|(key, config)| (key, config.value.unwrap_or_default())).collect());
    }
    Ok(rates)
}

fn decide_lists(present: &Settings, owner: Owner, wanted: &Throttle) -> Changes {
    let mut entries: BTreeMap<(&str, &str), BTreeSet<String>> = BTreeMap::new();
    let copying = wanted.moves.iter().filter(|(_, one)| wanted.replication_rate.is_some() && !one.adding.is_empty());
    for ((topic, number), one) in copying {
        for broker in &one.replicas {
            let key = LISTS[usize::from(one.adding.contains(broker))];
            entries.entry((topic, key)).or_default().insert(format!("{number}:{broker}"));
        }
    }
    let mut changes = Changes::new();
    for (topic, lists) in present {
        for key in LISTS {
            let old = lists.get(key).map_or("", String::as_str);
            let Some(new) = with_entries(old, owner, entries.remove(&(topic.as_str(), key)).unwrap_or_default()) else {
                continue;
            };
            let change = if new.is_empty() { ConfigChange::Delete } else { ConfigChange::Set(new) };
            changes.entry(topic.clone()).or_default().insert(key.to_owned(), change);
        }
    }
    changes
}

fn markers(owner: Owner) -> [String; 2] {
    MARKERS.map(|partition| format!("{partition}:{}", owner as u8))
}

/// Returns a list in which the owner's entries are replaced, or `None` if it needs no change.
fn with_entries(list: &str, owner: Owner, mut wanted: BTreeSet<String>) -> Option<String> {
    let [start, end] = markers(owner);
    let (mut kept, mut own, mut is_inside) = (Vec::new(), None::<BTreeSet<String>>, false);
    for entry in list.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
        match is_inside {
            false if entry == start => (own, is_inside) = (Some(own.unwrap_or_default()), true),
            false => kept.push(entry),
            true if entry == end => is_inside = false,
            true => drop(own.get_or_insert_default().insert(entry.to_owned())),
        }
    }
    // Brokers may drop the duplicates of a list.
    wanted.retain(|entry| !kept.contains(&entry.as_str()));
    // An asterisk includes every replica already, and must stand alone.
    if kept == ["*"] || own.as_ref() == Some(&wanted).filter(|wanted| !wanted.is_empty()) {
        return None;
    }
    if !wanted.is_empty() {
        kept.extend([&start].into_iter().chain(&wanted).chain([&end]).map(String::as_str));
    }
    Some(kept.join(","))
}

fn decide_rates(present: &Settings, wanted: &Throttle) -> Changes {
    let mut changes = Changes::new();
    for (broker, rates) in present {
        for (key, rate) in wanted.rates() {
            let (old, new) = (rates.get(key), rate.map(|rate| marked(rate).to_string()));
            if old != new.as_ref() && old.is_none_or(|old| is_marked(old)) {
                let change = new.map_or(ConfigChange::Delete, ConfigChange::Set);
                changes.entry(broker.clone()).or_default().insert(key.to_owned(), change);
            }
        }
    }
    changes
}

impl Present {
    /// Returns whether the owner's throttle is the wanted one.
    pub(super) fn matches(&self, owner: Owner, wanted: &Throttle) -> bool {
        decide_lists(&self.lists, owner, wanted).is_empty() && decide_rates(&self.rates, wanted).is_empty()
    }

    /// Returns whether the owner throttles the copying of a partition.
    pub(super) fn covers(&self, owner: Owner, (topic, number): &PartitionName) -> bool {
        let [start, end] = markers(owner);
        let list = self.lists.get(topic).and_then(|lists| lists.get(LISTS[1])).map_or("", String::as_str);
        let mut own =
            list.split(',').map(str::trim).skip_while(|entry| *entry != start).take_while(|entry| *entry != end);
        own.any(|entry| entry.split_once(':').is_some_and(|(partition, _)| partition.parse() == Ok(*number)))
    }

    /// Returns our rates that are in force: between brokers, and between directories.
    pub(super) fn marked_rates(&self) -> [Option<u64>; 2] {
        [&RATES[..2], &RATES[2..]].map(|keys| {
            let found = self.rates.values().flat_map(|rates| keys.iter().filter_map(|key| rates.get(*key)));
            found.filter(|rate| is_marked(rate)).filter_map(|rate| rate.parse().ok()).min()
        })
    }

    /// Returns a sentence for each rate of someone else's that applies in place of a wanted one.
    pub(super) fn foreign_rates(&self, wanted: &Throttle) -> Vec<String> {
        let mut sentences = Vec::new();
        for (broker, rates) in &self.rates {
            let place = if broker.is_empty() { "all brokers".to_owned() } else { format!("broker {broker}") };
            let found = wanted.rates().filter_map(|(key, rate)| Some((key, rate?, rates.get(key)?)));
            sentences.extend(found.filter(|(_, _, value)| !is_marked(value)).map(|(key, rate, value)| {
                format!("{key} is already {value} for {place}, and stays; remove it to copy at {rate} bytes per second")
            }));
        }
        sentences
    }
}

impl Throttle {
    fn rates(&self) -> impl Iterator<Item = (&'static str, Option<u64>)> {
        let copies = self.moves.values().any(|one| !one.adding.is_empty());
        let replication = self.replication_rate.filter(|_| copies);
        RATES.into_iter().zip([replication, replication, self.directory_rate])
    }
}

/// Returns the highest rate with our digits that does not exceed `rate`, or else the lowest.
fn marked(rate: u64) -> u64 {
    rate.min(i64::MAX as u64).saturating_sub(RATE_MARK) / 1000 * 1000 + RATE_MARK
}

fn is_marked(rate: &str) -> bool {
    rate.parse().is_ok_and(|rate: u64| rate % 1000 == RATE_MARK)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replaces an owner's entries in a list, in which `<` and `>` stand for the partitions of the markers.
    fn check(list: &str, owner: Owner, wanted: &[&str]) -> Option<String> {
        let [start, end] = MARKERS.map(|partition| format!("{partition}:"));
        let wanted = wanted.iter().map(|entry| (*entry).to_owned()).collect();
        let changed = with_entries(&list.replace('<', &start).replace('>', &end), owner, wanted)?;
        Some(changed.replace(&start, "<").replace(&end, ">"))
    }

    #[test]
    fn only_the_owners_entries_of_a_list_change() {
        let some = |list: &str| Some(list.to_owned());
        assert_eq!(check("", Owner::Balancer, &["0:1"]), some("<1,0:1,>1"));
        assert_eq!(check("0:1", Owner::Balancer, &["0:1", "0:2"]), some("0:1,<1,0:2,>1"));
        assert_eq!(check("0:1,<1,0:2,>1,5:5", Owner::Balancer, &[]), some("0:1,5:5"));
        assert_eq!(check("<1,0:1,>1,<2,3:3,>2", Owner::Balancer, &["1:1"]), some("<2,3:3,>2,<1,1:1,>1"));
        assert_eq!(check("<1,0:1,>1,<2,3:3,>2", Owner::Reassign, &[]), some("<1,0:1,>1"));
        assert_eq!(check("<1,0:1,>1", Owner::Balancer, &[]), some(""));
        for (list, wanted) in [("<1,0:1,>1", &["0:1"][..]), ("*", &["0:1"]), ("0:1, 0:2", &["0:2"]), ("", &[])] {
            assert_eq!(check(list, Owner::Balancer, wanted), None, "{list}");
        }
    }

    #[test]
    fn a_users_rate_is_neither_replaced_nor_removed() {
        let rates = [(RATES[0], "1048576"), (RATES[1], "5713")].map(|(key, rate)| (key.to_owned(), rate.to_owned()));
        let present = Settings::from([(String::new(), rates.into())]);
        let changes = |wanted| decide_rates(&present, wanted).remove("").unwrap().into_iter().collect::<Vec<_>>();
        let none = Throttle::default();
        assert_eq!(changes(&none), [(RATES[1].to_owned(), ConfigChange::Delete)]);

        let one = reassignment(&[NodeId(1)], &[NodeId(2)]);
        let moves = [(("a".to_owned(), 0), one)].into();
        let wanted = Throttle { replication_rate: Some(50_000_000), moves, directory_rate: None };
        assert_eq!(changes(&wanted), [(RATES[1].to_owned(), ConfigChange::Set("49999713".to_owned()))]);
        assert_eq!(Present { rates: present.clone(), ..Present::default() }.foreign_rates(&wanted).len(), 1);
        assert_eq!([1, 1713, u64::MAX].map(marked), [713, 1713, 9_223_372_036_854_775_713]);
    }
}
