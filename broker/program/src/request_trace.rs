//! Reports single requests on demand: as lines of the request log, and as OpenTelemetry spans.
//!
//! While both are off, a request costs two atomic loads here. A request is timed from the arrival of its last byte until
//! its response is ready to be sent.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime};

use ottla_api::{Answer, Peer, Summary, trace_parent};
use ottla_config::log_levels::REQUESTS;
use ottla_config::ottla::OttlaConfig;
use ottla_config::traces::TraceConfig;
use ottla_traces::{Attribute, Collector, Span, read_traceparent};
use ottla_waiting::MaybeReady;
use parking_lot::RwLock;
use tokio::sync::watch;

use crate::random::random_bytes;
use crate::shell::Shell;

/// Chooses the requests that are reported.
#[derive(Debug, Default)]
pub(crate) struct Tracer {
    is_on: AtomicBool,
    tracing: RwLock<Option<Arc<Tracing>>>,
}

#[derive(Debug)]
struct Tracing {
    config: TraceConfig,
    collector: Collector,
    /// The requests of matching clients so far.
    count: AtomicU64,
}

/// The trace id and the span id of a producer.
type Parent = (u128, u64);

/// A request that is reported when it is dropped, which also happens if its client disconnects.
pub(crate) struct Traced {
    summary: Summary,
    peer: Peer,
    request_bytes: usize,
    /// Where its span goes, and its parent.
    span: Option<(Arc<Tracing>, Option<Parent>)>,
    start: Instant,
    /// The time until it was answered or began to wait.
    handling: Duration,
    /// The size of the response, or why there is none.
    outcome: Result<u64, String>,
}

impl Tracer {
    /// Starts the report of a request that arrived at `start`, if it is to be reported.
    pub(crate) fn begin(&self, peer: &Peer, frame: &[u8], start: Instant) -> Option<Box<Traced>> {
        let is_logged = tracing::enabled!(target: REQUESTS, tracing::Level::DEBUG);
        if !is_logged && !self.is_on.load(Ordering::Relaxed) {
            return None;
        }
        let summary = Summary::of(frame)?;
        let tracing = self.tracing.read().as_ref().filter(|tracing| tracing.takes(&summary.client_id)).cloned();
        let span = tracing.map(|tracing| (tracing, trace_parent(frame).and_then(|header| parent_of(&header))));
        (is_logged || span.is_some()).then(|| {
            Box::new(Traced {
                summary,
                peer: peer.clone(),
                request_bytes: frame.len(),
                span,
                start,
                handling: Duration::ZERO,
                outcome: Err("the connection ended first".to_owned()),
            })
        })
    }
}

impl Tracing {
    fn takes(&self, client_id: &str) -> bool {
        let prefixes = &self.config.client_prefixes;
        (prefixes.is_empty() || prefixes.iter().any(|prefix| client_id.starts_with(prefix)))
            && mixed(self.count.fetch_add(1, Ordering::Relaxed)).is_multiple_of(self.config.one_in)
    }
}

