//! Sentences about a schema registry: its subjects, their compatibility levels, and why a schema cannot be registered.

use ottla_vocabulary::Timestamp;

use crate::connectors::Outage;
use crate::{Finding, words};

/// The compatibility levels, by the registry's names.
pub const LEVELS: [&str; 7] =
    ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];

/// One reason why a schema is refused.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Objection {
    /// The registry's description.
    pub text: String,
    /// The way out, if one is known.
    pub remedy: Option<String>,
    /// The registry's name of the rule, such as `TYPE_MISMATCH`.
    pub rule: Option<String>,
}

/// Returns the finding about a registry that could not be read.
pub fn inspect(outage: &Outage, as_of: Timestamp) -> Finding {
    let what = if outage.is_silent { "does not answer" } else { "answers with an error" };
    outage.finding(
        format!("The schema registry {what}."),
        "Clients fail on schemas that they have not seen yet.",
        as_of,
    )
}

/// Returns the opening sentence of the list. `sees_all` is false if the visitor's rights may hide subjects.
pub fn summary(subjects: usize, sees_all: bool) -> String {
    let count = if subjects == 0 { "no subjects".to_owned() } else { words::count(subjects, "subject") };
    format!("The registry has {count}{}.", if sees_all { "" } else { " that you may read" })
}

/// Returns what a compatibility level promises.
pub fn promise(level: &str) -> String {
    let old = if level.ends_with("_TRANSITIVE") { "every earlier version" } else { "the version before it" };
    match level.trim_end_matches("_TRANSITIVE") {
        "BACKWARD" => format!("A new version must read messages written with {old}, so upgrade consumers first."),
        "FORWARD" => format!("Messages of a new version must be readable with {old}, so upgrade producers first."),
        "FULL" => format!("A new version and {old} must read each other's messages, so upgrade in any order."),
        "NONE" => "New versions are not checked, so any of them can break consumers.".to_owned(),
        _ => format!("New versions are checked at the level {level}."),
    }
}

/// Returns a verdict of the registry in one sentence, and its objections.
/// `messages` are in Confluent's notation; others are passed on as they are.
pub fn explain(is_compatible: bool, level: &str, latest: Option<i64>, messages: &[String]) -> (String, Vec<Objection>) {
    if is_compatible {
        let summary = match latest {
            None => "It is valid, and would be the first version.".to_owned(),
            Some(_) if level == "NONE" => "It is valid. The level is NONE, so it was not compared.".to_owned(),
            Some(_) if level.ends_with("_TRANSITIVE") => "It is compatible with every earlier version.".to_owned(),
            Some(latest) => format!("It is compatible with version {latest}."),
        };
        return (summary, Vec::new());
    }
    let old = messages.iter().find_map(|one| one.strip_prefix("{oldSchemaVersion: ")?.strip_suffix('}'));
    let is_context = |one: &&String| one.starts_with("{oldSchema") || one.starts_with("{validateFields");
    let objections: Vec<Objection> = messages.iter().filter(|one| !is_context(one)).map(|one| objection(one)).collect();
    let summary = match (old, level.trim_end_matches("_TRANSITIVE")) {
        (Some(old), "BACKWARD") => format!("It is not compatible: it could not read messages of version {old}."),
        (Some(old), "FORWARD") => format!("It is not compatible: version {old} could not read its messages."),
        (Some(old), _) => format!("It is not compatible with version {old}."),
        (None, _) => "The registry would refuse it.".to_owned(),
    };
    (summary, objections)
}

fn objection(message: &str) -> Objection {
    let parts =
        message.strip_prefix("{errorType:").and_then(|rest| rest.strip_suffix('}')?.split_once(", description:"));
    let Some((rule, rest)) = parts else { return Objection { text: message.to_owned(), remedy: None, rule: None } };
    // Confluent's registry uses either kind of quotes, and escapes neither.
    let unquoted = |text: &str| {
        let text = text.strip_prefix(['\'', '"']).unwrap_or(text);
        text.strip_suffix(['\'', '"']).unwrap_or(text).to_owned()
    };
    let (description, detail) = rest.rsplit_once(", additionalInfo:").unwrap_or((rest, ""));
    let [rule, description, detail] = [rule, description, detail].map(unquoted);
    let text =
        if description.contains(&detail) { format!("{description}.") } else { format!("{description} ({detail}).") };
    let remedy = match rule.as_str() {
        "READER_FIELD_MISSING_DEFAULT_VALUE" if description.contains("in the old schema has") => {
            Some("Keep the field. It can be removed once a version has given it a default value.")
        }
        "READER_FIELD_MISSING_DEFAULT_VALUE" => Some("Give the field a default value."),
        "TYPE_MISMATCH" | "FIXED_SIZE_MISMATCH" => {
            Some("Keep the type, or add a field with another name and a default value.")
        }
        "NAME_MISMATCH" => Some("Keep the name, or list the other name under aliases."),
        "MISSING_ENUM_SYMBOLS" => Some("Keep the symbols the same, or give the enum a default symbol."),
        "MISSING_UNION_BRANCH" => Some("Keep the types of the union the same."),
        "FIELD_KIND_CHANGED" | "FIELD_SCALAR_KIND_CHANGED" | "FIELD_NAMED_TYPE_CHANGED" => {
            Some("Keep the type, or use a new field number.")
        }
        _ => None,
    };
    Objection { text, remedy: remedy.map(str::to_owned), rule: Some(rule) }
}
