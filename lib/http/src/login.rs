//! Logins that are passed on to Kafka, so that the brokers apply each caller's own ACLs and quotas.
//!
//! The server holds no users and no rules. Credentials are good if a broker accepts a SASL login with them. [`Logins`] keeps
//! a [`Session`] for each set of credentials, and has the brokers check it again while it is in use.
//!
//! Reading order: `settings`, `credentials` (what a request presents), `listener`, `verify` and `password` (ask the brokers), then this file.

mod credentials;
mod listener;
mod password;
mod settings;
#[cfg(test)]
mod tests;
mod verify;

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use hyper::StatusCode;
use hyper::header::{AUTHORIZATION, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE};
use ottla_endpoint::Endpoint;
use parking_lot::Mutex;
use tokio::time::Instant;

use self::credentials::{Credentials, Fingerprint};
pub use self::listener::SaslListener;
pub use self::password::PasswordWatch;
pub use self::settings::LoginSettings;
pub use self::verify::check_login;
use crate::budget;
use crate::fair::{Caller, Shares, Turns};
use crate::message::{Request, Response, error};

/// After this time a session is checked again in the background, and after twice this time before its next use. So a
/// deleted user or an expired token is refused within 30 seconds, also by a stream that asks only every few seconds.
const RECHECK_AFTER: Duration = Duration::from_secs(10);
/// How long a session outlives its last successful check while the brokers cannot be reached.
const OUTAGE_MAX: Duration = Duration::from_secs(15 * 60);
/// How long a session is kept without a request.
const IDLE_MAX: Duration = Duration::from_secs(5 * 60);
/// The number of sessions. At this limit a new one replaces the longest idle one of the user with the most.
const SESSIONS_MAX: usize = 1024;
/// The memory of a session with its connections to the brokers.
const SESSION_BYTES: usize = 32 * 1024;
/// The number of first logins in progress. Each costs milliseconds of hashing here, and a connection to a broker.
const CHECKS_MAX: usize = 16;
/// The number of logins that wait for a turn, which is enough for all clients of a large application to start at once.
const WAITING_MAX: usize = 4096;
/// The time limit for a login, including the wait for its turn.
const CHECK_TIME_MAX: Duration = Duration::from_secs(10);

/// A caller whose credentials the brokers have accepted, with the Kafka clients that act for it.
#[derive(Debug)]
pub struct Session<Clients> {
    /// Who the caller is. It is equal on all replicas, and stays the same when a password or a token is renewed.
    pub principal: String,
    /// Whether this is the server's own identity: logins are off, or the caller has the admin token.
    pub is_own: bool,
    /// How to reach Kafka as this caller.
    pub endpoint: Endpoint,
    /// The program's clients for this caller. They are dropped when the session has ended and is no longer referenced.
    pub clients: Clients,
    /// Stands in for a client certificate in a forwarded request.
    delegation: Option<HeaderValue>,
}

/// Why a request has no session.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoginFailure {
    /// The credentials are missing or wrong.
    #[error("{0}")]
    Refused(String),
    /// The credentials cannot be checked at the moment.
    #[error("{0}")]
    Unavailable(String),
}

/// The sessions of a server.
pub struct Logins<Clients> {
    settings: LoginSettings,
    own: Arc<Session<Clients>>,
    new_clients: Box<dyn Fn(&Endpoint) -> Clients + Send + Sync>,
    sessions: Mutex<HashMap<Fingerprint, Entry<Clients>>>,
    checks: Turns,
    /// The turns of callers that have a session, which a flood of wrong passwords must not use up.
    rechecks: Turns,
}

struct Entry<Clients> {
    session: Arc<Session<Clients>>,
    /// The caller that has logged in.
    caller: Caller,
    used: Instant,
    /// When the last check ended.
    checked: Instant,
    is_checking: bool,
    accepted: Instant,
    /// When the session must be replaced, because its delegation token is about to expire.
    renew_at: Option<Instant>,
}

