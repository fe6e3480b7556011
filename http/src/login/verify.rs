//! Turns credentials into a SASL login, and has a broker check it.
//!
//! A certificate cannot be passed on, because its private key stays with the caller. The server requests a delegation
//! token for the certificate's user instead (KIP-373).

use std::time::{Duration, SystemTime};

use hyper::header::HeaderValue;
use ottla_client::admin::delegation::DelegationToken;
use ottla_client::backoff::Backoff;
use ottla_client::{Admin, ClientError, ErrorCode, Login, LoginError, SaslMechanism, ScramMechanism, Secret};
use ottla_endpoint::Endpoint;

use super::LoginFailure;
use super::credentials::{Credentials, delegation_header};
use super::settings::{Callers, LoginSettings};

/// The lifetime of a new delegation token, which is the brokers' default without renewals.
const TOKEN_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);
/// How often a login with a delegation token is tried. A new token takes a moment to reach every broker.
const TOKEN_ATTEMPTS: usize = 5;

/// Credentials that a broker has accepted.
pub(super) struct Verified {
    pub(super) principal: String,
    pub(super) endpoint: Endpoint,
    pub(super) delegation: Option<HeaderValue>,
    /// The remaining lifetime of the delegation token that was chosen for a certificate.
    pub(super) lifetime: Option<Duration>,
}

/// Logs in at a broker as the caller. `own` is the server's own identity, which manages the delegation tokens.
pub(super) async fn verify(
    credentials: Credentials,
    settings: &LoginSettings,
    own: &Endpoint,
) -> Result<Verified, LoginFailure> {
    let callers = settings.callers.as_ref().expect("there are credentials only if logins are required");
    let principal = credentials.principal();
    let (mut delegation, mut lifetime) = (None, None);
    let endpoint = match credentials {
        Credentials::Password { user, password } => {
            let endpoint = endpoint(callers, own, Login { mechanism: callers.mechanism, user, password });
            connect(&endpoint).await?;
            endpoint
        }
        Credentials::Bearer(password) => {
            let login = Login { mechanism: SaslMechanism::OAuthBearer, user: String::new(), password };
            let endpoint = endpoint(callers, own, login);
            connect(&endpoint).await?;
            endpoint
        }
        Credentials::Certificate { user } => {
            let token = Box::pin(obtain_token(own, &user)).await.map_err(|error| no_token(&user, &error))?;
            delegation = Some(delegation_header(&user, &token.id, &token.password));
            lifetime = Some(remaining(&token));
            connect_with_token(callers, own, token.id, token.password).await?
        }
        Credentials::Delegation { user, id, password } => {
            let endpoint = connect_with_token(callers, own, id.clone(), password).await?;
            // The login has proven the token, but not whose it is.
            let listing = async { admin(own).await?.delegation_tokens(&user).await };
            if !Box::pin(listing).await.map_err(|error| no_token(&user, &error))?.iter().any(|token| token.id == id) {
                return Err(LoginFailure::Refused("the delegation token belongs to another user".to_owned()));
            }
            endpoint
        }
    };
    Ok(Verified { principal, endpoint, delegation, lifetime })
}

/// Checks that a broker accepts an endpoint's login. Callers do not learn the brokers' addresses or messages.
pub(super) async fn connect(endpoint: &Endpoint) -> Result<(), LoginFailure> {
    match admin(endpoint).await {
        Ok(_) => Ok(()),
        Err(ClientError::Login {
            error: why @ (LoginError::Refused { code: ErrorCode::SaslAuthenticationFailed, .. } | LoginError::Sasl(_)),
            ..
        }) => {
            tracing::debug!(error = %why, "the brokers refused a caller's login");
            Err(LoginFailure::Refused("the brokers do not accept these credentials".to_owned()))
        }
        Err(error) => {
            tracing::warn!(%error, "cannot check a caller's login");
            Err(LoginFailure::Unavailable(
                "the brokers cannot check the login now; the server's log says why".to_owned(),
            ))
        }
    }
}

async fn admin(endpoint: &Endpoint) -> Result<Admin, ClientError> {
    Box::pin(Admin::connect(&endpoint.bootstrap, endpoint.settings.clone())).await
}

fn endpoint(callers: &Callers, own: &Endpoint, login: Login) -> Endpoint {
    let mut endpoint = callers.endpoint.clone();
    endpoint.settings.client_id.clone_from(&own.settings.client_id);
    endpoint.settings.traffic = std::sync::Arc::clone(&own.settings.traffic);
    endpoint.settings.login = Some(login);
    endpoint
}

async fn connect_with_token(
    callers: &Callers,
    own: &Endpoint,
    id: String,
    password: Secret,
) -> Result<Endpoint, LoginFailure> {
    let scram = if let SaslMechanism::Scram(scram) = callers.mechanism { scram } else { ScramMechanism::Sha512 };
    let mut endpoint = endpoint(callers, own, Login { mechanism: SaslMechanism::Scram(scram), user: id, password });
    endpoint.settings.is_token_login = true;
    let mut backoff = Backoff::new();
    for _ in 1..TOKEN_ATTEMPTS {
        match connect(&endpoint).await {
            Err(LoginFailure::Refused(_)) => backoff.wait().await,
            settled => return settled.map(|()| endpoint),
        }
    }
    connect(&endpoint).await.map(|()| endpoint)
}

/// Returns a token of this user. An existing one is preferred, so that replicas and restarts do not pile them up.
async fn obtain_token(own: &Endpoint, user: &str) -> Result<DelegationToken, ClientError> {
    let mut admin = admin(own).await?;
    match admin.delegation_tokens(user).await?.into_iter().find(|token| TOKEN_LIFETIME / 2 < remaining(token)) {
        Some(token) => Ok(token),
        None => admin.create_delegation_token(user, TOKEN_LIFETIME).await,
    }
}

fn remaining(token: &DelegationToken) -> Duration {
    let expiry = Duration::from_millis(u64::try_from(token.expiry.0).unwrap_or_default());
    expiry.saturating_sub(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()).min(TOKEN_LIFETIME)
}

fn no_token(user: &str, error: &ClientError) -> LoginFailure {
    match error.code() {
        Some(ErrorCode::DelegationTokenAuthorizationFailed) => LoginFailure::Refused(format!(
            "this server may not act for User:{user}; grant the server's Kafka user CreateTokens on that user"
        )),
        Some(ErrorCode::DelegationTokenAuthDisabled) => LoginFailure::Unavailable(
            "logins by certificate need delegation tokens; set delegation.token.secret.key on the brokers".to_owned(),
        ),
        _ => {
            tracing::warn!(%error, "cannot get a delegation token for a caller");
            LoginFailure::Unavailable(
                "the brokers cannot issue a delegation token now; the server's log says why".to_owned(),
            )
        }
    }
}
