//! Runs kubectl against the real API server and etcd of `cargo xtask kubernetes up --control-plane-only`. There are no
//! nodes and no controllers, so objects stay as they were written.
//!
//! The control plane is started if necessary. If that fails, the test fails.

pub mod broker;
pub mod console;
pub mod controllers;
pub mod operator;
pub mod pods;
pub mod reader;
pub mod worker;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, Ordering};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::reader::Reader;

/// Runs kubectl against the API server.
#[derive(Debug)]
pub struct Kubectl {
    environment: Vec<(String, String)>,
    reader: OnceLock<Reader>,
}

/// Returns the root of the checkout.
#[must_use]
pub fn checkout() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate lies two folders below the root")
}

/// Returns the test manifests of clusters, topics and users, in all API versions.
#[must_use]
pub fn manifests() -> Vec<PathBuf> {
    yaml_files("tests/manifests")
}

/// Returns the test manifests of Connect and MirrorMaker, in all API versions.
#[must_use]
pub fn connect_manifests() -> Vec<PathBuf> {
    yaml_files("tests/manifests/connect")
}

/// Returns the test manifests of bridges and registries, in all API versions.
#[must_use]
pub fn http_manifests() -> Vec<PathBuf> {
    yaml_files("tests/manifests/http")
}

/// Returns a loopback address that no other test uses, for a server whose port is fixed.
fn own_address() -> String {
    static NEXT: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    format!("127.{}.{low}.{}", high | 0x80, NEXT.fetch_add(1, Ordering::Relaxed))
}

fn yaml_files(folder: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(checkout().join(folder)).expect("the manifests are there").flatten();
    let files = entries.map(|entry| entry.path());
    let mut files: Vec<PathBuf> =
        files.filter(|file| file.extension().is_some_and(|extension| extension == "yaml")).collect();
    files.sort();
    files
}

/// Returns the YAML documents of a file.
#[must_use]
pub fn documents(file: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(file).expect("it can be read");
    let documents = serde_yaml::Deserializer::from_str(&text);
    let documents = documents.map(|document| Value::deserialize(document).expect("it is YAML"));
    documents.filter(|document| !document.is_null()).collect()
}

/// Joins documents into one input for kubectl. A `List` would make kubectl validate on the client, which is slow.
#[must_use]
pub fn json_stream<'a>(documents: impl IntoIterator<Item = &'a Value>) -> String {
    documents.into_iter().map(Value::to_string).collect::<Vec<_>>().join("\n")
}

/// Makes a Kafka resource use ECDSA keys. Generating the RSA keys of a cluster takes the operator several seconds.
pub fn use_ecdsa(kafka: &mut Value) {
    kafka["metadata"]["annotations"]["ottla.io/key-algorithm"] = json!("ECDSA");
}

/// Wraps a command so that it sees this file as `/etc/hosts`. That needs root. The process id is that of the program itself.
#[must_use]
pub fn with_hosts(program: &Command, hosts: &Path) -> Command {
    let mut command = Command::new("unshare");
    command.args(["--mount", "--propagation", "private", "sh", "-c", r#"mount --bind "$0" /etc/hosts && exec "$@""#]);
    command.arg(hosts).arg(program.get_program()).args(program.get_args());
    command.envs(program.get_envs().filter_map(|(name, value)| Some((name, value?))));
    command
}

/// Returns a schemaless CRD for version v1 of another project's kind.
#[must_use]
pub fn foreign_definition(group: &str, kind: &str) -> Value {
    let plural = format!("{}s", kind.to_lowercase());
    let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}"), "annotations": {"api-approved.kubernetes.io": "unapproved, for a test"}},
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural, "singular": kind.to_lowercase()},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}],
        },
    })
}

/// Returns the API server, and installs our CRDs at the first call in a process.
///
/// # Panics
/// When the API server cannot be started.
pub fn api_server() -> &'static Kubectl {
    static SERVER: OnceLock<Kubectl> = OnceLock::new();
    SERVER.get_or_init(|| {
        xtask(&["kubernetes", "up", "--control-plane-only"]);
        let setup = xtask(&["kubernetes", "env", "--control-plane-only"]);
        let setup = setup.trim().strip_prefix("export ").expect("it is a shell's line");
        let path = std::env::var("PATH").unwrap_or_default();
        let environment = setup.split(' ').filter_map(|word| word.split_once('='));
        let environment = environment.map(|(name, value)| (name.to_owned(), value.replace("$PATH", &path))).collect();
        let server = Kubectl { environment, reader: OnceLock::new() };
        let definitions = checkout().join("crds/yaml");
        server.run(&["apply", "--server-side", "--force-conflicts", "-f", &definitions.to_string_lossy()]);
        server.await_definitions();
        server
    })
}

