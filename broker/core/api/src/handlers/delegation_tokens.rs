//! CreateDelegationToken, RenewDelegationToken, ExpireDelegationToken and DescribeDelegationToken (KIP-48, KIP-373).
//!
//! All four need a client that has authenticated, and neither with a token nor with a password that has been replaced since.
//! A client needs no right for its own tokens.
//! Creating a token for another owner needs CreateTokens on that user. Seeing the tokens of others needs Describe on
//! the token or DescribeTokens on its owner. Logins with a token are in [`login`].

pub(crate) mod login;

use std::collections::BTreeSet;

use ottla_controller::Controller;
use ottla_metadata::Outcome;
use ottla_metadata::decide::tokens::{
    NewToken, TokenChange, decide_create_token, decide_expire_token, decide_renew_token,
};
use ottla_metadata::image::Token;
use ottla_sasl::TokenKey;
use ottla_vocabulary::{Principal, Timestamp};
use ottla_wire::describe_delegation_token_response::{DescribedDelegationToken, DescribedDelegationTokenRenewer};
use ottla_wire::{
    ApiKey, CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse, ErrorCode, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};

use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Proof, Resource};

/// The first version whose responses include the requester of a token.
const REQUESTER: i16 = 3;

/// Returns the refusal of a token request from a client that may not manage tokens, and `None` for any other request.
/// This is checked before a request is forwarded, and again by the controller.
pub(crate) fn refusal(context: &Context<'_>) -> Option<Result<Encoded, Failure>> {
    const CODE: ErrorCode = ErrorCode::DelegationTokenRequestNotAllowed;
    let refuse: fn(Head) -> Result<Encoded, Failure> = match context.head.api {
        ApiKey::CreateDelegationToken => |head| created(head, Err(CODE)),
        ApiKey::RenewDelegationToken => |head| renewed(head, Err(CODE)),
        ApiKey::ExpireDelegationToken => |head| expired(head, Err(CODE)),
        ApiKey::DescribeDelegationToken => |head| described(head, CODE, Vec::new()),
        _ => return None,
    };
    let peer = context.peer;
    let is_replaced = |stamp| !context.view.image.credentials.is_current(peer.principal.name(), stamp);
    // The image of a controller's node may lack a password that the forwarding broker already has.
    let has_old_password = !peer.is_forwarded && peer.password().is_some_and(is_replaced);
    let is_refused =
        has_old_password || matches!(peer.proof, Proof::DelegationToken) || peer.principal == Principal::anonymous();
    is_refused.then(|| refuse(context.head))
}

pub(crate) fn create(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &CreateDelegationTokenRequest<'_>,
) -> Result<Decided, Failure> {
    let requester = context.peer.principal.clone();
    let owner = match request.owner_principal_name.as_deref() {
        None | Some("") => requester.clone(),
        Some(name) => Principal::new(request.owner_principal_type.as_deref().unwrap_or_default(), name),
    };
    if owner != requester && !context.allows(Operation::CreateTokens, Resource::User(&owner.to_string())) {
        return created(context.head, Err(ErrorCode::DelegationTokenAuthorizationFailed)).map(Decided::from);
    }
    let renewers =
        request.renewers.iter().map(|one| Principal::new(&one.principal_type, &one.principal_name)).collect();
    let password = context.peer.password();
    let new = NewToken { owner, requester, password, renewers, lifetime_ms_max: request.max_lifetime_ms };
    let now = context.now.wall;
    let decision =
        controller.decide(context.view.config, |cluster, random| decide_create_token(cluster, random, new, now));
    conclude(controller, context, decision, created)
}

pub(crate) fn renew(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &RenewDelegationTokenRequest<'_>,
) -> Result<Decided, Failure> {
    let id = controller.find_token(context.view.config, &request.hmac);
    let change = TokenChange { sender: &context.peer.principal, id: id.as_ref(), period_ms: request.renew_period_ms };
    let decision =
        controller.decide(context.view.config, |cluster, _| decide_renew_token(cluster, change, context.now.wall));
    conclude(controller, context, decision, renewed)
}

pub(crate) fn expire(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &ExpireDelegationTokenRequest<'_>,
) -> Result<Decided, Failure> {
    let id = controller.find_token(context.view.config, &request.hmac);
    let change =
        TokenChange { sender: &context.peer.principal, id: id.as_ref(), period_ms: request.expiry_time_period_ms };
    let decision =
        controller.decide(context.view.config, |cluster, _| decide_expire_token(cluster, change, context.now.wall));
    conclude(controller, context, decision, expired)
}

