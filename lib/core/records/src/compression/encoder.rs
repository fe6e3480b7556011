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
