//! Random data of random schemas, in both directions against the Java libraries of Avro and Protobuf in `Reference.java`.

mod avro;
mod protobuf;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;

/// Returns a seed for each schema, for which Java draws five records. `OTTLA_FUZZ_FACTOR=100` tries more.
fn seeds() -> std::ops::Range<u64> {
    0..300 * std::env::var("OTTLA_FUZZ_FACTOR").map_or(1, |factor| factor.parse().unwrap())
}

fn ask(task: &str, questions: impl Iterator<Item = Value>) -> Vec<Value> {
    crate::ask_java("Reference", task, questions)
}

fn text<'v>(sample: &'v Value, name: &str) -> &'v str {
    sample[name].as_str().unwrap()
}

fn bytes(sample: &Value) -> Vec<u8> {
    BASE64_STANDARD.decode(text(sample, "bytes")).unwrap()
}
