//! A monitor against a fake broker with one topic.

use futures::{FutureExt, StreamExt};
use ottla_crds::Kind;
use ottla_plan::question::Figures;
use ottla_vocabulary::NodeId;
use ottla_wire::describe_quorum_response::{PartitionData, TopicData};
use ottla_wire::frame::response_frame;
use ottla_wire::list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment};
use ottla_wire::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use ottla_wire::{
    ApiKey, DescribeQuorumResponse, ListPartitionReassignmentsResponse, MetadataResponse, Reader, RequestHeader,
};

use super::*;
use crate::fake_broker::{Answers, FakeBroker, api_versions};
use crate::owner::reference;

/// Partition 0 of the topic has the replicas 0 and 1.
#[derive(Default)]
struct State {
    quorum_leader: i32,
    leader: i32,
    is_lagging: bool,
    /// The replicas that a reassignment adds.
    adding: Vec<i32>,
    requests: Vec<ApiKey>,
    /// Counts the Metadata requests.
    described: watch::Sender<usize>,
}

impl Answers for State {
    fn answer(&mut self, frame: &[u8]) -> Vec<u8> {
        let (api, header) = RequestHeader::read_frame(&mut Reader::new(frame)).unwrap();
        let (version, correlation) = (header.request_api_version, header.correlation_id);
        self.requests.push(api);
        let framed = match api {
            ApiKey::DescribeQuorum => {
                let partitions = vec![PartitionData { leader_id: self.quorum_leader, ..Default::default() }].into();
                let topics = vec![TopicData { partitions, ..Default::default() }].into();
                response_frame(&DescribeQuorumResponse { topics, ..Default::default() }, version, correlation)
            }
            ApiKey::Metadata => {
                self.described.send_modify(|count| *count += 1);
                let partitions = vec![MetadataResponsePartition {
                    leader_id: self.leader,
                    replica_nodes: vec![0, 1].into(),
                    isr_nodes: if self.is_lagging { vec![0] } else { vec![0, 1] }.into(),
                    ..Default::default()
                }];
                let topic = MetadataResponseTopic {
                    name: Some("a".into()),
                    partitions: partitions.into(),
                    ..Default::default()
                };
                response_frame(
                    &MetadataResponse { topics: vec![topic].into(), ..Default::default() },
                    version,
                    correlation,
                )
            }
            ApiKey::ListPartitionReassignments => {
                let moved =
                    OngoingPartitionReassignment { adding_replicas: self.adding.clone().into(), ..Default::default() };
                let topics = vec![OngoingTopicReassignment { name: "a".into(), partitions: vec![moved].into() }].into();
                response_frame(
                    &ListPartitionReassignmentsResponse { topics, ..Default::default() },
                    version,
                    correlation,
                )
            }
            _ => {
                let keys = [ApiKey::Metadata, ApiKey::DescribeQuorum, ApiKey::ListPartitionReassignments];
                response_frame(&api_versions(&keys), version, correlation)
            }
        };
        framed.unwrap().into_bytes()
    }
}

const HEALTHY: Figures = Figures { quorum_leader: NodeId(0), offline: BTreeMap::new(), under_replicated: 0 };

#[tokio::test]
async fn a_probe_counts_the_partitions_and_claims_nothing_that_it_does_not_know() {
    let (broker, mut probe) = (FakeBroker::<State>::start().await, HealthProbe::default());
    let access = Access::plaintext(&broker.address);
    broker.state().is_lagging = true;
    assert_eq!(probe.ask(&access).await, Health::Known(Figures { under_replicated: 1, ..HEALTHY }));
    broker.state().adding = vec![1];
    assert_eq!(probe.ask(&access).await, Health::Known(HEALTHY), "a new replica has not fallen behind");
    broker.state().leader = -1;
    let offline = [("a-0".to_owned(), vec![NodeId(0), NodeId(1)])].into();
    assert_eq!(probe.ask(&access).await, Health::Known(Figures { offline, ..HEALTHY }));
    broker.state().quorum_leader = -1;
    assert_eq!(probe.ask(&access).await, Health::NoQuorumLeader);
    assert_eq!(probe.ask(&Access { is_plaintext: false, ..access }).await, Health::Unknown);
}

#[tokio::test]
async fn a_monitor_keeps_its_connection_and_wakes_its_cluster_only_for_a_change() {
    let broker = FakeBroker::<State>::start().await;
    let (monitors, mut woken) = Monitors::new();
    let (monitors, id) = (Monitors { interval: Duration::ZERO, ..monitors }, reference(Kind::Kafka, "a", "c"));
    let mut described = broker.state().described.subscribe();
    monitors.follow(&id, Some((Access::plaintext(&broker.address), Health::Known(HEALTHY))));
    described.wait_for(|count| 3 <= *count).await.unwrap();
    assert!(woken.next().now_or_never().is_none());
    assert_eq!(broker.state().requests.iter().filter(|api| **api == ApiKey::ApiVersions).count(), 1);

    broker.state().quorum_leader = 2;
    assert_eq!(woken.next().await, Some(id.clone()));
    // The stream ends once the monitor has ended too.
    drop(monitors);
    woken.count().await;
}
