//! The shape of every route that changes something: one POST, sent first to preview and then to apply.
//!
//! Both steps compute the same [`Preview`]. Its seal is a hash of all that it says and stands on. The page sends the seal back,
//! and nothing is applied unless it is still the same. A [`Basis`] carries the preview's time and offsets to the second step,
//! so that both act on the same range.
//!
//! ```no_run
//! use ottla_console_cluster::{Action, Call, Operation, Preview, Problem, Reply, Severity, Tried, command};
//!
//! async fn delete_topic(call: &Call) -> Result<Reply, Problem> {
//!     let (action, view): (Action<String>, _) = (call.json()?, call.view().await?);
//!     let topic = view.topic(&action.input)?;
//!     let preview = Preview::new(call, format!("Delete topic {}", topic.name))
//!         .command(command(["ottla", "topics", "delete", &topic.name]))
//!         .stands_on(topic.id)
//!         .consequence(Severity::ActNow, "Its messages are deleted, and cannot be put back.")
//!         .requires(view.operations(topic), Operation::Delete, &format!("topic {}", topic.name))
//!         .confirmed_by(&topic.name);
//!     if !action.is_cleared(&preview)? {
//!         return Ok(preview.reply(()));
//!     }
//!     call.visitor.admin().await?.delete_topic(&topic.name).await.tried("delete the topic")?;
//!     call.cluster.refresh().await;
//!     Ok(preview.done("The topic is deleted.", ()))
//! }
//! ```

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::LazyLock;

use ottla_http::StatusCode;
use ottla_vocabulary::{Offset, Timestamp};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Call, Exact, Operation, Operations, Problem, Reply, Severity, now};

/// The key of all seals, so that a seal tells nothing about a fact that the visitor may not see.
static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// The body of an action's request.
#[derive(Clone, Debug, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Action<Input> {
    /// The step.
    pub step: Step,
    /// The content of the form.
    pub input: Input,
    /// The text that the visitor has typed, if the preview asks for one.
    #[ts(optional)]
    pub confirmation: Option<String>,
    /// The basis of the preview that the visitor has seen. Without it, the action applies to the present.
    #[ts(optional)]
    pub basis: Option<Basis>,
    /// The seal of the preview that the visitor has seen.
    #[ts(optional)]
    pub seal: Option<String>,
}

/// The time and the offsets that a preview has worked out. The page returns them, so that exactly these are applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Basis {
    at: Exact,
    /// The partitions and offsets of each topic.
    offsets: BTreeMap<String, Vec<(i32, Exact)>>,
}

/// The two steps of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, TS)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Changes nothing.
    Preview,
    /// Makes the change.
    Apply,
}

/// The response to both steps.
#[derive(Clone, Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Outcome<Details> {
    /// The description of the action.
    pub preview: Preview,
    /// The action's own data, such as a table of before and after.
    pub details: Details,
    /// The sentence that reports the change, once it is made.
    pub done: Option<String>,
    /// The hash of the preview, which the page sends back to apply the action.
    pub seal: String,
}

/// The description of an action before it is applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Preview {
    /// The action in the imperative, such as "Delete topic orders".
    pub title: String,
    /// Its effects.
    pub consequences: Vec<Consequence>,
    /// The equivalent command.
    pub command: Option<String>,
    /// The equivalent change of a custom resource.
    pub yaml: Option<String>,
    /// The text that the visitor must type, because the action is dangerous.
    pub confirmation: Option<String>,
    /// The reason why it cannot be applied.
    pub refusal: Option<Refusal>,
    /// The preview's time and offsets, which the page sends back to apply the action.
    pub basis: Option<Basis>,
    /// The hash of the facts that the sentences do not show.
    #[serde(skip)]
    #[ts(skip)]
    pub facts: u64,
}

/// One effect of an action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Consequence {
    /// `act-now` for a loss, `look` for a risk, and `note` otherwise.
    pub severity: Severity,
    /// A sentence.
    pub text: String,
    /// True if the sentence has a measurement, such as a rate, which may differ when the action is applied.
    #[serde(skip)]
    #[ts(skip)]
    is_measured: bool,
}

/// The reason why an action is not available.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Refusal {
    /// A sentence, such as "You lack the right Delete on topic orders."
    pub reason: String,
    /// The next step.
    pub remedy: String,
}

