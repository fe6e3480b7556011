//! The routes that begin and end sessions, and those that describe them to the page.
//!
//! An identity provider sends the browser back to the login screen, which posts the code. So no GET changes anything.

pub(crate) mod attempts;
pub(crate) mod keys;

use std::sync::Arc;
use std::time::Duration;

use ottla_client::Secret;
use ottla_console_cluster::{Problem, Reply, now};
use ottla_http::fair::{Caller, Turn};
use ottla_http::{Request, Response, StatusCode, header};
use ottla_oauth::Rejection;
use ottla_oauth::code_flow::CodeFlow;
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until, timeout};

use self::attempts::REFUSAL_TIME_MIN;
use crate::Console;
use crate::clusters::Served;
use crate::config::Config;
use crate::cookie::{Cookie, random_secret};
use crate::grant::{Denial, Grant, unavailable};
use crate::sessions::{Login, Session};
use crate::visit::{GRANT_WAIT, logged_out};

/// The time that a visitor has at the identity provider.
const ATTEMPT_LIFETIME: Duration = Duration::from_secs(15 * 60);
/// The time for which a browser stays known after a login, unless the console restarts.
const BROWSER_LIFETIME: Duration = Duration::from_secs(90 * 24 * 60 * 60);
/// The longest user name or password. It bounds what a stranger can make the console hash and log.
const FIELD_BYTES_MAX: usize = 4096;

#[derive(Deserialize)]
struct PasswordForm {
    cluster: String,
    user: String,
    password: String,
}

#[derive(Deserialize)]
struct KeyForm {
    key: String,
}

#[derive(Deserialize)]
struct CodeForm {
    code: String,
    state: String,
}

impl Console {
    /// Answers `GET /api/login`: the ways to log in.
    pub(crate) fn offer(&self, request: &Request) -> Response {
        let methods = &self.config.methods;
        // Strangers learn the names only if they must choose one.
        let clusters = || self.clusters.all().iter().map(|served| served.name().to_owned()).collect::<Vec<_>>();
        let issuer = methods.provider.as_ref().and_then(|provider| provider.issuer.url.split('/').nth(2));
        reply(&json!({
            "hasKey": self.keys.is_some(),
            "passwordClusters": methods.has_password.then(clusters),
            "hasCertificates": methods.has_certificates,
            "subject": request.subject.as_deref(),
            "provider": issuer,
        }))
    }

    /// Answers `GET /api/session`: the visitor and the clusters.
    pub(crate) fn describe(&self, request: &Request) -> Result<Response, Problem> {
        let session = self.session(request)?.filter(|session| !matches!(session.login, Login::Key));
        let clusters = self.clusters.all().into_iter().map(|served| {
            let grant = session.as_ref().and_then(|session| session.grant(served.name()));
            json!({ "name": served.name(), "readOnly": served.config.is_read_only, "user": grant.map(|grant| grant.user.clone()) })
        });
        let (clusters, user) = (clusters.collect::<Value>(), session.as_ref().map(|session| &session.name));
        Ok(reply(&json!({ "user": user, "canLogOut": user.is_some(), "clusters": clusters })))
    }

    /// Answers `POST /api/logout`.
    pub(crate) async fn log_out(self: &Arc<Self>, request: &Request) -> Response {
        if let Some(session) = self.presented(request) {
            tracing::info!(user = session.name, "a visitor has logged out");
            self.end(&session).await;
        }
        let mut response = reply(&json!({}));
        Cookie::Session.clear(&self.config, request, &mut response);
        response
    }

    /// Answers `POST /api/login/oidc/begin` with the address of the identity provider's page.
    pub(crate) async fn begin_at_provider(&self, request: &Request) -> Result<Response, Problem> {
        let (provider, attempt) = (self.provider()?, random_secret());
        let url = provider.begin(&attempt, &redirect(&self.config, request)).await.map_err(|why| rejected(&why))?;
        let mut response = reply(&json!({ "url": url }));
        Cookie::Attempt.set(&self.config, request, &mut response, attempt.reveal(), Some(ATTEMPT_LIFETIME));
        Ok(response)
    }

