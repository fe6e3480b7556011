//! Decides whether one Protobuf file reads the data of another, by Confluent's rules.
//!
//! Every message of the writer's file is compared with the one of the same name, and so is every imported message that
//! their fields lead to. Fields are matched by number. The pairs wait in a queue, so nothing here recurses.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::index::{Definition, Id, Index, Resolved};
use super::syntax::{Encoding, Field, File, Label, Message};
use crate::error::{Error, excerpt};
use crate::limits::Budget;
use crate::reason::{REASONS_MAX, Reason};

/// A rule: Confluent's name for it, and what the reader has done at the path.
#[derive(Clone, Copy)]
struct Rule(&'static str, &'static str);

const PACKAGE: Rule = Rule("PACKAGE_CHANGED", "has another package");
const MESSAGE: Rule = Rule("MESSAGE_REMOVED", "lacks a message");
const KIND: Rule = Rule("FIELD_KIND_CHANGED", "has another kind of type (scalar, message or map) for a field");
const SCALAR: Rule = Rule("FIELD_SCALAR_KIND_CHANGED", "has a scalar type with another encoding for a field");
const NAMED_TYPE: Rule = Rule("FIELD_NAMED_TYPE_CHANGED", "has another or an incompatible message type for a field");
const LABEL: Rule = Rule("FIELD_NUMERIC_LABEL_CHANGED", "has another label for a numeric field");
const REQUIRED_ADDED: Rule = Rule("REQUIRED_FIELD_ADDED", "has an additional required field");
const REQUIRED_REMOVED: Rule = Rule("REQUIRED_FIELD_REMOVED", "lacks a required field");
const ONEOF_FIELD: Rule = Rule("ONEOF_FIELD_REMOVED", "lacks a field of a oneof");
const MOVED_SEVERAL: Rule = Rule("MULTIPLE_FIELDS_MOVED_TO_ONEOF", "has several independent fields in one oneof");
const MOVED_ONE: Rule = Rule("FIELD_MOVED_TO_EXISTING_ONEOF", "has an independent field in an existing oneof");

/// The cost of remembering a pair of messages.
const PAIR_STEPS: usize = 8;

/// A message of the reader and one of the writer.
type Pair = (Id, Id);

/// The fields of a message by number, each with the index of its oneof.
type Fields<'f> = BTreeMap<i32, (&'f Field, Option<usize>)>;

/// A place in the writer's schema: a message, and perhaps a oneof and a field number.
#[derive(Clone, Copy)]
struct Place<'f> {
    message: Id,
    oneof: Option<&'f str>,
    number: Option<i32>,
}

pub(super) fn reads<'f>(
    (reader_file, reader): (&File, &'f Index<'f>),
    (writer_file, writer): (&File, &'f Index<'f>),
    budget: &'f mut Budget,
) -> Result<Vec<Reason>, Error> {
    let (seen, queue, reasons) = (BTreeSet::new(), VecDeque::new(), Vec::new());
    let mut comparison = Comparison { reader, writer, seen, queue, reasons, budget };
    if reader_file.package != writer_file.package {
        comparison.report(PACKAGE, Place::of(writer.package));
    }
    comparison.nested(
        (reader.package, writer.package),
        &reader_file.declarations.messages,
        &writer_file.declarations.messages,
        None,
    )?;
    let mut blamed = BTreeSet::new();
    while let Some((pair, origin)) = comparison.queue.pop_front().filter(|_| comparison.reasons.len() < REASONS_MAX) {
        let count = comparison.reasons.len();
        comparison.messages(pair, origin)?;
        // The path of an imported message is not in the user's file, so name the field that leads there too.
        if let Some(origin) =
            origin.filter(|at| count < comparison.reasons.len() && blamed.insert((at.message, at.number)))
        {
            comparison.report(NAMED_TYPE, origin);
        }
    }
    Ok(comparison.reasons)
}

struct Comparison<'f> {
    reader: &'f Index<'f>,
    writer: &'f Index<'f>,
    seen: BTreeSet<Pair>,
    /// The pairs to compare. An imported one has the field of the schema's own file that leads to it.
    queue: VecDeque<(Pair, Option<Place<'f>>)>,
    reasons: Vec<Reason>,
    budget: &'f mut Budget,
}

impl<'f> Comparison<'f> {
    /// Queues the messages that are declared in two scopes.
    fn nested(
        &mut self,
        scopes: Pair,
        reader: &[Message],
        writer: &[Message],
        origin: Option<Place<'f>>,
    ) -> Result<(), Error> {
        reader.iter().chain(writer).try_for_each(|message| self.budget.spend_on(&message.name))?;
        let kept: BTreeSet<&str> = reader.iter().map(|message| message.name.as_str()).collect();
        for Message { name, .. } in writer {
            let written = self.writer.declared(scopes.1, name);
            if kept.contains(name.as_str()) {
                self.enqueue((self.reader.declared(scopes.0, name), written), origin)?;
            } else if !matches!(self.writer.definition(written), Definition::Message(_, Some(_))) {
                self.report(MESSAGE, Place::of(written));
            }
        }
        Ok(())
    }

