//! A blocking client of a worker's REST API. It shares no code with the operator's client, and can record the answers, so that those of
//! the two runtimes can be compared.

use std::cell::RefCell;

use anyhow::{Context, Result, anyhow, ensure};
use ottla_harness::http;
use serde_json::{Value, json};

use crate::{TIMEOUT, until, until_or_fail};

/// The fields whose values differ between any two workers. Only their types are compared.
const VOLATILE: [&str; 6] = ["worker_id", "version", "commit", "trace", "message", "last_modified"];

/// The fields that only the native mirror adds to its source offsets.
pub const CURSOR: [&str; 3] = ["ottla", "ottlaEpoch", "ottlaExamined"];

/// The status codes of a worker that is rebalancing, has not read a status yet, or timed out.
const TRANSIENT: [u16; 4] = [404, 409, 500, 503];

/// A client of one worker.
#[derive(Clone, Debug)]
pub struct Rest<'a> {
    address: String,
    transcript: Option<&'a Transcript>,
}

/// The requests of one run of a scenario, each with its answer.
#[derive(Debug)]
pub struct Transcript {
    /// The prefix of the run's topics and connectors, which is left out of the entries.
    pub name: String,
    entries: RefCell<Vec<(String, Value)>>,
}

impl Rest<'_> {
    /// Creates a client that records nothing.
    pub fn new(address: &str) -> Rest<'static> {
        Rest { address: address.to_owned(), transcript: None }
    }

    /// Returns a client that records the final answers of [`Rest::expect`], [`Rest::wait_for`] and [`Rest::wait_for_states`].
    pub fn recording(self, transcript: &Transcript) -> Rest<'_> {
        Rest { address: self.address, transcript: Some(transcript) }
    }

    /// Sends a request such as `GET /connectors` once. A null body stands for none, in the answer too.
    ///
    /// # Errors
    /// When the connection fails, or the answer is not JSON.
    pub fn call(&self, request: &str, body: &Value) -> Result<(u16, Value)> {
        let (method, path) = request.split_once(' ').context("a request is a method and a path")?;
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let (status, text) = http::call(&self.address, method, &path.replace('>', "%3E"), &body, TIMEOUT)?;
        let answer = if text.is_empty() { Ok(Value::Null) } else { serde_json::from_str(&text) };
        Ok((status, answer.with_context(|| format!("{request} answers {status} with {text:?}"))?))
    }

    /// Sends a request, and repeats it after transient errors. Returns the answer.
    ///
    /// # Errors
    /// When the status is not `expected`, or an error's body lacks its code or its message.
    pub fn expect(&self, request: &str, body: &Value, expected: u16) -> Result<Value> {
        let answer = until_or_fail(&format!("{request} answers {expected}"), || {
            let (status, answer) = self.call(request, body)?;
            if status == expected {
                return Ok(Ok(answer));
            }
            let error = anyhow!("it answers {status}: {answer}");
            if TRANSIENT.contains(&status) { Ok(Err(error)) } else { Err(error) }
        })?;
        let is_explained =
            answer["error_code"] == expected && answer["message"].as_str().is_some_and(|text| !text.is_empty());
        ensure!(expected < 400 || is_explained, "{request} answers {expected} with {answer}");
        self.record(request, &answer);
        Ok(answer)
    }

    /// Like [`Rest::expect`], for a request without a body.
    ///
    /// # Errors
    /// As [`Rest::expect`].
    pub fn send(&self, request: &str, expected: u16) -> Result<Value> {
        self.expect(request, &Value::Null, expected)
    }

    /// Returns the successful answer to a GET.
    ///
    /// # Errors
    /// As [`Rest::expect`].
    pub fn get(&self, path: &str) -> Result<Value> {
        self.send(&format!("GET {path}"), 200)
    }

    /// Waits until the answer to a GET is successful and satisfies `is_reached`.
    ///
    /// # Errors
    /// When that does not happen in time, or the worker does not answer.
    pub fn wait_for(&self, path: &str, what: &str, is_reached: impl Fn(&Value) -> bool) -> Result<Value> {
        let request = format!("GET {path}");
        let answer = until_or_fail(&format!("{request} shows {what}"), || {
            let (status, answer) = self.call(&request, &Value::Null)?;
            Ok(if status == 200 && is_reached(&answer) {
                Ok(answer)
            } else {
                Err(anyhow!("it answers {status}: {answer}"))
            })
        })?;
        self.record(&request, &answer);
        Ok(answer)
    }

    /// Waits until the worker lists exactly these connectors.
    ///
    /// # Errors
    /// As [`Rest::wait_for`].
    pub fn wait_for_connectors(&self, names: &[&str]) -> Result<()> {
        self.wait_for("/connectors", &format!("{names:?}"), |listed| *listed == json!(names)).map(drop)
    }

    /// Waits until a connector is in `state` and has exactly these task states. Returns its status.
    ///
    /// # Errors
    /// As [`Rest::wait_for`].
    pub fn wait_for_states(&self, name: &str, state: &str, tasks: &[&str]) -> Result<Value> {
        self.wait_for(&format!("/connectors/{name}/status"), &format!("{state} with the tasks {tasks:?}"), |status| {
            status["connector"]["state"] == state && strings(&status["tasks"], "state") == tasks
        })
    }

    /// Creates a connector, and waits until it runs with `tasks` tasks.
    ///
    /// # Errors
    /// When the connector is refused or does not run.
    pub fn create(&self, name: &str, config: &Value, tasks: usize) -> Result<()> {
        self.expect(&format!("PUT /connectors/{name}/config"), config, 201)?;
        self.wait_for_states(name, "RUNNING", &vec!["RUNNING"; tasks]).map(drop)
    }

    /// Stops a connector, and waits until its tasks are gone.
    ///
    /// # Errors
    /// When it does not stop.
    pub fn stop(&self, name: &str) -> Result<()> {
        self.send(&format!("PUT /connectors/{name}/stop"), 204)?;
        self.wait_for_states(name, "STOPPED", &[]).map(drop)
    }

    /// Deletes a connector, and waits until its status is gone.
    ///
    /// # Errors
    /// When it stays.
    pub fn delete(&self, name: &str) -> Result<()> {
        self.send(&format!("DELETE /connectors/{name}"), 204)?;
        until(&format!("{name} has no status"), || self.send(&format!("GET /connectors/{name}/status"), 404)).map(drop)
    }

    /// Restarts the failed connectors and tasks, as the operator's `autoRestart` does. Returns the number of connectors affected.
    ///
    /// # Errors
    /// When the worker does not answer.
    pub fn restart_failed(&self) -> Result<usize> {
        let (_, all) = self.call("GET /connectors?expand=status", &Value::Null)?;
        let mut restarts = 0;
        for (name, connector) in all.as_object().into_iter().flatten() {
            let status = &connector["status"];
            if status["connector"]["state"] == "FAILED" || strings(&status["tasks"], "state").contains(&"FAILED") {
                let request = format!("POST /connectors/{name}/restart?includeTasks=true&onlyFailed=true");
                restarts += usize::from(self.call(&request, &Value::Null)?.0 == 202);
            }
        }
        Ok(restarts)
    }

    fn record(&self, request: &str, answer: &Value) {
        if let Some(transcript) = self.transcript {
            transcript.record(request, answer);
        }
    }
}

