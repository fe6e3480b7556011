//! Reads the files in `cases` into conversations. README.md describes the syntax.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use anyhow::{Context, Result, bail, ensure};
use regex_lite::Regex;

use crate::api::Api;
use crate::notation::{Fields, parse_fields};

/// All written cases.
#[derive(Debug, Default)]
pub struct Script {
    /// The conversations, in the order in which they are played.
    pub conversations: Vec<Conversation>,
    /// For each API, the values of fields that a step does not mention.
    pub defaults: BTreeMap<&'static str, Fields>,
    abbreviations: BTreeMap<String, String>,
}

/// Requests that build on each other. Names that begin with `@` are private to one round of a conversation.
#[derive(Debug)]
pub struct Conversation {
    /// `file/name`.
    pub name: String,
    /// The API for each of whose versions a round is played.
    pub each: Option<(Api, RangeInclusive<i16>)>,
    /// Whether the rounds are played again, with every request that the controller serves sent to its listener.
    pub is_for_both_listeners: bool,
    /// Its lines.
    pub lines: Vec<Line>,
}

/// One step, or several that are separated by `;`. All of them are played for each variant of the main step.
#[derive(Debug)]
pub struct Line {
    /// The line number in its file.
    pub number: usize,
    /// The steps.
    pub steps: Vec<Step>,
    /// The index of the step that has a mark, or else of the last.
    pub main: usize,
}

/// The sign in front of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// None: Kafka must answer without an error.
    Valid,
    /// `!`: bad input.
    Hostile,
    /// `~`: valid in every version, and then mutated.
    Mutated,
    /// `%`: drawn at random from the schema.
    Drawn,
}

/// One request.
#[derive(Debug)]
pub struct Step {
    /// The step as it is written.
    pub text: String,
    /// Its mark.
    pub mark: Mark,
    /// The name of its connection, if it has one.
    pub connection: Option<String>,
    /// Its API; none for `await`, which reads the answer to an earlier request.
    pub api: Option<Api>,
    /// The versions that it may be sent in.
    pub versions: RangeInclusive<i16>,
    /// Whether it is sent in all of these versions.
    pub in_all_versions: bool,
    /// Its fields.
    pub fields: Fields,
    /// The part after `->`.
    pub tail: Tail,
}

/// What is done with the answer of a step.
#[derive(Debug, Default)]
pub struct Tail {
    /// `variable=Field`: keeps a value of the answer.
    pub captures: Vec<(String, String)>,
    /// `ERROR_NAME`: errors that Kafka may answer a valid step with, and must answer a hostile step with.
    pub errors: Vec<String>,
    /// `keep:Field,Field=null`: fields that are not mutated, and mutations that are left out.
    pub kept: Vec<String>,
    /// `until:REGEX`: the request is repeated until its answer matches.
    pub until: Option<Regex>,
    /// `later`: the answer is read by an `await`.
    pub is_later: bool,
}

impl Script {
    /// Reads `definitions.txt` and all files in `cases`.
    ///
    /// # Errors
    /// When a line is wrong; with its file and number.
    pub fn read() -> Result<Script> {
        let mut script = Script::default();
        script.add("definitions", &std::fs::read_to_string(crate::source("definitions.txt"))?)?;
        for (file, text) in crate::read_folder("cases")? {
            script.add(&file, &text)?;
        }
        Ok(script)
    }

    fn add(&mut self, file: &str, text: &str) -> Result<()> {
        let mut lines: Vec<(usize, String)> = Vec::new();
        for (index, line) in text.lines().enumerate().filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
            match lines.last_mut() {
                Some((_, previous)) if line.starts_with(' ') => *previous = format!("{previous} {}", line.trim()),
                _ => lines.push((index + 1, line.to_owned())),
            }
        }
        lines.iter().try_for_each(|(number, line)| {
            self.add_line(file, *number, line).with_context(|| format!("{file}.txt:{number}: {line}"))
        })
    }

    fn add_line(&mut self, file: &str, number: usize, line: &str) -> Result<()> {
        match split_word(line) {
            ("let", rest) => {
                let (name, text) = rest.split_once(" = ").context("expected `let NAME = TEXT`")?;
                self.abbreviations.insert(name.to_owned(), self.expand(text)?);
            }
            ("default", rest) => {
                let (api, fields) = split_word(rest);
                self.defaults.insert(Api::named(api)?.key.name(), parse_fields(&self.expand(fields)?)?);
            }
            ("==", rest) => self.conversations.push(parse_heading(file, rest)?),
            _ => {
                let steps = self.expand(line)?.split(" ; ").map(parse_step).collect::<Result<Vec<_>>>()?;
                let is_main = |step: &Step| step.mark != Mark::Valid || step.in_all_versions;
                let main = steps.iter().position(is_main).unwrap_or(steps.len() - 1);
                let conversation = self.conversations.last_mut().context("a step needs a heading before it")?;
                conversation.lines.push(Line { number, steps, main });
            }
        }
        Ok(())
    }

    /// Replaces each `&name` by its definition.
    fn expand(&self, text: &str) -> Result<String> {
        let mut pieces = text.split('&');
        let mut expanded = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let length = piece.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(piece.len());
            let (name, rest) = piece.split_at(length);
            expanded += self.abbreviations.get(name).with_context(|| format!("&{name} is not defined"))?;
            expanded += rest;
        }
        Ok(expanded)
    }
}

