//! Reads the properties that name files or need libraries: Kafka's address and credentials, TLS, CORS, logins, and the names of
//! metrics. All others are in `ottla_bridge_api::config`.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, ensure};
use ottla_bridge_api::V2_JSON;
use ottla_bridge_api::config::{self, ALLOW_LIST, Config, Metrics};
use ottla_http::login::LoginSettings;
use ottla_http::{ClientAuth, Cors, Endpoint, Keys, Limits, Properties, Server, Tls, TlsSettings, budget};
use ottla_metrics::{AllowList, Rules, Spelling};

/// The share of the memory limit for the waiting records of all producers. Batches and requests copy some of them.
pub(crate) const PRODUCERS_PERCENT: u64 = 10;
/// The memory of a consumer without records.
const CONSUMER_BYTES: usize = 64 * 1024;
const CLIENT_ID: &str = "ottla-bridge";
const RULES: &str = "bridge.metrics.exporter.config.path";
/// The headers that Strimzi's bridge allows, and those for logins and streams.
const CORS_HEADERS: &str = "x-requested-with,x-forwarded-proto,x-forwarded-host,access-control-allow-origin,\
    access-control-allow-methods,origin,content-type,content-length,accept,authorization,last-event-id";
/// Strimzi's keys under `http.ssl.`, each with Java's.
const TLS_KEYS: [(&str, &str); 9] = [
    ("certificate.location", "ssl.keystore.location"),
    ("key.location", "ssl.keystore.key.location"),
    ("certificate", "ssl.keystore.certificate.chain"),
    ("key", "ssl.keystore.key"),
    ("enabled.protocols", "ssl.enabled.protocols"),
    ("enabled.cipher.suites", "ssl.cipher.suites"),
    // Ours: the authorities of client certificates.
    ("truststore.type", "ssl.truststore.type"),
    ("truststore.location", "ssl.truststore.location"),
    ("truststore.certificates", "ssl.truststore.certificates"),
];

/// Everything that the properties say.
pub(crate) struct Settings {
    pub(crate) config: Config,
    pub(crate) server: Server,
    /// How the bridge reaches Kafka as itself.
    pub(crate) endpoint: Endpoint,
    pub(crate) logins: LoginSettings,
    /// The names of metrics; `None` if they are off.
    pub(crate) spelling: Option<Spelling>,
}

impl Settings {
    /// Reads the properties, and warns of those without effect.
    pub(crate) fn read(properties: Properties) -> Result<Settings> {
        let all: BTreeMap<_, _> = properties.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let mut config = defaults().with(&all).map_err(|why| anyhow!(why))?;
        let keys = Keys::new(properties);
        let kafka = keys.under("kafka.", Endpoint::honors);
        let is_tls = keys.flag("http.ssl.enable")?.unwrap_or(false);
        let logins = LoginSettings::read(&keys, "bridge.http.authentication", &kafka, is_tls)?;
        if logins.lends_login(&kafka) && !all.contains_key("http.host") {
            tracing::info!(
                "listening only on loopback, because callers act with the bridge's login; http.host changes that"
            );
            "127.0.0.1".clone_into(&mut config.host);
        }
        // A bridge that only acts for its callers needs no account.
        let is_anonymous = logins.is_required() && !kafka.contains("sasl.jaas.config");
        let endpoint = if is_anonymous { Endpoint::without_login } else { Endpoint::read }(&kafka, CLIENT_ID);
        let endpoint = endpoint.map_err(|why| anyhow!("kafka.{why}"))?;
        let server = Server {
            limits: Limits::with_bodies(config.body_bytes_max),
            tls: is_tls.then(|| tls(&keys, logins.wants_certificates())).transpose()?,
            cors: cors(&keys)?,
            error_type: V2_JSON,
            counters: Arc::default(),
        };
        let spelling = config.metrics.map(|metrics| {
            let spelling = spelling(&keys, metrics);
            spelling
                .inspect_err(|why| tracing::warn!("{why:#}; the metrics have their default names"))
                .unwrap_or_default()
        });
        for key in keys.unused() {
            let is_for_server = ["kafka.ssl.", "kafka.sasl.", "http.ssl.", "bridge.http.authentication."];
            let unread = is_for_server.iter().any(|prefix| key.starts_with(prefix)).then_some("it is not used");
            if let Some(why) = config::unsupported(key).or(unread) {
                tracing::warn!("{key}: has no effect: {why}");
            }
        }
        Ok(Settings { config, server, endpoint, logins, spelling })
    }
}