    /// Answers `POST /api/login/<method>`.
    pub(crate) async fn log_in(self: &Arc<Self>, method: &str, request: &Request) -> Result<Response, Problem> {
        let previous = self.presented(request);
        let (method, session) = match method {
            "key" => ("key", self.by_key(request)),
            "password" => ("password", self.by_password(request, previous.clone()).await),
            "mtls" => ("mtls", self.by_certificate(request)),
            "oidc" => ("oidc", self.by_code(request).await),
            _ => return Err(not_offered()),
        };
        let outcome = session
            .as_ref()
            .map_or_else(|why| if why.status < 500 { "refused" } else { "unavailable" }, |_| "accepted");
        *self.logins.lock().entry([method, outcome]).or_default() += 1;
        // The name that was typed is left out, because people type their password there by mistake.
        let peer = request.client.to_string();
        let session = session.inspect_err(|why| tracing::info!(method, peer, "a login has failed: {}", why.answer))?;
        tracing::info!(method, peer, user = session.name, "a visitor has logged in");
        let mut response = reply(&json!({}));
        Cookie::Session.set(&self.config, request, &mut response, self.admit(&session).reveal(), None);
        if method == "oidc" {
            Cookie::Attempt.clear(&self.config, request, &mut response);
        } else if method == "password" {
            let PasswordForm { cluster, user, .. } = form(request)?;
            let mark = self.attempts.mark((&cluster, &user), Cookie::Browser.read(&self.config, request).as_ref());
            Cookie::Browser.set(&self.config, request, &mut response, mark.reveal(), Some(BROWSER_LIFETIME));
        }
        if let Some(previous) = previous.filter(|previous| !Arc::ptr_eq(previous, &session)) {
            self.end(&previous).await;
        }
        Ok(response)
    }

    fn by_key(&self, request: &Request) -> Result<Arc<Session>, Problem> {
        let KeyForm { key } = form(request)?;
        if !self.keys.as_ref().ok_or_else(not_offered)?.redeem(&Secret::new(key)) {
            let answer = "The key in this address was used before, or belongs to an earlier run.";
            return Err(refused(answer, "Open the address that ottla console has printed in your terminal."));
        }
        Ok(Session::new(Login::Key, "the owner of the process".to_owned()))
    }

    /// Continues the previous session if the same user enters a further cluster.
    async fn by_password(
        self: &Arc<Self>,
        request: &Request,
        previous: Option<Arc<Session>>,
    ) -> Result<Arc<Session>, Problem> {
        if !self.config.methods.has_password {
            return Err(not_offered());
        }
        let PasswordForm { cluster, user, password } = form(request)?;
        let served = self.clusters.get(&cluster).ok_or_else(|| Problem::not_found("cluster", "of that name"))?;
        let wrong = || refused("The brokers do not accept this user name and password.", "Check both, and try again.");
        // Control characters separate the fields of SASL.
        let is_valid = |text: &String| (1..=FIELD_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control);
        if !is_valid(&user) || !is_valid(&password) {
            return Err(wrong());
        }
        let is_known = self.attempts.is_known((&cluster, &user), Cookie::Browser.read(&self.config, request).as_ref());
        let caller = if is_known { Caller::named(request, &user) } else { Caller::anonymous(request, &user) };
        let attempt = self.attempts.begin((&cluster, &user), (!is_known).then_some(caller)).map_err(|wait| {
            let remedy = format!("Wait {} s, and try again.", wait.as_secs() + 1);
            Problem { status: 429, ..refused("There were too many wrong passwords for this user.", &remedy) }
        })?;
        let previous =
            previous.filter(|previous| matches!(previous.login, Login::Password(_)) && previous.name == user);
        let session = previous.unwrap_or_else(|| Session::new(Login::Password(cluster.clone()), user.clone()));
        let (console, late) = (Arc::clone(self), unavailable(&served));
        // If this future were dropped halfway, a new token would belong to no session.
        let checking = tokio::spawn(async move {
            let granted = Box::pin(console.check_password(caller, &served, user.clone(), Secret::new(password))).await;
            if !matches!(granted, Err(Denial::Refused)) {
                console.attempts.forgive(attempt);
            }
            let grant =
                granted.map_err(|denial| if let Denial::Other(problem) = denial { problem } else { wrong() })?;
            tracing::info!(cluster, user = grant.user, "acting for a visitor with {}", grant.means());
            console.keep(&session, grant).await.ok_or_else(logged_out)?;
            // The response replaces this cookie. Without a response, the session still expires and gives up its token.
            console.admit(&session);
            Ok(session)
        });
        timeout(GRANT_WAIT, checking).await.ok().and_then(Result::ok).ok_or(late)?
    }

