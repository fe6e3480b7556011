//! SASL logins: SaslHandshake selects a mechanism, and SaslAuthenticate carries its messages. Before the login only
//! these two and ApiVersions are answered; any other request closes the connection.
//!
//! [`PendingLogin`] is the state of one login, which [`Apis::log_in`] advances frame by frame. The result is a
//! [`Session`], which the client can renew on the same connection (KIP-368). Neither the text nor the timing of a
//! refusal reveals which users exist. The shell enforces deadlines and delays refusals.

mod basis;
mod oauth;
mod state;
mod token;

use ottla_config::broker::sasl::MechanismConfig;
use ottla_metadata::image::Account;
use ottla_sasl::scram::server::{Challenged, First};
use ottla_sasl::{SaslError, plain, random_text};
use ottla_vocabulary::{Duration, Now, Offset, SaslMechanism, ScramMechanism};
use ottla_wire::{
    ApiKey, ErrorCode, Message, Reader, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};

pub use self::basis::Basis;
use self::state::{Attempt, Exchange, Identity, Progress, State};
pub use self::state::{PendingLogin, Session, Step, Unvalidated, Validated};
use crate::call::gssapi::Negotiated;
use crate::call::{Apis, Context, Encoded, Failure, Peer, Reply, receive};
use crate::handlers::api_versions;
use crate::handlers::delegation_tokens::login::ValidTokens;

/// The maximum number of ApiVersions requests before a login. A client repeats the request for each version that it has
/// to try.
const API_VERSIONS_REQUESTS_MAX: u32 = 8;

/// Why a message is refused: the text for the client, and the text for the log.
struct Refusal {
    for_client: String,
    why: String,
}

impl Apis {
    /// Advances a login by one frame. `random` must be fresh for each call.
    pub fn log_in(&self, now: Now, peer: &Peer, login: &mut PendingLogin, frame: &[u8], random: [u8; 17]) -> Step {
        let known = self.known();
        let view = known.view(self);
        let Some(sasl) = view.config.sasl.get(&peer.listener.name) else {
            return Step::Refused(None, "the listener no longer uses SASL".to_owned());
        };
        // The frames of a re-authentication are read under the much larger limit for requests.
        let (length, length_max) = (frame.len(), sasl.receive_bytes_max as usize);
        if length_max < length {
            let why =
                format!("sasl.server.max.receive.size allows {length_max} bytes in a login request (got {length})");
            return Step::Refused(None, why);
        }
        let attempt = Attempt {
            now: now.instant,
            listener: &peer.listener.name,
            sasl,
            credentials: &view.image.credentials,
            cluster_id: view.cluster_id,
            wall: now.wall,
            kerberos: self.hooks.kerberos.as_ref(),
            tokens: ValidTokens::at(now.wall, view),
            random,
        };
        if let State::Chosen(exchange) | State::Challenged(exchange, ..) | State::Negotiating(exchange, _) = login.state
            && exchange.is_bare
        {
            return attempt.bare(login, exchange, frame);
        }
        let (context, mut body) = match receive(now, peer, view, frame) {
            Ok(received) => received,
            Err(close) => return Step::Refused(None, close.to_string()),
        };
        let step = match (context.head.api, &mut login.state) {
            (ApiKey::ApiVersions, State::Begun { introductions }) if *introductions < API_VERSIONS_REQUESTS_MAX => {
                *introductions += 1;
                api_versions::handle(self, &context, &mut body.reader).map(|answer| Step::Next(answer.into()))
            }
            (ApiKey::SaslHandshake, State::Begun { .. }) => attempt.handshake(&context, login, &mut body.reader),
            (
                ApiKey::SaslAuthenticate,
                State::Chosen(exchange) | State::Challenged(exchange, ..) | State::Negotiating(exchange, _),
            ) => {
                let exchange = *exchange;
                attempt.authenticate(&context, login, exchange, &mut body.reader)
            }
            (ApiKey::SaslHandshake, _) => illegal_handshake(&context).map(|answer| out_of_turn(&context, answer)),
            (ApiKey::SaslAuthenticate, _) => {
                let answer = illegal_message(&context, "SaslAuthenticate request received before SaslHandshake");
                answer.map(|answer| out_of_turn(&context, answer))
            }
            (api, _) => Ok(Step::Refused(None, format!("the client asks for {} before it has logged in", api.name()))),
        };
        step.unwrap_or_else(|failure| Step::Refused(None, failure.close(context.head).to_string()))
    }
}

