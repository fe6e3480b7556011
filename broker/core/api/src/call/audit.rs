//! The hook that reports authorization verdicts for logging and metrics. Log lines use Kafka's format, so tools that
//! parse Kafka's audit log keep working.

use core::fmt;

use ottla_authorization::Code;

use super::authorizer::{Operation, Requester, Resource, Verdict};

/// The purpose of an authorization check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Guards an operation. A denial fails the operation.
    Access,
    /// Selects between alternatives. After a denial, another right may suffice, or an entry is omitted from a list.
    Choice,
    /// Reports the client's authorized operations.
    Description,
}

/// An authorization check and its verdict.
#[derive(Clone, Copy, Debug)]
pub struct AuditEvent<'a> {
    /// The sender of the request.
    pub requester: Requester<'a>,
    /// The operation that was checked.
    pub operation: Operation,
    /// The resource that was checked.
    pub resource: Resource<'a>,
    /// The verdict.
    pub verdict: Verdict<'a>,
    /// The purpose of the check.
    pub purpose: Purpose,
}

impl fmt::Display for AuditEvent<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let AuditEvent { requester, operation, resource, verdict, .. } = self;
        write!(
            f,
            "Principal = {} is {} operation = {} from host = {} on resource = {:?}:LITERAL:{} for request = {} with \
             resourceRefCount = 1 based on rule {verdict}",
            requester.principal,
            if verdict.is_allowed() { "Allowed" } else { "Denied" },
            operation.constant(),
            requester.host,
            resource.kind(),
            resource.name(),
            requester.request,
        )
    }
}

/// Receives every verdict.
pub trait Audit: Send + Sync {
    /// Records a verdict.
    fn note(&self, judged: &AuditEvent<'_>);
}

/// Discards all verdicts.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoAudit;

impl Audit for NoAudit {
    fn note(&self, _: &AuditEvent<'_>) {}
}
