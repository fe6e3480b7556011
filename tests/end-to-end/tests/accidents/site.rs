//! The cluster of docs/start/production.md, and a workstation that knows none of its names.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use ottla_harness::{pages, process};
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, checkout, kubernetes, run};
use ottla_test_end_to_end::load::{TOPIC, await_names};
use ottla_test_end_to_end::namespace::condition;
use serde_json::Value;
use tempfile::TempDir;

use crate::load::Load;
use crate::report;

pub(crate) const KAFKA: &str = "kafka/my-cluster";
/// The resources of the manifest that depend on the Kafka.
pub(crate) const DEPENDENTS: [&str; 4] =
    ["kafkanodepool/dual-role", "kafkatopic/my-topic", "kafkauser/admin", "kafkauser/my-cluster-incident"];
/// The Secret with the certificate of the cluster CA.
pub(crate) const CA_CERTIFICATE: &str = "my-cluster-cluster-ca-cert";

/// The limit of each wait. The longest is for a frozen machine, which Kubernetes notices after a minute.
const TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Site {
    pub(crate) namespace: Namespace,
    pub(crate) load: Load,
    /// The last good commit.
    pub(crate) manifest: String,
    /// The workstation's directory, which has the plugin.
    pub(crate) folder: TempDir,
}

impl Site {
    pub(crate) fn create() -> Result<Site> {
        let (namespace, folder) = (Namespace::new("accidents"), tempfile::tempdir()?);
        let helm = edit(&block("sh")?, "--namespace ottla", &format!("--namespace {OPERATOR_NAMESPACE} --wait"))?;
        run(kubernetes().command("sh").args(["-c", &helm]).current_dir(checkout()))?;
        let program = process::built("ottla")?;
        std::os::unix::fs::symlink(program, folder.path().join("kubectl-ottla"))?;

        // This machine has few cores, and its disk may be nearly full.
        let manifest = edit(&block("yaml")?, r#"{cpu: "1", memory: 2Gi}"#, "{memory: 64Mi}")?;
        let manifest = with_setting(&manifest, "ottla.trash.disk.used.percent.max: 100")? + "\n---\n" + TOPIC;
        namespace.apply(&manifest)?;
        await_ready(&namespace)?;
        await_names(&namespace);
        let (authority, password) =
            (secret(&namespace, CA_CERTIFICATE, "ca.crt")?, secret(&namespace, "admin", "password")?);
        let site = Site { load: Load::start(&namespace, &authority, &password)?, namespace, manifest, folder };
        site.await_service()?;
        Ok(site)
    }

    /// Runs a line in the workstation's shell, where kubectl has no default namespace.
    pub(crate) fn shell(&self, line: &str) -> Result<String> {
        let line = format!("PATH=$PWD:$PATH; {line}");
        run(kubernetes().command("sh").args(["-c", &line]).current_dir(self.folder.path()))
    }

    /// Runs kubectl or its plugin in the namespace.
    pub(crate) fn kubectl(&self, arguments: &str) -> Result<String> {
        self.shell(&format!("kubectl {arguments} --namespace {}", self.namespace.name()))
    }

    /// Runs the command in a message that has these words, as it is printed.
    pub(crate) fn follow(&self, message: &str, words: &str) -> Result<String> {
        let command = message.split('`').skip(1).step_by(2).find(|command| command.contains(words));
        self.shell(command.with_context(|| format!("no command has {words:?}: {message}"))?)
    }

    /// Waits until the plugin prints a line with all these words. `status` also fails if no broker answers.
    pub(crate) fn await_line(&self, command: &str, words: &[&str]) -> Result<()> {
        until(&format!("kubectl ottla {command} prints {words:?}"), || {
            let said =
                self.shell(&format!("kubectl ottla {command} --namespace {} 2>&1 || true", self.namespace.name()))?;
            ensure!(said.lines().any(|line| words.iter().all(|word| line.contains(word))), "{said}");
            Ok(())
        })
    }

    /// Waits for a condition with this reason and these words, while `Ready` has the status `ready`. Returns its message.
    pub(crate) fn await_reason(&self, resource: &str, ready: &str, reason: &str, words: &str) -> Result<String> {
        until(&format!("{resource} has Ready={ready} and {reason}"), || {
            let found = self.namespace.get(resource)?;
            let is_so = condition(&found, "Ready").is_some_and(|it| it["status"] == ready);
            let message = message(found["status"]["conditions"].as_array().into_iter().flatten(), reason, words);
            message.filter(|_| is_so).with_context(|| found["status"].to_string())
        })
    }

    /// Waits until no condition of the Kafka has this reason.
    pub(crate) fn await_end_of(&self, reason: &str) -> Result<()> {
        self.await_status(&format!("{reason} has ended"), |status| !status["conditions"].to_string().contains(reason))
    }

    pub(crate) fn await_status(&self, what: &str, is_so: impl Fn(&Value) -> bool) -> Result<()> {
        until(what, || {
            let status = &self.namespace.get(KAFKA)?["status"];
            ensure!(is_so(status), "{status}");
            Ok(())
        })
    }

    /// Waits for an event with this reason and these words, and returns its message.
    pub(crate) fn await_event(&self, reason: &str, words: &str) -> Result<String> {
        until(&format!("the event {reason}"), || {
            message(&self.namespace.list("events", "")?, reason, words).with_context(|| format!("none has {words:?}"))
        })
    }

    /// Waits until everything is ready and in sync, and the application has written again.
    pub(crate) fn await_service(&self) -> Result<()> {
        await_ready(&self.namespace)?;
        self.load.await_progress()
    }

    /// Returns to the last good commit, so that the next accident can happen although one has failed.
    pub(crate) fn revert(&self) -> Result<()> {
        self.kubectl("delete kafkanodepool renamed --ignore-not-found")?;
        self.kubectl("delete quota tight --ignore-not-found")?;
        self.namespace.apply(&self.manifest)?;
        self.await_service()?;
        self.load.take_errors();
        Ok(())
    }
}

/// Returns the shared operator to its earlier values.
pub(crate) fn remove_second_operator() -> Result<()> {
    run(kubernetes().command("helm").args(["rollback", "ottla", "--namespace", OPERATOR_NAMESPACE, "--wait"])).map(drop)
}

/// Repeats `probe` until it succeeds, and reports how long that took.
pub(crate) fn until<T>(what: &str, mut probe: impl FnMut() -> Result<T>) -> Result<T> {
    let began = Instant::now();
    loop {
        match probe() {
            Ok(found) => {
                report(&format!("{:6.1} s  {what}", began.elapsed().as_secs_f64()));
                return Ok(found);
            }
            Err(error) if TIMEOUT < began.elapsed() => return Err(error.context(format!("not in time: {what}"))),
            Err(_) => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Returns an entry of a Secret.
pub(crate) fn secret(namespace: &Namespace, name: &str, entry: &str) -> Result<String> {
    let found = namespace.get(&format!("secret/{name}"))?;
    let encoded = found["data"][entry].as_str().with_context(|| format!("Secret {name} has no {entry}"))?;
    Ok(String::from_utf8(BASE64_STANDARD.decode(encoded)?)?)
}

/// Replaces a part of a text, which must have it.
pub(crate) fn edit(text: &str, old: &str, new: &str) -> Result<String> {
    ensure!(text.contains(old), "{old:?} is not in {text}");
    Ok(text.replace(old, new))
}

/// Adds a line to `spec.kafka.config`.
pub(crate) fn with_setting(manifest: &str, line: &str) -> Result<String> {
    edit(manifest, "\n    config:\n", &format!("\n    config:\n      {line}\n"))
}

/// Returns the first block of the page in this language.
fn block(language: &str) -> Result<String> {
    let mut blocks = pages::blocks()?.into_iter();
    let found = blocks.find(|block| block.place.starts_with("docs/start/production.md") && block.language == language);
    Ok(found.with_context(|| format!("the page has no block of {language}"))?.text)
}

fn await_ready(namespace: &Namespace) -> Result<()> {
    until("everything is ready", || {
        for resource in [KAFKA].into_iter().chain(DEPENDENTS) {
            let found = namespace.get(resource)?;
            let status = &found["status"];
            let is_ready = condition(&found, "Ready").is_some_and(|ready| ready["status"] == "True")
                && status["observedGeneration"] == found["metadata"]["generation"];
            let is_whole = status["phase"] == "Ready" && status["underReplicatedPartitions"] == 0;
            ensure!(is_ready && (is_whole || resource != KAFKA), "{resource}: {status}");
        }
        Ok(())
    })
}

/// Returns the message of the first condition or event with this reason and these words.
fn message<'a>(all: impl IntoIterator<Item = &'a Value>, reason: &str, words: &str) -> Option<String> {
    let mut messages = all.into_iter().filter(|one| one["reason"] == reason).filter_map(|one| one["message"].as_str());
    messages.find(|message| message.contains(words)).map(str::to_owned)
}
