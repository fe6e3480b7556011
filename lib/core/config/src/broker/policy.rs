//! Authorization by a service outside the cluster: Open Policy Agent or Keycloak, under the class names and keys of the Kafka
//! plug-ins for them.

use ottla_vocabulary::Duration;

use super::service::{HttpConfig, Options, ServiceUrl};
use crate::error::{ConfigError, Warning, Warnings};
use crate::properties::Properties;

/// The class of the plug-in for Open Policy Agent.
pub const OPA: &str = "org.openpolicyagent.kafka.OpaAuthorizer";
/// The class of Strimzi's plug-in for Keycloak.
pub const KEYCLOAK: &str = "io.strimzi.kafka.oauth.server.authorizer.KeycloakAuthorizer";

const OPA_PREFIX: &str = "opa.authorizer.";
const KEYCLOAK_PREFIX: &str = "strimzi.authorization.";
/// How long a service's decision is used by default, so that a revoked right ends within 30 seconds.
const DECISION_SECONDS: u32 = 20;

/// The service that decides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PolicyConfig {
    /// Open Policy Agent.
    Opa(OpaConfig),
    /// Keycloak's authorization services.
    Keycloak(KeycloakConfig),
}

/// The settings for Open Policy Agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpaConfig {
    /// Where the policy is evaluated.
    pub engine: OpaEngine,
    /// Whether a request is allowed if the policy cannot be evaluated.
    pub allows_on_error: bool,
    /// The number of decisions that are cached.
    pub cache_max: u32,
    /// How long a decision is cached.
    pub cache_expiry: Duration,
    /// Whether a decision outlasts its expiry while the server is unavailable. False if the expiry is configured.
    pub outlasts_outage: bool,
}

/// Where a Rego policy is evaluated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpaEngine {
    /// By a server.
    Remote(ServiceUrl, HttpConfig),
    /// By the node itself.
    Embedded {
        /// The path of the policy.
        file: String,
        /// The deciding rule, such as `data.kafka.authz.allow`.
        rule: String,
    },
}

/// The settings for Keycloak.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeycloakConfig {
    /// The token endpoint, which also returns a token's permissions.
    pub url: ServiceUrl,
    /// The client that owns the permissions.
    pub client_id: String,
    /// The name by which permissions refer to this cluster.
    pub cluster_name: String,
    /// Whether ACLs decide on requests that Keycloak does not permit.
    pub delegates: bool,
    /// The interval at which cached permissions are refreshed; never if zero.
    pub refresh: Duration,
    /// The number of concurrent refreshes.
    pub refreshes_max: u32,
    /// How long unused permissions are cached.
    pub idle_max: Duration,
    /// The interval at which unused permissions are dropped.
    pub sweep: Duration,
    /// Whether a login uses permissions that are already cached for its token.
    pub reuses_grants: bool,
    /// How Keycloak is called.
    pub http: HttpConfig,
}

impl PolicyConfig {
    /// Returns whether the cluster's ACLs have any effect.
    pub fn uses_acls(&self) -> bool {
        matches!(self, PolicyConfig::Keycloak(keycloak) if keycloak.delegates)
    }
}

/// Returns whether a key belongs to one of the plug-ins.
pub fn is_known(name: &str) -> bool {
    name.starts_with(OPA_PREFIX) || name.starts_with(KEYCLOAK_PREFIX)
}

/// Reads the settings of an authorizer class; `None` if the class is not one of the plug-ins.
pub(super) fn read(
    class: &str,
    properties: &Properties,
    problems: &mut Vec<ConfigError>,
    warnings: &mut Warnings,
) -> Option<PolicyConfig> {
    type Reader = fn(&mut Options) -> PolicyConfig;
    let mut found = None;
    for (plugin, prefix, read) in [(OPA, OPA_PREFIX, opa as Reader), (KEYCLOAK, KEYCLOAK_PREFIX, keycloak)] {
        if plugin != class {
            let unused = properties.iter().filter(|(name, _)| name.starts_with(prefix));
            warnings.extend(
                unused.map(|(name, _)| Warning::new(name, format!("has no effect without the authorizer {plugin}"))),
            );
            continue;
        }
        let mut options = Options::new(prefix, properties.iter());
        found = Some(read(&mut options));
        for remark in options.finish() {
            if remark.is_error {
                problems.push(ConfigError::new(&remark.option, format!("{} {}", remark.option, remark.text)));
            } else {
                warnings.push(Warning::new(remark.option, remark.text));
            }
        }
    }
    found
}

fn opa(options: &mut Options) -> PolicyConfig {
    let url = options.text("url").unwrap_or_default();
    let engine = match url.strip_prefix("file://").map(|rest| rest.split_once('#').unwrap_or((rest, ""))) {
        Some((file, rule)) => {
            if rule.is_empty() {
                options.refuse("url", format!("must name the deciding rule, as in {url}#kafka/authz/allow"));
            }
            OpaEngine::Embedded { file: file.to_owned(), rule: format!("data.{}", rule.replace('/', ".")) }
        }
        None => {
            let http = HttpConfig { truststore: options.truststore("truststore", "path"), ..HttpConfig::default() };
            OpaEngine::Remote(options.check_url("url", &url), http)
        }
    };
    options.without_effect(&["cache.initial.capacity"], "the cache grows as needed");
    options.without_effect(&["metrics.enabled"], "calls to the service are always counted in the node's own metrics");
    PolicyConfig::Opa(OpaConfig {
        engine,
        allows_on_error: options.flag("allow.on.error", false),
        cache_max: options.number("cache.maximum.size", 0, 50_000),
        outlasts_outage: !options.has("cache.expire.after.seconds"),
        cache_expiry: options.seconds("cache.expire.after.seconds", 0, DECISION_SECONDS),
    })
}

fn keycloak(options: &mut Options) -> PolicyConfig {
    let url = options.text("token.endpoint.uri").unwrap_or_default();
    let url = options.check_url("token.endpoint.uri", &url);
    let client_id = options.text("client.id").unwrap_or_default();
    if client_id.is_empty() {
        options.refuse("client.id", "must be set to the Keycloak client that owns the permissions");
    }
    PolicyConfig::Keycloak(KeycloakConfig {
        url,
        client_id,
        cluster_name: options.text("kafka.cluster.name").unwrap_or_else(|| "kafka-cluster".to_owned()),
        delegates: options.flag("delegate.to.kafka.acl", false),
        refresh: options.seconds("grants.refresh.period.seconds", 0, DECISION_SECONDS),
        refreshes_max: options.number("grants.refresh.pool.size", 1, 5),
        idle_max: options.seconds("grants.max.idle.time.seconds", 1, 300),
        sweep: options.seconds("grants.gc.period.seconds", 1, 300),
        reuses_grants: options.flag("reuse.grants", true),
        http: options.http(),
    })
}
