//! The floor's decompression. It calls the reference libraries directly, so that it does not share the broker's overhead.

use anyhow::{Context, Result, bail};
use ottla_records::Codec;

/// Holds the records of the largest batch of any scenario.
const OUTPUT_BYTES: usize = 512 << 10;
/// The header of an LZ4 frame without optional fields, as Kafka's clients write it.
const LZ4_HEADER_BYTES: usize = 7;

/// A context and a buffer that serve all batches of a connection.
pub struct Decoder {
    zstd: zstd::bulk::Decompressor<'static>,
    output: Vec<u8>,
}

impl Decoder {
    pub fn new() -> Result<Decoder> {
        Ok(Decoder { zstd: zstd::bulk::Decompressor::new()?, output: vec![0; OUTPUT_BYTES] })
    }

    /// Decompresses the records of a batch without looking at them, and returns their size.
    pub fn decompress(&mut self, codec: Codec, records: &[u8]) -> Result<usize> {
        match codec {
            Codec::None => Ok(records.len()),
            Codec::Lz4 => self.lz4(records).context("an LZ4 frame is corrupt"),
            Codec::Zstd => Ok(self.zstd.decompress_to_buffer(records, &mut self.output[..])?),
            Codec::Gzip | Codec::Snappy => bail!("the floor does not support {}", codec.name()),
        }
    }

    fn lz4(&mut self, frame: &[u8]) -> Option<usize> {
        const UNCOMPRESSED: u32 = 1 << 31;
        let (mut rest, mut total) = (frame.get(LZ4_HEADER_BYTES..)?, 0);
        while let prefix @ 1.. = u32::from_le_bytes(*rest.first_chunk()?) {
            let block;
            (block, rest) = rest[4..].split_at_checked((prefix & !UNCOMPRESSED) as usize)?;
            total += match prefix & UNCOMPRESSED {
                0 => lz4::block::decompress_to_buffer(block, Some(OUTPUT_BYTES as i32), &mut self.output).ok()?,
                _ => block.len(),
            };
        }
        Some(total)
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::HEADER_BYTES;

    use super::*;
    use crate::batch;

    #[test]
    fn whole_batches_are_decompressed() {
        let [plain, lz4, zstd] = [Codec::None, Codec::Lz4, Codec::Zstd].map(|codec| {
            Decoder::new().unwrap().decompress(codec, &batch::of_events(256, codec).unwrap()[HEADER_BYTES..]).unwrap()
        });
        assert_eq!((lz4, zstd), (plain, plain));
    }
}
