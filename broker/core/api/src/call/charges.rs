//! The quotas that handlers charge themselves, because they decide what the response contains: changes to topics, and
//! fetched bytes. `dispatch` charges all others.

use ottla_metadata::decide::Refusal;
use ottla_node::client_usage::Quota;
use ottla_quotas::Kind;
use ottla_vocabulary::Instant;
use ottla_wire::ErrorCode;

use super::context::Context;
use super::response::Head;

/// The controller mutation quota during one request (KIP-599).
pub(crate) struct Mutations<'a> {
    quota: Option<Quota<'a>>,
    /// True if the client knows THROTTLING_QUOTA_EXCEEDED. An older client's request succeeds, and the client is muted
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
    let is_over_request_quota = context.view.hooks.throttle_ms_min < context.head.throttle_ms;
    if is_over_request_quota {
        return Err(context.head.throttle_ms);
    }
    context.quota(Kind::Fetch).map_or(Ok(()), |quota| quota.admit_whole(record_bytes as f64, context.now.instant))
}
