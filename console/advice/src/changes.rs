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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quiet_hour_is_only_claimed_if_it_was_watched() {
        let check = |minutes: &[i64], label, watched_from: i64| {
            let times: Vec<_> = minutes.iter().map(|minute| Timestamp(minute * 60_000)).collect();
            summarize(&times, Timestamp(0), label, Timestamp(watched_from * 60_000))
        };
        let then = Some("14:05 UTC");
        assert_eq!(check(&[-4], None, -90), "1 change in the last hour, 4 min ago.");
        assert_eq!(
            check(&[-70, -9, 0, 3], then, -90),
            "2 changes in the hour up to 14:05 UTC, the latest in that minute."
        );
        assert_eq!(check(&[-70], None, -90), "Nothing changed in the last hour. The latest change was 1 h 10 min ago.");
        assert_eq!(check(&[], then, -90), "Nothing changed in the hour up to 14:05 UTC.");
        assert_eq!(check(&[], None, -5), "Nothing has changed since the console began to watch.");
        assert!(check(&[-70], then, -5).ends_with("watched only a part of it."));
        assert!(check(&[7], then, 5).ends_with("was not watching yet."));
    }
}
