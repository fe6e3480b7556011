//! Finds the places in which two answers differ.

use std::collections::BTreeSet;

use ottla_wire::ErrorCode;

use crate::answer::Tree;

/// One place in which two answers differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// `/Topics/@t/Partitions/0/ErrorCode`; `/` for the answer as a whole.
    pub path: String,
    /// Kafka's value: `absent` if it has none, and for a struct or a list the errors in it, as `{NONE}`.
    pub kafka: String,
    /// Ours, in the same form.
    pub ottla: String,
}

/// Compares Kafka's answer with ours.
pub fn compare(kafka: &Tree, ottla: &Tree) -> Vec<Difference> {
    let mut found = Vec::new();
    walk("", Some(kafka), Some(ottla), &mut found);
    found
}

fn walk(path: &str, kafka: Option<&Tree>, ottla: Option<&Tree>, found: &mut Vec<Difference>) {
    match (kafka, ottla) {
        _ if kafka == ottla => {}
        (Some(Tree::Prose(theirs)), Some(Tree::Prose(ours))) if !ours.is_empty() || !explains(theirs) => {}
        (Some(Tree::Branch(theirs)), Some(Tree::Branch(ours))) => {
            let mut names: BTreeSet<&str> = theirs.iter().chain(ours).map(|(name, _)| name.as_str()).collect();
            // The fields beside two different errors follow from them.
            if child(theirs, "ErrorCode") != child(ours, "ErrorCode") {
                names = BTreeSet::from(["ErrorCode"]);
            }
            for name in names {
                walk(&format!("{path}/{name}"), child(theirs, name), child(ours, name), found);
            }
        }
        _ => {
            let path = if path.is_empty() { "/" } else { path };
            found.push(Difference { path: path.to_owned(), kafka: summary(kafka), ottla: summary(ottla) });
        }
    }
}

fn child<'t>(children: &'t [(String, Tree)], name: &str) -> Option<&'t Tree> {
    children.iter().find(|(own, _)| own == name).map(|(_, tree)| tree)
}

/// Returns whether a message says more than the text that clients have for each error code.
fn explains(message: &str) -> bool {
    !message.is_empty() && !ErrorCode::ALL.iter().any(|code| code.message() == message || code.name() == message)
}

fn summary(tree: Option<&Tree>) -> String {
    match tree {
        None => "absent".to_owned(),
        Some(Tree::Branch(children)) if children.is_empty() => "{}".to_owned(),
        Some(tree @ Tree::Branch(_)) => {
            let mut errors = BTreeSet::new();
            collect_errors(tree, &mut errors);
            let errors: Vec<&str> = errors.into_iter().collect();
            format!("{{{}}}", if errors.is_empty() { "NONE".to_owned() } else { errors.join(",") })
        }
        Some(other) => other.to_string(),
    }
}

fn collect_errors<'t>(tree: &'t Tree, errors: &mut BTreeSet<&'t str>) {
    let Tree::Branch(children) = tree else { return };
    for (name, child) in children {
        match child {
            Tree::Leaf(error) if name.ends_with("ErrorCode") && error != "NONE" => drop(errors.insert(error)),
            child => collect_errors(child, errors),
        }
    }
}
