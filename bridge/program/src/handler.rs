//! Takes a request through its route, its login and its call, and turns failures into responses.

use std::sync::Arc;

use ottla_bridge_api::call::{self, Call};
use ottla_bridge_api::route::{self, Operation, Target};
use ottla_bridge_api::{Failure, V2_JSON, openapi};
use ottla_http::fair::Turns;
use ottla_http::header::{ALLOW, CONTENT_TYPE, RETRY_AFTER};
use ottla_http::{HeaderValue, Request, Response, Route, StatusCode, budget, empty, response};
use serde_json::{Value, json};

use crate::traces::Trace;
use crate::{Bridge, VERSION, consumers, produce, replicas, topics};

/// The size from which a body is read on a thread that may block, because it takes a millisecond or more.
const INLINE_BYTES_MAX: usize = 256 * 1024;
/// The memory of the records of one large body.
const PARSED_BYTES_MAX: usize = 24 * 1024 * 1024;

/// Returns the turns for parsing large bodies. The server's memory for bodies bounds their queue.
pub(crate) fn turns() -> Turns {
    Turns::new(budget::slots(15, PARSED_BYTES_MAX), usize::MAX)
}

/// Handles a request on the API port.
pub(crate) async fn handle(bridge: Arc<Bridge>, request: Request) -> Response {
    let target = match route::find(request.method.as_str(), request.uri.path()) {
        Ok(target) => target,
        Err(failure) => return refuse(&bridge, &request, &failure),
    };
    if let Some(receipt) = request.header(replicas::DELIVERED) {
        // The receipt is a secret, so this needs no login.
        if let Some(consumer) = target.consumer().and_then(|id| bridge.consumers.get(&id)) {
            consumer.on_delivered(receipt);
        }
        return empty(StatusCode::NO_CONTENT);
    }
    let route = target.route;
    let trace = bridge.tracer.as_ref().and_then(|tracer| tracer.begin(route, &request));
    let responded = respond(&bridge, target, &request, trace.as_ref()).await;
    let mut response = responded.unwrap_or_else(|failure| refuse(&bridge, &request, &failure));
    response.extensions_mut().insert(Route(route.template));
    if let Some(trace) = trace {
        trace.finish(&request, &mut response);
    }
    response
}

async fn respond(
    bridge: &Arc<Bridge>,
    target: Target,
    request: &Request,
    trace: Option<&Trace<'_>>,
) -> Result<Response, Failure> {
    let session = match bridge.logins.session(request).await {
        Ok(session) => session,
        Err(failure) => return Ok(bridge.logins.refuse(&failure, V2_JSON)),
    };
    let disabled = |key| Err(Failure::new(503, format!("this function is disabled; set {key} to true")));
    match target.route.operation {
        Operation::Send | Operation::SendToPartition if !bridge.config.has_producers => {
            return disabled("http.producer.enabled");
        }
        Operation::CreateConsumer if !bridge.config.has_consumers => return disabled("http.consumer.enabled"),
        _ => {}
    }
    let call = if request.body.len() <= INLINE_BYTES_MAX {
        read(bridge, target, request)
    } else {
        let turn = bridge.parsing.take(session.caller(request)).await;
        let (bridge, request) = (Arc::clone(bridge), request.clone());
        let parsing = tokio::task::spawn_blocking(move || (read(&bridge, target, &request), turn));
        joined(parsing.await.map(|(call, _turn)| call))
    };
    let plain = |body: Value| Ok(response(StatusCode::OK, "application/json", body.to_string()));
    // The rarer calls are boxed, so that a send's future stays small.
    match call? {
        Call::Send { topic, records, is_async } => {
            produce::send(bridge, &session, session.caller(request), topic, records, is_async, trace).await
        }
        Call::Topics(call) => Box::pin(topics::respond(bridge, &session, session.caller(request), &call)).await,
        Call::CreateConsumer(new) => Box::pin(consumers::create(bridge, &session, request, new)).await,
        Call::Consumer(id, action) => Box::pin(consumers::respond(bridge, &session, request, &id, action)).await,
        Call::Info => plain(json!({ "bridge_version": VERSION })),
        Call::OpenApi => plain(openapi::document(
            VERSION,
            request.header("x-forwarded-path").or(request.header("x-forwarded-prefix")),
        )),
    }
}

fn read(bridge: &Bridge, target: Target, request: &Request) -> Result<Call, Failure> {
    let (query, content_type) = (request.uri.query().unwrap_or_default(), request.header(CONTENT_TYPE));
    call::read(target, &call::Request { query, content_type, body: &request.body }, &bridge.config.consumer)
}

/// Returns the result of a task, which is cancelled only when the process ends.
pub(crate) fn joined<T>(result: Result<Result<T, Failure>, tokio::task::JoinError>) -> Result<T, Failure> {
    result.unwrap_or_else(|error| Err(Failure::new(500, error.to_string())))
}

/// Returns a 200 with a body that holds no records.
pub(crate) fn ok(body: &Value) -> Response {
    response(StatusCode::OK, V2_JSON, body.to_string())
}

fn refuse(bridge: &Bridge, request: &Request, failure: &Failure) -> Response {
    tracing::debug!(peer = %request.client, error = failure.message, "{} {} failed", request.method, request.uri.path());
    let status = StatusCode::from_u16(failure.status(bridge.is_precise)).expect("a failure has a valid status");
    let mut response = response(status, V2_JSON, failure.body(bridge.is_precise).to_string());
    if status == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    }
    if status == StatusCode::METHOD_NOT_ALLOWED {
        let allowed = HeaderValue::try_from(route::allowed_methods(request.uri.path()));
        response.headers_mut().insert(ALLOW, allowed.expect("methods are ASCII"));
    }
    response
}
