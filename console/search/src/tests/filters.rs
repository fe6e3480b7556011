//! Terms and expressions, and the fence around those.

use super::*;

fn check(log: &Log, cases: &[(&str, &str)]) {
    for (terms, expected) in cases {
        let found = verdict(log, terms, decoder("", "hide"));
        let is_reason = !["match", "miss"].contains(expected);
        assert!(found == *expected || (is_reason && found.contains(expected)), "{terms:.200}: {found}");
    }
}

#[test]
fn text_is_found_however_it_is_escaped_or_encoded() {
    let json = br#"{"city":"Krak\u00f3w","url":"a\/b","say":"\"hi\" \ud83d\ude00","odd":"\\u0041"}"#;
    check(
        &single(Some(b"\"k 1\""), Some(json), &[("trace", b"abc")]),
        &[
            ("Kraków a/b 😀", "match"),
            (r#""\"hi\"" abc trace "k 1""#, "match"),
            ("kraków", "miss"),
            ("A", "miss"),
            ("Kraków absent", "miss"),
            (r#"key:"k 1""#, "match"),
            ("key:k", "miss"),
        ],
    );
    let cases = [("4711 PAID 42424242", "match"), ("NEW", "miss"), ("key:4711", "match"), ("key:4712", "miss")];
    check(&single(Some(&4711_i32.to_be_bytes()), Some(ORDER), &[]), &cases);
    check(&single(Some(b"\xff\x01"), None, &[]), &[(r#"key:"ff 01""#, "match"), ("where value == null", "match")]);
    check(
        &single(None, Some(b"\0\0\0\0\x02\x02a"), &[]),
        &[("key:", "miss"), ("4711", "Schema 2 is not available: unknown")],
    );
}

#[test]
fn a_message_matches_only_if_every_term_holds() {
    check(
        &single(Some(b"k"), Some(b"order was paid"), &[("source", b"web"), ("tag", b"new"), ("tag", b"big")]),
        &[
            ("header:source header:tag", "match"),
            ("header:tag=new header:tag=big", "match"),
            ("header:source header:absent", "miss"),
            ("header:absent header:source", "miss"),
            ("header:source=web header:tag=old", "miss"),
            ("header:source=new", "miss"),
            ("key:k header:source=web paid where offset == 0", "match"),
            ("key:x header:source=web paid where offset == 0", "miss"),
            ("key:k header:source=app paid where offset == 0", "miss"),
            ("key:k header:source=web lost where offset == 0", "miss"),
            ("key:k header:source=web paid where offset == 1", "miss"),
        ],
    );
}

#[test]
fn expressions_see_exact_numbers_and_report_their_failures() {
    let json =
        br#"{"id":9007199254740993,"big":18446744073709551615,"price":1.5,"items":[{"n":1},{"n":2}],"s":"Error"}"#;
    check(
        &single(Some(b"k"), Some(json), &[("h", b"v")]),
        &[
            ("where value.id == 9007199254740993 && value.big == 18446744073709551615u", "match"),
            ("where value.id == 9007199254740992", "miss"),
            ("where value.price > 1 && value.items[0].n + value.items[1].n == 3", "match"),
            ("where value.items.exists(i, i.n == 2) && value.items.filter(i, i.n in [-1, 1]).size() == 1", "match"),
            ("where value.items.all(i, i.n > 0) && value.items.exists_one(i, i.n > 1)", "match"),
            ("where value.s.matches('(?i)^error$') && type(key) == string && headers['h'] == 'v'", "match"),
            ("where partition == 0 && offset == 0 && timestamp == 5 && size > 50 && size(key) == 1", "match"),
            ("where has(value.absent) && value.absent > 1", "miss"),
            ("where value.absent > 1", "offset 0: The expression failed: there is no field absent"),
            ("where value.id", "must be true or false"),
            ("where amount > 1", "A field is written as value.amount"),
            ("where value.s.lowerAscii() == 'a'", "where: knows only has, exists"),
            ("where value.id ==", "where: is not valid CEL at column"),
            ("where", "where: must be 1 to 2048 bytes"),
        ],
    );
}

#[test]
fn a_tombstone_has_no_fields_and_a_text_says_that_it_has_none() {
    let misses = ["value.a.b > 1", "value['a'] == 1", "has(value.a)", "key.startsWith('a')", "key.matches('a')"];
    for expression in misses.into_iter().chain(["value.a.exists(x, x == 1)", "value > 1", "string(key) == 'a'"]) {
        check(&single(None, None, &[]), &[(&format!("where {expression}"), "miss")]);
    }
    check(&single(None, None, &[]), &[("where !has(value.a)", "match"), ("where value.a > 1 || offset == 0", "match")]);
    let cases =
        [("where value.a > 1", "a text has no fields"), ("where value > 1", "> does not work on string and int")];
    check(&single(None, Some(b"plain"), &[]), &cases);
}

#[test]
fn quotes_in_a_pasted_text_are_searched_for_or_refused_but_never_dropped() {
    check(
        &single(None, Some(br#"{"status":"paid"} {"to": "x"} level="error""#), &[("a b", b"c d"), ("e", b"f g")]),
        &[
            (r#"{"status":"paid"}"#, "match"),
            (r#"status":"paid" level="error""#, "match"),
            (r#"level="fatal""#, "miss"),
            (r#"{"to": "x"}"#, "a piece of JSON"),
            (r#""status":"paid""#, "a piece of JSON"),
            (r#"header:"a b=c d" header:e="f g""#, "match"),
        ],
    );
}

/// A test's thread has a stack of 2 MiB, which is less than the threads that search have.
#[test]
fn no_expression_grows_loops_or_overflows_the_stack() {
    let list = |count| format!("[{}]", vec!["1"; count].join(","));
    let json = format!(r#"{{"a":{},"b":{},"deep":{}{}}}"#, list(1000), list(1001), "[".repeat(63), "]".repeat(63));
    let nested = |open: &str, close: &str, levels| format!("where {}true{}", open.repeat(levels), close.repeat(levels));
    check(
        &single(None, Some(json.as_bytes()), &[]),
        &[
            ("where value.a.all(x, x == 1)", "match"),
            ("where value.b.all(x, x == 1)", "more than 1000 items"),
            ("where value.a.all(x, value.a.all(y, value.a.all(z, true)))", "too much work"),
            ("where size(text + text) > 0", "+ adds only numbers"),
            ("where size(value.a + value.a) > 0", "+ adds only numbers"),
            ("where size([text, text]) > 0", "only constants"),
            ("where size({'a': text}) > 0", "only constants"),
            ("where size(value.a.map(x, text)) > 0", "map() is not supported"),
            ("where text.matches(text)", "constant pattern"),
            ("where text.matches('(a{100}){100}')", "pattern of matches is refused"),
            (&format!("where {}.all(x, !text.matches('z.{{150}}y'))", list(20)), "too much work"),
            (&format!("where size({}1) > 0", "!-".repeat(1000)), "where: "),
            (&format!("where size(value{}) > 0", ".a".repeat(1000)), "where: "),
            (&nested("(", ")", 1000), "match"),
            (&nested("[", "]", 1000), "not valid CEL"),
            (&nested("[1].all(x, ", ")", 9), "match"),
            (&nested("[1].all(x, ", ")", 31), "where: "),
            (&format!("where 0{} > 0", " + 1".repeat(11)), "match"),
            (&format!("where 0{} > 0", " + 1".repeat(12)), "24 levels"),
            (&format!("where 1{} > 0", " * 1".repeat(23)), "match"),
            (&format!("where 0{} > 0", "+1".repeat(1000)), "where: "),
            (&format!("where value{} == 1", ".a".repeat(1000)), "where: "),
            (&format!("where value.deep{} == value.deep", "[0]".repeat(22)), "miss"),
        ],
    );
}
