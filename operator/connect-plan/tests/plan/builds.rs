//! A `build` with an `output`: the Job, its image, and the workers in the meantime.

use ottla_crds::raw::WorkerResource;
use ottla_model::ObjectKind;
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, assert_state, change, connect, failing, running};

const JOB: &str = "my-connect-build";

fn build(version: u32) -> Value {
    let artifact = json!({"type": "jar", "url": format!("https://files.example/plugin-{version}.jar")});
    let output = json!({"type": "docker", "image": "registry.example/connect:latest"});
    json!({"build": {"output": output, "plugins": [{"name": "plugin", "artifacts": [artifact]}]}})
}

/// Ends the Job as Kubernetes would.
fn end(namespace: &mut Namespace, exit_code: i32, message: &str) {
    let job = namespace.get(ObjectKind::Job, JOB).clone();
    let container = json!({"name": "plugins", "state": {"terminated": {"exitCode": exit_code, "message": message}}});
    namespace.create_pod("my-connect-build-x", &job, failing("containerStatuses", &container));
    let condition = json!({"type": if exit_code == 0 { "Complete" } else { "Failed" }, "status": "True"});
    namespace.patch(&ObjectKind::Job.named(JOB), &json!({"status": {"conditions": [condition]}}));
}

fn images(namespace: &Namespace) -> Vec<&str> {
    let workers = namespace.world.of_kind(ObjectKind::Pod).filter(|(name, _)| !name.starts_with(JOB));
    workers.map(|(_, pod)| pod["spec"]["containers"][0]["image"].as_str().unwrap()).collect()
}

fn has_job(namespace: &Namespace) -> bool {
    namespace.world.named(ObjectKind::Job, JOB).is_some()
}

/// Returns a setting that workers may not start with before they have the new image.
fn new_class() -> Value {
    json!({"config": {"value.converter": "com.example.AvroConverter"}})
}

fn built() -> (Namespace, WorkerResource) {
    let (mut namespace, mut connect) = (Namespace::default(), connect(&build(1)));
    namespace.secret("user", &[("password", "first")]);
    let password = json!({"secretName": "user", "password": "password"});
    change(&mut connect, &json!({"authentication": {"type": "plain", "username": "u", "passwordSecret": password}}));
    namespace.converge(&mut connect);
    assert_state(&connect, "NotReady Creating", "waiting for Job my-connect-build to build the image");
    assert!(images(&namespace).is_empty());
    end(&mut namespace, 0, "registry.example/connect@sha256:1\n");
    namespace.converge(&mut connect);
    assert_state(&connect, "Ready", "");
    assert_eq!(images(&namespace), ["registry.example/connect@sha256:1"; 3]);
    assert!(!has_job(&namespace));
    (namespace, connect)
}

#[test]
fn workers_keep_their_image_until_a_new_one_is_pushed() {
    let (mut namespace, mut connect) = built();
    change(&mut connect, &build(2));
    namespace.converge(&mut connect);
    assert_state(&connect, "Ready", "");
    assert_eq!(connect.status["observedGeneration"], 2);
    end(&mut namespace, 1, "plugin: the checksum is abc, not def; correct sha512sum");
    let api = namespace.converge(&mut connect).pop().unwrap().api.unwrap();
    assert_state(&connect, "NotReady BuildFailed", "the checksum is abc, not def; correct sha512sum");
    assert!(namespace.restarted.is_empty() && api.ready == 3);

    change(&mut connect, &build(3));
    namespace.converge(&mut connect);
    end(&mut namespace, 0, "registry.example/connect@sha256:3");
    namespace.converge(&mut connect);
    assert_state(&connect, "Ready", "");
    assert_eq!(images(&namespace), ["registry.example/connect@sha256:3"; 3]);
}

#[test]
fn going_back_or_removing_the_build_ends_its_job() {
    for (fields, image) in
        [(build(1), "registry.example/connect@sha256:1"), (json!({"build": null}), "localhost/ottla/connect:current")]
    {
        let (mut namespace, mut connect) = built();
        change(&mut connect, &build(2));
        namespace.converge(&mut connect);
        assert!(has_job(&namespace));
        change(&mut connect, &fields);
        namespace.converge(&mut connect);
        assert!(!has_job(&namespace));
        assert_eq!(images(&namespace), [image; 3]);
    }
}

#[test]
fn an_annotation_forces_exactly_one_build() {
    for is_on_resource in [true, false] {
        let (mut namespace, mut connect) = built();
        let request = json!({"metadata": {"annotations": {"strimzi.io/force-rebuild": "true"}}});
        match is_on_resource {
            true => annotate(&mut connect, "strimzi.io/force-rebuild", "true"),
            false => namespace.patch(&ObjectKind::StatefulSet.named("my-connect"), &request),
        }
        namespace.converge(&mut connect);
        end(&mut namespace, 0, "registry.example/connect@sha256:2");
        namespace.converge(&mut connect);
        assert_eq!(images(&namespace), ["registry.example/connect@sha256:2"; 3]);
        assert!(!has_job(&namespace) && namespace.plan(&connect).plan.is_settled());
    }
}

#[test]
fn a_job_that_has_lost_its_digest_runs_again() {
    let (mut namespace, mut connect) = (Namespace::default(), connect(&build(1)));
    namespace.converge(&mut connect);
    end(&mut namespace, 0, "registry.example/connect@sha256:1");
    namespace.world.remove(&ObjectKind::Pod.named("my-connect-build-x"));
    namespace.converge(&mut connect);
    assert!(namespace.get(ObjectKind::Job, JOB)["status"].is_null());
}

