//! A view of valid JSON text that finds its parts without building a tree.
//!
//! Keys and values of records must keep the order of their members and the digits of their numbers, which `serde_json::Value`
//! loses. `serde_json` validates the text and decodes strings; this module only finds where values end. Nothing here recurses.

use std::borrow::Cow;
use std::io::Write;

/// The text of one valid JSON value, without surrounding whitespace.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Json<'a>(&'a str);

/// The type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Null,
    Boolean,
    Number,
    String,
    Array,
    Object,
}

impl<'a> Json<'a> {
    /// An object without members.
    pub(crate) const EMPTY: Json<'static> = Json("{}");

    pub(crate) fn parse(bytes: &'a [u8]) -> Result<Json<'a>, String> {
        let text = std::str::from_utf8(bytes).map_err(|error| error.to_string())?;
        serde_json::from_str::<serde::de::IgnoredAny>(text).map_err(|error| error.to_string())?;
        Ok(Json(text.trim_ascii()))
    }

    pub(crate) fn text(self) -> &'a str {
        self.0
    }

    pub(crate) fn kind(self) -> Kind {
        match self.0.as_bytes()[0] {
            b'n' => Kind::Null,
            b't' | b'f' => Kind::Boolean,
            b'"' => Kind::String,
            b'[' => Kind::Array,
            b'{' => Kind::Object,
            _ => Kind::Number,
        }
    }

    /// Returns the decoded string; `None` for another type, or for half of a surrogate pair.
    pub(crate) fn string(self) -> Option<Cow<'a, str>> {
        let inner = self.0.strip_prefix('"')?.strip_suffix('"')?;
        if inner.contains('\\') { serde_json::from_str(self.0).ok().map(Cow::Owned) } else { Some(inner.into()) }
    }

    /// Returns the value of a number without a fraction. As in JSON Schema, `1.0` is an integer.
    pub(crate) fn integer(self) -> Option<i64> {
        /// From here on, a float does not hold every integer.
        const EXACT_MAX: f64 = (1u64 << 53) as f64;
        let float = || self.0.parse::<f64>().ok().filter(|float| float.fract() == 0.0 && float.abs() < EXACT_MAX);
        self.0.parse().ok().or_else(|| float().map(|float| float as i64))
    }

    /// Returns the elements of an array, or alternately the names and the values of an object.
    pub(crate) fn items(self) -> impl Iterator<Item = Json<'a>> {
        let mut rest = self.0.strip_prefix(['[', '{']).unwrap_or_default();
        std::iter::from_fn(move || {
            rest = rest.trim_start_matches([' ', '\t', '\r', '\n', ',', ':']);
            let (item, after) = rest.split_at(value_length(rest.as_bytes()));
            rest = after;
            (!item.is_empty()).then_some(Json(item))
        })
    }

    /// Returns the members of an object.
    pub(crate) fn members(self) -> impl Iterator<Item = (Cow<'a, str>, Json<'a>)> {
        let mut items = self.items();
        std::iter::from_fn(move || Some((items.next()?.string().unwrap_or_default(), items.next()?)))
    }

    /// Returns the last member of this name.
    pub(crate) fn get(self, name: &str) -> Option<Json<'a>> {
        self.members().filter(|(found, _)| found == name).last().map(|(_, value)| value)
    }

    /// Appends the text without whitespace. Strings are escaped as Strimzi's bridge escapes them, because the bytes of a key
    /// choose its partition.
    pub(crate) fn write_compact(self, out: &mut Vec<u8>) {
        let mut rest = self.0;
        while let Some(&first) = rest.as_bytes().first() {
            let (part, after) = rest.split_at(if first == b'"' { string_length(rest.as_bytes()) } else { 1 });
            rest = after;
            let may_differ = part.bytes().any(|byte| byte == b'\\' || 0xf0 <= byte);
            match may_differ.then(|| Json(part).string()).flatten() {
                Some(string) => write_string(&string, out),
                None if first.is_ascii_whitespace() => {}
                None => out.extend_from_slice(part.as_bytes()),
            }
        }
    }
}

