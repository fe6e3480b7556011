//! Streaming compression, so that the whole input never has to be in memory.

use std::io::{self, Write};

use super::{Codec, CompressError, Compression, gzip, lz4, snappy, zstd};

/// A running compression that appends to a buffer.
pub(crate) struct Encoder<'o> {
    compression: Compression,
    sink: Sink<'o>,
}

enum Sink<'o> {
    None(&'o mut Vec<u8>),
    Gzip(Box<gzip::Writer<'o>>),
    Snappy(&'o mut Vec<u8>),
    Lz4(&'o mut Vec<u8>),
    Zstd(Box<zstd::Writer<'o>>),
}

impl<'o> Encoder<'o> {
    /// Starts compressing exactly `plain_bytes` of input into `out`.
    pub(crate) fn new(compression: Compression, plain_bytes: u64, out: &'o mut Vec<u8>) -> Result<Self, CompressError> {
        let Compression { codec, level } = compression;
        let sink = match codec {
            Codec::None => Sink::None(out),
            Codec::Gzip => Sink::Gzip(Box::new(gzip::writer(level, out))),
            Codec::Snappy => {
                snappy::begin(out);
                Sink::Snappy(out)
            }
            Codec::Lz4 => {
                lz4::begin(out);
                Sink::Lz4(out)
            }
            Codec::Zstd => {
                Sink::Zstd(Box::new(zstd::writer(level, plain_bytes, out).map_err(|error| failed(codec, &error))?))
            }
        };
        Ok(Encoder { compression, sink })
    }

    /// Returns about the memory for compressing `plain_bytes`. Only that of Zstandard grows with its input.
    pub(crate) fn memory_bytes(compression: Compression, plain_bytes: u64) -> u64 {
        if compression.codec == Codec::Zstd { zstd::writer_bytes(compression.level, plain_bytes) } else { 0 }
    }

    /// Lets matches reach at least this far back, before the first write. Returns the memory that this adds.
    pub(crate) fn widen(&mut self, window_bytes: u64) -> Result<u64, CompressError> {
        let window_bytes = window_bytes.next_power_of_two();
        match &mut self.sink {
            Sink::Zstd(writer) if zstd::WINDOW_BYTES_DEFAULT < window_bytes => {
                writer.window_log(window_bytes.ilog2()).map_err(|error| failed(Codec::Zstd, &error))?;
                Ok(window_bytes - zstd::WINDOW_BYTES_DEFAULT)
            }
            _ => Ok(0),
        }
    }

    /// Compresses the next piece, and returns the length of the buffer. A codec may hold some output back until the end.
    pub(crate) fn write(&mut self, piece: &[u8]) -> Result<usize, CompressError> {
        let Compression { codec, level } = self.compression;
        let length = match &mut self.sink {
            Sink::None(out) => out.write_all(piece).map(|()| out.len()),
            Sink::Gzip(writer) => writer.write_all(piece).map(|()| writer.get_ref().len()),
            Sink::Snappy(out) => snappy::append(piece, out).map(|()| out.len()).map_err(io::Error::other),
            Sink::Lz4(out) => lz4::append(piece, level, out).map(|()| out.len()),
            Sink::Zstd(writer) => writer.write_all(piece).map(|()| writer.get_ref().len()),
        };
        length.map_err(|error| failed(codec, &error))
    }

    /// Writes any buffered output and the end of the stream.
    pub(crate) fn finish(self) -> Result<(), CompressError> {
        let finished = match self.sink {
            Sink::None(_) | Sink::Snappy(_) => Ok(()),
            Sink::Gzip(writer) => writer.finish().map(drop),
            Sink::Lz4(out) => {
                lz4::end(out);
                Ok(())
            }
            Sink::Zstd(writer) => writer.finish().map(drop),
        };
        finished.map_err(|error| failed(self.compression.codec, &error))
    }
}

fn failed(codec: Codec, error: &io::Error) -> CompressError {
    CompressError { codec, what: error.to_string() }
}
