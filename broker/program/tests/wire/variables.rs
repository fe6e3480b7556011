//! Starts the program as the image `kafka` does, without a container engine. `cargo xtask long containers` uses one.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use ottla_harness::process::Process;
use ottla_wire::{MetadataRequest, MetadataResponse};
use tokio::net::TcpStream;

use crate::{ask, free_ports, hear, read};

const PATIENCE: Duration = Duration::from_secs(60);

#[tokio::test]
async fn the_start_script_runs_a_node_from_variables_and_again_on_its_disk() {
    let (folder, [port, controller, metrics]) = (tempfile::tempdir().unwrap(), free_ports());
    let (script, run) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("../../images/kafka/scripts.sh"), folder.path().join("run"));
    std::os::unix::fs::symlink(script, &run).unwrap();
    let broker = ottla_harness::process::built("ottla-broker").unwrap();
    let programs = broker.parent().unwrap();
    for cluster_id in ["given-at-first", ""] {
        let mut command = Command::new(&run);
        command.env("PATH", format!("{}:/usr/bin:/bin", programs.display())).envs([
            ("CLUSTER_ID", cluster_id.to_owned()),
            ("KAFKA_BROKER_ID", "0".to_owned()),
            ("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181".to_owned()),
            ("KAFKA_LISTENERS", format!("PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}")),
            ("KAFKA_LOG_DIRS", folder.path().join("data").display().to_string()),
            ("KAFKA_LOG4J_ROOT_LOGLEVEL", "ERROR".to_owned()),
            ("KAFKA_OTTLA_METRICS_LISTENER", format!("127.0.0.1:{metrics}")),
        ]);
        let mut node = Process::start("broker", &mut command, &folder.path().join(format!("log{cluster_id}"))).unwrap();
        for awaited in ["[KafkaServer id=0] started", "Transitioning from RECOVERY to RUNNING", "Kafka Server started"]
        {
            node.wait_for_output(awaited, PATIENCE).unwrap();
        }
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        ask(&mut stream, &MetadataRequest::default(), 12, 1).await;
        let frame = hear(&mut stream).await;
        let (_, metadata) = read::<MetadataResponse<'_>>(&frame, 12);
        assert_eq!((metadata.cluster_id.as_deref(), metadata.brokers.len()), (Some("given-at-first"), 1));
        assert!(node.terminate(PATIENCE).unwrap().success());
    }
}
