//! Compares with Kafka's Java message classes, for all messages and versions. They encode random values, given as JSON;
//! our code must decode every field and encode identical bytes. Where a value cannot be represented in another version,
//! our code must refuse exactly when Kafka's does.
//!
//! All tests share one JVM. Without Java and Maven they fail; they never skip.

use crate::jvm::ask;
use anyhow::{Context, Result, bail, ensure};
use ottla_wire::{ApiKey, ErrorCode};
use ottla_wire_oracle::codec::{CODECS, Codec, Failure};
use ottla_wire_oracle::draw::{Fill, draw};
use ottla_wire_oracle::random::Random;
use ottla_wire_oracle::{render, schema};
use ottla_wire_schema::{Kind, Message};

#[test]
#[ignore = "needs java"]
fn kafkas_bytes_say_to_us_what_they_say_to_kafka_in_every_version() -> Result<()> {
    let mut values = 0;
    for (message, ours) in schema::kafkas_messages().into_iter().zip(schema::messages()) {
        let codec = codec_of(&message);
        for version in codec.versions() {
            for (seed, fill) in [Fill::Default, Fill::Sparse, Fill::Sparse, Fill::Dense, Fill::Dense, Fill::Dense]
                .into_iter()
                .enumerate()
            {
                let mut random = Random::new(seed as u64);
                let value = draw(&message, version, fill, &mut random);
                let json = render::json(&message, version, &value).to_string();
                let told = || format!("{} v{version}, seed {seed}: {json}", message.name);
                let bytes = ask_bytes(&message.name, version, version, &json)?
                    .map_err(anyhow::Error::msg)
                    .with_context(told)?;
                let shown = (codec.show)(&bytes, version).with_context(told)?;
                ensure!(shown == render::debug(&ours, &value), "{}\nwe read {shown}", told());
                let written = (codec.convert)(&bytes, version, version);
                ensure!(
                    written.as_ref() == Ok(&bytes),
                    "{}\nKafka wrote {bytes:02x?}\nwe wrote {written:02x?}",
                    told()
                );
                values += 1;
            }
        }
    }
    println!("{values} values of {} messages", CODECS.len());
    Ok(())
}

#[test]
#[ignore = "needs java"]
fn a_value_without_a_place_in_a_version_is_refused_exactly_where_kafka_refuses_it() -> Result<()> {
    let (mut written, mut refused) = (0, 0);
    for message in schema::kafkas_messages() {
        let codec = codec_of(&message);
        for (from, to) in codec.versions().flat_map(|from| codec.versions().map(move |to| (from, to))) {
            for seed in 0..6 {
                let fill = if seed == 5 { Fill::Dense } else { Fill::Sparse };
                let value = draw(&message, from, fill, &mut Random::new(seed));
                let json = render::json(&message, from, &value).to_string();
                let told = || format!("{} v{from} as v{to}, seed {seed}: {json}", message.name);
                let source =
                    ask_bytes(&message.name, from, from, &json)?.map_err(anyhow::Error::msg).with_context(told)?;
                let theirs = ask_bytes(&message.name, from, to, &json)?;
                match ((codec.convert)(&source, from, to), theirs) {
                    (Ok(ours), Ok(theirs)) => {
                        ensure!(ours == theirs, "{}\nKafka wrote {theirs:02x?}\nwe wrote {ours:02x?}", told());
                        written += 1;
                    }
                    (Err(Failure::Write(_)), Err(_)) => refused += 1,
                    (ours, theirs) => bail!("{}\nKafka: {theirs:02x?}\nwe: {ours:02x?}", told()),
                }
            }
        }
    }
    println!("{written} written in another version, {refused} refused");
    ensure!(refused > 100, "hardly anything was refused: the values are too poor");
    Ok(())
}

#[test]
#[ignore = "needs java"]
fn versions_and_keys_are_kafkas() -> Result<()> {
    for message in schema::messages() {
        let codec = codec_of(&message);
        let theirs = ask(&format!("versions\t{}", message.name))?.map_err(anyhow::Error::msg)?;
        // In Kafka only requests, responses and metadata records know their own key. For others the reader supplies it.
        let key = if message.kind == Kind::Request || message.kind == Kind::Response || message.kind == Kind::Metadata {
            codec.key
        } else {
            theirs.rsplit(' ').next().context("a key")?.parse()?
        };
        assert_eq!(theirs, format!("{} {} {key}", codec.version_min, codec.version_max), "{}", message.name);
    }
    Ok(())
}

#[test]
#[ignore = "needs java"]
fn apis_are_advertised_and_headed_as_kafkas() -> Result<()> {
    let theirs = ask("apis")?.map_err(anyhow::Error::msg)?;
    let theirs: Vec<String> = serde_json::from_str(&theirs)?;
    let ours: Vec<String> = ApiKey::ALL
        .iter()
        .map(|api| {
            let facts = api.facts();
            let headers: String = (facts.version_min..=facts.version_max)
                .map(|version| {
                    format!(" {}/{}", api.request_header_version(version), api.response_header_version(version))
                })
                .collect();
            format!(
                "{} {} {} {} {} {} {} {}{headers}",
                api.key(),
                facts.name,
                facts.version_min,
                facts.version_max,
                api.advertised_min(),
                api.advertised_max(),
                facts.on_broker,
                facts.on_controller,
            )
        })
        .collect();
    assert_eq!(ours, theirs);
    Ok(())
}

#[test]
#[ignore = "needs java"]
fn errors_are_kafkas() -> Result<()> {
    let theirs = ask("errors")?.map_err(anyhow::Error::msg)?;
    let theirs: Vec<String> = serde_json::from_str(&theirs)?;
    let ours: Vec<String> = ErrorCode::ALL
        .iter()
        .map(|error| {
            let facts = error.facts();
            let (retriable, refreshes) = (facts.retriable, facts.refreshes_metadata);
            format!("{}|{}|{retriable}|{refreshes}|{}", error.code(), facts.name, facts.message)
        })
        .collect();
    assert_eq!(ours, theirs);
    Ok(())
}

#[test]
#[ignore = "needs java"]
fn every_schema_has_a_codec() {
    let mut names: Vec<&str> = CODECS.iter().map(|codec| codec.name).collect();
    names.sort_unstable();
    let messages = schema::messages();
    assert_eq!(names, messages.iter().map(|message| message.name.as_str()).collect::<Vec<_>>());
}

fn codec_of(message: &Message) -> &'static Codec {
    Codec::named(&message.name).unwrap_or_else(|| panic!("no codec of {}", message.name))
}

/// Returns the bytes that Kafka writes, or its error.
fn ask_bytes(name: &str, from: i16, to: i16, json: &str) -> Result<Result<Vec<u8>, String>> {
    match ask(&format!("convert\t{name}\t{from}\t{to}\t{json}"))? {
        Ok(hex) => {
            let bytes = (0..hex.len()).step_by(2).map(|place| u8::from_str_radix(&hex[place..place + 2], 16));
            Ok(Ok(bytes.collect::<Result<_, _>>()?))
        }
        // Kafka must always accept our JSON; only encoding may fail.
        Err(why) if why.starts_with("json") || why.contains("ClassNotFound") => bail!("{name} v{from}: {why}\n{json}"),
        Err(why) => Ok(Err(why)),
    }
}
