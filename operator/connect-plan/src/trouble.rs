//! Explains why a worker is down, from the status of its pod: the cause and the remedy, fit for a condition.
//!
//! Containers end with a termination message or, failing that, with the end of their log. On a machine, the last lines
//! of a process are reported as the message of a waiting container.

use ottla_model::condition::Trouble;
use ottla_model::names as shared;
use ottla_model::view::Pod;
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::model::{Runtime, Workers};
use crate::names::{self, Names};

/// The reason of the condition for a Kubernetes that cannot mount images.
pub(crate) const NO_IMAGE_VOLUMES: &str = "ImageVolumesUnavailable";
/// The cause and the remedy for such a Kubernetes.
pub(crate) const IMAGE_VOLUMES_NEEDED: &str = "spec.plugins needs image volumes, which Kubernetes has from 1.35, or from 1.31 \
     with the feature gate ImageVolume, and which the container runtime must support; use spec.build instead";

/// A running Java worker that stays unhealthy for this long is no longer just starting.
const JAVA_START_MS_MAX: i64 = 180_000;
/// The same for a native worker. It never gives up on its brokers, so this is how their absence shows.
pub const NATIVE_START_MS_MAX: i64 = 30_000;
/// How long a warning recalls that a worker ran out of memory and was restarted.
const RECALLED_MS: i64 = 3_600_000;
/// The most characters of a container's message that a condition repeats.
const CAUSE_LENGTH_MAX: usize = 600;

/// The reasons for which a container waits when its image cannot be pulled.
const PULL_FAILURES: [&str; 4] = ["ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull"];
/// Parts of the messages with which a worker of either runtime gives up on its brokers.
const UNREACHABLE: [&str; 5] = [
    "cannot reach the brokers",
    "Failed to connect to and describe Kafka cluster",
    "No resolvable bootstrap urls",
    "Timed out waiting for a node assignment",
    "Timed out waiting to send the call",
];

/// Returns why a pod that is not ready will not become ready just by waiting.
pub(crate) fn of_pod(workers: &Workers, name: &str, pod: &Value, now: Timestamp) -> Option<Trouble> {
    if let Some(why) = of_download(pod) {
        return Some(Trouble::stalled(
            "PluginsNotInstalled",
            format!("pod {name} cannot install the plugins of spec.build: {why}"),
        ));
    }
    if let Some(trouble) = of_pull(name, pod) {
        return Some(trouble);
    }
    if let Some(why) = waiting(pod, &["CreateContainerError"]).filter(|_| !workers.mounted_plugins.is_empty()) {
        return Some(Trouble::stalled(
            NO_IMAGE_VOLUMES,
            format!("pod {name} cannot start: {why}; {IMAGE_VOLUMES_NEEDED}"),
        ));
    }
    let worker = main_container(workers.names(), pod)?;
    let Some(exit) = last_exit(worker) else {
        let start_ms_max = if workers.runtime == Runtime::Java { JAVA_START_MS_MAX } else { NATIVE_START_MS_MAX };
        let is_late = worker["state"]["running"].is_object() && Pod::of(pod).ready_since().0 + start_ms_max <= now.0;
        let message =
            format!("the worker of pod {name} runs but is not healthy; read its log, and {}", check_brokers(workers));
        return is_late.then(|| Trouble::passing("WorkerUnhealthy", message));
    };
    if let Some(trouble) = out_of_memory(workers, name, exit) {
        return Some(trouble);
    }
    let (log, cause) = (text(&exit["message"]), cause(text(&exit["message"])));
    if UNREACHABLE.iter().any(|sign| log.contains(sign)) || log.contains("AuthenticationException") {
        let message =
            format!("the worker of pod {name} cannot connect to its brokers: {cause}; {}", check_brokers(workers));
        return Some(Trouble::passing("BrokersUnreachable", message));
    }
    let state =
        exit["exitCode"].as_i64().map_or("is down".to_owned(), |code| format!("has stopped with exit code {code}"));
    let own = if workers.image.is_some() {
        ", and check that spec.image is built on Ottla's, or on Strimzi's from 0.46"
    } else {
        ""
    };
    let cause = if cause.is_empty() { cause } else { format!(": {cause}") };
    Some(Trouble::passing("WorkerFailed", format!("the worker of pod {name} {state}{cause}; read its log{own}")))
}

/// Returns the trouble of a pod that cannot pull an image.
pub fn of_pull(name: &str, pod: &Value) -> Option<Trouble> {
    let why = waiting(pod, &PULL_FAILURES)?;
    let remedy = "check the name of the image, and spec.template.pod.imagePullSecrets";
    Some(Trouble::passing("ImagePullFailed", format!("pod {name} cannot pull an image: {why}; {remedy}")))
}