/// Scatters a counter (SplitMix64). Every n-th request would always be of the same API for a client that alternates.
fn mixed(count: u64) -> u64 {
    let mut bits = count.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

/// Returns the trace id and the span id of a `traceparent`, if its trace is sampled. A span in any other trace would
/// have a parent that the collector never gets.
fn parent_of(header: &[u8]) -> Option<Parent> {
    let (trace_id, span_id, is_sampled) = read_traceparent(header)?;
    is_sampled.then_some((trace_id, span_id))
}

impl Traced {
    /// Returns the same answer, and reports the request once that is ready.
    pub(crate) fn until(mut self: Box<Self>, answer: MaybeReady<Answer>) -> MaybeReady<Answer> {
        self.handling = self.start.elapsed();
        match answer {
            MaybeReady::Now(answer) => MaybeReady::Now(self.finish(answer)),
            MaybeReady::Later(answer) => MaybeReady::Later(Box::pin(async move { self.finish(answer.await) })),
        }
    }

    fn finish(mut self, answer: Answer) -> Answer {
        self.outcome = match &answer {
            Answer::Reply(reply) => Ok(reply.length()),
            Answer::Silent { .. } => Ok(0),
            Answer::Close(reason) => Err(reason.to_string()),
        };
        answer
    }

    fn span(&self, parent: Option<Parent>, duration: Duration) -> Option<Span> {
        let (text, number) = (Attribute::Text, Attribute::Number);
        let (trace_id, id) = (u128::from_ne_bytes(random_bytes().ok()?), u64::from_ne_bytes(random_bytes().ok()?));
        let Summary { api, version, correlation_id, client_id } = self.summary.clone();
        let mut attributes = vec![
            ("messaging.system", text("kafka".to_owned())),
            ("messaging.client.id", text(client_id)),
            ("client.address", text(self.peer.address.ip().to_string())),
            ("client.port", number(self.peer.address.port().into())),
            ("user.name", text(self.peer.principal.to_string())),
            ("kafka.listener", text(self.peer.listener.name.clone())),
            ("kafka.api.version", number(version.into())),
            ("kafka.correlation.id", number(correlation_id.into())),
            ("kafka.request.size", number(self.request_bytes as i64)),
            ("kafka.handling.micros", number(self.handling.as_micros() as i64)),
        ];
        attributes.extend(self.outcome.as_ref().map(|bytes| ("kafka.response.size", number(*bytes as i64))));
        Some(Span {
            trace_id: parent.map_or(trace_id, |(trace_id, _)| trace_id),
            id,
            parent_id: parent.map(|(_, id)| id),
            name: api.name(),
            start: SystemTime::UNIX_EPOCH.elapsed().ok()?.saturating_sub(duration),
            duration,
            attributes,
            error: self.outcome.clone().err(),
        })
    }
}

impl Drop for Traced {
    fn drop(&mut self) {
        let duration = self.start.elapsed();
        tracing::debug!(
            target: REQUESTS,
            api = self.summary.api.name(),
            version = self.summary.version,
            correlation_id = self.summary.correlation_id,
            client_id = self.summary.client_id,
            principal = self.peer.principal.to_string(),
            peer = %self.peer.address,
            listener = self.peer.listener.name,
            frame_bytes = self.request_bytes,
            bytes = self.outcome.as_ref().ok(),
            error = self.outcome.as_ref().err(),
            micros = duration.as_micros() as u64,
            "completed a request"
        );
        if let Some((tracing, parent)) = &self.span
            && tracing.config.duration_min <= duration
            && let Some(span) = self.span(*parent, duration)
        {
            tracing.collector.send(span);
        }
    }
}

/// Applies the settings at once, so that the first request is traced too. The returned task applies their changes.
pub(crate) fn keep_tracing(shell: Arc<Shell>, mut settings: watch::Receiver<OttlaConfig>) -> impl Future<Output = ()> {
    configure(&shell, &mut settings);
    async move {
        while settings.changed().await.is_ok() {
            configure(&shell, &mut settings);
        }
    }
}

fn configure(shell: &Shell, settings: &mut watch::Receiver<OttlaConfig>) {
    let identity = shell.node.identity();
    let resource = [
        ("service.name", Attribute::Text("ottla-broker".to_owned())),
        ("service.version", Attribute::Text(env!("CARGO_PKG_VERSION").to_owned())),
        ("service.instance.id", Attribute::Text(identity.node_id.to_string())),
        ("kafka.cluster.id", Attribute::Text(identity.cluster_id.to_string())),
    ];
    let wanted = settings.borrow_and_update().traces.clone();
    let tracing = wanted.and_then(|config| {
        let collector = Collector::start(config.endpoint.clone(), &resource);
        let collector = collector.inspect_err(|error| tracing::warn!("requests are not traced: {error:#}")).ok()?;
        Some(Arc::new(Tracing { config, collector, count: AtomicU64::new(0) }))
    });
    shell.tracer.is_on.store(tracing.is_some(), Ordering::Relaxed);
    *shell.tracer.tracing.write() = tracing;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_valid_and_sampled_trace_is_joined() {
        for (header, expected) in
            [("00-0a-0b-01", Some((10, 11))), ("00-0a-0b-00", None), ("00-0-0b-01", None), ("x", None)]
        {
            assert_eq!(parent_of(header.as_bytes()), expected, "{header}");
        }
    }

    #[test]
    fn alternating_requests_are_sampled_alike() {
        for first in [0, 1] {
            let taken = (first..100_000).step_by(2).filter(|count| mixed(*count).is_multiple_of(100)).count();
            assert!((400..600).contains(&taken), "{taken}");
        }
    }
}
