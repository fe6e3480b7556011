//! Notices that a password was changed or deleted, for a server that acts with other credentials than that password.
//!
//! A SCRAM login begins with the salt of the user's password, and a new password gets a new salt. So the server compares
//! salts, and can forget the password. PLAIN has no salt, so there the login is repeated.

use ottla_client::admin::check;
use ottla_client::connection::Connection;
use ottla_client::socket::Bounds;
use ottla_client::wire::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use ottla_client::{ClientError, ErrorCode, SaslMechanism, Secret};
use ottla_endpoint::Endpoint;

use super::verify::{refused, unavailable};
use super::{LoginFailure, SaslListener};

/// A password that the brokers have accepted, in a form that can be checked again.
#[derive(Clone, Debug)]
pub struct PasswordWatch {
    user: String,
    evidence: Evidence,
}

#[derive(Clone, Debug)]
enum Evidence {
    Salt(String),
    Password(Secret),
}

impl SaslListener {
    /// Like [`SaslListener::by_password`], and also returns the argument for [`SaslListener::check_password`].
    ///
    /// # Errors
    /// See [`LoginFailure`].
    pub async fn by_watched_password(
        &self,
        own: &Endpoint,
        user: String,
        password: Secret,
    ) -> Result<(Endpoint, PasswordWatch), LoginFailure> {
        // A salt that was read after the login might already be that of a later password.
        let evidence = match self.mechanism {
            SaslMechanism::Scram(_) => Evidence::Salt(self.salt(own, &user).await?),
            _ => Evidence::Password(password.clone()),
        };
        let endpoint = self.by_password(own, user.clone(), password).await?;
        Ok((endpoint, PasswordWatch { user, evidence }))
    }

    /// Checks that a user still has the password with which it logged in.
    ///
    /// # Errors
    /// If the password was changed or deleted, or the brokers do not answer.
    pub async fn check_password(&self, own: &Endpoint, watch: &PasswordWatch) -> Result<(), LoginFailure> {
        let PasswordWatch { user, evidence } = watch;
        match evidence {
            Evidence::Password(password) => self.by_password(own, user.clone(), password.clone()).await.map(drop),
            Evidence::Salt(salt) if self.salt(own, user).await? == *salt => Ok(()),
            Evidence::Salt(_) => Err(refused()),
        }
    }

    /// Returns the salt of a user's password. For an unknown user, Apache Kafka refuses, and Ottla invents another salt.
    async fn salt(&self, own: &Endpoint, user: &str) -> Result<String, LoginFailure> {
        match Box::pin(challenge(self.without_login(own), self.mechanism, user)).await {
            Ok(text) => {
                text.split(',').find_map(|field| field.strip_prefix("s=")).map(str::to_owned).ok_or_else(refused)
            }
            Err(error) if error.code() == Some(ErrorCode::SaslAuthenticationFailed) => Err(refused()),
            Err(error) => Err(unavailable(&error)),
        }
    }
}

/// Begins a SCRAM login, and returns the server's first message. No proof follows, so the nonce need not be random.
async fn challenge(endpoint: Endpoint, mechanism: SaslMechanism, user: &str) -> Result<String, ClientError> {
    let bounds = Bounds { version_max: i16::MAX, timeout: endpoint.settings.timeout };
    let mut connection = Connection::new(endpoint.bootstrap, endpoint.settings);
    let answer =
        connection.call_idempotent(bounds, &SaslHandshakeRequest { mechanism: mechanism.name().into() }).await?;
    check("SaslHandshake", answer.read::<SaslHandshakeResponse<'_>>()?.error_code, None)?;
    drop(answer);
    let first = format!("n,,n={},r=salt", user.replace('=', "=3D").replace(',', "=2C"));
    let request = SaslAuthenticateRequest { auth_bytes: first.into_bytes().into() };
    let answer = connection.call_idempotent(bounds, &request).await?;
    let response: SaslAuthenticateResponse<'_> = answer.read()?;
    check("SaslAuthenticate", response.error_code, response.error_message.as_deref())?;
    Ok(String::from_utf8_lossy(&response.auth_bytes).into_owned())
}
