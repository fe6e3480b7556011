//! Checks the claims of a verified token.

use ottla_config::broker::oauth::ClaimRules;
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::Rejection;

/// The minimum tolerance for `nbf`. Providers set it to the time of issue, so a clock that is slightly behind would
/// reject every fresh token.
const EARLY_MS: i64 = 30_000;

/// Checks the claims, and returns when a session must end. The first of `type_claims` that is present holds the token's type.
pub(crate) fn check(
    rules: &ClaimRules,
    claims: &Value,
    type_claims: &[&str],
    now: Timestamp,
) -> Result<Timestamp, Rejection> {
    let expires = check_times(rules, claims, now)?;
    let mismatch = |name: &str, found: &Value, expected: &str| {
        Err(Rejection::invalid(format!("the token's {name} must be {expected} (got {found})")))
    };
    if let Some(issuer) = rules.issuer.as_ref().filter(|issuer| claims["iss"] != **issuer) {
        return mismatch("issuer", &claims["iss"], issuer);
    }
    let named = claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
    if !rules.audiences.is_empty() && !rules.audiences.iter().any(|own| named.iter().any(|one| one == own)) {
        return mismatch("audience", &claims["aud"], &rules.audiences.join(" or "));
    }
    let kind = type_claims.iter().find_map(|name| claims.get(name)).unwrap_or(&Value::Null);
    if let Some(expected) = rules.token_type.as_ref().filter(|expected| kind != *expected) {
        return mismatch("type", kind, expected);
    }
    if rules.check.as_ref().is_some_and(|check| !check.accepts(claims)) {
        return Err(Rejection::invalid("the token does not pass the custom claim check"));
    }
    Ok(expires)
}

/// Returns the user name.
pub(crate) fn user(rules: &ClaimRules, claims: &Value) -> Option<String> {
    rules.names.iter().find_map(|(claim, prefix)| Some(format!("{prefix}{}", claim.text(claims)?)))
}

fn check_times(rules: &ClaimRules, claims: &Value, now: Timestamp) -> Result<Timestamp, Rejection> {
    let millis = |name: &str| {
        let seconds = claims[name].as_f64();
        let missing = || Rejection::invalid(format!("the token's claim {name} must be a number"));
        seconds.map(|seconds| (seconds * 1000.0) as i64).ok_or_else(missing)
    };
    let (expires, skew) = (millis("exp")?, rules.clock_skew.as_millis() as i64);
    if expires.saturating_add(skew) <= now.0 {
        return Err(Rejection::invalid(format!("the token expired {} s ago", now.0.saturating_sub(expires) / 1000)));
    }
    if claims.get("nbf").is_some() && now.0 + skew.max(EARLY_MS) < millis("nbf")? {
        return Err(Rejection::invalid("the token is not valid yet"));
    }
    Ok(Timestamp(if now.0 < expires { expires } else { expires + skew }))
}
