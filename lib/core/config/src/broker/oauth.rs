//! How a listener validates OAuth 2 access tokens.
//!
//! Two notations lead to the same [`OAuthConfig`]: Kafka's keys `sasl.oauthbearer.*`, and Strimzi's options `oauth.*` in
//! `sasl.jaas.config`. Without either the node does not start. Kafka falls back to unsigned tokens; here they must be asked for.

use ottla_vocabulary::{Duration, SaslMechanism};

use super::keys::Keys;
use super::service::{HttpConfig, Options, SecretSource, ServiceUrl};
use crate::claims::{ClaimCheck, ClaimPath};
use crate::jaas::LoginModule;

/// The key that names the class which validates logins.
pub const HANDLER: &str = "sasl.server.callback.handler.class";
/// Kafka's class for OAUTHBEARER.
pub const KAFKA_HANDLER: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler";
/// Kafka's class for unsigned tokens.
pub const UNSECURED_HANDLER: &str =
    "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler";
/// Strimzi's class for OAUTHBEARER.
pub const STRIMZI_HANDLER: &str = "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler";
/// Strimzi's class for OAuth over PLAIN.
pub const PLAIN_HANDLER: &str = "io.strimzi.kafka.oauth.server.plain.JaasServerOauthOverPlainValidatorCallbackHandler";

/// The supported signature algorithms. `none` and those with a shared secret are absent on purpose.
pub const ALGORITHMS: [&str; 10] =
    ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"];

const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// The validation of access tokens for one mechanism of a listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OAuthConfig {
    /// How a token is proven to be genuine.
    pub method: Method,
    /// The conditions on a genuine token.
    pub rules: ClaimRules,
    /// How a client id and secret sent by PLAIN are exchanged for a token.
    pub exchange: Option<Exchange>,
    /// How the identity provider is called.
    pub http: HttpConfig,
}

/// How a token is proven to be genuine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Method {
    /// By its signature.
    Jwks(JwksConfig),
    /// By asking the provider (RFC 7662).
    Introspection(IntrospectionConfig),
    /// No signature is checked. Clients write their own tokens, as in Kafka's set-up for development.
    Unsigned(ScopeRule),
}

/// The scopes that an unsigned token must have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScopeRule {
    /// The claim that holds one scope, or a list of them.
    pub claim: String,
    /// The required scopes.
    pub required: Vec<String>,
}

/// The provider's signing keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JwksConfig {
    /// The address of the key set.
    pub url: ServiceUrl,
    /// The node's own token, if the key set is protected, as that of Kubernetes is.
    pub bearer: Option<SecretSource>,
    /// The interval between regular downloads.
    pub refresh: Duration,
    /// How long keys stay valid while downloads fail.
    pub expiry: Duration,
    /// The minimum time between downloads that are triggered by an unknown key.
    pub pause_min: Duration,
    /// The first and the longest pause after a failed download.
    pub backoff: (Duration, Duration),
    /// Whether to accept keys that are published for a use other than signing.
    pub ignores_use: bool,
    /// Whether the node refuses to start without the keys.
    pub fails_fast: bool,
    /// The allowed algorithms, a subset of [`ALGORITHMS`].
    pub algorithms: Vec<&'static str>,
}

/// The provider's introspection endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IntrospectionConfig {
    /// The address of the endpoint.
    pub url: ServiceUrl,
    /// The name of the form parameter for the token.
    pub parameter: String,
    /// The node's client id and secret.
    pub client: Option<(String, SecretSource)>,
    /// The node's own token, which takes precedence over its client id.
    pub bearer: Option<SecretSource>,
    /// The endpoint to ask if the response has no user name.
    pub user_info: Option<ServiceUrl>,
}

/// The conditions on a token's claims, and the source of the user name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimRules {
    /// The required issuer.
    pub issuer: Option<String>,
    /// A token must name one of these audiences; not checked if empty.
    pub audiences: Vec<String>,
    /// The required token type.
    pub token_type: Option<String>,
    /// A further condition.
    pub check: Option<ClaimCheck>,
    /// The claims that are tried for the user name, each with a prefix for the name.
    pub names: Vec<(ClaimPath, String)>,
    /// The tolerated difference between the provider's clock and the node's.
    pub clock_skew: Duration,
}

/// The provider's token endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exchange {
    /// The address of the endpoint.
    pub url: ServiceUrl,
    /// The form parameters: grant type, scope and audience.
    pub form: Vec<(&'static str, String)>,
}

