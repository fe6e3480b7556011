//! The sentences for audit events.

use ottla_advice::audit::{describe, describe_change};
use ottla_audit::{Action, Change, Event, Kind};

#[test]
fn a_clients_text_stays_one_word() {
    let check = |name: &str| describe(&Event::new(0, Action::Delete, Kind::Group, name));
    assert_eq!(check("billing"), "Deleted group billing");
    assert_eq!(check("a and topic b"), r#"Deleted group "a and topic b""#);
    assert_eq!(check("\"\n\u{1b}\u{202e}"), r#"Deleted group "\"\n\u{1b}\u{202e}""#);
}

#[test]
fn a_value_cannot_pose_as_a_missing_one() {
    let check = |action, old, new| describe_change(action, &Change::new("k", old, new));
    assert_eq!(check(Action::Alter, None, Some("(unset)")), r#"k from (unset) to "(unset)""#);
    assert_eq!(check(Action::Delete, Some(""), None), r#"k="""#);
    assert_eq!(check(Action::Reassign, Some("1,2"), Some("2,3")), "k from 1,2 to 2,3");
}
