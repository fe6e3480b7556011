//! The Changes screen: one time line of the console's actions, the brokers' audit trail, the changes that the console
//! noticed, and Kubernetes' events.
//!
//! Reading order: this file, `visible`, `trail`, `put_back`.

mod put_back;
mod trail;
mod visible;

use std::collections::BTreeMap;

use ottla_advice::changes::summarize;
use ottla_audit::Action;
use ottla_console_cluster::journal::{Change, Contents, Difference, Entry, Subject, TOPIC, Undo};
use ottla_console_cluster::kubernetes::Event;
use ottla_console_cluster::{Call, Page, Problem, Refusal, Reply, Time, Verb, View, Window, now};
use ottla_vocabulary::Timestamp;
use serde::Serialize;
use ts_rs::TS;

use self::put_back::PutBackInput;
use self::trail::Audited;
use self::visible::Sight;
use crate::typescript::Types;

/// The later changes that stand above the chosen minute.
const LATER_ROWS: usize = 5;

/// The times around an action at which the console may notice its effect. An action is recorded after it is made, and
/// an operator may take a while to carry it out.
const ECHO_MS: std::ops::Range<i64> = -10_000..90_000;

/// The changes in sight, newest first.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct TimeLine {
    sentence: String,
    /// The last millisecond of the minute or the period that `?at=` names.
    moment: Option<Time>,
    /// The time from which changes outside of the console are known.
    noticed_since: Time,
    /// A sentence that says how much of the audit trail is shown.
    trail: String,
    /// Sentences about changes that may be missing or not stored.
    warnings: Vec<String>,
    /// The reason why nothing can be put back.
    refusal: Option<Refusal>,
    page: Page<ChangeRow>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct ChangeRow {
    id: String,
    at: Time,
    source: ChangeSource,
    /// The principal of an action, or the object of an event.
    who: Option<String>,
    /// The author's address and client id, from the audit trail.
    origin: Option<String>,
    what: String,
    is_warning: bool,
    /// The screen and the name of the subject's page, if it still has one.
    page: Option<(String, String)>,
    differences: Vec<Difference>,
    /// True if a missing value was not recorded, rather than not set.
    is_one_sided: bool,
    more_differences: usize,
    command: Option<String>,
    /// The input of `put-back`, if it can be put back.
    put_back: Option<PutBackInput>,
    /// The reason why it cannot be put back.
    lasting: Option<String>,
    /// The time at which it was put back.
    put_back_at: Option<Time>,
    is_unsaved: bool,
    /// The name of a deleted topic that may be in the trash.
    deleted_topic: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
enum ChangeSource {
    Console,
    Audit,
    Cluster,
    Kubernetes,
}

/// A change from any source, in the form of the journal's entries.
struct Item<'a> {
    entry: &'a Entry,
    source: ChangeSource,
    audited: Option<&'a Audited>,
    is_unsaved: bool,
    is_warning: bool,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<TimeLine>().add::<put_back::PutBackDetails>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(time_line(call)).await,
        (Verb::Post, ["put-back"]) => Box::pin(put_back::act(call)).await,
        _ => Err(call.unknown()),
    }
}

async fn time_line(call: &Call) -> Result<Reply, Problem> {
    let (mut window, moment) = (call.window(&["time"])?, moment(call)?);
    let (view, contents) = (call.view().await?, call.cluster.journal().read().await);
    let sight = Sight::observe(call, &view, contents.entries.iter().map(|(entry, _)| &**entry)).await;
    let trail = trail::observe(call, &view).await;
    let facts = call.cluster.platform().filter(|_| view.may_describe_cluster()).map(|platform| platform.facts());
    let shown = contents.entries.iter().filter(|(entry, _)| sight.shows(&entry.change));
    let mut actions: Vec<&Entry> =
        shown.clone().map(|(entry, _)| &**entry).filter(|entry| entry.who.is_some()).collect();
    actions.sort_by_key(|action| action.at);
    let entries = shown.filter(|(entry, _)| !is_echo(entry, &actions) && !trail.explains(entry));
    let item = |entry, source| Item { entry, source, audited: None, is_unsaved: false, is_warning: false };
    let mut items = Vec::from_iter(entries.map(|(entry, is_unsaved)| {
        let source = if entry.who.is_some() { ChangeSource::Console } else { ChangeSource::Cluster };
        Item { is_unsaved: *is_unsaved, ..item(entry, source) }
    }));
    let events = Vec::from_iter(facts.iter().flat_map(|facts| &facts.events).enumerate().map(as_entry));
    items
        .extend(events.iter().map(|&(ref one, is_warning)| Item { is_warning, ..item(one, ChangeSource::Kubernetes) }));
    items.extend(
        trail.events.iter().rev().map(|one| Item { audited: Some(one), ..item(&one.entry, ChangeSource::Audit) }),
    );
    items.sort_by_key(|item| std::cmp::Reverse(item.entry.at));
    let times: Vec<Timestamp> = items.iter().map(|item| Timestamp(item.entry.at)).collect();
    let label = moment.map(|at| without_seconds(&call.zone.show(at)));
    // Entries of one millisecond get consecutive times, which may be slightly ahead of the clock.
    let until = moment.unwrap_or_else(|| times.first().copied().unwrap_or_default().max(now()));
    let sentence = summarize(&times, until, label.as_deref(), Timestamp(contents.noticed_since));
    let source = match call.query("source") {
        Some("console") => Some(ChangeSource::Console),
        Some("audit") => Some(ChangeSource::Audit),
        _ => None,
    };
    items.retain(|item| item.matches(&window) && source.is_none_or(|source| item.source == source));
    if let Some(moment) = moment.filter(|_| call.query("start").is_none()) {
        window.start = items.partition_point(|item| moment.0 < item.entry.at).saturating_sub(LATER_ROWS);
    }
    // A filter may have shortened the line since the address was made.
    if items.len() <= window.start {
        window.start = 0;
    }
    let put_back: BTreeMap<&str, i64> =
        actions.iter().filter_map(|one| Some((one.puts_back.as_deref()?, one.at))).collect();
    let page = window.cut(items.into_iter()).map(|item| {
        let shows_values = item.audited.is_some() || sight.shows_values(&item.entry.change);
        let put_back_at = put_back.get(item.entry.id.as_str()).filter(|_| item.source == ChangeSource::Console);
        row(call, &view, &item, shows_values, put_back_at.copied().map(Time))
    });
    let mut warnings = warnings(call, &contents, sight.is_partial);
    warnings.extend(facts.iter().flat_map(|facts| &facts.gaps).map(|gap| format!("Events may be missing: {gap}")));
    warnings.extend(trail.warning);
    Ok(Reply::json(&TimeLine {
        sentence,
        moment: moment.map(Time::from),
        noticed_since: Time(contents.noticed_since),
        trail: trail.extent,
        warnings,
        refusal: Refusal::of_read_only(call),
        page,
    }))
}

