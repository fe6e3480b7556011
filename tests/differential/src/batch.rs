//! Record batches for `batch(…)` in cases, honest and damaged. README.md lists the arguments.

use anyhow::{Context, Result, bail};
use ottla_records::{Attributes, BatchBuilder, BatchHeader, BatchOptions, Codec, Compression, HEADER_BYTES, Header};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::notation::{Fields, Term, named};
use crate::request::Scope;

/// Where the format's version is in a batch. The checksum follows it.
const MAGIC_AT: usize = 16;

/// Builds a batch.
///
/// # Errors
/// When an argument is unknown or has a value of the wrong type.
pub fn build(arguments: &Fields, scope: &Scope) -> Result<Vec<u8>> {
    let mut batch = honest(arguments, scope)?;
    for (name, term) in arguments {
        let number = || scope.number(term);
        match name.as_str() {
            "count" | "codec" | "time" | "step" | "size" | "key" => {}
            "magic" => batch[MAGIC_AT] = number()? as u8,
            "crc" => batch[MAGIC_AT + 1..MAGIC_AT + 5].copy_from_slice(&(number()? as u32).to_be_bytes()),
            "cut" => batch.truncate(batch.len() - number()? as usize),
            "garble" => {
                let byte = number()? as u8;
                batch[HEADER_BYTES..].fill(byte);
                change_header(&mut batch, |_| Ok(()))?;
            }
            name => change_header(&mut batch, |header| set(header, name, number()?))?,
        }
    }
    Ok(batch)
}

/// Changes the header of the first batch and corrects its checksum.
///
/// # Errors
/// When there is no batch, or `change` fails.
pub fn change_header(batch: &mut [u8], change: impl FnOnce(&mut BatchHeader) -> Result<()>) -> Result<()> {
    let mut header = BatchHeader::parse(batch)?;
    change(&mut header)?;
    header.seal(&batch[HEADER_BYTES..]);
    batch[..HEADER_BYTES].copy_from_slice(&header.to_bytes());
    Ok(())
}

fn honest(arguments: &Fields, scope: &Scope) -> Result<Vec<u8>> {
    let number = |name, default| named(arguments, name).map_or(Ok(default), |term| scope.number(term));
    let is = |name, word: &str| matches!(named(arguments, name), Some(Term::Word(own)) if own == word);
    let codec = match named(arguments, "codec") {
        Some(_) => {
            (0..5).filter_map(Codec::from_id).find(|codec| is("codec", codec.name())).context("unknown codec")?
        }
        None => Codec::None,
    };
    let mut builder = BatchBuilder::new(BatchOptions { compression: Compression::new(codec), ..Default::default() });
    let value = vec![b'v'; number("size", 5)? as usize];
    for index in 0..number("count", 1)? {
        let key = format!("key-{index}");
        let key = (!is("key", "null")).then_some(key.as_bytes());
        let time = Timestamp(number("time", 1000)? + index * number("step", 10)?);
        builder.push(time, key, Some(&value), &[Header { key: b"header", value: None }]);
    }
    Ok(builder.finish()?)
}

fn set(header: &mut BatchHeader, name: &str, number: i64) -> Result<()> {
    match name {
        "producer" => header.producer_id = ProducerId(number),
        "epoch" => header.producer_epoch = ProducerEpoch(number as i16),
        "sequence" => header.base_sequence = Sequence(number as i32),
        "attributes" => header.attributes = Attributes(header.attributes.0 | number as i16),
        "offset" => header.base_offset = Offset(number),
        "claimed_count" => header.records_count = number as i32,
        "claimed_delta" => header.last_offset_delta = number as i32,
        "claimed_time" => header.max_timestamp = Timestamp(number),
        "claimed_length" => header.batch_length = number as i32,
        _ => bail!("a batch has no argument {name}"),
    }
    Ok(())
}