#[test]
fn workers_are_scaled_while_a_build_is_pending_or_has_failed() {
    for has_failed in [false, true] {
        let (mut namespace, mut connect) = built();
        let kept = |namespace: &Namespace| {
            let template = &namespace.get(ObjectKind::StatefulSet, "my-connect")["spec"]["template"];
            let configs: Vec<_> = namespace.world.of_kind(ObjectKind::ConfigMap).map(|(_, config)| config).collect();
            json!([template, configs])
        };
        let before = kept(&namespace);
        change(&mut connect, &build(2));
        change(&mut connect, &new_class());
        namespace.converge(&mut connect);
        if has_failed {
            end(&mut namespace, 1, "plugin: the checksum is abc, not def");
        }
        for replicas in [5_usize, 2] {
            change(&mut connect, &json!({"replicas": replicas}));
            namespace.converge(&mut connect);
            assert_state(&connect, if has_failed { "NotReady BuildFailed" } else { "Ready" }, "");
            assert_eq!(images(&namespace), vec!["registry.example/connect@sha256:1"; replicas]);
            assert_eq!(connect.status["replicas"], replicas);
            let budget = namespace.get(ObjectKind::PodDisruptionBudget, "my-connect");
            assert_eq!(budget["spec"]["minAvailable"], replicas - 1);
            assert_eq!(kept(&namespace), before);
            assert!(namespace.restarted.is_empty() && has_job(&namespace));
        }

        change(&mut connect, &build(3));
        namespace.converge(&mut connect);
        end(&mut namespace, 0, "registry.example/connect@sha256:3");
        namespace.converge(&mut connect);
        assert_state(&connect, "Ready", "");
        assert_eq!(images(&namespace), ["registry.example/connect@sha256:3"; 2]);
    }
}

#[test]
fn workers_that_need_the_new_image_start_with_the_old_one_only_in_their_old_group() {
    for (fields, started) in
        [(json!({}), 2), (json!({"config": {"group.id": "other"}}), 0), (json!({"bootstrapServers": "other:9092"}), 0)]
    {
        let (mut namespace, mut connect) = built();
        change(&mut connect, &build(2));
        change(&mut connect, &new_class());
        change(&mut connect, &json!({"replicas": 0}));
        namespace.converge(&mut connect);
        assert!(images(&namespace).is_empty());
        change(&mut connect, &fields);
        change(&mut connect, &json!({"replicas": 2}));
        namespace.converge(&mut connect);
        assert_eq!(images(&namespace), vec!["registry.example/connect@sha256:1"; started], "{fields}");
    }
}

#[test]
fn workers_that_stop_during_a_build_are_counted_until_they_are_gone() {
    let (mut namespace, mut connect) = built();
    namespace.are_pods_slow = true;
    change(&mut connect, &build(2));
    change(&mut connect, &json!({"replicas": 0}));
    namespace.converge(&mut connect);
    assert_eq!(namespace.get(ObjectKind::StatefulSet, "my-connect")["spec"]["replicas"], 0);
    assert_eq!((images(&namespace).len(), &connect.status["replicas"]), (3, &json!(3)));
}

#[test]
fn credentials_are_rotated_while_a_build_is_pending_or_has_failed() {
    for (fields, has_failed) in [(json!({}), false), (json!({}), true), (new_class(), false), (new_class(), true)] {
        let (mut namespace, mut connect) = built();
        change(&mut connect, &build(2));
        change(&mut connect, &fields);
        namespace.converge(&mut connect);
        if has_failed {
            end(&mut namespace, 1, "plugin: the checksum is abc, not def");
        }
        namespace.secret("user", &[("password", "second")]);
        namespace.converge(&mut connect);
        assert_eq!(namespace.entry("my-connect-credentials", "_jaas_user_password"), "second");
        assert_eq!(namespace.restarted, ["my-connect-0", "my-connect-1", "my-connect-2"], "{fields}");
        assert_eq!(images(&namespace), ["registry.example/connect@sha256:1"; 3]);
        assert!(!namespace.get(ObjectKind::ConfigMap, "my-connect-config").to_string().contains("Avro"));
    }
}

#[test]
fn settings_that_need_no_new_plugin_do_not_wait_for_the_build() {
    let (mut namespace, mut connect) = built();
    change(&mut connect, &json!({"replicas": 0}));
    namespace.converge(&mut connect);
    change(&mut connect, &build(2));
    change(&mut connect, &json!({"replicas": 2, "config": {"offset.flush.interval.ms": 1234}}));
    namespace.converge(&mut connect);
    assert_eq!(images(&namespace), ["registry.example/connect@sha256:1"; 2]);
    assert!(namespace.get(ObjectKind::ConfigMap, "my-connect-config").to_string().contains("ms=1234"));
}

#[test]
fn workers_keep_downloaded_plugins_until_an_image_has_them() {
    let mut downloading = build(1);
    downloading["build"].as_object_mut().unwrap().remove("output");
    let (mut namespace, mut connect) = running(connect(&downloading));
    change(&mut connect, &build(1));
    namespace.converge(&mut connect);
    assert!(has_job(&namespace) && namespace.restarted.is_empty());
}
