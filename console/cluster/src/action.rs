//! The shape of every route that changes something: one POST, sent first to preview and then to apply.
//!
//! Both steps compute the same [`Preview`], so the checks that the visitor saw are repeated right before the change.
//! A [`Basis`] carries the preview's time and offsets to the second step, so that both act on the same range.
//!
//! ```no_run
//! use ottla_console_cluster::{Action, Call, Operation, Preview, Problem, Reply, Severity, Tried, command};
//!
//! async fn delete_topic(call: &Call) -> Result<Reply, Problem> {
//!     let (action, view): (Action<String>, _) = (call.json()?, call.view().await?);
//!     let topic = view.topic(&action.input)?;
//!     let preview = Preview::new(call, format!("Delete topic {}", topic.name))
//!         .command(command(["ottla", "topics", "delete", &topic.name]))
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

use ottla_http::StatusCode;
use ottla_vocabulary::{Offset, Timestamp};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Call, Exact, Operation, Operations, Problem, Reply, Severity, now};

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
}

/// The description of an action before it is applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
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
}

/// One effect of an action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Consequence {
    /// `act-now` for a loss, `look` for a risk, and `note` otherwise.
    pub severity: Severity,
    /// A sentence.
    pub text: String,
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
    /// If the visitor wants to apply an action that is refused, or has not typed its confirmation.
    pub fn is_cleared(&self, preview: &Preview) -> Result<bool, Problem> {
        if self.step == Step::Preview {
            return Ok(false);
        }
        if let Some(Refusal { reason, remedy }) = &preview.refusal {
            return Err(Problem::new(StatusCode::FORBIDDEN, "make the change", reason, remedy));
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
        let (title, refusal) = (title.into(), Refusal::of_read_only(call));
        Preview { title, consequences: Vec::new(), command: None, yaml: None, confirmation: None, refusal, basis: None }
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
        self.consequences.push(Consequence { severity, text: text.into() });
        self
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
    pub fn reply(self, details: impl Serialize) -> Reply {
        Reply::json(&Outcome { preview: self, details, done: None })
    }

    /// Returns the [`Outcome`] of the second step.
    pub fn done(self, sentence: impl Into<String>, details: impl Serialize) -> Reply {
        Reply::json(&Outcome { preview: self, details, done: Some(sentence.into()) })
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
        let (title, consequences) = ("Delete".to_owned(), Vec::new());
        let open =
            Preview { title, consequences, command: None, yaml: None, confirmation: None, refusal: None, basis: None };
        let check = |step, typed: &str, preview: &Preview| {
            let action = Action { step, input: (), confirmation: Some(typed.to_owned()), basis: None };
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
    fn a_hostile_name_stays_one_word() {
        assert_eq!(command(["ottla", "why", "a'; rm $x", "", "--to=1"]), r"ottla why 'a'\''; rm $x' '' --to=1");
    }
}
