//! Evaluates a Rego policy inside the node. The file is reloaded when it changes; a broken version leaves the previous one in force,
//! and is reported like a failing service.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_http_client::service::Connector;
use parking_lot::Mutex;
use regorus::{CompiledPolicy, Engine};
use tokio::sync::Semaphore;
use tokio::task::{JoinSet, spawn_blocking};

const SETTING: &str = "opa.authorizer.url";
/// The name under which the health of the file is reported. An evaluation that succeeds must not clear its error.
const FILE: &str = "opa.authorizer.url.file";
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
/// The limit on concurrent evaluations. They share their threads with disk I/O.
const EVALUATIONS_MAX: usize = 4;

pub(crate) struct Rego {
    file: String,
    rule: String,
    connector: Connector,
    /// The number of reloads, and the policy.
    loaded: Mutex<(u64, CompiledPolicy)>,
    evaluations: Arc<Semaphore>,
}

impl Rego {
    pub(crate) fn start(file: &str, rule: &str, connector: &Connector, tasks: &mut JoinSet<()>) -> Result<Arc<Rego>> {
        let text = ottla_text::read(file).with_context(|| format!("{SETTING}: read {file}"))?;
        let rego = Arc::new(Rego {
            file: file.to_owned(),
            rule: rule.to_owned(),
            connector: connector.clone(),
            loaded: Mutex::new((0, compile(file, rule, &text)?)),
            evaluations: Arc::new(Semaphore::new(EVALUATIONS_MAX)),
        });
        tasks.spawn(Arc::clone(&rego).keep_refreshing(text));
        Ok(rego)
    }

    /// Returns a number that changes with the policy.
    pub(crate) fn revision(&self) -> u64 {
        self.loaded.lock().0
    }

    /// Returns whether the rule is true for this input, or `None` if the evaluation fails.
    pub(crate) async fn evaluate(self: Arc<Self>, input: serde_json::Value) -> Option<bool> {
        let turn = Arc::clone(&self.evaluations).acquire_owned().await.ok()?;
        let evaluate = move || {
            let policy = self.loaded.lock().1.clone();
            let result = policy.eval_with_input(input.into());
            drop(turn);
            let error = result.as_ref().err().map(|error| format!("{SETTING} ({}) fails: {error:#}", self.file));
            self.connector.record(SETTING, error);
            result.ok().map(|value| value == true.into())
        };
        spawn_blocking(evaluate).await.ok()?
    }

    async fn keep_refreshing(self: Arc<Self>, mut seen: String) {
        loop {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            let this = Arc::clone(&self);
            seen = spawn_blocking(move || this.reload(&seen)).await.unwrap_or_default();
        }
    }

    /// Loads the file if it differs from the text that was last seen, and returns its text, or why it cannot be read.
    fn reload(&self, seen: &str) -> String {
        let read = ottla_text::read(&self.file).with_context(|| format!("{SETTING}: read {}", self.file));
        let text = read.as_ref().map_or_else(|error| format!("{error:#}"), String::clone);
        if text != seen {
            match read.and_then(|text| compile(&self.file, &self.rule, &text)) {
                Ok(policy) => {
                    let mut loaded = self.loaded.lock();
                    *loaded = (loaded.0 + 1, policy);
                    tracing::info!(file = self.file, "reloaded the policy");
                    self.connector.record(FILE, None);
                }
                Err(error) => {
                    self.connector.record(FILE, Some(format!("{error:#}; the previous policy stays in force")));
                }
            }
        }
        text
    }
}

fn compile(file: &str, rule: &str, text: &str) -> Result<CompiledPolicy> {
    let mut engine = Engine::new();
    let compiled =
        engine.add_policy(file.to_owned(), text.to_owned()).and_then(|_| engine.compile_with_entrypoint(&rule.into()));
    compiled.with_context(|| format!("{SETTING}: {file} must be a Rego policy with the rule {rule}"))
}
