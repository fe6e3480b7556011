//! The commands for access rules: `create-acl User:alice allow=Read on=Topic/flights host=10.0.0.1 prefixed`, and
//! `delete-acl` with a filter whose parts are all optional.

use ottla_authorization::{Code, Filter, Operation, Pattern, PatternType, Permission, Rule};
use ottla_metadata::Refusal;
use ottla_metadata::decide::{create_acls, delete_acls};

use super::{Command, Controller, next};
use crate::show::{each, refusal};

fn word<T: Code>(name: &str) -> T {
    *T::ALL.iter().find(|word| format!("{word:?}") == name).unwrap_or(&T::ALL[0])
}

/// Returns the operation and permission of a command.
fn what(command: &Command<'_>) -> (Operation, Permission) {
    let named = |permission: &str| command.option(permission).map(word);
    match (named("allow"), named("deny")) {
        (Some(operation), _) => (operation, Permission::Allow),
        (None, Some(operation)) => (operation, Permission::Deny),
        (None, None) => (Operation::Any, Permission::Any),
    }
}

impl Controller {
    pub(super) fn create_acl(&mut self, command: &Command<'_>) -> Vec<String> {
        let (kind, name) = command.option("on").and_then(|on| on.split_once('/')).expect("a kind and a name");
        let (operation, permission) = what(command);
        let pattern_type = if command.has("prefixed") { PatternType::Prefixed } else { PatternType::Literal };
        let rule = Rule {
            pattern: Pattern { resource_type: word(kind), pattern_type, name: name.to_owned() },
            principal: command.about.to_owned(),
            host: command.option("host").unwrap_or("*").to_owned(),
            operation,
            permission,
        };
        let rules = if command.has("twice") { vec![rule.clone(), rule] } else { vec![rule] };
        self.act(
            |context, _, dice| create_acls::decide_create_acls(context, &rules, &mut || next(dice)),
            |replies| each(&replies),
        )
    }

    pub(super) fn delete_acl(&mut self, command: &Command<'_>) -> Vec<String> {
        let (kind, name) = command.option("on").and_then(|on| on.split_once('/')).unwrap_or(("Any", ""));
        let (operation, permission) = what(command);
        let some = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let filter = Filter {
            resource_type: word(kind),
            name: some(name),
            pattern_type: command.option("pattern").map_or(PatternType::Any, word),
            principal: some(command.about),
            host: command.option("host").and_then(some),
            operation,
            permission,
        };
        let told = |result: Result<Vec<_>, Refusal>| match result {
            Ok(selected) => selected.iter().map(|rule: &std::sync::Arc<Rule>| format!("selected {rule}")).collect(),
            Err(refused) => vec![refusal(&refused)],
        };
        self.act(
            |context, _, _| delete_acls::decide_delete_acls(context, &[filter]),
            |results| results.into_iter().flat_map(told).collect(),
        )
    }
}
