//! Looks up delegation tokens for SCRAM logins with the extension `tokenauth=true`.

use ottla_config::broker::tokens::TokenConfig;
use ottla_metadata::image::{Token, Tokens};
use ottla_sasl::{Credential, SaslError, TokenKey};
use ottla_vocabulary::{Duration, ScramMechanism, Timestamp};

use crate::call::View;

/// The tokens that are valid at one moment.
pub(crate) struct ValidTokens<'a> {
    config: Option<&'a TokenConfig>,
    tokens: &'a Tokens,
    now: Timestamp,
}

impl<'a> ValidTokens<'a> {
    pub(crate) fn at(now: Timestamp, view: View<'a>) -> ValidTokens<'a> {
        ValidTokens { config: view.config.tokens.as_ref(), tokens: &view.image.tokens, now }
    }

    /// Returns a token and its remaining lifetime, unless it has expired.
    pub(crate) fn get(&self, id: &String) -> Option<(&'a Token, Duration)> {
        let token = self.tokens.get(id).filter(|token| !token.has_expired(self.now))?;
        Some((token, Duration::from_millis(token.expires.0.abs_diff(self.now.0))))
    }

    /// Returns whether newer metadata could have a token that this one lacks.
    pub(crate) fn may_arrive(&self, id: &String) -> bool {
        self.config.is_some() && self.tokens.get(id).is_none()
    }

    /// Returns the credential to check a login against. An unknown or expired token fails in the same way as a wrong
    /// HMAC.
    pub(crate) fn credential(&self, mechanism: ScramMechanism, id: &String) -> Result<Credential, SaslError> {
        let disabled = SaslError::Malformed("delegation tokens are disabled; set delegation.token.secret.key");
        let key = TokenKey::new(&self.config.ok_or(disabled)?.secret_key);
        Ok(if self.get(id).is_some() { key.credential(mechanism, id) } else { key.decoy(mechanism, id) })
    }
}