fn moment(call: &Call) -> Result<Option<Timestamp>, Problem> {
    let Some(phrase) = call.query("at") else { return Ok(None) };
    let period = call.zone.parse("at", phrase, now())?;
    let end_of_minute = period.from.0.saturating_add(59_999 - period.from.0.rem_euclid(60_000));
    Ok(Some(Timestamp(if period.is_range { period.until.0.saturating_sub(1) } else { end_of_minute })))
}

/// Turns "2026-03-01 14:05:59 CET" into "2026-03-01 14:05 CET".
fn without_seconds(time: &str) -> String {
    match (time.get(..16), time.rsplit_once(' ')) {
        (Some(minute), Some((_, zone))) => format!("{minute} {zone}"),
        _ => time.to_owned(),
    }
}

/// Returns whether the console has merely noticed one of its own actions. `actions` are sorted by time.
fn is_echo(noticed: &Entry, actions: &[&Entry]) -> bool {
    let first = actions.partition_point(|action| ECHO_MS.end <= noticed.at - action.at);
    let near = actions[first..].iter().take_while(|action| ECHO_MS.contains(&(noticed.at - action.at)));
    let mut near = near.map(|action| &action.change).filter(|change| change.subject == noticed.change.subject);
    let differences = &noticed.change.differences;
    noticed.who.is_none()
        && near.any(|action| {
            let has_same_words = action.what.starts_with(noticed.change.what.trim_end_matches('.'));
            let is_explained = |one: &Difference| action.differences.iter().any(|own| causes(own, one));
            if differences.is_empty() { has_same_words } else { differences.iter().all(is_explained) }
        })
}

/// Returns whether a change of a value explains a difference that the console has noticed.
fn causes(made: &Difference, noticed: &Difference) -> bool {
    // An action that removes a topic's own value does not know the value that is then inherited.
    let is_same = made.name == noticed.name && (made.after.is_none() || made.after == noticed.after);
    // The image has no key `cleanup.policy`, only its effect.
    is_same || (made.name == "cleanup.policy" && noticed.name == "compaction")
}

fn warnings(call: &Call, contents: &Contents, is_partial: bool) -> Vec<String> {
    let rights = "The console's own user needs Create, Describe, Read and Write on that topic.";
    let unsaved = contents.write_error.as_ref().map(|error| {
        format!("Some actions are only in this console's memory, because `{TOPIC}` cannot be written: {error}. It keeps trying. {rights}")
    });
    let unread = contents.read_error.as_ref().filter(|_| unsaved.is_none());
    let unread =
        unread.map(|error| format!("Actions may be missing, because `{TOPIC}` cannot be read: {error}. {rights}"));
    let dropped = contents.dropped_until.map(|at| {
        format!(
            "Some actions up to {} are not shown, for lack of room. `ottla consume {TOPIC}` prints them.",
            call.zone.show(Timestamp(at))
        )
    });
    let partial =
        is_partial.then(|| "Changes are left out where your right to see them is not confirmed yet.".to_owned());
    [unsaved, unread, dropped, partial].into_iter().flatten().collect()
}

