//! Lays out a schema's text, so that the page can compare two versions line by line.

use serde::de::IgnoredAny;

/// An object or an array of at most this many bytes stays on one line, so that a field is usually one line.
const LINE_BYTES_MAX: usize = 88;
/// Deeper levels are not indented further, which bounds the size of the result.
const INDENT_MAX: usize = 24;

/// Indents JSON, and returns any other text as it is. It works on the text, so keys keep their order and numbers
/// their digits.
pub(super) fn laid_out(text: &str) -> String {
    if serde_json::from_str::<IgnoredAny>(text).is_err() {
        return text.to_owned();
    }
    let (tokens, mut laid, mut depth, mut place) = (tokens(text), String::new(), 0, 0);
    let break_line = |laid: &mut String, depth: usize| *laid += &format!("\n{}", "  ".repeat(depth.min(INDENT_MAX)));
    while let Some(&token) = tokens.get(place) {
        if let Some((line, count)) = one_line(&tokens[place..]).filter(|_| 0 < depth) {
            laid += &line;
            place += count;
            continue;
        }
        match token {
            "{" | "[" => depth += 1,
            "}" | "]" => {
                depth -= 1;
                break_line(&mut laid, depth);
            }
            _ => {}
        }
        laid += if token == ":" { ": " } else { token };
        if ["{", "[", ","].contains(&token) {
            break_line(&mut laid, depth);
        }
        place += 1;
    }
    laid
}

/// Returns the object or array that the tokens begin with, and its number of tokens, if it fits on a line and is no list
/// of fields.
fn one_line(tokens: &[&str]) -> Option<(String, usize)> {
    if !["{", "["].contains(&tokens[0]) {
        return None;
    }
    let (mut line, mut depth) = (String::new(), 0);
    for (place, token) in tokens.iter().enumerate() {
        line += token;
        match *token {
            "{" if place == 1 || (place == 3 && tokens[1] != "\"type\"") => return None,
            "{" | "[" => depth += 1,
            "}" | "]" => depth -= 1,
            ":" | "," => line.push(' '),
            _ => {}
        }
        if LINE_BYTES_MAX < line.len() {
            return None;
        }
        if depth == 0 {
            return Some((line, place + 1));
        }
    }
    None
}

/// Splits valid JSON into its tokens.
fn tokens(text: &str) -> Vec<&str> {
    let (bytes, mut tokens, mut start) = (text.as_bytes(), Vec::new(), 0);
    let ends_word = |byte: &u8| b"{}[],:".contains(byte) || byte.is_ascii_whitespace();
    while let Some(first) = bytes.get(start) {
        let mut end = start + 1;
        if *first == b'"' {
            while bytes[end] != b'"' {
                end += if bytes[end] == b'\\' { 2 } else { 1 };
            }
            end += 1;
        } else if !ends_word(first) {
            end += bytes[end..].iter().take_while(|byte| !ends_word(byte)).count();
        }
        tokens.extend((!first.is_ascii_whitespace()).then(|| &text[start..end]));
        start = end;
    }
    tokens
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_is_one_line_with_all_its_digits() {
        let fields = r#"{"name":"id","type":["null","long"]},{"name":"n","default":9223372036854775807}"#;
        let expected = [
            "{",
            r#"  "type": "record","#,
            r#"  "doc": "a \"{,é","#,
            r#"  "fields": ["#,
            r#"    {"name": "id", "type": ["null", "long"]},"#,
            r#"    {"name": "n", "default": 9223372036854775807}"#,
            "  ]",
            "}",
        ];
        let text = format!(r#"{{"type":"record","doc":"a \"{{,é","fields":[{fields}]}}"#);
        assert_eq!(laid_out(&text), expected.join("\n"));
        assert_eq!(laid_out("message A { \"x"), "message A { \"x");
    }
}
