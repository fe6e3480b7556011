//! A schema in a file, as the body of a request to the registry.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use ottla_console_cluster::services::Reference;
use serde_json::{Value, json};

use crate::services::read_input;

#[derive(Debug, Args)]
pub(super) struct Draft {
    /// The subject: usually TOPIC-value or TOPIC-key.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(super) subject: String,
    /// The file with the schema; `-` for standard input.
    #[arg(long, short = 'f', alias = "file", value_name = "FILE")]
    schema: PathBuf,
    /// Its format [default: by the file's extension or contents].
    #[arg(long = "type", value_name = "TYPE", ignore_case = true, value_parser = ["avro", "protobuf", "json"])]
    schema_type: Option<String>,
    /// The schemas that it imports, separated by commas.
    #[arg(long, alias = "reference", value_name = "NAME:SUBJECT:VERSION", value_delimiter = ',')]
    #[arg(value_parser = reference)]
    references: Vec<Reference>,
}

impl Draft {
    /// Reads the file, and returns the body.
    pub(super) fn body(&self) -> Result<Value> {
        let text = read_input(&self.schema)?;
        let unknown =
            || format!("cannot tell the format of {}; give --type avro, protobuf or json", self.schema.display());
        let format = self.schema_type.as_deref().or_else(|| format_of(&self.schema, &text)).with_context(unknown)?;
        let mut body = json!({"schema": text, "schemaType": format.to_uppercase()});
        if !self.references.is_empty() {
            body["references"] = json!(self.references);
        }
        Ok(body)
    }
}

/// Recognizes a format. People save Avro schemas as `.json` too, and `{"type": "string"}` is valid in both formats.
fn format_of(file: &Path, text: &str) -> Option<&'static str> {
    let extension = file.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    let document: Value = serde_json::from_str(text).unwrap_or_default();
    match (extension.as_str(), document["type"].as_str()) {
        ("proto", _) => Some("protobuf"),
        ("avsc" | "avro", _) | (_, Some("record" | "enum" | "fixed")) => Some("avro"),
        (_, Some("object")) => Some("json"),
        _ => document.get("$schema").map(|_| "json"),
    }
}

/// Parses a reference as rpk writes it. The name may be a URL, and the subject may begin with a context such as `:.shop:`.
fn reference(text: &str) -> Result<Reference> {
    let parse = || {
        let (rest, version) = text.trim().rsplit_once(':')?;
        let place = rest.find("::.").or_else(|| rest.rfind(':'))?;
        let version = version.parse().ok()?;
        Some(Reference { name: rest[..place].to_owned(), subject: rest[place + 1..].to_owned(), version })
    };
    parse().context("expected NAME:SUBJECT:VERSION, such as money.proto:money:1")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_format_is_recognized_only_where_it_is_certain() {
        for (file, text, format) in [
            ("a.PROTO", "", Some("protobuf")),
            ("a.avsc", "\"string\"", Some("avro")),
            ("a.json", r#"{"type": "record"}"#, Some("avro")),
            ("-", r#"{"$schema": "x"}"#, Some("json")),
            ("a.json", r#"{"type": "string"}"#, None),
        ] {
            assert_eq!(format_of(Path::new(file), text), format, "{file}: {text}");
        }
    }

    #[test]
    fn the_name_and_the_subject_of_a_reference_may_have_colons() {
        let parts = |text| reference(text).map(|one| format!("{} {} {}", one.name, one.subject, one.version));
        assert_eq!(parts("urn:money:money:2").unwrap(), "urn:money money 2");
        assert_eq!(parts("a.proto::.shop:money:1").unwrap(), "a.proto :.shop:money 1");
        assert!(parts("money:1").is_err());
    }
}
