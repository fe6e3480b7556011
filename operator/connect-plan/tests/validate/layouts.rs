//! The ways in which Strimzi lets a mirror list its clusters.

use ottla_connect_plan::model::Workers;
use ottla_crds::Kind;

use crate::support::{self, lines, minimal};

fn accepted(fragment: &str) -> Workers {
    let (workers, findings) = support::workers(&minimal(Kind::KafkaMirrorMaker2, fragment));
    assert_eq!(lines(&findings), "");
    workers.unwrap()
}

#[test]
fn a_second_alias_of_the_target_names_the_connector_and_has_its_own_credentials() {
    let workers = accepted(
        "spec:
           clusters:
           - {alias: backup, bootstrapServers: 'west-kafka-bootstrap:9092', tls: {trustedCertificates: [{secretName: ca, certificate: ca.crt}]}}
           mirrors: [{targetCluster: backup}]",
    );
    let connector = &workers.connectors[0];
    assert_eq!(connector.name, "east->backup.MirrorSourceConnector");
    assert_eq!(connector.config["target.cluster.alias"], "backup");
    assert_eq!(connector.config["target.cluster.security.protocol"], "SSL");
    assert!(connector.config["target.cluster.ssl.truststore.certificates"].contains("backup"));
    assert!(workers.sources.iter().any(|cluster| cluster.alias == "backup"), "its certificates are copied");
}

#[test]
fn the_connectors_of_one_source_may_be_listed_apart() {
    let workers = accepted(
        "spec:
           mirrors:
           - {sourceConnector: null, checkpointConnector: {}, topicsPattern: 'a,b'}
           - source: {alias: east, bootstrapServers: 'east-kafka-bootstrap:9092'}
             sourceConnector: {config: {replication.policy.separator: _}}
             topicsPattern: a",
    );
    let settings = ["topics", "replication.policy.separator"];
    let found = Vec::from_iter(workers.connectors.iter().map(|one| settings.map(|key| one.config[key].as_str())));
    assert_eq!((found, workers.sources.len()), (vec![["a,b", "_"], ["a", "_"]], 1));
}
