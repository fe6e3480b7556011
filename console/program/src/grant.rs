//! Obtains the credentials with which the console acts for one visitor in one cluster.
//!
//! The first choice is a delegation token (KIP-48). A connection that logged in with a token may not revoke it, and
//! neither may the user who requested it for somebody else. So the console names itself as the renewer of every token.

use std::sync::Arc;
use std::time::Duration;

use ottla_client::admin::delegation::DelegationToken;
use ottla_client::{Admin, ClientError, ErrorCode, Secret};
use ottla_console_cluster::{Problem, Visitor};
use ottla_http::login::{LoginFailure, PasswordWatch, SaslListener, check_login};
use ottla_http::{Endpoint, StatusCode};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::clusters::{Served, connection};
use crate::config::cluster::Identity;
use crate::sessions::LIFETIME;

/// The lifetime of the token from which the console learns its own name. It is revoked at once.
const PROBE_LIFETIME: Duration = Duration::from_secs(60);
/// How often a token that the controller does not know is revoked before it counts as gone, and the pause. Apache Kafka's
/// controller finds a token only a moment after it has issued it.
const UNKNOWN_TOKEN_ATTEMPTS: usize = 10;
const UNKNOWN_TOKEN_PAUSE: Duration = Duration::from_millis(100);
/// Brokers give this name to clients that have not authenticated.
const ANONYMOUS: &str = "ANONYMOUS";

/// A visitor's access to a cluster.
pub(crate) struct Grant {
    /// The Kafka user, without `User:`.
    pub(crate) user: String,
    pub(crate) proof: Proof,
    pub(crate) served: Arc<Served>,
    pub(crate) visitor: Arc<Visitor>,
    /// The password that the visitor has logged in with, if the proof is something else.
    pub(crate) password: Option<PasswordWatch>,
    /// The listener with the proof as its login; `None` for the console's own user.
    endpoint: Option<Endpoint>,
    /// When the last [check](Grant::check) ended.
    pub(crate) checked: Mutex<Instant>,
    /// Held during a check, so that the parallel requests of a page cause one.
    pub(crate) checking: tokio::sync::Mutex<()>,
}

/// The credentials that the brokers get.
#[derive(Clone, Debug)]
pub(crate) enum Proof {
    Token(DelegationToken),
    Password(Secret),
    /// An access token of the identity provider, and when it must be replaced.
    Bearer(Secret, Instant),
    /// The console's own.
    Shared,
}

/// Why there is no grant.
#[derive(Debug)]
pub(crate) enum Denial {
    /// The brokers do not accept the credentials.
    Refused,
    Other(Problem),
}

impl Grant {
    /// Logs in with a Kafka user's password. A SCRAM password is forgotten if a token replaces it.
    pub(crate) async fn by_password(served: &Arc<Served>, user: String, password: Secret) -> Result<Grant, Denial> {
        let login = listener(served)?.by_watched_password(&served.config.own, user.clone(), password.clone()).await;
        let (endpoint, watch) = login.map_err(|failure| denial(served, failure))?;
        let watching = |grant| Grant { password: Some(watch), ..grant };
        match served.config.identity {
            Identity::Shared => return Ok(watching(Grant::new(served, user, Proof::Shared, None))),
            Identity::Token => {
                return Grant::by_token(served, &endpoint, None).await.map(watching).map_err(Denial::Other);
            }
            Identity::Auto => match Grant::by_token(served, &endpoint, None).await {
                Ok(grant) => return Ok(watching(grant)),
                Err(problem) => {
                    tracing::info!(cluster = served.name(), "keeping a password in memory: {}", problem.answer);
                }
            },
            Identity::Credentials => {}
        }
        Ok(Grant::new(served, user, Proof::Password(password), Some(endpoint)))
    }

