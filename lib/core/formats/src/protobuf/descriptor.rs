//! Converts between a syntax tree and a `FileDescriptorProto` in base64, which the Python and .NET clients send and
//! ask for. The field numbers in these files are those of `google/protobuf/descriptor.proto`.
//!
//! As in Confluent, only standard options and those of `confluent/meta.proto` are converted.

mod wire;

mod options;

mod read;
mod write;

pub(super) use read::decode;
pub(crate) use wire::{read_varint, write_varint};
pub(super) use write::encode;
