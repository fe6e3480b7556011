//! A fake API server for tests of the controllers. It counts the requests.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard};

use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use ottla_model::names;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::{Notify, watch};

use crate::context::Context;
use crate::metrics::Metrics;
use crate::settings::Settings;

/// The namespace of the Kafka resource, and of resources that name no other.
pub(crate) const NAMESPACE: &str = "a";

/// A running fake API server.
#[derive(Clone)]
pub(crate) struct Server {
    state: Arc<Mutex<State>>,
    changed: Arc<Notify>,
    address: String,
}

/// The server's contents.
#[derive(Default)]
pub(crate) struct State {
    /// KafkaTopics or KafkaUsers by name.
    pub(crate) resources: BTreeMap<String, Value>,
    /// The Kafka resources that every list returns, whatever its selector.
    pub(crate) kafkas: Vec<Value>,
    /// ConfigMaps by name.
    pub(crate) configs: BTreeMap<String, Value>,
    /// The events that were published.
    pub(crate) published: Vec<Value>,
    /// Secrets by name.
    pub(crate) secrets: BTreeMap<String, Value>,
    /// The name of a Secret that must not be read.
    pub(crate) forbidden_secret: Option<&'static str>,
    /// A namespace in which every request is denied.
    pub(crate) forbidden_namespace: Option<&'static str>,
    /// Fixed answers by method and path, such as `GET kafkaconnects/c`. They take precedence.
    pub(crate) fixed: BTreeMap<String, Value>,
    /// Requests by method and kind, such as `PATCH kafkatopics/status`.
    pub(crate) requests: BTreeMap<String, usize>,
    /// Overrides for the metadata of the Kafka resource, the CRD and the namespace, by kind.
    pub(crate) metadata: BTreeMap<&'static str, Value>,
    /// Whether a list with a limit has only one item per page. Real servers may also return fewer than the limit.
    pub(crate) has_short_pages: bool,
    /// All watch events so far, one line each.
    events: Vec<String>,
    version: u64,
    heard: Option<watch::Sender<()>>,
}

impl Server {
    pub(crate) async fn start() -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let server = Server { state: Arc::default(), changed: Arc::default(), address };
        server.state().heard = Some(watch::channel(()).0);
        let serving = server.clone();
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                let server = serving.clone();
                let answer = service_fn(move |request| {
                    let server = server.clone();
                    async move { server.answer(request).await }
                });
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), answer));
            }
        });
        server
    }

    /// Returns the context of a newly started operator.
    pub(crate) fn context(&self) -> Context {
        let config = kube::Config::new(format!("http://{}", self.address).parse().unwrap());
        let client = kube::Client::try_from(config).unwrap();
        let settings = Settings::from_environment(&|_| None).unwrap();
        Context::new(client.clone(), client, settings, Arc::new(Metrics::new()))
    }

    /// Returns a URL under which the server gives its fixed answers to any client.
    pub(crate) fn url(&self) -> String {
        format!("http://{}/v1", self.address)
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Waits until the server's state satisfies a condition.
    pub(crate) async fn until(&self, is_so: impl Fn(&State) -> bool) {
        loop {
            let changed = self.changed.notified();
            if is_so(&self.state()) {
                return;
            }
            changed.await;
        }
    }

    async fn answer(&self, request: Request<Incoming>) -> hyper::Result<Response<UnsyncBoxBody<Bytes, Infallible>>> {
        let (method, uri) = (request.method().clone(), request.uri().clone());
        let body = request.into_body().collect().await?.to_bytes();
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        if uri.query().is_some_and(|query| query.contains("watch=true")) {
            return Ok(Response::new(self.watch(uri.query().unwrap_or_default())));
        }
        let path: Vec<&str> = uri.path().split('/').skip_while(|part| !part.starts_with('v')).skip(1).collect();
        let (namespace, path) = match &path[..] {
            ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (Some(*namespace), rest),
            path => (None, path),
        };
        let mut answer = self.state().answer(&method, namespace, path, &body);
        let query = uri.query().unwrap_or_default();
        let is_paged = self.state().has_short_pages && query.contains("limit=");
        if is_paged && let Some(list) = &mut answer {
            keep_page(list, query);
        }
        self.changed.notify_waiters();
        let (status, body) = match answer {
            Some(answer) if answer["code"] == 403 => (StatusCode::FORBIDDEN, answer),
            Some(answer) if answer["code"] == 404 => (StatusCode::NOT_FOUND, answer),
            Some(answer) if answer["kind"] == "Status" => (StatusCode::CONFLICT, answer),
            Some(answer) => (StatusCode::OK, answer),
            None => (
                StatusCode::NOT_FOUND,
                json!({"kind": "Status", "status": "Failure", "code": 404, "reason": "NotFound"}),
            ),
        };
        let mut response = Response::new(Full::new(Bytes::from(body.to_string())).boxed_unsync());
        *response.status_mut() = status;
        Ok(response)
    }

    /// Streams the events after a resource version. A watch with a timeout of one second ends after the past events.
    fn watch(&self, query: &str) -> UnsyncBoxBody<Bytes, Infallible> {
        let number = |name: &str| query.split('&').find_map(|part| part.strip_prefix(name)?.parse::<usize>().ok());
        let (seen, is_short) = (number("resourceVersion=").unwrap(), number("timeoutSeconds=") == Some(1));
        let (state, heard) = (Arc::clone(&self.state), self.state().heard.as_ref().unwrap().subscribe());
        let lines = futures::stream::unfold((seen, heard), move |(seen, mut heard)| {
            let state = Arc::clone(&state);
            async move {
                loop {
                    heard.mark_unchanged();
                    let line = state.lock().unwrap().events.get(seen).cloned();
                    if let Some(line) = line {
                        return Some((Ok(Frame::data(Bytes::from(line))), (seen + 1, heard)));
                    }
                    if is_short {
                        return None;
                    }
                    heard.changed().await.ok()?;
                }
            }
        });
        BodyExt::boxed_unsync(StreamBody::new(lines))
    }
}

