//! Builds documents from the parser's events, and resolves aliases and merge keys.

use std::collections::{BTreeMap, BTreeSet};

use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, ScanError, StrInput, Tag};
use serde_json::{Map, Value};

use crate::place::{Field, Lines, Step};
use crate::scalar::Scalar;
use crate::{Dialect, Document, Error};

/// The deepest nesting. Resources are stored as JSON, whose parser gives up at 128 levels.
const DEPTH_MAX: usize = 100;
/// The approximate memory of a map that is not empty.
const MAP_BYTES: usize = 640;
/// The prefix that `!!` stands for.
const STANDARD_TAGS: &str = "tag:yaml.org,2002:";

/// The memory that copies for anchors and aliases may take. A few lines of nested aliases would otherwise fill any machine.
pub(crate) struct Budget {
    pub(crate) bytes_max: usize,
    pub(crate) bytes: usize,
}

/// The reader of a text's documents. It must not be used after an error.
pub(crate) struct Builder<'a> {
    parser: Parser<'a, StrInput<'a>>,
    dialect: Dialect,
    budget: &'a mut Budget,
    /// The number of lines in the file before the text.
    lines_before: usize,
    /// The line of the latest event or error.
    line: usize,
    /// The path of the value that is being read. An error leaves it as it is.
    path: Vec<Step>,
    anchors: BTreeMap<usize, Value>,
    repeated: Vec<(Field, usize)>,
    syntax_error: Option<ScanError>,
}