impl Kubectl {
    /// Runs kubectl, and returns its standard output.
    ///
    /// # Errors
    /// When kubectl fails. The error is its standard error.
    pub fn try_run(&self, arguments: &[&str], input: &str) -> Result<String, String> {
        let mut command = self.command();
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(|error| format!("start kubectl: {error}"))?;
        // If kubectl fails early and closes its input, its error message says why.
        let _ = child.stdin.take().expect("standard input is piped").write_all(input.as_bytes());
        let output = child.wait_with_output().map_err(|error| format!("wait for kubectl: {error}"))?;
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    /// Runs kubectl, which must succeed.
    ///
    /// # Panics
    /// When it does not.
    pub fn run(&self, arguments: &[&str]) -> String {
        self.try_run(arguments, "").unwrap_or_else(|error| panic!("kubectl {}: {error}", arguments.join(" ")))
    }

    /// Applies a document.
    ///
    /// # Panics
    /// When the API server refuses it.
    pub fn apply(&self, document: &Value) {
        self.apply_all(std::slice::from_ref(document));
    }

    /// Applies documents in order, with one call of kubectl.
    ///
    /// # Panics
    /// When the API server refuses any.
    pub fn apply_all(&self, documents: &[Value]) {
        // For validation, kubectl would first download and parse the schemas, which are several megabytes for our CRDs.
        let arguments = ["apply", "--server-side", "--force-conflicts", "--validate=false", "-f", "-"];
        let input = json_stream(documents);
        self.try_run(&arguments, &input).unwrap_or_else(|error| panic!("{error}\n{input}"));
    }

    /// Applies the single-node example cluster, with [ECDSA keys](use_ecdsa).
    ///
    /// # Panics
    /// When the API server refuses it.
    pub fn apply_cluster(&self, namespace: &str) {
        self.apply_example(namespace, "kafka-ephemeral.yaml", use_ecdsa);
    }

    /// Applies a file of `deploy/examples`, after `change` has modified its Kafka resource.
    ///
    /// # Panics
    /// When the API server refuses it.
    pub fn apply_example(&self, namespace: &str, file: &str, change: impl Fn(&mut Value)) {
        let mut documents = documents(&checkout().join("deploy/examples").join(file));
        for document in &mut documents {
            document["metadata"]["namespace"] = json!(namespace);
            if document["kind"] == "Kafka" {
                change(document);
            }
        }
        self.apply_all(&documents);
    }

    /// Waits until the resources of all CRDs can be listed.
    ///
    /// # Panics
    /// On timeout.
    pub fn await_definitions(&self) {
        ottla_harness::definitions::await_listed(|| self.command()).expect("resources that are defined are served");
    }

    /// Installs the CRDs for OpenShift's Route and the Gateway API's TLSRoute.
    pub fn define_routes(&self) {
        for (group, kind) in [("route.openshift.io", "Route"), ("gateway.networking.k8s.io", "TLSRoute")] {
            self.apply(&foreign_definition(group, kind));
            let resource = format!("{}s.{group}", kind.to_lowercase());
            operator::eventually("routes are served", || self.try_run(&["get", &resource], "").is_ok());
        }
    }

    /// Returns the text of an entry in a Secret; `None` if either is missing.
    #[must_use]
    pub fn secret_entry(&self, namespace: &str, secret: &str, entry: &str) -> Option<String> {
        let secret = self.find(namespace, &format!("secret/{secret}"));
        String::from_utf8(BASE64_STANDARD.decode(secret["data"][entry].as_str()?).ok()?).ok()
    }

    /// Reads an object.
    ///
    /// # Panics
    /// When it does not exist.
    #[must_use]
    pub fn get(&self, namespace: &str, resource: &str, name: &str) -> Value {
        let object = self.find(namespace, &format!("{resource}/{name}"));
        assert!(!object.is_null(), "there is no {resource} {name} in {namespace}");
        object
    }

    /// Returns an object such as `kafka/my-cluster`, or null if it does not exist.
    ///
    /// # Panics
    /// When the API server fails.
    #[must_use]
    pub fn find(&self, namespace: &str, object: &str) -> Value {
        self.reader().get(namespace, object).unwrap_or_else(|error| panic!("{error:#}"))
    }

    /// Returns the objects of some kinds, such as `pods,secrets`, that match a label selector. An empty one matches all.
    ///
    /// # Panics
    /// When the API server fails.
    #[must_use]
    pub fn list(&self, namespace: &str, kinds: &str, selector: &str) -> Vec<Value> {
        self.reader().list(namespace, kinds, selector).unwrap_or_else(|error| panic!("{error:#}"))
    }

    /// Creates an empty namespace that admits only restricted pods, and returns its name. The name ends with the
    /// process id, so that concurrent runs do not collide. No namespace controller runs, so the namespace stays until
    /// the control plane is removed.
    ///
    /// # Panics
    /// When it cannot be created.
    #[must_use]
    pub fn namespace(&self, name: &str) -> String {
        let name = format!("{name}-{}", std::process::id());
        let metadata = json!({"name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}});
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata});
        let created = self.try_run(&["create", "--validate=false", "-f", "-"], &namespace.to_string());
        created.unwrap_or_else(|error| panic!("{error}"));
        name
    }

    fn reader(&self) -> &Reader {
        self.reader.get_or_init(|| Reader::start(&self.command()))
    }

    fn command(&self) -> Command {
        self.program("kubectl")
    }

    /// Returns a command for one of this Kubernetes' programs, configured for the API server.
    ///
    /// # Panics
    /// When there is no such program.
    #[must_use]
    pub fn program(&self, name: &str) -> Command {
        let path = self.environment.iter().find(|(name, _)| name == "PATH").map(|(_, path)| path.as_str());
        let mut folders = path.unwrap_or_default().split(':').map(|folder| Path::new(folder).join(name));
        // Use the full path: a bare name would be looked up in this process's PATH, not the child's.
        let program =
            folders.find(|file| file.is_file()).unwrap_or_else(|| panic!("the environment leads to no {name}"));
        let mut command = Command::new(program);
        command.envs(self.environment.iter().cloned());
        command
    }
}

fn xtask(arguments: &[&str]) -> String {
    let mut xtask = Command::new(ottla_harness::process::built("ottla-xtask").expect("xtask compiles"));
    let output = xtask.args(arguments).current_dir(checkout()).stdin(Stdio::null()).output().expect("xtask starts");
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "cargo xtask {arguments:?}:\n{said}{}", String::from_utf8_lossy(&output.stderr));
    said
}
