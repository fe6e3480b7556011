//! Turns the options into a node's configuration: a file, variables, or the defaults of `--dev`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use ottla_api::ListenerRole;
use ottla_config::ottla::LogFormat;
use ottla_config::{BrokerConfig, Endpoint, HostPort, Properties, Warnings};

use crate::environment::Environment;
use crate::listener::resolve;
use crate::options::{self, Serve};
use crate::{container, jaas_file, providers};

/// The default address for health and metrics.
pub const METRICS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 9404);

/// How messages refer to the setting for the address of health and metrics.
pub const METRICS_SETTING: &str = "the option --metrics or the configuration key ottla.metrics.listener";

/// How messages refer to the setting for the addresses of listeners.
pub(crate) const LISTENERS_SETTING: &str = "the configuration key listeners";

/// The settings that let one broker hold the internal topics.
pub(crate) const ONE_REPLICA: [(&str, &str); 5] = [
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("share.coordinator.state.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.min.isr", "1"),
];

/// Shorter times than Kafka's defaults, so that a restarted single node serves after one second instead of nine.
pub(crate) const QUICK_RESTART: [(&str, &str); 2] =
    [("broker.heartbeat.interval.ms", "500"), ("broker.session.timeout.ms", "3000")];

/// Returns the unparsed settings that the options specify.
///
/// # Errors
/// If a file cannot be read, or a placeholder cannot be resolved.
pub(crate) fn properties(options: &Serve) -> Result<Properties> {
    gather(options, &Environment::of_process(), &mut Vec::new())
}

/// Returns the configuration that the options specify, and the warnings to log.
///
/// # Errors
/// If a file cannot be read or the settings are invalid. The message lists all problems.
pub fn load(options: &Serve) -> Result<(BrokerConfig, Vec<String>)> {
    load_in(options, &Environment::of_process())
}

/// Like [`load`], in a given environment.
pub(crate) fn load_in(options: &Serve, environment: &Environment) -> Result<(BrokerConfig, Vec<String>)> {
    let mut remarks = Vec::new();
    let (mut config, warnings) = configure(&gather(options, environment, &mut remarks)?)?;
    crate::config_file::add_address_zones(options, &mut config)?;
    // Do not warn about the defaults of `--dev`.
    let is_requested = |key: &str| !options.dev || options.overrides.iter().any(|(name, _)| name == key);
    remarks.extend(warnings.iter().filter(|warning| is_requested(&warning.key)).map(ToString::to_string));
    Ok((config, remarks))
}

/// Returns whether the settings of a node come from variables.
pub(crate) fn uses_variables(options: &Serve) -> bool {
    options.config.is_none() && !options.dev
}

fn gather(options: &Serve, environment: &Environment, warnings: &mut Vec<String>) -> Result<Properties> {
    let variables = container::variables::of_settings(environment);
    let properties = match &options.config {
        Some(path) => read(path)?,
        None if options.dev => development(options),
        None if options.from_env || !variables.is_empty() => {
            return from_variables(environment, &options.overrides, warnings);
        }
        None => bail!("--config FILE, --dev or --from-env is required; see --help"),
    };
    if !variables.is_empty() {
        let option = if options.dev { "--dev" } else { "--config" };
        warnings.push(format!("{}: no effect, because variables are not read with {option}", variables.join(", ")));
    }
    with_jaas_file(resolve_with(properties, &options.overrides)?, jaas_file::named(environment), environment, warnings)
}

/// Returns the unparsed settings of this process's variables.
///
/// # Errors
/// If a file cannot be read, or the variables are inconsistent.
pub(crate) fn of_variables() -> Result<Properties> {
    from_variables(&Environment::of_process(), &[], &mut Vec::new())
}

fn from_variables(
    environment: &Environment,
    overrides: &[(String, String)],
    warnings: &mut Vec<String>,
) -> Result<Properties> {
    let mut properties = resolve_with(container::read(environment, warnings)?, overrides)?;
    container::complete(environment, &mut properties, warnings)?;
    with_jaas_file(properties, container::jaas_path(environment), environment, warnings)
}

/// Applies the overrides, and resolves the placeholders.
fn resolve_with(mut properties: Properties, overrides: &[(String, String)]) -> Result<Properties> {
    overrides.iter().for_each(|(key, value)| properties.set(key, value));
    providers::resolve(&properties)
}