pub(crate) fn describe(
    context: &Context<'_>,
    request: &DescribeDelegationTokenRequest<'_>,
) -> Result<Encoded, Failure> {
    let Some(config) = &context.view.config.tokens else {
        return described(context.head, ErrorCode::DelegationTokenAuthDisabled, Vec::new());
    };
    let owners: Option<BTreeSet<Principal>> = request.owners.as_ref().map(|owners| {
        owners.iter().map(|owner| Principal::new(&owner.principal_type, &owner.principal_name)).collect()
    });
    // Despite its name, Kafka's filter also matches requesters and renewers.
    let is_requested =
        |token: &&Token| owners.as_ref().is_none_or(|owners| token.parties().any(|party| owners.contains(party)));
    let is_visible = |token: &&Token| {
        token.parties().any(|party| *party == context.peer.principal)
            || context.allows_quietly(Operation::Describe, Resource::DelegationToken(&token.id))
            || context.allows_quietly(Operation::DescribeTokens, Resource::User(&token.owner.to_string()))
    };
    let key = TokenKey::new(&config.secret_key);
    let tokens = context.view.image.tokens.iter().map(|(_, token)| &**token).filter(is_requested).filter(is_visible);
    described(context.head, ErrorCode::None, tokens.map(|token| description(context.head, token, &key)).collect())
}

/// Appends the records of a decision, and replies once they are committed.
fn conclude<T: 'static>(
    controller: &mut Controller,
    context: &Context<'_>,
    decision: Option<Outcome<T>>,
    encode: fn(Head, Result<T, ErrorCode>) -> Result<Encoded, Failure>,
) -> Result<Decided, Failure> {
    let (head, timeout) = (context.head, context.view.config.network.request_timeout);
    Decided::commit(controller, context, decision, timeout, move |decided| {
        encode(head, decided.map_err(|why| why.code))
    })
}

fn created(head: Head, result: Result<(Token, Vec<u8>), ErrorCode>) -> Result<Encoded, Failure> {
    let empty = CreateDelegationTokenResponse { throttle_time_ms: head.throttle(), ..Default::default() };
    let (token, hmac) = match result {
        Ok(created) => created,
        Err(code) => {
            let (issue_timestamp_ms, expiry_timestamp_ms, max_timestamp_ms) = (-1, -1, -1);
            return head.encode(&CreateDelegationTokenResponse {
                error_code: code.code(),
                issue_timestamp_ms,
                expiry_timestamp_ms,
                max_timestamp_ms,
                ..empty
            });
        }
    };
    let (requester_type, requester_name) = requester(head, &token);
    head.encode(&CreateDelegationTokenResponse {
        error_code: ErrorCode::None.code(),
        principal_type: token.owner.kind().into(),
        principal_name: token.owner.name().into(),
        token_requester_principal_type: requester_type.into(),
        token_requester_principal_name: requester_name.into(),
        issue_timestamp_ms: token.issued.0,
        expiry_timestamp_ms: token.expires.0,
        max_timestamp_ms: token.expires_max.0,
        token_id: token.id.as_str().into(),
        hmac: hmac.into(),
        throttle_time_ms: head.throttle(),
    })
}

fn renewed(head: Head, result: Result<Timestamp, ErrorCode>) -> Result<Encoded, Failure> {
    let (error_code, expiry_timestamp_ms) = code_and_time(result);
    head.encode(&RenewDelegationTokenResponse { error_code, expiry_timestamp_ms, throttle_time_ms: head.throttle() })
}

fn expired(head: Head, result: Result<Timestamp, ErrorCode>) -> Result<Encoded, Failure> {
    let (error_code, expiry_timestamp_ms) = code_and_time(result);
    head.encode(&ExpireDelegationTokenResponse { error_code, expiry_timestamp_ms, throttle_time_ms: head.throttle() })
}

fn code_and_time(result: Result<Timestamp, ErrorCode>) -> (i16, i64) {
    match result {
        Ok(expires) => (ErrorCode::None.code(), expires.0),
        // The time is meaningless in an error response. These are the values that Kafka sends.
        Err(code @ ErrorCode::DelegationTokenRequestNotAllowed) => (code.code(), Timestamp::NONE.0),
        Err(code) => (code.code(), 0),
    }
}

fn described(head: Head, code: ErrorCode, tokens: Vec<DescribedDelegationToken<'_>>) -> Result<Encoded, Failure> {
    let (error_code, tokens) = (code.code(), tokens.into());
    head.encode(&DescribeDelegationTokenResponse { error_code, tokens, throttle_time_ms: head.throttle() })
}

fn description<'a>(head: Head, token: &'a Token, key: &TokenKey) -> DescribedDelegationToken<'a> {
    let (requester_type, requester_name) = requester(head, token);
    let renewer = |renewer: &'a Principal| DescribedDelegationTokenRenewer {
        principal_type: renewer.kind().into(),
        principal_name: renewer.name().into(),
    };
    DescribedDelegationToken {
        principal_type: token.owner.kind().into(),
        principal_name: token.owner.name().into(),
        token_requester_principal_type: requester_type.into(),
        token_requester_principal_name: requester_name.into(),
        issue_timestamp: token.issued.0,
        expiry_timestamp: token.expires.0,
        max_timestamp: token.expires_max.0,
        token_id: token.id.as_str().into(),
        hmac: key.hmac(&token.id).into(),
        renewers: token.renewers.iter().map(renewer).collect(),
    }
}

/// Returns type and name of the requester, which are empty in versions without these fields.
fn requester(head: Head, token: &Token) -> (&str, &str) {
    if head.version < REQUESTER { ("", "") } else { (token.requester.kind(), token.requester.name()) }
}
