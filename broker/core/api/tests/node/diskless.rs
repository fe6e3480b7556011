//! The settings of diskless topics, through every API that changes them.

use ottla_vocabulary::Duration;
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::{
    AlterConfigsRequest, AlterConfigsResponse, CreateTopicsRequest, CreateTopicsResponse, ErrorCode,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, alter_configs_request as whole,
    incremental_alter_configs_request as incremental,
};

use crate::configs::{BROKER, DELETE, SET, TOPIC, alter, is_fine};
use crate::controller::{Other, listener};
use crate::world::{World, read};

const KEY: &str = "diskless.enable";
const STORE: &str = "remote.log.storage.system.enable=true
    rsm.config.storage.backend.class=FileSystemStorage
    rsm.config.storage.root=/store
    broker.rack=rack-1";

/// Asks for three diskless topics: `created` with CreateTopics, `altered` with IncrementalAlterConfigs, and `replaced`
/// with AlterConfigs. Returns each error code and message.
fn switch_on(world: &mut World, validate_only: bool) -> [(i16, String); 3] {
    let configs = vec![CreatableTopicConfig { name: KEY.into(), value: Some("true".into()) }].into();
    let topic = CreatableTopic {
        name: "created".into(),
        num_partitions: 1,
        replication_factor: 1,
        configs,
        ..CreatableTopic::default()
    };
    let bytes = world.ask(&CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only }, 7);
    let created = read::<CreateTopicsResponse<'_>>(&bytes, 7).topics.iter().next().unwrap().clone();

    let change = incremental::AlterableConfig { name: KEY.into(), config_operation: SET, value: Some("true".into()) };
    let (resource_name, configs) = ("altered".into(), vec![change].into());
    let resources = vec![incremental::AlterConfigsResource { resource_type: TOPIC, resource_name, configs }].into();
    let bytes = world.ask(&IncrementalAlterConfigsRequest { resources, validate_only }, 1);
    let altered = read::<IncrementalAlterConfigsResponse<'_>>(&bytes, 1).responses.iter().next().unwrap().clone();

    let setting = whole::AlterableConfig { name: KEY.into(), value: Some("true".into()) };
    let (resource_name, configs) = ("replaced".into(), vec![setting].into());
    let resources = vec![whole::AlterConfigsResource { resource_type: TOPIC, resource_name, configs }].into();
    let bytes = world.ask(&AlterConfigsRequest { resources, validate_only }, 2);
    let replaced = read::<AlterConfigsResponse<'_>>(&bytes, 2).responses.iter().next().unwrap().clone();
    [
        (created.error_code, created.error_message),
        (altered.error_code, altered.error_message),
        (replaced.error_code, replaced.error_message),
    ]
    .map(|(code, message)| (code, message.unwrap_or_default().into_owned()))
}

fn diskless_topics(world: &World) -> Vec<&'static str> {
    let image = world.node.image();
    let has_key = |name: &&str| image.configs.properties(&ottla_metadata::image::Resource::topic(*name)).contains(KEY);
    ["created", "altered", "replaced"].into_iter().filter(has_key).collect()
}

#[test]
fn every_api_gives_the_reason_for_a_refusal_even_if_it_only_validates() {
    for (file, reason) in [("", "needs the object store"), (STORE, "have only the rack rack-1")] {
        let folder = tempfile::tempdir().unwrap();
        let mut world = World::new(folder.path(), file);
        assert_eq!([world.create("altered", 1), world.create("replaced", 1)], [0, 0]);
        for (code, message) in [true, false].into_iter().flat_map(|validates| switch_on(&mut world, validates)) {
            assert!(code == ErrorCode::InvalidConfig.code() && message.contains(reason), "{code} {message}");
        }
        assert_eq!(diskless_topics(&world), [""; 0]);
    }
}

#[test]
fn a_diskless_topic_can_be_changed_after_its_store_and_racks_have_gone() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), STORE);
    assert_eq!([world.create("altered", 1), world.create("replaced", 1)], [0, 0]);
    let for_clients = world.peer.listener.clone();
    let listeners = vec![listener("PLAINTEXT".to_owned(), "127.0.0.1".to_owned())];
    assert_eq!(Other::begin(&mut world, 2).register(&mut world, listeners).0, ErrorCode::None);
    world.peer.listener = for_clients;
    for (validate_only, count) in [(true, 0), (false, 3)] {
        assert_eq!(switch_on(&mut world, validate_only).map(|(code, _)| code), [0; 3]);
        assert_eq!(diskless_topics(&world).len(), count);
    }

    world.stop();
    drop(world);
    let mut world = World::new(folder.path(), "");
    assert!(is_fine(&alter(&mut world, TOPIC, "created", &[("retention.ms", SET, "5")])));
    assert!(is_fine(&alter(&mut world, TOPIC, "altered", &[(KEY, DELETE, "")])));
    assert_eq!(diskless_topics(&world), ["created", "replaced"]);
}

#[test]
fn the_window_changes_at_run_time_within_its_bounds() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "ottla.diskless.window.ms=100");
    let (code, message) = alter(&mut world, BROKER, "", &[("ottla.diskless.window.ms", SET, "2001")]);
    assert!(code == ErrorCode::InvalidRequest && message.contains("no more than 2000"), "{code:?} {message}");
    assert_eq!(world.node.config().ottla.diskless.window, Duration::from_millis(100));
    assert!(is_fine(&alter(&mut world, BROKER, "", &[("ottla.diskless.window.ms", SET, "2000")])));
    assert_eq!(world.node.config().ottla.diskless.window, Duration::from_millis(2000));
}
