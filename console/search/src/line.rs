//! The search line: a topic, followed by terms such as `14:05`, `key:4711` and `"out of stock"`.
//!
//! Times stay phrases here, because their meaning depends on the clock and on the visitor's zone.

use std::fmt;
use std::ops::Range;

use ottla_text::{duration, number, size, time};

use crate::merge::Order;

/// The length of a line. It is part of an address, and holds an expression of up to 2 KiB.
const LINE_BYTES_MAX: usize = 4096;
/// The texts of one search. Each is one more pass over every message.
const TEXTS_MAX: usize = 16;
/// The words of a time, or of a range of offsets whose digits are grouped.
const PHRASE_WORDS_MAX: usize = 14;

/// A parsed search line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line {
    /// The topic.
    pub topic: String,
    /// A time phrase whose whole span is searched.
    pub time: Option<String>,
    /// A time phrase at whose beginning the search's span begins.
    pub since: Option<String>,
    /// A time phrase at whose beginning the search's span ends.
    pub until: Option<String>,
    /// Also read what was written after the span, in which messages may carry earlier times.
    pub includes_late: bool,
    /// The partitions; none stands for all.
    pub partitions: Vec<i32>,
    /// The offsets in each partition.
    pub offsets: Option<Range<i64>>,
    /// The whole key.
    pub key: Option<String>,
    /// Headers that a message must have, each with its whole value if one is named.
    pub headers: Vec<(String, Option<String>)>,
    /// Texts that must all occur in the key, the value or a header.
    pub texts: Vec<String>,
    /// The CEL after `where`.
    pub expression: Option<String>,
    /// The direction of reading.
    pub order: Order,
    /// When the search stops.
    pub limits: Limits,
}

/// When a search stops. Each "go on" gets them anew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The matches.
    pub hits_max: usize,
    /// The bytes that are fetched.
    pub bytes_max: u64,
    /// The time.
    pub seconds_max: u64,
}

impl Limits {
    /// The highest limits. The page holds 500 rows, and the others bound what one key press costs the brokers.
    pub const MAX: Limits = Limits { hits_max: 500, bytes_max: 100 << 30, seconds_max: 600 };
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { hits_max: 100, bytes_max: 10 << 30, seconds_max: 60 }
    }
}

/// Why a line was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{term}: {rule}")]
pub struct LineError {
    /// The name of the term.
    pub term: &'static str,
    /// The rule, the value and the remedy.
    pub rule: String,
}

/// A term in words, and the CEL that it stands for.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, ts_rs::TS)]
#[ts(rename = "SearchTerm")]
pub struct Term {
    /// The words.
    pub label: String,
    /// The CEL.
    pub cel: String,
}

/// A word without its quotes.
struct Word {
    text: String,
    /// The length of the text before its first quote, if it has one. Quoted characters have no special meaning.
    plain_bytes: Option<usize>,
}