/// Adds the login modules of a JAAS file. An unusable file does not stop a node whose settings are complete without it.
fn with_jaas_file(
    properties: Properties,
    file: Option<PathBuf>,
    environment: &Environment,
    warnings: &mut Vec<String>,
) -> Result<Properties> {
    let Some(file) = file else { return Ok(properties) };
    let completed = jaas_file::settings(&file, &properties, environment)
        .map(|added| properties.iter().chain(added.iter()).collect::<Properties>());
    let problem = match &completed {
        Ok(completed) => BrokerConfig::load(completed).err().map(|errors| format!("with {}: {errors}", file.display())),
        Err(error) => Some(format!("{error:#}")),
    };
    match problem {
        Some(problem) if BrokerConfig::load(&properties).is_ok() => {
            warnings.push(format!("{problem}; the file has no effect"));
            Ok(properties)
        }
        _ => completed,
    }
}

/// Reads a text file that a user wrote: login modules, certificates or a password.
///
/// # Errors
/// If the file cannot be read.
pub(crate) fn read_text(path: &Path) -> Result<String> {
    ottla_text::read(path).with_context(|| format!("read {}", path.display()))
}

/// Reads a `server.properties`, without resolving its placeholders.
///
/// # Errors
/// If the file cannot be read or has a malformed escape.
pub(crate) fn read(path: &Path) -> Result<Properties> {
    let attempt = || format!("read {}", path.display());
    let text = ottla_text::read_properties(path, ottla_text::FILE_BYTES_MAX).with_context(attempt)?;
    Properties::parse(&text).with_context(attempt)
}

/// Reads a `server.properties`, resolves its placeholders, and adds the JAAS file that `KAFKA_OPTS` names.
///
/// # Errors
/// If a file cannot be read, or a placeholder cannot be resolved.
pub fn read_resolved(path: &Path) -> Result<Properties> {
    let environment = Environment::of_process();
    with_jaas_file(providers::resolve(&read(path)?)?, jaas_file::named(&environment), &environment, &mut Vec::new())
}

/// Builds the configuration of a node on this machine.
///
/// # Errors
/// If the settings are invalid. The message lists all problems.
pub(crate) fn configure(properties: &Properties) -> Result<(BrokerConfig, Warnings)> {
    let (mut config, warnings) = BrokerConfig::load(properties).map_err(|errors| {
        let lacks_module = |key: &str| key.ends_with(".sasl.jaas.config") && !properties.contains(key);
        if errors.0.iter().any(|error| lacks_module(&error.key)) {
            let option = jaas_file::PROPERTY;
            anyhow!(
                "{errors}\nlogin modules can also be in the section KafkaServer of a file: KAFKA_OPTS=-D{option}=FILE"
            )
        } else {
            errors.into()
        }
    })?;
    config.listeners.advertise_machine(&machine_name());
    Ok((config, warnings))
}

/// Returns the log format: the option if given, or else `ottla.log.format`.
///
/// # Errors
/// As [`load`].
pub fn log_format(options: &Serve) -> Result<LogFormat> {
    Ok(match options.log_format {
        Some(options::LogFormat::Text) => LogFormat::Text,
        Some(options::LogFormat::Json) => LogFormat::Json,
        None => load(options)?.0.ottla.log_format,
    })
}

/// Returns the address for health and metrics: the option if given, or else `ottla.metrics.listener`, or else Strimzi's
/// port on the loopback interface.
///
/// # Errors
/// If the host cannot be resolved.
pub async fn metrics_address(options: &Serve, config: &BrokerConfig) -> Result<SocketAddr> {
    if let Some(address) = options.metrics {
        return Ok(address);
    }
    let Some(HostPort { host, port }) = config.ottla.metrics_listener.clone() else { return Ok(METRICS) };
    resolve(&Endpoint { name: "metrics".to_owned(), host, port }).await
}

/// Returns how messages refer to the setting for a listener's address.
pub fn listener_setting(options: &Serve, role: ListenerRole) -> &'static str {
    let is_overridden = options.overrides.iter().any(|(key, _)| key == "listeners");
    match role {
        _ if !options.dev || is_overridden => LISTENERS_SETTING,
        ListenerRole::Broker => "the option --listen or the configuration key listeners",
        ListenerRole::Controller => "the option --controller-listen or the configuration key listeners",
    }
}

