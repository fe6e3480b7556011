//! `ottla audit`: prints the events of the audit trail, one on each line, as they are read.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use clap::Args;
use ottla_advice::audit::{describe, describe_change, word};
use ottla_audit::{Action, Event, Kind, TOPIC};
use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_observer::trail::{self, Trail};
use ottla_vocabulary::{Offset, Timestamp};
use serde_json::Value;

use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{Output, cell, count};
use crate::print::{one_line, print_error, try_print_line};
use crate::values;

pub(crate) const EXAMPLES: Examples = &[
    ("Find out who changed or deleted a topic", "ottla audit --topic orders --since 1h"),
    ("Print everything that a user did, as JSON", "ottla audit --principal User:deploy --access --output json"),
];

const NO_TRAIL: &str = "this cluster keeps no audit trail: set ottla.audit.enable=true on its nodes. \
                        Ottla's nodes also log every change, with the logger ottla_audit";

/// Options of `ottla audit`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    filter: Filter,
    /// Keep printing new events, until Ctrl-C.
    #[arg(long, short, conflicts_with = "until")]
    follow: bool,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Default, Args)]
struct Filter {
    /// Only events about this topic, the rules that apply to it, and groups' offsets in it.
    #[arg(long, short)]
    topic: Option<String>,
    /// Only events that this principal caused. `deploy` stands for `User:deploy`.
    #[arg(long)]
    principal: Option<String>,
    /// Only events from this time on, such as `1h`, `yesterday` or `2026-03-01T14:30` (UTC).
    #[arg(long, value_name = "TIME", value_parser = values::time)]
    since: Option<Timestamp>,
    /// Only events before this time.
    #[arg(long, value_name = "TIME", value_parser = values::time)]
    until: Option<Timestamp>,
    /// Include logins, reads and writes, if the brokers record them.
    #[arg(long)]
    access: bool,
}

/// Prints the events that pass the filter.
///
/// # Errors
/// If the cluster keeps no trail, or the trail cannot be read.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let filter = &arguments.filter;
    if let Some((since, until)) = filter.since.zip(filter.until) {
        ensure!(since < until, "--until must be later than --since ({}); got {}", time(since), time(until));
    }
    let (addresses, settings) = arguments.target.connection(state, filter.topic.as_deref().unwrap_or_default())?;
    clusters::runtime()?.block_on(Box::pin(async {
        let mut admin = Admin::connect(&addresses, settings.clone()).await?;
        let offsets = Box::pin(trail::offsets(&mut admin, filter.since)).await.map_err(explain)?.context(NO_TRAIL)?;
        print_events(&mut Trail::start(&addresses, settings, offsets.start), offsets.end, arguments).await
    }))
}

/// Reads to the end even with `--until`, because an event may be stored long after it happened.
async fn print_events(trail: &mut Trail, end: Offset, arguments: &Arguments) -> Result<()> {
    let Arguments { filter, follow, output, .. } = arguments;
    let mut has_printed = false;
    while *follow || trail.position() < end {
        let events = match trail.read().await {
            Ok(events) => events,
            Err(error) if *follow && error.is_retriable() && !error.is_unknown_topic() => {
                print_error(&one_line(&format!("warning: {error}; trying again")));
                continue;
            }
            Err(error) => return Err(explain(error)),
        };
        let missed = trail.take_missed() as usize;
        if 0 < missed {
            print_error(&format!("warning: skipped {} that had expired or held no event", count(missed, "record")));
        }
        for stored in events.iter().filter(|stored| filter.admits(&stored.event)) {
            let text = match output.is_json() {
                true => serde_json::from_slice::<Value>(&stored.json)?.to_string(),
                false => line(&stored.event),
            };
            if !try_print_line(&text) {
                return Ok(());
            }
            has_printed = true;
        }
    }
    if !has_printed {
        output.remark("no event matches");
    }
    Ok(())
}

fn explain(error: ClientError) -> anyhow::Error {
    let attempt = match error.code() {
        Some(ErrorCode::TopicAuthorizationFailed) => format!("the audit trail needs the right Read on topic {TOPIC}"),
        _ => "cannot read the audit trail".to_owned(),
    };
    anyhow::Error::new(error).context(attempt)
}

impl Filter {
    fn admits(&self, event: &Event) -> bool {
        // The missing events may be the wanted ones.
        if event.action == Action::Gap {
            return true;
        }
        let principal = event.author.as_ref().map_or("", |author| author.principal.as_str());
        let is_author = |wanted: &str| principal == wanted || principal.strip_prefix("User:") == Some(wanted);
        (self.access || !event.action.is_access())
            && self.since.is_none_or(|since| since.0 <= event.time_ms)
            && self.until.is_none_or(|until| event.time_ms < until.0)
            && self.principal.as_deref().is_none_or(is_author)
            && self.topic.as_deref().is_none_or(|topic| concerns(event, topic))
    }
}

fn concerns(event: &Event, topic: &str) -> bool {
    match (event.kind, event.action) {
        (Kind::Topic, Action::CreateAcl | Action::DeleteAcl) => {
            let pattern = event.changes.iter().find(|change| change.key == "pattern");
            match pattern.and_then(|change| change.new.as_deref().or(change.old.as_deref())) {
                Some(pattern) if pattern.eq_ignore_ascii_case("prefixed") => topic.starts_with(&event.name),
                _ => event.name == topic || event.name == "*",
            }
        }
        (Kind::Topic, _) => event.name == topic,
        (Kind::Group, Action::SetOffsets | Action::DeleteOffsets) => event.changes.iter().any(|change| {
            let partition = change.key.rsplit_once('-').filter(|(_, number)| number.parse::<u32>().is_ok());
            change.key == topic || partition.is_some_and(|(name, _)| name == topic)
        }),
        _ => false,
    }
}

fn line(event: &Event) -> String {
    let author = match &event.author {
        Some(author) => [&author.principal, &author.address, &author.client_id].map(|text| word(text)).join("  "),
        None => "-  -  -".to_owned(),
    };
    let values: Vec<String> = event.changes.iter().map(|change| describe_change(event.action, change)).collect();
    let colon = if values.is_empty() { "" } else { ": " };
    format!("{}  {author}  {}{colon}{}", time(Timestamp(event.time_ms)), describe(event), values.join("; "))
}

fn time(at: Timestamp) -> String {
    cell(&values::shown(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_has_its_rules_and_offsets_and_no_filter_hides_a_gap() {
        let filter = Filter { topic: Some("orders".to_owned()), until: Some(Timestamp(1)), ..Filter::default() };
        let rule = |name, pattern| Event::new(0, Action::DeleteAcl, Kind::Topic, name).with("pattern", pattern, None);
        let offset = |key| Event::new(0, Action::SetOffsets, Kind::Group, "g").with(key, None, Some("5"));
        let read = Event::new(0, Action::Read, Kind::Topic, "orders");
        for (event, is_shown) in [
            (rule("ord", Some("PREFIXED")), true),
            (rule("ord", Some("LITERAL")), false),
            (rule("*", Some("LITERAL")), true),
            (offset("orders-3"), true),
            (offset("orders-old-3"), false),
            (Event::new(0, Action::Delete, Kind::Group, "orders"), false),
            (Event::new(1, Action::Delete, Kind::Topic, "orders"), false),
            (Event::new(9, Action::Gap, Kind::Cluster, ""), true),
            (read.clone(), false),
        ] {
            assert_eq!(filter.admits(&event), is_shown, "{event:?}");
        }
        assert!(Filter { access: true, ..filter }.admits(&read));
    }
}
