//! The syntax tree of a `.proto` file, without comments. Names are as they were written; `index.rs` resolves them.

use indexmap::IndexMap;

/// The highest field number, which a range calls `max`.
pub(super) const NUMBER_MAX: i32 = (1 << 29) - 1;

#[derive(Debug, Clone, Default)]
pub(super) struct File {
    /// `proto2` or `proto3`. A file that does not say is proto2.
    pub syntax: Option<&'static str>,
    pub package: Option<String>,
    pub imports: Vec<String>,
    pub public_imports: Vec<String>,
    pub options: Vec<Setting>,
    pub declarations: Declarations,
    pub services: Vec<Service>,
}

/// What both a file and a message can declare.
#[derive(Debug, Clone, Default)]
pub(super) struct Declarations {
    pub messages: Vec<Message>,
    pub enums: Vec<Enum>,
    pub extends: Vec<Extend>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Message {
    pub name: String,
    /// One list for each statement.
    pub reserved: Vec<Vec<Reserved>>,
    pub options: Vec<Setting>,
    /// The fields outside of oneofs.
    pub fields: Vec<Field>,
    pub oneofs: Vec<Oneof>,
    pub extension_ranges: Vec<ExtensionRanges>,
    pub declarations: Declarations,
}

#[derive(Debug, Clone)]
pub(super) struct Field {
    pub label: Option<Label>,
    pub field_type: FieldType,
    pub name: String,
    pub number: i32,
    /// Ends with `default` and `json_name`, if the field has them.
    pub options: Vec<Setting>,
}

/// A label, with its number in a descriptor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Label {
    Optional = 1,
    Required = 2,
    Repeated = 3,
}

#[derive(Debug, Clone)]
pub(super) enum FieldType {
    Scalar(Scalar),
    Named(String),
    /// A key type and a value type, which is a scalar or a name.
    Map(Scalar, Box<FieldType>),
    /// A proto2 group. The message has the field's name.
    Group(Box<Message>),
}

pub(super) type Scalar = &'static ScalarType;

#[derive(Debug)]
pub(super) struct ScalarType {
    pub keyword: &'static str,
    /// Its number in a descriptor.
    pub code: i32,
    pub encoding: Encoding,
}

/// How a scalar is written. A field may change between the types of one encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoding {
    Varint,
    Zigzag,
    Bytes,
    Fixed32,
    Fixed64,
    Float,
    Double,
}

pub(super) static SCALARS: [ScalarType; 15] = [
    scalar("double", 1, Encoding::Double),
    scalar("float", 2, Encoding::Float),
    scalar("int64", 3, Encoding::Varint),
    scalar("uint64", 4, Encoding::Varint),
    scalar("int32", 5, Encoding::Varint),
    scalar("fixed64", 6, Encoding::Fixed64),
    scalar("fixed32", 7, Encoding::Fixed32),
    scalar("bool", 8, Encoding::Varint),
    scalar("string", 9, Encoding::Bytes),
    scalar("bytes", 12, Encoding::Bytes),
    scalar("uint32", 13, Encoding::Varint),
    scalar("sfixed32", 15, Encoding::Fixed32),
    scalar("sfixed64", 16, Encoding::Fixed64),
    scalar("sint32", 17, Encoding::Zigzag),
    scalar("sint64", 18, Encoding::Zigzag),
];

#[derive(Debug, Clone, Default)]
pub(super) struct Oneof {
    pub name: String,
    pub options: Vec<Setting>,
    pub fields: Vec<Field>,
}

#[derive(Debug, Clone)]
pub(super) enum Reserved {
    Numbers(Range),
    Name(String),
}

/// A number, or with `last` a range that includes both ends.
#[derive(Debug, Clone, Copy)]
pub(super) struct Range {
    pub first: i32,
    pub last: Option<i32>,
}

