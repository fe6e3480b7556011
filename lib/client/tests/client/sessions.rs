//! A relay's fetch session, as a broker sees it.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use ottla_client::Isolation;
use ottla_client::relay::{FetchLimits, Found, Position, Relay, Route};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, TopicId};
use ottla_wire::fetch_request::FetchRequest;
use ottla_wire::fetch_response::{FetchableTopicResponse, PartitionData};
use ottla_wire::metadata_response::MetadataResponseBroker;
use ottla_wire::{ApiKey, ErrorCode, FetchResponse, MetadataResponse};

use crate::scripted::{Asked, broker};

const LIMITS: FetchLimits = FetchLimits {
    isolation: Isolation::ReadUncommitted,
    wait: Duration::ZERO,
    bytes_max: 100,
    partition_bytes_max: 100,
};

/// Describes a fetch, and answers it. The session is evicted before epoch 4.
fn serve_fetch(asked: &Asked, description: &mut String) -> Option<Vec<u8>> {
    let request: FetchRequest<'_> = asked.read();
    let mut listed = Vec::new();
    for topic in &request.topics {
        listed.extend(topic.partitions.iter().map(|one| one.partition));
    }
    let forgotten: usize = request.forgotten_topics_data.iter().map(|topic| topic.partitions.len()).sum();
    *description =
        format!("session {}/{} lists {listed:?}, forgets {forgotten}", request.session_id, request.session_epoch);
    if request.session_epoch == 4 {
        return asked
            .answer(&FetchResponse { error_code: ErrorCode::FetchSessionIdNotFound.code(), ..Default::default() });
    }
    let partitions = listed.into_iter().map(|partition_index| PartitionData {
        partition_index,
        high_watermark: 9,
        last_stable_offset: 9,
        ..Default::default()
    });
    let topic = FetchableTopicResponse { topic: "t".into(), partitions: partitions.collect(), ..Default::default() };
    asked.answer(&FetchResponse { session_id: 7, responses: vec![topic].into(), ..Default::default() })
}

#[tokio::test]
async fn a_session_lists_only_changes_and_starts_over_after_an_eviction_or_an_unread_response() {
    let port = Arc::new(OnceLock::new());
    let seen = Arc::new(Mutex::new(String::new()));
    let own_port = Arc::clone(&port);
    let description = Arc::clone(&seen);
    let started = broker(move |asked| {
        if asked.api == ApiKey::Fetch {
            return serve_fetch(asked, &mut description.lock().unwrap());
        }
        let own = MetadataResponseBroker { node_id: 1, host: "127.0.0.1".into(), port: *own_port.get()?, rack: None };
        asked.answer(&MetadataResponse { brokers: vec![own].into(), ..Default::default() })
    })
    .await;
    port.set(i32::from(started)).unwrap();
    let mut relay = Relay::new(&[format!("127.0.0.1:{started}")], Default::default());
    relay.refresh(&[]).await.unwrap();
    for (offsets, is_admitted, expected, results) in [
        (&[0, 0][..], true, "session 0/0 lists [0, 1], forgets 0", Some(2)),
        (&[0, 0], true, "session 7/1 lists [], forgets 0", Some(2)),
        (&[0, 5], true, "session 7/2 lists [1], forgets 0", Some(2)),
        (&[0], true, "session 7/3 lists [], forgets 1", Some(1)),
        (&[0], true, "session 7/4 lists [], forgets 0", None),
        (&[0], true, "session 7/0 lists [0], forgets 0", Some(1)),
        (&[0], false, "session 7/1 lists [], forgets 0", None),
        (&[0], true, "session 7/0 lists [0], forgets 0", Some(1)),
    ] {
        let wanted = (0..).zip(offsets).map(|(number, offset)| {
            let partition = ("t".to_owned(), number);
            let route = Route { partition, topic_id: TopicId::default(), leader: NodeId(1), epoch: LeaderEpoch(0) };
            (route, Position { offset: Offset(*offset), last_epoch: LeaderEpoch::NONE })
        });
        let mut link = relay.lend(NodeId(1));
        let found = link.fetch_in_session(&Vec::from_iter(wanted), LIMITS, "", |_| is_admitted).await.unwrap();
        relay.take_back(link);
        assert_eq!((seen.lock().unwrap().as_str(), found.as_ref().map(Vec::len)), (expected, results));
        for found in found.into_iter().flatten() {
            assert!(matches!(found, Ok(Found::Batches(fetched)) if fetched.end == Some(Offset(9))), "{expected}");
        }
    }
}
