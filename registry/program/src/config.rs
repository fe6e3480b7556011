//! The registry's properties. They have Confluent's names wherever Confluent has the setting.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use ottla_client::{GroupSettings, Secret};
use ottla_http::login::LoginSettings;
use ottla_http::{ClientAuth, Cors, Endpoint, Keys, Origin, TlsSettings};
use ottla_registry_api::Settings;
use ottla_registry_api::leader::Identity;
use ottla_schema_log::Level;

const LOGIN: &str = "authentication.method";
/// Keys that add access control to Confluent's registry. Ignoring them would leave the registry open.
const JAVA_PLUGINS: [&str; 4] = [
    "resource.extension.class",
    "resource.extension.classes",
    "schema.registry.resource.extension.class",
    "rest.servlet.initializor.classes",
];
const LEVELS: &str = "NONE, BACKWARD, FORWARD, FULL, or one of the last three followed by _TRANSITIVE";

/// The settings of a replica.
#[derive(Debug)]
pub(crate) struct Config {
    /// An empty host stands for all addresses.
    pub(crate) listeners: Vec<Origin>,
    pub(crate) management: Option<Origin>,
    pub(crate) tls: Option<TlsSettings>,
    pub(crate) cors: Option<Arc<Cors>>,
    pub(crate) login: LoginSettings,
    /// How long the brokers' answer about a caller's permissions is used.
    pub(crate) permissions_lifetime: Duration,
    pub(crate) endpoint: Endpoint,
    pub(crate) topic: TopicConfig,
    /// The time limit for each wait of a request: for a leader, for a turn, for a write or for the end of the log.
    pub(crate) timeout: Duration,
    pub(crate) identity: Identity,
    pub(crate) group: GroupSettings,
    /// Without the cluster's id, which is not known yet.
    pub(crate) api: Settings,
}

/// The topic that holds the schemas.
#[derive(Debug)]
pub(crate) struct TopicConfig {
    pub(crate) name: String,
    pub(crate) replication_factor: i16,
    /// Further configuration of a new topic.
    pub(crate) overrides: BTreeMap<String, String>,
    pub(crate) skips_validation: bool,
}

impl Config {
    /// Reads the settings, and the stores of the Kafka client.
    pub(crate) fn read(keys: &Keys) -> Result<Config> {
        if let Some(key) = JAVA_PLUGINS.into_iter().find(|key| keys.text(key).is_some()) {
            bail!(
                "{key}: this registry cannot run Java plugins; remove the setting, and set {LOGIN} to control access"
            );
        }
        let rule = "a list of http://HOST:PORT or https://HOST:PORT";
        let listeners =
            keys.convert("listeners", rule, |text| text.split(',').map(listener).collect::<Option<Vec<_>>>())?;
        let is_default = listeners.is_none();
        let mut listeners =
            listeners.unwrap_or_else(|| vec![Origin { host: String::new(), port: 8081, is_tls: false }]);
        let plaintext = |text: &str| listener(text).filter(|origin| !origin.is_tls);
        let kafka = keys.under("kafkastore.", Endpoint::honors);
        let endpoint = Endpoint::read(&kafka, "ottla-registry").map_err(|why| anyhow!("kafkastore.{why}"))?;
        let mut login = LoginSettings::read(keys, LOGIN, &kafka, listeners.iter().all(|listener| listener.is_tls))?;
        login.admin_token = keys.text("ottla.admin.token").map(Secret::new);
        // Replicas on several machines must not share an identity, so it never has the default of loopback.
        let identity = identity(keys, &listeners)?;
        if is_default && login.lends_login(&kafka) {
            tracing::info!(
                "listening only on loopback, because callers act with the registry's login; listeners changes that"
            );
            "127.0.0.1".clone_into(&mut listeners[0].host);
        }
        let has_tls = listeners.iter().any(|listener| listener.is_tls);
        Ok(Config {
            management: keys.convert("management.listener", "http://HOST:PORT", plaintext)?,
            tls: has_tls.then(|| tls(keys, &login)).transpose()?,
            cors: cors(keys)?,
            permissions_lifetime: millis(keys, "ottla.permissions.cache.ms", 20_000)?,
            topic: topic(keys)?,
            // Longer than the brokers need to replace a partition's leader. Confluent's default is half a second.
            timeout: millis(keys, "kafkastore.timeout.ms", 15_000)?,
            identity,
            group: group(keys, &endpoint)?,
            api: api(keys)?,
            listeners,
            login,
            endpoint,
        })
    }

    /// Returns the id that all replicas write with. Only the newest holder can write.
    pub(crate) fn transactional_id(&self) -> String {
        format!("{}-{}", self.api.group_id, self.topic.name)
    }
}

