//! The options that a descriptor keeps, and their conversion in both directions. Each table is in the order in which
//! Confluent prints its options.

use indexmap::IndexMap;

use super::wire::{Encoder, Fields};
use crate::error::Error;
use crate::protobuf::syntax::{Constant, Setting};
use Kind::{Choice, Choices, Meta, Text};

/// The number, name and kind of each option of an element.
pub(super) type Table = &'static [(u64, &'static str, Kind)];

pub(super) enum Kind {
    Text,
    /// An enum whose values are numbered by position. An empty name is a gap.
    Choice(&'static [&'static str]),
    /// The same, repeated.
    Choices(&'static [&'static str]),
    /// A `confluent.Meta`, which carries docs, tags and rules.
    Meta,
}

const FLAG: Kind = Choice(&["false", "true"]);

pub(super) const FILE: Table = &[
    (1, "java_package", Text),
    (8, "java_outer_classname", Text),
    (10, "java_multiple_files", FLAG),
    (20, "java_generate_equals_and_hash", FLAG),
    (27, "java_string_check_utf8", FLAG),
    (9, "optimize_for", Choice(&["", "SPEED", "CODE_SIZE", "LITE_RUNTIME"])),
    (11, "go_package", Text),
    (16, "cc_generic_services", FLAG),
    (17, "java_generic_services", FLAG),
    (18, "py_generic_services", FLAG),
    (23, "deprecated", FLAG),
    (31, "cc_enable_arenas", FLAG),
    (36, "objc_class_prefix", Text),
    (37, "csharp_namespace", Text),
    (39, "swift_prefix", Text),
    (40, "php_class_prefix", Text),
    (41, "php_namespace", Text),
    (44, "php_metadata_namespace", Text),
    (45, "ruby_package", Text),
    (1088, "confluent.file_meta", Meta),
];
pub(super) const MESSAGE: Table = &[
    (2, "no_standard_descriptor_accessor", FLAG),
    (3, "deprecated", FLAG),
    (7, "map_entry", FLAG),
    (1088, "confluent.message_meta", Meta),
];
pub(super) const FIELD: Table = &[
    (1, "ctype", Choice(&["STRING", "CORD", "STRING_PIECE"])),
    (2, "packed", FLAG),
    (6, "jstype", Choice(&["JS_NORMAL", "JS_STRING", "JS_NUMBER"])),
    (3, "deprecated", FLAG),
    (16, "debug_redact", FLAG),
    (17, "retention", Choice(&["RETENTION_UNKNOWN", "RETENTION_RUNTIME", "RETENTION_SOURCE"])),
    (19, "targets", Choices(TARGETS)),
    (1088, "confluent.field_meta", Meta),
];
pub(super) const ENUM: Table =
    &[(2, "allow_alias", FLAG), (3, "deprecated", FLAG), (1088, "confluent.enum_meta", Meta)];
pub(super) const ENUM_VALUE: Table =
    &[(1, "deprecated", FLAG), (3, "debug_redact", FLAG), (1088, "confluent.enum_value_meta", Meta)];
pub(super) const SERVICE: Table = &[(33, "deprecated", FLAG)];
pub(super) const METHOD: Table = &[
    (33, "deprecated", FLAG),
    (34, "idempotency_level", Choice(&["IDEMPOTENCY_UNKNOWN", "NO_SIDE_EFFECTS", "IDEMPOTENT"])),
];

const TARGETS: &[&str] = &[
    "TARGET_TYPE_UNKNOWN",
    "TARGET_TYPE_FILE",
    "TARGET_TYPE_EXTENSION_RANGE",
    "TARGET_TYPE_MESSAGE",
    "TARGET_TYPE_FIELD",
    "TARGET_TYPE_ONEOF",
    "TARGET_TYPE_ENUM",
    "TARGET_TYPE_ENUM_ENTRY",
    "TARGET_TYPE_SERVICE",
    "TARGET_TYPE_METHOD",
];

/// The fields of `confluent.Meta`, of one of its parameters, and of one of its rules, numbered from 1.
const META: &[&str] = &["doc", "params", "tags", "rules"];
const PARAMETER: &[&str] = &["key", "value"];
const RULE: &[&str] = &["name", "doc", "expr", "sql"];

