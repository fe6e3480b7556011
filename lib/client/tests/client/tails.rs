//! Readers pass the last offsets of a partition only if compaction has left no record there.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ottla_client::relay::{FetchLimits, Found, Position, Relay};
use ottla_client::{Consumer, ConsumerSettings, Isolation, Start};
use ottla_records::{BatchBuilder, BatchOptions, Decompressor};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};
use ottla_wire::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use ottla_wire::fetch_response::{FetchableTopicResponse, PartitionData};
use ottla_wire::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use ottla_wire::metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use ottla_wire::{
    ApiKey, DescribeConfigsResponse, ErrorCode, FetchRequest, FetchResponse, ListOffsetsResponse, MetadataResponse,
    Records,
};

use crate::scripted::{Asked, broker_up_to};

/// The only partition of a broker. Its high watermark is 9.
#[derive(Clone, Copy)]
struct Log {
    /// The offsets of its records.
    records: &'static [i64],
    /// A fetch from this offset on returns no batch, whatever the log has.
    withheld_from: i64,
    last_stable: i64,
    /// The topic's configuration; `None` if it may not be described.
    config: Option<&'static [(&'static str, &'static str)]>,
    throttle_time_ms: i32,
    version_max: i16,
}

const COMPACT: (&str, &str) = ("cleanup.policy", "compact");
const REDPANDA: Log = Log {
    records: &[0, 4],
    withheld_from: 9,
    last_stable: 9,
    config: Some(&[COMPACT]),
    throttle_time_ms: 0,
    version_max: 11,
};

impl Log {
    async fn start(self) -> [String; 1] {
        let port = Arc::new(OnceLock::new());
        let own_port = Arc::clone(&port);
        let started = broker_up_to(self.version_max, move |asked| match asked.api {
            ApiKey::Fetch => self.fetch(asked),
            ApiKey::DescribeConfigs => self.describe(asked),
            ApiKey::ListOffsets => self.find_first(asked),
            _ => metadata(asked, *own_port.get()?),
        })
        .await;
        port.set(i32::from(started)).unwrap();
        [format!("127.0.0.1:{started}")]
    }

    fn fetch(self, asked: &Asked) -> Option<Vec<u8>> {
        let request: FetchRequest<'_> = asked.read();
        let topic = request.topics.iter().next()?;
        let from = topic.partitions.iter().next()?.fetch_offset;
        let mut bytes = Vec::new();
        for offset in self.records.iter().filter(|offset| from <= **offset && from < self.withheld_from) {
            let mut batch = BatchBuilder::new(BatchOptions { base_offset: Offset(*offset), ..Default::default() });
            batch.push(Timestamp(5), Some(b"key"), Some(b"value"), &[]);
            bytes.extend(batch.finish().unwrap());
        }
        let partition = PartitionData {
            high_watermark: 9,
            last_stable_offset: self.last_stable,
            log_start_offset: 0,
            aborted_transactions: Some(Vec::new().into()),
            records: Some(Records::Bytes(&bytes)),
            ..Default::default()
        };
        let topic =
            FetchableTopicResponse { topic: "t".into(), partitions: vec![partition].into(), ..Default::default() };
        let throttle_time_ms = self.throttle_time_ms;
        asked.answer(&FetchResponse { throttle_time_ms, responses: vec![topic].into(), ..Default::default() })
    }

    fn describe(self, asked: &Asked) -> Option<Vec<u8>> {
        let entries = self.config.unwrap_or_default().iter().map(|&(name, value)| DescribeConfigsResourceResult {
            name: name.into(),
            value: Some(value.into()),
            ..Default::default()
        });
        let code = if self.config.is_some() { ErrorCode::None } else { ErrorCode::TopicAuthorizationFailed };
        let result =
            DescribeConfigsResult { error_code: code.code(), configs: entries.collect(), ..Default::default() };
        asked.answer(&DescribeConfigsResponse { results: vec![result].into(), ..Default::default() })
    }

    fn find_first(self, asked: &Asked) -> Option<Vec<u8>> {
        let offset = self.records.first().copied().unwrap_or(-1);
        let partition = ListOffsetsPartitionResponse { offset, ..Default::default() };
        let topic = ListOffsetsTopicResponse { name: "t".into(), partitions: vec![partition].into() };
        asked.answer(&ListOffsetsResponse { topics: vec![topic].into(), ..Default::default() })
    }
}

