//! The sentences about topics, and the consequences of changing one.

use ottla_advice::cluster::{Broker, Partition, Topic, TopicSettings};
use ottla_advice::topics::change::{Consequence, Loss, Retention, needs_consent, of_deletion, of_growth, of_retention};
use ottla_advice::topics::{Headline, Reader, Totals, Usage, inspect_topic, summarize_topics};
use ottla_advice::{ClusterFacts, Kind, Severity};
use ottla_vocabulary::{Duration, NodeId};

use crate::{at, known};

pub(crate) fn text(headline: &Headline) -> String {
    format!("{} | {} | {}", headline.severity.map_or("well", Severity::label), headline.summary, headline.detail)
}

pub(crate) fn lines(all: &[Consequence]) -> String {
    all.iter().map(|(severity, text)| format!("{}: {text}\n", severity.label())).collect()
}

fn retention(policy: &str, time: &str, bytes: &str) -> Retention {
    let settings = [("cleanup.policy", policy), ("retention.ms", time), ("retention.bytes", bytes)];
    Retention::of(&settings.map(|(key, value)| (key.to_owned(), value.to_owned())).into())
}

fn used() -> Usage {
    let reader = |group: &str, is_active, is_behind| Reader { group: group.to_owned(), is_active, is_behind };
    Usage {
        messages: Some(900),
        is_compacted: false,
        bytes: Some(3 << 20),
        messages_per_second: 0.0,
        oldest: Some(at(-86_400)),
        newest: Some(at(-90)),
        readers: vec![reader("billing", true, Some(false)), reader("audit", false, Some(true))],
        lacks_groups: false,
    }
}

#[test]
fn the_list_names_only_the_topics_in_the_worst_state() {
    let mut totals = Totals { topics: 3, partitions: 12, bytes: Some(3 << 30), ..Totals::default() };
    (totals.messages_per_second, totals.busiest) = (2048.0, Some("orders"));
    insta::assert_snapshot!(text(&summarize_topics(&totals)), @"well | 3 topics hold 3 GiB in 12 partitions. | All replicas are in sync. Messages arrive at 2048/s, most of all in orders.");
    assert_eq!(summarize_topics(&Totals { is_stale: true, ..totals.clone() }).severity, Some(Severity::Unknown));
    totals.away = vec![NodeId(2)];
    totals.troubled = vec![(Kind::ReplicasMissing, "audit"), (Kind::BelowMinIsr, "orders")];
    insta::assert_snapshot!(text(&summarize_topics(&totals)), @"■ act now | Topic orders refuses writes with acks=all. | Broker 2 is away. Troubled topics are listed first, and their pages say what to do.");
}

#[test]
fn a_topic_opens_with_its_trouble_or_else_with_its_traffic() {
    let headline = |leader, usage: &Usage| {
        let replicas = vec![Option::unwrap_or(leader, NodeId(1))];
        let silent = Broker { silence: Some("connection refused".to_owned()), ..Broker::default() };
        let partition = Partition { leader, in_sync: replicas.clone(), replicas };
        let settings = TopicSettings { retention: Some(Duration::from_secs(7 * 86_400)), ..Default::default() };
        let topic = Topic { partitions: vec![partition.into()], settings: Some(settings) };
        let facts = ClusterFacts {
            brokers: known([(NodeId(1), Broker::default()), (NodeId(2), silent)].into()),
            topics: known([("orders".to_owned(), topic)].into()),
            ..Default::default()
        };
        inspect_topic(&facts, usage, at(0)).0
    };
    insta::assert_snapshot!(text(&headline(Some(NodeId(1)), &used())), @"well | The last message arrived 1 min 30 s ago. | 2 groups read it; audit is behind. Messages are kept for 7 days.");
    let unmeasured = Usage { readers: vec![Reader { group: "audit".to_owned(), ..Reader::default() }], ..used() };
    assert!(headline(Some(NodeId(1)), &unmeasured).detail.contains("the lag of audit is not known"));
    let busy = Usage { messages_per_second: 41.7, ..used() };
    assert_eq!(headline(Some(NodeId(1)), &busy).summary, "42 messages arrive each second.");
    assert_eq!(headline(None, &busy).summary, "1 partition has no leader, and cannot be read or written.");
    assert_eq!(headline(Some(NodeId(2)), &busy).summary, "1 broker does not answer.");
}

#[test]
fn only_stricter_rules_delete() {
    let week = retention("delete", "604800000", "-1");
    assert!(!retention("delete", "-1", "-1").is_shorter_than(week) && !week.is_shorter_than(week));
    assert!(retention("delete", "604800000", "5").is_shorter_than(week));
    // The limit has been set all along, but has no effect on a topic that is only compacted.
    assert!(week.is_shorter_than(retention("compact", "604800000", "-1")));
    assert!(needs_consent(&of_retention(week, Some(retention("compact,delete", "-1", "-1")), None)));
    assert!(needs_consent(&of_retention(week, None, None)));
    assert!(!needs_consent(&of_retention(week, Some(week), Some(&Loss::default()))));
    assert_eq!(of_retention(week, Some(week), None), []);
}

#[test]
fn a_shorter_retention_says_what_goes_now_and_what_goes_later() {
    let say =
        |loss| lines(&of_retention(Retention::default(), Some(retention("delete", "3600000", "1024")), Some(&loss)));
    let unread_by = vec!["audit".to_owned()];
    let loss =
        Loss { now: 250, bytes: Some(1 << 30), soon: 20, overdue: 7, unmeasured: 1, unread_by, ..Loss::default() };
    insta::assert_snapshot!(say(loss), @r"
    ■ act now: Deletes 250 messages, about 1 GiB, at the brokers' next check.
    ■ act now: At the present pace, up to 20 messages will follow within 5 minutes.
    ○ unknown: The loss in 1 partition could not be measured.
    ■ act now: The group audit has not read all of them.
    ■ act now: Later, at least 7 messages already beyond the limit will go. Brokers delete only whole segments.
    ▲ look: The setting can be put back, but deleted messages cannot.
    ");
    insta::assert_snapshot!(say(Loss { now: 250, is_bound: true, emptied: 2, ..Loss::default() }), @r"
    ■ act now: Deletes at most 250 messages, at the brokers' next check.
    ■ act now: In 2 partitions, all may go, including those that arrive meanwhile.
    ○ unknown: The brokers did not tell which segments go, as with Apache Kafka or tiered storage. Fewer may go, or none. The limit on size leaves each partition 1 KiB.
    ▲ look: The setting can be put back, but deleted messages cannot.
    ");
}

#[test]
fn a_deletion_names_the_content_the_readers_and_the_last_write() {
    insta::assert_snapshot!(lines(&of_deletion(&used(), Some("2026-02-28 15:00:00 CET".to_owned()), at(0))), @r"
    ■ act now: Deletes all it holds: 900 messages, 3 MiB. The oldest is from 2026-02-28 15:00:00 CET.
    ■ act now: The group billing is reading it now.
    ▲ look: The group audit has offsets in it, but no members now.
    ▲ look: A producer wrote to it 1 min 30 s ago.
    ");
    let large = Usage { messages: Some(1_200_000), is_compacted: true, ..used() };
    assert!(of_deletion(&large, None, at(0))[0].1.contains("at most 1\u{202f}200\u{202f}000 messages"));
    assert!(lines(&of_growth(&used())).contains("Keys will land in other partitions"));
    assert_eq!(of_growth(&Usage { messages: Some(0), ..Usage::default() }), []);
}
