//! What only Kafka 3.9 demands: an election without pre-votes, older versions of forwarded requests, and removed settings.

use ottla_harness::java::Jars;
use ottla_test_cluster::{Cluster, Program, Shape, until};
use ottla_wire::ApiKey;

use crate::{PROPERTIES, api_versions, configure};

const APACHE: Program = Program::ApacheKafkaOf(Jars::Kafka3_9);

#[test]
fn our_node_follows_kafka_3_and_is_elected_by_it() {
    let shape = Shape::Static { program: APACHE, is_combined: true, levels: &[] };
    let mut cluster = Cluster::start_with(shape, |_| PROPERTIES.map(str::to_owned).to_vec()).unwrap();
    cluster.wait_for_voters().unwrap();
    cluster.create("source", 1, 3, 2).unwrap();
    let (ours, behind, lost) = (1, 2, 3);
    let address = cluster.brokers()[&ours].clone();
    configure(&address, "message.downconversion.enable", Some("false"));

    // A stall can make our node the leader by chance. It then gives way by restarting.
    until("our node offers only the versions of Kafka's controller", || {
        if cluster.program(ours) == APACHE || cluster.active_controller()? == ours {
            cluster.end_node(ours)?;
            cluster.active_controller()?;
            cluster.start_as(ours, Program::Ottla)?;
            cluster.wait_until_in_sync("source")?;
        }
        Ok((forwarded_versions(&address) == [Some(0), Some(1), None]).then_some(()))
    })
    .unwrap();

    // Only our node has the last record afterwards, so no other can win.
    cluster.end_node(behind).unwrap();
    configure(&address, "retention.ms", Some("1000000"));
    cluster.kill_node(lost).unwrap();
    cluster.start_node(behind).unwrap();
    assert_eq!(cluster.active_controller().unwrap(), ours);
    configure(&address, "retention.ms", Some("2000000"));
    until("all versions are offered", || Ok((forwarded_versions(&address) == [1, 2, 0].map(Some)).then_some(())))
        .unwrap();
}

/// Returns a broker's newest versions of the forwarded APIs that have changed since Kafka 3.9.
fn forwarded_versions(address: &str) -> [Option<i16>; 3] {
    api_versions(address, |response| {
        [ApiKey::AlterPartitionReassignments, ApiKey::UpdateFeatures, ApiKey::UnregisterController]
            .map(|api| response.api_keys.iter().find(|one| one.api_key == api.key()).map(|one| one.max_version))
    })
}
