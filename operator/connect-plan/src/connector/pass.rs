//! One pass over a connector: a fixed sequence of stages, each of which makes at most one call.
//!
//! A refused call does not end the pass, so a connector with an invalid new configuration can still be stopped or
//! restarted. A call without a response does end it, because the following calls would wait just as long. So does a
//! refused stop or pause, because the following calls could start the connector.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::condition::Trouble;
use ottla_model::finding::Reason;
use ottla_model::{Object, ObjectKind, fingerprint};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use super::deferred::Refusal;
use super::diagnosis::{self, REST_ERROR, Warning};
use super::requests::{OF_RESTART, OF_TASK_RESTART, OffsetsRequest, Request, Requests};
use super::restarts::{Memory, NextRestart, Secrets, decide_restart};
use super::{Call, Context, ListedOffsets, Redaction, RestError, redaction};
use crate::model::{Connector, State};
use crate::names;

/// A pass over one connector. Call [`Pass::next_call`] and [`Pass::on_reply`] in turn, and then [`Pass::finish`].
#[derive(Clone, Debug)]
pub struct Pass {
    wanted: Connector,
    /// The Secrets that its configuration names, except the withheld ones.
    secrets: BTreeSet<String>,
    requests: Requests,
    context: Context,
    /// The index of the current stage in [`STAGES`].
    stage: usize,
    /// The configuration that the workers have. `None` if the connector does not exist.
    config: Option<Value>,
    is_class_unknown: bool,
    /// Whether a call has changed the connector, so that the status read before is out of date.
    is_changed: bool,
    report: Report,
}

/// The findings of a finished pass.
#[derive(Clone, Debug, Default)]
pub struct Report {
    pub(super) name: String,
    pub(super) tasks_max: i64,
    /// The worker's last reply to [`Call::Status`].
    pub(super) status: Option<Value>,
    pub(super) topics: Option<Vec<String>>,
    /// Why the connector is not ready.
    pub(super) problem: Option<Trouble>,
    pub(super) warnings: Vec<Warning>,
    pub(super) memory: Memory,
    pub(super) answered: Vec<(String, String)>,
    pub(super) offsets: Option<ListedOffsets>,
    pub(super) was_auto_restarted: bool,
    /// The time of the next planned restart.
    pub(super) due: Option<Timestamp>,
}

