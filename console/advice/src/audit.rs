//! Words the events of the audit trail, for `ottla audit` and the console.

use ottla_audit::{Action, Change, Event, Kind};

/// Describes an event without its author and its values, such as "Deleted topic orders".
pub fn describe(event: &Event) -> String {
    let verb = match event.action {
        Action::Create => "Created",
        Action::Alter => "Changed",
        Action::Delete if event.kind == Kind::Broker => "Unregistered",
        Action::Delete => "Deleted",
        Action::CreateAcl => "Added a rule for",
        Action::DeleteAcl => "Removed a rule for",
        Action::Reassign => "Reassigned replicas of",
        Action::Elect => "Elected leaders of",
        Action::DeleteRecords => "Asked to delete records of",
        Action::SetOffsets => "Set offsets of",
        Action::DeleteOffsets => "Deleted offsets of",
        Action::Purge => "Purged deleted",
        Action::EndTransaction => "Ended a transaction in",
        Action::Login => "Logged in as",
        Action::Read => "Read from",
        Action::Write => "Wrote to",
        Action::Gap => return "Events may be missing from the audit trail".to_owned(),
        Action::Checkpoint | Action::Unknown => "Acted on",
    };
    let noun = match event.kind {
        Kind::Cluster => return format!("{verb} the cluster"),
        Kind::Broker if event.name.is_empty() => return format!("{verb} the defaults of all brokers"),
        Kind::Topic | Kind::Group | Kind::User | Kind::Broker => event.kind.name(),
        Kind::TransactionalId => "transactional id",
        Kind::Token if matches!(event.action, Action::CreateAcl | Action::DeleteAcl) => "token",
        Kind::Token => "a token of",
        Kind::Quota => "the quotas of",
        Kind::Logger => "the log levels of node",
        Kind::ClientMetrics => "metrics subscription",
        Kind::Unknown => "resource",
    };
    format!("{verb} {noun} {}", word(&event.name))
}

/// Describes one value of an event, such as "retention.ms from 1 to 2".
pub fn describe_change(action: Action, Change { key, old, new }: &Change) -> String {
    let key = word(key);
    let shown = |value: Option<&str>| value.map_or_else(|| "(unset)".to_owned(), word);
    match (old.as_deref(), new.as_deref()) {
        (None, None) => key,
        (Some(value), None) | (None, Some(value)) if action != Action::Alter => format!("{key}={}", word(value)),
        (old, new) => format!("{key} from {} to {}", shown(old), shown(new)),
    }
}

/// Quotes a client's text unless it is one plain word, so that it cannot pose as another field or event.
pub fn word(text: &str) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "._-:=,/@*<>[]".contains(character);
    if !text.is_empty() && text.chars().all(is_plain) { text.to_owned() } else { format!("{text:?}") }
}
