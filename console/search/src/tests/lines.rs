//! Lines, cursors and plans.

use super::*;

#[test]
fn a_line_is_understood_and_can_be_written_again() {
    for (typed, understood) in [
        ("orders 14:05 key:4711", "orders time:14:05 key:4711"),
        ("orders yesterday 9-10 failed 9-10", r#"orders time:"yesterday 9-10" "failed" "9-10""#),
        ("orders 2026-03-01 14:05:30", r#"orders time:"2026-03-01 14:05:30""#),
        ("orders 2026-03-01T14:05:00Z 4711", r#"orders time:2026-03-01T14:05:00Z "4711""#),
        (r#"orders "14:05" "key:1" "where" https://a.b/c"#, r#"orders "14:05" "key:1" "where" "https://a.b/c""#),
        (r#"orders key:"a b" header:h="x \"y\"" id":7"#, r#"orders key:"a b" header:"h=x \"y\"" "id\":7""#),
        ("orders key:", r#"orders key:"""#),
        (
            "orders partition:2,0 offset:5- order:oldest",
            "orders partition:0 partition:2 offset:5-9223372036854775806 order:oldest",
        ),
        ("orders limit:5 limit:2s limit:1GiB since:10m", "orders since:10m limit:5 limit:2s limit:1073741824B"),
        ("orders 15:21:25.037\u{a0}UTC GET", r#"orders time:"15:21:25.037 UTC" "GET""#),
        ("orders 2026-03-01 15:21:25 GMT+5:30 x", r#"orders time:"2026-03-01 15:21:25 GMT+5:30" "x""#),
        ("orders 15:21 POST 10.0.0.1:80 last ago", r#"orders time:15:21 "POST" "10.0.0.1:80" "last" "ago""#),
        (r#"orders 4711 10m "2h""#, r#"orders time:10m "4711" "2h""#),
        ("orders 4711 2h ago", r#"orders time:"2h ago" "4711""#),
        ("orders 4\u{a0}min 12\u{a0}s ago", r#"orders time:"4 min 12 s ago""#),
        ("orders 2 months ago", r#"orders time:"2 months ago""#),
        ("orders 2h..now a..b", r#"orders time:2h..now "a..b""#),
        ("orders since 2h ago until:15:21:25 CEST", r#"orders since:"2h ago" until:"15:21:25 CEST""#),
        ("orders offset:1\u{202f}204-12 000 000 42", r#"orders offset:1204-12000000 "42""#),
        ("orders offset 1 204 offset", r#"orders offset:1204-1204 "offset""#),
        ("orders offset:5- 404", r#"orders offset:5-9223372036854775806 "404""#),
        (r#"orders a where value.b == "where" "#, r#"orders "a" where value.b == "where""#),
    ] {
        let line = Line::parse(typed).unwrap();
        assert_eq!(line.to_string(), understood);
        assert_eq!(Line::parse(understood), Ok(line));
    }
}

#[test]
fn a_refusal_names_its_term() {
    for (typed, beginning) in [
        ("", "topic: the line must begin with a topic's name"),
        ("key:1", "topic: "),
        ("a 14:05 15:00", "time: may be given once"),
        ("a offset:9-3", "offset: must be like 100, 100-200 or 100-; got \"9-3\""),
        ("a offset:9223372036854775807", "offset: "),
        ("a partition:-1", "partition: "),
        ("a limit:501", "limit: must be up to 500 messages"),
        ("a \"open", "search: a quote is not closed"),
        ("a \"id\":7", "search: to search for a piece of JSON"),
    ] {
        let error = Line::parse(typed).unwrap_err().to_string();
        assert!(error.starts_with(beginning), "{typed}: {error}");
    }
}

#[test]
fn the_cel_of_each_term_chooses_the_same_messages() {
    let log = single(Some(b"4711"), Some(br#"{"a":"x y"}"#), &[("source", b"web")]);
    for terms in [
        "key:4711",
        "key:47",
        "header:source",
        "header:other",
        "header:source=app",
        "\"x y\"",
        "z",
        "offset:0-3",
        "offset:0",
    ] {
        let cel = &Line::parse(&format!("orders {terms}")).unwrap().terms()[0].cel;
        assert_eq!(
            verdict(&log, &format!("where {cel}"), decoder("", "hide")),
            verdict(&log, terms, decoder("", "hide")),
            "{cel}"
        );
    }
}

#[test]
fn offsets_after_the_times_are_read_or_reported() {
    let check = |terms: &str, times| plan_offsets(&Line::parse(&format!("a {terms}")).unwrap(), 10..9000, times);
    assert_eq!(check("", 10..9000), (10..9000, 0));
    assert_eq!(check("", 100..200), (100..2200, 6800));
    assert_eq!(check("late:yes", 100..200), (100..9000, 0));
    assert_eq!(check("offset:0-149", 100..200), (100..150, 0));
    assert_eq!(check("offset:0-5", 9000..9000), (9000..9000, 0));
}

#[test]
fn a_cursor_survives_its_text() {
    let remaining = Ranges::from([(0, 5..i64::MAX), (7, 1..2)]);
    let cursor = Cursor { found: 3, offsets_done: 9, remaining, ..Cursor::new(u128::MAX, ANY_TIME) };
    assert_eq!(Cursor::parse(&cursor.to_string()), Some(cursor));
    assert_eq!(["", "0_1_2", "0_0_0_-1_0_0_0", "0_0_0_0_0_0_0_1_2"].map(Cursor::parse), [None, None, None, None]);
}
