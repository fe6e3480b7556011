//! The latest credentials of a consumer's owner. A running client needs them to connect, to renew its logins, to commit and to leave.

use std::sync::Arc;

use ottla_client::{AccessToken, Login, PendingToken, SaslMechanism, Secret, Settings, TokenSource};
use parking_lot::Mutex;

/// A login, and whether it is that of a delegation token.
#[derive(Debug, Default)]
pub(super) struct OwnerLogin(Mutex<Option<(Login, bool)>>);

impl OwnerLogin {
    /// Takes the login of these settings, if they have one, and returns settings that always use the latest.
    pub(super) fn follow(self: &Arc<Self>, mut settings: Settings) -> Settings {
        if let Some(login) = settings.login.take() {
            *self.0.lock() = Some((login, settings.is_token_login));
            settings.tokens = Some(Arc::clone(self) as _);
        }
        settings
    }
}

impl TokenSource for OwnerLogin {
    fn token(&self) -> PendingToken<'_> {
        let (login, _) = self.0.lock().clone().expect("only settings that had a login use this source");
        Box::pin(std::future::ready(Ok(AccessToken { token: login.password, extensions: Vec::new() })))
    }

    /// Only the owner's next request can bring another token.
    fn on_refused(&self, _: &Secret) {}

    fn password(&self) -> Option<(Login, bool)> {
        self.0.lock().clone().filter(|(login, _)| login.mechanism != SaslMechanism::OAuthBearer)
    }
}
