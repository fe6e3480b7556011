//! Access tokens for OAUTHBEARER that change over a client's life. Requesting them is left to the program, so that this
//! crate needs no HTTP client.

use std::pin::Pin;

use ottla_vocabulary::{Login, Secret};

/// The credentials of one login.
#[derive(Clone, Debug)]
pub struct AccessToken {
    /// The token.
    pub token: Secret,
    /// The extensions of the SASL message (KIP-342).
    pub extensions: Vec<(String, String)>,
}

/// A token that is being fetched, or the reason why there is none.
pub type PendingToken<'a> = Pin<Box<dyn Future<Output = Result<AccessToken, String>> + Send + 'a>>;

/// Provides the token for every login and re-authentication. It should keep a token for as long as it is good.
pub trait TokenSource: std::fmt::Debug + Send + Sync {
    /// Returns a valid token. The client gives up after its timeout, and retries as if the broker were unreachable.
    fn token(&self) -> PendingToken<'_>;

    /// Reports that a broker has refused a token.
    fn on_refused(&self, token: &Secret);

    /// Returns a password to use instead of an access token, for a client whose password changes. The flag is that of
    /// [`Settings::is_token_login`](crate::Settings::is_token_login).
    fn password(&self) -> Option<(Login, bool)> {
        None
    }
}
