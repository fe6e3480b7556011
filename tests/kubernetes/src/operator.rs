//! Runs the operator of this checkout as a process next to the control plane, with its own kubeconfig, for the duration
//! of a test.
//!
//! [`service_account`] grants it exactly the permissions of the chart's roles.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::{Kubectl, checkout, documents, with_hosts};

/// The timeout for waits. They take a second or two on an idle machine, but longer on one that is compiling.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval. Some checks start kubectl, which takes CPU time away from the operator.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// The role of the chart that is granted in every namespace served.
pub const SERVING_ROLE: &str = "ottla-cluster-operator";

/// Returns the operator's binary: `$OTTLA_OPERATOR`, or the one that cargo built.
///
/// # Panics
/// When there is none.
pub fn binary() -> &'static Path {
    static BINARY: OnceLock<PathBuf> = OnceLock::new();
    BINARY.get_or_init(|| ottla_harness::process::built("ottla-operator").expect("the operator is built"))
}

/// Returns the Roles and ClusterRoles of `deploy/ottla.yaml`.
#[must_use]
pub fn roles() -> Vec<Value> {
    documents(&checkout().join("deploy/ottla.yaml"))
        .into_iter()
        .filter(|document| document["rules"].is_array())
        .collect()
}

/// Grants the rules of a role to the operator whose account is in `home`, in one namespace or everywhere.
pub fn grant(server: &Kubectl, home: &str, role: &Value, namespace: Option<&str>) {
    server.apply_all(&role_and_binding(home, role, namespace));
}

fn role_and_binding(home: &str, role: &Value, namespace: Option<&str>) -> [Value; 2] {
    let (kind, version) = (if namespace.is_some() { "Role" } else { "ClusterRole" }, &role["apiVersion"]);
    let name = format!("{home}-{}", role["metadata"]["name"].as_str().unwrap_or_default());
    let metadata = match namespace {
        Some(namespace) => json!({"name": name, "namespace": namespace}),
        None => json!({"name": name}),
    };
    let copy = json!({"apiVersion": version, "kind": kind, "metadata": metadata, "rules": role["rules"]});
    let binding = json!({
        "apiVersion": version,
        "kind": format!("{kind}Binding"),
        "metadata": metadata,
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": name},
        "subjects": [{"kind": "ServiceAccount", "name": "operator", "namespace": home}],
    });
    [copy, binding]
}

/// Creates a service account in `home` with the roles of `deploy/ottla.yaml`, in the `served` namespaces or in all.
/// Returns a kubeconfig for that account.
///
/// # Panics
/// When the API server refuses any of it.
#[must_use]
pub fn service_account(server: &Kubectl, home: &str, served: Option<&[&str]>) -> PathBuf {
    let metadata = json!({"name": "operator", "namespace": home});
    let mut objects = vec![json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata})];
    for role in roles() {
        let namespaces: Vec<Option<&str>> = match (role["metadata"]["name"] == SERVING_ROLE, served) {
            (true, Some(served)) => served.iter().copied().map(Some).collect(),
            (true, None) => vec![None],
            (false, _) => vec![(role["kind"] == "Role").then_some(home)],
        };
        objects.extend(namespaces.into_iter().flat_map(|namespace| role_and_binding(home, &role, namespace)));
    }
    server.apply_all(&objects);
    kubeconfig(server, home, "operator")
}

/// Returns a kubeconfig for a service account in `home`.
///
/// # Panics
/// When there is no such account.
#[must_use]
pub fn kubeconfig(server: &Kubectl, home: &str, account: &str) -> PathBuf {
    let token = server.run(&["--namespace", home, "create", "token", account]);
    let mut config: Value =
        serde_json::from_str(&server.run(&["config", "view", "--raw", "--output=json"])).expect("it is JSON");
    config["users"][0]["user"] = json!({"token": token.trim()});
    config["contexts"][0]["context"]["namespace"] = json!(home);
    let file = std::env::temp_dir().join(format!("ottla-test-{home}-{account}.kubeconfig"));
    std::fs::write(&file, config.to_string()).expect("the folder for temporary files can be written");
    file
}

/// A running operator.
#[derive(Debug)]
pub struct Operator {
    child: Child,
    log: PathBuf,
}

