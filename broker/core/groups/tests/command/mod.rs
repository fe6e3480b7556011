//! Parses the commands of scripts that are requests of the classic protocol or about offsets.

use ottla_groups::Request;
use ottla_groups::request::{Commit, Identity, Join, Leaving, OffsetCommit, Partition, Protocol, Sync};
use ottla_vocabulary::{
    Duration, GroupId, LeaderEpoch, MemberId, Offset, PartitionIndex, ProducerId, TopicId, TopicName,
};

use crate::consumer::{Words, id_of};

/// Returns the request of a command. A join builds a new member's id from `unique`.
pub(crate) fn request(words: &Words<'_>, unique: usize) -> Request {
    let who = Identity {
        group: GroupId::new(&words.group()),
        member: MemberId::new(&words.get("member").unwrap_or_default()),
        instance: words.get("instance"),
        generation: words.number("generation").unwrap_or(-1),
    };
    let partitions = words.get("partitions").map(|places| places.split(',').map(partition).collect::<Vec<_>>());
    match words.0[0] {
        "join" => Request::Join(join(words, who, unique)),
        "sync" => Request::Sync(Sync {
            who,
            protocol_type: words.get("type"),
            protocol_name: words.get("protocol"),
            assignments: pairs(&words.get("assign").unwrap_or_default())
                .map(|(member, assignment)| (MemberId::new(member), words.assignment(assignment)))
                .collect(),
        }),
        "beat" => Request::Heartbeat(who),
        "leave" => {
            let leaving = Leaving { member: who.member, instance: who.instance, reason: words.get("reason") };
            Request::Leave { group: who.group, members: vec![leaving] }
        }
        "commit" => Request::OffsetCommit(commit(words, who)),
        "fetch" => Request::OffsetFetch {
            group: who.group,
            partitions,
            require_stable: words.0.contains(&"stable"),
            member: words.get("member").map(|member| MemberId::new(&member)),
            epoch: who.generation,
        },
        "forget" => Request::OffsetDelete { group: who.group, partitions: partitions.unwrap() },
        "delete" => Request::Delete { group: who.group },
        "describe" => Request::Describe { group: who.group },
        "streams" => crate::streams::request(words),
        "describe-streams" => Request::StreamsDescribe { group: who.group },
        "why" => Request::LastRebalance { group: who.group },
        "list" => Request::List,
        other => panic!("no command {other}"),
    }
}

pub(crate) fn producer(words: &Words<'_>) -> ProducerId {
    ProducerId(words.number("producer").unwrap_or(0).into())
}

fn join(words: &Words<'_>, who: Identity, unique: usize) -> Join {
    let millis = |name, default| Duration::from_millis(words.number(name).unwrap_or(default) as u64);
    let offered = words.get("protocols").unwrap_or("range:s".to_owned());
    Join {
        group: who.group,
        member: who.member,
        instance: who.instance,
        client_id: words.get("client").unwrap_or("c".to_owned()),
        client_host: "/127.0.0.1".to_owned(),
        protocol_type: words.get("type").unwrap_or("consumer".to_owned()),
        protocols: protocols(&offered, words.subscription().as_deref()),
        session_timeout: millis("session", 10_000),
        rebalance_timeout: millis("rebalance", 60_000),
        requires_member_id: words.number("version") != Some(3),
        can_skip_assignment: words.number("version") == Some(9),
        unique: format!("u{unique}"),
        reason: words.get("reason"),
    }
}

fn commit(words: &Words<'_>, who: Identity) -> OffsetCommit {
    let listed = words.get("offsets").unwrap();
    let offsets = pairs(&listed).map(|(place, offset)| {
        let commit = Commit {
            offset: Offset(offset.parse().unwrap()),
            leader_epoch: LeaderEpoch(0),
            metadata: words.get("metadata").map(repeated).unwrap_or_default(),
        };
        let mut partition = partition(place);
        if words.0.contains(&"by-id") {
            partition.topic_id = id_of(partition.topic.as_str());
        }
        (partition, commit)
    });
    OffsetCommit {
        who,
        retention: words.get("retention").map(|millis| Duration::from_millis(millis.parse().unwrap())),
        knows_group_not_found: words.number("version") == Some(9),
        is_transactional: words.get("producer").is_some(),
        offsets: offsets.collect(),
    }
}

fn protocols(text: &str, subscription: Option<&[u8]>) -> Vec<Protocol> {
    pairs(text)
        .map(|(name, metadata)| Protocol {
            name: name.to_owned(),
            metadata: subscription.unwrap_or(metadata.as_bytes()).to_vec(),
        })
        .collect()
}

fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(',').filter(|pair| !pair.is_empty()).map(|pair| pair.rsplit_once(':').unwrap())
}

/// `e*3` stands for `eee`.
fn repeated(text: String) -> String {
    match text.split_once('*') {
        Some((unit, count)) => unit.repeat(count.parse().unwrap()),
        None => text,
    }
}

fn partition(text: &str) -> Partition {
    let (topic, partition) = text.rsplit_once('-').unwrap();
    let topic = TopicName::new(topic).unwrap();
    Partition { topic, topic_id: TopicId::default(), partition: PartitionIndex(partition.parse().unwrap()) }
}
