//! Data of each format. The bytes in the tables were written by the Python libraries of Avro and Protobuf.

mod avro;
mod json;
mod protobuf;

use ottla_formats::{Codec, Format};

use crate::{parse, rows};

fn codec(format: Format, text: &str) -> Codec {
    parse(format, text, &[]).into_codec().unwrap()
}

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

/// Checks rows of bytes, the name of their type, and their JSON, in both directions.
fn check_data(codec: &Codec, table: &str) {
    for [hex, type_name, json] in rows(table) {
        let datum = codec.decode(&bytes(hex)).unwrap();
        assert_eq!((datum.type_name, datum.value.to_json().as_str()), (Some(type_name), json));
        assert_eq!(codec.encode(json, Some(type_name)).unwrap(), bytes(hex), "{json}");
    }
}

/// Checks rows of JSON, and the beginning of its error or `fits`.
fn check_fit(codec: &Codec, type_name: Option<&str>, table: &str) {
    for [json, expected] in rows(table) {
        let found = codec.encode(json, type_name).map_or_else(|error| error.to_string(), |_| "fits".to_owned());
        assert!(found.starts_with(expected), "{json}: {found}");
    }
}

/// Checks rows of JSON, and how it is shown after it was written, or the beginning of its error.
fn check_meaning(codec: &Codec, table: &str) {
    for [json, expected] in rows(table) {
        match codec.encode(json, None) {
            Ok(written) => assert_eq!(codec.decode(&written).unwrap().value.to_json(), expected, "{json}"),
            Err(error) => assert!(error.to_string().starts_with(expected), "{json}: {error}"),
        }
    }
}

fn check_limit(format: Format, schema: &str, data: &[u8], limit: &str) {
    let error = codec(format, schema).decode(data).unwrap_err().to_string();
    assert!(error.contains(limit), "{schema}: {error:.300}");
}
