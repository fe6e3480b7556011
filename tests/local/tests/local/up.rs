//! The guarantees of `ottla up` itself: locking of the folder, stopping nodes when it dies, following changes of the
//! manifests, and which data is deleted.

mod advice;
mod changes;
mod forecast;
mod habits;
mod healing;
mod histories;
mod outages;
mod pools;
mod trash;

use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use ottla_test_local::Local;
use ottla_test_local::example::{KAFKA, TOPIC, await_ready, cluster, consume, manifest, produce, start, write_cluster};
use ottla_test_local::local::{signal, wait};
use ottla_test_scenarios::Driver;

fn address(local: &Local) -> String {
    local.get(KAFKA).unwrap()["status"]["listeners"][0]["bootstrapServers"].as_str().unwrap().to_owned()
}

#[test]
fn a_second_up_in_the_same_folder_is_refused_and_the_first_goes_on() {
    let local = cluster();
    start(&local);
    let before = Local::nodes(&local).unwrap();
    let folder = local.manifests();
    for more in [&[][..], &["--detach"]] {
        let refused = local.run(&[&["up", "--filename", folder.to_str().unwrap()], more].concat()).unwrap();
        let said = String::from_utf8(refused.stderr).unwrap();
        assert!(!refused.status.success() && said.contains("is in use: `ottla up` already runs there"), "{said}");
    }
    produce(&local, &[], 0..10);
    assert_eq!(Local::nodes(&local).unwrap(), before);
    local.end().unwrap();
}

#[test]
fn clusters_run_side_by_side_beside_a_program_that_has_their_port() {
    let first = cluster();
    // Occupy the manifest's port. The second cluster shares the address, so it also finds the first one's ports taken.
    let busy = TcpListener::bind((first.host(), 9092)).unwrap();
    let second = Local::at(first.host());
    write_cluster(&second);
    for local in [&first, &second] {
        start(local);
    }
    produce(&first, &[], 0..10);
    produce(&second, &[], 10..30);
    let addresses = [address(&first), address(&second)];
    assert!(addresses[0] != addresses[1] && addresses.iter().all(|address| !address.ends_with(":9092")));
    assert_eq!(consume(&first, &[]), (0..10).collect());

    // The advertised address stays the same, even after the manifest's port has become free.
    drop(busy);
    first.end().unwrap();
    start(&first);
    assert_eq!([address(&first), address(&second)], addresses);
    assert_eq!(consume(&second, &[]), (10..30).collect());
    first.end().unwrap();
    second.end().unwrap();
}

#[test]
fn nodes_end_with_a_killed_up_and_the_next_one_has_every_record() {
    let local = Local::new();
    local.write("kafka.yaml", &manifest("growing-and-shrinking.yaml")).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml").replace("replicas: 1", "replicas: 2")).unwrap();
    start(&local);
    produce(&local, &[], 0..500);
    local.kill_up().unwrap();
    wait("no process is left", || Ok(local.processes()?.is_empty().then_some(()))).unwrap();
    start(&local);
    assert_eq!(consume(&local, &[]), (0..500).collect());
    local.end().unwrap();
}

#[test]
fn a_detached_up_returns_when_all_is_ready_and_ends_by_down() {
    let local = cluster();
    let folder = local.manifests();
    let arguments = ["up", "--host", local.host(), "-df", folder.to_str().unwrap()];
    let said = local.said(&arguments).unwrap();
    assert!(said.contains(&address(&local)), "{said}");
    produce(&local, &[], 0..10);
    assert_eq!(consume(&local, &[]), (0..10).collect());
    assert!(local.said(&["status"]).unwrap().contains("1/1"));
    local.end().unwrap();
    assert!(local.said(&["status"]).unwrap().contains("Stopped"));
}

#[test]
fn deleting_spares_the_volumes_that_are_not_to_go_with_their_cluster() {
    let local = cluster();
    let kept = manifest("kafka.yaml").replace("deleteClaim: true", "deleteClaim: false");
    local.write("kafka.yaml", &kept).unwrap();
    start(&local);
    produce(&local, &[], 0..10);
    let said = local.down(&["--delete"]).unwrap();
    assert!(said.contains("data-my-cluster-dual-role-0"), "{said}");
    // A later cluster of the same name has the records, and deletes them once `deleteClaim` is set.
    start(&local);
    assert_eq!(consume(&local, &[]), (0..10).collect());
    local.write("kafka.yaml", &manifest("kafka.yaml")).unwrap();
    let is_marked =
        || Ok(local.said(&["get", "persistentvolumeclaim"])?.contains("delete-claim: 'true'").then_some(()));
    wait("the volume is marked", is_marked).unwrap();
    local.down(&["--delete"]).unwrap();
    assert!(!local.state().exists());
}

#[test]
fn a_broken_file_changes_nothing_until_it_is_fixed() {
    let local = cluster();
    start(&local);
    let before = Local::nodes(&local).unwrap();
    local.write("topic.yaml", "kind: [").unwrap();
    let is_named = || Ok(local.said(&["status"])?.contains("topic.yaml:1: kind: not valid YAML").then_some(()));
    wait("the file is named", is_named).unwrap();
    produce(&local, &[], 0..10);
    local.await_condition(TOPIC, "Ready", "").unwrap();
    assert_eq!(Local::nodes(&local).unwrap(), before);

    local.write("topic.yaml", &manifest("topic.yaml").replace("partitions: 3", "partitions: 4")).unwrap();
    wait("the file is read", || Ok((local.get(TOPIC)?["spec"]["partitions"] == 4).then_some(()))).unwrap();
    local.await_condition(TOPIC, "Ready", "").unwrap();
    assert!(!local.said(&["status"]).unwrap().contains("not valid YAML"));
    assert_eq!(Local::nodes(&local).unwrap(), before);
    local.end().unwrap();
}