impl<'a> Builder<'a> {
    pub(crate) fn new(text: &'a str, lines_before: usize, dialect: Dialect, budget: &'a mut Budget) -> Builder<'a> {
        let parser = Parser::new_from_str_with_options(text, granit_parser::options! { emit_comments: false });
        let line = lines_before + 1;
        let (path, anchors, repeated) = Default::default();
        Builder { parser, dialect, budget, lines_before, line, path, anchors, repeated, syntax_error: None }
    }

    /// Returns the parser's error, if that ended the reading.
    pub(crate) fn into_syntax_error(self) -> Option<ScanError> {
        self.syntax_error
    }

    /// Reads the next document, if there is one.
    pub(crate) fn document(&mut self) -> Result<Option<Document>, Error> {
        let mut value = Value::Null;
        match self.root(&mut value) {
            Ok(lines) => Ok(lines.map(|lines| Document { value, lines, repeated: std::mem::take(&mut self.repeated) })),
            Err(message) => {
                Err(Error { line: self.line, field: Field(self.path.clone()), message, partial: Box::new(value) })
            }
        }
    }

    fn root(&mut self, value: &mut Value) -> Result<Option<Lines>, String> {
        let lines = loop {
            match self.event()? {
                Event::StreamEnd => return Ok(None),
                event if event.is_node() => break self.node(event, value)?,
                _ => {}
            }
        };
        // A mistake before the document's end belongs to this document.
        self.event()?;
        Ok(Some(lines))
    }

    fn event(&mut self) -> Result<Event<'a>, String> {
        match self.parser.next_event() {
            None => Ok(Event::StreamEnd),
            Some(Ok((event, span))) => {
                self.line = self.lines_before + span.start.line();
                Ok(event)
            }
            Some(Err(error)) => {
                self.line = self.lines_before + error.marker().line();
                Err(explain(self.syntax_error.insert(error)))
            }
        }
    }

    /// Reads the value that begins with `event`. It is built in place, so that an error leaves the part before it.
    fn node(&mut self, event: Event<'a>, value: &mut Value) -> Result<Lines, String> {
        let (mut lines, anchor) = (Lines::at(self.line), event.anchor_id());
        if DEPTH_MAX < self.path.len() {
            return Err(self.too_deep());
        }
        match event {
            Event::Scalar(text, style, _, tag) => {
                *value = self.scalar(&text, style, tag.as_deref())?.into_value(self.dialect)?;
            }
            Event::Alias(anchor) => *value = self.alias(anchor)?,
            Event::SequenceStart(..) => {
                let mut elements = Vec::new();
                let read = self.sequence(&mut elements, &mut lines);
                *value = Value::Array(elements);
                read?;
            }
            Event::MappingStart(..) => {
                let mut entries = Map::new();
                let read = self.mapping(&mut entries, &mut lines);
                *value = Value::Object(entries);
                read?;
            }
            _ => return Err("not valid YAML: a value is missing".to_owned()),
        }
        if let Some(anchor) = anchor {
            self.budget.spend(measure(value).0)?;
            self.anchors.insert(anchor, value.clone());
        }
        Ok(lines)
    }

    fn scalar(&self, text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Result<Scalar, String> {
        match tag.map(|tag| tag.suffix_in_namespace(STANDARD_TAGS)) {
            None if style == ScalarStyle::Plain => Ok(Scalar::plain(text, self.dialect)),
            Some(Some(tag)) => Scalar::tagged(text, &tag, self.dialect),
            None | Some(None) => Ok(Scalar::Text(text.to_owned())),
        }
    }

    fn alias(&mut self, anchor: usize) -> Result<Value, String> {
        let value = self.anchors.get(&anchor).ok_or("an alias must not stand inside the value of its own anchor")?;
        let (bytes, depth) = measure(value);
        if DEPTH_MAX < self.path.len() + depth {
            return Err(self.too_deep());
        }
        self.budget.spend(bytes)?;
        Ok(value.clone())
    }

    fn sequence(&mut self, elements: &mut Vec<Value>, lines: &mut Lines) -> Result<(), String> {
        loop {
            let event = self.event()?;
            if event == Event::SequenceEnd {
                return Ok(());
            }
            let index = elements.len();
            self.path.push(Step::Index(index));
            elements.push(Value::Null);
            lines.inner.push((String::new(), self.node(event, &mut elements[index])?));
            self.path.pop();
        }
    }

    fn mapping(&mut self, entries: &mut Map<String, Value>, lines: &mut Lines) -> Result<(), String> {
        // Replacing a merged value is the purpose of merging, and no repetition.
        let mut merged = BTreeSet::new();
        loop {
            let event = self.event()?;
            if event == Event::MappingEnd {
                return Ok(());
            }
            let line = self.line;
            let Some(key) = self.key(event)? else {
                for (key, value) in self.merged()? {
                    // For kubectl, a merged value also replaces one that stands before `<<`.
                    if entries.contains_key(&key) && !merged.contains(&key) {
                        match self.dialect {
                            Dialect::Kubectl => self.note_repeated(&key, line)?,
                            Dialect::Java => continue,
                        }
                    }
                    entries.insert(key.clone(), value);
                    lines.inner.push((key.clone(), Lines::at(line)));
                    merged.insert(key);
                }
                continue;
            };
            if !merged.remove(&key) && entries.contains_key(&key) {
                self.note_repeated(&key, line)?;
            }
            self.path.push(Step::Key(key.clone()));
            let event = self.event()?;
            let inner = self.node(event, entries.entry(key.clone()).or_insert(Value::Null))?;
            lines.inner.push((key, Lines { line, ..inner }));
            self.path.pop();
        }
    }

    /// Reads a key. Returns `None` for the merge key.
    fn key(&mut self, event: Event<'a>) -> Result<Option<String>, String> {
        let (anchor, unfit) = (event.anchor_id(), "a key must be text; if this file is a template, render it first");
        let scalar = match event {
            Event::Scalar(text, ScalarStyle::Plain, ..) if text == "<<" => return Ok(None),
            Event::Scalar(text, style, _, tag) => self.scalar(&text, style, tag.as_deref())?,
            Event::Alias(anchor) => match self.alias(anchor)? {
                Value::String(text) => Scalar::Text(text),
                Value::Array(_) | Value::Object(_) => return Err(unfit.to_owned()),
                plain => Scalar::plain(&plain.to_string(), self.dialect),
            },
            _ => return Err(unfit.to_owned()),
        };
        if let Some(anchor) = anchor {
            self.anchors.insert(anchor, scalar.clone().into_value(self.dialect)?);
        }
        scalar.into_key().map(Some)
    }

    /// Reads the value of a merge key. In a list of maps, the first one takes precedence.
    fn merged(&mut self) -> Result<Map<String, Value>, String> {
        let mut value = Value::Null;
        self.path.push(Step::Key("<<".to_owned()));
        let event = self.event()?;
        self.node(event, &mut value)?;
        let sources = match value {
            Value::Array(sources) => sources,
            source => vec![source],
        };
        let mut entries = Map::new();
        for source in sources.into_iter().rev() {
            let Value::Object(source) = source else { return Err("must be a map or a list of maps".to_owned()) };
            entries.extend(source);
        }
        self.path.pop();
        Ok(entries)
    }

    fn note_repeated(&mut self, key: &str, line: usize) -> Result<(), String> {
        // Each repetition copies the whole path.
        let bytes = |step: &Step| size_of::<Step>() + if let Step::Key(key) = step { key.len() } else { 0 };
        if !self.budget.try_spend(self.path.iter().map(bytes).sum()) {
            self.path.clear();
            return Err("too many keys are repeated; remove the repetitions".to_owned());
        }
        let mut path = self.path.clone();
        path.push(Step::Key(key.to_owned()));
        self.repeated.push((Field(path), line));
        Ok(())
    }

    fn too_deep(&mut self) -> String {
        // The whole path would fill the screen.
        self.path.truncate(4);
        format!("values may be nested at most {DEPTH_MAX} levels deep")
    }
}

