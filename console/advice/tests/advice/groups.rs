//! The sentence about all groups of a cluster.

use ottla_advice::groups::{Standing, summarize};

#[test]
fn the_sentence_names_a_running_group_first_and_admits_what_is_not_known() {
    let group = |id, seconds_behind, has_members| Standing { id, seconds_behind, is_uncertain: false, has_members };
    let (well, unknown) = (group("well", Some(4.0), true), group("unknown", None, true));
    let (slow, left) = (group("slow", Some(252.0), true), group("left", Some(9e5), false));
    let cases: [(&[Standing<'_>], &str); 7] = [
        (&[], "No group reads from this cluster yet."),
        (&[well], "Group well keeps up."),
        (&[well, group("idle", Some(0.0), false)], "All 2 groups keep up."),
        (&[well, unknown], "No group is known to be behind, but the delay of 1 group is not known."),
        (&[well, well, slow], "Group slow is about 4 min behind. The others keep up."),
        (&[unknown, left], "Group left is about 10 days behind and has no members."),
        (&[left, slow, well], "2 of 3 groups are behind. Group slow is about 4 min behind."),
    ];
    for (groups, expected) in cases {
        assert_eq!(summarize(groups, true), expected);
    }
    assert_eq!(summarize(&[well], false), "No group is known to be behind, but not all could be checked.");
    assert_eq!(summarize(&[Standing { is_uncertain: true, ..slow }], true), "Group slow may be about 4 min behind.");
}