/// Returns the settings of a single combined node for development.
fn development(options: &Serve) -> Properties {
    let (listen, controller) = (options.listen, options.controller_listen);
    let own = [
        ("process.roles", "broker,controller".to_owned()),
        ("node.id", "1".to_owned()),
        ("listeners", format!("PLAINTEXT://{listen},CONTROLLER://{controller}")),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("controller.quorum.bootstrap.servers", controller.to_string()),
        ("log.dirs", options.data_dir.display().to_string()),
    ];
    let common = ONE_REPLICA.into_iter().chain(QUICK_RESTART).map(|(key, value)| (key, value.to_owned()));
    own.into_iter().chain(common).collect()
}

fn machine_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    fn options(arguments: &[&str]) -> Serve {
        options::Options::try_parse_from([&["ottla-broker"], arguments].concat()).unwrap().serve
    }

    #[test]
    fn a_development_node_needs_no_settings_and_accepts_overrides() {
        let (config, _) = load(&options(&["--dev", "--override", "num.partitions=3"])).unwrap();
        assert!(config.roles.broker && config.roles.controller);
        assert_eq!(config.topics.partitions, 3);
        assert_eq!(config.session.heartbeat_interval.as_millis(), 500);
    }

    #[tokio::test]
    async fn an_option_wins_over_the_settings_and_they_over_the_default() {
        let keys = ["--dev", "--override", "ottla.metrics.listener=127.0.0.1:7", "--override", "ottla.log.format=json"];
        for (more, address, format) in [
            (&["--metrics", "127.0.0.1:8", "--log-format", "text"][..], "127.0.0.1:8", LogFormat::Text),
            (&[], "127.0.0.1:7", LogFormat::Json),
        ] {
            let options = options(&[&keys, more].concat());
            let config = load(&options).unwrap().0;
            assert_eq!(metrics_address(&options, &config).await.unwrap().to_string(), address);
            assert_eq!(log_format(&options).unwrap(), format);
        }
        let options = options(&["--dev"]);
        let address = metrics_address(&options, &load(&options).unwrap().0).await.unwrap();
        assert_eq!((address, log_format(&options).unwrap()), (METRICS, LogFormat::Text));
    }

    #[test]
    fn the_setting_of_an_address_is_the_one_in_force() {
        for (arguments, broker, controller) in [
            (&["--dev"][..], "the option --listen or", "the option --controller-listen or"),
            (&["--dev", "--override", "listeners=A://:1"], "the configuration key", "the configuration key"),
            (&["--config", "f"], "the configuration key", "the configuration key"),
        ] {
            let options = options(arguments);
            assert!(listener_setting(&options, ListenerRole::Broker).starts_with(broker), "{arguments:?}");
            assert!(listener_setting(&options, ListenerRole::Controller).starts_with(controller), "{arguments:?}");
        }
    }

    #[test]
    fn an_error_names_the_key_and_the_value() {
        let error = load(&options(&["--dev", "--override", "num.partitions=many"])).unwrap_err().to_string();
        assert!(error.contains("num.partitions") && error.contains("many"), "{error}");
    }

    #[test]
    fn listeners_without_a_host_are_advertised_under_the_name_of_the_machine() {
        let machine = machine_name();
        for (more, broker_host) in [
            ("broker.rack=a", machine.as_str()),
            ("advertised.listeners=PLAINTEXT://:9092,CONTROLLER://:9093", machine.as_str()),
            ("advertised.listeners=PLAINTEXT://given:9092", "given"),
        ] {
            let listeners = "listeners=PLAINTEXT://:9092,CONTROLLER://0.0.0.0:9093";
            let (loaded, _) = load(&options(&["--dev", "--override", listeners, "--override", more])).unwrap();
            let (reconfigured, _) = loaded.with_dynamic(Properties::new(), Properties::new()).unwrap();
            for config in [loaded, reconfigured] {
                let (brokers, voters) = (&config.listeners.advertised_broker, &config.listeners.advertised_controller);
                let hosts = [brokers, voters].map(|advertised| advertised[0].endpoint.host.as_str());
                assert_eq!(hosts, [broker_host, machine.as_str()], "{more}");
            }
        }
    }
}
