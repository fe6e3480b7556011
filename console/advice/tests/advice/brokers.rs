//! The sentences about brokers.

use ottla_advice::brokers::{
    Exposure, FORECAST_MAX, Node, Presence, Volume, of_restart, summarize_brokers, summarize_node,
};
use ottla_advice::cluster::{Directory, Growth, TopicSettings, seconds_until_full};
use ottla_vocabulary::{Duration, NodeId};

use crate::topics::{lines, text};

fn nodes() -> [Node; 3] {
    [1, 2, 3].map(|id| Node {
        id: NodeId(id),
        is_broker: true,
        presence: Presence::Up,
        is_quorum_leader: id == 1,
        leaders: 4,
        replicas: 12,
        out_of_sync: 0,
        volumes: vec![Volume { used: Some(f64::from(id) / 10.0), ..Volume::default() }],
    })
}

#[test]
fn an_absent_broker_comes_before_a_volume_that_fills_in_days() {
    let mut nodes = nodes();
    insta::assert_snapshot!(text(&summarize_brokers(&nodes, &[], 2)), @"well | All 3 brokers are serving. | Node 1 leads the metadata quorum. The fullest volume is 30% full. 2 partitions are moving.");
    nodes[2].volumes[0].seconds_left = Some(9.4 * 86_400.0);
    assert_eq!(summarize_node(&nodes[2]).summary, "A volume of broker 3 will be full in 9 days at this pace.");
    nodes[1].presence = Presence::Away;
    insta::assert_snapshot!(text(&summarize_brokers(&nodes, &[], 0)), @"▲ look | Broker 2 is away. | 2 of 3 brokers are serving. Node 1 leads the metadata quorum. The fullest volume is 30% full.");
    insta::assert_snapshot!(text(&summarize_node(&nodes[0])), @"well | Broker 1 is serving. | It holds 12 replicas and leads 4 partitions. It is the active controller. The volume is 10% full.");
    nodes[2].presence = Presence::Silent;
    assert_eq!(summarize_brokers(&nodes, &[], 0).summary, "Broker 2 is away. Broker 3 does not answer.");
    nodes[0].presence = Presence::Unknown;
    assert_eq!(summarize_node(&nodes[0]).summary, "Broker 1 could not be checked.");
}

#[test]
fn a_volume_does_not_fill_if_retention_frees_space_in_time() {
    let directory = Directory {
        broker: NodeId(1),
        path: "/data".to_owned(),
        is_offline: false,
        space: Some((1_000_000, 9 * 86_400)),
        growing: vec![Growth { topic: "orders".to_owned(), bytes: 0, bytes_per_second: 1.0 }],
        measured_over: Duration::from_secs(300),
    };
    let days_left = |days: u64| {
        let settings = TopicSettings { retention: Some(Duration::from_secs(days * 86_400)), ..Default::default() };
        seconds_until_full(&directory, |_| Some(settings), FORECAST_MAX).map(|seconds| (seconds / 86_400.0).round())
    };
    assert_eq!((days_left(7), days_left(30)), (None, Some(9.0)));
}

#[test]
fn a_restart_names_the_partitions_that_it_interrupts() {
    insta::assert_snapshot!(lines(&of_restart(&nodes()[1], Exposure { only_copies: 1, at_minimum: 2, unknown: 0 })), @r"
    ■ act now: 1 partition has no other replica, and will be offline meanwhile.
    ▲ look: Without this broker, 2 partitions would refuse writes with acks=all.
    · note: Other brokers take over the leadership of 3 partitions.
    · note: The operator's safety check decides when the pod restarts. The console only asks.
    ");
}