    fn messages(&mut self, pair: Pair, origin: Option<Place<'f>>) -> Result<(), Error> {
        let (Definition::Message(reader, _), Definition::Message(writer, _)) =
            (self.reader.definition(pair.0), self.writer.definition(pair.1))
        else {
            return Ok(());
        };
        let (read, written) = (self.by_number(reader)?, self.by_number(writer)?);
        self.exclusions(pair.1, reader, &written);
        // Removing a whole oneof is allowed: its name and all of its fields.
        let names: BTreeSet<&str> = reader.oneofs.iter().map(|oneof| oneof.name.as_str()).collect();
        let remains = Vec::from_iter(writer.oneofs.iter().map(|oneof| {
            names.contains(oneof.name.as_str()) || oneof.fields.iter().any(|field| read.contains_key(&field.number))
        }));
        for number in read.keys().chain(written.keys()).collect::<BTreeSet<_>>() {
            let at = |message: &'f Message, oneof: Option<usize>| Place {
                message: pair.1,
                oneof: oneof.map(|index| message.oneofs[index].name.as_str()),
                number: Some(*number),
            };
            match (read.get(number).copied(), written.get(number).copied()) {
                (Some((new, oneof)), Some((old, _))) => self.fields(pair, (new, old), at(reader, oneof), origin)?,
                (None, Some((_, Some(oneof)))) if remains[oneof] => self.report(ONEOF_FIELD, at(writer, Some(oneof))),
                (None, Some((old, None))) if is_required(old) => self.report(REQUIRED_REMOVED, at(writer, None)),
                (Some((new, None)), None) if is_required(new) => self.report(REQUIRED_ADDED, at(reader, None)),
                _ => {}
            }
        }
        self.nested(pair, &reader.declarations.messages, &writer.declarations.messages, origin)
    }

    /// Reports the reader's oneofs with fields that the writer may set together. The reader would keep only one.
    fn exclusions(&mut self, message: Id, reader: &Message, written: &Fields<'_>) {
        for oneof in &reader.oneofs {
            let homes = || oneof.fields.iter().filter_map(|field| written.get(&field.number)).map(|(_, home)| *home);
            let independent_count = homes().filter(Option::is_none).count();
            if 1 < independent_count + homes().flatten().collect::<BTreeSet<_>>().len() {
                let rule = if 1 < independent_count { MOVED_SEVERAL } else { MOVED_ONE };
                self.report(rule, Place { message, oneof: Some(&oneof.name), number: None });
            }
        }
    }

    fn fields(
        &mut self,
        scopes: Pair,
        (reader, writer): (&'f Field, &'f Field),
        place: Place<'f>,
        origin: Option<Place<'f>>,
    ) -> Result<(), Error> {
        let mut read = self.reader.resolve_maps(scopes.0, &reader.field_type, self.budget)?;
        let mut written = self.writer.resolve_maps(scopes.1, &writer.field_type, self.budget)?;
        let mut labels = reader.label.zip(writer.label);
        (read, written) = match (read, written) {
            (Resolved::Map(read_key, read), Resolved::Map(written_key, written)) => {
                if read_key.encoding != written_key.encoding {
                    self.report(SCALAR, place);
                }
                labels = None;
                (*read, *written)
            }
            others => others,
        };
        let broken = match (&read, &written) {
            (Resolved::Message(read), Resolved::Message(written))
            | (Resolved::Group(read), Resolved::Group(written)) => {
                let names = [self.reader.local_name(*read), self.writer.local_name(*written)];
                names.iter().flatten().try_for_each(|part| self.budget.spend_on(part))?;
                if names[0] == names[1] {
                    let is_own = self.reader.is_own(*read) && self.writer.is_own(*written);
                    self.enqueue((*read, *written), origin.or(Some(place)).filter(|_| !is_own))?;
                }
                (names[0] != names[1]).then_some(NAMED_TYPE)
            }
            (Resolved::Unknown(read), Resolved::Unknown(written)) => (read != written).then_some(NAMED_TYPE),
            (Resolved::Unknown(_), Resolved::Message(_)) | (Resolved::Message(_), Resolved::Unknown(_)) => {
                Some(NAMED_TYPE)
            }
            _ => match encoding(&read).zip(encoding(&written)) {
                None => Some(KIND),
                Some((read, written)) if read != written => Some(SCALAR),
                Some((Encoding::Bytes, _)) => None,
                Some(_) => labels.is_some_and(|(read, written)| read != written).then_some(LABEL),
            },
        };
        if let Some(rule) = broken {
            self.report(rule, place);
        }
        Ok(())
    }

    fn by_number(&mut self, message: &'f Message) -> Result<Fields<'f>, Error> {
        message.oneofs.iter().try_for_each(|oneof| self.budget.spend_on(&oneof.name))?;
        self.budget.spend(2 * message.all_fields().count())?;
        Ok(message.all_fields().map(|(field, oneof)| (field.number, (field, oneof))).collect())
    }

    fn enqueue(&mut self, pair: Pair, origin: Option<Place<'f>>) -> Result<(), Error> {
        if self.seen.insert(pair) {
            self.budget.spend(PAIR_STEPS)?;
            self.queue.push_back((pair, origin));
        }
        Ok(())
    }

    fn report(&mut self, Rule(rule, difference): Rule, place: Place<'_>) {
        if REASONS_MAX <= self.reasons.len() {
            return;
        }
        let names = self.writer.local_name(place.message).into_iter().chain(place.oneof).map(excerpt);
        let path =
            format!("#/{}", Vec::from_iter(names.chain(place.number.map(|number| number.to_string()))).join("/"));
        let description =
            format!("Compared with the {{writer}} schema, the {{reader}} schema {difference} at path '{path}'");
        self.reasons.push(Reason { rule, path, description, detail: String::new() });
    }
}

impl Place<'_> {
    fn of(message: Id) -> Self {
        Self { message, oneof: None, number: None }
    }
}

fn is_required(field: &Field) -> bool {
    field.label == Some(Label::Required)
}

fn encoding(resolved: &Resolved<'_>) -> Option<Encoding> {
    match resolved {
        Resolved::Scalar(scalar) => Some(scalar.encoding),
        Resolved::Enum(_) => Some(Encoding::Varint),
        _ => None,
    }
}