/// An `extensions` statement.
#[derive(Debug, Clone)]
pub(super) struct ExtensionRanges {
    pub ranges: Vec<Range>,
    /// Shared, because normalizing gives every range a statement of its own.
    pub options: std::sync::Arc<Vec<Setting>>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Enum {
    pub name: String,
    pub reserved: Vec<Vec<Reserved>>,
    pub options: Vec<Setting>,
    pub values: Vec<EnumValue>,
}

#[derive(Debug, Clone)]
pub(super) struct EnumValue {
    pub name: String,
    pub number: i32,
    pub options: Vec<Setting>,
}

#[derive(Debug, Clone)]
pub(super) struct Extend {
    pub target: String,
    pub fields: Vec<Field>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Service {
    pub name: String,
    pub options: Vec<Setting>,
    pub methods: Vec<Method>,
}

#[derive(Debug, Clone)]
pub(super) struct Method {
    pub name: String,
    pub request: Payload,
    pub response: Payload,
    pub options: Vec<Setting>,
}

#[derive(Debug, Clone)]
pub(super) struct Payload {
    pub is_stream: bool,
    pub type_name: String,
}

/// An option: `name = value`, or for a custom one `(name).path = value`.
#[derive(Debug, Clone)]
pub(super) struct Setting {
    pub name: String,
    pub is_custom: bool,
    /// The parts after a custom name, each with its parentheses if it has any.
    pub path: Vec<String>,
    pub value: Constant,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Constant {
    /// A string, without quotes and escapes.
    Text(String),
    /// A number, a Boolean or an enum value, as it was written.
    Word(String),
    /// A message. A key that is repeated has a list; that of an extension has its brackets.
    Map(Box<IndexMap<String, Constant>>),
    List(Vec<Constant>),
}

impl File {
    pub(super) fn is_proto3(&self) -> bool {
        self.syntax == Some("proto3")
    }
}

impl Message {
    /// Returns the fields outside and inside of oneofs, each with the index of its oneof.
    pub(super) fn all_fields(&self) -> impl Iterator<Item = (&Field, Option<usize>)> {
        let oneofs = self.oneofs.iter().enumerate();
        let members = oneofs.flat_map(|(index, oneof)| oneof.fields.iter().map(move |field| (field, Some(index))));
        self.fields.iter().map(|field| (field, None)).chain(members)
    }

    /// Returns the nested messages, those of groups last.
    pub(super) fn nested(&self) -> impl Iterator<Item = &Self> {
        self.declarations.nested().chain(self.all_fields().filter_map(|(field, _)| field.group()))
    }

    /// Returns the key and value types, if this is the message that a compiler generates for a map field.
    pub(super) fn map_entry(&self) -> Option<(Scalar, &FieldType)> {
        let is_marked = |option: &Setting| option.is("map_entry") && option.value.as_str() == Some("true");
        let part = |name: &str| self.fields.iter().find(|field| field.name == name).map(|field| &field.field_type);
        match (self.options.iter().any(is_marked).then(|| part("key"))??, part("value")?) {
            (FieldType::Scalar(key), value @ (FieldType::Scalar(_) | FieldType::Named(_))) => Some((*key, value)),
            _ => None,
        }
    }
}

impl Declarations {
    /// Returns the messages, and those of the groups in `extend` blocks.
    pub(super) fn nested(&self) -> impl Iterator<Item = &Message> {
        self.messages.iter().chain(self.extends.iter().flat_map(|extend| &extend.fields).filter_map(Field::group))
    }
}

impl Field {
    pub(super) fn group(&self) -> Option<&Message> {
        if let FieldType::Group(message) = &self.field_type { Some(message) } else { None }
    }
}

impl Label {
    pub(super) const ALL: [Self; 3] = [Self::Optional, Self::Required, Self::Repeated];

    pub(super) fn keyword(self) -> &'static str {
        match self {
            Self::Optional => "optional",
            Self::Required => "required",
            Self::Repeated => "repeated",
        }
    }
}

impl Setting {
    /// Returns a standard option.
    pub(super) fn new(name: &str, value: Constant) -> Self {
        Self { name: name.to_owned(), is_custom: false, path: Vec::new(), value }
    }

    /// Returns whether this is a certain standard option.
    pub(super) fn is(&self, name: &str) -> bool {
        !self.is_custom && self.name == name
    }

    /// Returns the value of the whole option: for `(a).b = 1`, that is `{b: 1}`.
    pub(super) fn whole_value(&self) -> Constant {
        self.path.iter().rev().fold(self.value.clone(), |value, part| {
            Constant::Map(IndexMap::from([(part.trim_matches(['(', ')']).to_owned(), value)]).into())
        })
    }
}

impl Constant {
    pub(super) fn as_str(&self) -> Option<&str> {
        if let Self::Text(text) | Self::Word(text) = self { Some(text) } else { None }
    }

    /// Returns the items of a list, or else this value alone.
    pub(super) fn into_items(self) -> Vec<Self> {
        if let Self::List(items) = self { items } else { vec![self] }
    }
}

const fn scalar(keyword: &'static str, code: i32, encoding: Encoding) -> ScalarType {
    ScalarType { keyword, code, encoding }
}