impl OAuthConfig {
    /// Returns whether both call the same provider in the same way. Their conditions on claims may differ.
    pub(super) fn has_provider_of(&self, other: &OAuthConfig) -> bool {
        self.method == other.method && self.exchange == other.exchange && self.http == other.http
    }
}

/// Any of these keys shows that tokens should come from a provider, even if its URL is empty or misspelled.
const PROVIDER_KEYS: [&str; 6] = [
    JWKS_URL,
    "sasl.oauthbearer.token.endpoint.url",
    "sasl.oauthbearer.expected.issuer",
    "sasl.oauthbearer.expected.audience",
    "sasl.oauthbearer.allow.unverified.issuer",
    "sasl.oauthbearer.allow.unverified.audience",
];

impl Keys<'_> {
    /// Reads how a mechanism validates tokens; `None` if it does not use tokens.
    pub(super) fn oauth(&mut self, mechanism: SaslMechanism, module: Option<&LoginModule>) -> Option<OAuthConfig> {
        let handler = self.of_mechanism(mechanism.name(), HANDLER).map(|(key, class)| (key.to_owned(), class.trim()));
        let mut options = options_of(module, "oauth.");
        let config = match (mechanism, handler) {
            (SaslMechanism::OAuthBearer, Some((_, UNSECURED_HANDLER))) => self.unsigned(module),
            (SaslMechanism::OAuthBearer, Some((_, KAFKA_HANDLER))) => self.by_kafka_keys(&mut options, module),
            (SaslMechanism::OAuthBearer, None) if options.is_empty() => {
                self.prefer_keys_of(SaslMechanism::OAuthBearer.name(), "sasl.oauthbearer.");
                // Many set-ups with a provider keep an option `unsecuredLogin…`, which Kafka's default login needs.
                let has_provider = PROVIDER_KEYS.iter().any(|key| self.values.is_set(key));
                match !has_provider && !options_of(module, "unsecured").is_empty() {
                    true => self.unsigned(module),
                    false => self.by_kafka_keys(&mut options, module),
                }
            }
            (SaslMechanism::OAuthBearer, None | Some((_, STRIMZI_HANDLER)))
            | (SaslMechanism::Plain, Some((_, PLAIN_HANDLER))) => by_strimzi_options(&mut options, mechanism),
            (_, Some((key, KAFKA_HANDLER | UNSECURED_HANDLER | STRIMZI_HANDLER | PLAIN_HANDLER))) => {
                self.refuse(&key, &format!("names a class for another mechanism than {mechanism}"));
                return None;
            }
            _ => return None,
        };
        self.report(mechanism, options);
        Some(config)
    }

    fn report(&mut self, mechanism: SaslMechanism, options: Options) {
        let key = self.jaas_key(mechanism);
        for remark in options.finish() {
            let text = format!("option {} {}", remark.option, remark.text);
            if remark.is_error { self.refuse(&key, &text) } else { self.warn(&key, text) }
        }
    }

    fn by_kafka_keys(&mut self, options: &mut Options, module: Option<&LoginModule>) -> OAuthConfig {
        self.prefer_keys_of(SaslMechanism::OAuthBearer.name(), "sasl.oauthbearer.");
        let url = match self.shown(JWKS_URL).as_str() {
            "" => Err(format!(
                "is not set, and listener {} has OAUTHBEARER enabled; set it to the URL of the identity provider's keys. \
                 To accept unsigned tokens from anyone instead, as Kafka does, add unsecuredLoginStringClaim_sub=\"admin\" to \
                 the mechanism's sasl.jaas.config, and set no key for a provider",
                self.listener
            )),
            url => ServiceUrl::parse(&self.name(JWKS_URL), url),
        };
        let url = url.map_err(|why| self.refuse(JWKS_URL, &why)).unwrap_or_default();
        if let Some(warning) = url.warning() {
            self.warn(JWKS_URL, warning);
        }
        let issuer = Some(self.shown("sasl.oauthbearer.expected.issuer")).filter(|issuer| !issuer.is_empty());
        let audiences = self.values.list("sasl.oauthbearer.expected.audience");
        for (claim, is_set) in [("issuer", issuer.is_some()), ("audience", !audiences.is_empty())] {
            let waiver = format!("sasl.oauthbearer.allow.unverified.{claim}");
            if !is_set && !self.values.boolean(&waiver) && !url.url.is_empty() {
                let why = format!("is not set; set it to the {claim} of your tokens, or accept any with {waiver}=true");
                self.refuse(&format!("sasl.oauthbearer.expected.{claim}"), &why);
            }
        }
        let millis = |key: &str| self.values.millis(&format!("sasl.oauthbearer.jwks.endpoint.{key}.ms"));
        let jwks = JwksConfig {
            url,
            bearer: None,
            refresh: millis("refresh"),
            expiry: Duration::MAX,
            pause_min: Duration::from_secs(1),
            backoff: (millis("retry.backoff"), millis("retry.backoff.max")),
            ignores_use: false,
            fails_fast: options.flag("fail.fast", true),
            algorithms: algorithms(options),
        };
        let names = vec![(ClaimPath::named(&self.shown("sasl.oauthbearer.sub.claim.name")), String::new())];
        let clock_skew = self.values.seconds("sasl.oauthbearer.clock.skew.seconds");
        let rules = ClaimRules { issuer, audiences, token_type: None, check: None, names, clock_skew };
        OAuthConfig { method: Method::Jwks(jwks), rules, exchange: None, http: self.kafka_http(module) }
    }

    /// Reads the options of Kafka's validator of unsigned tokens.
    fn unsigned(&mut self, module: Option<&LoginModule>) -> OAuthConfig {
        let mut options = options_of(module, "unsecuredValidator");
        let name = options.text("PrincipalClaimName").unwrap_or_else(|| "sub".to_owned());
        let claim = options.text("ScopeClaimName").unwrap_or_else(|| "scope".to_owned());
        let required =
            options.text("RequiredScope").unwrap_or_default().split_whitespace().map(str::to_owned).collect();
        let clock_skew = Duration::from_millis(options.number("AllowableClockSkewMs", 0, 0).into());
        self.report(SaslMechanism::OAuthBearer, options);
        let (key, listener) = (self.jaas_key(SaslMechanism::OAuthBearer), self.listener);
        let danger = "ANYONE CAN LOG IN AS ANY USER, including super users. Use this only for development";
        self.warn(&key, format!("listener {listener} accepts unsigned tokens, so {danger}"));
        for key in [JWKS_URL, "sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.expected.audience"] {
            if self.values.is_set(key) {
                self.warn(key, format!("has no effect on the unsigned tokens of listener {listener}"));
            }
        }
        let names = vec![(ClaimPath::named(&name), String::new())];
        let rules =
            ClaimRules { issuer: None, audiences: Vec::new(), token_type: None, check: None, names, clock_skew };
        let method = Method::Unsigned(ScopeRule { claim, required });
        OAuthConfig { method, rules, exchange: None, http: HttpConfig::default() }
    }

    /// Reads the truststore, which Kafka takes from options of the login module.
    fn kafka_http(&mut self, module: Option<&LoginModule>) -> HttpConfig {
        let mut options = options_of(module, "ssl.");
        let truststore = options.truststore("truststore", "location");
        self.report(SaslMechanism::OAuthBearer, options);
        HttpConfig { truststore, ..HttpConfig::default() }
    }
}

