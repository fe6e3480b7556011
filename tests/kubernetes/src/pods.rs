//! A stand-in for the workload controllers, the kubelet and DNS in one namespace. It runs the pods that the operator
//! has rendered as real processes next to the control plane, so that clusters, native mirrors and HTTP
//! servers become ready. A Deployment's pods are numbered like a StatefulSet's, and are replaced all at once.
//!
//! Each pod has its own loopback address and its own folder, which is put in front of the paths in its arguments and
//! properties. Each claim is a tmpfs of the requested size. Nothing happens between calls of [`Pods::sync`].

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ottla_harness::process::{self, Process};
use ottla_harness::small_disk::SmallDisk;
use ottla_harness::{OttlaBroker, http};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{Kubectl, json_stream, own_address, with_hosts};

/// The pods of a namespace. Dropping this stops them.
#[derive(Debug)]
pub struct Pods {
    server: &'static Kubectl,
    namespace: String,
    pods: BTreeMap<String, Pod>,
    host_lines: BTreeSet<String>,
    folder: TempDir,
}

/// A pod. Its address and its disks outlive its object.
#[derive(Debug)]
pub struct Pod {
    /// Its object, as last read.
    pub object: Value,
    /// Its IP address.
    pub address: String,
    root: PathBuf,
    process: Option<Process>,
    is_stopped: bool,
    disks: BTreeMap<String, SmallDisk>,
}

/// The objects of the namespace.
struct Objects(Vec<Value>);

impl Pods {
    /// Serves a namespace that has no pods yet.
    ///
    /// # Panics
    /// When temporary files cannot be written.
    #[must_use]
    pub fn new(server: &'static Kubectl, namespace: &str) -> Pods {
        let (namespace, folder) = (namespace.to_owned(), tempfile::tempdir().expect("there is room"));
        let mut pods = Pods { server, namespace, pods: BTreeMap::new(), host_lines: BTreeSet::new(), folder };
        pods.add_host("127.0.0.1 localhost".to_owned());
        pods
    }

    /// Returns the hosts file through which other processes find the pods and their Services.
    #[must_use]
    pub fn hosts(&self) -> PathBuf {
        self.folder.path().join("hosts")
    }

    /// Returns the pods by name.
    #[must_use]
    pub fn all(&self) -> &BTreeMap<String, Pod> {
        &self.pods
    }

    /// Kills the process of a pod, and keeps it down until [`Pods::start`].
    ///
    /// # Panics
    /// When there is no such pod.
    pub fn stop(&mut self, name: &str) {
        let pod = self.pods.get_mut(name).expect("the pod exists");
        (pod.process, pod.is_stopped) = (None, true);
    }

    /// Lets the next [`Pods::sync`] start a stopped pod's container again.
    ///
    /// # Panics
    /// When there is no such pod.
    pub fn start(&mut self, name: &str) {
        self.pods.get_mut(name).expect("the pod exists").is_stopped = false;
    }

    /// Creates missing pods, updates their files, starts their processes and reports their readiness.
    ///
    /// # Panics
    /// When a process has ended by itself, or the API server fails.
    pub fn sync(&mut self) {
        let kinds = "statefulsets,deployments,pods,services,configmaps,secrets";
        let objects = Objects(self.server.list(&self.namespace, kinds, ""));
        for set in objects.of_kind("StatefulSet").chain(objects.of_kind("Deployment")) {
            self.create_pods(set, &objects);
        }
        for pod in objects.of_kind("Pod") {
            let deployment = objects.named("Deployment", text(&pod["metadata"]["ownerReferences"][0]["name"]));
            let annotations = &deployment["spec"]["template"]["metadata"]["annotations"];
            if annotations.is_object() && *annotations != pod["metadata"]["annotations"] {
                self.server.run(&["--namespace", &self.namespace, "delete", "pod", name(pod)]);
            }
        }
        for (name, pod) in &mut self.pods {
            if objects.named("Pod", name)["metadata"]["uid"] != pod.object["metadata"]["uid"] {
                pod.process = None;
            }
        }
        for object in objects.of_kind("Pod") {
            self.run(object, &objects);
        }
    }

