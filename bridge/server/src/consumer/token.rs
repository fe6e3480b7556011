//! The latest bearer token of a consumer's owner. A running client needs it to renew its logins, to commit and to leave.

use std::sync::Arc;

use ottla_client::{AccessToken, PendingToken, SaslMechanism, Secret, Settings, TokenSource};
use parking_lot::Mutex;

#[derive(Debug, Default)]
pub(super) struct OwnerToken(Mutex<Option<Secret>>);

impl OwnerToken {
    /// Takes the bearer token of these settings, if they have one, and returns settings that always use the latest.
    pub(super) fn follow(self: &Arc<Self>, mut settings: Settings) -> Settings {
        if let Some(login) = settings.login.take_if(|login| login.mechanism == SaslMechanism::OAuthBearer) {
            *self.0.lock() = Some(login.password);
            settings.tokens = Some(Arc::clone(self) as _);
        }
        settings
    }
}

impl TokenSource for OwnerToken {
    fn token(&self) -> PendingToken<'_> {
        let token = self.0.lock().clone().expect("only settings that had a token use this source");
        Box::pin(std::future::ready(Ok(AccessToken { token, extensions: Vec::new() })))
    }

    /// Only the owner's next request can bring another token.
    fn on_refused(&self, _: &Secret) {}
}
