//! Charges requests to their clients' quotas. The throttle time is sent in the response, and the shell mutes the
//! connection for that long afterwards (KIP-219).
//!
//! Request time and produced bytes are charged here, around every API. `fetch` and the APIs that change topics charge
//! their own quotas, because these decide what the response contains. See decision 0048.

use std::future::poll_fn;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_metadata::decide::Refusal;
use ottla_node::client_usage::Quota;
use ottla_quotas::Kind;
use ottla_vocabulary::Instant;
use ottla_waiting::{Account, MaybeReady};
use ottla_wire::{ApiKey, ErrorCode, FetchRequest, Message, Reader};

use crate::call::answer::{DescriptorOf, Handled};
use crate::call::apis::Apis;
use crate::call::context::Context;
use crate::call::response::Head;
use crate::dispatch::request::Body;
use crate::handlers::{fetch, produce};

impl<F: Files> Apis<F> {
    /// Handles a request in a cluster that has at least one quota.
    pub(crate) fn handle_throttled<'a>(
        self: &Arc<Self>,
        mut context: Context<'a>,
        body: Body<'a>,
    ) -> Handled<DescriptorOf<F>> {
        let arrival = context.now.instant;
        if context.head.api == ApiKey::Produce
            && let Some(quota) = context.quota(Kind::Produce)
        {
            context.head = context.head.throttled(quota.charge(body.frame.len() as f64, arrival));
        }
        let Some(quota) = context.quota(Kind::Request).filter(|_| !is_exempt(&context, &body)) else {
            return self.dispatch(&context, body);
        };
        context.head = context.head.throttled(quota.charge(0.0, arrival));
        let account = self.account(&context);
        let Handled { answer, may_overlap } = Account::within(Some(&account), || self.dispatch(&context, body));
        account.charge(arrival);
        let MaybeReady::Later(mut answer) = answer else { return Handled { answer, may_overlap } };
        let runtime = Arc::clone(self.node.runtime());
        // Only running time is charged, not waiting time.
        let answer = MaybeReady::Later(Box::pin(poll_fn(move |task| {
            let resumed = runtime.now().instant;
            let polled = Account::within(Some(&account), || answer.as_mut().poll(task));
            account.charge(resumed);
            polled
        })));
        Handled { answer, may_overlap }
    }

    /// Returns the account that charges time to the client's request quota, in percent of a second.
    fn account(&self, context: &Context<'_>) -> Account {
        let (node, principal) = (Arc::clone(&self.node), context.peer.principal.clone());
        let client_id = context.client_id.unwrap_or_default().to_owned();
        Account::new(move |start| {
            if let Some(quota) = node.usage.quota(&node.image(), Kind::Request, principal.name(), &client_id) {
                let now = node.runtime().now().instant;
                quota.add(now.since(start).as_secs_f64() * 100.0, now);
            }
        })
    }
}

/// Returns whether a request is exempt from the request quota: a produce with acks=0 (as in Kafka), and inter-broker
/// requests. A default quota must not be able to stop replication.
fn is_exempt(context: &Context<'_>, body: &Body<'_>) -> bool {
    match context.head.api {
        ApiKey::Produce => produce::expects_no_response(body.frame),
        _ if !context.is_between_nodes() => false,
        ApiKey::ApiVersions | ApiKey::WriteTxnMarkers => true,
        ApiKey::InitializeShareGroupState
        | ApiKey::ReadShareGroupState
        | ApiKey::WriteShareGroupState
        | ApiKey::DeleteShareGroupState
        | ApiKey::ReadShareGroupStateSummary => true,
        // From version 4 on, only brokers send it.
        ApiKey::AddPartitionsToTxn => 4 <= context.version(),
        ApiKey::Fetch => FetchRequest::read(&mut Reader::new(&body.frame[body.begin()..]), context.version())
            .is_ok_and(|request| 0 <= fetch::replica_id(context.version(), &request)),
        _ => false,
    }
}

/// The controller mutation quota during one request (KIP-599).
pub(crate) struct Mutations<'a> {
    quota: Option<Quota<'a>>,
    /// Whether the client knows THROTTLING_QUOTA_EXCEEDED. An older client's request succeeds, and the client is muted
    /// afterwards.
    is_strict: bool,
    now: Instant,
    head: Head,
}

impl<'a> Mutations<'a> {
    /// Looks up the client's quota. `strict_since` is the API version that introduced the error code.
    pub(crate) fn of(context: &Context<'a>, strict_since: i16) -> Mutations<'a> {
        Mutations {
            quota: context.quota(Kind::Mutation),
            is_strict: strict_since <= context.version(),
            now: context.now.instant,
            head: context.head,
        }
    }

    /// Charges the partitions that one topic gains or loses.
    pub(crate) fn admit(&mut self, partitions: usize) -> Result<(), Refusal> {
        let Some(quota) = self.quota else { return Ok(()) };
        if !self.is_strict {
            self.head = self.head.throttled(quota.charge(partitions as f64, self.now));
            return Ok(());
        }
        quota.admit(partitions as f64, self.now).map_err(|throttle_ms| {
            self.head = self.head.throttled(throttle_ms);
            Refusal::silent(ErrorCode::ThrottlingQuotaExceeded)
        })
    }

    /// Returns the head of the response, with the throttle time so far.
    pub(crate) fn head(&self) -> Head {
        self.head
    }
}

/// Charges the records of a consumer's fetch, unless the consumer is over its byte rate or its request quota.
///
/// # Errors
/// Returns the throttle time in milliseconds, in which case the response must be empty.
pub(crate) fn admit_fetch(context: &Context<'_>, record_bytes: u64) -> Result<(), u32> {
    let is_over_request_quota = context.view.throttle_ms_min < context.head.throttle_ms;
    if is_over_request_quota {
        return Err(context.head.throttle_ms);
    }
    context.quota(Kind::Fetch).map_or(Ok(()), |quota| quota.admit_whole(record_bytes as f64, context.now.instant))
}