impl Basis {
    /// Returns the basis of a preview that was made at a time, from an offset for each topic and partition.
    pub fn new(at: Timestamp, all: impl IntoIterator<Item = ((String, i32), Offset)>) -> Basis {
        let mut offsets: BTreeMap<String, Vec<(i32, Exact)>> = BTreeMap::new();
        for ((topic, number), offset) in all {
            offsets.entry(topic).or_default().push((number, offset.into()));
        }
        Basis { at: Exact(at.0), offsets }
    }

    /// Returns the offset of each topic and partition.
    pub fn offsets(&self) -> BTreeMap<(String, i32), Offset> {
        let all = self.offsets.iter().flat_map(|(topic, all)| all.iter().map(move |one| (topic, one)));
        all.map(|(topic, (number, offset))| ((topic.clone(), *number), Offset(offset.0))).collect()
    }
}

impl<Input> Action<Input> {
    /// Returns the time from which phrases such as "2h ago" count: that of the preview.
    pub fn moment(&self) -> Timestamp {
        self.basis.as_ref().map_or_else(now, |basis| Timestamp(basis.at.0.max(0)).min(now()))
    }

    /// Returns true if the change is to be made now, and false if only the preview is wanted.
    ///
    /// # Errors
    /// If the visitor wants to apply an action that is refused or has changed, or has not typed its confirmation.
    pub fn is_cleared(&self, preview: &Preview) -> Result<bool, Problem> {
        if self.step == Step::Preview {
            return Ok(false);
        }
        if let Some(Refusal { reason, remedy }) = &preview.refusal {
            return Err(Problem::new(StatusCode::FORBIDDEN, "make the change", reason, remedy));
        }
        if self.seal.as_ref().is_some_and(|seen| *seen != preview.seal()) {
            let answer = "The cluster has changed since the preview, so nothing was done.";
            let problem = Problem::new(StatusCode::CONFLICT, "make the change", answer, "Read the new preview.");
            return Err(Problem { error_name: Some("PREVIEW_CHANGED".into()), ..problem });
        }
        let typed = self.confirmation.as_deref().unwrap_or_default();
        match &preview.confirmation {
            Some(wanted) if wanted != typed => {
                Err(Problem::invalid("confirmation", &format!("must be {wanted:?}"), typed, "Type it exactly."))
            }
            _ => Ok(true),
        }
    }
}

impl Refusal {
    /// Returns the refusal of all changes, if the cluster is read-only.
    pub fn of_read_only(call: &Call) -> Option<Refusal> {
        call.cluster.settings().is_read_only.then(|| Refusal {
            reason: format!("Cluster {} is read-only in this console.", call.cluster.name()),
            remedy: "Run the command yourself, or ask an administrator to allow changes here.".to_owned(),
        })
    }

    /// Returns the refusal of an operation that the broker does not allow on a resource, such as "topic orders".
    pub fn of_right(allowed: Operations, needed: Operation, resource: &str) -> Option<Refusal> {
        (!allowed.contains(needed)).then(|| Refusal {
            reason: format!("You lack the right {needed:?} on {resource}."),
            remedy: "Ask an administrator for it.".to_owned(),
        })
    }
}

impl Preview {
    /// Starts a preview. It is already refused if the cluster is read-only.
    pub fn new(call: &Call, title: impl Into<String>) -> Preview {
        Preview { title: title.into(), refusal: Refusal::of_read_only(call), ..Preview::default() }
    }

    /// Sets the equivalent command.
    #[must_use]
    pub fn command(self, command: impl Into<String>) -> Preview {
        Preview { command: Some(command.into()), ..self }
    }

    /// Sets the equivalent YAML.
    #[must_use]
    pub fn yaml(self, yaml: impl Into<String>) -> Preview {
        Preview { yaml: Some(yaml.into()), ..self }
    }

    /// Adds an effect.
    #[must_use]
    pub fn consequence(mut self, severity: Severity, text: impl Into<String>) -> Preview {
        self.consequences.push(Consequence { severity, text: text.into(), is_measured: false });
        self
    }

    /// Adds an effect with a figure that moves all the time, such as a rate. Only its severity must stay the same.
    #[must_use]
    pub fn measurement(mut self, severity: Severity, text: impl Into<String>) -> Preview {
        self.consequences.push(Consequence { severity, text: text.into(), is_measured: true });
        self
    }

    /// Adds a fact that must be the same when the action is applied, such as a topic's id or a group's offsets.
    #[must_use]
    pub fn stands_on(self, fact: impl Hash) -> Preview {
        Preview { facts: KEY.hash_one((self.facts, fact)), ..self }
    }

