//! Dynamic configuration: which changes are accepted, and which stay in force after a restart with a different file.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

use ottla_api::{Apis, Hooks, Loggers, Preflight};
use ottla_config::BrokerConfig;
use ottla_waiting::BoxFuture;
use ottla_wire::describe_configs_request::DescribeConfigsResource;
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{
    AlterConfigsRequest, AlterConfigsResponse, DescribeConfigsRequest, DescribeConfigsResponse, ErrorCode,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, alter_configs_request,
};

use crate::controller::{Other, listener};
use crate::world::{HELD_MS, World, batch, later, read, reply};

pub(crate) const TOPIC: i8 = 2;
pub(crate) const BROKER: i8 = 4;
const LOGGER: i8 = 8;
pub(crate) const SET: i8 = 0;
pub(crate) const DELETE: i8 = 1;
const APPEND: i8 = 2;

type Told = (ErrorCode, String);

pub(crate) fn alter(world: &mut World, kind: i8, name: &'static str, changes: &[(&str, i8, &str)]) -> Told {
    let configs = changes.iter().map(|(name, operation, value)| AlterableConfig {
        name: (*name).to_owned().into(),
        config_operation: *operation,
        value: (*operation != DELETE).then(|| (*value).to_owned().into()),
    });
    let resource = AlterConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configs: configs.collect::<Vec<_>>().into(),
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
    let bytes = world.ask(&request, 1);
    let response = read::<IncrementalAlterConfigsResponse<'_>>(&bytes, 1);
    let told = response.responses.iter().next().unwrap();
    (ErrorCode::from_code(told.error_code), told.error_message.unwrap_or_default().into_owned())
}

fn replace(world: &mut World, kind: i8, name: &'static str, settings: &[(&str, &str)]) -> Told {
    let configs = settings.iter().map(|(name, value)| alter_configs_request::AlterableConfig {
        name: (*name).to_owned().into(),
        value: Some((*value).to_owned().into()),
    });
    let resource = alter_configs_request::AlterConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configs: configs.collect::<Vec<_>>().into(),
    };
    let request = AlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
    let bytes = world.ask(&request, 2);
    let response = read::<AlterConfigsResponse<'_>>(&bytes, 2);
    let told = response.responses.iter().next().unwrap();
    (ErrorCode::from_code(told.error_code), told.error_message.unwrap_or_default().into_owned())
}

fn described_code(world: &mut World, kind: i8, name: &'static str) -> ErrorCode {
    let resource =
        DescribeConfigsResource { resource_type: kind, resource_name: name.into(), configuration_keys: None };
    let request = DescribeConfigsRequest { resources: vec![resource].into(), ..DescribeConfigsRequest::default() };
    let bytes = world.ask(&request, 4);
    let response = read::<DescribeConfigsResponse<'_>>(&bytes, 4);
    ErrorCode::from_code(response.results.iter().next().unwrap().error_code)
}

pub(crate) fn is_fine(told: &Told) -> bool {
    told.0 == ErrorCode::None
}

fn world(folder: &Path, more: &str) -> World {
    World::new(folder, more)
}

#[test]
fn a_broker_setting_that_contradicts_others_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), "");
    let zero = ("max.connections.per.ip", SET, "0");
    let some = ("max.connections.per.ip.overrides", SET, "localhost:5");
    let refused = (
        ErrorCode::InvalidRequest,
        "max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set."
            .to_owned(),
    );
    assert_eq!(alter(&mut world, BROKER, "", &[zero]), refused);
    assert!(is_fine(&alter(&mut world, BROKER, "", &[some, zero])));
    assert_eq!(alter(&mut world, BROKER, "", &[("max.connections.per.ip.overrides", DELETE, "")]), refused);
    let in_sync = ("min.insync.replicas", "1");
    assert_eq!(
        replace(&mut world, BROKER, "", &[in_sync, ("max.connections.per.ip", "0")]),
        refused,
        "the rest would go"
    );
    assert_eq!(
        replace(&mut world, BROKER, "", &[]).1,
        "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
    );
    assert!(is_fine(&replace(&mut world, BROKER, "", &[in_sync])));
    // The two layers are validated together: this broker's value depends on the cluster's.
    assert!(is_fine(&alter(&mut world, BROKER, "", &[some])));
    assert!(is_fine(&alter(&mut world, BROKER, "1", &[zero])));
    assert_eq!(alter(&mut world, BROKER, "", &[("max.connections.per.ip.overrides", DELETE, "")]), refused);
    let told = alter(&mut world, BROKER, "", &[("log.retention.ms", APPEND, "7")]);
    assert_eq!(told.0, ErrorCode::InvalidConfig);
    assert_eq!(told.1, "Config value append is not allowed for config key: log.retention.ms");
}

