//! Logs a person in at an OpenID Connect provider: the authorization code flow with PKCE (RFC 7636).
//!
//! The state, the nonce and the code verifier of one attempt are all derived from one secret, which the caller keeps in
//! the person's browser. So an attempt that is never finished costs no memory here.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::{digest, hmac};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ottla_config::broker::oauth::{ALGORITHMS, ClaimRules, JwksConfig};
use ottla_config::broker::service::{HttpConfig, ServiceUrl};
use ottla_http_client::service::{Call, Connector, Http, form};
use ottla_vocabulary::{Secret, Timestamp};
use serde_json::Value;
use tokio::sync::OnceCell;
use tokio::task::JoinSet;

use crate::keys::SigningKeys;
use crate::{Rejection, basic, claims};

/// The lifetime that is assumed if the provider does not state that of an access token. It is Keycloak's default.
const LIFETIME_ASSUMED: Duration = Duration::from_secs(5 * 60);
/// Keeps an absurd lifetime from overflowing a deadline.
const LIFETIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// An application that is registered with a provider.
#[derive(Clone, Debug)]
pub struct CodeFlowConfig {
    /// The provider's issuer, below which it publishes its endpoints.
    pub issuer: ServiceUrl,
    /// The application's id.
    pub client_id: String,
    /// The application's secret, unless it is a public client.
    pub client_secret: Option<Secret>,
    /// The scopes, separated by spaces.
    pub scopes: String,
    /// The rules for ID tokens.
    pub rules: ClaimRules,
    /// How the provider is called.
    pub http: HttpConfig,
}

/// The client of one provider.
pub struct CodeFlow {
    config: CodeFlowConfig,
    connector: Connector,
    http: Http,
    /// Filled at the first login, so that the application starts while its provider is down.
    endpoints: OnceCell<Endpoints>,
}

/// The tokens with which an application acts for a person.
#[derive(Clone, Debug)]
pub struct Tokens {
    /// The access token.
    pub access: Secret,
    /// How long the access token is valid.
    pub lifetime: Duration,
    /// The refresh token, if the provider has issued one.
    pub refresh: Option<Secret>,
}

struct Endpoints {
    authorization: String,
    token: ServiceUrl,
    keys: Arc<SigningKeys>,
    /// The task that downloads the keys.
    _tasks: JoinSet<()>,
}

impl CodeFlow {
    /// Creates the client, without calling the provider.
    ///
    /// # Errors
    /// If the trust store cannot be used.
    pub fn new(config: CodeFlowConfig) -> Result<CodeFlow> {
        let connector = Connector::default();
        Ok(CodeFlow { http: connector.client(&config.http)?, config, connector, endpoints: OnceCell::new() })
    }

