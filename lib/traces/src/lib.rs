//! Sends spans to an OpenTelemetry collector, as OTLP in JSON over HTTP.
//!
//! A collector that is slow or down costs spans, never time of a request: the queue is bounded, and nothing is retried.

use std::time::Duration;

use anyhow::Result;
use ottla_config::broker::service::{HttpConfig, ServiceUrl};
use ottla_http_client::service::{Call, Connector};
use serde_json::{Value, json};
use tokio::sync::mpsc;

/// The spans that may wait for the collector. Each takes less than a kilobyte.
const QUEUED_MAX: usize = 4096;
/// The spans in one call, as in OpenTelemetry's SDKs.
const BATCH_MAX: usize = 512;
/// How long a first span waits for others.
const LINGER: Duration = Duration::from_millis(250);

/// The handling of one request by this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The trace that it belongs to.
    pub trace_id: u128,
    /// Its own id.
    pub id: u64,
    /// The client's span, if it is known.
    pub parent_id: Option<u64>,
    /// The name of the API.
    pub name: &'static str,
    /// When it began, since the Unix epoch.
    pub start: Duration,
    /// How long it took.
    pub duration: Duration,
    /// Its attributes: strings and integers.
    pub attributes: Vec<(&'static str, Attribute)>,
    /// Why the request got no response.
    pub error: Option<String>,
}

/// The value of an attribute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Attribute {
    /// A string.
    Text(String),
    /// An integer.
    Number(i64),
}

/// The queue of spans for one collector. Its task ends when all clones are dropped and the queue is empty.
#[derive(Clone, Debug)]
pub struct Collector(mpsc::Sender<Span>);

impl Collector {
    /// Starts sending to `endpoint`. `resource` describes this node.
    ///
    /// # Errors
    /// If TLS cannot be set up.
    pub fn start(endpoint: ServiceUrl, resource: &[(&'static str, Attribute)]) -> Result<Collector> {
        // Its own table of health: a collector that is down is no reason for a condition on the cluster.
        let http = Connector::default().client(&HttpConfig::default())?;
        let (sender, mut queue) = mpsc::channel(QUEUED_MAX);
        let resource = json!({ "attributes": attributes(resource) });
        tokio::spawn(async move {
            while let Some(first) = queue.recv().await {
                if queue.len() < BATCH_MAX {
                    tokio::time::sleep(LINGER).await;
                }
                let others = std::iter::from_fn(|| queue.try_recv().ok());
                let spans: Vec<Value> = [first].into_iter().chain(others).take(BATCH_MAX).map(encode).collect();
                let scope = json!({ "scope": { "name": "ottla" }, "spans": spans });
                let body = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [scope] }] });
                let body = Some(("application/json", body.to_string().into()));
                // The client logs when the collector starts and stops failing.
                let _ = http.call(&endpoint, &Call { body, ..Call::default() }, |_| Ok(())).await;
            }
        });
        Ok(Collector(sender))
    }

    /// Queues a span, or drops it if the queue is full.
    pub fn send(&self, span: Span) {
        let _ = self.0.try_send(span);
    }
}

/// Returns the trace id, the span id and the sampled flag of a W3C `traceparent`, if it is valid.
pub fn read_traceparent(header: &[u8]) -> Option<(u128, u64, bool)> {
    let parts: Vec<&str> = str::from_utf8(header).ok()?.split('-').collect();
    let ["00", trace_id, span_id, flags] = parts[..] else { return None };
    let (trace_id, span_id) = (u128::from_str_radix(trace_id, 16).ok()?, u64::from_str_radix(span_id, 16).ok()?);
    let is_sampled = u8::from_str_radix(flags, 16).ok()? & 1 == 1;
    (trace_id != 0 && span_id != 0).then_some((trace_id, span_id, is_sampled))
}

/// Encodes a span. Unlike Protobuf's usual JSON, OTLP has ids in hexadecimal and enums as numbers.
fn encode(span: Span) -> Value {
    const KIND_SERVER: u8 = 2;
    const STATUS_ERROR: u8 = 2;
    json!({
        "traceId": format!("{:032x}", span.trace_id),
        "spanId": format!("{:016x}", span.id),
        "parentSpanId": span.parent_id.map(|id| format!("{id:016x}")).unwrap_or_default(),
        "name": span.name,
        "kind": KIND_SERVER,
        "startTimeUnixNano": span.start.as_nanos().to_string(),
        "endTimeUnixNano": (span.start + span.duration).as_nanos().to_string(),
        "attributes": attributes(&span.attributes),
        "status": span.error.map_or(json!({}), |message| json!({ "code": STATUS_ERROR, "message": message })),
    })
}

fn attributes(all: &[(&'static str, Attribute)]) -> Value {
    let value = |value: &Attribute| match value {
        Attribute::Text(text) => json!({ "stringValue": text }),
        Attribute::Number(number) => json!({ "intValue": number.to_string() }),
    };
    all.iter().map(|(key, attribute)| json!({ "key": key, "value": value(attribute) })).collect()
}
