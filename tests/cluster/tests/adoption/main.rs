//! The nodes of a running Apache Kafka cluster are replaced by ours one at a time, and back, while Java clients write,
//! consume in groups and commit transactions.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere
#![allow(clippy::print_stdout)] // long runs show their progress and figures

mod figures;
mod kafka_3;
mod releases;
mod traffic;

use std::collections::BTreeMap;
use std::time::Instant;

use ottla_harness::java::Jars;
use ottla_test_cluster::leader::connect;
use ottla_test_cluster::{Cluster, Program, Shape, until};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::update_features_request::FeatureUpdateKey;
use ottla_wire::{
    ApiVersionsRequest, ApiVersionsResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    UpdateFeaturesRequest,
};

use self::traffic::{Clients, TOPICS, Traffic};

const PROPERTIES: [&str; 10] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:CN=node-1;User:CN=node-2;User:CN=node-3;User:CN=node-4;User:CN=node-5;User:CN=node-6",
    "allow.everyone.if.no.acl.found=true",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
    "share.coordinator.state.topic.num.partitions=3",
    "min.insync.replicas=2",
    // Apache Kafka exits if its start takes longer.
    "initial.broker.registration.timeout.ms=400000",
    // A replaced broker soon leads and coordinates again.
    "leader.imbalance.check.interval.seconds=1",
    // Each program starts from snapshots of the other.
    "metadata.log.max.record.bytes.between.snapshots=4096",
];

/// A setting of topics that Apache Kafka does not know. It must not block the way back.
const OWN_KEY: &str = "confluent.value.schema.validation";

/// The process that is killed during the replacement of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kill {
    Nothing,
    /// The old program, so that the new one recovers its logs.
    Old,
    /// The new program, as soon as it has opened the metadata log.
    New,
    /// The active controller, once the new program is in sync.
    ActiveController,
}

struct Migration {
    traffic: Traffic,
    cluster: Cluster,
    steps: usize,
}

impl Migration {
    fn start(program: Program, is_combined: bool, levels: &'static [&'static str], clients: Clients) -> Migration {
        let properties = |_| PROPERTIES.map(str::to_owned).to_vec();
        let mut cluster = Cluster::start_with(Shape::Static { program, is_combined, levels }, properties).unwrap();
        cluster.wait_for_voters().unwrap();
        Migration { traffic: Traffic::start(&mut cluster, clients), cluster, steps: 0 }
    }

    /// Returns all nodes, with the active controller last. In this order, the new program follows the old one.
    fn active_last(&mut self) -> Vec<i32> {
        let (mut ids, active) = (self.cluster.ids(), self.cluster.active_controller().unwrap());
        ids.sort_by_key(|id| *id == active);
        ids
    }

    fn replace(&mut self, id: i32, program: Program, kill: Kill) {
        let began = Instant::now();
        let cluster = &mut self.cluster;
        if kill == Kill::Old { cluster.kill_node(id) } else { cluster.end_node(id) }.unwrap();
        let state = cluster.folder().join(format!("node-{id}/data/__cluster_metadata-0/quorum-state"));
        let stopped = state.metadata().unwrap().modified().unwrap();
        cluster.start_as(id, program).unwrap();
        match kill {
            Kill::Nothing | Kill::Old => {}
            Kill::New => {
                until("quorum-state is written", || Ok((state.metadata()?.modified()? != stopped).then_some(())))
                    .unwrap();
                self.crash(id);
            }
            Kill::ActiveController => {
                self.wait_until_in_sync();
                let active = self.cluster.active_controller().unwrap();
                self.crash(active);
            }
        }
        self.wait_until_in_sync();
        self.wait_until_all_lead();
        self.steps += 1;
        self.cluster.create(&format!("step-{}", self.steps), 1, 3, 2).unwrap();
        self.change_settings();
        self.traffic.wait_for_progress(&self.cluster);
        assert_eq!(self.cluster.complaints(), [""; 0]);
        let (active, took) = (self.cluster.active_controller().unwrap(), began.elapsed());
        let leader = self.cluster.program(active);
        println!(
            "step {}: node {id} runs {program:?} after {took:.0?}, killed: {kill:?}, {leader:?} leads",
            self.steps
        );
    }

    fn crash(&mut self, id: i32) {
        self.cluster.kill_node(id).unwrap();
        // Apache Kafka halts if it has lost its election state and is told that it still leads.
        self.cluster.active_controller().unwrap();
        self.cluster.start_as(id, self.cluster.program(id)).unwrap();
    }

    fn wait_until_in_sync(&mut self) {
        self.cluster.wait_for_voters().unwrap();
        for topic in TOPICS.into_iter().chain(["__consumer_offsets", "__transaction_state"]) {
            self.cluster.wait_until_in_sync(topic).unwrap();
        }
    }

    fn wait_until_all_lead(&mut self) {
        until("the preferred replicas lead", || {
            Ok(self.cluster.partitions("sink")?.iter().all(|one| one.leader == one.replicas[0]).then_some(()))
        })
        .unwrap();
    }

    /// Changes settings of a topic through every broker.
    fn change_settings(&self) {
        let is_ours = self.cluster.ids().into_iter().all(|id| self.cluster.program(id) == Program::Ottla);
        let is_before_4_3 = |id| matches!(self.cluster.program(id), Program::ApacheKafkaOf(jars) if ![Jars::Kafka, Jars::Tools].contains(&jars));
        for address in self.cluster.brokers().values() {
            if is_ours {
                configure(address, OWN_KEY, Some("false"));
            } else if self.cluster.ids().into_iter().any(is_before_4_3) {
                // These controllers refuse every other change to a topic with an unknown key.
                configure(address, OWN_KEY, None);
            }
            configure(address, "retention.ms", Some(&(1_000_000_000 + self.steps).to_string()));
        }
    }

    fn raise_kraft_version(&self) {
        let update = FeatureUpdateKey { feature: "kraft.version".into(), max_version_level: 1, ..Default::default() };
        let request = UpdateFeaturesRequest { feature_updates: vec![update].into(), ..Default::default() };
        until("kraft.version is 1", || {
            connect(self.cluster.brokers().values().next().unwrap())?.ask(&request, 2)?;
            Ok(levels(&self.cluster).iter().all(|levels| levels.contains_key("kraft.version")).then_some(()))
        })
        .unwrap();
    }
}