impl Operator {
    /// Starts an operator with the identity `name`, and waits until it is ready: reconciling or on standby.
    ///
    /// # Panics
    /// When it does not become ready.
    #[must_use]
    pub fn start(kubeconfig: &Path, name: &str, environment: &[(&str, &str)]) -> Operator {
        Operator::run(Command::new(binary()), kubeconfig, name, environment)
    }

    /// Like [`Operator::start`], for an operator that resolves names with `hosts` instead of `/etc/hosts`.
    ///
    /// # Panics
    /// When it does not become ready.
    #[must_use]
    pub fn start_seeing(kubeconfig: &Path, name: &str, environment: &[(&str, &str)], hosts: &Path) -> Operator {
        Operator::run(with_hosts(&Command::new(binary()), hosts), kubeconfig, name, environment)
    }

    /// Like [`Operator::start`], with a command for any build of the operator.
    ///
    /// # Panics
    /// When it does not become ready.
    #[must_use]
    pub fn run(mut command: Command, kubeconfig: &Path, name: &str, environment: &[(&str, &str)]) -> Operator {
        let log = std::env::temp_dir().join(format!("ottla-test-{name}.log"));
        let file = std::fs::File::create(&log).expect("the folder for temporary files can be written");
        command.env("KUBECONFIG", kubeconfig).env("STRIMZI_OPERATOR_NAME", name);
        command.env("OTTLA_HTTP_ADDRESS", "127.0.0.1:0").env("OTTLA_PREPARE_KEYS", "false");
        command.env("OTTLA_SETTLING_SECONDS", "0");
        command.envs(environment.iter().copied());
        command.stdin(Stdio::null()).stderr(file.try_clone().expect("a file can be shared")).stdout(file);
        let operator = Operator { child: command.spawn().expect("the operator starts"), log };
        eventually("the operator is ready", || match operator.address() {
            Some(_) => operator.get("/ready").contains(" 200 "),
            None => false,
        });
        operator
    }

    /// Returns the process id.
    #[must_use]
    pub fn process_id(&self) -> u32 {
        self.child.id()
    }

    /// Returns the log so far.
    ///
    /// # Panics
    /// When the log cannot be read.
    #[must_use]
    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.log).expect("the log can be read")
    }

    /// Returns the method and URL of each request to the API server so far. Needs `kube_client=debug` in
    /// `STRIMZI_LOG_LEVEL`.
    #[must_use]
    pub fn requests(&self) -> Vec<(String, String)> {
        let field = |line: &str, name: &str| Some(line.split_once(name)?.1.split(' ').next()?.to_owned());
        let request = |line: &str| Some((field(line, "http.method=")?, field(line, "http.url=")?));
        let log = self.log();
        log.lines().filter(|line| line.ends_with("requesting")).filter_map(request).collect()
    }

    /// Sends an HTTP GET, and returns the response with its headers.
    ///
    /// # Panics
    /// When it does not answer.
    #[must_use]
    pub fn get(&self, path: &str) -> String {
        let address = self.address().expect("it listens");
        ottla_harness::http::get(&address, path).expect("it answers")
    }

    /// Sends a signal, given by name.
    ///
    /// # Panics
    /// When it is gone.
    pub fn signal(&self, name: &str) {
        let status = Command::new("kill").args([format!("-{name}"), self.child.id().to_string()]).status();
        assert!(status.expect("kill starts").success(), "the operator is gone:\n{}", self.log());
    }

    /// Waits until the process has exited, and returns whether it succeeded.
    ///
    /// # Panics
    /// When it keeps running.
    #[must_use]
    pub fn ended(&mut self) -> bool {
        let mut status = None;
        eventually("the operator has ended", || {
            status = self.child.try_wait().expect("a child can be waited for");
            status.is_some()
        });
        status.is_some_and(|status| status.success())
    }

    fn address(&self) -> Option<String> {
        let log = self.log();
        let word = log.split_whitespace().find_map(|word| word.strip_prefix("address="));
        word.map(str::to_owned)
    }
}

impl Drop for Operator {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("the operator's log:\n{}", self.log());
        }
    }
}

/// Waits until a condition holds.
///
/// # Panics
/// On timeout.
pub fn eventually(what: &str, mut is_so: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !is_so() {
        assert!(Instant::now() < deadline, "{what}: not within {} s", TIMEOUT.as_secs());
        std::thread::sleep(POLL_INTERVAL);
    }
}
