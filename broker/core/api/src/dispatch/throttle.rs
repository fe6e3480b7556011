//! Charges requests to their clients' quotas. The throttle time is sent in the response, and the shell mutes the
//! connection for that long afterwards (KIP-219).
//!
//! Request time and produced bytes are charged here, around every API. `fetch` and the APIs that change topics charge
//! their own quotas, because these decide what the response contains. See docs/internals/design/broker.md#quotas.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_quotas::Kind;
use ottla_waiting::{Account, MaybeReady};
use ottla_wire::{ApiKey, FetchRequest, Message, Reader};

use crate::call::{Apis, Body, Context, Handled};
use crate::handlers::{fetch, produce};

/// The throttle time of a produce that is refused for lack of space. It paces the retries, far below any request timeout.
const OUT_OF_SPACE_MS: u32 = 1000;

/// Passes a request to `handle`, and charges it. Only a cluster with at least one quota needs this.
pub(super) fn charged<'a>(
    apis: &Apis,
    mut context: Context<'a>,
    body: Body<'a>,
    handle: impl FnOnce(&Context<'a>, Body<'a>) -> Handled,
) -> Handled {
    let arrival = context.now.instant;
    if context.head.api == ApiKey::Produce {
        if context.is_out_of_space() {
            context.head = context.head.throttled(OUT_OF_SPACE_MS);
        } else if let Some(quota) = context.quota(Kind::Produce) {
            context.head = context.head.throttled(quota.charge(body.frame.len() as f64, arrival));
        }
    }
    let Some(quota) = context.quota(Kind::Request) else {
        return handle(&context, body);
    };
    let account = if is_exempt(&context, &body) {
        let node = Arc::clone(&apis.node);
        Account::new(move |start| {
            let took = node.runtime().now().instant.since(start);
            node.usage.exempt_nanos.fetch_add(took.as_nanos() as u64, Ordering::Relaxed);
        })
    } else {
        context.head = context.head.throttled(quota.charge(0.0, arrival));
        account(apis, &context)
    };
    let Handled { answer, overlap, weight, is_internal } = Account::within(Some(&account), || handle(&context, body));
    account.charge(arrival);
    let MaybeReady::Later(mut answer) = answer else { return Handled { answer, overlap, weight, is_internal } };
    let runtime = Arc::clone(apis.node.runtime());
    // Only running time is charged, not waiting time.
    let answer = MaybeReady::Later(Box::pin(poll_fn(move |task| {
        let resumed = runtime.now().instant;
        let polled = Account::within(Some(&account), || answer.as_mut().poll(task));
        account.charge(resumed);
        polled
    })));
    Handled { answer, overlap, weight, is_internal }
}

/// Returns the account that charges time to the client's request quota, in percent of a second.
fn account(apis: &Apis, context: &Context<'_>) -> Account {
    let (node, principal) = (Arc::clone(&apis.node), context.peer.principal.clone());
    let client_id = context.client_id.unwrap_or_default().to_owned();
    Account::new(move |start| {
        if let Some(quota) = node.usage.quota(&node.image(), Kind::Request, principal.name(), &client_id) {
            let now = node.runtime().now().instant;
            quota.add(now.since(start).as_secs_f64() * 100.0, now);
        }
    })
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
