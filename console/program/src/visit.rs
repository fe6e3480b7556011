//! Finds the visitor of a request to a cluster, and keeps that visitor's grant valid.
//!
//! Apache Kafka keeps serving the connections of a deleted user or a revoked token, and the console shows much from its own
//! image. So a grant that is in use, by requests or by an open stream, is checked regularly, and the session ends if the
//! brokers refuse it.

use std::sync::Arc;
use std::time::Duration;

use ottla_console_cluster::{Problem, Visitor};
use ottla_http::login::LoginFailure;
use ottla_http::{Request, StatusCode};
use ottla_oauth::Rejection;
use ottla_oauth::code_flow::Tokens;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::Console;
use crate::clusters::Served;
use crate::cookie::Cookie;
use crate::grant::{Denial, Grant, Proof, unable, unavailable};
use crate::sessions::{Login, Session};

/// The time after which a grant is checked again, in the background.
const RECHECK_AFTER: Duration = Duration::from_secs(10);
/// The time after which a request waits for that check. It bounds how long a deleted user is served.
const RECHECK_BEFORE_USE_AFTER: Duration = Duration::from_secs(20);
/// The time limit for a check. Ottla refuses a revoked token after two seconds, and brokers that hang must not hide the page.
const RECHECK_WAIT: Duration = Duration::from_secs(5);
/// How long a request waits for a new grant.
pub(crate) const GRANT_WAIT: Duration = Duration::from_secs(15);

impl Console {
    /// Returns the session of a request, or `None` if this console has no logins.
    pub(crate) fn session(&self, request: &Request) -> Result<Option<Arc<Session>>, Problem> {
        if self.keys.is_none() && !self.config.methods.is_required() {
            return Ok(None);
        }
        let session = Cookie::Session.read(&self.config, request).and_then(|cookie| self.sessions.find(&cookie));
        let has_certificate = |session: &Arc<Session>| {
            !matches!(session.login, Login::Certificate) || request.subject.as_deref() == Some(&session.name)
        };
        session.filter(has_certificate).map(Some).ok_or_else(logged_out)
    }

    /// Returns the visitor as whom a session acts in a cluster.
    pub(crate) async fn visitor(
        self: &Arc<Self>,
        session: Option<&Arc<Session>>,
        served: &Arc<Served>,
    ) -> Result<Arc<Visitor>, Problem> {
        let Some(session) = session.filter(|session| !matches!(session.login, Login::Key)) else {
            return Ok(Arc::clone(&served.own));
        };
        let grant = match session.grant(served.name()).filter(|grant| is_current(grant, served)) {
            Some(grant) => grant,
            None => {
                // If this future were dropped halfway, a new token would belong to no session.
                let granting = tokio::spawn(Arc::clone(self).obtain(Arc::clone(session), Arc::clone(served)));
                timeout(GRANT_WAIT, granting).await.ok().and_then(Result::ok).ok_or_else(|| unavailable(served))??
            }
        };
        let age = grant.checked.lock().elapsed();
        if RECHECK_AFTER <= age {
            let checking = tokio::spawn(Arc::clone(self).recheck(Arc::clone(session), Arc::clone(&grant)));
            if RECHECK_BEFORE_USE_AFTER <= age {
                drop(timeout(RECHECK_WAIT, checking).await);
            }
        }
        if session.ended.is_requested() { Err(logged_out()) } else { Ok(Arc::clone(&grant.visitor)) }
    }

    async fn recheck(self: Arc<Self>, session: Arc<Session>, grant: Arc<Grant>) {
        let turn = grant.checking.lock().await;
        if grant.checked.lock().elapsed() < RECHECK_AFTER || session.ended.is_requested() {
            return;
        }
        // A slow provider must delay neither this answer of the brokers nor their next check.
        let at_brokers = async {
            let checked = timeout(RECHECK_WAIT, Box::pin(grant.check())).await;
            let is_in_use = session.grant(grant.served.name()).is_some_and(|current| Arc::ptr_eq(&current, &grant));
            if is_in_use && matches!(checked, Ok(Err(LoginFailure::Refused(_)))) {
                self.end_refused(&session, &grant.served).await;
            }
            *grant.checked.lock() = Instant::now();
            drop(turn);
        };
        tokio::join!(at_brokers, Box::pin(self.recheck_at_provider(&session)));
    }

    /// Ends the session if the identity provider refuses to renew its access token. The brokers know nothing of the
    /// provider's users when the console acts with a delegation token or as itself.
    async fn recheck_at_provider(self: &Arc<Self>, session: &Arc<Session>) {
        let Login::Provider(tokens) = &session.login else { return };
        // Checks must not queue up behind a slow provider.
        let Ok(_turn) = session.granting.try_lock() else { return };
        let can_refresh = tokens.lock().0.refresh.is_some();
        // A provider that is down ends no session, and its client has logged the cause.
        drop(self.bearer(session, tokens, can_refresh).await);
    }