impl Attempt<'_> {
    fn handshake(
        &self,
        context: &Context<'_>,
        login: &mut PendingLogin,
        reader: &mut Reader<'_>,
    ) -> Result<Step, Failure> {
        let request = SaslHandshakeRequest::read(reader, context.version())?;
        let enabled: Vec<&str> = self.sasl.mechanisms.keys().map(|mechanism| mechanism.name()).collect();
        let chosen = SaslMechanism::named(&request.mechanism).filter(|one| self.sasl.mechanisms.contains_key(one));
        let code = if chosen.is_some() { ErrorCode::None } else { ErrorCode::UnsupportedSaslMechanism };
        let mechanisms = enabled.iter().map(|name| (*name).into()).collect();
        let answer = context.head.encode(&SaslHandshakeResponse { error_code: code.code(), mechanisms })?.into();
        let Some(mechanism) = chosen else {
            let (asked, enabled) = (&request.mechanism, enabled.join(", "));
            let why = format!("the client requested the mechanism {asked}, but the listener supports only {enabled}");
            return Ok(Step::Refused(Some(answer), why));
        };
        login.state = State::Chosen(Exchange { mechanism, is_bare: context.version() < 1 });
        Ok(Step::Next(answer))
    }

    fn authenticate(
        &self,
        context: &Context<'_>,
        login: &mut PendingLogin,
        exchange: Exchange,
        reader: &mut Reader<'_>,
    ) -> Result<Step, Failure> {
        let request = SaslAuthenticateRequest::read(reader, context.version())?;
        if let Some(step) = self.detour(login, exchange.mechanism, &request.auth_bytes) {
            return Ok(step);
        }
        let answer = |auth_bytes: Vec<u8>, session_lifetime_ms| {
            context.head.encode(&SaslAuthenticateResponse {
                error_code: ErrorCode::None.code(),
                error_message: None,
                auth_bytes: auth_bytes.into(),
                session_lifetime_ms,
            })
        };
        match self.advance(login, exchange, &request.auth_bytes) {
            Ok((message, None)) => Ok(Step::Next(answer(message, 0)?.into())),
            Ok((message, Some(session))) => {
                let lifetime = session.ends.map_or(Duration::ZERO, |ends| ends.since(self.now));
                let lifetime_ms = i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX);
                Ok(Step::Done(answer(message, lifetime_ms)?.into(), session))
            }
            Err(Refusal { for_client, why }) => {
                let answer = context.head.encode(&SaslAuthenticateResponse {
                    error_code: ErrorCode::SaslAuthenticationFailed.code(),
                    error_message: Some(for_client.into()),
                    ..SaslAuthenticateResponse::default()
                });
                Ok(Step::Refused(Some(answer?.into()), why))
            }
        }
    }

    /// Handles a message that has no request header. A refusal gets no response in this mode.
    fn bare(&self, login: &mut PendingLogin, exchange: Exchange, frame: &[u8]) -> Step {
        if let Some(step) = self.detour(login, exchange.mechanism, frame) {
            return step;
        }
        let answer = |message: Vec<u8>| {
            let mut bytes = (message.len() as u32).to_be_bytes().to_vec();
            bytes.extend(message);
            Reply { bytes, ..Reply::default() }
        };
        match self.advance(login, exchange, frame) {
            Ok((message, None)) => Step::Next(answer(message)),
            // GSSAPI ends with the client's message; the server sends nothing after it, not even an empty message.
            Ok((_, Some(session))) if exchange.mechanism == SaslMechanism::Gssapi => {
                Step::Done(Reply::default(), session)
            }
            Ok((message, Some(session))) => Step::Done(answer(message), session),
            Err(Refusal { why, .. }) => Step::Refused(None, why),
        }
    }

    /// Passes a message to the mechanism. Returns the mechanism's response, and the session once the client is logged
    /// in.
    fn advance(
        &self,
        login: &mut PendingLogin,
        exchange: Exchange,
        message: &[u8],
    ) -> Result<(Vec<u8>, Option<Session>), Refusal> {
        let (mechanism, renewed) = (exchange.mechanism, login.renews.as_ref());
        let Some(enabled) = self.sasl.mechanisms.get(&mechanism) else {
            let why = format!("the mechanism {mechanism} was disabled during the login");
            return Err(Refusal { for_client: why.clone(), why });
        };
        if let Some(before) = renewed.filter(|before| before.mechanism != mechanism) {
            let why = format!(
                "SASL mechanism '{mechanism}' requested by client is not supported for re-authentication of mechanism '{}'",
                before.mechanism
            );
            return Err(Refusal { for_client: why.clone(), why });
        }
        let progress = match (std::mem::take(&mut login.state), mechanism) {
            (State::Challenged(_, user, basis, challenged), _) => {
                self.verify(&user, *basis, challenged, message).map_err(|error| (Some(user), error))
            }
            (_, SaslMechanism::Scram(scram)) => self.challenge(exchange, scram, message),
            (_, SaslMechanism::Plain) if enabled.oauth.is_none() => self.check_password(enabled, message),
            (state, SaslMechanism::Gssapi) => {
                self.negotiate(state, exchange, enabled, message).map_err(|why| (None, SaslError::Kerberos(why)))
            }
            (_, SaslMechanism::Plain | SaslMechanism::OAuthBearer) => {
                self.conclude(login.validated.take(), mechanism, message)
            }
        };
        match progress.map_err(|(user, error)| refuse(mechanism, renewed.is_some(), user, &error))? {
            Progress::Challenge(challenge, state) => {
                login.state = state;
                Ok((challenge, None))
            }
            Progress::Done(answer, Identity { principal, lifetime, basis, access_token }) => {
                let is_token = |basis: Option<&Basis>| matches!(basis, Some(Basis::DelegationToken(_)));
                if renewed.is_some_and(|before| is_token(before.basis()) != is_token(basis.as_ref())) {
                    let why =
                        "Cannot switch between a password and a delegation token during re-authentication".to_owned();
                    return Err(Refusal { for_client: why.clone(), why });
                }
                if let Some(before) = renewed.filter(|before| before.principal != principal) {
                    let (from, to) = (before.principal.name(), principal.name());
                    let why = format!("Cannot change principals during re-authentication from User.{from}: User.{to}");
                    return Err(Refusal { for_client: why.clone(), why });
                }
                let ends = enabled.session_max.into_iter().chain(lifetime).min().map(|lifetime| self.now + lifetime);
                let basis = basis.map(Box::new);
                Ok((answer, Some(Session { principal, mechanism, began: self.now, ends, basis, access_token })))
            }
        }
    }

    fn challenge(
        &self,
        exchange: Exchange,
        mechanism: ScramMechanism,
        message: &[u8],
    ) -> Result<Progress, (Option<String>, SaslError)> {
        let first = First::read(message).map_err(|error| (None, error))?;
        let user = first.user().to_owned();
        let (credential, basis) = if first.uses_token() {
            let credential = self.tokens.credential(mechanism, &user).map_err(|error| (Some(user.clone()), error))?;
            (credential, Basis::DelegationToken(user.clone()))
        } else {
            // The defaults are those of a decoy, with which no login succeeds.
            let account = Account::new(&user, mechanism);
            let created_at = self.credentials.created_at(&account).unwrap_or(Offset::ZERO);
            let password = self.credentials.stamp(&account).unwrap_or_default();
            let credential = self.credentials.challenge(&account, mechanism, self.cluster_id);
            (credential, Basis::Scram { account, created_at, password })
        };
        let (challenge, challenged) = first.challenge(mechanism, &credential, &random_text(self.random));
        Ok(Progress::Challenge(challenge, State::Challenged(exchange, user, Box::new(basis), challenged)))
    }

    /// Handles a GSSAPI message.
    fn negotiate(
        &self,
        state: State,
        exchange: Exchange,
        enabled: &MechanismConfig,
        message: &[u8],
    ) -> Result<Progress, String> {
        let mut negotiation = match state {
            State::Negotiating(_, negotiation) => negotiation,
            _ => self.kerberos.begin(enabled.kerberos.as_ref().ok_or("the listener has no keytab")?)?,
        };
        let [random @ .., _] = self.random;
        Ok(match negotiation.step(message, self.wall, random)? {
            Negotiated::Challenge(challenge) => {
                Progress::Challenge(challenge, State::Negotiating(exchange, negotiation))
            }
            Negotiated::User(user) => Progress::Done(Vec::new(), Identity::user(&user)),
        })
    }

    /// Verifies the client's final SCRAM message.
    fn verify(
        &self,
        user: &String,
        basis: Basis,
        challenged: Challenged,
        message: &[u8],
    ) -> Result<Progress, SaslError> {
        let uses_token = challenged.uses_token();
        let signature = challenged.verify(message)?;
        let mut identity = Identity { basis: Some(basis), ..Identity::user(user) };
        if uses_token {
            let (token, lifetime) = self.tokens.get(user).ok_or(SaslError::WrongCredentials)?;
            (identity.principal, identity.lifetime) = (token.owner.clone(), Some(lifetime));
        }
        Ok(Progress::Done(signature, identity))
    }

    fn check_password(
        &self,
        enabled: &MechanismConfig,
        message: &[u8],
    ) -> Result<Progress, (Option<String>, SaslError)> {
        let claim = plain::Claim::read(message).map_err(|error| (None, error))?;
        if let Err(error) = claim.verify(enabled.passwords.get(&claim.user)) {
            return Err((Some(claim.user), error));
        }
        let basis = Some(Basis::Plain { listener: self.listener.to_owned(), user: claim.user.clone() });
        Ok(Progress::Done(Vec::new(), Identity { basis, ..Identity::user(&claim.user) }))
    }
}

