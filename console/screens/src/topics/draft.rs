//! The steps that the actions on topics and brokers share: the brokers' verdict, the detour through a resource, and the
//! entry in the journal.
//!
//! A topic with a KafkaTopic is changed in that resource, because the operator would revert anything else. The console
//! writes resources with its own rights, so the brokers must first have confirmed the visitor's.

use std::sync::Arc;

use ottla_advice::topics::change::Consequence;
use ottla_client::{ClientError, ErrorCode};
use ottla_console_cluster::kubernetes::{self, Resource};
use ottla_console_cluster::{Call, Preview, Problem, Severity, command, journal};
use serde_json::{Value, json};

/// An action whose preview is being built.
pub(crate) struct Draft {
    pub(crate) preview: Preview,
    /// The change of a resource that replaces the request to the brokers.
    pub(crate) change: Option<kubernetes::Change>,
    /// False if the brokers object to the input, which must then not be offered as YAML either.
    pub(crate) is_valid: bool,
}

impl Draft {
    pub(crate) fn new(preview: Preview) -> Draft {
        Draft { preview, change: None, is_valid: true }
    }

    /// Adds consequences, and keeps the gravest first.
    pub(crate) fn explain(&mut self, consequences: impl IntoIterator<Item = Consequence>) {
        let add = |preview: Preview, (severity, text): Consequence| preview.consequence(severity, text);
        self.preview = consequences.into_iter().fold(std::mem::take(&mut self.preview), add);
        self.preview.consequences.sort_by_key(|one| one.severity);
    }

    /// Adds consequences whose figures move all the time.
    pub(crate) fn measure(&mut self, consequences: impl IntoIterator<Item = Consequence>) {
        let add = |preview: Preview, (severity, text): Consequence| preview.measurement(severity, text);
        self.preview = consequences.into_iter().fold(std::mem::take(&mut self.preview), add);
        self.explain([]);
    }

    /// Refuses input that can never work.
    pub(crate) fn invalid(self, reason: impl Into<String>, remedy: impl Into<String>) -> Draft {
        Draft { preview: self.preview.refused(reason, remedy), is_valid: false, ..self }
    }

    /// Takes the result of a request with `ValidateOnly`, which needs a right such as "Create on topic orders".
    pub(crate) fn validated(self, verdict: Result<(), ClientError>, right: &str) -> Result<Draft, Problem> {
        let Err(error) = verdict else { return Ok(self) };
        let problem = Problem::of_client("check the change", &error);
        match error.code() {
            Some(ErrorCode::TopicAuthorizationFailed | ErrorCode::ClusterAuthorizationFailed) => {
                let reason = format!("You lack the right {right}.");
                Ok(Draft { preview: self.preview.refused(reason, "Ask an administrator for it."), ..self })
            }
            Some(code) if !code.is_retriable() => Ok(self.invalid(problem.answer, "Correct the form.")),
            _ => Err(problem),
        }
    }

    /// Makes the change in the topic's KafkaTopic, if it has one. The YAML holds settings, which not everybody may see.
    pub(crate) async fn managed(
        mut self,
        call: &Call,
        (topic, may_see_settings): (&str, bool),
        change: impl FnOnce(&Resource) -> kubernetes::Change,
    ) -> Draft {
        let Some(resource) = resource(call, topic) else {
            self.preview = crate::through_resource::doubt(call, self.preview, kubernetes::Kind::KafkaTopic);
            return self;
        };
        if resource.owner.is_none() {
            let text = format!("The change is made in KafkaTopic {}, and the operator applies it.", resource.name);
            self.preview = self.preview.consequence(Severity::Note, text);
        }
        let mut draft = self.through(call, change(&resource)).await;
        draft.preview.yaml.take_if(|_| !may_see_settings);
        draft
    }

    /// Makes the change in a resource. If a tool owns the resource, only its YAML is offered.
    pub(crate) async fn through(mut self, call: &Call, change: kubernetes::Change) -> Draft {
        self.preview.yaml = self.is_valid.then(|| change.yaml());
        self.preview.command = change.owner.is_none().then(|| change.command());
        if let Some(owner) = &change.owner {
            let reason = format!("This topic is managed by {owner}, so the console writes nothing.");
            self.preview = Preview { confirmation: None, ..self.preview.refused(reason, owner.remedy()) };
        }
        if let (Some(platform), None) = (call.cluster.platform(), &self.preview.refusal)
            && let Err(error) = platform.check(&change).await
        {
            self.preview = self.preview.refused(error.to_string(), error.remedy());
        }
        Draft { change: Some(change), ..self }
    }

    /// Writes the resource, and returns true. Returns false if the action goes to the brokers instead.
    pub(crate) async fn write(&self, call: &Call) -> Result<bool, Problem> {
        let Some(change) = &self.change else { return Ok(false) };
        crate::through_resource::apply(call, change).await.map(|()| true)
    }

    /// Records the action in the journal and renews the image. Returns the id of the entry.
    pub(crate) async fn record(&self, call: &Call, entry: journal::Change) -> String {
        let entry = journal::Change { command: self.preview.command.clone(), ..entry };
        let id = Box::pin(call.cluster.journal().record(call.visitor.principal(), entry)).await;
        call.cluster.refresh().await;
        id
    }

    /// Returns the sentence after an action: `direct`, or that the operator has yet to act.
    pub(crate) fn report(&self, direct: String) -> String {
        let indirect = |name| format!("KafkaTopic {name} is written. The operator applies it in a few seconds.");
        self.change.as_ref().map_or(direct, |change| indirect(&change.name))
    }
}

/// Returns the KafkaTopic that the operator enforces for a topic.
pub(super) fn resource(call: &Call, topic: &str) -> Option<Arc<Resource>> {
    call.cluster.platform()?.facts().topics.get(topic).cloned()
}

/// Returns the value of a setting as people write it in a manifest. Kubernetes may round numbers beyond 2^53.
pub(super) fn manifest_value(text: &str) -> Value {
    match (text.parse::<i64>(), text.parse::<bool>()) {
        (Ok(number), _) if number.unsigned_abs() < 1 << 53 => json!(number),
        (_, Ok(flag)) => json!(flag),
        _ => json!(text),
    }
}

/// Returns a setting as an argument of `ottla`, which needs brackets around a list.
pub(super) fn argument(key: &str, value: &str) -> String {
    if value.contains(',') { format!("{key}=[{value}]") } else { format!("{key}={value}") }
}

/// Returns a command of `ottla topics`. A topic's name may begin with a hyphen, and would then be read as an option.
pub(crate) fn topic_command(verb: &str, topic: &str, options: Vec<String>) -> String {
    let name = if topic.starts_with('-') { format!("--topic={topic}") } else { topic.to_owned() };
    command(["ottla".to_owned(), "topics".to_owned(), verb.to_owned(), name].into_iter().chain(options))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manifest_keeps_all_digits_of_a_value() {
        let values = ["86400000", "9223372036854775807", "true", "compact"].map(manifest_value);
        assert_eq!(json!(values), json!([86_400_000, "9223372036854775807", true, "compact"]));
    }
}