    /// Returns the address of the provider's login page, which sends the browser on to `redirect`.
    ///
    /// # Errors
    /// If the provider's endpoints cannot be discovered.
    pub async fn begin(&self, attempt: &Secret, redirect: &str) -> Result<String, Rejection> {
        let url = &self.endpoints().await?.authorization;
        let challenge = digest::digest(&digest::SHA256, derive(attempt, "verifier").as_bytes());
        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.config.client_id)
            .append_pair("redirect_uri", redirect)
            .append_pair("scope", &self.config.scopes)
            .append_pair("state", &derive(attempt, "state"))
            .append_pair("nonce", &derive(attempt, "nonce"))
            .append_pair("code_challenge", &BASE64_URL_SAFE_NO_PAD.encode(challenge))
            .append_pair("code_challenge_method", "S256")
            .finish();
        Ok(format!("{url}{}{query}", if url.contains('?') { '&' } else { '?' }))
    }

    /// Exchanges the code that the browser has brought back. Returns the user's name from the ID token.
    ///
    /// # Errors
    /// If the code belongs to another attempt, the provider rejects it, or the ID token is not valid.
    pub async fn finish(
        &self,
        attempt: &Secret,
        redirect: &str,
        (code, state): (&str, &str),
        now: Timestamp,
    ) -> Result<(String, Tokens), Rejection> {
        if verify_slices_are_equal(state.as_bytes(), derive(attempt, "state").as_bytes()).is_err() {
            return Err(Rejection::invalid("the provider's response belongs to another attempt"));
        }
        let verifier = derive(attempt, "verifier");
        let grant = [("code", code), ("redirect_uri", redirect), ("code_verifier", &verifier)];
        let (tokens, response) = self.request("authorization_code", &grant).await?;
        let no_id = || Rejection::invalid("the provider has sent no ID token; the scopes must include openid");
        let claims = self.endpoints().await?.keys.verify(response["id_token"].as_str().ok_or_else(no_id)?).await?;
        claims::check(&self.config.rules, &claims, &[], now)?;
        if claims["nonce"] != derive(attempt, "nonce") {
            return Err(Rejection::invalid("the ID token belongs to another attempt"));
        }
        if claims.get("azp").is_some_and(|party| *party != self.config.client_id) {
            return Err(Rejection::invalid("the ID token was issued to another application"));
        }
        let no_user = || Rejection::invalid("the ID token lacks the claim that holds the user name");
        let user = claims::user(&self.config.rules, &claims).ok_or_else(no_user)?;
        // Many providers let people type any address into their profile.
        let mut names = self.config.rules.names.iter();
        let is_email = names.any(|(claim, _)| claim.text(&serde_json::json!({"email": "address"})).is_some());
        let verified = &claims["email_verified"];
        let verified = verified.as_bool().or_else(|| verified.as_str()?.parse().ok());
        // Some never say whether they have verified it. The administrator's own check must then vouch for it.
        if is_email && !verified.unwrap_or(self.config.rules.check.is_some()) {
            return Err(Rejection::invalid("the provider has not verified the email address"));
        }
        Ok((user, tokens))
    }

    /// Exchanges a refresh token for new tokens.
    ///
    /// # Errors
    /// If the person's session at the provider has ended, or the provider cannot be reached.
    pub async fn refresh(&self, token: &Secret) -> Result<Tokens, Rejection> {
        let (tokens, _) = self.request("refresh_token", &[("refresh_token", token.reveal())]).await?;
        Ok(Tokens { refresh: tokens.refresh.or_else(|| Some(token.clone())), ..tokens })
    }

    async fn request(&self, kind: &str, grant: &[(&str, &str)]) -> Result<(Tokens, Value), Rejection> {
        let CodeFlowConfig { client_id, client_secret, .. } = &self.config;
        let mut fields = [&[("grant_type", kind)], grant].concat();
        if client_secret.is_none() {
            fields.push(("client_id", client_id));
        }
        // RFC 6749, section 2.3.1, has both parts encoded.
        let encode = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        let authorization = client_secret.as_ref().and_then(|own| basic(&encode(client_id), &encode(own.reveal())));
        let read = |response: Value| {
            let access = response["access_token"].as_str().context("the response has no access_token")?;
            let lifetime = response["expires_in"].as_u64().map_or(LIFETIME_ASSUMED, Duration::from_secs);
            let refresh = response["refresh_token"].as_str().map(Secret::new);
            Ok((Tokens { access: Secret::new(access), lifetime: lifetime.min(LIFETIME_MAX), refresh }, response))
        };
        // Status 401 means that the application's own secret is wrong, which is a failure and not a refusal.
        let call = Call { authorization, body: form(&fields), refusals: &[403] };
        Ok(self.http.call(&self.endpoints().await?.token, &call, read).await?)
    }

    async fn endpoints(&self) -> Result<&Endpoints, Rejection> {
        let discovering = self.endpoints.get_or_try_init(|| self.discover());
        Box::pin(discovering).await
    }

    async fn discover(&self) -> Result<Endpoints, Rejection> {
        let ServiceUrl { url: issuer, setting } = &self.config.issuer;
        let named = |url: String| ServiceUrl { url, setting: setting.clone() };
        let read = |document: Value| {
            ensure!(document["issuer"] == *issuer, "the provider calls itself {}", document["issuer"]);
            let url = |name: &str| {
                // A browser would run a javascript: address, and an http: one would expose the application's secret.
                let is_safe = |url: &&str| {
                    url.starts_with("https://") || (issuer.starts_with("http://") && url.starts_with("http://"))
                };
                let url = document[name].as_str().filter(is_safe);
                url.map(str::to_owned).with_context(|| format!("{name} is missing, or is not an https:// URL"))
            };
            Ok((url("authorization_endpoint")?, url("token_endpoint")?, url("jwks_uri")?))
        };
        let document = named(format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/')));
        let (authorization, token, keys) = self.http.call(&document, &Call::default(), read).await?;
        let jwks = JwksConfig {
            url: named(keys),
            bearer: None,
            refresh: Duration::from_secs(5 * 60),
            expiry: Duration::from_secs(60 * 60),
            pause_min: Duration::from_secs(1),
            backoff: (Duration::from_secs(1), Duration::from_secs(60)),
            ignores_use: false,
            fails_fast: false,
            algorithms: ALGORITHMS.into(),
        };
        let mut tasks = JoinSet::new();
        let starting = async { SigningKeys::start(&jwks, self.connector.client(&self.config.http)?, &mut tasks).await };
        let keys = starting.await.map_err(|error| Rejection::Unavailable(format!("{error:#}")))?;
        Ok(Endpoints { authorization, token: named(token), keys, _tasks: tasks })
    }
}

impl std::fmt::Debug for CodeFlow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CodeFlow").field("config", &self.config).finish_non_exhaustive()
    }
}

/// Returns 43 characters, from which neither the secret nor the value for another purpose can be computed.
fn derive(attempt: &Secret, purpose: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, attempt.reveal().as_bytes());
    BASE64_URL_SAFE_NO_PAD.encode(hmac::sign(&key, purpose.as_bytes()))
}
