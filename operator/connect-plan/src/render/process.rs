//! Describes a worker for running without Kubernetes: files, arguments and environment. Its state is reported back in
//! the form of a pod, so that all rules work the same in both cases.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::ByteString;
use ottla_crds::Kind;
use ottla_model::names::{Keys, METRICS_PORT};
use ottla_model::{Object, ObjectKind};
use ottla_plan::platform::{LOOPBACK, Machine, Platform, Socket};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Wanted, environment};
use crate::model::{Runtime, Workers};
use crate::{configuration, credentials, names};

/// A worker or an HTTP server that should run as a local process.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct WantedWorker {
    /// The name that its pod would have.
    pub pod: String,
    /// The kind of its resource.
    pub kind: String,
    /// The name of its resource.
    pub resource: String,
    /// The StatefulSet or Deployment that it would belong to.
    pub stateful_set: String,
    /// The program that it runs.
    pub runtime: Runtime,
    /// The directory of its files. It must be the working directory of the process.
    pub folder: String,
    /// Its files, by their paths in `folder`. Some hold keys and passwords.
    pub files: BTreeMap<String, ByteString>,
    /// The arguments of `ottla-connect`. A Java worker also needs `--home` with the directory of the distribution.
    /// For an HTTP server, the arguments of `ottla`.
    pub arguments: Vec<String>,
    /// Its environment variables. Some may hold passwords.
    pub environment: Keys,
    /// The host and port of its REST API, or of an HTTP server's management port.
    pub address: String,
    /// The host and port of its metrics, if it serves any.
    pub metrics: Option<String>,
    /// The plugins to download before it starts, in the form of `spec.build.plugins`.
    pub plugins: Value,
    /// The directory for the plugins.
    pub plugins_folder: String,
    /// Its pod, as Kubernetes would create it.
    pub document: Value,
}

impl WantedWorker {
    /// Returns whether it is a bridge or a registry.
    pub fn is_server(&self) -> bool {
        Kind::SERVERS.iter().any(|kind| kind.name() == self.kind)
    }

    /// Returns its pod as the plan sees it right after creation.
    pub fn pod(&self) -> Object {
        Object { key: ObjectKind::Pod.named(&self.pod), body: self.document.clone() }
    }
}

/// Leaves out the files and the environment.
impl core::fmt::Debug for WantedWorker {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("WantedWorker")
            .field("pod", &self.pod)
            .field("arguments", &self.arguments)
            .finish_non_exhaustive()
    }
}

/// Returns the ports of the workers that the machine has not assigned yet.
pub(crate) fn missing_ports(workers: &Workers, machine: &Machine) -> BTreeSet<Socket> {
    let ports = [Some(names::REST_PORT), workers.metrics.as_ref().map(|_| METRICS_PORT)];
    let of_worker =
        |ordinal| ports.into_iter().flatten().map(move |port| Socket { pod: workers.names().pod(ordinal), port });
    (0..workers.replicas).flat_map(of_worker).filter(|socket| !machine.ports.contains_key(socket)).collect()
}

/// Returns the first `started` workers, or `None` on Kubernetes.
pub(crate) fn processes(
    wanted: &Wanted<'_>,
    template: &Value,
    started: i32,
    platform: &Platform,
) -> Option<Vec<WantedWorker>> {
    let machine = platform.machine()?;
    let of_worker = |ordinal| {
        let pod = wanted.workers.names().pod(ordinal);
        let ports = [names::REST_PORT, METRICS_PORT].map(|port| platform.port(&pod, port));
        process(wanted, template, pod, ports, machine)
    };
    Some((0..started).map(of_worker).collect())
}

fn process(
    wanted: &Wanted<'_>,
    template: &Value,
    pod: String,
    [rest, metrics]: [u16; 2],
    machine: &Machine,
) -> WantedWorker {
    let Wanted { workers, configuration, .. } = wanted;
    let folder = format!("{}/workers/{pod}", machine.folder);
    let plugins_folder = format!("{folder}/plugins");
    let mut texts = configuration.files.clone();
    let properties = configuration::for_machine(&configuration.properties, rest, metrics, &plugins_folder);
    texts.insert(names::PROPERTIES_FILE.to_owned(), configuration::text(&properties));
    let mut files: BTreeMap<_, _> =
        texts.into_iter().map(|(name, text)| (name, ByteString(text.into_bytes()))).collect();
    for (name, content) in &configuration.credentials {
        files.insert(format!("{}/{name}", credentials::LOCAL_DIRECTORY), ByteString(content.clone()));
    }
    let mut environment = configuration.variables.clone();
    environment.extend(environment::of_process(wanted));
    // There is no container, so a share of the memory would be a share of the whole machine.
    environment.remove("STRIMZI_DYNAMIC_HEAP_PERCENTAGE");
    let file = format!("{folder}/{}", names::PROPERTIES_FILE);
    let metrics_address = workers.metrics.as_ref().map(|_| format!("{LOOPBACK}:{metrics}"));
    let arguments = match workers.runtime {
        Runtime::Java => {
            let mut arguments = vec!["run".to_owned(), file, "--scratch".to_owned(), format!("{folder}/tmp")];
            arguments.extend(metrics_address.iter().flat_map(|address| ["--metrics".to_owned(), address.clone()]));
            arguments
        }
        Runtime::Native => vec!["mirror".to_owned(), file],
    };
    let mut document = template.clone();
    document["metadata"]["name"] = json!(pod);
    WantedWorker {
        pod,
        kind: workers.kind.name().to_owned(),
        resource: workers.name.clone(),
        stateful_set: workers.names().component(),
        runtime: workers.runtime,
        folder,
        files,
        arguments,
        environment,
        address: format!("{LOOPBACK}:{rest}"),
        metrics: metrics_address,
        plugins: workers.build.as_ref().map_or_else(|| json!([]), |build| json!(build.plugins)),
        plugins_folder,
        document,
    }
}
