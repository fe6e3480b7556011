//! The meaning of regular expressions. The expected results are those of RE2/J 1.8, which Kafka 4.4 uses.

use super::*;

const NAMES: [&str; 8] = ["a", "aa", "ab", "A", "a.b", "a-b", "b_1", "k"];

const PIECES: [&str; 24] = [
    "a", "é", "0", "7", "(", "(?", "P<", ")", "[", "[:", "]", "{", "}", ",", "-", "^", "*", "|", "\\", r"\x", r"\p",
    r"\Q", r"\d", "i",
];

fn check(text: &str) -> String {
    match Pattern::compile(text).and_then(|pattern| pattern.select(NAMES.into_iter())) {
        Ok(names) => names.join(" "),
        Err(error) => format!("error: {error}"),
    }
}

#[test]
fn expressions_mean_what_they_mean_in_re2j() {
    for (text, expected) in [
        ("a", "a"),
        ("a|ab", "a ab"),
        ("a.*?", "a aa ab a.b a-b"),
        (r"^a\.b$", "a.b"),
        (r"\Qa.\Eb", "a.b"),
        (r"\Qa", "a"),
        ("(?i)a", "a A"),
        ("(?i:a)A|(?i)(?-i)a", "a"),
        ("(?i)\u{212A}", "k"),
        ("(?P<x>a)(?<y>b)", "ab"),
        ("a{2}", "aa"),
        ("a{,2}", ""),
        (r"\141\x62|\x{6b}", "ab k"),
        (r"a\b.b", "a.b a-b"),
        (r"\w\_\d", "b_1"),
        ("[a&&b]+", "a aa ab"),
        ("[]a-]+b", "ab a-b"),
        ("[^[:lower:]]", "A"),
        (r"\p{Lu}|\pL\PL\pN", "A b_1"),
        (r"\p{Latin}\p{^Greek}", "aa ab"),
        ("(a", "error: missing closing )"),
        ("[a", "error: missing closing ]"),
        ("*", "error: missing argument to repetition operator"),
        ("a**", "error: invalid nested repetition operator"),
        ("a++", "error: invalid nested repetition operator"),
        ("{+", "error: invalid nested repetition operator"),
        ("a{1001}", "error: invalid repeat count"),
        ("(?=a)", "error: invalid or unsupported Perl syntax"),
        ("(?x)a", "error: invalid or unsupported Perl syntax"),
        (r"(a)\1", "error: invalid escape sequence"),
        (r"a\Z", "error: invalid escape sequence"),
        ("[b-a]", "error: invalid character class range"),
        (r"\p{Alpha}", "error: invalid character class range"),
        ("a\\", "error: trailing backslash at end of expression"),
    ] {
        assert_eq!(check(text), expected, "{text}");
    }
}

#[test]
fn exploding_expressions_are_refused_or_harmless() {
    let nested = format!("{}a{}", "(".repeat(10_000), ")".repeat(10_000));
    let stacked = format!("a{}", "(?i)+".repeat(5000));
    for text in ["((a{1000}){1000}){1000}", "(((){1000}){1000}){1000}a", &nested, &stacked, &"a".repeat(40_000)] {
        assert!(["error: expression too large", "a"].contains(&check(text).as_str()), "{text:.40}");
    }
    assert_eq!(check(&format!("{}a{}", "(b|".repeat(50), ")*c?".repeat(50))), "a aa ab");
    let list: Vec<String> = (0..1500).map(|index| format!("{index}-orders.europe")).collect();
    assert_eq!(check(&format!("{}|k", list.join("|"))), "k");
    let almost = format!("{}b", "a".repeat(248));
    assert_eq!(Pattern::compile("(a+)+").unwrap().select([almost.as_str()].into_iter()), Ok(Vec::new()));
}

#[test]
fn the_work_of_a_search_is_bounded() {
    // Each name leads through new states, so the fast matcher's cache overflows.
    let name = |index: u64| format!("{:064b}", index.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let names: Vec<String> = (0..2000).map(name).collect();
    let select = |text| Pattern::compile(text).unwrap().select(names.iter().map(String::as_str));
    let expected: Vec<&str> = names.iter().map(String::as_str).filter(|name| name.as_bytes()[33] == b'1').collect();
    assert_eq!(select(".*1.{30}"), Ok(expected));
    assert_eq!(select(".*1.{30}(x{1000}){20}"), Err(PatternError::TooExpensive));
}

proptest::proptest! {
    #[test]
    fn no_text_makes_the_parser_panic(text in proptest::collection::vec(proptest::sample::select(&PIECES[..]), 0..8)) {
        check(&text.concat());
    }
}
