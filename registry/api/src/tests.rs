//! A registry in memory, on which the scripts and the properties run.

mod conformance;
mod election;
mod limits;
mod properties;
mod scripts;

use std::collections::{BTreeMap, BTreeSet};

use ottla_schema_log::{Entry, State};
use serde_json::Value;

use crate::{Access, Outcome, Registry, Request, Response, Rights, Settings, route};

#[derive(Default)]
struct Bench {
    state: State,
    settings: Settings,
    log: Vec<Entry>,
    /// The ACLs of the caller, or `None` for an administrator.
    acls: Option<BTreeMap<String, Access>>,
}

impl Bench {
    fn send(&mut self, method: &str, target: &str, body: &str) -> Response {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        self.exchange(&Request { method, path, query, ..Request::default() }, body.as_bytes())
    }

    /// Does what the shell does, and checks the response against the OpenAPI document.
    fn exchange(&mut self, request: &Request<'_>, body: &[u8]) -> Response {
        let call = match route(request) {
            Ok(call) => call,
            Err(response) => return response,
        };
        let mut rights = Rights { alters_cluster: self.acls.is_none(), ..Rights::default() };
        for _ in 0..4 {
            let registry = Registry { state: &self.state, settings: &self.settings, has_leader: true };
            let response = match registry.decide(&call, body, &rights) {
                Outcome::Respond(response) => response,
                Outcome::Write { entries, response } => {
                    assert!(call.may_write() && response.status < 300, "{request:?}");
                    entries.into_iter().for_each(|entry| self.append(entry));
                    response
                }
                Outcome::Ask(topics) => {
                    let acls = self.acls.as_ref().unwrap();
                    let access = |topic: String| (topic.clone(), acls.get(&topic).copied().unwrap_or(Access::None));
                    rights.topics.extend(topics.into_iter().map(access));
                    continue;
                }
            };
            conformance::check(&call, &response);
            return response;
        }
        panic!("{request:?} asks for permissions without end");
    }

    fn append(&mut self, entry: Entry) {
        self.state.replay(&entry.key, entry.value.as_deref()).unwrap();
        self.log.push(entry);
    }

    /// Returns the state after a restart, if compaction has kept the last record of each key and no tombstone.
    fn compacted(&self) -> State {
        let mut keys = BTreeSet::new();
        let last: Vec<&Entry> = self.log.iter().rev().filter(|entry| keys.insert(&entry.key)).collect();
        let mut state = State::default();
        for entry in last.into_iter().rev().filter(|entry| entry.value.is_some()) {
            state.replay(&entry.key, entry.value.as_deref()).unwrap();
        }
        state
    }
}

/// Returns a response's body as JSON. Other text becomes a string.
fn body_of(response: &Response) -> Value {
    serde_json::from_slice(&response.body).unwrap_or_else(|_| String::from_utf8_lossy(&response.body).into())
}
