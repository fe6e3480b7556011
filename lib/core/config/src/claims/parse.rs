//! The grammar of claim queries, by recursive descent.

use std::cmp::Ordering::{Equal, Greater, Less};

use regex_lite::Regex;
use serde_json::Value;

use super::{ClaimPath, Condition, Operand, Operator, Segment};

/// Bounds the recursion: the operator parses queries from manifests.
const DEPTH_MAX: usize = 32;

/// Each symbol is listed before any symbol that is a prefix of it.
const OPERATORS: [(&str, Operator); 12] = [
    ("==", Operator::Equal),
    ("!=", Operator::NotEqual),
    ("<=", Operator::Ordered(&[Less, Equal])),
    (">=", Operator::Ordered(&[Greater, Equal])),
    ("<", Operator::Ordered(&[Less])),
    (">", Operator::Ordered(&[Greater])),
    ("in", Operator::In),
    ("nin", Operator::NotIn),
    ("anyof", Operator::AnyOf),
    ("noneof", Operator::NoneOf),
    ("subsetof", Operator::SubsetOf),
    ("contains", Operator::Contains),
];

/// The error is a description of the expected input.
type Parsed<T> = Result<T, &'static str>;

struct Parser<'a> {
    rest: &'a str,
}

pub(super) fn condition(text: &str) -> Result<Condition, String> {
    whole(text, |parser| parser.alternatives(0))
}

pub(super) fn path(text: &str) -> Result<ClaimPath, String> {
    whole(text, Parser::path)
}

fn whole<'a, T>(text: &'a str, rule: impl FnOnce(&mut Parser<'a>) -> Parsed<T>) -> Result<T, String> {
    let mut parser = Parser { rest: text };
    let expected = match rule(&mut parser) {
        Ok(parsed) if parser.rest.trim().is_empty() => return Ok(parsed),
        Ok(_) => "an operator or the end",
        Err(expected) => expected,
    };
    let position = text[..text.len() - parser.rest.len()].chars().count() + 1;
    Err(format!("expected {expected} at position {position}"))
}

impl<'a> Parser<'a> {
    fn alternatives(&mut self, depth: usize) -> Parsed<Condition> {
        let conjunction = |parser: &mut Self| parser.separated("&&", |parser| parser.term(depth)).map(Condition::All);
        self.separated("||", conjunction).map(Condition::Any)
    }

    fn term(&mut self, depth: usize) -> Parsed<Condition> {
        if depth == DEPTH_MAX {
            return Err("less nesting");
        }
        if self.eat("!") {
            return Ok(Condition::Not(Box::new(self.term(depth + 1)?)));
        }
        if self.eat("(") {
            let inner = self.alternatives(depth + 1)?;
            return self.expect(")").map(|()| inner);
        }
        let left = self.operand()?;
        if self.eat("=~") {
            return Ok(Condition::Matches(left, self.pattern()?));
        }
        match (OPERATORS.into_iter().find(|(symbol, _)| self.eat(symbol)), left) {
            (Some((_, operator)), left) => Ok(Condition::Relation(left, operator, self.operand()?)),
            (None, Operand::Claim(path)) => Ok(Condition::Exists(path)),
            (None, Operand::Literal(_)) => Err("an operator"),
        }
    }

    fn operand(&mut self) -> Parsed<Operand> {
        if self.eat("@") {
            return self.path().map(Operand::Claim);
        }
        if !self.eat("[") {
            return self.scalar().map(Operand::Literal);
        }
        let items =
            if self.rest.trim_start().starts_with(']') { Vec::new() } else { self.separated(",", Parser::scalar)? };
        self.expect("]").map(|()| Operand::Literal(Value::Array(items)))
    }

    fn path(&mut self) -> Parsed<ClaimPath> {
        let mut segments = Vec::new();
        while self.rest.starts_with(['.', '[']) {
            self.eat(".");
            if self.eat("[") {
                segments.push(match self.scalar()? {
                    Value::String(name) => Segment::Field(name),
                    other => Segment::Index(other.as_u64().ok_or("a quoted name or an index")? as usize),
                });
                self.expect("]")?;
                continue;
            }
            match self.take_while(|letter| letter.is_alphanumeric() || "_-:/".contains(letter)) {
                "" => return Err("the name of a claim"),
                name => segments.push(Segment::Field(name.to_owned())),
            }
        }
        Ok(ClaimPath(segments))
    }

    fn scalar(&mut self) -> Parsed<Value> {
        if let Some(quote) = ["'", "\""].into_iter().find(|quote| self.eat(quote)) {
            // JSON has the same escapes, but only double quotes.
            let text = self.until(quote)?.replace('"', "\\\"");
            return serde_json::from_str(&format!("\"{text}\"")).map_err(|_| "a string with valid escapes");
        }
        let word = self.take_while(|letter| letter.is_ascii_alphanumeric() || "+-.".contains(letter));
        serde_json::from_str(word).map_err(|_| "a quoted string, a number, true, false or null")
    }

    /// Parses `/pattern/flags`. The pattern has to match a whole value, as in Java.
    fn pattern(&mut self) -> Parsed<Regex> {
        self.expect("/")?;
        let pattern = self.until("/")?;
        let flags = self.take_while(|letter| "imsx".contains(letter));
        let anchored = Regex::new(&pattern).and_then(|_| Regex::new(&format!(r"\A(?{flags}:{pattern})\z")));
        anchored.map_err(|_| "a regular expression without look-around and back references")
    }

    /// Reads up to an unescaped delimiter. Escapes are kept, except those of delimiters and quotes.
    fn until(&mut self, delimiter: &'static str) -> Parsed<String> {
        let (mut text, mut letters) = (String::new(), self.rest.chars());
        while !letters.as_str().starts_with(delimiter) {
            match letters.next().ok_or(delimiter)? {
                '\\' => match letters.next().ok_or(delimiter)? {
                    plain @ ('\'' | '"' | '/') => text.push(plain),
                    escaped => text.extend(['\\', escaped]),
                },
                letter => text.push(letter),
            }
        }
        self.rest = &letters.as_str()[delimiter.len()..];
        Ok(text)
    }

    fn separated<T>(&mut self, separator: &str, rule: impl Fn(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>> {
        let mut parts = vec![rule(self)?];
        while self.eat(separator) {
            parts.push(rule(self)?);
        }
        Ok(parts)
    }

    fn take_while(&mut self, belongs: impl Fn(char) -> bool) -> &'a str {
        let (taken, rest) = self.rest.split_at(self.rest.find(|letter| !belongs(letter)).unwrap_or(self.rest.len()));
        self.rest = rest;
        taken
    }

    fn expect(&mut self, symbol: &'static str) -> Parsed<()> {
        if self.eat(symbol) { Ok(()) } else { Err(symbol) }
    }

    fn eat(&mut self, symbol: &str) -> bool {
        self.rest = self.rest.trim_start();
        let is_next = self.rest.get(..symbol.len()).is_some_and(|next| next.eq_ignore_ascii_case(symbol));
        if is_next {
            self.rest = &self.rest[symbol.len()..];
        }
        is_next
    }
}
