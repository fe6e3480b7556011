//! Turns credentials into a SASL login, and has a broker check it.
//!
//! A certificate cannot be passed on, because its private key stays with the caller. The server requests a delegation
//! token for the certificate's user instead (KIP-373).

use std::time::{Duration, SystemTime};

use hyper::header::HeaderValue;
use ottla_client::admin::delegation::DelegationToken;
use ottla_client::{Admin, ClientError, ErrorCode, LoginError};
use ottla_endpoint::Endpoint;

use super::LoginFailure;
use super::credentials::{Credentials, delegation_header};
use super::settings::LoginSettings;

/// The lifetime of a new delegation token, which is the brokers' default without renewals.
const TOKEN_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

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
    let listener = &settings.callers.as_ref().expect("there are credentials only if logins are required").listener;
    let principal = credentials.principal();
    let (mut delegation, mut lifetime) = (None, None);
    let endpoint = match credentials {
        Credentials::Password { user, password } => listener.by_password(own, user, password).await?,
        Credentials::Bearer(token) => listener.by_bearer(own, token).await?,
        Credentials::Certificate { user } => {
            let token = Box::pin(obtain_token(own, &user)).await.map_err(|error| no_token(&user, &error))?;
            delegation = Some(delegation_header(&user, &token.id, &token.password));
            lifetime = Some(remaining(&token));
            listener.by_token(own, token.id, token.password).await?
        }
        Credentials::Delegation { user, id, password } => {
            let endpoint = listener.by_token(own, id.clone(), password).await?;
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
///
/// # Errors
/// See [`LoginFailure`].
pub async fn check_login(endpoint: &Endpoint) -> Result<(), LoginFailure> {
    match admin(endpoint).await {
        Ok(_) => Ok(()),
        Err(ClientError::Login {
            error: why @ (LoginError::Refused { code: ErrorCode::SaslAuthenticationFailed, .. } | LoginError::Sasl(_)),
            ..
        }) => {
            tracing::debug!(error = %why, "the brokers refused a caller's login");
            Err(refused())
        }
        Err(error) => Err(unavailable(&error)),
    }
}

/// Returns the failure for credentials that the brokers do not accept, whatever the reason.
pub(super) fn refused() -> LoginFailure {
    LoginFailure::Refused("the brokers do not accept these credentials".to_owned())
}

/// Logs why a login cannot be checked, and returns the failure for its caller.
pub(super) fn unavailable(error: &ClientError) -> LoginFailure {
    tracing::warn!(%error, "cannot check a caller's login");
    LoginFailure::Unavailable("the brokers cannot check the login now; the server's log says why".to_owned())
}

async fn admin(endpoint: &Endpoint) -> Result<Admin, ClientError> {
    Box::pin(Admin::connect(&endpoint.bootstrap, endpoint.settings.clone())).await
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
