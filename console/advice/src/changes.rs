//! The first sentence of the time line of changes.

use ottla_vocabulary::Timestamp;

use crate::words::{count, duration, seconds_between};

/// The seconds before a moment in which a change is a suspect.
const RECENT: f64 = 3600.0;

/// Says how much changed in the hour before a moment, given the times of all changes that are known.
///
/// `label` is the moment as the visitor reads it, such as "14:05 UTC", or `None` for now. Before `watched_since`, only the
/// console's own actions are known, so a quiet hour proves less.
pub fn summarize(times: &[Timestamp], moment: Timestamp, label: Option<&str>, watched_since: Timestamp) -> String {
    let ages = times.iter().filter(|at| **at <= moment).map(|at| seconds_between(*at, moment));
    let (recent, watched) = (ages.clone().filter(|age| *age <= RECENT).count(), seconds_between(watched_since, moment));
    let (hour, before) = match label {
        Some(label) => (format!("the hour up to {label}"), "earlier"),
        None => ("the last hour".to_owned(), "ago"),
    };
    let last = ages.min_by(f64::total_cmp).map(|age| match label {
        _ if 60.0 <= age => format!("{} {before}", duration((age / 60.0).floor() * 60.0)),
        Some(_) => "in that minute".to_owned(),
        None => "just now".to_owned(),
    });
    match (recent, last) {
        (1, Some(last)) => format!("1 change in {hour}, {last}."),
        (2.., Some(last)) => format!("{} in {hour}, the latest {last}.", count(recent, "change")),
        _ if watched < 0.0 => format!("No change is known in {hour}. The console was not watching yet."),
        _ if watched < RECENT && label.is_none() => "Nothing has changed since the console began to watch.".to_owned(),
        _ if watched < RECENT => format!("No change is known in {hour}. The console watched only a part of it."),
        (_, Some(last)) => format!("Nothing changed in {hour}. The latest change was {last}."),
        (_, None) => format!("Nothing changed in {hour}."),
    }
}
