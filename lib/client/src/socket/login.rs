//! The SASL login of a socket, and its renewal before the session ends (KIP-368).

use std::io::ErrorKind;
use std::time::Duration;

use ottla_sasl::{LoginError, Next, PendingLogin};
use ottla_vocabulary::{Login, SaslMechanism};
use tokio::time::Instant;

use super::Socket;
use crate::error::ClientError;
use crate::tokens::AccessToken;

/// Apache Kafka refuses to renew a login more often than this. It does renew a session that has ended.
const RENEWAL_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The words with which MSK refuses a login that exceeds its rate of new connections.
const THROTTLED: &str = "Too many connects";

impl Socket {
    /// Renews the login if that is due. If the broker refuses, the socket connects again, and only that result counts: a
    /// session cannot change its principal, as it would on MSK whenever EKS Pod Identity issues new keys.
    pub(super) async fn renew_login(&mut self) -> Result<(), ClientError> {
        if self.renew_at.is_none_or(|renew_at| Instant::now() < renew_at) {
            return Ok(());
        }
        if let Some(renewed_at) = self.renewed_at {
            tokio::time::sleep_until(renewed_at + RENEWAL_INTERVAL_MIN).await;
        }
        match self.log_in().await {
            Ok(()) => self.renewed_at = Some(Instant::now()),
            Err(error @ (ClientError::NoToken(_) | ClientError::Timeout { .. })) => return Err(error),
            Err(error) => {
                tracing::debug!(%error, "cannot renew a login; connecting again");
                *self = Box::pin(Socket::connect(&self.address, &self.settings)).await?;
            }
        }
        Ok(())
    }

    /// Logs in, or renews the login, if the settings have one.
    pub(super) async fn log_in(&mut self) -> Result<(), ClientError> {
        let source = match (self.settings.login.clone(), self.settings.tokens.clone()) {
            (Some(login), _) => return self.authenticate(&login, Vec::new()).await,
            (None, Some(source)) => source,
            (None, None) => return Ok(()),
        };
        if let Some((login, is_token_login)) = source.password() {
            self.settings.is_token_login = is_token_login;
            return self.authenticate(&login, Vec::new()).await;
        }
        let late = |_| Err(format!("none arrived within {} ms", self.settings.timeout.as_millis()));
        let fetched = tokio::time::timeout(self.settings.timeout, source.token()).await.unwrap_or_else(late);
        let AccessToken { token, extensions } = fetched.map_err(ClientError::NoToken)?;
        let user = "the token's owner".to_owned();
        let login = Login { mechanism: SaslMechanism::OAuthBearer, user, password: token };
        let result = self.authenticate(&login, extensions).await;
        if let Err(ClientError::Login { .. }) = result {
            source.on_refused(&login.password);
        }
        result
    }

    async fn authenticate(&mut self, login: &Login, extensions: Vec<(String, String)>) -> Result<(), ClientError> {
        let address = self.address.clone();
        let refused = |error| refusal(address.clone(), login, error);
        let mut random = [0; 17];
        let drawn = rustix::rand::getrandom(&mut random, rustix::rand::GetRandomFlags::empty());
        drawn.map_err(|error| ClientError::Unreachable { address: address.clone(), error: error.into() })?;
        let (mut frame, pending) = PendingLogin::begin(login, &mut self.exchange, random).map_err(refused)?;
        let mut pending = pending.with_extensions(extensions);
        if self.settings.is_token_login {
            pending = pending.with_token();
        }
        loop {
            self.round("SaslAuthenticateRequest", &frame, self.settings.timeout).await?;
            match pending.next(&mut self.exchange, &self.answer).map_err(refused)? {
                Next::Send(next, rest) => (frame, pending) = (next, rest),
                Next::Done { renew_after } => {
                    self.renew_at = renew_after.map(|after| Instant::now() + after);
                    return Ok(());
                }
            }
        }
    }
}

/// Returns whether a broker has refused a login only because it gets too many.
pub(super) fn is_throttled(error: &ClientError) -> bool {
    matches!(error, ClientError::Unreachable { error, .. } if error.kind() == ErrorKind::QuotaExceeded)
}

fn refusal(address: String, login: &Login, error: LoginError) -> ClientError {
    match error {
        LoginError::Refused { message, .. } if message.contains(THROTTLED) => {
            ClientError::Unreachable { address, error: std::io::Error::new(ErrorKind::QuotaExceeded, message) }
        }
        error => ClientError::Login { address, user: login.user.clone(), mechanism: login.mechanism, error },
    }
}
