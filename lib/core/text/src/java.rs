//! Prepares a properties file for Java, which reads it as Latin-1 and knows no byte order mark.

use std::fmt::Write;

/// Returns the text of a properties file with `\uXXXX` for every character outside of ASCII.
pub fn properties_in_ascii(text: &str) -> String {
    let (mut ascii, mut is_escaped) = (String::with_capacity(text.len()), false);
    for letter in text.chars() {
        if letter.is_ascii() {
            ascii.push(letter);
        } else {
            // A backslash before an ordinary character means nothing, but would cancel the one that is added.
            if is_escaped {
                ascii.pop();
            }
            for unit in letter.encode_utf16(&mut [0; 2]) {
                let _ = write!(ascii, "\\u{unit:04x}");
            }
        }
        is_escaped = letter == '\\' && !is_escaped;
    }
    ascii
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_other_characters_than_ascii_are_escaped() {
        assert_eq!(properties_in_ascii(r"a=é🦀\n\é\\é"), r"a=\u00e9\ud83e\udd80\n\u00e9\\\u00e9");
    }
}
