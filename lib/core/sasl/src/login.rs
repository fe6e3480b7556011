//! A client's login, as Kafka requests: SaslHandshake chooses the mechanism, SaslAuthenticate carries its messages.
//!
//! Takes the broker's responses and returns the next frames. The shells send them and enforce timeouts. The same steps
//! re-authenticate an open connection (KIP-368).

use core::time::Duration;

use ottla_vocabulary::{Login, SaslMechanism};
use ottla_wire::exchange::{Asked, Exchange, ReadError};
use ottla_wire::{
    ErrorCode, Message, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
    WireError,
};

use crate::error::SaslError;
use crate::scram::client::{self, Begun, Proven};
use crate::{bearer, plain, random_text};

/// Why a client's login failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoginError {
    /// The broker does not support SASL, or only in an unknown version.
    #[error("the broker does not serve {0}")]
    Unserved(&'static str),
    /// This client does not implement the mechanism.
    #[error("this client cannot log in by {0}")]
    Unsupported(SaslMechanism),
    /// The listener does not have the mechanism enabled.
    #[error("the listener does not have {mechanism} enabled, only {enabled}")]
    Mechanism {
        /// The requested mechanism.
        mechanism: SaslMechanism,
        /// The names of the enabled mechanisms.
        enabled: String,
    },
    /// The broker refuses the login.
    #[error("{}: {message}", .code.name())]
    Refused {
        /// Kafka's code.
        code: ErrorCode,
        /// The broker's message, or Kafka's default message for the code.
        message: String,
    },
    /// The mechanism's exchange failed.
    #[error(transparent)]
    Sasl(#[from] SaslError),
    /// The response cannot be decoded.
    #[error(transparent)]
    Garbled(#[from] ReadError),
    /// The request cannot be encoded.
    #[error(transparent)]
    Unwritable(#[from] WireError),
}

/// The next step after a response.
#[derive(Debug)]
pub enum Next {
    /// Send this frame, and pass its response to the pending login.
    Send(Vec<u8>, PendingLogin),
    /// The client is logged in.
    Done {
        /// When to re-authenticate on the same connection, if the session expires.
        renew_after: Option<Duration>,
    },
}

/// A login that is waiting for a response.
#[derive(Debug)]
pub struct PendingLogin {
    login: Login,
    is_token: bool,
    extensions: Vec<(String, String)>,
    random: [u8; 17],
    asked: Asked,
    state: State,
}

#[derive(Debug)]
enum State {
    /// Waiting for the broker to accept the mechanism.
    Handshake,
    /// Waiting for the broker to accept the password.
    Plain,
    /// Waiting for the broker to accept the token.
    Bearer,
    /// Waiting for the server's challenge.
    Begun(Begun),
    /// Waiting for the server's own proof.
    Proven(Proven),
}

impl PendingLogin {
    /// Starts a login on a connection that has already negotiated API versions. The random bytes must be new each time.
    ///
    /// # Errors
    /// If the broker does not support SASL.
    pub fn begin(
        login: &Login,
        exchange: &mut Exchange,
        random: [u8; 17],
    ) -> Result<(Vec<u8>, PendingLogin), LoginError> {
        // After a version 0 handshake, the mechanism's messages would be sent raw instead of in requests.
        let version = exchange.version::<SaslHandshakeRequest<'_>>(i16::MAX).filter(|version| 1 <= *version);
        let version = version.ok_or(LoginError::Unserved(SaslHandshakeRequest::NAME))?;
        let request = SaslHandshakeRequest { mechanism: login.mechanism.name().into() };
        let (frame, asked) = exchange.frame(&request, version)?;
        let (login, state) = (login.clone(), State::Handshake);
        Ok((frame, PendingLogin { login, is_token: false, extensions: Vec::new(), random, asked, state }))
    }

    /// Declares the SCRAM credentials to be those of a delegation token. Call this before the first response.
    #[must_use]
    pub fn with_token(self) -> PendingLogin {
        PendingLogin { is_token: true, ..self }
    }

    /// Adds extensions to the message of OAUTHBEARER. Call this before the first response.
    #[must_use]
    pub fn with_extensions(self, extensions: Vec<(String, String)>) -> PendingLogin {
        PendingLogin { extensions, ..self }
    }

    /// Handles the response to the last frame.
    ///
    /// # Errors
    /// If the login failed. The connection is then unusable.
    pub fn next(self, exchange: &mut Exchange, answer: &[u8]) -> Result<Next, LoginError> {
        let PendingLogin { login, is_token, extensions, random, asked, state } = self;
        let (message, state) = if let State::Handshake = state {
            check_handshake(&login, &asked.read(answer)?)?;
            match login.mechanism {
                SaslMechanism::Plain => (plain::message(&login), State::Plain),
                SaslMechanism::Scram(scram) => {
                    let begin = if is_token { client::begin_with_token } else { client::begin };
                    let (message, begun) = begin(scram, &login, &random_text(random));
                    (message, State::Begun(begun))
                }
                SaslMechanism::OAuthBearer => (bearer::message_with(&login.password, &extensions), State::Bearer),
                SaslMechanism::Gssapi => {
                    return Err(LoginError::Unsupported(login.mechanism));
                }
            }
        } else {
            let response: SaslAuthenticateResponse<'_> = asked.read(answer)?;
            check(response.error_code, response.error_message.as_deref())?;
            match state {
                State::Begun(begun) => {
                    let (message, proven) = begun.prove(&response.auth_bytes)?;
                    (message, State::Proven(proven))
                }
                // Apache Kafka rejects a token by sending a challenge.
                State::Bearer if !response.auth_bytes.is_empty() => {
                    return Err(SaslError::Refused(String::from_utf8_lossy(&response.auth_bytes).into_owned()).into());
                }
                last => {
                    if let State::Proven(proven) = last {
                        proven.verify(&response.auth_bytes)?;
                    }
                    return Ok(Next::Done { renew_after: renewal(response.session_lifetime_ms, random) });
                }
            }
        };
        let version = exchange.version::<SaslAuthenticateRequest<'_>>(i16::MAX);
        let version = version.ok_or(LoginError::Unserved(SaslAuthenticateRequest::NAME))?;
        let (frame, asked) = exchange.frame(&SaslAuthenticateRequest { auth_bytes: message.into() }, version)?;
        Ok(Next::Send(frame, PendingLogin { login, is_token, extensions, random, asked, state }))
    }
}

fn check_handshake(login: &Login, response: &SaslHandshakeResponse<'_>) -> Result<(), LoginError> {
    if ErrorCode::from_code(response.error_code) == ErrorCode::UnsupportedSaslMechanism {
        let enabled = response.mechanisms.iter().map(|name| name.into_owned()).collect::<Vec<_>>().join(", ");
        return Err(LoginError::Mechanism { mechanism: login.mechanism, enabled });
    }
    check(response.error_code, None)
}

fn check(code: i16, message: Option<&str>) -> Result<(), LoginError> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        code => Err(LoginError::Refused { code, message: message.unwrap_or(code.message()).to_owned() }),
    }
}

/// Returns when to renew a session: after 85 to 95 percent of its lifetime, so that clients do not all renew at once.
/// Kafka's clients do the same.
fn renewal(lifetime_ms: i64, random: [u8; 17]) -> Option<Duration> {
    let lifetime = u64::try_from(lifetime_ms).ok().filter(|ms| 0 < *ms).map(Duration::from_millis)?;
    Some(lifetime * (85 + u32::from(random[16]) % 11) / 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_is_renewed_shortly_before_its_end() {
        let after = |random| renewal(10_000, [random; 17]).unwrap().as_millis();
        assert_eq!((after(0), after(10), after(11)), (8500, 9500, 8500));
        assert_eq!((renewal(0, [0; 17]), renewal(-1, [0; 17])), (None, None));
    }
}
