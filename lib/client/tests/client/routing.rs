//! The choice of partitions for records and for fetches, and the cache of their leaders.

use ottla_client::admin::members::PartitionName;
use ottla_client::internals::{
    AGE_MAX, Leader, Leaders, Partitioner, QUIET_MAX, SILENCE_MAX, Topic, fetch_topics, murmur2,
};
use ottla_client::relay::Position;
use ottla_client::{NewRecord, Settings};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, TopicId, Uuid};
use tokio::time::Instant;

#[test]
fn keys_hash_as_in_java() {
    // From the tests of Kafka's `Utils.murmur2`.
    for (text, hash) in [
        ("21", -973_932_308),
        ("foobar", -790_332_482),
        ("a-little-bit-long-string", -985_981_536),
        ("a-little-bit-longer-string", -1_486_304_829),
        ("lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58_897_971),
        ("abc", 479_470_107),
    ] {
        assert_eq!(murmur2(text.as_bytes()), hash, "{text}");
    }
}

#[test]
fn records_without_a_key_fill_a_batch_and_avoid_partitions_without_a_leader() {
    let leaders = [NodeId(1), NodeId::NONE, NodeId(1)].map(|node| Leader { node, epoch: LeaderEpoch(0) });
    let partitions = (0..).zip(leaders).collect();
    let record = NewRecord { value: Some(vec![0; 76]), ..NewRecord::default() };
    let mut partitioner = Partitioner::new(0);
    let chosen: Vec<i32> = (0..6).map(|_| partitioner.choose(&record, &partitions, 200)).collect();
    assert_eq!(chosen, [2, 2, 0, 0, 2, 2]);
    partitioner.choose(&record, &partitions, 200);
    partitioner.end_batch();
    assert_eq!(partitioner.choose(&record, &partitions, 200), 2);
    let keyed = NewRecord { key: Some(b"foobar".to_vec()), ..record };
    assert_eq!(partitioner.choose(&keyed, &partitions, 200), (-790_332_482 & i32::MAX) % 3);
}

#[test]
fn every_partition_comes_first_in_its_turn() {
    let names = [("a", 0), ("a", 1), ("b", 0), ("b", 1)].map(|(topic, partition)| (topic.to_owned(), partition));
    let begin = (Position { offset: Offset::ZERO, last_epoch: LeaderEpoch::NONE }, LeaderEpoch(0));
    let positions = names.iter().map(|name| (name.clone(), begin)).collect();
    let first = |turn| {
        let topics = fetch_topics(&positions, turn, true);
        (topics[0].topic.to_string(), topics[0].partitions.iter().next().unwrap().partition)
    };
    let mut seen: Vec<PartitionName> = (0..4).map(first).collect();
    seen.sort();
    assert_eq!(seen, names);
}

#[test]
fn an_earlier_leader_does_not_replace_a_later_one_of_the_same_topic() {
    let topic = |id, leaders: [(i32, i32); 2]| {
        let leaders = leaders.map(|(node, epoch)| Leader { node: NodeId(node), epoch: LeaderEpoch(epoch) });
        Topic { id: TopicId(Uuid([id; 16])), partitions: (0..).zip(leaders).collect() }
    };
    let known = topic(1, [(1, 5), (2, 5)]);
    let mut found = topic(1, [(3, 4), (3, 6)]);
    found.keep_newer_leaders(&known);
    assert_eq!(found, topic(1, [(1, 5), (3, 6)]));
    let mut anew = topic(2, [(3, 0), (3, 0)]);
    anew.keep_newer_leaders(&known);
    assert_eq!(anew, topic(2, [(3, 0), (3, 0)]));
}

#[tokio::test(start_paused = true)]
async fn leaders_are_looked_up_when_one_fails_or_is_silent_or_gives_nothing() {
    let broker = NodeId(1);
    let mut leaders = Leaders::new(&[], Settings::default());
    // Returns the seconds until the end of the next lookup, which finds no broker to ask.
    async fn next(leaders: &mut Leaders, has_failed: bool, quiet_since: Option<Instant>) -> Option<u64> {
        let begun = Instant::now();
        let looked = tokio::time::timeout(AGE_MAX, leaders.look_up(&["flights"], has_failed, quiet_since)).await;
        looked.is_ok().then(|| begun.elapsed().as_secs())
    }
    assert_eq!(next(&mut leaders, true, None).await, Some(0), "at once after a failure");
    assert_eq!(next(&mut leaders, false, None).await, None, "never where nothing is wanted");
    let now = Some(Instant::now());
    assert_eq!(next(&mut leaders, false, now).await, Some(QUIET_MAX.as_secs()));
    assert_eq!(next(&mut leaders, false, now).await, Some(QUIET_MAX.as_secs()), "again while nothing comes");
    let connection = leaders.lend(broker);
    assert_eq!(next(&mut leaders, false, None).await, Some(SILENCE_MAX.as_secs()));
    leaders.take_back(broker, connection);
    assert_eq!(next(&mut leaders, false, None).await, None);
}