fn parse_heading(file: &str, text: &str) -> Result<Conversation> {
    let (text, is_for_both_listeners) = text.strip_suffix(" both").map_or((text, false), |text| (text, true));
    let words: Vec<&str> = text.split(' ').collect();
    let each = match words[1..] {
        [] => None,
        ["each", api] => Some((Api::named(api)?, 0..=i16::MAX)),
        ["each", api, versions] => Some((Api::named(api)?, parse_versions(versions).context("expected versions")?)),
        _ => bail!("expected `== NAME [each API [VERSIONS]] [both]`"),
    };
    Ok(Conversation { name: format!("{file}/{}", words[0]), each, is_for_both_listeners, lines: Vec::new() })
}

fn parse_step(text: &str) -> Result<Step> {
    let (request, tail) = text.split_once(" -> ").unwrap_or((text, ""));
    let (mark, rest) = match split_word(request) {
        ("!", rest) => (Mark::Hostile, rest),
        ("~", rest) => (Mark::Mutated, rest),
        ("%", rest) => (Mark::Drawn, rest),
        _ => (Mark::Valid, request),
    };
    let (connection, rest) = take_word(rest, |word| word.strip_suffix(':').map(str::to_owned));
    let (api, rest) = split_word(rest);
    let api = if api == "await" { None } else { Some(Api::named(api)?) };
    let (versions, rest) = take_word(rest, parse_versions);
    let (all, rest) = take_word(rest, |word| (word == "all").then_some(()));
    Ok(Step {
        text: request.to_owned(),
        mark,
        connection,
        api,
        versions: versions.unwrap_or(0..=i16::MAX),
        in_all_versions: all.is_some() || matches!(mark, Mark::Mutated | Mark::Drawn),
        fields: parse_fields(rest)?,
        tail: parse_tail(tail)?,
    })
}

fn parse_tail(text: &str) -> Result<Tail> {
    let mut tail = Tail::default();
    for word in text.split_whitespace() {
        if let Some(fields) = word.strip_prefix("keep:") {
            tail.kept.extend(fields.split(',').map(str::to_owned));
        } else if let Some(pattern) = word.strip_prefix("until:") {
            tail.until = Some(Regex::new(pattern)?);
        } else if let Some((variable, field)) = word.split_once('=') {
            tail.captures.push((variable.to_owned(), field.to_owned()));
        } else if word == "later" {
            tail.is_later = true;
        } else {
            ensure!(ottla_wire::ErrorCode::ALL.iter().any(|code| code.name() == word), "no error is named {word}");
            tail.errors.push(word.to_owned());
        }
    }
    Ok(tail)
}

/// Parses `v3`, `v3-5` or `v3+`.
fn parse_versions(word: &str) -> Option<RangeInclusive<i16>> {
    let range = word.strip_prefix('v')?;
    if let Some(oldest) = range.strip_suffix('+') {
        return Some(oldest.parse().ok()?..=i16::MAX);
    }
    let (oldest, newest) = range.split_once('-').unwrap_or((range, range));
    Some(oldest.parse().ok()?..=newest.parse().ok()?)
}

/// Consumes the first word if `parse` accepts it.
fn take_word<T>(text: &str, parse: impl Fn(&str) -> Option<T>) -> (Option<T>, &str) {
    let (word, rest) = split_word(text);
    parse(word).map_or((None, text), |parsed| (Some(parsed), rest))
}

fn split_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}