/// Appends a string as Jackson writes it.
pub(crate) fn write_string(text: &str, out: &mut Vec<u8>) {
    out.push(b'"');
    for one in text.chars() {
        match one {
            '"' | '\\' => out.extend([b'\\', one as u8]),
            '\u{8}' => out.extend(b"\\b"),
            '\t' => out.extend(b"\\t"),
            '\n' => out.extend(b"\\n"),
            '\u{c}' => out.extend(b"\\f"),
            '\r' => out.extend(b"\\r"),
            ' '..='\u{ffff}' => out.extend_from_slice(one.encode_utf8(&mut [0; 4]).as_bytes()),
            _ => {
                for unit in one.encode_utf16(&mut [0; 2]) {
                    // Writing to a vector cannot fail.
                    let _ = write!(out, "\\u{unit:04X}");
                }
            }
        }
    }
    out.push(b'"');
}

/// Returns the length of the value at the start of `bytes`, or 0 at the end of an array or object.
fn value_length(bytes: &[u8]) -> usize {
    let (mut depth, mut at) = (0usize, 0);
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => at += string_length(&bytes[at..]) - 1,
            b'[' | b'{' => depth += 1,
            b']' | b'}' if 0 < depth => depth -= 1,
            b']' | b'}' | b',' | b':' | b' ' | b'\t' | b'\r' | b'\n' if depth == 0 => break,
            _ => {}
        }
        at += 1;
    }
    at
}

/// Returns the length of the string at the start of `bytes`, with its quotes.
fn string_length(bytes: &[u8]) -> usize {
    let mut at = 1;
    while bytes[at] != b'"' {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    at + 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use serde_json::Value;

    fn compact(text: &str) -> String {
        let mut out = Vec::new();
        Json::parse(text.as_bytes()).unwrap().write_compact(&mut out);
        String::from_utf8(out).unwrap()
    }

    fn value() -> impl Strategy<Value = Value> {
        let text = r#"[\\"\[\]{},: \né😀a]{0,5}"#;
        let leaf = prop_oneof![Just(Value::Null), any::<i64>().prop_map(Value::from), text.prop_map(Value::from)];
        leaf.prop_recursive(3, 20, 4, move |inner| {
            let members = prop::collection::vec((text, inner.clone()), 0..4);
            prop_oneof![prop::collection::vec(inner, 0..4).prop_map(Value::from), members.prop_map(Value::from_iter)]
        })
    }

    fn rebuild(json: Json<'_>) -> Value {
        match json.kind() {
            Kind::Array => json.items().map(rebuild).collect(),
            Kind::Object => json.members().map(|(name, value)| (name.into_owned(), rebuild(value))).collect(),
            Kind::String => json.string().unwrap().into(),
            _ => json.integer().into(),
        }
    }

    proptest! {
        #[test]
        fn the_parts_are_those_that_serde_finds(value in value()) {
            for text in [format!("{value}"), format!(" {value:#}\n")] {
                prop_assert_eq!(&rebuild(Json::parse(text.as_bytes()).unwrap()), &value);
                prop_assert_eq!(&serde_json::from_str::<Value>(&compact(&text)).unwrap(), &value);
            }
        }
    }

    #[test]
    fn compact_text_keeps_order_and_digits_and_has_jacksons_escapes() {
        assert_eq!(compact(r#"{ "b": 1.10, "a": [ 1e400, " " ] }"#), r#"{"b":1.10,"a":[1e400," "]}"#);
        assert_eq!(compact(r#"["\u00e9😀\u001f\/", "\ud83d"]"#), r#"["é\uD83D\uDE00\u001F/","\ud83d"]"#);
        let deep = "[".repeat(100_000) + &"]".repeat(100_000);
        assert_eq!(compact(&deep), deep);
    }
}