fn listener(text: &str) -> Option<Origin> {
    Origin::parse(text).filter(|origin| origin.port != 0)
}

fn millis(keys: &Keys, key: &str, default: u32) -> Result<Duration> {
    Ok(Duration::from_millis(keys.positive(key)?.unwrap_or(default).into()))
}

fn tls(keys: &Keys, login: &LoginSettings) -> Result<TlsSettings> {
    let named = keys.convert("ssl.client.authentication", "NONE, REQUESTED or REQUIRED", |text| {
        let modes =
            [("NONE", ClientAuth::None), ("REQUESTED", ClientAuth::Requested), ("REQUIRED", ClientAuth::Required)];
        modes.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(text)).map(|(_, mode)| mode)
    })?;
    let legacy = keys.flag("ssl.client.auth")?.filter(|is_required| *is_required).map(|_| ClientAuth::Required);
    let client_auth = match named.or(legacy).unwrap_or(ClientAuth::None) {
        ClientAuth::None if login.wants_certificates() => ClientAuth::Requested,
        configured => configured,
    };
    TlsSettings::read(&keys.under("", |key, _| TlsSettings::honors(key)), client_auth)
}

fn cors(keys: &Keys) -> Result<Option<Arc<Cors>>> {
    let Some(origins) = keys.text("access.control.allow.origin") else { return Ok(None) };
    let methods = keys.text("access.control.allow.methods").unwrap_or("GET,POST,HEAD");
    let headers = keys.text("access.control.allow.headers").unwrap_or("X-Requested-With,Content-Type,Accept,Origin");
    Ok(Some(Arc::new(Cors::new(origins, methods, headers).context("access.control.allow.*")?)))
}

fn topic(keys: &Keys) -> Result<TopicConfig> {
    let overrides = keys.under("kafkastore.topic.config.", |key, _| key != "cleanup.policy");
    Ok(TopicConfig {
        name: keys.text("kafkastore.topic").unwrap_or(ottla_schema_log::TOPIC).to_owned(),
        replication_factor: keys.positive("kafkastore.topic.replication.factor")?.unwrap_or(3),
        overrides: overrides.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        skips_validation: keys.flag("kafkastore.topic.skip.validation")?.unwrap_or(false),
    })
}

/// Returns the address at which the other replicas reach this one.
fn identity(keys: &Keys, listeners: &[Origin]) -> Result<Identity> {
    let scheme = |listener: &Origin| if listener.is_tls { "https" } else { "http" };
    let with_scheme = |text: &str| listeners.iter().find(|listener| scheme(listener).eq_ignore_ascii_case(text));
    let rule = "the scheme of one of the listeners";
    let chosen = keys.convert("inter.instance.protocol", rule, with_scheme)?;
    let legacy = keys.convert("schema.registry.inter.instance.protocol", rule, with_scheme)?;
    let listener = chosen.or(legacy).or_else(|| with_scheme("http")).unwrap_or(&listeners[0]);
    let bound = Some(listener.host.as_str()).filter(|host| !["", "0.0.0.0", "::"].contains(host));
    let machine = || rustix::system::uname().nodename().to_string_lossy().into_owned();
    let (eligible, legacy_eligible) = (keys.flag("leader.eligibility")?, keys.flag("master.eligibility")?);
    Ok(Identity {
        host: keys.text("host.name").or(bound).map_or_else(machine, str::to_owned),
        port: keys.positive("host.port")?.unwrap_or(listener.port),
        eligible: eligible.or(legacy_eligible).unwrap_or(true),
        scheme: scheme(listener).to_owned(),
    })
}

fn group(keys: &Keys, endpoint: &Endpoint) -> Result<GroupSettings> {
    let mut group = GroupSettings {
        session: millis(keys, "kafkagroup.session.timeout.ms", 10_000)?,
        // A third of Confluent's default. Changes wait for this long when the leader leaves.
        heartbeat: millis(keys, "kafkagroup.heartbeat.interval.ms", 1_000)?,
        rebalance_max: millis(keys, "kafkagroup.rebalance.timeout.ms", 300_000)?,
        ..GroupSettings::default()
    };
    if group.session <= group.heartbeat {
        let (session, heartbeat) = (group.session.as_millis(), group.heartbeat.as_millis());
        bail!("kafkagroup.heartbeat.interval.ms: must be less than the session timeout of {session} (got {heartbeat})");
    }
    group.consumer.connection = endpoint.settings.clone();
    // A coordinator that hangs must leave enough of the session to find its successor.
    group.consumer.connection.timeout = endpoint.settings.timeout.min(group.session / 2);
    Ok(group)
}

