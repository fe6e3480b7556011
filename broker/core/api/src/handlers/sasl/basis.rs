//! The user or token that a session depends on, and whether it still exists.
//!
//! No request checks this. The shell asks periodically and closes the connections, which also reaches those that are idle
//! or wait for a response.

use ottla_metadata::image::{Account, PasswordStamp};
use ottla_vocabulary::{Now, Offset, SaslMechanism};

use crate::call::Apis;
use crate::handlers::delegation_tokens::login::ValidTokens;

/// The user or token that a client has logged in with, where this node can see it being revoked.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Basis {
    /// A SCRAM credential.
    Scram {
        /// The user and the mechanism.
        account: Account,
        /// The offset at which the account was created.
        created_at: Offset,
        /// The password at the time of the login.
        password: PasswordStamp,
    },
    /// A user in a listener's JAAS entry.
    Plain {
        /// The name of the listener.
        listener: String,
        /// The name of the user.
        user: String,
    },
    /// The delegation token with this id.
    DelegationToken(String),
}

impl Apis {
    /// Returns whether the user was deleted, or the token is no longer valid. A new password revokes no session, so
    /// running clients survive its rotation.
    pub fn is_revoked(&self, now: Now, basis: &Basis) -> bool {
        let known = self.known();
        let view = known.view(self);
        match basis {
            Basis::Scram { account, created_at, .. } => {
                view.image.credentials.created_at(account).is_none_or(|current| *created_at < current)
            }
            Basis::Plain { listener, user } => {
                let plain = view.config.sasl.get(listener).and_then(|sasl| sasl.mechanisms.get(&SaslMechanism::Plain));
                plain.is_some_and(|plain| !plain.passwords.contains_key(user))
            }
            Basis::DelegationToken(id) => ValidTokens::at(now.wall, view).get(id).is_none(),
        }
    }
}