/// A shell whose check hangs for one value and rejects another.
struct Picky;

impl Preflight for Picky {
    fn check(&self, _: Arc<BrokerConfig>, changed: BrokerConfig) -> BoxFuture<Result<(), String>> {
        Box::pin(async move {
            match changed.network.connections_max {
                12 => std::future::pending().await,
                13 => Err("unusable".to_owned()),
                _ => Ok(()),
            }
        })
    }
}

#[test]
fn the_shell_may_refuse_a_change_and_hears_of_the_others() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), "");
    world.apis = Apis::new(
        Arc::clone(&world.node),
        Hooks { preflight: Some(Box::new(Picky)), throttle_ms_min: HELD_MS, ..Hooks::default() },
    );
    let node = Arc::clone(&world.node);
    let heard = world.runtime.start(async move { node.next_config(&node.config()).await });
    let refused = alter(&mut world, BROKER, "1", &[("max.connections", SET, "13"), ("log.retention.ms", SET, "5")]);
    assert_eq!(refused, (ErrorCode::InvalidRequest, "unusable".to_owned()));
    assert_eq!(replace(&mut world, BROKER, "1", &[("max.connections", "13")]), refused);
    // A check that hangs delays only its own request.
    let config = AlterableConfig { name: "max.connections".into(), config_operation: SET, value: Some("12".into()) };
    let resource =
        AlterConfigsResource { resource_type: BROKER, resource_name: "1".into(), configs: vec![config].into() };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
    let hanging = later(&world.send(&request, 1));
    assert!(world.late(hanging).is_none() && heard.take().is_none());
    assert!(is_fine(&alter(&mut world, BROKER, "1", &[("max.connections", SET, "14")])));
    assert_eq!(heard.take().unwrap().network.connections_max, 14);
}

#[test]
fn only_settings_that_contradict_a_new_file_are_ignored() {
    let folder = tempfile::tempdir().unwrap();
    {
        let mut world = world(
            folder.path(),
            "max.connections.per.ip.overrides=localhost:5\nlog.cleaner.dedupe.buffer.size=536870912",
        );
        let changes = [
            ("max.connections.per.ip", SET, "0"),
            ("log.cleaner.threads", SET, "400"),
            ("log.retention.ms", SET, "777000"),
        ];
        assert!(is_fine(&alter(&mut world, BROKER, "", &changes)));
        assert!(is_fine(&alter(&mut world, BROKER, "1", &[("message.max.bytes", SET, "5000")])));
    }
    let world = world(folder.path(), "");
    let config = world.node.config();
    assert_eq!(config.topic_defaults.retention_ms, 777_000, "records would be deleted too late, or too early");
    assert_eq!(config.topic_defaults.message_bytes_max, 5000);
    let in_force: Vec<&str> = config.layers.cluster.iter().map(|(name, _)| name).collect();
    assert_eq!(in_force, ["log.retention.ms", "min.insync.replicas"]);
}