/// Returns a warning if the worker of a ready pod has recently run out of memory. It is back within seconds, so the
/// cause would otherwise hardly ever be seen.
pub(crate) fn recalled(workers: &Workers, name: &str, pod: &Value, now: Timestamp) -> Option<Trouble> {
    let is_recent = now.0 < Pod::of(pod).ready_since().0 + RECALLED_MS;
    out_of_memory(workers, name, last_exit(main_container(workers.names(), pod)?)?).filter(|_| is_recent)
}

/// Returns why the container that downloads plugins has failed, in a worker's pod or in the build's.
pub(crate) fn of_download(pod: &Value) -> Option<String> {
    let container = container(pod, names::PLUGINS_CONTAINER)?;
    let exit = last_exit(container).filter(|exit| exit["exitCode"] != 0)?;
    Some(match exit["reason"] == "OOMKilled" {
        true => "the download ran out of memory; raise spec.build.resources.limits.memory".to_owned(),
        false => shortened(text(&exit["message"])),
    })
}

/// Returns the trouble of a Job that has given up.
pub(crate) fn of_build(job: &str, why: &str) -> Trouble {
    let message = format!(
        "Job {job} could not build the image: {why}; running workers keep their image, and the build is repeated when \
         spec.build changes, or after ten minutes"
    );
    Trouble::stalled("BuildFailed", message)
}

/// Returns the status of a container or init container.
pub(crate) fn container<'a>(pod: &'a Value, name: &str) -> Option<&'a Value> {
    containers(pod).find(|container| container["name"] == name)
}

fn containers(pod: &Value) -> impl Iterator<Item = &Value> {
    ["initContainerStatuses", "containerStatuses"]
        .into_iter()
        .filter_map(|list| pod["status"][list].as_array())
        .flatten()
}

/// Returns the message of a container that waits for one of these reasons.
fn waiting(pod: &Value, reasons: &[&str]) -> Option<String> {
    let mut all = containers(pod).map(|container| &container["state"]["waiting"]);
    all.find(|waiting| reasons.contains(&text(&waiting["reason"]))).map(|waiting| shortened(text(&waiting["message"])))
}

/// Returns the status of a pod's main container. A process on a machine is reported under the name of a broker's.
pub fn main_container<'a>(names: Names<'_>, pod: &'a Value) -> Option<&'a Value> {
    container(pod, &names.component()).or_else(|| container(pod, shared::CONTAINER))
}

/// Returns how a container last ended. For a process, this is a waiting state without a reason.
pub fn last_exit(container: &Value) -> Option<&Value> {
    let exits = [&container["state"]["terminated"], &container["lastState"]["terminated"]];
    let of_process =
        Some(&container["state"]["waiting"]).filter(|state| state["reason"].is_null() && state["message"].is_string());
    exits.into_iter().find(|exit| exit.is_object()).or(of_process)
}

fn out_of_memory(workers: &Workers, name: &str, exit: &Value) -> Option<Trouble> {
    let log = text(&exit["message"]);
    let message = if exit["reason"] == "OOMKilled" {
        let heap = if workers.runtime == Runtime::Java { ", or lower spec.jvmOptions.-Xmx" } else { "" };
        format!(
            "the worker of pod {name} was killed because it ran out of memory; raise spec.resources.limits.memory{heap}"
        )
    } else if log.contains("OutOfMemoryError") || log.contains("ran out of memory") {
        let field =
            if workers.jvm.heap_max.is_some() { "spec.jvmOptions.-Xmx" } else { "spec.resources.limits.memory" };
        // Kafka's client takes the start of a TLS alert for the size of a response, and allocates that much.
        let tls =
            if workers.connection.tls.is_none() { "; if the brokers' listener uses TLS, add tls instead" } else { "" };
        format!("the worker of pod {name} ran out of memory in its Java heap; raise {field}, or add workers{tls}")
    } else {
        return None;
    };
    Some(Trouble::stalled("OutOfMemory", message))
}

fn check_brokers(workers: &Workers) -> String {
    let servers = &workers.connection.bootstrap_servers;
    format!("check that the brokers at {servers} run, and that tls and authentication match their listener")
}

/// Returns the line of a log that best explains an exit: the innermost cause of a stack trace, or else the last line.
pub fn cause(log: &str) -> String {
    let mut lines = log.lines().rev().filter(|line| !line.is_empty() && !line.starts_with(char::is_whitespace));
    let innermost = lines.clone().find_map(|line| line.strip_prefix("Caused by: "));
    shortened(innermost.or_else(|| lines.next()).unwrap_or_default())
}

/// Returns a message on one line, of bounded length, and without its final period.
fn shortened(message: &str) -> String {
    let line = message.split_whitespace().collect::<Vec<_>>().join(" ");
    line.trim_end_matches('.').chars().take(CAUSE_LENGTH_MAX).collect()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
