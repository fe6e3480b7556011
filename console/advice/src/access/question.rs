//! Reads a question about access, as people type it.

use std::collections::BTreeSet;

use ottla_authorization::resource::CLUSTER_NAME;
use ottla_authorization::{Operation, Pattern, PatternType, Resource, ResourceType};

/// The words that carry no meaning between the others.
const FILLERS: [&str; 14] =
    ["may", "can", "is", "allowed", "to", "from", "on", "in", "into", "the", "has", "not", "can't", "cannot"];

/// A question. With a principal alone it asks what that principal may do, and without one, who may.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// The principal, such as `User:billing`.
    pub principal: Option<String>,
    /// The operation; `None` asks about all.
    pub operation: Option<Operation>,
    /// The resource, as a literal pattern.
    pub resource: Option<Pattern>,
}

/// Reads "who may write to orders?", "what may billing do?", "may billing read group audit?" or a bare name.
/// `principals` are the known ones; they tell a user's name from a topic's.
///
/// # Errors
/// A sentence that says which word was not understood.
pub fn read_question(text: &str, principals: &BTreeSet<&str>) -> Result<Question, String> {
    let text = text.trim().trim_end_matches('?').trim_end();
    let of_user =
        |name: &str| Question { principal: Some(principal(name, principals)), operation: None, resource: None };
    if text.starts_with("User:") || principals.contains(principal(text, principals).as_str()) {
        return Ok(of_user(text));
    }
    let words = split(text);
    let is = |word: &str, any: &[&str]| any.iter().any(|one| word.eq_ignore_ascii_case(one));
    let asks = |word: &str| is(word, &["may", "can", "can't", "cannot", "is"]);
    match words[..] {
        [] => Err("The question is empty.".to_owned()),
        [what, may, name] | [what, may, name, _] if is(what, &["what"]) && asks(may) => Ok(of_user(name)),
        [who, ref rest @ ..] if is(who, &["who"]) => request(None, rest),
        [why, may, name, ref rest @ ..] if is(why, &["why"]) && asks(may) => {
            request(Some(principal(name, principals)), rest)
        }
        [may, name, ref rest @ ..] if asks(may) => request(Some(principal(name, principals)), rest),
        _ => request(None, &words),
    }
}

/// Splits a text into words. Double quotes keep a name with spaces together.
fn split(text: &str) -> Vec<&str> {
    let parts = text.split(['"', '“', '”']).enumerate();
    parts
        .flat_map(|(place, part)| if place % 2 == 1 { vec![part] } else { part.split_whitespace().collect() })
        .collect()
}

/// Returns the principal that a name stands for. A user with a certificate may be named without `CN=`.
fn principal(name: &str, known: &BTreeSet<&str>) -> String {
    let [plain, certified] = ["User:", "User:CN="].map(|prefix| format!("{prefix}{name}"));
    match name {
        "everyone" | "anyone" => "User:*".to_owned(),
        _ if name.starts_with("User:") || known.contains(name) => name.to_owned(),
        _ if !known.contains(plain.as_str()) && known.contains(certified.as_str()) => certified,
        _ => plain,
    }
}

/// Reads words such as "write to topic orders". The last one is always the name, so a topic may be called "read".
fn request(principal: Option<String>, words: &[&str]) -> Result<Question, String> {
    let (name, before) = words.split_last().ok_or("The question names no topic, group or cluster.")?;
    let (mut operation, mut kind) = (None, None);
    for word in before.iter().map(|word| word.to_lowercase()).filter(|word| !FILLERS.contains(&word.as_str())) {
        match (word.as_str(), operation_of(&word)) {
            ("topic", _) => kind = Some(ResourceType::Topic),
            ("group", _) => kind = Some(ResourceType::Group),
            ("transactional" | "transaction" | "id", _) => kind = Some(ResourceType::TransactionalId),
            ("use" | "access" | "consumer", _) => {}
            ("join", _) => (operation, kind) = (Some(Operation::Read), Some(ResourceType::Group)),
            (_, Some(found)) => operation = Some(found),
            (_, None) => {
                return Err(format!("The word \"{word}\" is not an operation, such as read, write or delete."));
            }
        }
    }
    let (resource_type, name) = match kind {
        None if *name == "cluster" || *name == CLUSTER_NAME => (ResourceType::Cluster, CLUSTER_NAME),
        _ => (kind.unwrap_or(ResourceType::Topic), *name),
    };
    let supported = Resource::new(resource_type, name).map_or(&[][..], Resource::operations);
    if let Some(operation) = operation.filter(|operation| !supported.contains(operation)) {
        let supported: Vec<String> = supported.iter().map(|one| format!("{one:?}")).collect();
        let noun = super::noun(resource_type);
        return Err(format!("A {noun} has no operation {operation:?}. It has {}.", supported.join(", ")));
    }
    let resource = Pattern { resource_type, pattern_type: PatternType::Literal, name: name.to_owned() };
    Ok(Question { principal, operation, resource: Some(resource) })
}

fn operation_of(word: &str) -> Option<Operation> {
    match word {
        "produce" | "send" | "publish" | "writes" => Some(Operation::Write),
        "consume" | "fetch" | "reads" => Some(Operation::Read),
        "see" | "list" => Some(Operation::Describe),
        "change" | "administer" => Some(Operation::Alter),
        "configure" => Some(Operation::AlterConfigs),
        _ => Operation::named(word).filter(|operation| *operation != Operation::All),
    }
}
