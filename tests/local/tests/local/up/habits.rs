//! The commands that people know from kubectl, the exit status of a start, and manifests with many topics.

use std::process::Output;

use ottla_test_local::Local;
use ottla_test_local::example::cluster;
use serde_json::Value;

fn topic(name: &str, metadata: &str, spec: &str) -> String {
    let metadata = format!("{{name: {name}, labels: {{strimzi.io/cluster: my-cluster}}, {metadata}}}");
    format!("---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {metadata}\nspec: {spec}\n")
}

/// Starts the manifests in the background. Returns whether that succeeds, and all output.
fn detach(local: &Local) -> (bool, String) {
    let manifests = local.manifests();
    let Output { status, stdout, stderr } =
        local.run(&["up", "--host", local.host(), "-df", manifests.to_str().unwrap()]).unwrap();
    (status.success(), String::from_utf8([stdout, stderr].concat()).unwrap())
}

#[test]
fn a_start_fails_for_a_refused_topic_until_it_is_corrected() {
    let local = cluster();
    let unmanaged = topic("b", "annotations: {strimzi.io/managed: 'false'}", "{}");
    local.write("more.yaml", &(topic("a", "", r#"{config: {cleanup.policy: "\e[2J\nfine"}}"#) + &unmanaged)).unwrap();
    let (is_ready, said) = detach(&local);
    assert!(!is_ready && said.contains("a is not ready") && said.contains("ottla produce my-topic"), "{said}");
    assert!(said.contains("listener plain: PLAINTEXT, no login"), "{said}");
    for said in [said, local.said(&["status"]).unwrap()] {
        assert!(
            said.contains(r"\u{1b}[2J\nfine") && said.contains("more.yaml:5)") && !said.contains('\u{1b}'),
            "{said}"
        );
    }
    assert!(!local.said(&["get"]).unwrap().contains('\u{1b}'));
    local.end().unwrap();

    // The stored status still has the refusal.
    local.write("more.yaml", &(topic("a", "", "{}") + &unmanaged)).unwrap();
    let (is_ready, said) = detach(&local);
    assert!(is_ready, "{said}");
    local.end().unwrap();
}

#[test]
fn apply_adds_to_a_running_and_to_a_stopped_cluster() {
    let local = cluster();
    assert!(detach(&local).0);
    for (name, expected) in [("a", "a my-topic"), ("b", "a b my-topic")] {
        let file = local.state().with_file_name(format!("{name}.yaml"));
        std::fs::write(&file, topic(name, "", "{}")).unwrap();
        assert!(local.said(&["apply", "-f", file.to_str().unwrap()]).unwrap().contains(local.host()));
        let topics: Value = serde_json::from_str(&local.said(&["get", "kt", "-o", "json"]).unwrap()).unwrap();
        let mut names: Vec<&str> =
            topics["items"].as_array().unwrap().iter().filter_map(|one| one["status"]["topicName"].as_str()).collect();
        names.sort_unstable();
        assert_eq!(names.join(" "), expected);
        local.end().unwrap();
    }
}

#[test]
fn objects_are_selected_as_with_kubectl_from_any_directory_below() {
    let local = cluster();
    assert!(detach(&local).0);
    for (words, expected) in [
        ("get pods", "pod/my-cluster-dual-role-0"),
        ("get kafka/my-cluster kafkatopics.kafka.strimzi.io/my-topic", "kafka/my-cluster kafkatopic/my-topic"),
        ("describe k,knp -n default", "kafka/my-cluster kafkanodepool/dual-role"),
        ("get all my-topic -A -l strimzi.io/cluster=my-cluster", "kafkatopic/my-topic"),
    ] {
        let said = local.said(&words.split(' ').chain(["-o", "name"]).collect::<Vec<_>>()).unwrap();
        assert_eq!(said.trim().replace('\n', " "), expected, "{words}");
    }
    assert!(!local.run(&["get", "kafka", "-n", "other"]).unwrap().status.success());
    assert_eq!(local.said(&["logs", "my-cluster", "--tail", "1"]).unwrap().lines().count(), 1);

    std::os::unix::fs::symlink(local.state(), local.state().with_file_name(".ottla")).unwrap();
    let below = |words: &[&str]| {
        let mut command = std::process::Command::new(local.command(&[]).unwrap().get_program());
        command.env("XDG_CONFIG_HOME", local.state()).env_remove("OTTLA_CONTEXT");
        let output = command.args(words).env_remove("OTTLA_STATE").current_dir(local.manifests()).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(below(&["down", "--delete"]).starts_with("nothing runs here; to delete"));
    assert!(below(&["topics"]).contains("my-topic"));
    local.end().unwrap();
}

#[test]
fn more_topics_than_one_batch_become_ready_and_rivals_meet_across_batches() {
    let local = cluster();
    let many: String = (0..520).map(|number| topic(&format!("t{number}"), "", "{}")).collect();
    local.write("many.yaml", &(many + &topic("z", "", "{topicName: t0}"))).unwrap();
    let (_, said) = detach(&local);
    assert!(said.matches("is not ready").count() == 1 && said.contains("z is not ready (ResourceConflict)"), "{said}");
    assert_eq!(local.said(&["get", "topics", "-o", "wide"]).unwrap().matches("True").count(), 521);
    local.end().unwrap();
}

#[test]
fn a_later_resource_does_not_take_a_topic_even_if_its_owner_names_another_by_mistake() {
    let local = cluster();
    let owner =
        |name: &str| topic("orders", "", &format!("{{topicName: {name}, config: {{retention.ms: 987654321}}}}"));
    let rival = topic("clicks", "", "{topicName: orders, config: {retention.ms: 1}}");
    for manifests in [owner("orders"), rival.clone() + &owner("orders"), rival + &owner("other")] {
        local.write("more.yaml", &manifests).unwrap();
        let (_, said) = detach(&local);
        assert_eq!(said.contains("clicks is not ready (ResourceConflict)"), manifests.contains("clicks"), "{said}");
        assert!(local.said(&["configs", "describe", "--topic", "orders"]).unwrap().contains("987654321"));
        local.end().unwrap();
    }
}
