//! Java's JAAS notation, in which `sasl.jaas.config` names a login module and its options:
//! `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="…";`
//!
//! The parser is stricter than Java's, which ignores some mistakes: one module, each option once, no comments. Errors
//! refer to options by number instead of quoting them, because part of a password may have ended up in the place of a
//! name.

use std::collections::BTreeMap;

use crate::value::Secret;

/// A login module and its options.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginModule {
    /// The name of the Java class.
    pub class: String,
    /// The options.
    pub options: BTreeMap<String, Secret>,
}

const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

impl LoginModule {
    /// Parses a JAAS configuration.
    ///
    /// # Errors
    /// If it is malformed. The message continues a sentence that begins with the key's name.
    pub fn parse(text: &str) -> Result<LoginModule, String> {
        let mut tokens = tokens(text)?.into_iter();
        let Some(Token::Word(class)) = tokens.next() else {
            return Err("does not begin with the name of a login module".to_owned());
        };
        match tokens.next() {
            Some(Token::Word(flag)) if FLAGS.contains(&&*flag.to_lowercase()) => {}
            _ => return Err("lacks the word `required` after the name of the login module".to_owned()),
        }
        let mut options = BTreeMap::new();
        loop {
            let number = options.len() + 1;
            let name = match tokens.next() {
                Some(Token::Word(name) | Token::Quoted(name)) => name,
                Some(Token::Sign(';')) => break,
                Some(Token::Sign(_)) => return Err(format!("has no name for option {number}")),
                None => return Err("does not end with a semicolon".to_owned()),
            };
            let (sign, value) = (tokens.next(), tokens.next());
            let (Some(Token::Sign('=')), Some(Token::Word(value) | Token::Quoted(value))) = (sign, value) else {
                return Err(format!("has no value for option {number}"));
            };
            if options.insert(name, Secret::new(value)).is_some() {
                return Err(format!("has option {number} twice"));
            }
        }
        match tokens.next() {
            None => Ok(LoginModule { class, options }),
            Some(_) => Err("continues after the first login module; only one is allowed".to_owned()),
        }
    }
}

/// Writes a login module in the notation that [`LoginModule::parse`] reads.
pub fn write(class: &str, options: &BTreeMap<String, String>) -> String {
    let escaped = |value: &str| value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    let options: Vec<String> = options.iter().map(|(name, value)| format!(" {name}=\"{}\"", escaped(value))).collect();
    format!("{class} required{};", options.concat())
}

enum Token {
    /// Letters, digits and the punctuation of class names.
    Word(String),
    /// Text between quotes.
    Quoted(String),
    /// `=` or `;`.
    Sign(char),
}

fn tokens(text: &str) -> Result<Vec<Token>, String> {
    let is_word = |c: char| c.is_alphanumeric() || matches!(c, '.' | '-' | '_' | '$');
    let (mut tokens, mut rest) = (Vec::new(), text.trim_start());
    while let Some(first) = rest.chars().next() {
        rest = match first {
            '=' | ';' => {
                tokens.push(Token::Sign(first));
                &rest[1..]
            }
            '"' | '\'' => {
                let (value, length) = quoted(&rest[1..], first)?;
                tokens.push(Token::Quoted(value));
                &rest[1 + length..]
            }
            c if is_word(c) => {
                let end = rest.find(|c| !is_word(c)).unwrap_or(rest.len());
                tokens.push(Token::Word(rest[..end].to_owned()));
                &rest[end..]
            }
            _ => {
                let place = text[..text.len() - rest.len()].chars().count() + 1;
                return Err(format!("has a character that must be quoted, at position {place}"));
            }
        }
        .trim_start();
    }
    Ok(tokens)
}

/// Reads up to the closing quote. Returns the value and the number of bytes consumed.
fn quoted(text: &str, quote: char) -> Result<(String, usize), String> {
    let mut value = String::new();
    let mut characters = text.char_indices();
    while let Some((place, character)) = characters.next() {
        match character {
            '\\' => match characters.next() {
                Some((_, 'n')) => value.push('\n'),
                Some((_, 'r')) => value.push('\r'),
                Some((_, 't')) => value.push('\t'),
                Some((_, c)) if !c.is_ascii_alphanumeric() => value.push(c),
                Some(_) => return Err("has an unknown escape; write a backslash as \\\\".to_owned()),
                None => break,
            },
            _ if character == quote => return Ok((value, place + 1)),
            _ => value.push(character),
        }
    }
    Err("has a quote that is not closed".to_owned())
}
