//! The operator reconciles the manifests of every API version as they are, and the API server admits all that it makes of
//! them. `tests/api_server.rs` checks that the manifests themselves lose no field.

use std::collections::BTreeMap;
use std::path::Path;

use ottla_crds::Kind;
use ottla_test_kubernetes::operator::eventually;
use ottla_test_kubernetes::{connect_manifests, documents};
use serde_json::{Map, Value, json};

use crate::{Namespace, pod_of};

/// The value of every entry of the Secrets that manifests refer to. The operator only checks that a certificate is PEM.
const PEM: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const DIGEST: &str = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

/// The entries of Secrets and ConfigMaps, by kind and name.
type Referenced = BTreeMap<(&'static str, String), Map<String, Value>>;

/// Collects the Secrets and ConfigMaps that a part of a spec refers to. `field` is the name of that part.
fn collect(field: &str, value: &Value, found: &mut Referenced) {
    let mut add = |kind, name: &Value, keys: &[&str], text: &str| {
        let Some(name) = name.as_str() else { return };
        let entries = keys.iter().map(|key| ((*key).to_owned(), json!(text)));
        found.entry((kind, name.to_owned())).or_default().extend(entries);
    };
    let keys: Vec<&str> = ["certificate", "key", "password"].iter().filter_map(|name| value[name].as_str()).collect();
    match field {
        "pushSecret" => add("Secret", value, &[".dockerconfigjson"], "{}"),
        "secretKeyRef" => add("Secret", &value["name"], &keys, PEM),
        "logging" => add("ConfigMap", &value["name"], &["log4j.properties"], ""),
        "configMapKeyRef" | "configMap" => add("ConfigMap", &value["name"], &keys, "{}"),
        _ => add("Secret", &value["secretName"], &[&keys[..], &["ca.crt"]].concat(), PEM),
    }
    value.as_array().into_iter().flatten().for_each(|element| collect(field, element, found));
    value.as_object().into_iter().flatten().for_each(|(field, part)| collect(field, part, found));
}

/// Returns stand-ins for the Secrets and ConfigMaps that resources refer to.
fn referenced(resources: &[Value]) -> Vec<Value> {
    let mut found = Referenced::new();
    resources.iter().for_each(|resource| collect("spec", &resource["spec"], &mut found));
    let object = |((kind, name), entries): ((&str, String), _)| {
        let field = if kind == "Secret" { "stringData" } else { "data" };
        json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, field: Value::Object(entries)})
    };
    found.into_iter().map(object).collect()
}

/// Creates a pod of a StatefulSet or a Job. The priority classes that templates name do not exist, and are not under test.
fn create_pod(namespace: &Namespace, controller: &Value) -> String {
    let (mut pod, metadata) = (pod_of(controller), &controller["metadata"]);
    let name = format!("{}-0", metadata["name"].as_str().unwrap());
    pod["metadata"]["name"] = json!(name);
    pod["metadata"]["ownerReferences"] = json!([
        {"apiVersion": controller["apiVersion"], "kind": controller["kind"], "name": metadata["name"], "uid": metadata["uid"]}
    ]);
    pod["spec"].as_object_mut().unwrap().remove("priorityClassName");
    namespace.apply([pod]);
    format!("pod/{name}")
}

/// Acts as the Job controller and the kubelet for the build of an image, and waits until the Job is deleted.
fn finish_build(namespace: &Namespace, name: &str) {
    let job = format!("job/{name}-connect-build");
    let pod = create_pod(namespace, &namespace.until(&job, "exists", |_| true));
    let exit = json!({"exitCode": 0, "message": format!("registry.example.com/built@{DIGEST}")});
    let container = json!({"name": "plugins", "image": "", "imageID": "", "ready": false, "restartCount": 0, "state": {"terminated": exit}});
    let patch = json!({"status": {"phase": "Succeeded", "containerStatuses": [container]}}).to_string();
    namespace.run(&["patch", &pod, "--subresource=status", "--type=merge", "--patch", &patch]);
    eventually("the Job is deleted", || namespace.get(&job).is_null());
    let set = namespace.until(&format!("statefulset/{name}-connect"), "exists", |_| true);
    assert!(set["spec"]["template"]["spec"]["containers"][0]["image"].as_str().unwrap().ends_with(DIGEST));
}

/// Returns whether the API server has image volumes, which are on by default from Kubernetes 1.35.
fn keeps_image_volumes(namespace: &Namespace) -> bool {
    let version: Value = serde_json::from_str(&namespace.run(&["get", "--raw", "/version"])).unwrap();
    35 <= version["minor"].as_str().unwrap().parse::<u32>().unwrap()
}

fn check(file: &Path, name: &str) {
    let namespace = Namespace::new(name);
    let resources = documents(file);
    let referenced = referenced(&resources);
    if !referenced.is_empty() {
        namespace.apply(referenced);
    }
    namespace.run(&["apply", "--validate=false", "-f", &file.to_string_lossy()]);
    let operator = namespace.operator(&[]);
    for resource in &resources {
        let (kind, name) = (resource["kind"].as_str().unwrap(), resource["metadata"]["name"].as_str().unwrap());
        let Some(kind) = Kind::from_name(kind) else { continue };
        let target = format!("{}/{name}", kind.plural());
        if kind == Kind::KafkaConnector {
            namespace.says(&target, "NotReady", "KafkaConnect ");
        } else if resource["spec"]["plugins"].is_array() && !keeps_image_volumes(&namespace) {
            let refused = namespace.says(&target, "NotReady", "image volumes");
            assert_eq!(refused["status"]["conditions"][0]["reason"], "ImageVolumesUnavailable");
        } else if Kind::WORKERS.contains(&kind) {
            if resource["spec"]["build"]["output"].is_object() {
                finish_build(&namespace, name);
            }
            // Only the controllers of Kubernetes, which do not run, are awaited.
            let status = namespace.says(&target, "NotReady", "StatefulSet")["status"].clone();
            assert_eq!(status["conditions"][0]["reason"], "Creating");
            let selector = status["labelSelector"].as_str().unwrap();
            let set = namespace.run(&["get", "statefulsets", "--selector", selector, "--output=name"]);
            create_pod(&namespace, &namespace.get(set.trim()));
            // The API server has no scale for a resource without the field.
            if resource["spec"]["replicas"].is_number() {
                let path = "--output=jsonpath={.status.selector}";
                assert_eq!(namespace.run(&["get", &target, "--subresource=scale", path]), selector);
            }
        }
    }
    // A default or a normalized value that looked like a difference would make the operator write an object forever.
    let log = operator.log();
    let applied: Vec<&str> = log.lines().filter_map(|line| Some(line.split_once(" apply ")?.1)).collect();
    let is_repeated = |object: &&&str| 3 <= applied.iter().filter(|other| other == object).count();
    let has_image_volumes = resources.iter().any(|resource| resource["spec"]["plugins"].is_array());
    assert!(
        has_image_volumes || (applied.iter().find(is_repeated).is_none() && !log.contains("failed")),
        "{}",
        file.display()
    );
}

#[test]
fn every_manifest_yields_objects_and_pods_that_are_admitted() {
    let files = connect_manifests();
    assert!(5 < files.len(), "{files:?} are not all");
    std::thread::scope(|scope| {
        for file in &files {
            scope.spawn(|| check(file, &file.file_stem().unwrap().to_string_lossy()));
        }
    });
}
