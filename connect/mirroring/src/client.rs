//! The settings of Java's Kafka clients: which keys apply to which client of a connector, and which of them the native
//! mirror honors.

use ottla_config::broker::oauth_client::{self, Grant, HANDLER, OAuthClientConfig};
use ottla_config::broker::service::SecretSource;
use ottla_config::jaas::LoginModule;
use ottla_vocabulary::Secret;

use crate::settings::{Config, SettingError, list};

/// The reason for a key that has no effect in Java either, such as a misspelled one.
pub const UNKNOWN: &str = "the mirror does not know this setting";
/// The reason for a key that only Java honors.
pub const JAVA_ONLY: &str = "the native mirror does not have this setting";
/// The reason for a key of another client library. Java would ignore it, and connect elsewhere or with less security.
pub const OTHER_CLIENT: &str = "is a key of librdkafka or rpk, but a mirror takes only the keys of Java's clients";
/// The reason for a handler class that only Java can run.
pub const FOREIGN_HANDLER: &str = "the native mirror has only the handlers of Kafka, Strimzi and Amazon MSK";

const JAAS: &str = "sasl.jaas.config";
const CLIENT_HANDLER: &str = "sasl.client.callback.handler.class";
const IAM: &str = "AWS_MSK_IAM";
const IAM_HANDLERS: [&str; 2] = [
    "software.amazon.msk.auth.iam.IAMClientCallbackHandler",
    "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler",
];
/// The options of an IAM login that do not choose an identity. Only the region has an effect.
const IAM_OPTIONS: [&str; 4] = ["awsRegion", "awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs"];

/// Keys that are honored with any valid value.
const HONORED: [&str; 15] = [
    "bootstrap.servers",
    "client.id",
    "client.rack",
    "request.timeout.ms",
    "security.protocol",
    "sasl.jaas.config",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.key.location",
    "ssl.key.password",
    "ssl.keystore.password",
    "ssl.truststore.password",
];

/// Keys that only tune Java's clients. The native mirror has bounded buffers of its own, retries until it is stopped,
/// joins no consumer group, and always writes idempotently to all in-sync replicas.
const TUNING: [&str; 39] = [
    "acks",
    "auto.commit.interval.ms",
    "batch.size",
    "buffer.memory",
    "check.crcs",
    "client.dns.lookup",
    "connections.max.idle.ms",
    "default.api.timeout.ms",
    "delivery.timeout.ms",
    "enable.auto.commit",
    "enable.idempotence",
    "enable.metrics.push",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "heartbeat.interval.ms",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "max.poll.records",
    "max.request.size",
    "metadata.max.age.ms",
    "metadata.max.idle.ms",
    "metrics.num.samples",
    "metrics.recording.level",
    "metrics.sample.window.ms",
    "partition.assignment.strategy",
    "receive.buffer.bytes",
    "reconnect.backoff.max.ms",
    "reconnect.backoff.ms",
    "retries",
    "retry.backoff.max.ms",
    "retry.backoff.ms",
    "send.buffer.bytes",
    "session.timeout.ms",
    "socket.connection.setup.timeout.max.ms",
    "socket.connection.setup.timeout.ms",
];

/// The prefixes of the remaining keys that Java's clients, connectors or workers honor.
const OF_JAVA: &[&str] = &[
    "access.control.allow.",
    "allow.auto.create.topics",
    "bootstrap.controllers",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.zstd.level",
    "config.providers",
    "connector.plugin.version",
    "exclude.internal.topics",
    "group.id",
    "group.instance.id",
    "group.protocol",
    "group.remote.assignor",
    "header.converter.",
    "key.converter.",
    "key.deserializer",
    "key.serializer",
    "listeners.",
    "metadata.recovery.",
    "metrics.context.",
    "metrics.jmx.",
    "offsets.storage.topic",
    "partitioner.",
    "predicates.",
    "prometheus.metrics.reporter.",
    "response.http.headers.config",
    "sasl.kerberos.",
    "sasl.login.",
    "sasl.oauthbearer.",
    "security.providers",
    "ssl.cipher.suites",
    "ssl.client.auth",
    "ssl.enabled.protocols",
    "ssl.engine.factory.class",
    "ssl.keymanager.algorithm",
    "ssl.provider",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
    "topic.creation.",
    "transaction.boundary",
    "transaction.timeout.ms",
    "transaction.two.phase.commit.enable",
    "transactional.id",
    "transforms.",
    "value.converter.",
    "value.deserializer",
    "value.serializer",
];