impl State {
    /// Creates a resource of the cluster, or changes it.
    pub(crate) fn apply(&mut self, name: &str, change: &Value) {
        let kind = if self.resources.contains_key(name) { "MODIFIED" } else { "ADDED" };
        let mut topic = self.resources.remove(name).unwrap_or_else(|| {
            let labels = json!({names::CLUSTER: "my-cluster"});
            let uid = format!("uid-{name}-{}", self.version);
            json!({"metadata": {"name": name, "namespace": NAMESPACE, "uid": uid, "generation": 1, "labels": labels}})
        });
        merge(&mut topic, change);
        self.tell(kind, &mut topic);
        self.resources.insert(name.to_owned(), topic);
    }

    /// Makes Strimzi the author of a resource's conditions.
    pub(crate) fn attribute_to_strimzi(&mut self, name: &str) {
        let mut conditions = self.resources[name]["status"]["conditions"].clone();
        conditions[0]["lastTransitionTime"] = json!("2020-01-01T00:00:00Z");
        let managers = json!([{"manager": "fabric8", "fieldsV1": {"f:status": {"f:conditions": {}}}}]);
        self.apply(name, &json!({"metadata": {"managedFields": managers}, "status": {"conditions": conditions}}));
    }

    /// Deletes a resource.
    pub(crate) fn delete(&mut self, name: &str) {
        let mut topic = self.resources.remove(name).unwrap();
        self.tell("DELETED", &mut topic);
    }

    /// Returns the current resource version.
    pub(crate) fn version(&self) -> String {
        self.version.to_string()
    }

    /// Returns the number of requests whose name starts with `prefix`.
    pub(crate) fn count(&self, prefix: &str) -> usize {
        self.requests.iter().filter(|(name, _)| name.starts_with(prefix)).map(|(_, count)| count).sum()
    }

    /// Returns the status and message of a resource's first condition.
    pub(crate) fn condition(&self, name: &str) -> (String, String) {
        let condition = &self.resources[name]["status"]["conditions"][0];
        let text = |field: &str| condition[field].as_str().unwrap_or_default().to_owned();
        (text("status"), text("message"))
    }

    fn tell(&mut self, kind: &str, topic: &mut Value) {
        self.version += 1;
        topic["metadata"]["resourceVersion"] = json!(self.version.to_string());
        // The type comes first, as real servers write it.
        self.events.push(format!("{{\"type\":\"{kind}\",\"object\":{topic}}}\n"));
        self.heard.as_ref().unwrap().send_replace(());
    }

    fn answer(&mut self, method: &Method, namespace: Option<&str>, path: &[&str], body: &Value) -> Option<Value> {
        let subresource = path.get(2).map(|name| format!("/{name}")).unwrap_or_default();
        let one = if path.len() == 1 { " all" } else { "" };
        *self.requests.entry(format!("{method} {}{subresource}{one}", path[0])).or_default() += 1;
        if let Some(answer) = self.fixed.get(&format!("{method} {}", path.join("/"))) {
            return Some(answer.clone());
        }
        self.serve(method, namespace, path, body)
    }