#[test]
fn a_node_registers_where_it_listens_whatever_is_set_for_it() {
    let folder = tempfile::tempdir().unwrap();
    let ports = |world: &World| -> Vec<u16> {
        let image = world.node.image();
        image.cluster.brokers.values().next().unwrap().endpoints.iter().map(|listener| listener.port).collect()
    };
    {
        let mut world = world(folder.path(), "");
        let map = |other: &str| format!("PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OTHER:{other}");
        let mut listen = |[broker, controller, other]: [u16; 3], protocol: &str| {
            let listeners =
                format!("PLAINTEXT://127.0.0.1:{broker},CONTROLLER://127.0.0.1:{controller},OTHER://127.0.0.1:{other}");
            let map = map(protocol);
            let scram = ("listener.name.other.sasl.enabled.mechanisms", SET, "SCRAM-SHA-256");
            let changes =
                [("listeners", SET, listeners.as_str()), ("listener.security.protocol.map", SET, map.as_str()), scram];
            alter(&mut world, BROKER, "1", &changes)
        };
        assert!(is_fine(&listen([9092, 9093, 9094], "PLAINTEXT")));
        for (ports, protocol, why) in [
            ([9099, 9093, 9094], "PLAINTEXT", "address cannot be updated for existing listener PLAINTEXT; change the"),
            ([9092, 9099, 9094], "PLAINTEXT", "address cannot be updated for existing listener CONTROLLER; change the"),
            ([9092, 9093, 9099], "PLAINTEXT", "address cannot be updated for existing listener OTHER; remove it"),
            ([9092, 9093, 9094], "SASL_PLAINTEXT", "protocol cannot be updated for existing listener OTHER"),
        ] {
            let told = listen(ports, protocol);
            assert!(told.0 == ErrorCode::InvalidRequest && told.1.contains(why), "{told:?}");
        }
        let config = world.node.config();
        assert_eq!((config.listeners.all.len(), config.listeners.advertised_broker.len()), (3, 1));
    }
    let world = world(folder.path(), "listeners=PLAINTEXT://127.0.0.1:9095,CONTROLLER://127.0.0.1:9093");
    assert_eq!(ports(&world), [9095]);
    assert_eq!(world.node.config().listeners.all[0].endpoint.port, 9095);
}

#[test]
fn stored_listeners_that_lack_one_of_a_new_file_are_ignored() {
    let folder = tempfile::tempdir().unwrap();
    let listeners =
        |name: &str| format!("PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093,{name}://127.0.0.1:9094");
    let map = |name: &str| format!("PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,{name}:PLAINTEXT");
    let (added, mapped) = (listeners("ADDED"), map("ADDED"));
    let changes = [
        ("listeners", SET, added.as_str()),
        ("listener.security.protocol.map", SET, mapped.as_str()),
        ("log.retention.ms", SET, "777000"),
    ];
    assert!(is_fine(&alter(&mut world(folder.path(), ""), BROKER, "1", &changes)));
    let file = format!(
        "listeners={0}\nadvertised.listeners={0}\nlistener.security.protocol.map={1}",
        listeners("TOLD"),
        map("TOLD")
    );
    let config = world(folder.path(), &file).node.config();
    assert_eq!((config.listeners.all[2].endpoint.name.as_str(), config.topic_defaults.retention_ms), ("TOLD", 777_000));
}

#[test]
fn a_name_that_comes_twice_is_refused_in_both_forms() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), "");
    world.create("flights", 1);
    let refused = (ErrorCode::InvalidRequest, "Error due to duplicate config keys".to_owned());
    let twice = [("retention.ms", SET, "1000"), ("retention.ms", DELETE, "")];
    assert_eq!(alter(&mut world, TOPIC, "flights", &twice), refused);
    assert_eq!(replace(&mut world, TOPIC, "flights", &[("retention.ms", "1"), ("retention.ms", "2")]), refused);
    assert!(is_fine(&alter(&mut world, TOPIC, "flights", &[("retention.ms", SET, "1000")])));
}

#[test]
fn a_broker_alters_no_other_broker() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), "");
    let refused = |message: &str| (ErrorCode::InvalidRequest, message.to_owned());
    let other = refused("Unexpected broker id, expected 1, but received 2");
    assert_eq!(alter(&mut world, BROKER, "2", &[("log.retention.ms", SET, "7")]), other);
    assert_eq!(replace(&mut world, BROKER, "2", &[("log.retention.ms", "7")]), other);
    let none = refused("Node id must be an integer, but it is: one");
    assert_eq!(alter(&mut world, BROKER, "one", &[("log.retention.ms", SET, "7")]), none);
    assert!(is_fine(&alter(&mut world, BROKER, "1", &[("log.retention.ms", SET, "7000")])));
    // Forwarded requests arrive on the controller listener.
    let other = Other::begin(&mut world, 2);
    other.register(&mut world, vec![listener("PLAINTEXT".to_owned(), "h".to_owned())]);
    assert!(is_fine(&alter(&mut world, BROKER, "2", &[("log.retention.ms", SET, "7000")])));
    assert_eq!(alter(&mut world, BROKER, "2", &[("log.retention.ms", SET, "seven")]).0, ErrorCode::InvalidRequest);
}

