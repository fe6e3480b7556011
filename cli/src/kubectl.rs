//! Calls kubectl in one namespace. It is used rather than a client of our own, because it has the user's login plugins.

use std::io::Write;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind, names};
use ottla_plan::settings::Variables;
use ottla_plan::{Settings, World};
use serde_json::{Value, json};

use crate::plugin;

/// kubectl with the user's current context, or with that of `kubectl ottla --context`.
pub(crate) struct Kubectl<'a> {
    pub(crate) namespace: &'a str,
}

/// Returns kubectl without a command.
pub(crate) fn command() -> Command {
    let mut kubectl = Command::new("kubectl");
    kubectl.args(plugin::kubectl_options());
    kubectl
}

/// Returns the name of kubectl's current context. There is none in a pod.
pub(crate) fn current_context() -> Option<String> {
    let output = command().args(["config", "current-context"]).output().ok().filter(|it| it.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned()).filter(|name| !name.is_empty())
}

/// Returns kubectl's unambiguous name of a kind.
pub(crate) fn resource(kind: ObjectKind) -> String {
    match kind.api_version().split_once('/') {
        Some((group, _)) => format!("{}.{group}", kind.plural()),
        None => kind.plural().to_owned(),
    }
}

impl Kubectl<'_> {
    /// Runs a command, and returns its output.
    pub(crate) fn run(&self, arguments: &[&str]) -> Result<String> {
        self.feed(arguments, "")
    }

    /// Returns an object or a list, or null if there is none.
    pub(crate) fn get(&self, arguments: &[&str]) -> Result<Value> {
        let text = self.run(&[&["get", "--ignore-not-found", "--output=json"], arguments].concat())?;
        if text.trim().is_empty() {
            Ok(Value::Null)
        } else {
            serde_json::from_str(&text).context("read kubectl's output")
        }
    }

    /// Returns the objects of a list.
    pub(crate) fn list(&self, arguments: &[&str]) -> Result<Vec<Value>> {
        Ok(self.get(arguments)?["items"].as_array().cloned().unwrap_or_default())
    }

    /// Lists the objects with the label of a Kafka, as the operator does before it plans. Only Strimzi defines pod sets.
    pub(crate) fn world(&self, cluster: &str, with_pod_sets: bool) -> Result<World> {
        let is_listed =
            |kind: &ObjectKind| !kind.is_asked_for() && (with_pod_sets || *kind != ObjectKind::StrimziPodSet);
        let kinds = Vec::from_iter(ObjectKind::ALL.into_iter().filter(is_listed).map(resource));
        let listed = self.list(&[&kinds.join(","), &format!("--selector={}={cluster}", names::CLUSTER)])?;
        let mut world = World::partial();
        let listed = listed.into_iter().filter(|body| !Meta::of(body).is_of_other_kind());
        listed.filter_map(Object::observed).for_each(|object| world.insert(object));
        Ok(world)
    }

    /// Writes objects in order. `verb` is `create` or `apply`.
    pub(crate) fn write(&self, verb: &str, objects: &[Value]) -> Result<()> {
        if !objects.is_empty() {
            self.feed(
                &[verb, "--filename=-"],
                &json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string(),
            )?;
        }
        Ok(())
    }

    /// Sends a merge patch.
    pub(crate) fn patch(&self, kind: &str, name: &str, patch: &Value) -> Result<()> {
        self.run(&["patch", kind, name, "--type=merge", "--patch", &patch.to_string()]).map(drop)
    }

    /// Returns the settings of the installed operator. If there is none, the image is empty.
    pub(crate) fn operator_settings(&self) -> Result<Settings> {
        let selector = format!("--selector=app.kubernetes.io/name={}", names::OPERATOR);
        let operators = self.list(&["deployments", "--all-namespaces", &selector])?;
        let variable = |name: &str| {
            let variables = operators.first()?["spec"]["template"]["spec"]["containers"][0]["env"].as_array()?;
            let variable = variables.iter().find(|variable| variable["name"] == name)?;
            let is_namespace = variable["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.namespace";
            let value = if is_namespace { &operators[0]["metadata"]["namespace"] } else { &variable["value"] };
            value.as_str().map(str::to_owned)
        };
        Ok(Settings {
            image: variable("OTTLA_BROKER_IMAGE").unwrap_or_default(),
            assigned_users: self.run(&["api-versions"])?.contains("security.openshift.io/"),
            ..Variables(&variable).settings().context("read the operator's Deployment")?
        })
    }

    fn feed(&self, arguments: &[&str], input: &str) -> Result<String> {
        let mut kubectl = command();
        kubectl.args(["--namespace", self.namespace]).args(arguments).stdout(Stdio::piped());
        // A login plugin may ask a question.
        kubectl.stdin(if input.is_empty() { Stdio::inherit() } else { Stdio::piped() });
        let mut child = kubectl.spawn().context("run kubectl, which must be on the PATH")?;
        if let Some(mut pipe) = child.stdin.take() {
            // If kubectl closes its input early, its exit status reports the problem.
            let _ = pipe.write_all(input.as_bytes());
        }
        let output = child.wait_with_output().context("wait for kubectl")?;
        ensure!(output.status.success(), "kubectl {} failed", arguments.join(" "));
        String::from_utf8(output.stdout).context("read kubectl's output")
    }
}