    fn create_pods(&self, set: &Value, objects: &Objects) {
        let (metadata, spec) = (&set["metadata"], &set["spec"]);
        if set["status"]["observedGeneration"] != metadata["generation"] {
            let status = json!({"observedGeneration": metadata["generation"], "replicas": spec["replicas"]});
            self.write_status(set, &status);
        }
        let start = spec["ordinals"]["start"].as_i64().unwrap_or(0);
        let names = (start..start + spec["replicas"].as_i64().unwrap_or(1)).map(|at| format!("{}-{at}", name(set)));
        for pod_name in names.filter(|pod_name| objects.named("Pod", pod_name).is_null()) {
            let mut pod = spec["template"].clone();
            (pod["apiVersion"], pod["kind"]) = (json!("v1"), json!("Pod"));
            (pod["metadata"]["name"], pod["spec"]["subdomain"]) = (json!(pod_name), spec["serviceName"].clone());
            pod["metadata"]["ownerReferences"] = json!([{
                "apiVersion": "apps/v1", "kind": set["kind"], "name": name(set), "uid": metadata["uid"], "controller": true,
            }]);
            let mut created = Vec::new();
            for template in items(&spec["volumeClaimTemplates"]) {
                let (mut claim, claim_name) = (template.clone(), format!("{}-{pod_name}", name(template)));
                let volume = json!({"name": name(template), "persistentVolumeClaim": {"claimName": claim_name}});
                pod["spec"]["volumes"].as_array_mut().expect("our pods have volumes").push(volume);
                (claim["metadata"]["name"], claim["spec"]["volumeName"]) = (json!(claim_name), json!(claim_name));
                created.extend(Some(claim).filter(|_| !self.pods.contains_key(&pod_name)));
            }
            created.push(pod);
            let arguments = ["--namespace", &self.namespace, "create", "--validate=false", "-f", "-"];
            self.server.try_run(&arguments, &json_stream(&created)).unwrap_or_else(|error| panic!("{error}"));
        }
    }

    fn run(&mut self, object: &Value, objects: &Objects) {
        let (pod_name, hosts) = (name(object), self.hosts());
        let root = self.folder.path().join(pod_name);
        let mut pod = self.pods.remove(pod_name).unwrap_or_else(|| Pod::new(root));
        let is_new = pod.object["metadata"]["uid"] != object["metadata"]["uid"];
        pod.object = object.clone();
        let (address, namespace) = (&pod.address, self.namespace.clone());
        self.add_host(format!("{address} {pod_name}.{}.{namespace}.svc", text(&object["spec"]["subdomain"])));
        for service in objects.of_kind("Service").filter(|service| selects(service, object)).map(name) {
            self.add_host(format!("{address} {service}.{namespace}.svc {service}"));
        }
        pod.mount_volumes(objects);
        for container in items(&object["spec"]["initContainers"]).iter().filter(|_| is_new) {
            let output = with_hosts(&pod.command(container, objects), &hosts).output().expect("it starts");
            assert!(output.status.success(), "{pod_name}: {}", String::from_utf8_lossy(&output.stderr));
        }
        if let Some(process) = &mut pod.process {
            assert!(process.ended().expect("it is our child").is_none(), "{pod_name} ended: {}", process.last_lines());
        } else if !pod.is_stopped {
            let mut command = with_hosts(&pod.command(pod.container(), objects), &hosts);
            pod.process = Some(Process::start(pod_name, &mut command, &pod.root.join("log")).expect("it starts"));
        }
        let ready = if pod.is_ready() { "True" } else { "False" };
        if items(&object["status"]["conditions"]).iter().all(|one| one["type"] != "Ready" || one["status"] != ready) {
            let now = Command::new("date").args(["--utc", "+%FT%TZ"]).output().expect("date runs").stdout;
            let now = String::from_utf8_lossy(&now);
            let condition = json!({"type": "Ready", "status": ready, "lastTransitionTime": now.trim()});
            self.write_status(object, &json!({"phase": "Running", "conditions": [condition]}));
        }
        self.pods.insert(pod_name.to_owned(), pod);
    }

