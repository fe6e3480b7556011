//! A default of the brokers never makes a tiered topic a compacted one.

use ottla_metadata::image::Resource;
use ottla_simulation::cluster::{Client, Death};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{ErrorCode, IncrementalAlterConfigsRequest};

use super::archive::{Archive, BROKERS, EARLIEST_LOCAL, TOPIC};
use crate::configs::{self, BROKER, set};

const COMPACT: (i8, &str, &str, &str) = (BROKER, "", "log.cleanup.policy", "compact");
const TIER: (i8, &str, &str, &str) = (configs::TOPIC, TOPIC, "remote.storage.enable", "true");

#[test]
fn a_topic_is_not_tiered_under_a_default_of_compaction_that_is_not_committed_yet() {
    let mut archive = Archive::start(1, "remote.storage.enable=false", "");
    archive.cluster.hang_syncs(0, true);
    let _connections = [(1, COMPACT), (2, TIER)].map(|(place, (resource_type, resource, name, value))| {
        let configs =
            vec![AlterableConfig { name: name.into(), config_operation: 0, value: Some(value.into()) }].into();
        let resources = vec![AlterConfigsResource { resource_type, resource_name: resource.into(), configs }].into();
        let mut connection = archive.cluster.connect(&Client::named("admin"), place);
        connection.send(&archive.cluster, (), &IncrementalAlterConfigsRequest { resources, validate_only: false }, 1);
        archive.pass(200);
        connection
    });
    archive.cluster.hang_syncs(0, false);
    archive.pass(2000);
    let image = archive.cluster.image(0).unwrap();
    assert_eq!(image.configs.value(&Resource::all_brokers(), "log.cleanup.policy"), Some("compact"));
    assert_eq!(image.configs.value(&Resource::topic(TOPIC), "remote.storage.enable"), Some("false"));
}

#[test]
fn one_request_cannot_both_tier_a_topic_and_compact_it_by_default() {
    for changes in [[COMPACT, TIER], [TIER, COMPACT]] {
        let mut archive = Archive::start(1, "remote.storage.enable=false", "");
        let codes = set(&mut archive.cluster, 1, &changes);
        assert!(codes.contains(&ErrorCode::None) && codes.contains(&ErrorCode::InvalidConfig), "{codes:?}");
    }
}

#[test]
fn a_topic_is_not_tiered_while_one_broker_compacts_by_default() {
    let mut archive = Archive::start(1, "remote.storage.enable=false", "");
    assert_eq!(set(&mut archive.cluster, 1, &[(BROKER, "2", "log.cleanup.policy", "compact")]), [ErrorCode::None]);
    assert_eq!(set(&mut archive.cluster, 1, &[TIER]), [ErrorCode::InvalidConfig]);
}

#[test]
fn a_default_of_compaction_is_refused_until_tiered_topics_have_their_own_policy() {
    let mut archive = Archive::start(1, "", "");
    let defaults =
        [(BROKER, "", "log.cleanup.policy", "compact"), (BROKER, "2", "log.cleanup.policy", "delete, compact")];
    assert_eq!(set(&mut archive.cluster, 1, &defaults), [ErrorCode::InvalidConfig; 2]);
    assert_eq!(set(&mut archive.cluster, 1, &[(configs::TOPIC, TOPIC, "cleanup.policy", "delete")]), [ErrorCode::None]);
    assert_eq!(set(&mut archive.cluster, 1, &defaults), [ErrorCode::None; 2]);
}

#[test]
fn a_topic_is_offloaded_although_the_files_of_its_brokers_default_to_compaction() {
    let mut archive = Archive::start(1, "", "");
    for place in BROKERS {
        archive.cluster.end(place, Death::Kill);
        archive.cluster.configure(place, "log.cleanup.policy=compact\n");
        archive.settle();
    }
    archive.write(60);
    assert_eq!(archive.offset(EARLIEST_LOCAL), 96);
    archive.check_from(0);
}
