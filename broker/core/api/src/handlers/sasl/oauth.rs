//! Logins with an OAuth access token, by OAUTHBEARER or PLAIN.
//!
//! Validating a token can need the identity provider, so the shell does it: the login yields
//! [`Step::Validate`](super::Step), the shell stores the result with [`PendingLogin::on_validated`], and passes the
//! same frame again.

use std::sync::Arc;

use ottla_sasl::bearer::Bearer;
use ottla_sasl::{SaslError, plain};
use ottla_vocabulary::{Duration, SaslMechanism};

use super::state::{Attempt, Identity, PendingLogin, Progress, RENEWAL_INTERVAL, Unvalidated, Validated};

impl Attempt<'_> {
    /// Returns the credentials of a message if the shell has yet to validate them.
    pub(super) fn unvalidated(
        &self,
        login: &PendingLogin,
        mechanism: SaslMechanism,
        message: &[u8],
    ) -> Option<Unvalidated> {
        let is_due = login.validated.is_none() && self.sasl.mechanisms.get(&mechanism)?.oauth.is_some();
        is_due.then(|| read(mechanism, message).ok())?
    }

    /// Completes a login with the result of the validation.
    pub(super) fn conclude(
        &self,
        validated: Option<Result<Validated, String>>,
        mechanism: SaslMechanism,
        message: &[u8],
    ) -> Result<Progress, (Option<String>, SaslError)> {
        let named = read(mechanism, message).map_err(|error| (None, error))?.user;
        let validated = validated.unwrap_or_else(|| Err("the token was not validated".to_owned()));
        let Validated { user, expires, token } = validated.map_err(|why| (named, SaslError::Token(why)))?;
        let left = Duration::from_millis(u64::try_from(expires.0.saturating_sub(self.wall.0)).unwrap_or(0));
        // A shorter session would leave the client no time to get a new token.
        let lifetime = Some(left.max(2 * RENEWAL_INTERVAL));
        Ok(Progress::Done(
            Vec::new(),
            Identity { lifetime, access_token: token.map(Arc::new), ..Identity::user(&user) },
        ))
    }
}

fn read(mechanism: SaslMechanism, message: &[u8]) -> Result<Unvalidated, SaslError> {
    let (user, secret) = match mechanism {
        SaslMechanism::Plain => plain::Claim::read(message).map(|claim| (Some(claim.user), claim.password))?,
        _ => Bearer::read(message).map(|bearer| (bearer.identity, bearer.token))?,
    };
    Ok(Unvalidated { mechanism, user, secret })
}