/// Returns what `read` finds in a broker's ApiVersions response.
fn api_versions<T>(address: &str, read: impl Fn(ApiVersionsResponse<'_>) -> T) -> T {
    let (client_software_name, client_software_version) = ("test".into(), "1".into());
    let request = ApiVersionsRequest { client_software_name, client_software_version, ..Default::default() };
    let ask = || {
        let mut peer = connect(address)?;
        let answer = peer.ask(&request, 4)?;
        Ok(Some(read(peer.read(&answer))))
    };
    until("a broker answers", ask).unwrap()
}

/// Returns the feature levels above 0 that each broker reports.
fn levels(cluster: &Cluster) -> Vec<BTreeMap<String, i16>> {
    let read = |response: ApiVersionsResponse<'_>| {
        let enabled = response.finalized_features.iter().filter(|feature| 0 < feature.max_version_level);
        enabled.map(|feature| (feature.name.into_owned(), feature.max_version_level)).collect()
    };
    cluster.brokers().values().map(|address| api_versions(address, read)).collect()
}

/// Sets or deletes a setting of the topic `source` through a broker.
fn configure(address: &str, key: &str, value: Option<&str>) {
    let config =
        AlterableConfig { name: key.into(), config_operation: value.is_none().into(), value: value.map(Into::into) };
    let topic = AlterConfigsResource { resource_type: 2, resource_name: "source".into(), configs: vec![config].into() };
    let request = IncrementalAlterConfigsRequest { resources: vec![topic].into(), validate_only: false };
    until(&format!("{key} is changed"), || {
        let mut peer = connect(address)?;
        let answer = peer.ask(&request, 1)?;
        let response: IncrementalAlterConfigsResponse<'_> = peer.read(&answer);
        anyhow::ensure!(response.responses.iter().all(|topic| topic.error_code == 0), "{response:?}");
        Ok(Some(()))
    })
    .unwrap();
}

#[test]
fn a_static_quorum_of_apache_kafka_becomes_ours_and_returns() {
    let apache = Program::ApacheKafkaOf(Jars::Tools);
    let mut migration = Migration::start(apache, true, &[], Clients::Patient);
    let before = levels(&migration.cluster);
    for (program, kills) in [
        (Program::Ottla, [Kill::Nothing, Kill::New, Kill::Nothing]),
        (apache, [Kill::Old, Kill::Nothing, Kill::Nothing]),
    ] {
        for (id, kill) in migration.active_last().into_iter().zip(kills) {
            migration.replace(id, program, kill);
        }
        assert_eq!(levels(&migration.cluster), before);
    }
    println!("{}", migration.traffic.end(&migration.cluster));
}
