//! The rules for parking, on consumers that never connect.

use futures::FutureExt;
use ottla_bridge_api::Offset;
use ottla_client::Record;
use ottla_client::{MemoryPool, Settings, Timestamp};
use ottla_http::Endpoint;
use ottla_http::login::{LoginSettings, Logins};
use tokio::time::advance;

use super::*;
use crate::kafka::Clients;

/// Returns a new consumer of the caller with this number.
pub(crate) fn instance(consumers: &Consumers, name: &str, host: u8) -> Instance {
    let endpoint = Endpoint { bootstrap: Vec::new(), settings: Settings::default() };
    let logins = Logins::start(LoginSettings::default(), endpoint, |_| Clients::default());
    let new =
        NewConsumer { group: "g".to_owned(), name: None, format: Format::Text, config: ConsumerConfig::default() };
    let id = ConsumerId { group: new.group.clone(), name: name.to_owned() };
    Instance::new(id, new, logins.own(), Caller::at([192, 0, 2, host].into()), consumers)
}

/// Returns a consumer that has fetched one record of partition 0, and has no position in partition 1.
async fn with_backlog(consumers: &Consumers) -> Instance {
    let consumer = instance(consumers, "c", 1);
    let mut state = consumer.lock().await;
    let starts = [(("t".to_owned(), 0), Some(Offset(1))), (("t".to_owned(), 1), None)];
    state.source.choose(Choice::Partitions(starts.into()));
    let (offset, timestamp, value) = (Offset(0), Timestamp(0), Some(vec![0; 1000]));
    state.cursor.receive([Record {
        topic: "t".into(),
        partition: 0,
        offset,
        timestamp,
        key: None,
        value,
        headers: vec![],
    }]);
    state.count_backlog();
    consumer
}

#[tokio::test(start_paused = true)]
async fn a_consumer_that_is_not_polled_is_parked_even_if_a_partition_has_no_position() {
    let consumers = Consumers::new(100);
    let consumer = with_backlog(&consumers).await;
    assert_eq!(consumer.park(), 0, "its client may be catching up");
    advance(PARK_AFTER).await;
    assert!(0 < consumers.memory.excess_bytes());
    assert!(1000 <= consumer.park());
    assert_eq!((consumers.memory.excess_bytes(), consumer.park()), (0, 0));
    let state = consumer.lock().await;
    assert!(!state.cursor.has_records());
    assert!(state.source.memory.room().now_or_never().is_none(), "it fetches nothing until the next poll");
}

#[tokio::test(start_paused = true)]
async fn a_consumer_with_a_request_in_progress_is_neither_parked_nor_idle() {
    let consumer = with_backlog(&Consumers::new(100)).await;
    let request = consumer.lock().await;
    advance(request.config.poll_interval_max).await;
    assert!(!consumer.is_idle() && consumer.park() == 0);
    drop(request);
    assert!(consumer.is_idle() && 0 < consumer.park());
}
