//! How a Kafka client gets its access tokens, from the options of Strimzi's login handler or of Kafka's own.

use ottla_vocabulary::{Duration, Secret};

use super::oauth::options_of;
use super::service::{HttpConfig, Options, SecretSource, ServiceUrl};
use crate::Properties;
use crate::jaas::LoginModule;

/// The key that names the login handler.
pub const HANDLER: &str = "sasl.login.callback.handler.class";
const ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";
const CLIENT_ID: &str = "sasl.oauthbearer.client.credentials.client.id";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
const SCOPE: &str = "sasl.oauthbearer.scope";
/// The client properties that are read besides `sasl.jaas.config`.
pub const KEYS: [&str; 5] = [HANDLER, ENDPOINT, CLIENT_ID, CLIENT_SECRET, SCOPE];

/// The login handlers whose options are understood.
pub const HANDLERS: [&str; 2] = [STRIMZI_HANDLER, KAFKA_HANDLER];

const STRIMZI_HANDLER: &str = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";
const KAFKA_HANDLER: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler";
const JWT_ASSERTION: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";

/// The settings of a client that logs in by OAUTHBEARER.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OAuthClientConfig {
    /// The source of its tokens.
    pub grant: Grant,
    /// How the provider is called.
    pub http: HttpConfig,
    /// The longest time for which a token is used, whatever the provider says.
    pub lifetime_max: Option<Duration>,
    /// The extensions of the SASL message (KIP-342).
    pub extensions: Vec<(String, String)>,
    /// The options that have no effect or are unsafe.
    pub warnings: Vec<String>,
}

/// The source of access tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Grant {
    /// The token itself, or a file that something else keeps fresh.
    Given(SecretSource),
    /// A request to the provider's token endpoint.
    Requested {
        /// The endpoint.
        url: ServiceUrl,
        /// The client's id and secret, for HTTP's basic authentication.
        basic: Option<(String, SecretSource)>,
        /// The form's fields.
        form: Vec<(&'static str, SecretSource)>,
    },
}

impl OAuthClientConfig {
    /// Reads a client's properties and its login module.
    ///
    /// # Errors
    /// The key that cannot be used, and why. The message never quotes a secret.
    pub fn read(properties: &Properties, module: &LoginModule) -> Result<OAuthClientConfig, (&'static str, String)> {
        let value = |key: &str| properties.get(key).map(str::trim).filter(|value| !value.is_empty());
        let (mut config, options) = match value(HANDLER) {
            Some(STRIMZI_HANDLER) => by_strimzi_options(module),
            Some(KAFKA_HANDLER) => by_kafka_keys(value, module)?,
            other => {
                let got = other.unwrap_or("nothing");
                return Err((HANDLER, format!("must be {STRIMZI_HANDLER} or {KAFKA_HANDLER}; got {got}")));
            }
        };
        for remark in options.finish() {
            let text = format!("option {} {}", remark.option, remark.text);
            if remark.is_error {
                return Err(("sasl.jaas.config", text));
            }
            config.warnings.push(format!("sasl.jaas.config: {text}"));
        }
        Ok(config)
    }
}

fn by_strimzi_options(module: &LoginModule) -> (OAuthClientConfig, Options) {
    let mut options = options_of(Some(module), "oauth.");
    let grant = match options.secret("access.token") {
        Some(token) => {
            let of_requests =
                ["token.endpoint.uri", "client.id", "client.secret", "refresh.token", "scope", "audience"];
            options.without_effect(&of_requests, "an access token is given");
            Grant::Given(token)
        }
        None => request(&mut options),
    };
    let of_claims = ["username.claim", "username.prefix", "fallback.username.claim", "fallback.username.prefix"];
    options.without_effect(&of_claims, "the broker finds the user's name");
    options.without_effect(&["enable.metrics", "config.id"], "a client has no metrics about its provider");
    // Tokens are never parsed, so both kinds work.
    options.flag("access.token.is.jwt", true);
    let lifetime_max = Some(options.seconds("max.token.expiry.seconds", 60, 0)).filter(|limit| !limit.is_zero());
    let extensions = extensions(module, "oauth.", "sasl.extension.", &mut options);
    (OAuthClientConfig { grant, http: options.http(), lifetime_max, extensions, warnings: Vec::new() }, options)
}