    fn write_status(&self, object: &Value, status: &Value) {
        let (target, patch) = (format!("{}/{}", text(&object["kind"]), name(object)), json!({"status": status}));
        let patch = format!("--patch={patch}");
        let arguments = ["--namespace", &self.namespace, "patch", &target, "--subresource=status", "--type=merge"];
        if let Err(error) = self.server.try_run(&[&arguments[..], &[&patch]].concat(), "") {
            // The operator may have deleted it meanwhile.
            assert!(error.contains("NotFound"), "{error}");
        }
    }

    /// Only ever appends, because running processes read the file at any time.
    fn add_host(&mut self, line: String) {
        if !self.host_lines.contains(&line) {
            let file = std::fs::File::options().create(true).append(true).open(self.hosts());
            file.and_then(|mut file| file.write_all(format!("{line}\n").as_bytes())).expect("there is room");
            self.host_lines.insert(line);
        }
    }
}

impl Drop for Pods {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.folder.disable_cleanup(true);
            eprintln!("the files and logs of the pods are in {}", self.folder.path().display());
        }
    }
}

impl Pod {
    /// Returns the address of the container's port with this name, if it has one.
    #[must_use]
    pub fn port(&self, port: &str) -> Option<String> {
        let found = items(&self.container()["ports"]).iter().find(|one| one["name"] == port)?;
        Some(format!("{}:{}", self.address, found["containerPort"]))
    }

    /// Returns where a path in the container is on this machine.
    #[must_use]
    pub fn path(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    fn new(root: PathBuf) -> Pod {
        let (object, address) = (Value::Null, own_address());
        Pod { object, address, root, process: None, is_stopped: false, disks: BTreeMap::new() }
    }

    fn container(&self) -> &Value {
        &self.object["spec"]["containers"][0]
    }

    fn is_ready(&self) -> bool {
        let probe = &self.container()["readinessProbe"]["httpGet"];
        let address = self.port(text(&probe["port"])).expect("our probes name their port");
        http::get(&address, text(&probe["path"])).is_ok_and(|response| response.starts_with("HTTP/1.1 200"))
    }

    fn mount_volumes(&mut self, objects: &Objects) {
        let mounts = items(&self.container()["volumeMounts"]).to_vec();
        for mount in &mounts {
            let (mut volumes, folder) =
                (items(&self.object["spec"]["volumes"]).iter(), self.path(text(&mount["mountPath"])));
            let volume = volumes.find(|volume| volume["name"] == mount["name"]).expect("a mount has its volume");
            if let Some(part) = mount["subPathExpr"].as_str() {
                let part = expand(part, &[("POD_NAME", name(&self.object).to_owned())]);
                mount_entry(&volume["secret"], &part, &folder, objects);
                continue;
            }
            std::fs::create_dir_all(&folder).expect("there is room");
            let entries =
                |kind, name: &Value| objects.named(kind, text(name))["data"].as_object().into_iter().flatten();
            for (file, contents) in entries("ConfigMap", &volume["configMap"]["name"]) {
                let mut contents = self.relocate(text(contents));
                if file == "kafka-connect.properties" {
                    contents += &format!("listeners=http://{}\n", self.port("rest-api").unwrap_or_default());
                }
                replace_file(&folder.join(file), contents.as_bytes());
            }
            for (file, contents) in entries("Secret", &volume["secret"]["secretName"]) {
                replace_file(&folder.join(file), &BASE64_STANDARD.decode(text(contents)).expect("it is base64"));
            }
            if let Some(claim) = volume["persistentVolumeClaim"]["claimName"].as_str() {
                let mount =
                    || SmallDisk::mount(&folder, &claim_size(text(&volume["name"]), objects)).expect("it mounts");
                self.disks.entry(claim.to_owned()).or_insert_with(mount);
            }
        }
    }

    /// Moves the container's paths into the pod's folder, and its listeners to the pod's address.
    fn relocate(&self, original: &str) -> String {
        let mut moved = original.replace("0.0.0.0:", &format!("{}:", self.address));
        moved = moved.replace("=http://:", &format!("=http://{}:", self.address));
        moved = moved.replace("=https://:", &format!("=https://{}:", self.address));
        moved = moved.replace("http.host=0.0.0.0", &format!("http.host={}", self.address));
        for prefix in ["/etc/ottla", "/var/lib/kafka", "/opt/kafka"] {
            moved = moved.replace(prefix, &self.path(prefix).to_string_lossy());
        }
        moved
    }

    fn command(&self, container: &Value, objects: &Objects) -> Command {
        let mut variables: Vec<(&str, String)> = Vec::new();
        for variable in items(&container["env"]) {
            let (source, entry) = (&variable["valueFrom"], &variable["valueFrom"]["configMapKeyRef"]);
            let value = match source["fieldRef"]["fieldPath"].as_str() {
                Some("status.podIP") => &json!(self.address),
                Some(field) => field.split('.').fold(&self.object, |value, key| &value[key]),
                None if entry.is_object() => {
                    &objects.named("ConfigMap", text(&entry["name"]))["data"][text(&entry["key"])]
                }
                None => &variable["value"],
            };
            variables.push((text(&variable["name"]), self.relocate(&expand(text(value), &variables))));
        }
        let program = match container["command"][0].as_str() {
            Some("/ottla-connect") => process::built("ottla-connect"),
            Some("/ottla-bridge") => process::built("ottla-bridge"),
            Some("/ottla-registry") => process::built("ottla-registry"),
            _ => OttlaBroker::binary(),
        };
        let mut command = Command::new(program.expect("the program is built"));
        let arguments = items(&container["command"]).iter().skip(1).chain(items(&container["args"]));
        command.args(arguments.map(|argument| self.relocate(&expand(text(argument), &variables))));
        command.envs(variables);
        command
    }
}

impl Objects {
    fn of_kind(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.0.iter().filter(move |object| object["kind"] == kind)
    }