/// Returns the default settings, lowered to fit the memory limit.
fn defaults() -> Config {
    let mut config = Config::default();
    config.body_bytes_max = config.body_bytes_max.min(budget::share(8));
    config.consumers_max = config.consumers_max.min(budget::slots(15, CONSUMER_BYTES));
    // More than the server's share, which disconnects stalled clients before their responses take all of this.
    config.fetched_bytes_max = config.fetched_bytes_max.min(budget::share(15));
    config.consumer.fetch_bytes_max = config.consumer.fetch_bytes_max.min(config.fetched_bytes_max / 32);
    config.producer.buffer_bytes = budget::share(PRODUCERS_PERCENT).min(config.producer.buffer_bytes as usize) as u32;
    config
}

fn tls(keys: &Keys, wants_certificates: bool) -> Result<Arc<Tls>> {
    let given = TLS_KEYS.iter().filter_map(|(key, java)| Some((*java, keys.text(&format!("http.ssl.{key}"))?)));
    let mut properties: Properties =
        [("ssl.keystore.type", "PEM"), ("ssl.truststore.type", "PEM")].into_iter().chain(given).collect();
    // One file may hold both, and must then be read only once.
    if properties.get("ssl.keystore.key.location") == properties.get("ssl.keystore.location") {
        properties.remove("ssl.keystore.key.location");
    }
    ensure!(
        properties.contains("ssl.keystore.location") || properties.contains("ssl.keystore.certificate.chain"),
        "http.ssl.certificate.location: must be set with http.ssl.key.location, because http.ssl.enable is true"
    );
    let client_auth = if wants_certificates { ClientAuth::Requested } else { ClientAuth::None };
    TlsSettings::read(&properties, client_auth).and_then(Tls::load).context("http.ssl.*")
}

fn cors(keys: &Keys) -> Result<Option<Arc<Cors>>> {
    let origins = keys.text("http.cors.allowedOrigins").unwrap_or("*");
    let methods = keys.text("http.cors.allowedMethods").unwrap_or("GET,POST,PUT,DELETE,OPTIONS,PATCH");
    let cors = keys.flag("http.cors.enabled")?.unwrap_or(false).then(|| Cors::new(origins, methods, CORS_HEADERS));
    Ok(cors.transpose().context("http.cors.*")?.map(Arc::new))
}

fn spelling(keys: &Keys, metrics: Metrics) -> Result<Spelling> {
    match (metrics, keys.text(RULES)) {
        (Metrics::Reporter, _) => {
            let list = AllowList::parse(keys.text(ALLOW_LIST).unwrap_or(".*"));
            list.map(Spelling::Reporter).map_err(|why| anyhow!("{ALLOW_LIST}: {why}"))
        }
        (Metrics::Exporter, None) => Ok(Spelling::Default),
        (Metrics::Exporter, Some(path)) => {
            let text = ottla_text::read(path).with_context(|| format!("{RULES}: read {path}"))?;
            let rules = Rules::parse(&text).map_err(|why| anyhow!("{path}: {why}"))?;
            rules.warnings().iter().for_each(|warning| tracing::warn!("{path}: {warning}"));
            Ok(Spelling::Exporter(rules))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bridge_that_lends_its_login_listens_on_loopback_by_default() {
        let own = "kafka.security.protocol=SASL_PLAINTEXT\nkafka.sasl.mechanism=PLAIN\n\
                   kafka.sasl.jaas.config=a.PlainLoginModule required username=\"u\" password=\"p\";";
        let of_callers = "bridge.http.authentication=basic\nbridge.http.authentication.allow.plaintext=true";
        for (own, more, host) in [
            ("", "", "0.0.0.0"),
            (own, "", "127.0.0.1"),
            (own, "http.host=0.0.0.0", "0.0.0.0"),
            (own, of_callers, "0.0.0.0"),
        ] {
            let text = format!("kafka.bootstrap.servers=127.0.0.1:9092\n{own}\n{more}");
            assert_eq!(Settings::read(Properties::parse(&text).unwrap()).unwrap().config.host, host, "{text}");
        }
    }
}