/// Builds the refusal of a login. The client gets Kafka's message, which is the same for an unknown user and a wrong
/// password.
fn refuse(mechanism: SaslMechanism, is_renewal: bool, user: Option<String>, error: &SaslError) -> Refusal {
    let for_client = match (error, mechanism) {
        (SaslError::OtherIdentity, _) => {
            "Authentication failed: Client requested an authorization id that is different from username".to_owned()
        }
        (SaslError::Token(_), SaslMechanism::OAuthBearer) => r#"{"status":"invalid_token"}"#.to_owned(),
        (_, SaslMechanism::Plain) => "Authentication failed: Invalid username or password".to_owned(),
        _ => {
            let phase = if is_renewal { "re-authentication" } else { "authentication" };
            format!("Authentication failed during {phase} due to invalid credentials with SASL mechanism {mechanism}")
        }
    };
    let user = user.map(|user| format!(" as {user}")).unwrap_or_default();
    Refusal { for_client, why: format!("the login{user} by {mechanism} failed: {error}") }
}

fn out_of_turn(context: &Context<'_>, answer: Encoded) -> Step {
    Step::Refused(Some(answer.into()), format!("the client sent {} out of order", context.head.api.name()))
}

fn illegal_handshake(context: &Context<'_>) -> Result<Encoded, Failure> {
    let error_code = ErrorCode::IllegalSaslState.code();
    context.head.encode(&SaslHandshakeResponse { error_code, ..SaslHandshakeResponse::default() })
}

fn illegal_message(context: &Context<'_>, why: &'static str) -> Result<Encoded, Failure> {
    context.head.encode(&SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.code(),
        error_message: Some(why.into()),
        ..SaslAuthenticateResponse::default()
    })
}

/// Answers a SaslHandshake from a client that needs no login, or that is logged in and cannot renew its session now.
pub(crate) fn refuse_handshake(context: &Context<'_>, _: &SaslHandshakeRequest<'_>) -> Result<Encoded, Failure> {
    illegal_handshake(context)
}

/// Answers a SaslAuthenticate from a client that needs no login or is already logged in.
pub(crate) fn refuse_authenticate(context: &Context<'_>, _: &SaslAuthenticateRequest<'_>) -> Result<Encoded, Failure> {
    illegal_message(context, "SaslAuthenticate request received after successful authentication")
}