    /// Returns an object, or null.
    fn named(&self, kind: &str, wanted: &str) -> &Value {
        self.0.iter().find(|object| object["kind"] == kind && name(object) == wanted).unwrap_or(&Value::Null)
    }
}

/// Writes the one entry that has the path `part` in a Secret's volume to `file`.
fn mount_entry(source: &Value, part: &str, file: &Path, objects: &Objects) {
    let item = items(&source["items"]).iter().find(|item| item["path"] == part).expect("the volume lists it");
    // The Secret may have been deleted with its cluster.
    if let Some(contents) = objects.named("Secret", text(&source["secretName"]))["data"][text(&item["key"])].as_str() {
        std::fs::create_dir_all(file.parent().expect("it is in the pod's folder")).expect("there is room");
        replace_file(file, &BASE64_STANDARD.decode(contents).expect("it is base64"));
    }
}

/// Returns the size of the claims of a volume for `mount`, which writes `Mi` as `M`.
fn claim_size(volume: &str, objects: &Objects) -> String {
    let mut templates = objects.of_kind("StatefulSet").flat_map(|set| items(&set["spec"]["volumeClaimTemplates"]));
    let template = templates.find(|template| name(template) == volume).expect("a claim has its template");
    text(&template["spec"]["resources"]["requests"]["storage"]).trim_end_matches('i').to_owned()
}

/// Replaces each `$(NAME)`.
fn expand(original: &str, variables: &[(&str, String)]) -> String {
    variables.iter().fold(original.to_owned(), |expanded, (name, value)| expanded.replace(&format!("$({name})"), value))
}

fn selects(service: &Value, pod: &Value) -> bool {
    let selector = service["spec"]["selector"].as_object();
    selector.is_some_and(|labels| labels.iter().all(|(key, value)| pod["metadata"]["labels"][key] == *value))
}

/// Replaces a file atomically, if its contents differ.
fn replace_file(file: &Path, contents: &[u8]) {
    if !std::fs::read(file).is_ok_and(|present| present == contents) {
        let draft = file.with_file_name(".draft");
        std::fs::write(&draft, contents).and_then(|()| std::fs::rename(&draft, file)).expect("there is room");
    }
}

fn name(object: &Value) -> &str {
    text(&object["metadata"]["name"])
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