impl Line {
    /// Parses a line.
    ///
    /// # Errors
    /// If it has no topic, or a term is malformed.
    pub fn parse(text: &str) -> Result<Line, LineError> {
        if LINE_BYTES_MAX < text.len() {
            return Err(refused("search", format!("must be at most {LINE_BYTES_MAX} bytes long; got {}", text.len())));
        }
        let mut rest = text;
        let topic = next_word(&mut rest)?.map(|word| word.text).unwrap_or_default();
        if topic.is_empty() || !topic.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte)) {
            return Err(refused("topic", format!("the line must begin with a topic's name; got {topic:?}")));
        }
        let mut line = Line { topic, ..Line::default() };
        loop {
            if let Some((name, value)) = next_phrase(&mut rest) {
                line.read_term(name, &value)?;
                continue;
            }
            let Some(Word { text, plain_bytes }) = next_word(&mut rest)? else { break };
            let named = text.split_once(':').filter(|(name, _)| plain_bytes.is_none_or(|plain| name.len() < plain));
            if plain_bytes.is_none() && text == "where" {
                line.expression = Some(rest.trim().to_owned());
                break;
            } else if !named.map_or(Ok(false), |(name, value)| line.read_term(name, value))? && !text.is_empty() {
                line.texts.push(text);
            }
        }
        if TEXTS_MAX < line.texts.len() + line.headers.len() {
            return Err(refused("search", format!("may have {TEXTS_MAX} words and headers; put a phrase in quotes")));
        }
        Ok(line)
    }

    /// Returns whether messages are chosen by their content.
    pub fn is_filtered(&self) -> bool {
        self.key.is_some() || !self.headers.is_empty() || !self.texts.is_empty() || self.expression.is_some()
    }

    /// Returns whether only some times, partitions or offsets are read.
    pub fn is_narrowed(&self) -> bool {
        let has_time = self.time.is_some() || self.since.is_some() || self.until.is_some();
        has_time || !self.partitions.is_empty() || self.offsets.is_some()
    }

    /// Returns how the line was understood, without its times.
    pub fn terms(&self) -> Vec<Term> {
        let mut terms = Vec::new();
        let mut add = |label: String, cel: String| terms.push(Term { label, cel });
        if !self.partitions.is_empty() {
            let list = Vec::from_iter(self.partitions.iter().map(i32::to_string)).join(", ");
            add(format!("partition {list}"), format!("partition in [{list}]"));
        }
        if let Some((first, last)) = self.offsets.as_ref().map(|offsets| (offsets.start, offsets.end - 1)) {
            let from = format!("offset >= {first}");
            match last {
                _ if first == last => add(format!("offset {first}"), format!("offset == {first}")),
                _ if last == i64::MAX - 1 => add(format!("offsets from {first}"), from),
                _ => add(format!("offsets {first} to {last}"), format!("{from} && offset <= {last}")),
            }
        }
        if let Some(key) = &self.key {
            add(format!("key is “{key}”"), format!("string(key) == {}", quoted(key)));
        }
        for (name, value) in &self.headers {
            match value.as_ref().map(|value| (value, format!("headers[{}] == {}", quoted(name), quoted(value)))) {
                Some((value, cel)) => add(format!("header {name} is “{value}”"), cel),
                None => add(format!("has header {name}"), format!("{} in headers", quoted(name))),
            }
        }
        for text in &self.texts {
            add(format!("contains “{text}” (case-sensitive)"), format!("text.contains({})", quoted(text)));
        }
        terms
    }

    /// Reads a term with a name. Returns `false` if the name is unknown, as that of `https://example.com` is.
    fn read_term(&mut self, name: &str, value: &str) -> Result<bool, LineError> {
        let must_be = |term, rule: &str| refused(term, format!("must be {rule}; got {value:?}"));
        match (name, value) {
            ("key", _) => set_once("key", &mut self.key, value.to_owned())?,
            ("time", _) => set_once("time", &mut self.time, value.to_owned())?,
            ("since", _) => set_once("since", &mut self.since, value.to_owned())?,
            ("until", _) => set_once("until", &mut self.until, value.to_owned())?,
            ("header", "") => return Err(must_be("header", "NAME or NAME=VALUE")),
            ("header", _) => self.headers.push(match value.split_once('=') {
                Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
                None => (value.to_owned(), None),
            }),
            ("partition", _) => {
                let numbers = value.split(',').map(|number| number.parse().ok().filter(|number| 0 <= *number));
                let numbers: Option<Vec<i32>> = numbers.collect();
                self.partitions.extend(numbers.ok_or_else(|| must_be("partition", "numbers such as 3 or 0,2"))?);
                self.partitions.sort_unstable();
                self.partitions.dedup();
            }
            ("offset", _) => {
                let offsets = parse_offsets(value).ok_or_else(|| must_be("offset", "like 100, 100-200 or 100-"))?;
                set_once("offset", &mut self.offsets, offsets)?;
            }
            ("order", "newest") => self.order = Order::Newest,
            ("order", "oldest") => self.order = Order::Oldest,
            ("order", _) => return Err(must_be("order", "newest or oldest")),
            ("isolation", "read_committed") => {}
            ("isolation", _) => {
                let rule = "read_committed (for other messages, run ottla consume --isolation-level read_uncommitted)";
                return Err(must_be("isolation", rule));
            }
            ("late", "yes") => self.includes_late = true,
            ("late", _) => return Err(must_be("late", "yes")),
            ("limit", _) => {
                let rule = "up to 500 messages, 600s or 100GiB, such as 20, 5s or 200MiB";
                self.limits = parse_limit(self.limits, value).ok_or_else(|| must_be("limit", rule))?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}

/// Writes a line that parses to the same search.
impl fmt::Display for Line {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let in_quotes = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
        let is_plain = |text: &str| !text.is_empty() && !text.contains(|one: char| one.is_whitespace() || one == '"');
        let mut words = vec![self.topic.clone()];
        let mut add = |name: &str, value: Option<String>| {
            words.extend(
                value.map(|value| format!("{name}:{}", if is_plain(&value) { value } else { in_quotes(&value) })),
            );
        };
        for (name, value) in [("time", &self.time), ("since", &self.since), ("until", &self.until), ("key", &self.key)]
        {
            add(name, value.clone());
        }
        self.partitions.iter().for_each(|partition| add("partition", Some(partition.to_string())));
        add("offset", self.offsets.as_ref().map(|offsets| format!("{}-{}", offsets.start, offsets.end - 1)));
        for (name, value) in &self.headers {
            add("header", Some(value.as_ref().map_or(name.clone(), |value| format!("{name}={value}"))));
        }
        add("order", (self.order == Order::Oldest).then(|| "oldest".to_owned()));
        add("late", self.includes_late.then(|| "yes".to_owned()));
        let (own, usual) = (self.limits, Limits::default());
        add("limit", (own.hits_max != usual.hits_max).then(|| own.hits_max.to_string()));
        add("limit", (own.seconds_max != usual.seconds_max).then(|| format!("{}s", own.seconds_max)));
        add("limit", (own.bytes_max != usual.bytes_max).then(|| format!("{}B", own.bytes_max)));
        words.extend(self.texts.iter().map(|text| in_quotes(text)));
        words.extend(self.expression.iter().map(|expression| format!("where {expression}")));
        out.write_str(&words.join(" "))
    }
}

fn refused(term: &'static str, rule: impl Into<String>) -> LineError {
    LineError { term, rule: rule.into() }
}

fn set_once<T>(term: &'static str, place: &mut Option<T>, value: T) -> Result<(), LineError> {
    match place.replace(value) {
        None => Ok(()),
        Some(_) => Err(refused(term, "may be given once; put a word in quotes to search for it as text")),
    }
}

/// Takes a time or offsets, which the page prints as several words. Returns the name of their term, and their text.
fn next_phrase(rest: &mut &str) -> Option<(&'static str, String)> {
    let named = |name| Some((name, rest.trim_start().strip_prefix(name)?.strip_prefix([':', ' '])?));
    let (name, after) = ["time", "since", "until", "offset"].into_iter().find_map(named).unwrap_or(("time", rest));
    let words = Vec::from_iter(after.split_whitespace().take(PHRASE_WORDS_MAX));
    let fits =
        |words: &&[&str]| if name == "offset" { parse_offsets(&words.join(" ")).is_some() } else { is_time(words) };
    let phrase = (1..=words.len()).rev().map(|count| &words[..count]).find(fits)?;
    *rest = phrase.iter().fold(after, |after, word| &after.trim_start()[word.len()..]);
    Some((name, phrase.join(" ")))
}

/// Takes the next word. Within double quotes, spaces belong to it and `\` takes the next quote or `\` literally.
fn next_word(rest: &mut &str) -> Result<Option<Word>, LineError> {
    let mut characters = rest.trim_start().chars();
    let (mut word, mut is_quoted) = (Word { text: String::new(), plain_bytes: None }, false);
    while let Some(character) = characters.next() {
        match character {
            // Quotes within a word are text, so that a piece of JSON such as id":7 can be searched for.
            '"' if is_quoted || word.text.is_empty() || (word.plain_bytes.is_none() && awaits_value(&word.text)) => {
                word.plain_bytes.get_or_insert(word.text.len());
                is_quoted = !is_quoted;
            }
            '\\' if is_quoted && characters.as_str().starts_with(['"', '\\']) => word.text.extend(characters.next()),
            _ if character.is_whitespace() && !is_quoted => break,
            _ => word.text.push(character),
        }
        // Dropping the quotes of such a word would search for a text that the user did not mean, and find nothing.
        let continues = || characters.as_str().starts_with(|next: char| !next.is_whitespace());
        if character == '"' && !is_quoted && word.plain_bytes == Some(0) && continues() {
            return Err(refused(
                "search",
                r#"to search for a piece of JSON, write it like "\"id\":7", or use where value.id == 7"#,
            ));
        }
    }
    if is_quoted {
        return Err(refused("search", "a quote is not closed; add \" at the end of the phrase"));
    }
    *rest = characters.as_str();
    Ok((!word.text.is_empty() || word.plain_bytes.is_some()).then_some(word))
}

/// Returns whether the start of a word is a term whose value may be in quotes.
fn awaits_value(start: &str) -> bool {
    ["key:", "time:", "since:", "until:", "header:"].contains(&start)
        || (start.starts_with("header:") && start.ends_with('='))
}

/// Returns true if words look like a time. One that then cannot be read is refused, and never searched for as a text.
fn is_time(words: &[&str]) -> bool {
    match words {
        [word] if is_day(word) || is_clock(word, true) => true,
        [range] if let Some((from, until)) = range.split_once("..") => {
            is_time(&[from]) && (until == "now" || (!until.contains("..") && is_time(&[until])))
        }
        [day, clock] if is_day(day) => is_clock(clock, false) || is_zone(clock),
        [time @ .., zone] if is_zone(zone) => is_time(time),
        [amount, "ago"] => amount.starts_with(char::is_numeric),
        [amount, unit, "ago"] if amount.parse::<f64>().is_ok() && unit.starts_with(char::is_alphabetic) => true,
        ["last", span @ ..] | [span @ .., "ago"] | span => {
            let span = span.join(" ");
            span.starts_with(char::is_numeric) && !span.contains(':') && duration::parse(&span).is_some()
        }
    }
}

/// Returns true for words such as `UTC`, `GMT-5`, `CEST`, `Europe/Prague` and `pm`, but not for HTTP's methods.
fn is_zone(word: &str) -> bool {
    let is_short = (3..=4).contains(&word.len()) && word.bytes().all(|byte| byte.is_ascii_uppercase());
    ["utc", "gmt", "am", "pm"].contains(&word.split(['+', '-']).next().unwrap_or(word).to_ascii_lowercase().as_str())
        || (is_short && word.ends_with('T') && !["GET", "PUT", "POST"].contains(&word))
        || (word.contains('/') && time::Zone::named(word).is_some())
}

/// Returns whether a word is `today`, `yesterday`, or begins with an ISO date.
fn is_day(word: &str) -> bool {
    let shape = word.bytes().take(11).map(|byte| if byte.is_ascii_digit() { b'0' } else { byte });
    ["today", "yesterday"].contains(&word) || [&b"0000-00-00"[..], b"0000-00-00T"].contains(&&*Vec::from_iter(shape))
}

/// Returns whether a word is a time of day or a range of them. Without a day before it, `9-10` is text.
fn is_clock(word: &str, needs_minutes: bool) -> bool {
    let is_part = |part: &str| (1..=2).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_one = |clock: &str| match clock.split_once(['.', ',']) {
        Some((whole, fraction)) => {
            whole.contains(':') && whole.split(':').all(is_part) && fraction.parse::<u32>().is_ok()
        }
        None => clock.split(':').all(is_part),
    };
    word.trim_end_matches('Z').split(['-', '–', '+']).all(is_one) && (!needs_minutes || word.contains(':'))
}

fn parse_offsets(text: &str) -> Option<Range<i64>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let read = |text: &str| number::ungrouped(text).parse::<i64>().ok().filter(|_| text.trim() == text);
    let start = if first.is_empty() && !last.is_empty() { 0 } else { read(first)? };
    let end = if last.is_empty() { i64::MAX } else { read(last)?.checked_add(1)? };
    (start < end).then_some(start..end)
}

fn parse_limit(mut limits: Limits, text: &str) -> Option<Limits> {
    let max = Limits::MAX;
    match (text.parse(), size::parse(text)) {
        (Ok(hits), _) => limits.hits_max = hits,
        (_, Some(bytes)) => limits.bytes_max = bytes,
        _ => limits.seconds_max = duration::parse(text)?.as_secs(),
    }
    let fits = (1..=max.hits_max).contains(&limits.hits_max) && (1..=max.bytes_max).contains(&limits.bytes_max);
    (fits && (1..=max.seconds_max).contains(&limits.seconds_max)).then_some(limits)
}

fn quoted(text: &str) -> String {
    ottla_formats::Value::String(text.to_owned()).to_json()
}