fn row(call: &Call, view: &View, item: &Item<'_>, shows_values: bool, put_back_at: Option<Time>) -> ChangeRow {
    let (entry, change, action) = (item.entry, &item.entry.change, item.audited.map(|one| one.action));
    let may_be_in_trash = entry.who.is_some() && change.what.starts_with("Deleted topic ");
    let has_old_values = !matches!(change.undo, Undo::Nothing | Undo::Impossible { .. });
    let page = match &change.subject {
        Subject::Topic(name) => view.topic(name).ok().map(|_| ("topics", name.clone())),
        Subject::Group(id) => view.group(id).ok().map(|_| ("groups", id.clone())),
        Subject::Broker(_) => Some(("brokers", String::new())),
        Subject::Cluster | Subject::Access(_) | Subject::Schema(_) | Subject::Connector(_) => None,
    };
    ChangeRow {
        id: entry.id.clone(),
        at: Time(entry.at),
        source: item.source,
        who: entry.who.clone(),
        origin: item.audited.and_then(|one| one.origin.clone()),
        what: change.what.clone(),
        is_warning: action == Some(Action::Gap) || item.is_warning,
        page: page.map(|(screen, name)| (screen.to_owned(), name)),
        differences: change.differences.iter().filter(|_| shows_values).cloned().collect(),
        is_one_sided: action.is_some_and(|action| action != Action::Alter),
        more_differences: if shows_values { change.more_differences } else { 0 },
        command: change.command.clone().filter(|_| shows_values),
        put_back: (shows_values && has_old_values).then(|| PutBackInput::new(call, &entry.id, change)),
        lasting: if let Undo::Impossible { reason } = &change.undo { Some(reason.clone()) } else { None },
        put_back_at,
        is_unsaved: item.is_unsaved,
        deleted_topic: change.topics().next().filter(|_| may_be_in_trash).map(str::to_owned),
    }
}

/// Returns an event of Kubernetes as an entry, and true if it is a warning.
fn as_entry((place, event): (usize, &Event)) -> (Entry, bool) {
    let change = Change::new(Subject::Cluster, format!("{}: {}", event.reason, event.message));
    let who = Some(format!("{}/{}", event.kind.to_lowercase(), event.name));
    (Entry { id: format!("event-{place}"), at: event.at.0, who, puts_back: None, change }, event.is_warning)
}

impl Item<'_> {
    /// Applies the filter. It does not look at values, which may be hidden from the visitor.
    fn matches(&self, window: &Window) -> bool {
        let (Entry { who, change, .. }, origin) = (self.entry, self.audited.and_then(|one| one.origin.as_deref()));
        let texts = [who.as_deref(), Some(&change.what), origin].into_iter().flatten();
        texts.chain(change.topics()).any(|text| window.admits(text))
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::Offset;
    use ottla_console_cluster::Connection;
    use ottla_console_cluster::journal::Journal;
    use ottla_harness::ottla_broker::OttlaBroker;

    use super::*;

    #[test]
    fn only_the_effect_of_an_action_is_left_out_and_not_another_change_near_it() {
        let entry = |seconds: i64, who: Option<&str>, topic: &str, value: &str| {
            let change = Change::new(Subject::Topic(topic.to_owned()), "Changed the settings.");
            let change = change.with_differences([Difference::new("retention.ms", None, Some(value))]);
            Entry { id: String::new(), at: seconds * 1000, who: who.map(str::to_owned), puts_back: None, change }
        };
        let action = entry(100, Some("User:alice"), "orders", "1");
        let check = |noticed: Entry| is_echo(&noticed, &[&action]);
        assert!(check(entry(99, None, "orders", "1")) && check(entry(130, None, "orders", "1")));
        assert!(!check(entry(200, None, "orders", "1")) && !check(entry(50, None, "orders", "1")));
        assert!(!check(entry(101, None, "orders", "2")) && !check(entry(101, None, "other", "1")));
        assert!(!check(action.clone()));
    }

    #[tokio::test]
    async fn one_visitor_does_not_push_the_action_of_another_out_of_the_topic() {
        let folder = tempfile::tempdir().unwrap();
        let broker = OttlaBroker::start_configured(folder.path(), &[]).unwrap();
        let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
        let start = || Journal::new(&connection.bootstrap, connection.settings.clone());
        let moved = |bytes: usize| {
            Change::new(Subject::Cluster, "x".repeat(bytes))
                .with_undo(Undo::Offsets { topics: BTreeMap::new(), topic_ids: BTreeMap::new() })
        };
        let journal = start();
        let id = journal.record("User:alice", moved(1)).await;
        // More than half of the topic's size. Retention would later delete the first record, as this test does.
        for _ in 0..30 {
            journal.record("User:mallory", moved(700_000)).await;
        }
        let (mut admin, name) = (connection.admin().await.unwrap(), (TOPIC.to_owned(), 0));
        admin.delete_records(&[(name, Offset(1))].into()).await.unwrap();
        let restarted = start();
        // A read that runs out of time is continued by the next.
        for _ in 0..15 {
            if restarted.read().await.read_error.is_none() {
                break;
            }
        }
        assert!(restarted.read().await.entries.iter().any(|(entry, _)| entry.id == id));
    }
}
