//! Logins with a delegation token.
//!
//! A client may use a token as soon as one broker has it. So a broker that does not know the token waits for its
//! metadata before it refuses the login, which clients do not retry.

use ottla_sasl::scram::server::First;
use ottla_vocabulary::{Duration, SaslMechanism};
use ottla_waiting::before;

use super::state::{Attempt, PendingLogin, State, Step};
use crate::call::Apis;

/// How long a login waits for its token: many times the usual lag of metadata, and well within the time for a login.
/// The refusal of a revoked token takes this long too.
const ARRIVAL_MAX: Duration = Duration::from_secs(2);

impl Apis {
    /// Waits briefly until this node's metadata has a token.
    pub async fn await_token(&self, id: &String) {
        let runtime = self.node.runtime();
        let arrived = self.node.view().image_satisfies(|image| image.tokens.get(id).is_some());
        before(runtime.sleep_until(runtime.now().instant + ARRIVAL_MAX), arrived).await;
    }
}

impl Attempt<'_> {
    /// Returns the step that the shell must take before a message can be handled, if there is one.
    pub(super) fn detour(&self, login: &mut PendingLogin, mechanism: SaslMechanism, message: &[u8]) -> Option<Step> {
        if !matches!((&login.state, mechanism), (State::Chosen(_), SaslMechanism::Scram(_))) {
            return self.unvalidated(login, mechanism, message).map(Step::Validate);
        }
        let id = First::read(message).ok().filter(|first| first.uses_token())?.user().to_owned();
        let waits = self.tokens.may_arrive(&id) && !std::mem::replace(&mut login.has_awaited_token, true);
        waits.then_some(Step::AwaitToken(id))
    }
}
