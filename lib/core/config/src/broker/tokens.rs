//! The settings of delegation tokens (KIP-48). Tokens are enabled by `delegation.token.secret.key`.

use ottla_vocabulary::Duration;

use crate::value::{Secret, Value};
use crate::values::Values;

/// The settings of delegation tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenConfig {
    /// `delegation.token.secret.key`.
    pub secret_key: Secret,
    /// `delegation.token.expiry.time.ms`: how long a token is valid after its creation or renewal.
    pub validity: Duration,
    /// `delegation.token.max.lifetime.ms`: how long renewals can keep a token valid.
    pub lifetime_max: Duration,
    /// `delegation.token.expiry.check.interval.ms`: how often the controller removes expired tokens.
    pub sweep_interval: Duration,
}

impl TokenConfig {
    /// Returns `None` if the secret key is unset or empty.
    pub(super) fn read(values: &Values) -> Option<TokenConfig> {
        let Value::Secret(secret_key) = values.get("delegation.token.secret.key") else { return None };
        (!secret_key.reveal().is_empty()).then(|| TokenConfig {
            secret_key,
            validity: values.millis("delegation.token.expiry.time.ms"),
            lifetime_max: values.millis("delegation.token.max.lifetime.ms"),
            sweep_interval: values.millis("delegation.token.expiry.check.interval.ms"),
        })
    }
}