pub(super) fn options_of(module: Option<&LoginModule>, prefix: &'static str) -> Options {
    let given = module.into_iter().flat_map(|module| &module.options);
    Options::new(prefix, given.map(|(name, value)| (name.as_str(), value.reveal())))
}

fn by_strimzi_options(options: &mut Options, mechanism: SaslMechanism) -> OAuthConfig {
    let client_id = options.text("client.id");
    let (method, token_type) = match (options.url("jwks.endpoint.uri"), options.url("introspection.endpoint.uri")) {
        (None, Some(url)) => introspection(options, url, client_id.clone()),
        (url, other) => {
            if url.is_none() || other.is_some() {
                options.refuse("jwks.endpoint.uri", "or oauth.introspection.endpoint.uri must be set, and not both");
            }
            jwks(options, url.unwrap_or_default())
        }
    };
    let issuer = options.text("valid.issuer.uri");
    if options.flag("check.issuer", true) && issuer.is_none() {
        options.refuse("valid.issuer.uri", "must be set, unless oauth.check.issuer is false");
    }
    let checks_audience = options.flag("check.audience", false);
    if checks_audience && client_id.is_none() {
        options.refuse("client.id", "must be set to the expected audience, because oauth.check.audience is true");
    }
    let audiences = client_id.into_iter().filter(|_| checks_audience).collect();
    let check = options.parsed("custom.claim.check", |text| ClaimCheck::parse(text).map_err(|why| invalid(text, &why)));
    let rules = ClaimRules { issuer, audiences, token_type, check, names: names(options), clock_skew: Duration::ZERO };
    options.without_effect(&["groups.claim", "groups.claim.delimiter"], "no built-in authorizer uses groups");
    options.without_effect(&["config.id"], "metrics are labeled by listener");
    let exchange = if mechanism == SaslMechanism::Plain { exchange(options) } else { None };
    let for_exchange = ["token.endpoint.uri", "client.credentials.grant.type", "scope", "audience"];
    options.without_effect(&for_exchange, "only PLAIN with oauth.token.endpoint.uri requests tokens");
    OAuthConfig { method, rules, exchange, http: options.http() }
}