impl Budget {
    /// Takes bytes from the budget if it has them, and returns whether it had.
    pub(crate) fn try_spend(&mut self, bytes: usize) -> bool {
        let has_them = bytes <= self.bytes_max - self.bytes;
        self.bytes += if has_them { bytes } else { 0 };
        has_them
    }

    fn spend(&mut self, bytes: usize) -> Result<(), String> {
        match self.try_spend(bytes) {
            true => Ok(()),
            false => Err(format!("the aliases of one file may expand to at most {} MiB", self.bytes_max >> 20)),
        }
    }
}

/// Returns the approximate memory of a value, and the number of levels below it.
fn measure(value: &Value) -> (usize, usize) {
    let add = |(bytes, depth): (usize, usize), (key_bytes, inner): (usize, &Value)| {
        let (inner_bytes, inner_depth) = measure(inner);
        (bytes + key_bytes + inner_bytes, depth.max(inner_depth + 1))
    };
    let own = size_of::<Value>();
    match value {
        Value::String(text) => (own + text.len(), 0),
        Value::Array(elements) => elements.iter().map(|element| (0, element)).fold((own, 0), add),
        Value::Object(entries) => entries.iter().map(|(key, inner)| (own + key.len(), inner)).fold((MAP_BYTES, 0), add),
        _ => (own, 0),
    }
}

/// Describes a syntax error, with advice for the usual mistakes.
fn explain(error: &ScanError) -> String {
    let advice = match error.kind() {
        ErrorKind::UnknownAnchor | ErrorKind::MissingAnchorOrAliasName => {
            "; put text that starts with * or & in quotes"
        }
        ErrorKind::MappingValueNotAllowed => "; check the indentation, and put text that contains `: ` in quotes",
        ErrorKind::ExpectedBlockMappingKey | ErrorKind::ExpectedBlockSequenceEntry => "; check the indentation",
        ErrorKind::TabNotAllowed | ErrorKind::TabInBlockIndentation | ErrorKind::TabInPlainScalar => {
            "; indent with spaces"
        }
        ErrorKind::InvalidQuotedScalarIndent => "; is a quote in an earlier line not closed?",
        ErrorKind::UnknownQuotedScalarEscape => "; in double quotes, write a backslash twice",
        ErrorKind::RecursionLimitExceeded => return format!("values may be nested at most {DEPTH_MAX} levels deep"),
        _ => "",
    };
    format!("not valid YAML at column {}: {}{advice}", error.marker().col() + 1, error.kind())
}
