//! Tests how a mirror finds out that a failback has reordered a topic.

use ottla_mirroring::failback::is_reordered;
use ottla_mirroring::runs::{Page, Run, TopicIds};
use ottla_mirroring::sharing::Foreign;
use ottla_mirroring::translation::Pages;
use ottla_vocabulary::Offset;

/// Takes the source and target offsets of each mirror's copies. The target has an original at 1, and its marker at 2.
fn check(own: &[[i64; 2]], opposite: &[[i64; 2]], log_start: i64) -> bool {
    let name = ("orders".to_owned(), 0);
    let ids = TopicIds::default();
    let pages = |copies: &[[i64; 2]]| {
        let mut pages = Pages::default();
        for (number, [source, target]) in (0..).zip(copies) {
            let runs = vec![Run { source: Offset(*source), target: Offset(*target), count: 1 }];
            let (key, value) = Page { ids, number, runs }.encode(&name);
            pages.replay(&key, &value);
        }
        pages
    };
    let mut own = pages(own);
    let (key, value) = Foreign { topic: ids.target, offsets: Offset(1)..Offset(3) }.encode(&name);
    own.replay(&key, &value);
    is_reordered((&name, &name), ids, (&own, &pages(opposite)), Offset(log_start))
}

#[test]
fn late_records_change_the_order_and_a_planned_switch_does_not() {
    assert!(!check(&[[0, 0], [2, 3]], &[[1, 1]], 0), "a planned switch");
    assert!(check(&[[0, 0], [1, 3]], &[[1, 2]], 0), "a late record");
    assert!(check(&[[0, 0], [1, 3]], &[], 0), "the original was not returned yet");
    assert!(!check(&[[0, 0], [1, 3]], &[[1, 2]], 4), "the late record has expired");
    let long = Vec::from_iter([[0, 0], [1, 3]].into_iter().chain((3..99).map(|offset| [offset, offset + 1])));
    assert!(check(&long, &[[1, 2]], 0), "its run is no longer stored");
}
