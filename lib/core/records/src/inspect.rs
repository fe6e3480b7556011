//! Lets a caller see how the keys, values and headers of a batch begin, in the one scan that validates it.
//!
//! Only the first bytes of each field are shown, so a compressed batch is still read as a stream.

/// The number of bytes shown of each field. It holds a schema's GUID and the path to a deeply nested Protobuf message.
pub const HEAD_BYTES_MAX: usize = 128;

/// Receives the records of a batch, with every field cut to [`HEAD_BYTES_MAX`]. `()` is the inspector that reads nothing.
pub trait Inspector {
    /// If false, the scan does not collect fields, and costs the same as one without an inspector.
    const READS_FIELDS: bool = true;

    /// Handles the start of a record.
    fn on_record(&mut self, key: Option<&[u8]>, value: Option<&[u8]>);

    /// Handles a header of the current record.
    fn on_header(&mut self, key: &[u8], value: Option<&[u8]>);

    /// Handles the end of a well-formed record.
    fn on_end(&mut self, index: i32);
}

impl Inspector for () {
    const READS_FIELDS: bool = false;

    fn on_record(&mut self, _: Option<&[u8]>, _: Option<&[u8]>) {}

    fn on_header(&mut self, _: &[u8], _: Option<&[u8]>) {}

    fn on_end(&mut self, _: i32) {}
}

/// Returns the part of a field that an inspector sees.
pub(crate) fn head(field: &[u8]) -> &[u8] {
    &field[..field.len().min(HEAD_BYTES_MAX)]
}