    /// Makes the visitor type a text, usually the name of what is destroyed.
    #[must_use]
    pub fn confirmed_by(self, text: &str) -> Preview {
        Preview { confirmation: Some(text.to_owned()), ..self }
    }

    /// Refuses the action unless the broker allows an operation on a resource, such as "topic orders".
    #[must_use]
    pub fn requires(self, allowed: Operations, needed: Operation, resource: &str) -> Preview {
        Preview { refusal: self.refusal.or_else(|| Refusal::of_right(allowed, needed, resource)), ..self }
    }

    /// Refuses the action. The first refusal is the one that is shown.
    #[must_use]
    pub fn refused(self, reason: impl Into<String>, remedy: impl Into<String>) -> Preview {
        let refusal = Refusal { reason: reason.into(), remedy: remedy.into() };
        Preview { refusal: self.refusal.or(Some(refusal)), ..self }
    }

    /// Returns the [`Outcome`] of the first step.
    pub fn outcome<Details>(self, details: Details) -> Outcome<Details> {
        Outcome { seal: self.seal(), preview: self, details, done: None }
    }

    /// Returns the reply to the first step.
    pub fn reply(self, details: impl Serialize) -> Reply {
        Reply::json(&self.outcome(details))
    }

    /// Returns the reply to the second step.
    pub fn done(self, sentence: impl Into<String>, details: impl Serialize) -> Reply {
        Reply::json(&Outcome { done: Some(sentence.into()), ..self.outcome(details) })
    }

    fn seal(&self) -> String {
        let effects = self.consequences.iter().map(|one| (one.severity as u8, (!one.is_measured).then_some(&one.text)));
        let shown = (&self.title, Vec::from_iter(effects), &self.command, &self.yaml, &self.confirmation);
        format!("{:016x}", KEY.hash_one((shown, self.facts)))
    }
}

/// Joins words to a shell command, and quotes those that need it. Clients choose the names of groups.
pub fn command<Word: AsRef<str>>(words: impl IntoIterator<Item = Word>) -> String {
    let quoted = words.into_iter().map(|word| {
        let word = word.as_ref();
        let is_plain =
            !word.is_empty() && word.chars().all(|one| one.is_ascii_alphanumeric() || "._-=:,/+".contains(one));
        if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
    });
    quoted.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_allowed_and_confirmed_action_is_cleared() {
        let open = Preview::default();
        let check = |step, typed: &str, preview: &Preview| {
            let action = Action { step, input: (), confirmation: Some(typed.to_owned()), basis: None, seal: None };
            action.is_cleared(preview).map_err(|problem| problem.status)
        };
        let dangerous = open.confirmed_by("orders");
        assert_eq!(check(Step::Preview, "orders", &dangerous), Ok(false));
        assert_eq!(check(Step::Apply, "order", &dangerous), Err(400));
        assert_eq!(check(Step::Apply, "orders", &dangerous), Ok(true));
        let forbidden = dangerous.requires(Operations::default(), Operation::Delete, "topic orders");
        assert_eq!(check(Step::Preview, "", &forbidden), Ok(false));
        assert_eq!(check(Step::Apply, "orders", &forbidden), Err(403));
    }

    #[test]
    fn only_a_measurement_may_differ_from_the_preview() {
        let preview = |id: u8, effect: &str, severity, rate: &str| {
            Preview::default().stands_on(id).consequence(Severity::Note, effect).measurement(severity, rate)
        };
        let seal = Some(preview(1, "10 go", Severity::Note, "5/s").seal());
        let action = Action { step: Step::Apply, input: (), confirmation: None, basis: None, seal };
        let check = |preview| action.is_cleared(&preview).map_err(|problem| problem.status);
        assert_eq!(check(preview(1, "10 go", Severity::Note, "6/s")), Ok(true));
        assert_eq!(check(preview(2, "10 go", Severity::Note, "5/s")), Err(409));
        assert_eq!(check(preview(1, "1000 go", Severity::Note, "5/s")), Err(409));
        assert_eq!(check(preview(1, "10 go", Severity::Look, "5/s")), Err(409));
    }

    #[test]
    fn a_hostile_name_stays_one_word() {
        assert_eq!(command(["ottla", "why", "a'; rm $x", "", "--to=1"]), r"ottla why 'a'\''; rm $x' '' --to=1");
    }
}