/// The keys of librdkafka and rpk that the command line reads. A mirror refuses them, because it must mean the same on
/// both runtimes, and because the checks of its files and secrets know only Java's keys.
const OF_OTHER_CLIENTS: [&str; 22] = [
    "brokers",
    "enable.ssl.certificate.verification",
    "metadata.broker.list",
    "sasl.mechanisms",
    "sasl.oauthbearer.client.id",
    "sasl.oauthbearer.client.secret",
    "sasl.oauthbearer.extensions",
    "sasl.oauthbearer.method",
    "sasl.password",
    "sasl.username",
    "ssl.ca.location",
    "ssl.ca.pem",
    "ssl.certificate.location",
    "ssl.certificate.pem",
    "ssl.key.location",
    "ssl.key.pem",
    "tls.ca",
    "tls.cert",
    "tls.enabled",
    "tls.key",
    "topic.auto.offset.reset",
    "topic.partitioner",
];

/// One of the clients that a connector has in Java.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Reads records and offset syncs from the source.
    SourceConsumer,
    /// Writes offset syncs to the source.
    SourceProducer,
    /// Describes the source.
    SourceAdmin,
    /// Reads internal topics from the target.
    TargetConsumer,
    /// Writes offset syncs to the target.
    TargetProducer,
    /// Describes and changes the target.
    TargetAdmin,
    /// The worker's producer, which writes a task's records.
    Writer,
}

impl Role {
    /// All roles.
    pub const ALL: [Role; 7] = [
        Role::SourceConsumer,
        Role::SourceProducer,
        Role::SourceAdmin,
        Role::TargetConsumer,
        Role::TargetProducer,
        Role::TargetAdmin,
        Role::Writer,
    ];

    /// Returns the prefix under which the role's connection is usually configured.
    pub const fn prefix(self) -> &'static str {
        match self {
            Role::SourceConsumer | Role::SourceProducer | Role::SourceAdmin => "source.cluster.",
            Role::TargetConsumer | Role::TargetProducer | Role::TargetAdmin => "target.cluster.",
            Role::Writer => "producer.",
        }
    }
}

/// Returns the settings of one client, without prefixes. More specific prefixes take precedence, as in Java.
pub fn config(role: Role, connector: &Config, worker: &Config) -> Config {
    let (common, specific) = match role {
        Role::SourceConsumer => ("consumer.", "source.consumer."),
        Role::SourceProducer => ("producer.", "source.producer."),
        Role::SourceAdmin => ("admin.", "source.admin."),
        Role::TargetConsumer => ("consumer.", "target.consumer."),
        Role::TargetProducer => ("producer.", "target.producer."),
        Role::TargetAdmin => ("admin.", "target.admin."),
        Role::Writer => {
            let connection = under(worker, "").filter(|(key, _)| is_connection_key(key));
            return connection
                .chain(under(worker, "producer."))
                .chain(under(connector, "producer.override."))
                .collect();
        }
    };
    let connection = under(connector, role.prefix()).filter(|(key, _)| is_connection_key(key));
    connection.chain(under(connector, common)).chain(under(connector, specific)).collect()
}

/// Returns why the native mirror cannot honor a client setting, or `None` if it is honored or only tunes Java's client.
pub fn unsupported(key: &str, value: &str) -> Option<&'static str> {
    let value = value.trim();
    let only = |values: &[&str], why| (!values.contains(&value) && !has_placeholder(value)).then_some(why);
    match key {
        _ if HONORED.contains(&key) || TUNING.contains(&key) => None,
        HANDLER | CLIENT_HANDLER if value.is_empty() || IAM_HANDLERS.contains(&value) => None,
        HANDLER => only(&oauth_client::HANDLERS, FOREIGN_HANDLER),
        CLIENT_HANDLER => only(&[], FOREIGN_HANDLER),
        _ if oauth_client::KEYS.contains(&key) => None,
        "ssl.truststore.type" | "ssl.keystore.type" => {
            only(&["PEM", "JKS", "PKCS12", "jks", "pkcs12"], "the native mirror reads only PEM, JKS and PKCS12")
        }
        "ssl.endpoint.identification.algorithm" => {
            only(&["https", "HTTPS"], "the native mirror always verifies host names")
        }
        "ssl.protocol" => only(&["TLS", "TLSv1.2", "TLSv1.3"], "the native mirror always offers TLS 1.2 and 1.3"),
        "ssl.enabled.protocols" if list(value).any(|version| version == "TLSv1.2") => None,
        "sasl.mechanism" => only(
            &["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", IAM],
            "the native mirror logs in only by PLAIN, SCRAM, OAUTHBEARER or AWS_MSK_IAM",
        ),
        "isolation.level" => {
            only(&["read_committed", "read_uncommitted"], "must be read_committed or read_uncommitted")
        }
        "auto.offset.reset" => only(&["earliest", "latest"], "the native mirror resets only to earliest or latest"),
        "compression.type" => {
            only(&["none", "gzip", "snappy", "lz4", "zstd"], "must be none, gzip, snappy, lz4 or zstd")
        }
        "interceptor.classes" => (!value.is_empty()).then_some("the native mirror cannot run Java interceptors"),
        // The native worker serves the same metrics itself.
        "metric.reporters" => list(value)
            .any(|class| !class.starts_with("io.strimzi.kafka.metrics.") && !class.ends_with(".JmxReporter"))
            .then_some("the native mirror cannot run Java metrics reporters"),
        _ => Some(foreign_reason(key)),
    }
}

