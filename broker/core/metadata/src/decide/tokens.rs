//! Creates, renews and expires delegation tokens, and removes those that have expired or lost their password.

use std::collections::BTreeSet;

use ottla_config::broker::tokens::TokenConfig;
use ottla_sasl::TokenKey;
use ottla_vocabulary::{Duration, Principal, Timestamp};
use ottla_wire::{ErrorCode, RemoveDelegationTokenRecord};

use super::memory::Estimates;
use super::place::Random;
use super::{Context, Outcome, Record, Refusal, draw_id, outcome};
use crate::image::{PasswordStamp, Token, Tokens};

/// The maximum number of tokens per requester. Creating a token needs no permission, and every node keeps it in memory.
const TOKENS_PER_REQUESTER_MAX: usize = 10_000;
/// The maximum total length of a token's owner and renewers, for the same reason.
const PRINCIPALS_BYTES_MAX: usize = 4096;

/// A request for a token.
#[derive(Clone, Debug)]
pub struct NewToken {
    /// The principal of clients that log in with the token.
    pub owner: Principal,
    /// The sender of the request.
    pub requester: Principal,
    /// The SCRAM password that the requester has logged in with, if it has used one.
    pub password: Option<PasswordStamp>,
    /// The principals that may renew and expire the token, besides its owner.
    pub renewers: Vec<Principal>,
    /// The longest lifetime. Zero or less asks for the configured maximum.
    pub lifetime_ms_max: i64,
}

/// A request to change when a token expires.
#[derive(Clone, Copy)]
pub struct TokenChange<'a> {
    /// The sender of the request.
    pub sender: &'a Principal,
    /// The id of the token with the request's HMAC, if there is one.
    pub id: Option<&'a String>,
    /// The requested time from now until the token expires.
    pub period_ms: i64,
}

/// Creates a token, and replies with the token and its HMAC.
pub fn decide_create_token(
    context: Context<'_>,
    random: &mut Random<'_>,
    new: NewToken,
    now: Timestamp,
) -> Outcome<(Token, Vec<u8>)> {
    let room = check(context, &new).and_then(|()| make_room(&context.image.tokens, &new.requester, now));
    outcome(room.and_then(|removed| {
        let config = enabled(context)?;
        let NewToken { owner, requester, renewers, lifetime_ms_max, .. } = new;
        let expires_max = after(now, lifetime_ms_max, config.lifetime_max);
        let expires = after(now, i64::MAX, config.validity).min(expires_max);
        let id = draw_id(random, |id| context.image.tokens.get(&id.to_string()).is_none()).to_string();
        let token = Token { id, owner, requester, renewers, issued: now, expires, expires_max };
        let hmac = TokenKey::new(&config.secret_key).hmac(&token.id);
        let records = Vec::from_iter(removed.into_iter().chain([token.to_record().into()]));
        Estimates::new(context).add_settings(&records)?;
        Ok((records, (token, hmac)))
    }))
}

/// Renews a token for at most `delegation.token.expiry.time.ms`, and replies with the time at which it expires.
pub fn decide_renew_token(context: Context<'_>, change: TokenChange<'_>, now: Timestamp) -> Outcome<Timestamp> {
    outcome(find(context, change.id).and_then(|(config, token)| {
        check_unexpired(token, now)?;
        check_renewer(token, change.sender)?;
        Ok(expiring_at(token, after(now, change.period_ms, config.validity)))
    }))
}

/// Sets when a token expires, and replies with that time. A negative period removes the token at once.
pub fn decide_expire_token(context: Context<'_>, change: TokenChange<'_>, now: Timestamp) -> Outcome<Timestamp> {
    outcome(find(context, change.id).and_then(|(_, token)| {
        check_renewer(token, change.sender)?;
        if change.period_ms < 0 {
            return Ok((vec![removal(token)], now));
        }
        check_unexpired(token, now)?;
        Ok(expiring_at(token, Timestamp(now.0.saturating_add(change.period_ms))))
    }))
}

/// Returns the records that remove all expired tokens. They need not be appended as one batch.
pub fn decide_sweep_tokens(context: Context<'_>, now: Timestamp) -> Vec<Record> {
    context.image.tokens.iter().filter(|(_, token)| token.has_expired(now)).map(|(_, token)| removal(token)).collect()
}