/// Chooses the grant as Strimzi's handler does: a refresh token, a user's password, or the client's own credentials.
fn request(options: &mut Options) -> Grant {
    let url = options.url("token.endpoint.uri").unwrap_or_else(|| {
        options.refuse("token.endpoint.uri", "or oauth.access.token must be set");
        ServiceUrl::default()
    });
    let id = options.text("client.id").unwrap_or_else(|| {
        options.refuse("client.id", "must be set");
        String::new()
    });
    let (mut secret, assertion) = (options.secret("client.secret"), options.secret("client.assertion"));
    let assertion_type = options.text("client.assertion.type").unwrap_or_else(|| JWT_ASSERTION.to_owned());
    let own_grant = options.text("client.credentials.grant.type").unwrap_or_else(|| "client_credentials".to_owned());
    let user = (options.text("password.grant.username"), options.secret("password.grant.password"));
    let mut form = match (options.secret("refresh.token"), user) {
        (Some(token), _) => vec![("grant_type", text("refresh_token")), ("refresh_token", token)],
        (None, (Some(name), Some(password))) => {
            vec![("grant_type", text("password")), ("username", text(&name)), ("password", password)]
        }
        (None, (name, _)) => {
            if name.is_some() {
                options.refuse("password.grant.password", "must be set with oauth.password.grant.username");
            } else if secret.is_none() && assertion.is_none() {
                options.refuse("client.secret", "must be set, or a client assertion, a refresh token or a user");
            }
            vec![("grant_type", text(&own_grant))]
        }
    };
    if let Some(assertion) = assertion {
        form.extend([("client_assertion", assertion), ("client_assertion_type", text(&assertion_type))]);
        secret = None;
    }
    if secret.is_none() {
        form.push(("client_id", text(&id)));
    }
    for name in ["scope", "audience"] {
        form.extend(options.text(name).map(|value| (name, text(&value))));
    }
    Grant::Requested { url, basic: secret.map(|secret| (id, secret)), form }
}

fn by_kafka_keys<'a>(
    value: impl Fn(&str) -> Option<&'a str>,
    module: &LoginModule,
) -> Result<(OAuthClientConfig, Options), (&'static str, String)> {
    let mut options = options_of(Some(module), "");
    let url = value(ENDPOINT).ok_or((ENDPOINT, "must be the URL of the provider's token endpoint".to_owned()))?;
    let [id, secret, scope] = [(CLIENT_ID, "clientId"), (CLIENT_SECRET, "clientSecret"), (SCOPE, "scope")]
        .map(|(key, option)| value(key).map(str::to_owned).or(options.text(option)));
    let grant = match url.strip_prefix("file:") {
        Some(path) => Grant::Given(SecretSource::File(path.to_owned())),
        None => {
            let id = id.ok_or((CLIENT_ID, "must be set".to_owned()))?;
            let secret = secret.ok_or((CLIENT_SECRET, "must be set".to_owned()))?;
            let mut form = vec![("grant_type", text("client_credentials"))];
            form.extend(scope.map(|scope| ("scope", text(&scope))));
            let url = ServiceUrl::parse(ENDPOINT, url).map_err(|why| (ENDPOINT, why))?;
            Grant::Requested { url, basic: Some((id, text(&secret))), form }
        }
    };
    let http = HttpConfig { truststore: options.truststore("ssl.truststore", "location"), ..HttpConfig::default() };
    let extensions = extensions(module, "", "extension_", &mut options);
    Ok((OAuthClientConfig { grant, http, lifetime_max: None, extensions, warnings: Vec::new() }, options))
}

/// Reads the options whose names begin with the handler's prefix and then with `kind`.
fn extensions(module: &LoginModule, prefix: &str, kind: &str, options: &mut Options) -> Vec<(String, String)> {
    let names = module.options.keys().filter_map(|name| name.strip_prefix(prefix)?.strip_prefix(kind));
    let read = names.filter_map(|name| {
        let check = |value: &str| {
            let is_name = !name.is_empty() && name != "auth" && name.bytes().all(|byte| byte.is_ascii_alphabetic());
            let is_value = value.bytes().all(|byte| byte.is_ascii_graphic() || b" \t\r\n".contains(&byte));
            let rule = "must have a name of letters other than auth, and a value in printable ASCII";
            if is_name && is_value { Ok((name.to_owned(), value.to_owned())) } else { Err(rule.to_owned()) }
        };
        options.parsed(&format!("{kind}{name}"), check)
    });
    read.collect()
}

fn text(value: &str) -> SecretSource {
    SecretSource::Text(Secret::new(value))
}