impl Report {
    /// Returns a report to show while this one is out of date. It is not ready, and keeps the count of restarts.
    pub fn pending(&self) -> Report {
        let (name, status, memory) = (self.name.clone(), self.status.clone(), self.memory.clone());
        Report { name, status, memory, problem: Some(diagnosis::pending()), ..Report::default() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Config,
    Status,
    Halt,
    Configure,
    ExplainClass,
    Resume,
    Offsets,
    Restart,
    RestartTask,
    SecretsRestart,
    AutoRestart,
    StatusAgain,
    Topics,
}

/// A connector is halted before it is reconfigured, and resumed afterwards. So if a user changes both the state and the
/// configuration, it never runs with a configuration that was not meant to run.
const STAGES: [Stage; 13] = [
    Stage::Config,
    Stage::Status,
    Stage::Halt,
    Stage::Configure,
    Stage::ExplainClass,
    Stage::Resume,
    Stage::Offsets,
    Stage::Restart,
    Stage::RestartTask,
    Stage::SecretsRestart,
    Stage::AutoRestart,
    Stage::StatusAgain,
    Stage::Topics,
];

impl Pass {
    pub(super) fn new(wanted: Connector, mut requests: Requests, memory: Memory, context: &Context) -> Pass {
        let mut report = Report {
            name: wanted.name.clone(),
            tasks_max: wanted.tasks_max(),
            warnings: std::mem::take(&mut requests.warnings),
            memory,
            ..Report::default()
        };
        let mut secrets = context.sources.secrets(wanted.config.values());
        // The configuration is still sent, because the workers may have other credentials than their ServiceAccount's.
        for (name, why) in &context.withheld {
            secrets.remove(name);
            let message = format!("spec.config names Secret {name}, but {why}");
            report.warnings.push(Warning { reason: Reason::MissingResource.name(), message });
        }
        Pass {
            wanted,
            secrets,
            requests,
            context: context.clone(),
            stage: 0,
            config: None,
            is_class_unknown: false,
            is_changed: false,
            report,
        }
    }

    /// Returns the name of the connector.
    pub fn name(&self) -> &str {
        &self.wanted.name
    }

    /// Returns a report to show until the pass has finished.
    pub fn pending(&self) -> Report {
        let pending = self.report.pending();
        if self.context.is_held { Report { problem: None, ..pending } } else { pending }
    }

    /// Returns the next call, or `None` if the pass is over.
    pub fn next_call(&mut self, now: Timestamp) -> Option<Call> {
        loop {
            if let Some(call) = self.decide(*STAGES.get(self.stage)?, now) {
                return Some(call);
            }
            self.stage += 1;
        }
    }

    /// Takes the reply to the call that [`Pass::next_call`] has returned. An empty body is `null`.
    pub fn on_reply(&mut self, call: &Call, mut reply: Result<Value, RestError>, now: Timestamp) {
        self.redact(call, &mut reply);
        let stage = STAGES[self.stage];
        self.stage += 1;
        match reply {
            Ok(body) => self.on_success(stage, call, body, now),
            Err(error) => self.on_failure(stage, call, &error, now),
        }
    }

    /// Ends the pass.
    pub fn finish(mut self, now: Timestamp) -> Report {
        let next_restart = self.next_restart(now);
        let secrets = self.report.memory.secrets.as_ref();
        let of_secrets = secrets.and_then(|secrets| secrets.restart_at(self.context.secrets_delay));
        let of_failure = match next_restart {
            NextRestart::At(time) if self.has_failed() => Some(time),
            _ => None,
        };
        let of_refusal = self.report.memory.deferred.refusal.as_ref().and_then(Refusal::next_attempt);
        self.report.due = [of_secrets, of_failure, of_refusal].into_iter().flatten().filter(|due| now < *due).min();
        let status = self.report.status.as_ref();
        let problem = self.report.problem.take().or_else(|| diagnosis::of_status(&self.wanted, status, next_restart));
        if problem.is_none() {
            self.report.warnings.extend(status.and_then(|status| diagnosis::idle_mirror(&self.wanted, status)));
        }
        if !self.context.is_held {
            return Report { problem, ..self.report };
        }
        // The mirror's `NotReady` is about its spec or its workers, if it has one. Moving tasks and broken calls are
        // normal while workers restart.
        let problem = problem.filter(|problem| !problem.is_underway());
        self.report.warnings.extend(problem.clone().map(|Trouble { reason, message, .. }| Warning { reason, message }));
        Report { problem: problem.filter(|problem| problem.reason != REST_ERROR), ..self.report }
    }

    /// Removes a plugin's text from a reply, if the plugin has ever been given a secret.
    fn redact(&mut self, call: &Call, reply: &mut Result<Value, RestError>) {
        let is_mirror = self.requests.is_of_mirror;
        let has_had_secrets = &mut self.report.memory.deferred.has_had_secrets;
        let config = match (call, &*reply) {
            (Call::Config, Ok(config)) | (Call::Update(config), _) => Some(config),
            (Call::Create(body), _) => body.get("config"),
            _ => None,
        };
        *has_had_secrets |= config.is_some_and(|config| redaction::has_secrets(config, is_mirror));
        *has_had_secrets |= self.context.sources.has_ambient_secrets;
        if *has_had_secrets && !self.context.shows_plugin_text {
            Redaction::of(&json!(self.wanted.config)).reply(call, reply);
        }
    }

    fn decide(&mut self, stage: Stage, now: Timestamp) -> Option<Call> {
        let (state, wanted) = (self.state(), self.wanted.state);
        match stage {
            Stage::Config => {
                let request = self.requests.offsets.as_ref().map(|request| request.what);
                self.report.memory.deferred.observe_request(request, wanted == State::Stopped, now);
                Some(Call::Config)
            }
            Stage::Status => self.config.is_some().then_some(Call::Status),
            Stage::Halt if self.config.is_none() => None,
            // A connector that is starting, or whose state is unknown, is halted too: it may run at any moment, and
            // one that hangs while it starts has no status at all.
            Stage::Halt => match (wanted, state) {
                (State::Running, _) | (_, Some("STOPPED")) | (State::Paused, Some("PAUSED")) => None,
                (State::Paused, _) => Some(Call::Pause),
                (State::Stopped, _) => Some(Call::Stop),
            },
            Stage::Configure | Stage::Resume if self.context.is_held => None,
            Stage::Configure => self.decide_configuration(now),
            Stage::ExplainClass => self.is_class_unknown.then_some(Call::Plugins),
            Stage::Resume if self.report.problem.as_ref().is_some_and(|problem| !problem.is_underway()) => None,
            Stage::Resume => match (wanted, state?) {
                (State::Running, "PAUSED" | "STOPPED") => Some(Call::Resume),
                (State::Paused, "STOPPED") => Some(Call::Pause),
                _ => None,
            },
            // The remaining stages need a connector that the workers have started.
            _ if state.is_none() && stage != Stage::StatusAgain => None,
            Stage::Offsets => self.decide_offsets(now),
            Stage::Restart => Some(self.requests.restart.as_ref()?.what.clone()),
            Stage::RestartTask => Some(self.requests.restart_task.as_ref()?.what.clone()),
            Stage::SecretsRestart => self.decide_secrets_restart(now),
            Stage::AutoRestart => self.decide_auto_restart(now),
            Stage::StatusAgain => self.is_changed.then_some(Call::Status),
            Stage::Topics => Some(Call::Topics),
        }
    }

    fn decide_configuration(&mut self, now: Timestamp) -> Option<Call> {
        if let Some(name) = self.missing_secret() {
            let message =
                format!("spec.config names Secret {name}, which does not exist; create it or correct the name");
            self.report.problem = Some(Trouble::stalled(Reason::MissingResource.name(), message));
            return None;
        }
        // A new connector starts with the current Secrets.
        let last = self.report.memory.secrets.take().filter(|_| self.config.is_some());
        let secrets = self.secrets.iter().filter_map(|name| self.object(ObjectKind::Secret, name));
        self.report.memory.secrets = Secrets::observe(last, &secrets.collect::<Vec<_>>(), now);
        let (name, config) = (&self.wanted.name, json!(self.wanted.config));
        let call = match &self.config {
            None => {
                let state = diagnosis::state_name(self.wanted.state);
                Some(Call::Create(json!({"name": name, "config": config, "initial_state": state})))
            }
            // Every update restarts the connector, even one that changes nothing.
            Some(present) => (settings(present) != settings(&config)).then_some(Call::Update(config)),
        };
        let (revision, is_started) = (self.revision(), self.state().is_some());
        let refusal = &mut self.report.memory.deferred.refusal;
        refusal.take_if(|refusal| call.is_none() || refusal.revision != revision);
        if refusal.is_some() && !is_started && self.requests.restart.is_some() {
            // There is nothing to restart, so the request asks for another attempt.
            *refusal = None;
            self.report.answered.extend(annotations(self.requests.restart.take()));
        }
        match refusal {
            Some(refusal) if refusal.next_attempt().is_none_or(|due| now < due) => {
                self.report.problem.get_or_insert_with(|| refusal.problem());
                None
            }
            _ => call,
        }
    }

    /// Returns the fingerprint of everything that the validation of the configuration is known to depend on.
    fn revision(&self) -> String {
        let secrets = self.report.memory.secrets.as_ref().map(|secrets| &secrets.revision);
        let inputs = fingerprint::of_value(&json!([self.wanted.config, secrets, self.context.workers_revision]));
        // The stored message must follow the owner's consent.
        if self.context.shows_plugin_text { format!("{inputs}-shown") } else { inputs }
    }

    fn decide_offsets(&mut self, now: Timestamp) -> Option<Call> {
        let what = self.requests.offsets.as_ref()?.what;
        if let Some(message) = self.report.memory.deferred.why_request_waits(now) {
            self.report.warnings.push(Warning { reason: what.reason(), message });
            return None;
        }
        let call = match what {
            OffsetsRequest::List if self.wanted.list_offsets_to.is_some() => Ok(Call::ListOffsets),
            OffsetsRequest::List => Err("listOffsets.toConfigMap.name must be set to list the offsets".to_owned()),
            _ if self.state() != Some("STOPPED") => return None,
            OffsetsRequest::Alter => self.offsets_to_alter().map(Call::AlterOffsets),
            OffsetsRequest::Reset => Ok(Call::ResetOffsets),
        };
        call.map_err(|message| self.report.warnings.push(Warning { reason: what.reason(), message })).ok()
    }

    fn offsets_to_alter(&self) -> Result<Value, String> {
        let name = self.wanted.alter_offsets_from.as_ref();
        let name = name.ok_or("alterOffsets.fromConfigMap.name must be set to alter the offsets")?;
        let key = &self.requests.offsets_key;
        let text = self.object(ObjectKind::ConfigMap, name).and_then(|object| object.body["data"][key].as_str());
        let text = text.ok_or_else(|| {
            format!("ConfigMap {name} must exist and have the entry {key}; list the offsets to get a template for it")
        })?;
        serde_json::from_str(text).map_err(|error| format!("the entry {key} of ConfigMap {name} must be JSON: {error}"))
    }

    fn decide_secrets_restart(&mut self, now: Timestamp) -> Option<Call> {
        // Without its Secret, a running connector would not start again.
        let (is_stopped, is_complete) = (self.state() == Some("STOPPED"), self.missing_secret().is_none());
        let secrets = self.report.memory.secrets.as_mut().filter(|_| is_complete)?;
        secrets.restart_at(self.context.secrets_delay).filter(|due| *due <= now)?;
        if is_stopped {
            secrets.changed = None;
            return None;
        }
        Some(Call::Restart { include_tasks: true, only_failed: false })
    }

    fn decide_auto_restart(&mut self, now: Timestamp) -> Option<Call> {
        if self.is_changed {
            return None;
        }
        if !self.has_failed() {
            self.report.memory.restarts.take_if(|restarts| restarts.backoff_end() <= now);
            return None;
        }
        let is_due = matches!(self.next_restart(now), NextRestart::At(time) if time <= now);
        is_due.then_some(Call::Restart { include_tasks: true, only_failed: true })
    }

    fn on_success(&mut self, stage: Stage, call: &Call, body: Value, now: Timestamp) {
        // Masked offsets could not be written back.
        if *call == Call::ListOffsets && !self.context.shows_plugin_text && redaction::has_login(&body.to_string()) {
            let message = format!(
                "the offsets have a password; read them with ottla connectors offsets, or \
                 annotate the KafkaConnect with {}=true",
                names::SHOW_PLUGIN_TEXT
            );
            self.report.warnings.push(Warning { reason: OffsetsRequest::List.reason(), message });
            return;
        }
        self.is_changed |= call.is_write();
        let report = &mut self.report;
        match stage {
            Stage::Config => self.config = Some(body),
            Stage::Status | Stage::StatusAgain => report.status = Some(body),
            // Workers apply a configuration asynchronously, so the status may still describe the previous one.
            Stage::Configure => {
                report.problem = Some(diagnosis::configured(self.config.is_none()));
                report.memory.deferred.refusal = None;
            }
            Stage::ExplainClass => report.problem = Some(diagnosis::unknown_class(&self.wanted, Some(&body))),
            Stage::Halt | Stage::Resume => {}
            Stage::Offsets => {
                report.answered.extend(annotations(self.requests.offsets.take()));
                let config_map = self.wanted.list_offsets_to.clone().filter(|_| *call == Call::ListOffsets);
                let (key, text) = (self.requests.offsets_key.clone(), format!("{body:#}\n"));
                report.offsets = config_map.map(|config_map| ListedOffsets { config_map, key, text });
            }
            Stage::Restart => {
                report.answered.extend(annotations(self.requests.restart.take()));
                report.memory.deferred.refusal = None;
            }
            Stage::RestartTask => report.answered.extend(annotations(self.requests.restart_task.take())),
            Stage::SecretsRestart => report.memory.secrets.iter_mut().for_each(|secrets| secrets.changed = None),
            Stage::AutoRestart => {
                report.memory.count_restart(now);
                report.was_auto_restarted = true;
            }
            Stage::Topics => {
                let topics = body[&self.wanted.name]["topics"].as_array().into_iter().flatten();
                let mut topics: Vec<String> = topics.filter_map(Value::as_str).map(str::to_owned).collect();
                topics.sort();
                report.topics = Some(topics);
            }
        }
    }

    fn on_failure(&mut self, stage: Stage, call: &Call, error: &RestError, now: Timestamp) {
        let revision = self.revision();
        let report = &mut self.report;
        // The back-off applies to attempts. Only a rebalance is certain to have done nothing, and to end soon.
        if stage == Stage::AutoRestart && !error.is_transient() {
            report.memory.count_restart(now);
        }
        let warning = |reason| Warning { reason, message: diagnosis::failed_call(call, error) };
        match stage {
            // A new connector has no status for a moment.
            Stage::Config | Stage::Status | Stage::StatusAgain if error.is_not_found() => return,
            // An earlier call has created it, although its response was lost.
            Stage::Configure if error.is_duplicate() => report.problem = Some(diagnosis::configured(true)),
            Stage::Configure if diagnosis::is_unknown_class(&self.wanted, error) => {
                self.is_class_unknown = true;
                report.problem = Some(diagnosis::unknown_class(&self.wanted, None));
            }
            Stage::Configure if Refusal::is_cause(error) => {
                let refusal = report.memory.deferred.count_refusal(revision, diagnosis::failed_call(call, error), now);
                report.problem.get_or_insert_with(|| refusal.problem());
            }
            Stage::Config | Stage::Status | Stage::Halt | Stage::Configure | Stage::Resume => {
                report.problem.get_or_insert_with(|| diagnosis::of_call(call, error));
            }
            Stage::Offsets => {
                report.warnings.extend(self.requests.offsets.as_ref().map(|request| warning(request.what.reason())));
            }
            Stage::Restart | Stage::SecretsRestart | Stage::AutoRestart => report.warnings.push(warning(OF_RESTART)),
            Stage::RestartTask => report.warnings.push(warning(OF_TASK_RESTART)),
            // Workers without topic tracking respond with 403.
            Stage::ExplainClass | Stage::StatusAgain | Stage::Topics => {}
        }
        // Without the configuration, the next stages would take the connector for missing.
        if matches!(stage, Stage::Config | Stage::Halt) || matches!(error, RestError::Unanswered(_)) {
            self.stage = STAGES.len();
        }
    }

    fn next_restart(&self, now: Timestamp) -> NextRestart {
        // Nothing is gained by restarting a connector that should not run.
        let policy = self.wanted.auto_restart.as_ref().filter(|_| self.wanted.state == State::Running);
        decide_restart(policy, self.report.memory.restarts, now)
    }

    fn state(&self) -> Option<&str> {
        self.report.status.as_ref()?["connector"]["state"].as_str()
    }

    fn has_failed(&self) -> bool {
        self.report.status.as_ref().is_some_and(diagnosis::has_failed)
    }

    fn missing_secret(&self) -> Option<&String> {
        self.secrets.iter().find(|name| self.object(ObjectKind::Secret, name).is_none())
    }

    fn object(&self, kind: ObjectKind, name: &str) -> Option<&Object> {
        self.context.objects.iter().find(|object| object.key.kind == kind && object.key.name == name)
    }
}

/// Returns the settings of a configuration in sorted order, without the name, which Connect adds.
fn settings(config: &Value) -> BTreeMap<&String, &Value> {
    config.as_object().into_iter().flatten().filter(|(key, _)| *key != "name").collect()
}

fn annotations<T>(request: Option<Request<T>>) -> Vec<(String, String)> {
    request.map(|request| request.annotations).unwrap_or_default()
}