    fn serve(&mut self, method: &Method, namespace: Option<&str>, path: &[&str], body: &Value) -> Option<Value> {
        match (method.as_str(), path) {
            _ if namespace.is_some() && namespace == self.forbidden_namespace => forbidden(),
            ("GET", ["kafkatopics" | "kafkausers"]) => {
                let is_listed = |topic: &&Value| namespace.is_none_or(|name| topic["metadata"]["namespace"] == name);
                let items: Vec<&Value> = self.resources.values().filter(is_listed).collect();
                Some(json!({"metadata": {"resourceVersion": self.version.to_string()}, "items": items}))
            }
            ("PATCH", ["kafkatopics" | "kafkausers", name, ..]) => {
                let topic = self.resources.get_mut(*name)?;
                let change = match path.len() {
                    3 => status_change(&topic["status"].take(), &body[1]["value"]),
                    _ => json!({"metadata": {"finalizers": body["metadata"]["finalizers"]}}),
                };
                self.apply(name, &change);
                self.resources.get(*name).cloned()
            }
            ("GET", ["kafkas"]) => Some(json!({"metadata": {}, "items": self.kafkas})),
            ("POST", ["events"]) => {
                self.published.push(body.clone());
                Some(body.clone())
            }
            ("PATCH", ["events", _]) => Some(body.clone()),
            ("GET", ["configmaps"]) => {
                let items: Vec<&Value> = self.configs.values().collect();
                Some(json!({"metadata": {"resourceVersion": "1"}, "items": items}))
            }
            ("POST", ["configmaps"]) => {
                let name = body["metadata"]["name"].as_str().unwrap().to_owned();
                if self.configs.contains_key(&name) {
                    return conflict();
                }
                let mut config = body.clone();
                config["metadata"]["uid"] = json!(format!("uid-{name}-{}", self.count("POST configmaps")));
                self.configs.insert(name, config.clone());
                Some(config)
            }
            ("PATCH", ["configmaps", name]) => {
                let config = self.configs.get_mut(*name)?;
                if body["metadata"]["uid"] != config["metadata"]["uid"] {
                    return conflict();
                }
                merge(config, body);
                Some(config.clone())
            }
            ("DELETE", ["configmaps", name]) => self.configs.remove(*name),
            ("GET", ["secrets", name]) if self.forbidden_secret == Some(*name) => forbidden(),
            ("GET", ["secrets", name]) => self.secrets.get(*name).cloned(),
            // Server-side apply of a single manager, which owns everything.
            ("PATCH", ["secrets", name]) => {
                let version = &body["metadata"]["resourceVersion"];
                let is_stale = |stored: &Value| stored["metadata"]["resourceVersion"] != *version;
                if !version.is_null() && self.secrets.get(*name).is_some_and(is_stale) {
                    return conflict();
                }
                let mut secret = body.clone();
                secret["metadata"]["uid"] = json!(format!("uid-{name}"));
                self.secrets.insert((*name).to_owned(), secret.clone());
                Some(secret)
            }
            ("DELETE", ["secrets", name]) => self.secrets.remove(*name),
            ("GET", [kind @ ("kafkas" | "customresourcedefinitions" | "namespaces"), name]) => {
                let mut found = json!({"metadata": {"name": name, "uid": format!("uid-{name}")}});
                merge(&mut found["metadata"], self.metadata.get(kind).unwrap_or(&json!({})));
                Some(found)
            }
            other => panic!("{other:?} is not asked for here"),
        }
    }
}

/// Returns the change that replaces a status. A field keeps its manager unless the write changes it.
fn status_change(old: &Value, new: &Value) -> Value {
    match old["conditions"] == new["conditions"] {
        true => json!({"status": new}),
        false => json!({"status": new, "metadata": {"managedFields": null}}),
    }
}

/// Reduces a list to one item. The continue token is the index of that item.
fn keep_page(list: &mut Value, query: &str) {
    let index = query.split('&').find_map(|part| part.strip_prefix("continue=")?.parse::<usize>().ok()).unwrap_or(0);
    let items = list["items"].as_array().unwrap().clone();
    list["items"] = items.get(index).cloned().into_iter().collect();
    if index + 1 < items.len() {
        list["metadata"]["continue"] = json!((index + 1).to_string());
    }
}

fn conflict() -> Option<Value> {
    Some(json!({"kind": "Status", "status": "Failure", "code": 409, "reason": "Conflict"}))
}

fn forbidden() -> Option<Value> {
    Some(json!({"kind": "Status", "status": "Failure", "code": 403, "reason": "Forbidden", "message": "forbidden"}))
}

/// Applies a JSON merge patch.
fn merge(value: &mut Value, change: &Value) {
    let Value::Object(changes) = change else { return value.clone_from(change) };
    if !value.is_object() {
        *value = json!({});
    }
    let fields = value.as_object_mut().unwrap();
    for (name, change) in changes {
        match change {
            Value::Null => drop(fields.remove(name)),
            change => merge(fields.entry(name).or_insert(Value::Null), change),
        }
    }
}
