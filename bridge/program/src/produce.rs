//! Writes records, with one producer for each identity.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use ottla_bridge_api::{Failure, V2_JSON, response};
use ottla_client::{
    Acks, BufferFull, Codec, Compression, Header, NewRecord, Outcome, ProducerSettings, Receipt, Settings,
    SharedProducer,
};
use ottla_http::fair::{Budget, Caller};
use ottla_http::{Endpoint, Response, StatusCode, budget, empty};
use tokio::sync::RwLock;

use crate::Bridge;
use crate::handler::joined;
use crate::kafka::{Session, failure};
use crate::metrics::Meter;
use crate::settings::PRODUCERS_PERCENT;
use crate::traces::{TRACEPARENT, Trace};

/// How long the records of an asynchronous send wait for their topic, which is as long as a broker tries to create one.
/// Their sender already has its response, and would not repeat them.
const ASYNC_TOPIC_WAIT: Duration = Duration::from_secs(30);

/// What the producers of all identities share.
pub(crate) struct Producers {
    pub(crate) client_id: String,
    pub(crate) meter: Meter,
    /// The records that were not acknowledged.
    pub(crate) failed: AtomicU64,
    /// Each asynchronous send holds a read lock until its records have an outcome.
    unanswered: Arc<RwLock<()>>,
    /// The memory for the waiting records of all identities.
    memory: Arc<Budget>,
}

impl Producers {
    pub(crate) fn new(own: &Endpoint, buffer_bytes: u32) -> Producers {
        let memory = Budget::new(budget::share(PRODUCERS_PERCENT).max(buffer_bytes as usize));
        let client_id = own.settings.client_id.clone();
        Producers { client_id, meter: Meter::new(), failed: AtomicU64::new(0), unanswered: Arc::default(), memory }
    }

    /// Waits for the outcomes of all asynchronous sends.
    pub(crate) async fn flush(&self) {
        drop(self.unanswered.write().await);
    }

    /// Waits for the outcomes of a send, and counts them. `sizes` has the bytes of each record.
    async fn outcomes(&self, topic: &str, sizes: &[usize], receipt: Receipt) -> Vec<Outcome> {
        let outcomes = receipt.outcomes().await;
        let written = outcomes.iter().zip(sizes).filter(|(outcome, _)| outcome.is_ok());
        let (count, bytes) = written.fold((0, 0), |(count, bytes), (_, size)| (count + 1, bytes + size));
        self.meter.on_records(topic, count, bytes);
        if count < outcomes.len() {
            self.failed.fetch_add((outcomes.len() - count) as u64, Relaxed);
        }
        outcomes
    }
}

/// Queues records. They are written even if the client disconnects.
pub(crate) async fn send(
    bridge: &Arc<Bridge>,
    session: &Session,
    caller: Caller,
    topic: String,
    mut records: Vec<NewRecord>,
    is_async: bool,
    trace: Option<&Trace<'_>>,
) -> Result<Response, Failure> {
    let sizes: Vec<usize> = records.iter().map(NewRecord::payload_bytes).collect();
    if let Some(trace) = trace {
        let header = Header { name: TRACEPARENT.into(), value: Some(trace.traceparent().into()) };
        for record in &mut records {
            record.headers.push(header.clone());
        }
    }
    let buffer_bytes = bridge.config.producer.buffer_bytes;
    let (producer, buffer) =
        session.clients.producer.get_or_init(|| (start(bridge, &session.endpoint), Budget::new(buffer_bytes as usize)));
    let full = || {
        let remedy = "try again later, or raise kafka.producer.buffer.memory";
        Failure::new(503, format!("{}; {remedy}", BufferFull(buffer_bytes)))
    };
    let bytes = SharedProducer::waiting_bytes(&records);
    let own_room = buffer.try_take(caller, bytes).ok_or_else(full)?;
    let shared_room = bridge.producers.memory.try_take_exact(caller, bytes).ok_or_else(|| {
        Failure::new(503, "the memory for waiting records is full; try again later, or raise the bridge's memory limit")
    })?;
    let room = [own_room, shared_room];
    let queued = if is_async {
        producer.send_with_topic_wait(&topic, records, ASYNC_TOPIC_WAIT)
    } else {
        producer.send(&topic, records)
    };
    let receipt = queued.map_err(|_| full())?;
    if is_async {
        let (bridge, unanswered) = (Arc::clone(bridge), Arc::clone(&bridge.producers.unanswered).read_owned().await);
        tokio::spawn(async move {
            let outcomes = bridge.producers.outcomes(&topic, &sizes, receipt).await;
            if let Some(error) = outcomes.iter().find_map(|outcome| outcome.as_ref().err()) {
                tracing::warn!(topic, %error, "records of an asynchronous send were not written");
            }
            drop((unanswered, room));
        });
        return Ok(empty(StatusCode::NO_CONTENT));
    }
    let shared = Arc::clone(bridge);
    // The records keep their room even if the client disconnects.
    let waiting = tokio::spawn(async move {
        let outcomes = shared.producers.outcomes(&topic, &sizes, receipt).await;
        drop(room);
        Ok(outcomes)
    });
    let outcomes = joined(waiting.await)?.into_iter().map(|outcome| match outcome {
        Ok(written) => Ok((written.partition, written.offset.map_or(-1, |offset| offset.0))),
        Err(error) => Err(failure(&error)),
    });
    Ok(ottla_http::response(StatusCode::OK, V2_JSON, response::sent(outcomes, bridge.is_precise)))
}

fn start(bridge: &Bridge, endpoint: &Endpoint) -> SharedProducer {
    let (config, producers) = (&bridge.config.producer, &bridge.producers);
    let codec = Codec::ALL.into_iter().find(|codec| codec.name() == config.compression);
    let settings = ProducerSettings {
        connection: Settings {
            client_id: producers.client_id.clone(),
            timeout: config.timeout,
            traffic: Arc::clone(&producers.meter.traffic),
            ..endpoint.settings.clone()
        },
        acks: if config.waits_for_all { Acks::All } else { Acks::Leader },
        compression: Compression::new(codec.unwrap_or_default()),
        batch_bytes_max: config.batch_bytes_max,
        delivery_max: config.delivery_max,
    };
    // The budget is the limit, because the producer cannot tell callers apart.
    SharedProducer::start(&endpoint.bootstrap, settings, u32::MAX)
}
