//! Encodes the keys and values of `ottla produce` with schemas of a registry, as Confluent's serializers frame them.

use std::sync::Arc;

use anyhow::{Context, Result, anyhow, ensure};
use clap::{ArgGroup, Args};
use ottla_client::NewRecord;
use ottla_console_cluster::services::{Registry, Resolved};
use ottla_formats::{Codec, Format};
use ottla_search::{Lookup, SchemaId, Side, encode_with_schema};

/// The options that choose schemas.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("schemas").args(["value_schema", "key_schema"]).multiple(true))]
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
    /// Read Avro's own JSON encoding, as `kafka-avro-console-consumer` prints it: bytes and decimals have one character
    /// for each byte.
    #[arg(long, requires = "schemas")]
    avro_json: bool,
}

/// The encoders of the parts that have a schema.
#[derive(Default)]
pub(super) struct Encoders {
    key: Option<Encoder>,
    value: Option<Encoder>,
}

struct Encoder {
    side: Side,
    id: i32,
    format: Format,
    codec: Codec,
    message: Option<String>,
    /// People type a key that is a string without JSON's quotes. In Avro's JSON, a number in quotes would be other bytes.
    may_lack_quotes: bool,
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
        for (side, choice, message, encoder) in [
            (Side::Key, &self.key_schema, &self.key_message, &mut encoders.key),
            (Side::Value, &self.value_schema, &self.value_message, &mut encoders.value),
        ] {
            let Some(choice) = choice else { continue };
            let option = || format!("--{}-schema {choice}", side.name());
            let schema = Box::pin(find(registry, choice, topic, side)).await.with_context(option)?;
            *encoder = Some(Encoder::new(side, &schema, message.clone(), self.avro_json).with_context(option)?);
        }
        let has_avro = [&encoders.key, &encoders.value].into_iter().flatten().any(|one| one.format == Format::Avro);
        ensure!(has_avro || !self.avro_json, "--avro-json needs an Avro schema for the keys or the values");
        Ok(encoders)
    }
}

impl Encoders {
    /// Replaces the JSON in a record with its encoding. Null stays null, so that a tombstone remains one.
    pub(super) fn encode(&self, record: &mut NewRecord) -> Result<()> {
        for (encoder, bytes) in [(&self.key, &mut record.key), (&self.value, &mut record.value)] {
            if let (Some(encoder), Some(bytes)) = (encoder, bytes) {
                let misfit = || format!("the {} does not fit schema {}", encoder.side.name(), encoder.id);
                *bytes = encoder.encode(bytes).with_context(misfit)?;
                // A copy of a decoded record may have such a header, which readers would prefer to the new prefix.
                record.headers.retain(|header| encoder.side.id_header(&header.name).is_none());
            }
        }
        Ok(())
    }
}

impl Encoder {
    fn new(side: Side, schema: &Resolved, message: Option<String>, is_avro_json: bool) -> Result<Encoder> {
        ensure!(
            message.is_none() || schema.format == Format::Protobuf,
            "--{}-message needs a Protobuf schema (got {})",
            side.name(),
            schema.format.name()
        );
        let id = i32::try_from(schema.id).context("the schema's id must fit into four bytes")?;
        let codec = schema.parse().map_err(anyhow::Error::msg)?.into_codec()?;
        let codec = if is_avro_json { codec.for_avro_json() } else { codec };
        Ok(Encoder {
            side,
            id,
            format: schema.format,
            codec,
            message,
            may_lack_quotes: side == Side::Key && !is_avro_json,
        })
    }

    fn encode(&self, json: &[u8]) -> Result<Vec<u8>> {
        let text = str::from_utf8(json).ok().context("it is not UTF-8; save the file as UTF-8")?;
        let schema = (self.format.into(), &self.codec);
        let encode = |text: &str| encode_with_schema(text.trim(), self.side, schema, self.message.as_deref());
        let data = match encode(text) {
            Err(error) if self.may_lack_quotes && !text.trim_start().starts_with(['{', '[', '"']) => {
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

/// Returns the chosen schema, unless the topic's readers would take its id for another one.
async fn find(registry: &Registry, choice: &str, topic: &str, side: Side) -> Result<Arc<Resolved>> {
    let by_id = |id| Box::pin(registry.look_up(topic, Lookup { side, id: SchemaId::Number(id) }));
    if let Ok(id) = choice.parse::<i64>() {
        return Ok(by_id(id).await?);
    }
    let own_subject = side.subject(topic);
    let chosen = Box::pin(find_version(registry, choice, &own_subject)).await?;
    match by_id(chosen.id).await {
        Ok(read) => ensure!(
            read.is_same_as(&chosen),
            "its id {} belongs to the context {:?}, but readers of topic {topic} would use the schema with that id in the \
             context {:?}; register the schema under {own_subject}",
            chosen.id,
            chosen.context,
            read.context
        ),
        // Only readers that are configured for the schema's context find it, and no reader finds a wrong one.
        Err(error) if error.is_not_found() => {}
        Err(error) => return Err(error.into()),
    }
    Ok(chosen)
}

async fn find_version(registry: &Registry, choice: &str, own_subject: &str) -> Result<Arc<Resolved>> {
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