fn metadata(asked: &Asked, port: i32) -> Option<Vec<u8>> {
    let own = MetadataResponseBroker { node_id: 1, host: "127.0.0.1".into(), port, rack: None };
    let partitions = vec![MetadataResponsePartition { leader_id: 1, ..Default::default() }].into();
    let topic = MetadataResponseTopic { name: Some("t".into()), partitions, ..Default::default() };
    asked.answer(&MetadataResponse { brokers: vec![own].into(), topics: vec![topic].into(), ..Default::default() })
}

#[tokio::test]
async fn a_relay_passes_a_tail_only_if_it_has_no_record() {
    let (isolation, wait) = (Isolation::ReadCommitted, Duration::ZERO);
    let limits = FetchLimits { isolation, wait, bytes_max: 1000, partition_bytes_max: 1000 };
    for (case, log, from, expected) in [
        ("after the last record", REDPANDA, 5, Some(9)),
        ("within the gap", REDPANDA, 8, Some(9)),
        ("no record is left", Log { records: &[], ..REDPANDA }, 0, Some(9)),
        ("before an open transaction", Log { last_stable: 7, ..REDPANDA }, 5, Some(7)),
        ("at an open transaction", Log { last_stable: 5, ..REDPANDA }, 5, None),
        ("a new leader", Log { last_stable: -1, ..REDPANDA }, 5, None),
        ("a quota", Log { throttle_time_ms: 1, ..REDPANDA }, 5, None),
        ("no memory for any read", Log { records: &[0, 4, 8], withheld_from: 0, ..REDPANDA }, 5, None),
        ("no memory for the first read", Log { withheld_from: 0, ..REDPANDA }, 0, None),
        ("an earlier fetch shows a record", Log { records: &[0, 4, 8], withheld_from: 5, ..REDPANDA }, 5, None),
        ("not compacted", Log { config: Some(&[("cleanup.policy", "delete")]), ..REDPANDA }, 5, None),
        ("tiered", Log { config: Some(&[COMPACT, ("redpanda.remote.read", "true")]), ..REDPANDA }, 5, None),
        ("Confluent's tier", Log { config: Some(&[COMPACT, ("confluent.tier.enable", "true")]), ..REDPANDA }, 5, None),
        ("an unknown policy", Log { config: None, ..REDPANDA }, 5, None),
        ("Ottla with a slow disk", Log { version_max: i16::MAX, ..REDPANDA }, 5, None),
    ] {
        let mut relay = Relay::new(&log.start().await, Default::default());
        relay.refresh(&["t"]).await.unwrap();
        let route = relay.route(&("t".to_owned(), 0)).unwrap();
        let mut link = relay.lend(route.leader);
        let wanted = [(route, Position { offset: Offset(from), last_epoch: LeaderEpoch::NONE })];
        let in_session = link.fetch_in_session(&wanted, limits, "", |_| true).await.unwrap().unwrap();
        for mut results in [in_session, link.fetch(&wanted, limits).await.unwrap()] {
            let Ok(Found::Batches(fetched)) = results.remove(0) else { panic!("{case}") };
            let next = fetched.visible(&mut Decompressor::new()).unwrap().next;
            assert_eq!(next.map(|next| next.offset.0), expected, "{case}");
        }
    }
}

#[tokio::test]
async fn a_consumer_reaches_the_end_behind_a_tail_and_reports_the_gap() {
    let name = ("t".to_owned(), 0);
    let starts = [(name.clone(), Start::At(Offset::ZERO))].into();
    let mut consumer = Consumer::start(&REDPANDA.start().await, &ConsumerSettings::default(), starts);
    let mut offsets = Vec::new();
    while !consumer.has_reached(&[(name.clone(), Offset(9))].into()) {
        let records = tokio::time::timeout(Duration::from_secs(120), consumer.next()).await.unwrap().unwrap();
        offsets.extend(records.iter().map(|record| record.offset.0));
    }
    assert!(offsets == [0, 4] && consumer.has_passed_gap(), "{offsets:?}");
}
