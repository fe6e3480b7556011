//! Prints a syntax tree in the layout of Confluent's canonical text. Schema GUIDs are hashes of this text, so every
//! byte counts, including the indentation of blank lines.

use super::scan::ESCAPES;
use super::syntax::{
    Constant, Declarations, Enum, Extend, ExtensionRanges, Field, FieldType, File, Message, Method, NUMBER_MAX, Oneof,
    Range, Reserved, Service, Setting,
};
use crate::error::Error;
use crate::limits::{Limit, Limits};

/// What to do with `extend` blocks, extension ranges, and custom options other than Confluent's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extensions {
    Keep,
    Omit,
}

type Printed = Result<(), Error>;

pub(super) fn print(file: &File, extensions: Extensions, limits: &Limits) -> Result<String, Error> {
    let keeps_extensions = extensions == Extensions::Keep;
    let mut printer = Printer { out: String::new(), indent: 0, depth: 0, keeps_extensions, limits };
    printer.file(file)?;
    Ok(printer.out)
}

struct Printer<'l> {
    out: String,
    indent: usize,
    /// The nesting as the parser counts it. A stored text must be readable again.
    depth: usize,
    keeps_extensions: bool,
    limits: &'l Limits,
}

impl Printer<'_> {
    fn file(&mut self, file: &File) -> Printed {
        if let Some(syntax) = file.syntax {
            self.write(&format!("syntax = \"{syntax}\";\n"))?;
        }
        if let Some(package) = &file.package {
            self.write(&format!("package {package};\n"))?;
        }
        let imports = file.imports.iter().map(|path| ("", path));
        let imports = imports.chain(file.public_imports.iter().map(|path| ("public ", path)));
        self.section(0, imports, |this, (kind, path)| this.write(&format!("import {kind}{};\n", quoted(path))))?;
        self.option_section(0, &file.options)?;
        self.types(0, &file.declarations)?;
        self.section(0, self.extensions(&file.declarations.extends), Self::extend)?;
        self.section(0, &file.services, Self::service)
    }

    fn types(&mut self, indent: usize, Declarations { messages, enums, .. }: &Declarations) -> Printed {
        self.section(indent, messages, |this, message| this.message(&format!("message {}", message.name), message))?;
        if messages.is_empty() {
            self.section(indent, enums, Self::enumeration)
        } else {
            self.each(indent, enums, Self::enumeration)
        }
    }

    fn message(&mut self, head: &str, message: &Message) -> Printed {
        self.open(head)?;
        self.section(1, &message.reserved, |this, items| this.reserved(items))?;
        self.option_section(1, &message.options)?;
        self.section(1, message.fields.iter().filter(|field| field.group().is_none()), Self::field)?;
        self.section(1, &message.oneofs, Self::oneof)?;
        self.section(1, message.fields.iter().filter(|field| field.group().is_some()), Self::field)?;
        self.section(1, self.extensions(&message.extension_ranges), Self::extension_ranges)?;
        self.section(1, self.extensions(&message.declarations.extends), Self::extend)?;
        self.types(1, &message.declarations)?;
        self.close("}\n")
    }

    fn oneof(&mut self, oneof: &Oneof) -> Printed {
        self.open(&format!("oneof {}", oneof.name))?;
        self.option_section(1, &oneof.options)?;
        self.section(1, oneof.fields.iter().filter(|field| field.group().is_none()), Self::field)?;
        self.section(1, oneof.fields.iter().filter(|field| field.group().is_some()), Self::field)?;
        self.close("}\n")
    }

    fn extend(&mut self, extend: &Extend) -> Printed {
        self.open(&format!("extend {}", extend.target))?;
        self.section(1, &extend.fields, Self::field)?;
        self.close("}\n")
    }

    fn field(&mut self, field: &Field) -> Printed {
        let label = field.label.map(|label| format!("{} ", label.keyword())).unwrap_or_default();
        let head = format!("{label}{} {} = {}", type_text(&field.field_type), field.name, field.number);
        match field.group() {
            Some(message) => self.message(&head, message),
            None => self.statement(&head, &field.options),
        }
    }

    fn reserved(&mut self, items: &[Reserved]) -> Printed {
        let items = items.iter().map(|item| match item {
            Reserved::Numbers(range) => range_text(range),
            Reserved::Name(name) => quoted(name),
        });
        self.statement(&format!("reserved {}", Vec::from_iter(items).join(", ")), &[])
    }

    fn extension_ranges(&mut self, statement: &ExtensionRanges) -> Printed {
        let ranges = Vec::from_iter(statement.ranges.iter().map(range_text)).join(", ");
        self.statement(&format!("extensions {ranges}"), &statement.options)
    }

    /// Prints an enum. Unlike a message, it has no blank lines.
    fn enumeration(&mut self, enumeration: &Enum) -> Printed {
        let Enum { name, reserved, options, values } = enumeration;
        self.open(&format!("enum {name}"))?;
        if !(reserved.is_empty() && options.is_empty() && values.is_empty()) {
            self.write("\n")?;
        }
        self.each(1, reserved, |this, items| this.reserved(items))?;
        self.each(1, self.kept(options), Self::option_statement)?;
        self.each(1, values, |this, value| {
            this.statement(&format!("{} = {}", value.name, value.number), &value.options)
        })?;
        self.close("}\n")
    }

    fn service(&mut self, service: &Service) -> Printed {
        self.open(&format!("service {}", service.name))?;
        self.option_section(1, &service.options)?;
        self.section(1, &service.methods, Self::method)?;
        self.close("}\n")
    }

    fn method(&mut self, method: &Method) -> Printed {
        let [request, response] = [&method.request, &method.response]
            .map(|payload| format!("{}{}", if payload.is_stream { "stream " } else { "" }, payload.type_name));
        let head = format!("rpc {} ({request}) returns ({response})", method.name);
        if self.kept(&method.options).is_empty() {
            return self.statement(&head, &[]);
        }
        self.open(&head)?;
        self.option_section(1, &method.options)?;
        self.close("};\n")
    }

    /// Prints a statement, with its options in brackets.
    fn statement(&mut self, head: &str, options: &[Setting]) -> Printed {
        self.write(head)?;
        match self.kept(options).as_slice() {
            [] => self.write(";\n"),
            [only] => self.write(" [").and_then(|()| self.setting(only)).and_then(|()| self.write("];\n")),
            several => {
                self.write(" [")?;
                self.lines(several.iter().copied(), Self::setting)?;
                self.write("];\n")
            }
        }
    }

    fn option_section(&mut self, indent: usize, options: &[Setting]) -> Printed {
        self.section(indent, self.kept(options), Self::option_statement)
    }

    fn option_statement(&mut self, option: &Setting) -> Printed {
        self.write("option ")?;
        self.setting(option)?;
        self.write(";\n")
    }

    fn setting(&mut self, Setting { name, is_custom, path, value }: &Setting) -> Printed {
        let path: String = path.iter().flat_map(|part| [".", part.as_str()]).collect();
        self.write(&if *is_custom { format!("({name}){path} = ") } else { format!("{name} = ") })?;
        match value {
            Constant::List(items) if items.len() == 1 => {
                self.enter("[")?;
                self.constant(&items[0])?;
                self.close("]")
            }
            _ => self.constant(value),
        }
    }

    fn constant(&mut self, constant: &Constant) -> Printed {
        match constant {
            Constant::Text(text) => self.write(&quoted(text)),
            Constant::Word(word) => self.write(word),
            Constant::Map(entries) => {
                self.enter("{")?;
                self.lines(entries.iter(), |this, (key, value)| {
                    this.write(&format!("{key}: "))?;
                    this.constant(value)
                })?;
                self.close("}")
            }
            Constant::List(items) => {
                self.enter("[")?;
                self.lines(items.iter(), Self::constant)?;
                self.close("]")
            }
        }
    }

    /// Ends the line, and prints each item on a further line, separated by commas.
    fn lines<T>(&mut self, items: impl ExactSizeIterator<Item = T>, print: fn(&mut Self, T) -> Printed) -> Printed {
        let count = items.len();
        self.write("\n")?;
        self.each(1, items.enumerate(), |this, (index, item)| {
            print(this, item)?;
            this.write(if index + 1 < count { ",\n" } else { "\n" })
        })
    }

    /// Prints items after a line break, which ends the line of an opening brace or else makes a blank line.
    fn section<T>(
        &mut self,
        indent: usize,
        items: impl IntoIterator<Item = T>,
        print: fn(&mut Self, T) -> Printed,
    ) -> Printed {
        let mut items = items.into_iter().peekable();
        if items.peek().is_some() {
            self.write("\n")?;
        }
        self.each(indent, items, print)
    }

    fn each<T>(
        &mut self,
        indent: usize,
        items: impl IntoIterator<Item = T>,
        print: impl Fn(&mut Self, T) -> Printed,
    ) -> Printed {
        self.indent += indent;
        for item in items {
            print(self, item)?;
        }
        self.indent -= indent;
        Ok(())
    }

    fn open(&mut self, head: &str) -> Printed {
        self.write(head)?;
        self.enter(" {")
    }

    fn enter(&mut self, bracket: &str) -> Printed {
        self.depth += 1;
        Limit::Depth.check(self.depth, self.limits.depth_max)?;
        self.write(bracket)
    }

    fn close(&mut self, bracket: &str) -> Printed {
        self.depth -= 1;
        self.write(bracket)
    }

    /// Appends a text that has no line break except at its end.
    fn write(&mut self, text: &str) -> Printed {
        if self.out.ends_with('\n') {
            self.out.push_str(&"  ".repeat(self.indent));
        }
        self.out.push_str(text);
        Limit::TotalBytes.check(self.out.len(), self.limits.total_bytes_max)
    }

    fn kept<'o>(&self, options: &'o [Setting]) -> Vec<&'o Setting> {
        let is_kept =
            |option: &&Setting| self.keeps_extensions || !option.is_custom || option.name.starts_with("confluent.");
        options.iter().filter(is_kept).collect()
    }

    fn extensions<'e, T>(&self, extensions: &'e [T]) -> &'e [T] {
        if self.keeps_extensions { extensions } else { &[] }
    }
}

fn type_text(field_type: &FieldType) -> String {
    match field_type {
        FieldType::Scalar(scalar) => scalar.keyword.to_owned(),
        FieldType::Named(name) => name.clone(),
        FieldType::Map(key, value) => format!("map<{}, {}>", key.keyword, type_text(value)),
        FieldType::Group(_) => "group".to_owned(),
    }
}

fn range_text(Range { first, last }: &Range) -> String {
    match last {
        None => first.to_string(),
        Some(NUMBER_MAX..) => format!("{first} to max"),
        Some(last) => format!("{first} to {last}"),
    }
}

fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match ESCAPES.iter().find(|(_, escaped)| *escaped == character) {
            Some((letter, _)) => quoted.extend(['\\', *letter]),
            None => quoted.push(character),
        }
    }
    quoted + "\""
}
