//! Decides whether one message matches, by the cheapest test that is certain: its time, then its raw bytes, and only
//! then its decoded parts and the expression.

use std::borrow::Cow;
use std::ops::Range;

use memchr::memmem::Finder;
use ottla_formats::Value;
use ottla_records::Record;
use ottla_schema_log::Side;

use crate::decode::{Content, Decoder, Part};
use crate::expression::{Evaluator, Expression, Variables};
use crate::line::{Line, LineError};
use crate::schemas::Lookup;

/// All times, including Kafka's -1 for none.
pub const ANY_TIME: Range<i64> = i64::MIN..i64::MAX;

/// The conditions of a search. All must hold.
#[derive(Debug)]
pub struct Filter {
    /// Milliseconds since the epoch.
    pub(crate) times: Range<i64>,
    key: Option<String>,
    headers: Vec<(String, Option<String>)>,
    texts: Vec<Finder<'static>>,
    expression: Option<Expression>,
}

/// The result for one message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// All conditions hold.
    Match,
    /// A condition does not hold.
    Miss,
    /// It may match, but could not be decoded or evaluated, for this reason.
    Unchecked(String),
}

/// Applies a filter to many messages on one thread.
pub(crate) struct Matcher<'f> {
    pub(crate) filter: &'f Filter,
    pub(crate) decoder: &'f Decoder,
    evaluator: Option<Evaluator<'f>>,
    /// The buffer for text without its JSON escapes.
    unescaped: Vec<u8>,
}

/// The key and the value of one message, each decoded when it is first needed.
struct Parts<'r, 'b> {
    record: &'r Record<'b>,
    decoder: &'r Decoder,
    decoded: [Option<Part<'b>>; 2],
}

impl Filter {
    /// Returns the filter of a line, whose time phrases stand for `times`.
    ///
    /// # Errors
    /// If the expression is refused.
    pub fn new(line: &Line, times: Range<i64>) -> Result<Filter, LineError> {
        Ok(Filter {
            times,
            key: line.key.clone(),
            headers: line.headers.clone(),
            texts: line.texts.iter().map(|text| Finder::new(text).into_owned()).collect(),
            expression: line.expression.as_deref().map(Expression::compile).transpose()?,
        })
    }

    /// Returns the filter that every message passes.
    pub fn all() -> Filter {
        Filter { times: ANY_TIME, key: None, headers: Vec::new(), texts: Vec::new(), expression: None }
    }

    /// Tests the content of one message, whatever its time.
    ///
    /// # Errors
    /// The schema that must be added to the decoder first.
    pub fn test(&self, decoder: &Decoder, partition: i32, record: &Record<'_>) -> Result<Verdict, Lookup> {
        self.matcher(decoder).test(partition, record)
    }

    pub(crate) fn matcher<'f>(&'f self, decoder: &'f Decoder) -> Matcher<'f> {
        let evaluator = self.expression.as_ref().map(Expression::evaluator);
        Matcher { filter: self, decoder, evaluator, unescaped: Vec::new() }
    }
}

impl Matcher<'_> {
    /// Tests a message, or returns the schema that is needed for that.
    pub(crate) fn test(&mut self, partition: i32, record: &Record<'_>) -> Result<Verdict, Lookup> {
        let filter = self.filter;
        let mut parts = Parts { record, decoder: self.decoder, decoded: [None, None] };
        if !filter.headers.is_empty() && !self.has_headers(record) {
            return Ok(Verdict::Miss);
        }
        if let Some(key) = &filter.key
            && !parts.has_key(key)?
        {
            return Ok(parts.miss(&[Side::Key]));
        }
        for text in &filter.texts {
            if !self.occurs(text, &mut parts)? {
                return Ok(parts.miss(&[Side::Value, Side::Key]));
            }
        }
        let (Some(evaluator), Some(expression)) = (&self.evaluator, &filter.expression) else {
            return Ok(Verdict::Match);
        };
        let mut sides = Vec::new();
        sides.extend(expression.reads("key").then_some(Side::Key));
        sides.extend((expression.reads("value") || expression.reads("text")).then_some(Side::Value));
        sides.iter().try_for_each(|side| parts.get(*side).map(drop))?;
        let headers = if expression.reads("headers") { self.decoder.headers(record).collect() } else { Vec::new() };
        let [key, value] = parts.decoded.each_ref().map(Option::as_ref);
        let numbers = [partition.into(), record.offset.0, record.timestamp.0, record.bytes as i64];
        Ok(match (evaluator.evaluate(&Variables { key, value, headers: &headers, numbers }), parts.miss(&sides)) {
            (Ok(true), _) => Verdict::Match,
            (Err(reason), Verdict::Miss) => Verdict::Unchecked(format!("The expression failed: {reason}.")),
            (_, miss) => miss,
        })
    }