/// Returns the reason for a key that the native mirror does not have: [`OTHER_CLIENT`], [`JAVA_ONLY`] or [`UNKNOWN`].
pub(crate) fn foreign_reason(key: &str) -> &'static str {
    if OF_OTHER_CLIENTS.contains(&key) {
        return OTHER_CLIENT;
    }
    if OF_JAVA.iter().any(|prefix| key.starts_with(prefix)) { JAVA_ONLY } else { UNKNOWN }
}

/// Returns whether a client logs in to Amazon MSK with an identity of IAM.
pub fn uses_iam(client: &Config) -> bool {
    let value = |key: &str| client.get(key).map_or("", |value| value.trim());
    let mechanism = value("sasl.mechanism");
    mechanism == IAM || (mechanism == "OAUTHBEARER" && IAM_HANDLERS.contains(&value(HANDLER)))
}

/// Returns an error if a login by OAuth or IAM needs Java's handler, which has more options and also reads variables.
pub fn unsupported_login(client: &Config) -> Option<SettingError> {
    let module = LoginModule::parse(client.get(JAAS)?).ok()?;
    if uses_iam(client) {
        let option = module.options.keys().find(|name| !IAM_OPTIONS.contains(&name.as_str()))?;
        let remedy = "give the role to the pod or the machine, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
        return Some(SettingError::new(JAAS, format!("option {option} is not supported; {remedy}")));
    }
    let is_oauth = client.get("sasl.mechanism")?.trim() == "OAUTHBEARER";
    if !is_oauth || client.get(HANDLER).is_some_and(|class| has_placeholder(class)) {
        return None;
    }
    read_unresolved(client, module).err().map(|(key, why)| SettingError::new(key, why))
}

/// Returns the sources of what a client's login sends to a broker or a provider. Its placeholders must be resolved.
pub fn sent_secrets(client: &Config) -> Vec<SecretSource> {
    if uses_iam(client) {
        // The token contains the key's id, wherever the keys come from, but never the secret key.
        return vec![SecretSource::Variable("AWS_ACCESS_KEY_ID".to_owned())];
    }
    let module = client.get(JAAS).and_then(|text| LoginModule::parse(text.trim()).ok());
    let login = module.and_then(|module| OAuthClientConfig::read(&client.iter().collect(), &module).ok());
    login.map(secrets).unwrap_or_default()
}

/// Returns the files that a login by OAuth sends, or `None` if a placeholder hides its options.
pub fn token_files(client: &Config) -> Option<Vec<String>> {
    let is_oauth = client.get("sasl.mechanism").is_some_and(|name| name.trim() == "OAUTHBEARER") && !uses_iam(client);
    let Some(text) = client.get(JAAS).filter(|_| is_oauth) else { return Some(Vec::new()) };
    let sources = read_unresolved(client, LoginModule::parse(text).ok()?).map(secrets).ok()?;
    let files = sources.into_iter().filter_map(|source| match source {
        SecretSource::File(path) => Some(path),
        SecretSource::Text(_) | SecretSource::Variable(_) => None,
    });
    Some(files.collect())
}

fn secrets(login: OAuthClientConfig) -> Vec<SecretSource> {
    match login.grant {
        Grant::Given(token) => vec![token],
        Grant::Requested { basic, form, .. } => {
            form.into_iter().map(|(_, value)| value).chain(basic.map(|(_, secret)| secret)).collect()
        }
    }
}

fn read_unresolved(client: &Config, mut module: LoginModule) -> Result<OAuthClientConfig, (&'static str, String)> {
    /// Replaces a value that is not known yet. It is valid as a URL, a path, a name and a secret.
    const ANY: &str = "https://unresolved.invalid";
    for value in module.options.values_mut().filter(|value| has_placeholder(value.reveal())) {
        *value = Secret::new(ANY);
    }
    let known = client.iter().map(|(key, value)| (key, if has_placeholder(value) { ANY } else { value.as_str() }));
    OAuthClientConfig::read(&known.collect(), &module)
}

/// Returns whether a key says where a cluster is or how to authenticate to it.
pub(crate) fn is_connection_key(key: &str) -> bool {
    key == "bootstrap.servers" || ["security.", "ssl.", "sasl."].iter().any(|prefix| key.starts_with(prefix))
}

/// Returns whether a config provider supplies a part of the value. Such a value is checked when a connector starts.
pub(crate) fn has_placeholder(value: &str) -> bool {
    value.contains("${")
}

fn under<'a>(config: &'a Config, prefix: &'a str) -> impl Iterator<Item = (String, String)> + 'a {
    config.iter().filter_map(move |(key, value)| Some((key.strip_prefix(prefix)?.to_owned(), value.clone())))
}
