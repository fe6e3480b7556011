//! A span for each send and poll, as in Strimzi's bridge. The trace continues in a header of each record that is written, and in
//! a header of a poll's response. OpenTelemetry's environment variables name the collector.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_bridge_api::route::{Operation, Route};
use ottla_config::broker::service::ServiceUrl;
use ottla_http::{HeaderValue, Request, Response};
use ottla_traces::{Attribute, Collector, Span, read_traceparent};
use tokio::time::Instant;

use crate::replicas::Hop;
use crate::{VERSION, random};

pub(crate) const TRACEPARENT: &str = "traceparent";
const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";
const TRACES_ENDPOINT: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";
/// The variables that have an effect.
const VARIABLES: [&str; 3] = [ENDPOINT, TRACES_ENDPOINT, "OTEL_SERVICE_NAME"];

/// The queue of spans.
pub(crate) struct Tracer(Collector);

/// The span of a request in progress.
pub(crate) struct Trace<'a> {
    tracer: &'a Tracer,
    route: &'static Route,
    name: &'static str,
    trace_id: u128,
    id: u64,
    parent_id: Option<u64>,
    is_sampled: bool,
    start: (Duration, Instant),
}

impl Tracer {
    /// Starts sending spans, or warns why that is not possible.
    pub(crate) fn start(bridge_id: &str) -> Option<Tracer> {
        let variable = |name| std::env::var(name).ok().filter(|value: &String| !value.is_empty());
        for (name, value) in std::env::vars_os() {
            let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
            let is_default = ["otlp", "http/json", "parentbased_always_on", "none"].contains(&&*value);
            if name.starts_with("OTEL_") && !VARIABLES.contains(&&*name) && !is_default {
                tracing::warn!("{name}: has no effect: sampled traces and new ones are sent as OTLP in JSON over HTTP");
            }
        }
        let url = variable(TRACES_ENDPOINT).unwrap_or_else(|| {
            let base = variable(ENDPOINT).unwrap_or_else(|| "http://localhost:4318".to_owned());
            let base = base.trim_end_matches('/');
            let Some(host) = base.strip_suffix(":4317") else { return format!("{base}/v1/traces") };
            tracing::warn!("{ENDPOINT}: gRPC is not supported, so spans go to the collector's port for HTTP, 4318");
            format!("{host}:4318/v1/traces")
        });
        let resource = [
            ("service.name", Attribute::Text(variable("OTEL_SERVICE_NAME").unwrap_or_else(|| bridge_id.to_owned()))),
            ("service.version", Attribute::Text(VERSION.to_owned())),
        ];
        let collector = Collector::start(ServiceUrl { url, setting: ENDPOINT.to_owned() }, &resource);
        collector.inspect_err(|error| tracing::warn!("requests are not traced: {error:#}")).ok().map(Tracer)
    }

    /// Starts a span, if requests of this route have one.
    pub(crate) fn begin(&self, route: &'static Route, request: &Request) -> Option<Trace<'_>> {
        let name = match route.operation {
            Operation::Send => "send",
            Operation::SendToPartition => "sendToPartition",
            Operation::Poll if Hop::of(request) == Hop::Client => "poll",
            _ => return None,
        };
        let parent = request.headers.get(TRACEPARENT).and_then(|header| read_traceparent(header.as_bytes()));
        Some(Trace {
            tracer: self,
            route,
            name,
            trace_id: parent.map_or_else(random, |(trace_id, ..)| trace_id),
            id: random() as u64,
            parent_id: parent.map(|(_, id, _)| id),
            is_sampled: parent.is_none_or(|(.., is_sampled)| is_sampled),
            start: (SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default(), Instant::now()),
        })
    }
}

impl Trace<'_> {
    /// Returns the header that makes other spans children of this one.
    pub(crate) fn traceparent(&self) -> String {
        format!("00-{:032x}-{:016x}-{:02x}", self.trace_id, self.id, u8::from(self.is_sampled))
    }

    pub(crate) fn finish(self, request: &Request, response: &mut Response) {
        if self.route.operation == Operation::Poll {
            response.headers_mut().insert(TRACEPARENT, HeaderValue::try_from(self.traceparent()).expect("it is ASCII"));
        }
        let (status, text) = (response.status(), |text: &str| Attribute::Text(text.to_owned()));
        let attributes = vec![
            ("http.request.method", text(self.route.method)),
            ("http.route", text(self.route.template)),
            ("url.path", text(request.uri.path())),
            ("http.response.status_code", Attribute::Number(status.as_u16().into())),
        ];
        let error = (400 <= status.as_u16()).then(|| status.to_string());
        let Trace { tracer, name, trace_id, id, parent_id, is_sampled, start: (start, started), .. } = self;
        if is_sampled {
            tracer.0.send(Span {
                trace_id,
                id,
                parent_id,
                name,
                start,
                duration: started.elapsed(),
                attributes,
                error,
            });
        }
    }
}
