//! Parses JSON text into a [`Value`]. Of two members with one key, the last value takes the first position, as in
//! Jackson.

use super::{Number, Object, Value};
use crate::data::DEPTH_MAX;
use crate::error::{Error, excerpt};
use crate::limits::{Limit, Limits};

/// Jackson's bound on the length of a number.
pub(crate) const NUMBER_BYTES_MAX: usize = 1000;

/// Parses standard JSON.
pub(crate) fn parse(text: &str, limits: &Limits) -> Result<Value, Error> {
    Parser { text, at: 0, depth_max: limits.depth_max, allows_comments: false, has_unique_keys: false }.document()
}

/// Parses JSON with Java's comments, as Avro's parser does.
pub(crate) fn parse_with_comments(text: &str, limits: &Limits) -> Result<Value, Error> {
    Parser { text, at: 0, depth_max: limits.depth_max, allows_comments: true, has_unique_keys: false }.document()
}

pub(super) fn parse_data(text: &str, has_unique_keys: bool) -> Result<Value, Error> {
    let parser = Parser { text, at: 0, depth_max: DEPTH_MAX, allows_comments: false, has_unique_keys };
    parser.document().map_err(|error| match error {
        Error::Limit { max, .. } => Error::invalid(format!("the JSON is nested more than {max} levels deep")),
        invalid => invalid,
    })
}

struct Parser<'t> {
    text: &'t str,
    at: usize,
    depth_max: usize,
    allows_comments: bool,
    has_unique_keys: bool,
}

impl<'t> Parser<'t> {
    fn document(mut self) -> Result<Value, Error> {
        let value = self.value(0)?;
        self.skip_space();
        if self.rest().is_empty() { Ok(value) } else { Err(self.expected("the end of the text")) }
    }

    fn value(&mut self, depth: usize) -> Result<Value, Error> {
        self.skip_space();
        match self.rest().as_bytes().first() {
            Some(b'{') => self.object(depth + 1),
            Some(b'[') => self.array(depth + 1),
            Some(b'"') => self.string().map(Value::String),
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ if self.take("null") => Ok(Value::Null),
            _ if self.take("true") => Ok(Value::Bool(true)),
            _ if self.take("false") => Ok(Value::Bool(false)),
            _ => Err(self.expected("a value")),
        }
    }

    fn object(&mut self, depth: usize) -> Result<Value, Error> {
        Limit::Depth.check(depth, self.depth_max)?;
        self.at += 1;
        // Data to encode is dropped at once, but schemas and search results are kept.
        let is_kept = !self.has_unique_keys;
        let mut members = Object::with_capacity(if is_kept || self.rest().starts_with('}') { 0 } else { 7 });
        while !self.take_token("}") {
            if !members.is_empty() && !self.take(",") {
                return Err(self.expected("',' or '}'"));
            }
            self.skip_space();
            let key = self.string()?;
            if !self.take_token(":") {
                return Err(self.expected("':'"));
            }
            if let (position, Some(_)) = members.insert_full(key, self.value(depth)?)
                && self.has_unique_keys
            {
                let key = excerpt(&members.keys()[position]);
                return Err(Error::invalid(format!("{key}: is given twice; leave one out")));
            }
        }
        if is_kept {
            members.shrink_to_fit();
        }
        Ok(Value::Object(members.into()))
    }

    fn array(&mut self, depth: usize) -> Result<Value, Error> {
        Limit::Depth.check(depth, self.depth_max)?;
        self.at += 1;
        let mut items = Vec::new();
        while !self.take_token("]") {
            if !items.is_empty() && !self.take(",") {
                return Err(self.expected("',' or ']'"));
            }
            items.push(self.value(depth)?);
        }
        items.shrink_to_fit();
        Ok(Value::Array(items))
    }

    fn string(&mut self) -> Result<String, Error> {
        if !self.take("\"") {
            return Err(self.expected("a string in double quotes"));
        }
        let mut text = String::new();
        loop {
            text.push_str(self.take_while(|byte| byte != b'"' && byte != b'\\' && b' ' <= byte));
            if self.take("\"") {
                return Ok(text);
            }
            if !self.take("\\") {
                return Err(self.expected("the end of the string"));
            }
            text.push(self.escape().ok_or_else(|| self.expected("a valid escape sequence"))?);
        }
    }

    fn escape(&mut self) -> Option<char> {
        if self.take("u") {
            let first = self.code_unit()?;
            let second = if (0xD800..0xDC00).contains(&first) && self.take("\\u") { self.code_unit() } else { None };
            return char::decode_utf16([first].into_iter().chain(second)).next()?.ok();
        }
        let index = br#""\/bfnrt"#.iter().position(|letter| self.rest().as_bytes().first() == Some(letter))?;
        self.at += 1;
        Some(char::from(b"\"\\/\x08\x0c\n\r\t"[index]))
    }

    fn code_unit(&mut self) -> Option<u16> {
        let digits = self.rest().get(..4).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
        self.at += 4;
        u16::from_str_radix(digits, 16).ok()
    }

    fn number(&mut self) -> Result<Value, Error> {
        let start = self.at;
        self.take("-");
        let whole = self.take_while(|byte| byte.is_ascii_digit());
        let mut is_valid = whole == "0" || whole.starts_with(|first| first != '0');
        if self.take(".") {
            is_valid &= !self.take_while(|byte| byte.is_ascii_digit()).is_empty();
        }
        if self.take("e") || self.take("E") {
            is_valid &= self.take_while(|byte| matches!(byte, b'+' | b'-' | b'0'..=b'9')).parse::<i32>().is_ok();
        }
        let text = &self.text[start..self.at];
        if !is_valid || NUMBER_BYTES_MAX < text.len() {
            self.at = start;
            return Err(self.expected("a valid number of at most 1000 characters"));
        }
        Ok(Value::Number(Number(text.into())))
    }

    fn skip_space(&mut self) {
        loop {
            self.take_while(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r'));
            if !self.allows_comments {
                return;
            }
            if self.take("//") {
                self.take_while(|byte| byte != b'\n' && byte != b'\r');
            } else if let Some(length) = self.rest().strip_prefix("/*").and_then(|comment| comment.find("*/")) {
                self.at += length + "/**/".len();
            } else {
                return;
            }
        }
    }

    fn take_token(&mut self, token: &str) -> bool {
        self.skip_space();
        self.take(token)
    }

    fn take(&mut self, prefix: &str) -> bool {
        let is_next = self.rest().starts_with(prefix);
        self.at += if is_next { prefix.len() } else { 0 };
        is_next
    }

    /// Takes bytes while they fit. `fits` must treat all bytes outside ASCII alike.
    fn take_while(&mut self, fits: impl Fn(u8) -> bool) -> &'t str {
        let rest = self.rest();
        let length = rest.bytes().position(|byte| !fits(byte)).unwrap_or(rest.len());
        self.at += length;
        &rest[..length]
    }

    fn rest(&self) -> &'t str {
        &self.text[self.at..]
    }

    fn expected(&self, what: &str) -> Error {
        Error::expected(self.text, self.at, what).within("invalid JSON")
    }
}
