//! OAuth 2 for servers, for clients and for people.
//!
//! A [`Validator`] turns an access token into a user: it verifies the token by its signature (`keys`, [`jwt`]) or by
//! introspection, then checks its `claims`. [`client`] requests the tokens of a Kafka client, and [`code_flow`] logs a person
//! in. Deliberately not here: SASL's messages (`sasl`) and the settings (`config`).

mod claims;
pub mod client;
pub mod code_flow;
pub mod jwt;
mod keys;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ottla_config::broker::oauth::{ClaimRules, Exchange, IntrospectionConfig, Method, OAuthConfig};
use ottla_config::broker::service::HttpConfig;
use ottla_http_client::service::{Call, CallError, Connector, Http, bearer, form};
use ottla_vocabulary::{Secret, Timestamp};
use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::keys::SigningKeys;

/// Marks a PLAIN password as a token, as in Strimzi.
const TOKEN_PREFIX: &str = "$accessToken:";
/// A login may take ten seconds. A hanging provider must time out before that, so that the error names it.
const RESPONSE_MAX: Duration = Duration::from_secs(8);

/// The owner of a valid token.
#[derive(Clone, Debug)]
pub struct Identity {
    /// The user name.
    pub user: String,
    /// The time at which the session must end.
    pub expires: Timestamp,
    /// The token.
    pub token: Secret,
}

/// Why a login with a token fails. The texts are for the log and never contain the token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// The credentials are not valid.
    #[error("{0}")]
    Invalid(String),
    /// The credentials cannot be checked now.
    #[error("{0}")]
    Unavailable(String),
}

impl Rejection {
    pub(crate) fn invalid(why: impl Into<String>) -> Rejection {
        Rejection::Invalid(why.into())
    }
}

impl From<CallError> for Rejection {
    fn from(error: CallError) -> Rejection {
        match error {
            CallError::Refused(_) => Rejection::Invalid(error.to_string()),
            CallError::Failed(why) => Rejection::Unavailable(why),
        }
    }
}

/// Validates the tokens of one mechanism of a listener.
pub struct Validator {
    source: Source,
    rules: ClaimRules,
    exchange: Option<Exchange>,
    http: Http,
}

/// The source of trustworthy claims.
enum Source {
    Signature(Arc<SigningKeys>),
    Introspection(Box<IntrospectionConfig>),
    Unsigned(ottla_config::broker::oauth::ScopeRule),
}

impl Validator {
    /// Prepares a validator. The task that downloads its keys is added to `tasks`.
    ///
    /// # Errors
    /// If the trust store cannot be read, or keys that are required at startup cannot be downloaded.
    pub async fn start(config: &OAuthConfig, connector: &Connector, tasks: &mut JoinSet<()>) -> Result<Validator> {
        let source = match &config.method {
            Method::Jwks(jwks) => {
                Source::Signature(SigningKeys::start(jwks, connector.client(&config.http)?, tasks).await?)
            }
            Method::Introspection(introspection) => Source::Introspection(Box::new(introspection.clone())),
            Method::Unsigned(scopes) => Source::Unsigned(scopes.clone()),
        };
        let read_timeout = config.http.read_timeout.min(RESPONSE_MAX);
        let http = connector.client(&HttpConfig { read_timeout, ..config.http.clone() })?;
        Ok(Validator { source, rules: config.rules.clone(), exchange: config.exchange.clone(), http })
    }

    /// Validates a token. If the client names a user, that must be the token's owner.
    pub async fn by_token(&self, named: Option<&str>, token: &str, now: Timestamp) -> Result<Identity, Rejection> {
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Rejection::invalid("the token is empty or not printable ASCII"));
        }
        let (claims, type_claims, user_info) = match &self.source {
            Source::Signature(keys) => (keys.verify(token).await?, &["typ", "token_type"][..], None),
            Source::Introspection(config) => {
                (self.introspect(config, token).await?, &["token_type"][..], config.user_info.as_ref())
            }
            Source::Unsigned(scopes) => (jwt::unsigned_claims(token, scopes)?, &[][..], None),
        };
        let expires = claims::check(&self.rules, &claims, type_claims, now)?;
        let mut user = claims::user(&self.rules, &claims);
        if let (None, Some(url)) = (&user, user_info) {
            let call = Call { authorization: bearer(token), body: None, refusals: &[401, 403] };
            user = claims::user(&self.rules, &self.http.call(url, &call, Ok).await?);
        }
        let user = user.ok_or_else(|| Rejection::invalid("the token lacks the claim that holds the user name"))?;
        if named.is_some_and(|named| named != user) {
            return Err(Rejection::invalid(format!("the client names another user than the token's owner, {user}")));
        }
        Ok(Identity { user, expires, token: Secret::new(token) })
    }

    /// Validates PLAIN credentials: a user and a token, or a client id and a secret that are exchanged for a token.
    pub async fn by_password(&self, user: &str, password: &Secret, now: Timestamp) -> Result<Identity, Rejection> {
        let password = password.reveal();
        let exchange = match (password.strip_prefix(TOKEN_PREFIX), &self.exchange) {
            (None, Some(exchange)) => exchange,
            (token, _) => return self.by_token(Some(user), token.unwrap_or(password), now).await,
        };
        let call =
            Call { authorization: basic(user, password), body: form(&exchange.form), refusals: &[400, 401, 403, 431] };
        let read = |response: Value| {
            response["access_token"].as_str().map(Secret::new).context("the response has no access_token")
        };
        let began = Instant::now();
        let token = self.http.call(&exchange.url, &call, read).await?;
        self.by_token(None, token.reveal(), Timestamp(now.0 + began.elapsed().as_millis() as i64)).await
    }

    async fn introspect(&self, config: &IntrospectionConfig, token: &str) -> Result<Value, Rejection> {
        let authorization = match (&config.bearer, &config.client) {
            (Some(own), _) => bearer(&self.http.secret(&config.url, own).await?),
            (None, Some((id, secret))) => basic(id, &self.http.secret(&config.url, secret).await?),
            (None, None) => None,
        };
        let call = Call { authorization, body: form(&[(&config.parameter, token)]), refusals: &[400, 413] };
        let read =
            |claims: Value| Ok((claims["active"].as_bool().context("the response has no boolean `active`")?, claims));
        match self.http.call(&config.url, &call, read).await? {
            (true, claims) => Ok(claims),
            (false, _) => Err(Rejection::invalid("the identity provider says that the token is not active")),
        }
    }
}

fn basic(id: &str, secret: &str) -> Option<String> {
    Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{id}:{secret}"))))
}