    /// Acts for a user whom the console has identified itself. `bearer` is what the user could show to the brokers.
    pub(crate) async fn on_behalf(served: &Arc<Served>, user: String, bearer: Option<Proof>) -> Result<Grant, Denial> {
        let delegated = || Grant::by_token(served, &served.config.own, Some(&user));
        match (served.config.identity, bearer) {
            (Identity::Shared, _) => Ok(Grant::new(served, user, Proof::Shared, None)),
            (Identity::Token, _) | (Identity::Auto, None) => delegated().await.map_err(Denial::Other),
            (Identity::Auto, Some(bearer)) => match delegated().await {
                Ok(grant) => Ok(grant),
                Err(problem) => Grant::by_proof(served, user, bearer).await.map_err(|_| Denial::Other(problem)),
            },
            (Identity::Credentials, Some(bearer)) => Grant::by_proof(served, user, bearer).await,
            (Identity::Credentials, None) => Err(Denial::Other(unable(
                served,
                "The console cannot present your certificate to the brokers, and is set not to use delegation tokens.",
                "Log in another way, or ask an administrator to change visitor.identity.",
            ))),
        }
    }

    /// Logs in at a broker with credentials that exist already.
    pub(crate) async fn by_proof(served: &Arc<Served>, user: String, proof: Proof) -> Result<Grant, Denial> {
        let own = &served.config.own;
        let endpoint = match proof.clone() {
            Proof::Shared => return Ok(Grant::new(served, user, proof, None)),
            Proof::Token(token) => listener(served)?.by_token(own, token.id, token.password).await,
            Proof::Password(password) => listener(served)?.by_password(own, user.clone(), password).await,
            Proof::Bearer(token, _) => listener(served)?.by_bearer(own, token).await,
        };
        let endpoint = endpoint.map_err(|failure| denial(served, failure))?;
        Ok(Grant::new(served, user, proof, Some(endpoint)))
    }

    /// Asks the brokers whether the visitor's password and the proof are still valid. Apache Kafka keeps the tokens of a
    /// deleted user, so the proof alone does not tell.
    pub(crate) async fn check(&self) -> Result<(), LoginFailure> {
        let config = &self.served.config;
        if let (Some(password), Ok(listener)) = (&self.password, &config.listener) {
            listener.check_password(&config.own, password).await?;
        }
        match &self.endpoint {
            Some(endpoint) => check_login(endpoint).await,
            None => Ok(()),
        }
    }

    /// Returns the name of the proof, for the log.
    pub(crate) fn means(&self) -> &'static str {
        match self.proof {
            Proof::Token(_) => "a delegation token",
            Proof::Password(_) => "the password",
            Proof::Bearer(..) => "the access token",
            Proof::Shared => "the console's own user",
        }
    }

    async fn by_token(served: &Arc<Served>, requester: &Endpoint, owner: Option<&str>) -> Result<Grant, Problem> {
        let no_token = |error: ClientError| no_token(served, &error);
        let own_user = served.own_user.get_or_try_init(|| Box::pin(learn_own_user(served))).await.map_err(no_token)?;
        if let Some(name) = owner.filter(|name| *name == own_user || *name == ANONYMOUS) {
            let answer = format!("Your login would make you the Kafka user {name}, which is reserved.");
            return Err(unable(served, answer, "Log in as a person, or ask an administrator to change the mapping."));
        }
        let creating = async { admin(requester).await?.create_renewable_token(owner, Some(own_user), LIFETIME).await };
        let token = Box::pin(creating).await.map_err(no_token)?;
        let denial = match Grant::by_proof(served, token.owner.clone(), Proof::Token(token.clone())).await {
            Ok(grant) => return Ok(grant),
            Err(denial) => denial,
        };
        // Nobody else has this token, so it is harmless if it stays.
        drop(revoke(served, &token).await);
        Err(match denial {
            Denial::Other(problem) => problem,
            Denial::Refused => unable(
                served,
                "The brokers have issued a delegation token, and do not accept it.",
                "Ask an administrator to check that all nodes have the same delegation.token.secret.key.",
            ),
        })
    }

    fn new(served: &Arc<Served>, user: String, proof: Proof, endpoint: Option<Endpoint>) -> Grant {
        let visitor = match endpoint.clone() {
            Some(endpoint) => Visitor::new(format!("User:{user}"), connection(endpoint)),
            None => Visitor::of_console(format!("User:{user}"), &served.cluster),
        };
        let (served, checked, checking) =
            (Arc::clone(served), Mutex::new(Instant::now()), tokio::sync::Mutex::default());
        Grant { user, proof, served, visitor, password: None, endpoint, checked, checking }
    }
}

