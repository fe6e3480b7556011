//! The Avro serializer of schema_registry_converter. README.md describes the requests.

use std::error::Error;

use schema_registry_converter::blocking::avro::{AvroDecoder, AvroEncoder};
use schema_registry_converter::blocking::schema_registry::SrSettings;
use schema_registry_converter::schema_registry_common::{SchemaType, SubjectNameStrategy, SuppliedSchema};
use serde_json::{Value, json};

fn main() -> Result<(), Box<dyn Error>> {
    let settings = SrSettings::new(std::env::args().nth(1).ok_or("the registry's URL is missing")?);
    for line in std::io::stdin().lines() {
        let response = respond(&settings, &serde_json::from_str(&line?)?);
        println!("{}", response.unwrap_or_else(|error| json!({ "error": error.to_string() })));
    }
    Ok(())
}

fn respond(settings: &SrSettings, request: &Value) -> Result<Value, Box<dyn Error>> {
    if let Some(bytes) = request.get("bytes") {
        let bytes: Vec<u8> = serde_json::from_value(bytes.clone())?;
        let decoded = AvroDecoder::new(settings.clone()).decode(Some(&bytes))?;
        return Ok(json!({ "value": Value::try_from(decoded.value)? }));
    }
    let text = |field: &str| request[field].as_str().map(str::to_owned).ok_or(format!("{field} is missing"));
    let schema = SuppliedSchema::new(None, SchemaType::Avro, text("schema")?);
    let strategy = SubjectNameStrategy::TopicNameStrategyWithSchema(text("topic")?, false, schema);
    let fields = request["value"].as_object().ok_or("value is missing")?;
    let fields = fields.iter().map(|(name, value)| (name.as_str(), value.as_str().unwrap_or_default().into()));
    Ok(json!({ "bytes": AvroEncoder::new(settings.clone()).encode(fields.collect(), &strategy)? }))
}