impl Transcript {
    /// Creates an empty transcript.
    pub fn new(name: String) -> Transcript {
        Transcript { name, entries: RefCell::default() }
    }

    /// Adds an answer, or the part of it that must agree.
    pub fn record(&self, request: &str, answer: &Value) {
        self.entries.borrow_mut().push((request.replace(&self.name, "NAME"), self.generalize(answer)));
    }

    /// Returns the number of answers, which must be the same as those of the native mirror.
    ///
    /// # Errors
    /// With every answer that differs.
    pub fn ensure_same_as(self, native: Transcript) -> Result<usize> {
        let (java, native) = (self.entries.into_inner(), native.entries.into_inner());
        ensure!(java.len() == native.len(), "Java gave {} answers and the native mirror {}", java.len(), native.len());
        let differing = java.iter().zip(&native).filter(|(java, native)| java != native);
        let differing: Vec<String> = differing
            .map(|((request, java), (_, native))| format!("{request}\n  Java:   {java}\n  native: {native}"))
            .collect();
        ensure!(differing.is_empty(), "the runtimes answer differently:\n{}", differing.join("\n"));
        Ok(java.len())
    }

    fn generalize(&self, value: &Value) -> Value {
        let field = |(key, value): (&String, &Value)| {
            let value = match value {
                Value::String(_) if VOLATILE.contains(&key.as_str()) => json!("a string"),
                Value::Number(_) if VOLATILE.contains(&key.as_str()) => json!("a number"),
                _ => self.generalize(value),
            };
            (key.replace(&self.name, "NAME"), value)
        };
        match value {
            Value::String(text) => text.replace(&self.name, "NAME").into(),
            Value::Array(items) => items.iter().map(|item| self.generalize(item)).collect(),
            Value::Object(fields) => {
                // Only the native worker marks its errors as its own.
                let is_shared = |(key, _): &(&String, &Value)| !CURSOR.contains(&key.as_str()) && *key != "origin";
                Value::Object(fields.iter().filter(is_shared).map(field).collect())
            }
            other => other.clone(),
        }
    }
}

/// Returns a string field of each object in an array.
pub fn strings<'a>(array: &'a Value, field: &str) -> Vec<&'a str> {
    array.as_array().into_iter().flatten().filter_map(|item| item[field].as_str()).collect()
}

/// Returns `config` with the fields of `more` added or replaced.
pub fn with(mut config: Value, more: &Value) -> Value {
    for (key, value) in more.as_object().into_iter().flatten() {
        config[key] = value.clone();
    }
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compare(java: &Value, native: &Value) -> Result<usize> {
        let (left, right) = (Transcript::new("run-1".to_owned()), Transcript::new("run-2".to_owned()));
        left.record("GET /connectors/run-1", java);
        right.record("GET /connectors/run-2", native);
        left.ensure_same_as(right)
    }

    #[test]
    fn transcripts_ignore_names_and_addresses_but_not_states_or_missing_fields() {
        let java = json!({"run-1": [{"name": "run-1.a", "state": "RUNNING", "worker_id": "a:1"}]});
        assert!(
            compare(&java, &json!({"run-2": [{"name": "run-2.a", "state": "RUNNING", "worker_id": "b:2"}]})).is_ok()
        );
        assert!(
            compare(&java, &json!({"run-2": [{"name": "run-2.a", "state": "PAUSED", "worker_id": "b:2"}]})).is_err()
        );
        assert!(compare(&java, &json!({"run-2": [{"name": "run-2.a", "state": "RUNNING"}]})).is_err());
    }
}
