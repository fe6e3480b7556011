//! The sessions of visitors. They are in memory only, and all end when the console stops.
//!
//! A session has a [`Grant`] for each cluster that it has entered. Ending it ends its streams and revokes its tokens.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures::future::join_all;
use ottla_client::Secret;
use ottla_http::Stop;
use ottla_oauth::code_flow::Tokens;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::Console;
use crate::cookie::{Fingerprint, fingerprint, random_secret};
use crate::grant::{Grant, Proof, revoke};

/// The lifetime of a session and of its tokens: a working day.
pub(crate) const LIFETIME: Duration = Duration::from_secs(8 * 60 * 60);
/// The number of sessions. At this limit a new one replaces the one that has been idle longest.
const SESSIONS_MAX: usize = 1024;
/// The same limit for one user, who could otherwise displace everybody else.
const SESSIONS_OF_USER_MAX: usize = 16;
/// How long a logout waits for the brokers. Revoking then goes on in the background.
const REVOKE_WAIT: Duration = Duration::from_secs(5);
/// The further attempts to revoke a token, and their pause. They outlast an outage of half an hour.
const REVOKE_RETRIES: usize = 60;
const REVOKE_PAUSE: Duration = Duration::from_secs(30);

/// One browser of a visitor.
pub(crate) struct Session {
    pub(crate) login: Login,
    /// The name under which the visitor first logged in.
    pub(crate) name: String,
    pub(crate) ended: Stop,
    /// Held while a grant is obtained, so that the parallel requests of a page cause one token.
    pub(crate) granting: tokio::sync::Mutex<()>,
    began: Instant,
    used: Mutex<Instant>,
    grants: Mutex<BTreeMap<String, Arc<Grant>>>,
}

/// How a visitor has logged in.
pub(crate) enum Login {
    /// With the key of `ottla console`. The visitor acts as the console itself.
    Key,
    /// With a password, first at this cluster. Each further cluster needs it anew.
    Password(String),
    /// With a certificate, whose subject is the session's name. Every request must come with it.
    Certificate,
    /// At the identity provider, which issued these tokens at this time.
    Provider(Mutex<(Tokens, Instant)>),
}

/// The sessions by the hash of their cookie.
#[derive(Default)]
pub(crate) struct Sessions {
    all: Mutex<HashMap<Fingerprint, Arc<Session>>>,
    /// The number of tokens that could not be revoked.
    pub(crate) unrevoked: AtomicU64,
}

impl Session {
    pub(crate) fn new(login: Login, name: String) -> Arc<Session> {
        let (began, (ended, granting, grants)) = (Instant::now(), Default::default());
        Arc::new(Session { login, name, ended, granting, began, used: Mutex::new(began), grants })
    }

    pub(crate) fn grant(&self, cluster: &str) -> Option<Arc<Grant>> {
        self.grants.lock().get(cluster).cloned()
    }

    /// Returns whether both sessions have the same user name, from the same cluster or kind of login.
    fn is_of_same_user(&self, other: &Session) -> bool {
        let has_same_origin = match (&self.login, &other.login) {
            (Login::Password(cluster), Login::Password(other)) => cluster == other,
            (login, other) => std::mem::discriminant(login) == std::mem::discriminant(other),
        };
        has_same_origin && self.name == other.name
    }

    /// The key stays valid while `ottla console` runs, so its sessions do too.
    fn has_expired(&self) -> bool {
        !matches!(self.login, Login::Key) && LIFETIME <= self.began.elapsed()
    }
}

impl Sessions {
    /// Returns the session of a cookie.
    pub(crate) fn find(&self, cookie: &Secret) -> Option<Arc<Session>> {
        let session = self.all.lock().get(&fingerprint(cookie)).cloned().filter(|session| !session.has_expired())?;
        *session.used.lock() = Instant::now();
        Some(session)
    }

    pub(crate) fn count(&self) -> usize {
        self.all.lock().len()
    }

    /// Stores a session under a new cookie, so that one that was known before a login is worthless after it. Also returns
    /// the session that had to make room.
    fn insert(&self, session: &Arc<Session>) -> (Secret, Option<Arc<Session>>) {
        let (cookie, mut all) = (random_secret(), self.all.lock());
        all.retain(|_, other| !Arc::ptr_eq(other, session));
        let is_of_user = |other: &Session| other.is_of_same_user(session);
        let has_too_many = SESSIONS_OF_USER_MAX <= all.values().filter(|other| is_of_user(other)).count();
        let candidates =
            all.iter().filter(|(_, other)| if has_too_many { is_of_user(other) } else { SESSIONS_MAX <= all.len() });
        let idlest = candidates.min_by_key(|(_, other)| *other.used.lock()).map(|(key, _)| *key);
        let displaced = idlest.and_then(|key| all.remove(&key));
        if !session.ended.is_requested() {
            all.insert(fingerprint(&cookie), Arc::clone(session));
        }
        (cookie, displaced)
    }
}

