//! The sentences about a search for messages.

use ottla_advice::messages::{SearchEnd, SearchFacts, describe_search};

fn check(facts: SearchFacts, expected: &str) {
    let (sentence, detail) = describe_search(&SearchFacts { topic: "orders".to_owned(), ..facts });
    assert_eq!(format!("{sentence} | {detail}").replace('\u{202f}', ","), expected);
}

#[test]
fn only_a_complete_search_says_that_nothing_matches() {
    let read = |end| SearchFacts { is_filtered: true, read: 12_005, share: 0.999, end, ..SearchFacts::default() };
    let so_far = "No match in the 12,005 messages read so far, 99 % of the search.";
    for (end, sentence) in [
        (SearchEnd::Running, "Searching orders."),
        (SearchEnd::Seconds(60), "The search stopped early, at its limit of 1 min."),
        (SearchEnd::Bytes(10 << 30), "The search stopped early, at its limit of 10 GiB."),
    ] {
        check(read(end), &format!("{sentence} | {so_far}"));
    }
    check(
        read(SearchEnd::Unreadable(vec![2, 5])),
        "The search could not read partitions 2 and 5. | No match in the 12,005 messages read so far.",
    );
    let all = "The search read everything: 12,005 messages.";
    check(read(SearchEnd::Complete), &format!("No message in orders matches. | {all}"));
    check(
        SearchFacts { unchecked: 3, ..read(SearchEnd::Complete) },
        &format!("No match, but 3 messages could not be checked. | {all}"),
    );
}

#[test]
fn results_are_counted() {
    let found = |found, end| SearchFacts { found, read: found, end, ..SearchFacts::default() };
    check(found(0, SearchEnd::Complete), "There are no messages in orders yet. | ");
    check(found(1, SearchEnd::Enough), "The newest message in orders. | ");
    check(found(100, SearchEnd::Enough), "The newest 100 messages in orders. | ");
    check(
        SearchFacts { is_narrowed: true, later: 9, ..found(7, SearchEnd::Complete) },
        "7 messages in this part of orders. | Messages that were written later, but carry an earlier time, were not looked for.",
    );
    check(
        SearchFacts { is_filtered: true, read: 9, ..found(1, SearchEnd::Complete) },
        "1 message matches in orders. | The search read everything: 9 messages.",
    );
}