/// Makes sure that a token is no longer valid.
pub(crate) async fn revoke(served: &Served, token: &DelegationToken) -> Result<(), ClientError> {
    let mut admin = admin(&served.config.own).await?;
    for _ in 0..UNKNOWN_TOKEN_ATTEMPTS {
        let Err(error) = admin.expire_delegation_token(&token.password).await else { break };
        match error.code() {
            Some(ErrorCode::DelegationTokenExpired) => break,
            Some(ErrorCode::DelegationTokenNotFound) => tokio::time::sleep(UNKNOWN_TOKEN_PAUSE).await,
            _ => return Err(error),
        }
    }
    Ok(())
}

/// Returns the problem of a visitor for whom the console cannot act in a cluster.
pub(crate) fn unable(served: &Served, answer: impl Into<String>, remedy: &str) -> Problem {
    Problem::new(StatusCode::FORBIDDEN, format_args!("log you in to {}", served.name()), answer, remedy)
}

/// Returns the problem of brokers that do not answer. It does not name them, because anybody can try to log in.
pub(crate) fn unavailable(served: &Served) -> Problem {
    let remedy = "Try again in a moment. If it lasts, the console's log has the cause.";
    served.cluster.explain(Problem { status: 503, ..unable(served, "The brokers cannot check a login now.", remedy) })
}

/// Kafka has no request for a client's own name, but the response to a new token contains it.
async fn learn_own_user(served: &Served) -> Result<String, ClientError> {
    let token = admin(&served.config.own).await?.create_renewable_token(None, None, PROBE_LIFETIME).await?;
    revoke(served, &token).await?;
    Ok(token.owner)
}

async fn admin(endpoint: &Endpoint) -> Result<Admin, ClientError> {
    Box::pin(Admin::connect(&endpoint.bootstrap, endpoint.settings.clone())).await
}

fn listener(served: &Served) -> Result<&SaslListener, Denial> {
    served.config.listener.as_ref().map_err(|why| {
        tracing::warn!(cluster = served.name(), "visitors cannot log in: {why}");
        let remedy = "Ask an administrator to set visitor.kafka.* of this cluster; the console's log has the details.";
        Denial::Other(unable(served, "The console knows no listener on which the brokers check logins.", remedy))
    })
}

fn denial(served: &Served, failure: LoginFailure) -> Denial {
    match failure {
        LoginFailure::Refused(_reason) => Denial::Refused,
        LoginFailure::Unavailable(_reason) => Denial::Other(unavailable(served)),
    }
}

fn no_token(served: &Served, error: &ClientError) -> Problem {
    let (answer, remedy) = match (error, error.code()) {
        (_, Some(ErrorCode::DelegationTokenAuthorizationFailed)) => (
            "The console may not request a delegation token for you.",
            "Ask an administrator to grant the console's Kafka user CreateTokens on your user.",
        ),
        (_, Some(ErrorCode::DelegationTokenAuthDisabled)) | (ClientError::NoCommonVersion { .. }, _) => (
            "The brokers do not issue delegation tokens.",
            "Ask an administrator to set delegation.token.secret.key on all nodes, or to change visitor.identity.",
        ),
        (_, Some(ErrorCode::DelegationTokenRequestNotAllowed)) => (
            "The console is an anonymous client of this cluster, so it cannot manage delegation tokens.",
            "Ask an administrator to give the console a Kafka user.",
        ),
        _ => {
            tracing::warn!(cluster = served.name(), %error, "cannot get a delegation token for a visitor");
            return unavailable(served);
        }
    };
    Problem { error_name: Problem::of_client("", error).error_name, ..unable(served, answer, remedy) }
}