/// Two loggers that record their levels.
#[derive(Clone, Default)]
struct TwoLoggers(Arc<Mutex<BTreeMap<String, Option<String>>>>);

impl Loggers for TwoLoggers {
    fn levels(&self) -> Vec<(String, &'static str)> {
        vec![("broker".to_owned(), "INFO"), ("root".to_owned(), "INFO")]
    }

    fn check(&self, logger: &str, level: Option<&str>) -> Result<(), String> {
        if !["broker", "root"].contains(&logger) {
            return Err(format!("Logger {logger} does not exist!"));
        }
        if level.is_some_and(|level| level == "LOUD") { Err("LOUD is no level".to_owned()) } else { Ok(()) }
    }

    fn set(&self, logger: &str, level: Option<&str>) -> Result<(), String> {
        self.0.lock().unwrap().insert(logger.to_owned(), level.map(str::to_owned));
        Ok(())
    }
}

#[test]
fn of_several_loggers_all_are_altered_or_none() {
    let folder = tempfile::tempdir().unwrap();
    let loggers = TwoLoggers::default();
    let mut world = World::logging(folder.path(), Box::new(loggers.clone()));
    let debug = ("broker", SET, "DEBUG");
    for (second, code, message) in [
        (("root", SET, "LOUD"), ErrorCode::InvalidConfig, "LOUD is no level"),
        (("other", SET, "INFO"), ErrorCode::InvalidConfig, "Logger other does not exist!"),
        (("root", DELETE, ""), ErrorCode::InvalidRequest, "Removing the log level of the root logger is not allowed"),
        (
            ("root", APPEND, "INFO"),
            ErrorCode::InvalidRequest,
            "APPEND operation is not allowed for the BROKER_LOGGER resource",
        ),
    ] {
        assert_eq!(alter(&mut world, LOGGER, "1", &[debug, second]), (code, message.to_owned()));
        assert!(loggers.0.lock().unwrap().is_empty(), "{message}");
    }
    assert!(is_fine(&alter(&mut world, LOGGER, "1", &[("root", SET, "WARN"), ("broker", DELETE, "")])));
    let set: Vec<_> = loggers.0.lock().unwrap().clone().into_iter().collect();
    assert_eq!(set, [("broker".to_owned(), None), ("root".to_owned(), Some("WARN".to_owned()))]);
}

#[test]
fn a_topic_whose_name_breaks_the_rules_is_described_as_such() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), "");
    assert_eq!(described_code(&mut world, TOPIC, "a/b"), ErrorCode::InvalidTopicException);
    assert_eq!(described_code(&mut world, TOPIC, ""), ErrorCode::InvalidTopicException);
    assert_eq!(described_code(&mut world, TOPIC, "none"), ErrorCode::UnknownTopicOrPartition);
}

#[test]
fn the_level_of_a_topic_decides_how_hard_its_batches_are_compressed() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let values: Vec<String> = (0..2000_u64).map(|number| format!("flight {} is late", number * number % 977)).collect();
    let sent = batch(&values.iter().map(String::as_str).collect::<Vec<_>>(), None);
    for (codec, levels) in [("gzip", ["1", "9"]), ("lz4", ["9", "12"]), ("zstd", ["-100", "9"])] {
        let [fast, hard] = levels.map(|level| {
            let (name, key) = (format!("{codec}{level}"), format!("compression.{codec}.level"));
            assert_eq!(world.create_with(&name, 1, &[("compression.type", codec), (&key, level)]), 0);
            assert_eq!(world.produce(&name, &sent, 1), Some((ErrorCode::None, 0)));
            reply(world.fetch(&name, 0, (0, -1), 0)).len()
        });
        assert!(hard < fast, "{codec}: {hard} and {fast} bytes");
    }
}

#[test]
fn a_list_cannot_be_appended_to_beyond_the_size_of_a_record() {
    const GROUP: i8 = 32;
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), "");
    // Each entry has 20,000 bytes, but only 10,000 characters.
    let mut append = |letter: &str| {
        let entry = letter.repeat(10_000);
        alter(&mut world, GROUP, "readers", &[("streams.rack.aware.assignment.tags", APPEND, entry.as_str())]).0
    };
    assert_eq!(append("ä"), ErrorCode::None);
    assert_eq!(append("ö"), ErrorCode::InvalidConfig);
}