#[test]
fn a_cluster_whose_document_is_deleted_ends_and_comes_back_with_its_data() {
    let local = cluster();
    let other = manifest("kafka.yaml").replace("my-cluster", "other").replace("name: dual-role", "name: one");
    local.write("other.yaml", &other).unwrap();
    let forever = manifest("kafka.yaml").replace("    config:\n", "    config:\n      log.retention.ms: -1\n");
    local.write("kafka.yaml", &forever).unwrap();
    start(&local);
    local.await_condition("kafka/other", "Ready", "").unwrap();
    produce(&local, &["--cluster", "my-cluster"], 0..10);
    let nodes = || -> Vec<String> { Local::nodes(&local).unwrap().into_keys().collect() };
    assert_eq!(nodes(), ["my-cluster-dual-role-0", "other-one-0"]);

    std::fs::remove_file(local.manifests().join("kafka.yaml")).unwrap();
    wait("its node has ended", || Ok((nodes() == ["other-one-0"]).then_some(()))).unwrap();
    let is_told = || Ok((!local.said(&["status"])?.contains("my-cluster-dual-role-0")).then_some(()));
    wait("its node is not shown any more", is_told).unwrap();
    local
        .await_condition(TOPIC, "NotReady", "there is no Kafka my-cluster in the namespace default of these files")
        .unwrap();
    local.write("kafka.yaml", &manifest("kafka.yaml")).unwrap();
    await_ready(&local);
    local.await_condition(KAFKA, "Warning", "omits log.retention.ms=-1, which the cluster keeps").unwrap();
    assert_eq!(consume(&local, &["--cluster", "my-cluster"]), (0..10).collect());
    local.end().unwrap();
}

/// Returns all files in a folder, recursively.
fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).unwrap().flatten().map(|entry| entry.path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
fn keys_and_secrets_are_for_their_owner_alone() {
    let local = cluster();
    let secret = "kind: Secret\napiVersion: v1\nmetadata: {name: password}\nstringData: {password: swordfish}\n";
    local.write("secret.yaml", secret).unwrap();
    start(&local);
    let for_others = |path: &Path| std::fs::metadata(path).unwrap().permissions().mode() & 0o077;
    assert_eq!(for_others(&local.state()), 0, "nobody else gets into the folder");
    let is_secret = |path: &PathBuf| {
        let text = String::from_utf8_lossy(&std::fs::read(path).unwrap()).into_owned();
        // The last two are "-----BEGIN" and "swordfish" in base64, as Secrets store them.
        ["PRIVATE KEY", "LS0tLS1CRUdJTi", "c3dvcmRmaXNo"].iter().any(|sign| text.contains(sign))
    };
    // These files are about to be renamed, which keeps their mode.
    let is_lasting = |path: &PathBuf| path.extension().is_none_or(|end| end != "new");
    let secrets: Vec<PathBuf> = files(&local.state()).into_iter().filter(is_lasting).filter(is_secret).collect();
    assert!(2 <= secrets.len(), "the state and the node's key: {secrets:?}");
    for file in &secrets {
        assert_eq!(for_others(file), 0, "{}", file.display());
    }
    let shown = local.said(&["get"]).unwrap();
    assert!(shown.contains("kind: Secret") && !shown.contains("c3dvcmRmaXNo") && !shown.contains("LS0tLS1CRUdJTi"));
    local.end().unwrap();
}

#[test]
fn an_interrupted_up_ends_its_nodes() {
    let local = cluster();
    start(&local);
    let is_up = |command: &Vec<String>| command.iter().any(|word| word == "up");
    let (up, _) = local.processes().unwrap().into_iter().find(|(_, command)| is_up(command)).unwrap();
    signal("INT", up).unwrap();
    wait("no process is left", || Ok(local.processes()?.is_empty().then_some(()))).unwrap();
    assert!(local.log_of_up().contains("their data stays"), "{}", local.log_of_up());
}

#[test]
fn logging_changes_the_levels_and_the_format_of_a_running_node() {
    let local = cluster();
    start(&local);
    let before = Local::nodes(&local).unwrap();
    let loggers = "{logger.requestlogger.level: DEBUG, appender.console.layout.type: JsonTemplateLayout}";
    let logging = format!("\n  kafka:\n    logging: {{type: inline, loggers: {loggers}}}\n");
    local.write("kafka.yaml", &manifest("kafka.yaml").replace("\n  kafka:\n", &logging)).unwrap();
    let line = wait("a request is logged as JSON", || {
        local.said(&["topics", "list"])?;
        let log = local.said(&["logs", before.keys().next().unwrap()])?;
        let mut lines = log.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
        Ok(lines.find(|line| line["api"] == "Metadata"))
    })
    .unwrap();
    assert_eq!([&line["level"], &line["target"]], ["DEBUG", "kafka.request.logger"]);
    assert_eq!(Local::nodes(&local).unwrap(), before);
    local.end().unwrap();
}

#[test]
fn the_commands_of_the_quick_start_work_outside_the_checkout() {
    let ottla = ottla_harness::process::built("ottla").unwrap();
    ottla_harness::quick_start::QuickStart::play(ottla.parent().unwrap()).unwrap();
}
