//! A stand-in for the REST API of Connect workers, on a loopback address of its own, because the operator always connects
//! to port 8083. It stores connectors and runs nothing, so a test decides when one fails or hangs.
//!
//! `tests/connect` checks the same calls against real workers.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};

use serde_json::{Value, json};

use crate::own_address;

/// The class of a connector whose creation never gets a response.
pub const HANGING: &str = "HangingSink";

/// A running stand-in. It serves until the test's process ends.
#[derive(Clone, Debug)]
pub struct Worker {
    /// Its IP address.
    pub address: String,
    state: Arc<Mutex<State>>,
}

/// The contents of a [`Worker`].
#[derive(Debug, Default)]
pub struct State {
    /// The connectors by name.
    pub connectors: BTreeMap<String, Connector>,
    /// The method and path of each call so far.
    pub calls: Vec<String>,
    /// Whether restarts are refused.
    pub refuses_restarts: bool,
    /// The connections whose calls hang.
    pub hanging: Vec<TcpStream>,
}

/// A connector with one task.
#[derive(Debug, Default)]
pub struct Connector {
    /// Its configuration.
    pub config: Value,
    /// Its state, such as `RUNNING`.
    pub state: String,
    /// The stack trace of its task, if that has failed.
    pub trace: Option<String>,
    /// Its offsets.
    pub offsets: Value,
}

impl Worker {
    /// Starts listening.
    ///
    /// # Panics
    /// When the port is taken.
    #[must_use]
    pub fn start() -> Worker {
        let worker = Worker { address: own_address(), state: Arc::default() };
        let (listener, serving) = (TcpListener::bind((&*worker.address, 8083)).expect("it is free"), worker.clone());
        // Calls are small, so one thread serves them in turn. A client may give up at any time.
        std::thread::spawn(move || listener.incoming().flatten().for_each(|stream| drop(serving.serve(stream))));
        worker
    }

    /// Locks the contents.
    ///
    /// # Panics
    /// When a test has panicked while it held them.
    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no test has failed")
    }

    /// Returns the number of calls so far whose method and path begin with `prefix`.
    #[must_use]
    pub fn count(&self, prefix: &str) -> usize {
        self.state().calls.iter().filter(|call| call.starts_with(prefix)).count()
    }

    fn serve(&self, mut stream: TcpStream) -> std::io::Result<()> {
        let mut reader = BufReader::new(&stream);
        let head: Vec<String> =
            reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
        let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        reader.read_exact(&mut body)?;
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let Some((call, _)) = head.first().and_then(|line| line.rsplit_once(' ')) else { return Ok(()) };
        let (call, mut state) = (call.replace("%3E", ">"), self.state());
        state.calls.push(call.clone());
        if body["config"]["connector.class"] == HANGING {
            state.hanging.push(stream);
            return Ok(());
        }
        let (code, text) = match state.answer(call.split('?').next().unwrap_or_default(), body) {
            Ok(answer) => (200, answer.to_string()),
            Err(code) => (code, json!({"error_code": code, "message": "refused by the test"}).to_string()),
        };
        write!(stream, "HTTP/1.1 {code} \r\ncontent-length: {}\r\nconnection: close\r\n\r\n{text}", text.len())
    }
}

impl State {
    fn answer(&mut self, call: &str, body: Value) -> Result<Value, u16> {
        let words: Vec<&str> = call.split('/').map(str::trim).collect();
        Ok(match words[..] {
            ["GET", "connector-plugins"] => json!([{"class": "Sink", "type": "sink", "version": "1"}]),
            ["GET", "connectors"] => self.connectors.keys().cloned().collect(),
            ["POST", "connectors"] => {
                let text = |field: &str| body[field].as_str().map(str::to_owned).ok_or(400_u16);
                let (config, offsets) = (body["config"].clone(), json!({"offsets": []}));
                self.connectors
                    .insert(text("name")?, Connector { config, state: text("initial_state")?, trace: None, offsets });
                body
            }
            ["DELETE", "connectors", name] => self.connectors.remove(name).map(|_| Value::Null).ok_or(404_u16)?,
            ["POST", "connectors", _, "restart"] if self.refuses_restarts => return Err(500),
            [method, "connectors", name, part] => {
                self.connectors.get_mut(name).ok_or(404_u16)?.answer(method, name, part, body)?
            }
            _ => return Err(405),
        })
    }
}

impl Connector {
    fn answer(&mut self, method: &str, name: &str, part: &str, body: Value) -> Result<Value, u16> {
        match (method, part) {
            ("GET", "config") => return Ok(self.config.clone()),
            ("GET", "status") => return Ok(self.status(name)),
            ("GET", "topics") => return Ok(json!({name: {"topics": ["orders"]}})),
            ("GET", "offsets") => return Ok(self.offsets.clone()),
            ("PUT", "config") => self.config = body,
            ("PUT", "pause") => "PAUSED".clone_into(&mut self.state),
            ("PUT", "resume") => "RUNNING".clone_into(&mut self.state),
            ("PUT", "stop") => "STOPPED".clone_into(&mut self.state),
            ("POST", "restart") => self.trace = None,
            ("PATCH", "offsets") if self.state == "STOPPED" => self.offsets = body,
            _ => return Err(400),
        }
        Ok(Value::Null)
    }

    fn status(&self, name: &str) -> Value {
        let task = match &self.trace {
            Some(trace) => json!({"id": 0, "state": "FAILED", "worker_id": "w:8083", "trace": trace}),
            None => json!({"id": 0, "state": self.state, "worker_id": "w:8083"}),
        };
        let tasks = if self.state == "STOPPED" { Vec::new() } else { vec![task] };
        json!({"name": name, "type": "sink", "connector": {"state": self.state, "worker_id": "w:8083"}, "tasks": tasks})
    }
}