fn api(keys: &Keys) -> Result<Settings> {
    let default = Settings::default();
    let level = |key| keys.convert(key, LEVELS, |text| Level::parse(&text.to_ascii_uppercase()));
    let (level, legacy_level) = (level("schema.compatibility.level")?, level("avro.compatibility.level")?);
    Ok(Settings {
        level: level.or(legacy_level).unwrap_or(default.level),
        mode_mutability: keys.flag("mode.mutability")?.unwrap_or(default.mode_mutability),
        validate_fields: keys.flag("schema.validate.fields")?.unwrap_or(default.validate_fields),
        validate_new_schemas: keys.flag("schema.validate.new.schemas")?.unwrap_or(default.validate_new_schemas),
        legacy_api: keys.flag("ottla.legacy.api")?.unwrap_or(default.legacy_api),
        refuses_sensitive: keys.text("metadata.encoder.secret").is_some(),
        topic_quota_bytes: keys.positive("ottla.topic.quota.bytes")?.unwrap_or(default.topic_quota_bytes),
        group_id: keys.text("schema.registry.group.id").unwrap_or("schema-registry").to_owned(),
        ..default
    })
}

#[cfg(test)]
mod tests {
    use ottla_http::Properties;

    use super::*;

    fn keys(text: &str) -> Keys {
        Keys::new(Properties::parse(&format!("kafkastore.bootstrap.servers=PLAINTEXT://kafka:9092\n{text}")).unwrap())
    }

    #[test]
    fn confluents_file_is_read_and_its_other_keys_are_reported() {
        let keys = keys(
            "listeners=https://0.0.0.0:8443,http://0.0.0.0:8081\nhost.name=a\nssl.keystore.location=/own.jks\n\
             ssl.keystore.password=secret\nschema.compatibility.level=full\nmaster.eligibility=false\ndebug=true\n\
             kafkastore.linger.ms=5\nmetadata.encoder.secret=s",
        );
        let config = Config::read(&keys).unwrap();
        assert_eq!((config.identity.url().as_str(), config.identity.eligible), ("http://a:8081", false));
        assert_eq!(Some(config.api.level), Level::parse("FULL"));
        assert!(config.api.refuses_sensitive);
        assert_eq!(config.transactional_id(), "schema-registry-_schemas");
        assert_eq!(keys.unused(), ["debug", "kafkastore.linger.ms"]);
    }

    #[test]
    fn a_registry_that_lends_its_login_listens_on_loopback_by_default() {
        let own = "kafkastore.bootstrap.servers=kafka:9092\nkafkastore.security.protocol=SASL_PLAINTEXT\n\
                   kafkastore.sasl.mechanism=PLAIN\n\
                   kafkastore.sasl.jaas.config=a.PlainLoginModule required username=\"u\" password=\"p\";";
        let of_callers = "authentication.method=basic\nauthentication.method.allow.plaintext=true";
        for (own, more, host) in
            [("", "", ""), (own, "", "127.0.0.1"), (own, "listeners=http://:8081", ""), (own, of_callers, "")]
        {
            assert_eq!(Config::read(&keys(&format!("{own}\n{more}"))).unwrap().listeners[0].host, host, "{more}");
        }
    }

    #[test]
    fn an_unusable_or_unsafe_setting_is_named() {
        let plaintext = "authentication.method=basic\nauthentication.method.allow.plaintext=true";
        for (text, expected) in [
            ("listeners=internal://a:1", "listeners: must be a list of http://"),
            ("kafkastore.bootstrap.servers=", "kafkastore.bootstrap.servers: must list"),
            ("kafkastore.timeout.ms=0", "kafkastore.timeout.ms: must be a positive number (got \"0\")"),
            ("schema.compatibility.level=strict", "schema.compatibility.level: must be NONE"),
            ("inter.instance.protocol=https", "inter.instance.protocol: must be the scheme of one of the listeners"),
            ("kafkagroup.heartbeat.interval.ms=10000", "kafkagroup.heartbeat.interval.ms: must be less"),
            ("listeners=https://a:1", "ssl.keystore.location: must be set"),
            ("listeners=https://a:1\nssl.keystore.location=/a\nssl.client.auth=true", "ssl.truststore.location: must"),
            ("resource.extension.class=a.Security", "resource.extension.class: this registry cannot run Java"),
            ("authentication.method=none,basic", "authentication.method: must be none, or a list"),
            ("authentication.method=BASIC", "authentication.method: credentials must not be sent in plaintext"),
            (plaintext, "authentication.method.kafka.security.protocol: must be SASL_SSL"),
        ] {
            let error = format!("{:#}", Config::read(&keys(text)).unwrap_err());
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
