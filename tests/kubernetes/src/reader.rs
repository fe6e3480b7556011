//! Reads objects from an API server through one `kubectl proxy`.
//!
//! Tests poll for conditions, and each start of kubectl takes a tenth of a second of CPU time away from the programs
//! that they wait for. Kinds are named as for kubectl, and objects look as it prints them.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::operator::eventually;

/// Stops the proxy when standard input closes, so that the proxy never outlives the test process.
const SUPERVISOR: &str = r#""$@" proxy --unix-socket="$0/socket" & read -r _; kill $!; rm -r "$0""#;
/// Asks `/api` and `/apis` for the resources of all their groups at once.
const ACCEPT: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json";
/// Longer than the minute after which the API server gives up on a request.
const TIMEOUT: Duration = Duration::from_secs(90);
/// An API server that is busy, or still fills its cache for a new kind, asks clients to try again after a second.
const RETRY_AFTER: Duration = Duration::from_secs(1);
const RETRIES_MAX: usize = 30;

/// A connection to an API server.
#[derive(Debug)]
pub struct Reader {
    socket: PathBuf,
    resources: Mutex<Vec<Resource>>,
    _supervisor: Child,
}

/// One version of a kind.
#[derive(Clone, Debug)]
struct Resource {
    /// The lowercase kind, plural and short names, each also qualified by group and by version and group.
    names: Vec<String>,
    kind: String,
    api_version: String,
    plural: String,
    is_namespaced: bool,
}

impl Reader {
    /// Starts the proxy with a command for kubectl, and waits until it listens.
    ///
    /// # Panics
    /// When it does not start.
    #[must_use]
    pub fn start(kubectl: &Command) -> Reader {
        let folder = tempfile::tempdir().expect("there is room for a folder").keep();
        let mut shell = Command::new("sh");
        shell.args(["-c", SUPERVISOR]).arg(&folder).arg(kubectl.get_program());
        shell.envs(kubectl.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let supervisor = shell.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().expect("the shell starts");
        let socket = folder.join("socket");
        eventually("kubectl's proxy listens", || UnixStream::connect(&socket).is_ok());
        Reader { socket, resources: Mutex::default(), _supervisor: supervisor }
    }

    /// Returns an object such as `kafka/my-cluster`, or null if it does not exist.
    ///
    /// # Errors
    /// When the kind is unknown, or the API server fails.
    pub fn get(&self, namespace: &str, object: &str) -> Result<Value> {
        let (kind, name) = object.split_once('/').with_context(|| format!("{object} must be KIND/NAME"))?;
        let resource = self.resource(kind)?;
        let found = self.fetch(&format!("{}/{name}", resource.path(namespace)))?;
        Ok(found.map_or(Value::Null, |object| resource.as_printed(object)))
    }

    /// Returns the objects of some kinds, such as `pods,secrets`, that match a label selector. An empty one matches all.
    ///
    /// # Errors
    /// When a kind is unknown, or the API server fails.
    pub fn list(&self, namespace: &str, kinds: &str, selector: &str) -> Result<Vec<Value>> {
        let mut objects = Vec::new();
        for kind in kinds.split(',') {
            let resource = self.resource(kind)?;
            let list = self.fetch(&format!("{}?labelSelector={selector}", resource.path(namespace)))?;
            let list = list.with_context(|| format!("{kind} is no longer served"))?;
            objects.extend(each(&list["items"]).map(|object| resource.as_printed(object.clone())));
        }
        Ok(objects)
    }

    /// Looks a kind up, and asks the API server again if it is unknown: tests define kinds while they run.
    fn resource(&self, kind: &str) -> Result<Resource> {
        let name = kind.to_lowercase();
        let find = |resources: &[Resource]| resources.iter().find(|one| one.names.contains(&name)).cloned();
        let mut resources = self.resources.lock().unwrap_or_else(PoisonError::into_inner);
        if find(&resources).is_none() {
            let lists = [self.fetch("/api")?, self.fetch("/apis")?];
            *resources =
                lists.iter().flatten().flat_map(|list| each(&list["items"])).flat_map(Resource::all_of).collect();
        }
        find(&resources).with_context(|| format!("the API server has no kind {kind}"))
    }

    /// Returns the document at a path, or `None` if there is none.
    fn fetch(&self, path: &str) -> Result<Option<Value>> {
        let mut response = self.request(path)?;
        for _ in 0..RETRIES_MAX {
            if status(&response) != Some("429") {
                break;
            }
            std::thread::sleep(RETRY_AFTER);
            response = self.request(path)?;
        }
        match (status(&response), response.split_once("\r\n\r\n")) {
            (Some("200"), Some((_, body))) => serde_json::from_str(body).with_context(|| format!("parse {path}")),
            (Some("404"), _) => Ok(None),
            _ => bail!("{path}: {response}"),
        }
    }

    /// Returns the whole response to a GET.
    fn request(&self, path: &str) -> Result<String> {
        let mut stream = UnixStream::connect(&self.socket).context("connect to kubectl's proxy")?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        // A response to HTTP/1.0 is never chunked, and ends with the connection.
        stream.write_all(format!("GET {path} HTTP/1.0\r\nhost: localhost\r\naccept: {ACCEPT}\r\n\r\n").as_bytes())?;
        let mut response = String::new();
        stream.read_to_string(&mut response).with_context(|| format!("read {path}"))?;
        Ok(response)
    }
}

impl Resource {
    /// Returns the resources of a group in the discovery document, which lists the preferred version first.
    fn all_of(group: &Value) -> Vec<Resource> {
        let (versions, group) = (each(&group["versions"]), text(&group["metadata"]["name"]));
        let resources = versions.flat_map(|version| each(&version["resources"]).map(move |one| (version, one)));
        let read = |(version, resource): (&Value, &Value)| {
            let (version, kind) = (text(&version["version"]), text(&resource["responseKind"]["kind"]));
            let plural = text(&resource["resource"]);
            let bare = [kind, plural].into_iter().chain(each(&resource["shortNames"]).map(text)).map(str::to_lowercase);
            let forms = |name| [format!("{name}.{version}.{group}"), format!("{name}.{group}"), name];
            Resource {
                names: bare.flat_map(forms).collect(),
                kind: kind.to_owned(),
                api_version: if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") },
                plural: plural.to_owned(),
                is_namespaced: resource["scope"] == "Namespaced",
            }
        };
        resources.map(read).collect()
    }

    fn path(&self, namespace: &str) -> String {
        let root = if self.api_version.contains('/') { "apis" } else { "api" };
        let scope = if self.is_namespaced { format!("/namespaces/{namespace}") } else { String::new() };
        format!("/{root}/{}{scope}/{}", self.api_version, self.plural)
    }

    /// Adds the kind, which the items of a list lack, and removes the managed fields, as kubectl does.
    fn as_printed(&self, mut object: Value) -> Value {
        object["apiVersion"] = self.api_version.as_str().into();
        object["kind"] = self.kind.as_str().into();
        if let Some(metadata) = object["metadata"].as_object_mut() {
            metadata.remove("managedFields");
        }
        object
    }
}

fn status(response: &str) -> Option<&str> {
    response.split(' ').nth(1)
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
