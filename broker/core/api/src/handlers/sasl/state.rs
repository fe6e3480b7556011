//! The states of a login, the session that it ends in, and the values that pass between its steps.

use std::sync::Arc;

use ottla_config::broker::sasl::SaslConfig;
use ottla_metadata::image::Credentials;
use ottla_sasl::scram::server::Challenged;
use ottla_vocabulary::{Duration, Instant, Principal, SaslMechanism, Secret, Timestamp};
use ottla_wire::ApiKey;

use super::basis::Basis;
use crate::call::gssapi::{Acceptor, Negotiation};
use crate::call::{Proof, Reply};
use crate::handlers::delegation_tokens::login::ValidTokens;

/// The minimum interval between renewals of a session, as in Kafka.
pub(super) const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);

/// The state of one login.
#[derive(Debug, Default)]
pub struct PendingLogin {
    pub(super) state: State,
    /// The session that this login renews.
    pub(super) renews: Option<Session>,
    pub(super) validated: Option<Result<Validated, String>>,
    pub(super) has_awaited_token: bool,
}

#[derive(Debug)]
pub(super) enum State {
    /// Waiting for the handshake, which ApiVersions requests may precede.
    Begun { introductions: u32 },
    /// Waiting for the client's first message.
    Chosen(Exchange),
    /// Waiting for the client's SCRAM proof.
    Challenged(Exchange, String, Box<Basis>, Challenged),
    /// Waiting for the client's next GSSAPI message.
    Negotiating(Exchange, Box<dyn Negotiation>),
}

impl Default for State {
    fn default() -> State {
        State::Begun { introductions: 0 }
    }
}

/// The framing of a mechanism's messages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exchange {
    pub(super) mechanism: SaslMechanism,
    /// True if messages are sent without Kafka request headers, as they are after SaslHandshake version 0.
    pub(super) is_bare: bool,
}

/// The session of an authenticated client.
#[derive(Clone, Debug)]
pub struct Session {
    pub(super) principal: Principal,
    pub(super) mechanism: SaslMechanism,
    pub(super) began: Instant,
    pub(super) ends: Option<Instant>,
    /// Boxed, because every connection reserves memory for a session.
    pub(super) basis: Option<Box<Basis>>,
    pub(super) access_token: Option<Arc<Secret>>,
}

impl Session {
    /// Returns the principal that the client's requests are authorized as.
    pub fn principal(&self) -> &Principal {
        &self.principal
    }

    /// Returns the mechanism of the login.
    pub fn mechanism(&self) -> SaslMechanism {
        self.mechanism
    }

    /// Returns how the client authenticated.
    pub fn proof(&self) -> Proof {
        match self.basis() {
            Some(Basis::DelegationToken(_)) => Proof::DelegationToken,
            Some(Basis::Scram { password, .. }) => Proof::Password(*password),
            Some(Basis::Plain { .. }) | None => self.access_token.clone().map_or(Proof::Principal, Proof::AccessToken),
        }
    }

    /// Returns the user or token whose revocation ends the session. OAuth and Kerberos have none that a node could see.
    pub fn basis(&self) -> Option<&Basis> {
        self.basis.as_deref()
    }

    /// Returns whether the session expires unless the client renews it.
    pub fn is_limited(&self) -> bool {
        self.ends.is_some()
    }

    /// Returns whether the session has expired.
    pub fn has_ended(&self, now: Instant) -> bool {
        self.ends.is_some_and(|ends| ends <= now)
    }

    /// Returns a new login if this frame starts a re-authentication. A session that never expires cannot be renewed.
    pub fn renewal(&self, now: Instant, frame: &[u8]) -> Option<PendingLogin> {
        let is_handshake = frame.first_chunk() == Some(&ApiKey::SaslHandshake.key().to_be_bytes());
        // Clients renew a session before it ends, even if it is shorter than the interval.
        let interval = RENEWAL_INTERVAL.min(self.ends?.since(self.began) / 2);
        let may_begin = self.began + interval <= now;
        (is_handshake && may_begin).then(|| PendingLogin { renews: Some(self.clone()), ..PendingLogin::default() })
    }
}

/// The result of passing one frame to a login.
#[derive(Debug)]
pub enum Step {
    /// Send this reply; the login continues.
    Next(Reply),
    /// Validate these credentials, call [`PendingLogin::on_validated`], and pass the same frame again.
    Validate(Unvalidated),
    /// Call [`Apis::await_token`](crate::Apis::await_token) with this id, and pass the same frame again.
    AwaitToken(String),
    /// Send this reply; the client is logged in.
    Done(Reply, Session),
    /// Send the reply, if there is one, and close the connection.
    Refused(Option<Reply>, String),
}

/// Credentials that the shell has to validate.
#[derive(Debug)]
pub struct Unvalidated {
    /// The mechanism that carried them.
    pub mechanism: SaslMechanism,
    /// The user or client that the peer names.
    pub user: Option<String>,
    /// The token or the client secret.
    pub secret: Secret,
}

/// The owner of valid credentials.
#[derive(Debug)]
pub struct Validated {
    /// The user name.
    pub user: String,
    /// The expiry of the token.
    pub expires: Timestamp,
    /// The token, if requests are authorized by it.
    pub token: Option<Secret>,
}

impl PendingLogin {
    /// Stores the result of a validation: the owner of the credentials, or why they are not valid.
    pub fn on_validated(&mut self, result: Result<Validated, String>) {
        self.validated = Some(result);
    }
}

/// The result of passing a client's message to a mechanism.
pub(super) enum Progress {
    Challenge(Vec<u8>, State),
    Done(Vec<u8>, Identity),
}

/// The result of a successful login.
pub(super) struct Identity {
    pub(super) principal: Principal,
    /// The remaining lifetime of the client's credential, if it expires.
    pub(super) lifetime: Option<Duration>,
    pub(super) basis: Option<Basis>,
    pub(super) access_token: Option<Arc<Secret>>,
}

impl Identity {
    pub(super) fn user(name: &str) -> Identity {
        Identity { principal: Principal::new("User", name), lifetime: None, basis: None, access_token: None }
    }
}

/// The inputs of one step of a login.
pub(super) struct Attempt<'a> {
    pub(super) now: Instant,
    pub(super) listener: &'a str,
    pub(super) sasl: &'a SaslConfig,
    pub(super) credentials: &'a Credentials,
    pub(super) cluster_id: &'a str,
    pub(super) wall: Timestamp,
    pub(super) kerberos: &'a dyn Acceptor,
    pub(super) tokens: ValidTokens<'a>,
    pub(super) random: [u8; 17],
}