impl<Clients> Session<Clients> {
    /// Returns the caller of one of this session's requests. Without a login, only its address tells it from others.
    pub fn caller(&self, request: &Request) -> Caller {
        if self.is_own { Caller::anonymous(request, "") } else { Caller::named(request, &self.principal) }
    }

    /// Makes sure that a peer recognizes the caller in a request that is forwarded.
    pub fn vouch(&self, request: &mut Request) {
        if let Some(delegation) = &self.delegation {
            request.headers.insert(AUTHORIZATION, delegation.clone());
        }
    }
}

impl<Clients: Send + Sync + 'static> Logins<Clients> {
    /// Creates the pool, and a task that ends its idle sessions. `new_clients` must not block or connect.
    pub fn start(
        settings: LoginSettings,
        own: Endpoint,
        new_clients: impl Fn(&Endpoint) -> Clients + Send + Sync + 'static,
    ) -> Arc<Logins<Clients>> {
        let clients = new_clients(&own);
        let own =
            Arc::new(Session { principal: String::new(), is_own: true, endpoint: own, clients, delegation: None });
        let (new_clients, [checks, rechecks]) =
            (Box::new(new_clients), [CHECKS_MAX; 2].map(|count| Turns::new(count, WAITING_MAX)));
        let logins = Arc::new(Logins { settings, own, new_clients, sessions: Mutex::default(), checks, rechecks });
        tokio::spawn(end_idle_sessions(Arc::downgrade(&logins)));
        logins
    }

    /// Returns the session of a request's caller. If logins are off, that is the server's own.
    ///
    /// # Errors
    /// See [`LoginFailure`], and [`Logins::refuse`] for its response.
    pub async fn session(self: &Arc<Self>, request: &Request) -> Result<Arc<Session<Clients>>, LoginFailure> {
        let Some(credentials) = Credentials::of(request, &self.settings)? else { return Ok(Arc::clone(&self.own)) };
        let fingerprint = credentials.fingerprint();
        if let Some(session) = self.recent(fingerprint) {
            return Ok(session);
        }
        let principal = credentials.principal();
        let proven = Caller::named(request, &principal);
        let is_known = self.sessions.lock().contains_key(&fingerprint);
        let (turns, caller) =
            if is_known { (&self.rechecks, proven) } else { (&self.checks, Caller::anonymous(request, &principal)) };
        let checking = async {
            let busy = |why| LoginFailure::Unavailable(format!("the login was not checked: {why}"));
            let _turn = turns.take(caller).await.map_err(busy)?;
            // Another request may have logged in meanwhile.
            match self.recent(fingerprint) {
                Some(session) => Ok(session),
                None => match self.recheck(fingerprint).await {
                    Some(session) => Ok(session),
                    None => self.log_in(fingerprint, credentials, proven).await,
                },
            }
        };
        let late = |_| Err(LoginFailure::Unavailable(format!("the login was not checked within {CHECK_TIME_MAX:?}")));
        tokio::time::timeout(CHECK_TIME_MAX, Box::pin(checking)).await.unwrap_or_else(late)
    }

    /// Returns the response to a failed login: 401 with the accepted schemes, or 503.
    pub fn refuse(&self, failure: &LoginFailure, content_type: &'static str) -> Response {
        match failure {
            LoginFailure::Refused(why) => {
                let mut response = error(StatusCode::UNAUTHORIZED, content_type, why);
                for challenge in self.settings.challenges() {
                    response.headers_mut().append(WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
                }
                response
            }
            LoginFailure::Unavailable(why) => {
                let mut response = error(StatusCode::SERVICE_UNAVAILABLE, content_type, why);
                response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
                response
            }
        }
    }

    /// Returns the server's own session.
    pub fn own(&self) -> &Arc<Session<Clients>> {
        &self.own
    }

    /// Returns the sessions of all callers, without the server's own.
    pub fn sessions(&self) -> Vec<Arc<Session<Clients>>> {
        self.sessions.lock().values().map(|entry| Arc::clone(&entry.session)).collect()
    }

    /// Returns a session that needs no check before its use.
    fn recent(self: &Arc<Self>, fingerprint: Fingerprint) -> Option<Arc<Session<Clients>>> {
        let (mut sessions, now) = (self.sessions.lock(), Instant::now());
        let entry = sessions.get_mut(&fingerprint)?;
        if entry.renew_at.is_some_and(|renew_at| renew_at <= now) {
            sessions.remove(&fingerprint);
            return None;
        }
        if entry.checked + 2 * RECHECK_AFTER <= now {
            return None;
        }
        if entry.checked + RECHECK_AFTER <= now && !std::mem::replace(&mut entry.is_checking, true) {
            let logins = Arc::clone(self);
            tokio::spawn(async move { logins.recheck(fingerprint).await });
        }
        entry.used = now;
        Some(Arc::clone(&entry.session))
    }

    /// Has the brokers check a session again. Returns it, unless there is none or it has ended.
    async fn recheck(&self, fingerprint: Fingerprint) -> Option<Arc<Session<Clients>>> {
        let session = Arc::clone(&self.sessions.lock().get(&fingerprint)?.session);
        let outcome = tokio::time::timeout(CHECK_TIME_MAX / 2, Box::pin(check_login(&session.endpoint))).await;
        let (mut sessions, now) = (self.sessions.lock(), Instant::now());
        let entry = sessions.get_mut(&fingerprint)?;
        (entry.checked, entry.is_checking, entry.used) = (now, false, now);
        match outcome {
            Ok(Ok(())) => entry.accepted = now,
            Err(_) | Ok(Err(LoginFailure::Unavailable(_))) if now < entry.accepted + OUTAGE_MAX => {}
            _ => {
                sessions.remove(&fingerprint);
                return None;
            }
        }
        Some(session)
    }

    async fn log_in(
        &self,
        fingerprint: Fingerprint,
        credentials: Credentials,
        caller: Caller,
    ) -> Result<Arc<Session<Clients>>, LoginFailure> {
        let verify::Verified { principal, endpoint, delegation, lifetime } =
            Box::pin(verify::verify(credentials, &self.settings, &self.own.endpoint)).await?;
        let clients = (self.new_clients)(&endpoint);
        let session = Arc::new(Session { principal, is_own: false, endpoint, clients, delegation });
        let (mut sessions, now) = (self.sessions.lock(), Instant::now());
        if SESSIONS_MAX.min(budget::slots(10, SESSION_BYTES)) <= sessions.len()
            && let Some(loser) = least_needed(&sessions)
        {
            sessions.remove(&loser);
        }
        let renew_at = lifetime.map(|lifetime| now + lifetime / 2);
        let entry = Entry { session, caller, used: now, checked: now, is_checking: false, accepted: now, renew_at };
        Ok(Arc::clone(&sessions.entry(fingerprint).or_insert(entry).session))
    }
}

impl<Clients> std::fmt::Debug for Logins<Clients> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Logins").field("settings", &self.settings).finish_non_exhaustive()
    }
}

/// Returns the longest idle session of the user with the most. One user can have any number of tokens.
fn least_needed<Clients>(sessions: &HashMap<Fingerprint, Entry<Clients>>) -> Option<Fingerprint> {
    let mut shares = Shares::default();
    sessions.values().for_each(|entry| shares.add(entry.caller, 1));
    let loser = sessions.iter().min_by_key(|(_, entry)| (Reverse(shares.of(entry.caller)), entry.used));
    loser.map(|(fingerprint, _)| *fingerprint)
}

async fn end_idle_sessions<Clients>(logins: Weak<Logins<Clients>>) {
    loop {
        tokio::time::sleep(IDLE_MAX / 5).await;
        let Some(logins) = logins.upgrade() else { return };
        logins.sessions.lock().retain(|_, entry| entry.used.elapsed() < IDLE_MAX);
    }
}