    /// Has the brokers check a password, when it is the caller's turn.
    async fn check_password(
        &self,
        caller: Caller,
        served: &Arc<Served>,
        user: String,
        password: Secret,
    ) -> Result<Grant, Denial> {
        let (_turn, began) = (self.take_turn(caller).await.map_err(Denial::Other)?, Instant::now());
        let granted = Grant::by_password(served, user, password).await;
        if let Err(Denial::Refused) = granted {
            sleep_until(began + REFUSAL_TIME_MIN).await;
        }
        granted
    }

    /// Waits for a turn to have a login checked, by the brokers or by the identity provider.
    async fn take_turn(&self, caller: Caller) -> Result<Turn, Problem> {
        let busy = || Problem { status: 429, ..refused("Too many logins are waiting.", "Try again in a moment.") };
        timeout(GRANT_WAIT, self.checks.take(caller)).await.ok().and_then(Result::ok).ok_or_else(busy)
    }

    fn by_certificate(&self, request: &Request) -> Result<Arc<Session>, Problem> {
        if !self.config.methods.has_certificates {
            return Err(not_offered());
        }
        let missing = || refused("Your browser has sent no certificate.", "Install yours, and restart the browser.");
        Ok(Session::new(Login::Certificate, request.subject.as_deref().ok_or_else(missing)?.to_owned()))
    }

    async fn by_code(&self, request: &Request) -> Result<Arc<Session>, Problem> {
        let (provider, CodeForm { code, state }) = (self.provider()?, form(request)?);
        let foreign = || refused("This login was begun in another browser, or too long ago.", "Log in again.");
        let (attempt, redirect) =
            (Cookie::Attempt.read(&self.config, request).ok_or_else(foreign)?, redirect(&self.config, request));
        let _turn = self.take_turn(Caller::anonymous(request, "")).await?;
        let finished = Box::pin(provider.finish(&attempt, &redirect, (&code, &state), now())).await;
        let (user, tokens) = finished.map_err(|why| rejected(&why))?;
        if user.is_empty() || user.contains(char::is_control) {
            return Err(rejected(&Rejection::Invalid("the user name is empty or not printable".to_owned())));
        }
        Ok(Session::new(Login::Provider(Mutex::new((tokens, Instant::now()))), user))
    }

    fn presented(&self, request: &Request) -> Option<Arc<Session>> {
        self.sessions.find(&Cookie::Session.read(&self.config, request)?)
    }

    fn provider(&self) -> Result<&CodeFlow, Problem> {
        self.provider.as_ref().ok_or_else(not_offered)
    }
}

/// Returns the address to which the identity provider sends the browser back. A proxy may have replaced `Host`.
fn redirect(config: &Config, request: &Request) -> String {
    let origin = match &config.public_url {
        Some(url) if url.is_tls => url.to_string().trim_end_matches(":443").to_owned(),
        Some(url) => url.to_string(),
        None => {
            let host = request.header(header::HOST).unwrap_or_default();
            format!("{}://{host}", if request.is_tls { "https" } else { "http" })
        }
    };
    format!("{origin}/login")
}

/// Explains a failure at the identity provider.
pub(crate) fn rejected(rejection: &Rejection) -> Problem {
    match rejection {
        Rejection::Invalid(why) => refused(
            &format!("The login was rejected: {why}."),
            "Log in again. If it happens again, show this message to an administrator.",
        ),
        // The client of the provider has logged the cause.
        Rejection::Unavailable(_) => {
            let remedy = "Try again in a moment. If it lasts, the console's log has the cause.";
            Problem { status: 503, ..refused("The console cannot use the identity provider now.", remedy) }
        }
    }
}

/// The status is not 401, which would send the page to the login screen again.
fn refused(answer: &str, remedy: &str) -> Problem {
    Problem::new(StatusCode::FORBIDDEN, "log you in", answer, remedy)
}

fn not_offered() -> Problem {
    Problem { status: 404, ..refused("This console does not offer that login.", "Reload the page.") }
}

/// The error omits the parser's message, which may quote a password.
fn form<T: DeserializeOwned>(request: &Request) -> Result<T, Problem> {
    let malformed = |_| Problem { status: 400, ..refused("The request lacks a field.", "Reload the page.") };
    serde_json::from_slice(&request.body).map_err(malformed)
}

fn reply(value: &Value) -> Response {
    Reply::json(value).into_response()
}
