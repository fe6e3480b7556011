//! Protobuf schemas: one `.proto` file with the files that it imports.
//!
//! Confluent stores a file as its syntax tree printed again, with type names and options spelled as they were written.
//! A compiler's descriptor has lost that spelling, so the tree is the model here, and a descriptor is only converted to
//! and from it.

mod syntax;

mod parse;
mod scan;

mod index;
mod validate;

mod descriptor;
mod normalize;
mod print;

mod compare;
mod data;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use crate::error::{Error, excerpt};
use crate::limits::{Budget, Limit, Limits};
use crate::reason::Reason;
use crate::schema::{Dependency, Validation};
pub(crate) use data::Types;
pub(crate) use descriptor::{read_varint, write_varint};
use index::Index;
use print::Extensions;
use syntax::{File, Message};

/// The types that need no reference, one file for each package. As in Confluent, they need no import either.
static BUILT_IN: LazyLock<[File; 4]> = LazyLock::new(|| {
    [
        include_str!("protobuf/built_in/google.protobuf.proto"),
        include_str!("protobuf/built_in/google.type.proto"),
        include_str!("protobuf/built_in/confluent.proto"),
        include_str!("protobuf/built_in/confluent.type.proto"),
    ]
    .map(|text| parse::parse(text, &Limits::default()).expect("the built-in files are valid"))
});

/// The import paths of the built-in types begin with these.
const BUILT_IN_FOLDERS: [&str; 3] = ["google/protobuf/", "google/type/", "confluent/"];

/// A Protobuf file with its dependencies.
#[derive(Debug)]
pub(crate) struct Schema {
    file: File,
    /// The referenced files, each with its import path.
    dependencies: Vec<(String, File)>,
}

impl Schema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency<'_>],
        validation: Validation,
        limits: &Limits,
    ) -> Result<Self, Error> {
        let parse_dependency = |Dependency { name, text }: &Dependency<'_>| {
            let file =
                parse_file(text, limits).map_err(|error| error.within(format!("reference {}", excerpt(name))))?;
            Ok(((*name).to_owned(), file))
        };
        let dependencies = dependencies.iter().map(parse_dependency).collect::<Result<_, Error>>()?;
        let schema = Self { file: parse_file(text, limits)?, dependencies };
        if validation == Validation::New {
            let mut budget = Budget::new(limits);
            validate::validate(&schema.file, &schema.index(&mut budget)?, &mut budget)?;
        }
        Ok(schema)
    }

    pub(crate) fn canonical(&self, limits: &Limits) -> Result<String, Error> {
        print::print(&self.file, Extensions::Keep, limits)
    }

    pub(crate) fn normalized(&self, limits: &Limits) -> Result<String, Error> {
        let mut budget = Budget::new(limits);
        let file = normalize::normalize(&self.file, &self.index(&mut budget)?, &mut budget)?;
        print::print(&file, Extensions::Keep, limits)
    }

    pub(crate) fn without_extensions(&self, limits: &Limits) -> Result<String, Error> {
        print::print(&self.file, Extensions::Omit, limits)
    }

    pub(crate) fn serialized(&self, limits: &Limits) -> Result<String, Error> {
        let mut budget = Budget::new(limits);
        // A client cannot load a descriptor with an import that it cannot fetch.
        let referenced: BTreeSet<&str> = self.dependencies.iter().map(|(path, _)| path.as_str()).collect();
        let is_available =
            |path: &str| referenced.contains(path) || BUILT_IN_FOLDERS.iter().any(|folder| path.starts_with(folder));
        let text = descriptor::encode(&self.file, is_available, &self.index(&mut budget)?, &mut budget)?;
        Limit::TotalBytes.check(text.len(), limits.total_bytes_max)?;
        Ok(text)
    }

    pub(crate) fn field_names(&self) -> Vec<String> {
        let fields = self.file.declarations.messages.iter().flat_map(Message::all_fields);
        fields.map(|(field, _)| field.name.clone()).collect()
    }

    pub(crate) fn reads(&self, writer: &Self, budget: &mut Budget) -> Result<Vec<Reason>, Error> {
        let (reader_index, writer_index) = (self.index(budget)?, writer.index(budget)?);
        compare::reads((&self.file, &reader_index), (&writer.file, &writer_index), budget)
    }

    fn index(&self, budget: &mut Budget) -> Result<Index<'_>, Error> {
        Index::new(BUILT_IN.iter().chain(self.dependencies.iter().map(|(_, file)| file)), &self.file, budget)
    }
}

/// Parses a file from its text, or from a descriptor in base64.
fn parse_file(text: &str, limits: &Limits) -> Result<File, Error> {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
    match parse::parse(text, limits) {
        Err(_) if text.trim().bytes().all(is_base64) => {
            // A descriptor can hold any bytes as a name. Only what the parser accepts as text may be stored.
            let printed =
                descriptor::decode(text.trim(), limits).and_then(|file| print::print(&file, Extensions::Keep, limits));
            printed
                .and_then(|text| parse::parse(&text, limits))
                .map_err(|error| error.within("neither a .proto file nor a valid descriptor in base64"))
        }
        parsed => parsed,
    }
}