/// Returns the records that remove the tokens that these users own or have requested.
pub(super) fn revoke_tokens(tokens: &Tokens, users: &BTreeSet<&str>) -> Vec<Record> {
    if users.is_empty() {
        return Vec::new();
    }
    let is_named = |party: &Principal| party.kind() == "User" && users.contains(party.name());
    let revoked = tokens.iter().filter(|(_, token)| is_named(&token.owner) || is_named(&token.requester));
    revoked.map(|(_, token)| removal(token)).collect()
}

fn check(context: Context<'_>, new: &NewToken) -> Result<(), Refusal> {
    // The broker has checked this too, but it learns of a new password later than the controller.
    if new.password.is_some_and(|stamp| !context.image.credentials.is_current(new.requester.name(), stamp)) {
        return Err(Refusal::of(ErrorCode::DelegationTokenRequestNotAllowed));
    }
    // A record joins type and name with a colon, so a type with a colon would be read back as another principal.
    if new.owner.kind().contains(':') || new.renewers.iter().any(|renewer| renewer.kind() != "User") {
        return Err(Refusal::of(ErrorCode::InvalidPrincipalType));
    }
    let bytes: usize = new.renewers.iter().chain([&new.owner]).map(|one| one.kind().len() + one.name().len()).sum();
    if PRINCIPALS_BYTES_MAX < bytes {
        return Err(Refusal::of(ErrorCode::PolicyViolation));
    }
    Ok(())
}

/// Returns the removal of an expired token if the requester is at the limit. Merely not counting expired tokens would
/// leave their number without a bound until the next sweep.
fn make_room(tokens: &Tokens, requester: &Principal, now: Timestamp) -> Result<Option<Record>, Refusal> {
    let requested = || tokens.iter().map(|(_, token)| token).filter(|token| token.requester == *requester);
    if requested().count() < TOKENS_PER_REQUESTER_MAX {
        return Ok(None);
    }
    let expired = requested().find(|token| token.has_expired(now));
    expired.map(|token| Some(removal(token))).ok_or_else(|| Refusal::of(ErrorCode::PolicyViolation))
}

fn enabled(context: Context<'_>) -> Result<&TokenConfig, Refusal> {
    let config = context.config.tokens.as_ref().ok_or_else(|| Refusal::of(ErrorCode::DelegationTokenAuthDisabled))?;
    if !context.metadata_version().has_delegation_tokens() {
        return Err(Refusal::of(ErrorCode::UnsupportedVersion));
    }
    Ok(config)
}

/// Returns the end of a requested period, which is `longest` if the request is for more or is not positive.
fn after(now: Timestamp, requested_ms: i64, longest: Duration) -> Timestamp {
    let longest_ms = i64::try_from(longest.as_millis()).unwrap_or(i64::MAX);
    Timestamp(now.0.saturating_add(if 0 < requested_ms { requested_ms.min(longest_ms) } else { longest_ms }))
}

fn find<'a>(context: Context<'a>, id: Option<&String>) -> Result<(&'a TokenConfig, &'a Token), Refusal> {
    let config = enabled(context)?;
    let found = id.and_then(|id| context.image.tokens.get(id));
    found.map(|token| (config, &**token)).ok_or_else(|| Refusal::of(ErrorCode::DelegationTokenNotFound))
}

fn check_unexpired(token: &Token, now: Timestamp) -> Result<(), Refusal> {
    if token.has_expired(now) { Err(Refusal::of(ErrorCode::DelegationTokenExpired)) } else { Ok(()) }
}

fn check_renewer(token: &Token, sender: &Principal) -> Result<(), Refusal> {
    if token.is_renewable_by(sender) { Ok(()) } else { Err(Refusal::of(ErrorCode::DelegationTokenOwnerMismatch)) }
}

fn expiring_at(token: &Token, time: Timestamp) -> (Vec<Record>, Timestamp) {
    let expires = time.min(token.expires_max);
    (vec![Token { expires, ..token.clone() }.to_record().into()], expires)
}

fn removal(token: &Token) -> Record {
    RemoveDelegationTokenRecord { token_id: token.id.clone().into() }.into()
}