/// Returns the method, and the required type of tokens.
fn jwks(options: &mut Options, url: ServiceUrl) -> (Method, Option<String>) {
    let refresh = options.seconds("jwks.refresh.seconds", 1, 300);
    let expiry = options.seconds("jwks.expiry.seconds", 1, (refresh.as_secs() as u32).saturating_add(60).max(360));
    if expiry <= refresh {
        let (expiry, refresh) = (expiry.as_secs(), refresh.as_secs());
        let why = format!("must be greater than oauth.jwks.refresh.seconds (got {expiry} and {refresh})");
        options.refuse("jwks.expiry.seconds", why);
    }
    if !options.flag("access.token.is.jwt", true) {
        options.refuse("access.token.is.jwt", "is false, and such tokens need oauth.introspection.endpoint.uri");
    }
    let unused = ["client.secret", "client.secret.location", "userinfo.endpoint.uri", "valid.token.type"];
    options.without_effect(&unused, "it is only used with oauth.introspection.endpoint.uri");
    let config = JwksConfig {
        url,
        bearer: options.secret("server.bearer.token"),
        refresh,
        expiry,
        pause_min: options.seconds("jwks.refresh.min.pause.seconds", 0, 1),
        backoff: (Duration::from_secs(1), Duration::from_secs(30)),
        ignores_use: options.flag("jwks.ignore.key.use", false),
        fails_fast: options.flag("fail.fast", true),
        algorithms: algorithms(options),
    };
    (Method::Jwks(config), options.flag("check.access.token.type", true).then(|| "Bearer".to_owned()))
}

/// Returns the method, and the required type of tokens.
fn introspection(options: &mut Options, url: ServiceUrl, client_id: Option<String>) -> (Method, Option<String>) {
    let secret = options.secret("client.secret");
    if secret.is_some() && client_id.is_none() {
        options.refuse("client.id", "must be set together with the client's secret");
    }
    let unused = [
        "access.token.is.jwt",
        "allowed.algorithms",
        "check.access.token.type",
        "fail.fast",
        "jwks.expiry.seconds",
        "jwks.ignore.key.use",
        "jwks.refresh.min.pause.seconds",
        "jwks.refresh.seconds",
    ];
    options.without_effect(&unused, "it is only used with oauth.jwks.endpoint.uri");
    let config = IntrospectionConfig {
        url,
        parameter: options.text("introspection.token.param.name").unwrap_or_else(|| "token".to_owned()),
        client: client_id.zip(secret),
        bearer: options.secret("server.bearer.token"),
        user_info: options.url("userinfo.endpoint.uri"),
    };
    (Method::Introspection(config), options.text("valid.token.type"))
}

fn names(options: &mut Options) -> Vec<(ClaimPath, String)> {
    let mut read = |name: &str| {
        let claim =
            options.parsed(&format!("{name}.claim"), |text| ClaimPath::parse(text).map_err(|why| invalid(text, &why)));
        let prefix = options.text(&format!("{name}.prefix"));
        if prefix.is_some() && claim.is_none() {
            options.refuse(&format!("{name}.prefix"), format!("needs oauth.{name}.claim"));
        }
        Some((claim?, prefix.unwrap_or_default()))
    };
    let first = read("username").unwrap_or_else(|| (ClaimPath::named("sub"), String::new()));
    [first].into_iter().chain(read("fallback.username")).collect()
}

fn exchange(options: &mut Options) -> Option<Exchange> {
    let url = options.url("token.endpoint.uri")?;
    let grant = options.text("client.credentials.grant.type").unwrap_or_else(|| "client_credentials".to_owned());
    let more = ["scope", "audience"].into_iter().filter_map(|name| Some((name, options.text(name)?)));
    Some(Exchange { url, form: [("grant_type", grant)].into_iter().chain(more).collect() })
}

fn algorithms(options: &mut Options) -> Vec<&'static str> {
    let find = |name: &str| {
        let known = ALGORITHMS.into_iter().find(|known| *known == name.trim());
        known.ok_or_else(|| format!("may only list {} (got {name:?})", ALGORITHMS.join(", ")))
    };
    options
        .parsed("allowed.algorithms", |text| text.split(',').map(find).collect())
        .unwrap_or_else(|| ALGORITHMS.into())
}

fn invalid(query: &str, why: &str) -> String {
    format!("is not a supported query: {why} (got {query:?})")
}
