//! Encodes the keys and values of `ottla produce` with schemas of a registry, as Confluent's serializers frame them.

use std::sync::Arc;

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use ottla_client::NewRecord;
use ottla_console_cluster::services::{Registry, Resolved};
use ottla_formats::{Codec, Format};

/// The options that choose schemas.
#[derive(Debug, Args)]
pub(super) struct SchemaOptions {
    /// Read values as JSON, and encode them with this schema: `latest` of the subject TOPIC-value, an id, SUBJECT or
    /// SUBJECT:VERSION.
    #[arg(long, alias = "schema-id", value_name = "SCHEMA")]
    value_schema: Option<String>,
    /// The same for keys, for which `latest` stands for the subject TOPIC-key.
    #[arg(long, alias = "schema-key-id", value_name = "SCHEMA")]
    key_schema: Option<String>,
    /// The Protobuf message of values, if it is not the schema's first.
    #[arg(long, aliases = ["schema-type", "value-proto-type"], value_name = "NAME", requires = "value_schema")]
    value_message: Option<String>,
    /// The Protobuf message of keys, if it is not the schema's first.
    #[arg(long, aliases = ["schema-key-type", "key-proto-type"], value_name = "NAME", requires = "key_schema")]
    key_message: Option<String>,
}

/// The encoders of the parts that have a schema.
#[derive(Default)]
pub(super) struct Encoders {
    key: Option<Encoder>,
    value: Option<Encoder>,
}

struct Encoder {
    /// Either `key` or `value`.
    part: &'static str,
    id: i32,
    codec: Codec,
    message: Option<String>,
}

impl SchemaOptions {
    pub(super) fn encodes_keys(&self) -> bool {
        self.key_schema.is_some()
    }

    pub(super) fn encodes_values(&self) -> bool {
        self.value_schema.is_some()
    }

    /// Reads the chosen schemas from the registry.
    pub(super) async fn load(&self, registry: &Registry, topic: &str) -> Result<Encoders> {
        let mut encoders = Encoders::default();
        for (part, choice, message, encoder) in [
            ("key", &self.key_schema, &self.key_message, &mut encoders.key),
            ("value", &self.value_schema, &self.value_message, &mut encoders.value),
        ] {
            let Some(choice) = choice else { continue };
            let option = || format!("--{part}-schema {choice}");
            let schema = Box::pin(find(registry, choice, &format!("{topic}-{part}"))).await.with_context(option)?;
            *encoder = Some(Encoder::new(part, &schema, message.clone()).with_context(option)?);
        }
        Ok(encoders)
    }
}

impl Encoders {
    /// Replaces the JSON in a record with its encoding. Null stays null, so that a tombstone remains one.
    pub(super) fn encode(&self, record: &mut NewRecord) -> Result<()> {
        for (encoder, bytes) in [(&self.key, &mut record.key), (&self.value, &mut record.value)] {
            if let (Some(encoder), Some(bytes)) = (encoder, bytes) {
                let misfit = || format!("the {} does not fit schema {}", encoder.part, encoder.id);
                *bytes = encoder.encode(bytes).with_context(misfit)?;
            }
        }
        Ok(())
    }
}

impl Encoder {
    fn new(part: &'static str, schema: &Resolved, message: Option<String>) -> Result<Encoder> {
        ensure!(
            message.is_none() || schema.format == Format::Protobuf,
            "--{part}-message needs a Protobuf schema (got {})",
            schema.format.name()
        );
        let id = i32::try_from(schema.id).context("the schema's id must fit into four bytes")?;
        let codec = schema.parse().map_err(anyhow::Error::msg)?.into_codec()?;
        Ok(Encoder { part, id, codec, message })
    }

    fn encode(&self, json: &[u8]) -> Result<Vec<u8>> {
        let text = str::from_utf8(json).ok().context("it is not UTF-8; save the file as UTF-8")?;
        let encode = |text: &str| self.codec.encode(text.trim(), self.message.as_deref());
        let data = match encode(text) {
            // People type a key that is a string without JSON's quotes.
            Err(error) if self.part == "key" && !text.trim_start().starts_with(['{', '[', '"']) => {
                encode(&serde_json::json!(text).to_string()).map_err(|_| error)?
            }
            encoded => encoded?,
        };
        let mut framed = vec![0_u8];
        framed.extend(self.id.to_be_bytes());
        framed.extend(data);
        Ok(framed)
    }
}

async fn find(registry: &Registry, choice: &str, own_subject: &str) -> Result<Arc<Resolved>> {
    if let Ok(id) = choice.parse::<i64>() {
        return Ok(Box::pin(registry.by_id(id)).await?);
    }
    let (subject, version) = match choice.rsplit_once(':') {
        // The second is rpk's spelling.
        None if ["latest", "topic"].contains(&choice) => (own_subject, None),
        Some((subject, "latest")) => (subject, None),
        Some((subject, version)) => version.parse::<i64>().map_or((choice, None), |number| (subject, Some(number))),
        None => (choice, None),
    };
    if version.is_none() {
        let latest = Box::pin(registry.latest(subject)).await?;
        return latest.ok_or_else(|| anyhow!("the registry has no subject {subject}; `ottla schemas` lists them"));
    }
    let found = Box::pin(registry.version(subject, version)).await?;
    Ok(Arc::new(Box::pin(registry.resolve(found)).await?))
}