/// Returns the options in a field of a descriptor.
pub(super) fn decode(element: &Fields<'_>, number: u64, table: Table) -> Result<Vec<Setting>, Error> {
    let (options, mut settings) = (element.message(number)?, Vec::new());
    for (number, name, kind) in table {
        let word = |names: &[&str], value: i32| {
            let name = names.get(usize::try_from(value).ok()?).filter(|name| !name.is_empty())?;
            Some(Constant::Word((*name).to_owned()))
        };
        let values = match kind {
            Text => Vec::from_iter(options.text(*number).map(Constant::Text)),
            Choice(names) => Vec::from_iter(options.integer(*number).and_then(|value| word(names, value))),
            Choices(names) => options.integers(*number).into_iter().filter_map(|value| word(names, value)).collect(),
            Meta => Vec::from_iter(decode_meta(&options.message(*number)?)?),
        };
        settings.extend(
            values.into_iter().map(|value| Setting { is_custom: matches!(kind, Meta), ..Setting::new(name, value) }),
        );
    }
    Ok(settings)
}

/// Adds options to an element of a descriptor, as one of its fields.
pub(super) fn encode(element: &mut Encoder, number: u64, table: Table, settings: &[Setting]) {
    let mut options = Encoder::default();
    for setting in settings {
        let found = table.iter().find(|(_, name, kind)| {
            *name == setting.name.trim_start_matches('.') && setting.is_custom == matches!(kind, Meta)
        });
        match (found, setting.value.as_str()) {
            (Some((number, _, Text)), Some(text)) => options.bytes(*number, text),
            (Some((number, _, Choice(names) | Choices(names))), Some(word)) => {
                if let Some(value) = names.iter().position(|name| *name == word) {
                    options.integer(*number, value as i32);
                }
            }
            (Some((number, _, Meta)), _) => options.bytes(*number, encode_strings(setting.whole_value(), META)),
            _ => {}
        }
    }
    if !options.0.is_empty() {
        element.bytes(number, options);
    }
}

fn decode_meta(meta: &Fields<'_>) -> Result<Option<Constant>, Error> {
    let parameters = meta.messages(2, |parameter| {
        let mut entries = [(PARAMETER[0], parameter.text(1)), (PARAMETER[1], parameter.text(2))];
        // Confluent prints the parameters of decimals backwards, to keep the texts that its converters once wrote.
        if matches!(entries[0].1.as_deref(), Some("precision" | "scale")) {
            entries.reverse();
        }
        Ok(map(entries.map(|(key, text)| (key, Some(Constant::Text(text.unwrap_or_default()))))))
    })?;
    let text = |fields: &Fields<'_>, number| fields.text(number).filter(|text| !text.is_empty()).map(Constant::Text);
    let rules =
        meta.messages(4, |rule| Ok(map(RULE.iter().zip(1..).map(|(key, number)| (*key, text(rule, number))))))?;
    let list = |items: Vec<Option<Constant>>| {
        let items: Vec<Constant> = items.into_iter().flatten().collect();
        (!items.is_empty()).then_some(Constant::List(items))
    };
    let tags = meta.texts(3).map(|tag| Some(Constant::Text(tag))).collect();
    Ok(map(META.iter().copied().zip([text(meta, 1), list(parameters), list(tags), list(rules)])))
}

/// Returns a map of the entries that have a value, unless there are none.
fn map<'k>(entries: impl IntoIterator<Item = (&'k str, Option<Constant>)>) -> Option<Constant> {
    let entries: IndexMap<_, _> =
        entries.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect();
    (!entries.is_empty()).then(|| Constant::Map(entries.into()))
}

/// Encodes a `confluent.Meta` or one of its parts, all of whose scalars are strings.
fn encode_strings(value: Constant, keys: &[&str]) -> Encoder {
    let mut encoder = Encoder::default();
    let Constant::Map(mut entries) = value else { return encoder };
    for (key, number) in keys.iter().zip(1..) {
        for item in entries.swap_remove(*key).map(Constant::into_items).unwrap_or_default() {
            match (*key, item) {
                ("params", item) => encoder.bytes(number, encode_strings(item, PARAMETER)),
                ("rules", item) => encoder.bytes(number, encode_strings(item, RULE)),
                (_, Constant::Text(text) | Constant::Word(text)) => encoder.bytes(number, text),
                _ => {}
            }
        }
    }
    encoder
}
