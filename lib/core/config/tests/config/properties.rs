//! The syntax of Java's properties files.

use ottla_config::Properties;

fn check(text: &str, expected: &[(&str, &str)]) {
    let parsed = Properties::parse(text).expect("no broken escape");
    let expected: Properties = expected.iter().copied().collect();
    assert_eq!(parsed, expected, "{text:?}");
    assert_eq!(Properties::parse(&parsed.to_string()), Ok(parsed), "written and read again: {text:?}");
}

#[test]
fn properties_are_read_as_java_reads_them() {
    check("", &[]);
    check("# a comment\n! another\n\n   \na=b", &[("a", "b")]);
    check("a = b \nc:d\ne f", &[("a", "b "), ("c", "d"), ("e", "f")]);
    check("a=1\na=2", &[("a", "2")]);
    check("a=b\\\n   c\r\nd=e", &[("a", "bc"), ("d", "e")]);
    check("a=b\\\\\nc=d", &[("a", "b\\"), ("c", "d")]);
    check("a\\ b\\=c = x\\u0041\\ty", &[("a b=c", "xA\ty")]);
    check("# no \\\na=b", &[("a", "b")]);
    check("a\nb=", &[("a", ""), ("b", "")]);
    check("a==b", &[("a", "=b")]);
    check("url=http://h:1/x#y!z", &[("url", "http://h:1/x#y!z")]);
    check("face=\\uD83D\\uDE00", &[("face", "😀")]);
    check("a=b\\", &[("a", "b")]);
}

#[test]
fn a_byte_order_mark_is_no_part_of_a_key() {
    check("\u{feff}a=\u{feff}1\n\u{feff}# b=2", &[("a", "\u{feff}1")]);
    check("\\ufeffa=1", &[("\u{feff}a", "1")]);
}

#[test]
fn a_broken_escape_names_its_line() {
    let error = Properties::parse("a=1\n\nb=\\u12").expect_err("too few digits");
    assert_eq!(error.to_string(), "line 3: \\u must be followed by four hexadecimal digits");
}