    fn has_headers(&self, record: &Record<'_>) -> bool {
        self.filter.headers.iter().all(|(name, value)| {
            let mut named = self.decoder.headers(record).filter(|header| header.name == *name);
            named.any(|header| value.as_ref().is_none_or(|value| header.value.text() == *value))
        })
    }

    fn occurs(&mut self, text: &Finder<'_>, parts: &mut Parts<'_, '_>) -> Result<bool, Lookup> {
        for side in [Side::Value, Side::Key] {
            let bytes = match self.decoder.plain(parts.record, side) {
                Some(bytes) => bytes.into(),
                None => searchable(parts.get(side)?),
            };
            if text.find(&bytes).is_some()
                || (unescape(&bytes, &mut self.unescaped) && text.find(&self.unescaped).is_some())
            {
                return Ok(true);
            }
        }
        let mut headers = self.decoder.headers(parts.record);
        let has_text = |bytes: &[u8]| text.find(bytes).is_some();
        Ok(headers.any(|header| has_text(header.name.as_bytes()) || has_text(&searchable(&header.value))))
    }
}

impl<'b> Parts<'_, 'b> {
    fn get(&mut self, side: Side) -> Result<&Part<'b>, Lookup> {
        Ok(match &mut self.decoded[side as usize] {
            Some(part) => part,
            place => place.insert(self.decoder.part(self.record, side)?),
        })
    }

    /// Returns whether the key is this text, with or without JSON's quotes.
    fn has_key(&mut self, wanted: &str) -> Result<bool, Lookup> {
        let is_wanted = |bytes: &[u8]| {
            let unquoted = bytes.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\""));
            bytes == wanted.as_bytes() || unquoted == Some(wanted.as_bytes())
        };
        Ok(match self.decoder.plain(self.record, Side::Key) {
            _ if self.record.key.is_none() => false,
            // A binary key is shown in hexadecimal, and is searched for as it is shown.
            Some(bytes) if wanted.len() + 1 != 3 * bytes.len() => is_wanted(bytes),
            _ => {
                let part = self.get(Side::Key)?;
                matches!(&part.content, Content::Tree(Value::String(text), _) if text == wanted)
                    || is_wanted(part.text().as_bytes())
                    // A windowed key is found in all its windows.
                    || matches!(&part.content, Content::Tree(key, _) if part.suffix.is_some() && key.to_json() == wanted)
            }
        })
    }

    /// Returns the verdict for a message in whose parts nothing was found.
    fn miss(&self, sides: &[Side]) -> Verdict {
        let mut decoded = sides.iter().filter_map(|side| self.decoded[*side as usize].as_ref());
        decoded.find_map(|part| part.failure.clone()).map_or(Verdict::Miss, Verdict::Unchecked)
    }
}

fn searchable<'p>(part: &'p Part<'_>) -> Cow<'p, [u8]> {
    if let Content::Bytes(bytes) = part.content {
        return bytes.into();
    }
    match part.text() {
        Cow::Borrowed(text) => text.as_bytes().into(),
        Cow::Owned(text) => text.into_bytes().into(),
    }
}

/// Writes the bytes without JSON's escapes to `out`, unless they have none. Producers write `é` as `\u00e9`, and `/` as `\/`.
fn unescape(mut bytes: &[u8], out: &mut Vec<u8>) -> bool {
    let code_unit =
        |bytes: &[u8]| u16::from_str_radix(str::from_utf8(bytes.strip_prefix(b"\\u")?.get(..4)?).ok()?, 16).ok();
    let whole_length = bytes.len();
    out.clear();
    while let Some(position) = memchr::memchr(b'\\', bytes) {
        out.extend_from_slice(&bytes[..position]);
        bytes = &bytes[position..];
        let units = [0, 6].into_iter().map_while(|start| code_unit(bytes.get(start..)?));
        let simple = bytes.get(1).and_then(|letter| memchr::memchr(*letter, br#""\/bfnrt"#));
        let (character, length) = match (char::decode_utf16(units).next(), simple) {
            (Some(Ok(character)), _) => (character, 6 * character.len_utf16()),
            (_, Some(index)) => (b"\"\\/\x08\x0c\n\r\t"[index].into(), 2),
            _ => ('\\', 1),
        };
        out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        bytes = &bytes[length..];
    }
    let has_escapes = bytes.len() < whole_length;
    if has_escapes {
        out.extend_from_slice(bytes);
    }
    has_escapes
}