    async fn obtain(self: Arc<Self>, session: Arc<Session>, served: Arc<Served>) -> Result<Arc<Grant>, Problem> {
        let _turn = timeout(GRANT_WAIT, session.granting.lock()).await.map_err(|_| unavailable(&served))?;
        let previous = session.grant(served.name());
        if let Some(current) = previous.clone().filter(|grant| is_current(grant, &served)) {
            return Ok(current);
        }
        let is_lasting = |grant: &&Arc<Grant>| matches!(grant.proof, Proof::Token(_) | Proof::Password(_));
        let granted = match (previous.as_ref().filter(is_lasting), &session.login) {
            // The cluster's settings have changed.
            (Some(old), _) => {
                let mut granted = Box::pin(Grant::by_proof(&served, old.user.clone(), old.proof.clone())).await;
                if let Ok(grant) = &mut granted {
                    grant.password.clone_from(&old.password);
                    *grant.checked.get_mut() = *old.checked.lock();
                }
                granted
            }
            (None, Login::Key | Login::Password(_)) => return Err(logged_out()),
            (None, Login::Certificate) => {
                let user = served.config.principal_rules.apply(&session.name).filter(|user| !user.is_empty());
                let answer = || format!("No mapping rule matches {}, the subject of your certificate.", session.name);
                let remedy = "Use another certificate, or ask an administrator to change principal.mapping.rules.";
                let user = user.ok_or_else(|| unable(&served, answer(), remedy))?;
                Box::pin(Grant::on_behalf(&served, user, None)).await
            }
            (None, Login::Provider(tokens)) => {
                let bearer = self.bearer(&session, tokens, previous.is_some()).await?;
                Box::pin(Grant::on_behalf(&served, session.name.clone(), bearer)).await
            }
        };
        match granted {
            Ok(grant) => {
                tracing::info!(
                    cluster = served.name(),
                    user = grant.user,
                    "acting for a visitor with {}",
                    grant.means()
                );
                self.keep(&session, grant).await.ok_or_else(logged_out)
            }
            Err(Denial::Refused) if previous.is_some() => {
                self.end_refused(&session, &served).await;
                Err(logged_out())
            }
            Err(Denial::Refused) => {
                let remedy =
                    "Ask an administrator to check the issuer and the audience of the brokers' OAuth listener.";
                Err(unable(&served, "The brokers do not accept your access token.", remedy))
            }
            Err(Denial::Other(problem)) => Err(problem),
        }
    }

    /// Returns an access token that stays valid for a while. If one `is_required` and there is none, the session ends.
    async fn bearer(
        self: &Arc<Self>,
        session: &Arc<Session>,
        stored: &Mutex<(Tokens, Instant)>,
        is_required: bool,
    ) -> Result<Option<Proof>, Problem> {
        let usable = |(tokens, issued): &(Tokens, Instant)| {
            let renew_at = *issued + tokens.lifetime * 3 / 4;
            (Instant::now() < renew_at).then(|| Proof::Bearer(tokens.access.clone(), renew_at))
        };
        let current = stored.lock().clone();
        if let Some(proof) = usable(&current) {
            return Ok(Some(proof));
        }
        let refreshed = match (&self.provider, &current.0.refresh) {
            (Some(provider), Some(refresh)) => Box::pin(provider.refresh(refresh)).await,
            _ => Err(Rejection::Invalid("there is no refresh token".to_owned())),
        };
        match refreshed {
            Ok(tokens) => {
                *stored.lock() = (tokens, Instant::now());
                Ok(usable(&stored.lock()))
            }
            // A delegation token needs no access token.
            Err(_) if !is_required => Ok(None),
            Err(Rejection::Invalid(_)) => {
                self.end(session).await;
                Err(logged_out())
            }
            Err(unavailable) => Err(crate::login::rejected(&unavailable)),
        }
    }

    async fn end_refused(self: &Arc<Self>, session: &Arc<Session>, served: &Served) {
        tracing::info!(
            cluster = served.name(),
            user = session.name,
            "ending a session that the brokers no longer accept"
        );
        self.end(session).await;
    }
}

/// Returns the problem that sends a browser to the login screen.
pub(crate) fn logged_out() -> Problem {
    Problem::new(StatusCode::UNAUTHORIZED, "answer", "You are not logged in, or your session has ended.", "Log in.")
}

fn is_current(grant: &Grant, served: &Arc<Served>) -> bool {
    Arc::ptr_eq(&grant.served, served)
        && !matches!(grant.proof, Proof::Bearer(_, renew_at) if renew_at <= Instant::now())
}
