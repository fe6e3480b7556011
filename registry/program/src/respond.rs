//! The path of a request: route, log in, decide, and for a change either write or forward to the leader.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ottla_http::header::{ACCEPT, ALLOW, CONTENT_TYPE, HOST, ORIGIN, RETRY_AFTER};
use ottla_http::login::{LoginFailure, Logins};
use ottla_http::{Counters, ForwardError, HeaderValue, Method, Peers, Request, Response, Route, StatusCode, Tls};
use ottla_registry_api::{self as api, Call, Code};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::config::Config;
use crate::group::Leader;
use crate::permissions::Permissions;
use crate::replica::{Decision, Job, Replica};

/// The media type of errors that are not the API's own.
pub(crate) const JSON: &str = "application/vnd.schemaregistry.v1+json";
/// Marks a forwarded request, which is never forwarded again. Confluent's registry uses the same header.
const FORWARDED: &str = "x-forward";
/// How long a request that can succeed without the brokers waits for the end of the log.
const COURTESY_WAIT_MAX: Duration = Duration::from_secs(1);

/// The state behind the listeners. It exists before the replica does, so that probes can tell what the replica waits for.
#[derive(Debug)]
pub(crate) struct Front {
    pub(crate) config: Config,
    pub(crate) replica: OnceLock<Arc<Replica>>,
    pub(crate) waiting_for: Mutex<String>,
    pub(crate) logins: Arc<Logins<Permissions>>,
    pub(crate) counters: Arc<Counters>,
    pub(crate) forwarded: AtomicU64,
    peers: Peers,
}

impl Front {
    /// Creates the state of a registry that is starting.
    pub(crate) fn new(config: Config, tls: Option<Arc<Tls>>) -> Front {
        let lifetime = config.permissions_lifetime;
        let (login, endpoint) = (config.login.clone(), config.endpoint.clone());
        Front {
            logins: Logins::start(login, endpoint, move |endpoint| Permissions::new(endpoint, lifetime)),
            config,
            replica: OnceLock::new(),
            waiting_for: Mutex::new("connecting to the brokers".to_owned()),
            counters: Arc::default(),
            forwarded: AtomicU64::new(0),
            peers: Peers::new(tls),
        }
    }

    /// Responds to a request.
    pub(crate) async fn respond(self: Arc<Self>, request: Request) -> Response {
        let (mut response, template) = if request.method == Method::GET && request.uri.path() == "/_health" {
            (self.health(), "/_health")
        } else {
            let routed = api::route(&api::Request {
                method: request.method.as_str(),
                path: request.uri.path(),
                query: request.uri.query().unwrap_or_default(),
                content_type: request.header(CONTENT_TYPE),
                accept: request.header(ACCEPT),
            });
            match routed {
                Ok(call) => {
                    let template = call.template();
                    (self.serve(call, request).await.unwrap_or_else(to_http), template)
                }
                Err(refusal) => return to_http(refusal),
            }
        };
        response.extensions_mut().insert(Route(template));
        response
    }

    async fn serve(&self, call: Call, request: Request) -> Result<Response, api::Response> {
        let session = match call.is_public() {
            true => Arc::clone(self.logins.own()),
            false => match self.logins.session(&request).await {
                Ok(session) => session,
                Err(LoginFailure::Unavailable(why)) => return Err(api::Response::error(Code::Store, &why)),
                Err(refused) => return Ok(self.logins.refuse(&refused, JSON)),
            },
        };
        let starting = || api::Response::error(Code::Store, "The registry has not read its schemas yet; try again");
        let replica = self.replica.get().ok_or_else(starting)?;
        let job = Job { call, body: request.body.clone(), caller: session.caller(&request), session };
        if job.call.may_write() {
            return Box::pin(self.serve_change(replica, job, request)).await;
        }
        let mut decision = replica.decide(&job).await?;
        // Clients treat "not found" as final, and the schema may have been registered elsewhere a moment ago.
        if decision.response.is_miss {
            decision = Box::pin(replica.confirm(&job, decision)).await?;
        }
        Ok(to_http(decision.response))
    }

    async fn serve_change(&self, replica: &Replica, job: Job, request: Request) -> Result<Response, api::Response> {
        let is_current = replica.catch_up(COURTESY_WAIT_MAX).await.is_ok();
        let mut decision = replica.decide(&job).await?;
        // Serializers register their schema whenever they start. If it is known, that works without the brokers.
        let is_known = request.method == Method::POST && decision.response.status == StatusCode::OK;
        if !is_current && decision.entries.is_empty() && !is_known {
            decision = replica.confirm(&job, decision).await?;
        }
        if decision.entries.is_empty() {
            return Ok(to_http(decision.response));
        }
        replica.check_conflict()?;
        self.lead_or_forward(replica, &job, decision, request).await
    }

    /// Has the leader carry out a change. If the leader is gone, this waits for the next one.
    async fn lead_or_forward(
        &self,
        replica: &Replica,
        job: &Job,
        decision: Decision,
        mut request: Request,
    ) -> Result<Response, api::Response> {
        let was_forwarded = request.header(FORWARDED).is_some_and(|value| value.eq_ignore_ascii_case("true"));
        request.headers.insert(FORWARDED, HeaderValue::from_static("true"));
        request.headers.remove(HOST);
        request.headers.remove(ORIGIN);
        job.session.vouch(&mut request);
        let deadline = Instant::now() + self.config.timeout;
        let mut failure = api::Response::error(Code::UnknownLeader, "Leader not known; try again");
        let mut tried: Option<Leader> = None;
        loop {
            let wait_max = deadline.saturating_duration_since(Instant::now());
            let leader = match replica.find_leader(wait_max, |leader| Some(leader) != tried.as_ref()).await {
                Some(leader) if leader.is_self => return replica.change(job, decision).await.map(to_http),
                Some(leader) if !was_forwarded => leader,
                _ => return Err(failure),
            };
            self.forwarded.fetch_add(1, Relaxed);
            // Longer than the leader's own limit, so that its explanation arrives.
            match self.peers.forward(&leader.origin, request.clone(), 2 * self.config.timeout).await {
                Ok(response) => {
                    if response.status().is_success() {
                        // Lets the client read its own change here. The change itself has succeeded either way.
                        let _ = replica.catch_up(COURTESY_WAIT_MAX).await;
                    }
                    return Ok(response);
                }
                Err(error) => {
                    let message = format!("Error while forwarding the request to the leader: {error}");
                    failure = api::Response::error(Code::Forwarding, &message);
                    if let ForwardError::NoResponse(..) = error {
                        return Err(failure);
                    }
                }
            }
            tried = Some(leader);
        }
    }
}

fn to_http(api::Response { status, content_type, allow, body, .. }: api::Response) -> Response {
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let mut response = ottla_http::response(status, content_type, body);
    if status == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    }
    if let Some(allow) = allow.and_then(|methods| HeaderValue::try_from(methods).ok()) {
        response.headers_mut().insert(ALLOW, allow);
    }
    response
}
