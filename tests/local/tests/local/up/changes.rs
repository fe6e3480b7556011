//! `ottla apply` and `ottla delete` return once their change is in effect, and `ottla up` continues where they ended.

use ottla_local::{View, folder};
use ottla_test_local::Local;

/// Runs a line in the folder of the manifests, checks its exit status, and returns all output.
#[track_caller]
fn run(local: &Local, line: &str, succeeds: bool) -> String {
    let words: Vec<&str> = line.split(' ').collect();
    let output = local.command(&words).unwrap().current_dir(local.manifests()).output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.success(), succeeds, "{line}: {said}");
    said
}

fn view(local: &Local) -> View {
    folder::view(&local.state()).unwrap().unwrap()
}

fn write_topic(local: &Local, replicas: u8) {
    let head = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic";
    let metadata = "{name: orders, labels: {strimzi.io/cluster: my-cluster}}";
    local.write("orders.yaml", &format!("{head}\nmetadata: {metadata}\nspec: {{replicas: {replicas}}}\n")).unwrap();
}

#[test]
fn apply_waits_for_nodes_to_join_and_to_leave_or_says_why_they_stay() {
    let local = Local::new();
    let manifest = local.said(&["init", "-"]).unwrap();
    let scale = |nodes: u8| local.write("kafka.yaml", &manifest.replace("replicas: 1", &format!("replicas: {nodes}")));
    let apply = "apply --timeout 3m -f kafka.yaml orders.yaml";
    let said = run(&local, &format!("up -d --host {}", local.host()), true);
    assert!(!said.contains("warning"), "{said}");

    scale(3).unwrap();
    write_topic(&local, 3);
    run(&local, apply, true);
    assert_eq!(view(&local).nodes.iter().filter(|node| node.is_ready).count(), 3);

    write_topic(&local, 4);
    let said = run(&local, apply, false);
    assert!(said.contains("spec.replicas: must not exceed"), "{said}");

    write_topic(&local, 3);
    scale(2).unwrap();
    let said = run(&local, apply, false);
    assert!(said.contains("orders-0 has more replicas than brokers would be left"), "{said}");

    write_topic(&local, 2);
    run(&local, apply, true);
    assert_eq!(local.nodes().unwrap().len(), 2);
    local.end().unwrap();
}

#[test]
fn the_default_cluster_keeps_its_records_until_its_volumes_are_deleted() {
    let local = Local::new();
    let up = format!("up -d --host {}", local.host());
    run(&local, &up, true);
    run(&local, "produce orders --value kept", true);
    assert!(run(&local, "down --delete", true).contains("`ottla down --delete --volumes`"));
    run(&local, &up, true);
    assert!(run(&local, "consume orders --end", true).contains("kept"));
    run(&local, "down --delete --volumes", true);
    assert!(!local.state().exists());
}

#[test]
fn a_namespace_and_a_deletion_outlast_a_restart() {
    let local = Local::new();
    let up = format!("up -d --host {}", local.host());
    run(&local, "init", true);
    write_topic(&local, 1);
    run(&local, &format!("{up} -n shop -f ."), true);
    assert!(run(&local, "apply -n bank -f kafka.yaml", false).contains("--namespace must be shop"));
    assert!(run(&local, "delete -f kafka.yaml", false).contains("nothing would be left to run"));
    let said = run(&local, "delete -f orders.yaml", true);
    assert!(said.contains("deleted KafkaTopic shop/orders") && !said.contains("is ready"), "{said}");
    assert!(view(&local).topics.is_empty());
    local.end().unwrap();

    run(&local, &up, true);
    assert!(view(&local).topics.is_empty());
    assert!(run(&local, "topics", true).contains("orders"));
    run(&local, "apply -f orders.yaml", true);
    assert_eq!(view(&local).topics[0].namespace(), "shop");
    local.end().unwrap();

    std::fs::remove_file(local.state().join("view.json")).unwrap();
    assert!(run(&local, &up, false).contains("whose manifests are not known"));
}
