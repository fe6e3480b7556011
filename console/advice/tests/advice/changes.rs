//! The sentence about recent changes.

use ottla_advice::changes::summarize;
use ottla_vocabulary::Timestamp;

#[test]
fn a_quiet_hour_is_only_claimed_if_it_was_watched() {
    let check = |minutes: &[i64], label, watched_from: i64| {
        let times: Vec<_> = minutes.iter().map(|minute| Timestamp(minute * 60_000)).collect();
        summarize(&times, Timestamp(0), label, Timestamp(watched_from * 60_000))
    };
    let then = Some("14:05 UTC");
    assert_eq!(check(&[-4], None, -90), "1 change in the last hour, 4 min ago.");
    assert_eq!(check(&[-70, -9, 0, 3], then, -90), "2 changes in the hour up to 14:05 UTC, the latest in that minute.");
    assert_eq!(check(&[-70], None, -90), "Nothing changed in the last hour. The latest change was 1 h 10 min ago.");
    assert_eq!(check(&[], then, -90), "Nothing changed in the hour up to 14:05 UTC.");
    assert_eq!(check(&[], None, -5), "Nothing has changed since the console began to watch.");
    assert!(check(&[-70], then, -5).ends_with("watched only a part of it."));
    assert!(check(&[7], then, 5).ends_with("was not watching yet."));
}