impl Console {
    /// Begins or continues a session, and returns its new cookie.
    pub(crate) fn admit(self: &Arc<Self>, session: &Arc<Session>) -> Secret {
        let (cookie, displaced) = self.sessions.insert(session);
        if let Some(displaced) = displaced {
            let console = Arc::clone(self);
            tokio::spawn(async move { console.end(&displaced).await });
        }
        cookie
    }

    /// Adds a grant to a session, in place of its previous one for that cluster. A session that has ended keeps nothing.
    pub(crate) async fn keep(self: &Arc<Self>, session: &Session, grant: Grant) -> Option<Arc<Grant>> {
        let grant = Arc::new(grant);
        let (kept, dropped) = {
            let mut grants = session.grants.lock();
            match session.ended.is_requested() {
                true => (None, Some(Arc::clone(&grant))),
                false => (Some(Arc::clone(&grant)), grants.insert(grant.served.name().to_owned(), Arc::clone(&grant))),
            }
        };
        if let Some(dropped) = dropped {
            dropped.visitor.leave();
            let is_still_used =
                matches!((&dropped.proof, &grant.proof), (Proof::Token(old), Proof::Token(new)) if old == new);
            if kept.is_none() || !is_still_used {
                self.give_up(dropped).await;
            }
        }
        kept
    }

    /// Ends a session, and waits briefly until its tokens are revoked.
    pub(crate) async fn end(self: &Arc<Self>, session: &Arc<Session>) {
        session.ended.request();
        self.sessions.all.lock().retain(|_, other| !Arc::ptr_eq(other, session));
        let grants = std::mem::take(&mut *session.grants.lock());
        grants.values().for_each(|grant| grant.visitor.leave());
        join_all(grants.into_values().map(|grant| self.give_up(grant))).await;
    }

    /// Ends the sessions that have expired, or all of them.
    pub(crate) async fn end_sessions(self: &Arc<Self>, also_valid: bool) {
        let all: Vec<Arc<Session>> = self.sessions.all.lock().values().cloned().collect();
        join_all(all.iter().filter(|session| also_valid || session.has_expired()).map(|session| self.end(session)))
            .await;
    }

    /// Revokes a grant's token in a task, which outlives a request whose browser has left.
    async fn give_up(self: &Arc<Self>, grant: Arc<Grant>) {
        let console = Arc::clone(self);
        let revoking = tokio::spawn(async move {
            let Proof::Token(token) = &grant.proof else { return };
            let cluster = grant.served.name();
            for retry in 0..=REVOKE_RETRIES {
                // The console's own credentials may have been renewed meanwhile.
                let served = console.clusters.get(cluster).unwrap_or_else(|| Arc::clone(&grant.served));
                let Err(error) = revoke(&served, token).await else { return };
                if retry == 0 {
                    tracing::warn!(cluster, user = grant.user, %error, "cannot revoke a visitor's token yet");
                }
                sleep(REVOKE_PAUSE).await;
            }
            console.sessions.unrevoked.fetch_add(1, Relaxed);
        });
        drop(timeout(REVOKE_WAIT, revoking).await);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log_in(sessions: &Sessions, name: &str) -> (Secret, Option<Arc<Session>>) {
        sessions.insert(&Session::new(Login::Password("prod".to_owned()), name.to_owned()))
    }

    #[tokio::test(start_paused = true)]
    async fn one_user_cannot_displace_another() {
        let sessions = Sessions::default();
        let (alice, _) = log_in(&sessions, "alice");
        tokio::time::advance(Duration::from_secs(1)).await;
        for _ in 0..SESSIONS_MAX {
            log_in(&sessions, "mallory");
        }
        assert_eq!(sessions.count(), 1 + SESSIONS_OF_USER_MAX);
        let displaced = (0..SESSIONS_MAX).find_map(|number| log_in(&sessions, &number.to_string()).1);
        assert_eq!((displaced.unwrap().name.as_str(), sessions.count()), ("alice", SESSIONS_MAX));
        assert!(sessions.find(&alice).is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_namesake_in_another_cluster_displaces_nobody() {
        let sessions = Sessions::default();
        let (alice, _) = log_in(&sessions, "alice");
        tokio::time::advance(Duration::from_secs(1)).await;
        for _ in 0..SESSIONS_OF_USER_MAX {
            sessions.insert(&Session::new(Login::Password("sandbox".to_owned()), "alice".to_owned()));
            sessions.insert(&Session::new(Login::Certificate, "alice".to_owned()));
        }
        assert!(sessions.find(&alice).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_further_login_replaces_the_cookie_and_does_not_prolong_the_session() {
        let sessions = Sessions::default();
        let (first, _) = log_in(&sessions, "alice");
        tokio::time::advance(LIFETIME / 2).await;
        let (second, _) = sessions.insert(&sessions.find(&first).unwrap());
        assert!(sessions.find(&first).is_none() && sessions.find(&second).is_some());
        tokio::time::advance(LIFETIME / 2).await;
        assert!(sessions.find(&second).is_none());
    }
}
