//! A broker and a registry, with the command line and the console's API as their clients.

use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use futures::StreamExt;
use ottla_config::Properties;
use ottla_console_cluster::services::Services;
use ottla_console_cluster::{Call, Cluster, ClusterSettings, Connection, Reply, Visitor};
use ottla_harness::OttlaBroker;
use ottla_harness::process::Process;
use ottla_http::{HeaderMap, Method, Request, Uri};
use ottla_search::MaskRule;
use ottla_test_cluster::until;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::shell::Shell;

pub(super) struct Rig {
    pub(super) url: String,
    console: Arc<Cluster>,
    runtime: Runtime,
    _servers: (Process, OttlaBroker),
    pub(super) shell: Shell,
}

impl Rig {
    /// The console masks the field `card_number` in the topics whose names begin with `masked`.
    pub(super) fn start() -> Rig {
        let (shell, broker) = Shell::with_broker(&[]);
        let (url, registry) = super::registry(&shell, &[]);
        let runtime = Runtime::new().unwrap();
        let services = Services::read(&Properties::parse(&format!("registry.url={url}")).unwrap()).unwrap();
        let masks = vec![MaskRule::parse("masked*", "card_number", None).unwrap()];
        let settings = ClusterSettings { services, masks, ..ClusterSettings::default() };
        let connection = Connection { bootstrap: vec![shell.bootstrap.clone()], ..Connection::default() };
        let console = runtime.block_on(async { Cluster::start(settings, connection) });
        let rig = Rig { url, console, runtime, _servers: (registry, broker), shell };
        rig.call_registry(&Method::GET, "/subjects", None);
        rig
    }

    /// Registers a schema, and returns the header that names it by its GUID.
    pub(super) fn register(&self, subject: &str, body: &Value) -> Vec<u8> {
        self.call_registry(&Method::POST, &format!("/subjects/{subject}/versions"), Some(body));
        let version = self.call_registry(&Method::GET, &format!("/subjects/{subject}/versions/latest"), None);
        let guid = u128::from_str_radix(&version["guid"].as_str().unwrap().replace('-', ""), 16).unwrap();
        [&[1][..], &guid.to_be_bytes()].concat()
    }

    /// Creates a topic whose values the broker validates.
    pub(super) fn create_validated(&self, topic: &str) {
        self.shell.run(&format!(
            "ottla topics create {topic} --partitions 1 --config confluent.value.schema.validation=true"
        ));
    }

    /// Returns the command that writes a record with these bytes.
    pub(super) fn write(topic: &str, key: Option<&[u8]>, value: &[u8], headers: &[(&str, &[u8])]) -> String {
        let binary = |bytes: &[u8]| json!({"base64": BASE64_STANDARD.encode(bytes)});
        let headers: Value = headers.iter().map(|(name, value)| json!({"key": name, "value": binary(value)})).collect();
        let record = json!({"key": key.map(binary), "value": binary(value), "headers": headers});
        format!("echo '{record}' | ottla produce {topic} --json")
    }

    /// Returns the command that prints a whole topic.
    pub(super) fn consume(&self, arguments: &str) -> String {
        format!("ottla consume --end --registry {} {arguments}", self.url)
    }

    /// Checks that the command line and the console both show these values, oldest first.
    #[track_caller]
    pub(super) fn check_values(&self, topic: &str, expected: &[&str]) {
        let printed = self.shell.run(&self.consume(&format!("{topic} --decode")));
        assert_eq!(Vec::from_iter(printed.lines()), expected, "the command line");
        assert_eq!(self.search(topic, "value"), expected, "the console");
    }

    /// Returns a field of each hit of the console's search, oldest first.
    pub(super) fn search(&self, line: &str, field: &str) -> Vec<String> {
        let steps = self.post("search", &json!({"line": line}), usize::MAX);
        let mut hits = Vec::from_iter(steps.iter().flat_map(|step| step["hits"].as_array().unwrap()));
        hits.sort_by_key(|hit| hit["offset"].as_str().unwrap().parse::<i64>().unwrap());
        hits.iter().map(|hit| hit[field].as_str().unwrap().to_owned()).collect()
    }

    /// Sends a message from the console's form, modelled on the message at an offset if one is given.
    pub(super) fn send(&self, topic: &str, like: Option<i64>, [key, value]: [Option<&str>; 2], headers: &Value) {
        let part =
            |text: Option<&str>| json!({"format": text.map_or("null", |_| "avro"), "text": text.unwrap_or_default()});
        let like = like.map(|offset| (0, offset.to_string()));
        let input = json!({"topic": topic, "partition": "", "key": part(key), "value": part(value), "headers": headers, "like": like});
        self.post("send", &json!({"step": "apply", "input": input}), 1);
    }

    /// Calls a route of the screen Messages, and returns the first documents of its response.
    pub(super) fn post(&self, route: &str, body: &Value, documents_max: usize) -> Vec<Value> {
        let request = Request {
            method: Method::POST,
            uri: Uri::from_static("/"),
            headers: HeaderMap::new(),
            body: body.to_string().into(),
            client: ([127, 0, 0, 1], 1).into(),
            is_tls: false,
            subject: None,
        };
        self.runtime.block_on(async {
            let visitor = Visitor::of_console("User:ANONYMOUS".to_owned(), &self.console);
            let path = ["messages", route].map(str::to_owned);
            let call = Call::new(&request, &path, Arc::clone(&self.console), visitor).unwrap();
            match Box::pin(ottla_console_screens::route(&call)).await.unwrap() {
                Reply::Json(document) => vec![serde_json::from_slice(&document).unwrap()],
                Reply::Lines(lines) => {
                    lines
                        .take(documents_max)
                        .map(|line| serde_json::from_slice::<Value>(&line).unwrap())
                        .collect()
                        .await
                }
                _ => panic!("{route} has not answered in JSON"),
            }
        })
    }

    fn call_registry(&self, method: &Method, path: &str, body: Option<&Value>) -> Value {
        let registry = self.console.services().registry.unwrap();
        until(path, || Ok(self.runtime.block_on(registry.send(method.clone(), path, body)).ok())).unwrap()
    }
}
