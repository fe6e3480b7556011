//! Scans records that arrive in pieces, without keeping their keys and values.
//!
//! For each record it yields what validation needs: the deltas, and whether there is a key. A record within one piece
//! is parsed by `record`. A record that spans pieces is skipped field by field, so even a huge one needs no memory. A
//! property test below checks that both paths accept the same records. Runs of ordinary records take the shortcut
//! in `fast`.

mod fast;

use crate::batch::{BatchError, BatchHeader};
use crate::compression::{DecompressError, Pieces};
use crate::inspect::{HEAD_BYTES_MAX, Inspector, head};
use crate::record::{RecordError, read_fields};
use crate::varint::{VARINT_BYTES_MAX, VARLONG_BYTES_MAX, read_varint};

/// A source of pieces.
pub(crate) trait Source {
    /// Returns the current piece.
    fn piece(&self) -> &[u8];
    /// Advances to the next piece. Returns `false` at the end.
    fn advance(&mut self) -> Result<bool, DecompressError>;
}

/// Uncompressed bytes, as a single piece.
pub(crate) struct Plain<'a> {
    pub(crate) bytes: &'a [u8],
}

impl Source for Plain<'_> {
    #[inline]
    fn piece(&self) -> &[u8] {
        self.bytes
    }

    fn advance(&mut self) -> Result<bool, DecompressError> {
        self.bytes = &[];
        Ok(false)
    }
}

impl Source for Pieces<'_> {
    #[inline]
    fn piece(&self) -> &[u8] {
        Pieces::piece(self)
    }

    fn advance(&mut self) -> Result<bool, DecompressError> {
        Pieces::advance(self)
    }
}

/// A record without its key, value and headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RecordShape {
    pub(crate) timestamp_delta: i64,
    pub(crate) offset_delta: i32,
    pub(crate) has_key: bool,
}

/// A receiver of the records of a scan.
pub(crate) trait Visitor {
    /// Receives the record at `index`.
    fn visit(&mut self, index: i32, shape: RecordShape);

    /// Receives a record on the fast path. Returns `false`, without any effect, to receive it in `visit` instead.
    #[inline]
    fn try_visit(&mut self, index: i32, shape: RecordShape) -> bool {
        self.visit(index, shape);
        true
    }
}

impl<F: FnMut(i32, RecordShape)> Visitor for F {
    #[inline]
    fn visit(&mut self, index: i32, shape: RecordShape) {
        self(index, shape);
    }
}

/// A running scan.
pub(crate) struct Walk<S> {
    source: S,
    at: usize,
    size_max: i32,
}

impl<S: Source> Walk<S> {
    /// Starts a scan over records of at most `size_max` bytes each.
    pub(crate) fn new(source: S, size_max: i32) -> Walk<S> {
        Walk { source, at: 0, size_max }
    }

    /// Finds the first record that satisfies `wanted`, without reading the records after it.
    pub(crate) fn find(
        &mut self,
        header: &BatchHeader,
        mut wanted: impl FnMut(RecordShape) -> bool,
    ) -> Result<Option<RecordShape>, BatchError> {
        for index in 0..header.records_count {
            let shape = self.record(&mut ()).map_err(|failure| failure.at(index))?;
            if wanted(shape) {
                return Ok(Some(shape));
            }
        }
        Ok(None)
    }

    /// Passes each record that the header counts to `visitor`, and fails if bytes remain.
    pub(crate) fn records<I: Inspector>(
        &mut self,
        header: &BatchHeader,
        inspector: &mut I,
        visitor: &mut impl Visitor,
    ) -> Result<(), BatchError> {
        let (mut index, count) = (0, header.records_count);
        while index < count {
            let shape = self.record(inspector).map_err(|failure| failure.at(index))?;
            inspector.on_end(index);
            visitor.visit(index, shape);
            index += 1;
            if !I::READS_FIELDS {
                index = self.fast_records(index, count, inspector, visitor);
            }
        }
        match self.fill() {
            Ok(false) => Ok(()),
            Ok(true) => Err(BatchError::Trailing { count }),
            Err(error) => Err(BatchError::Decompress(error)),
        }
    }

    /// Returns the source.
    pub(crate) fn source(&self) -> &S {
        &self.source
    }

    /// Scans records from `index` until one needs the general path, and returns the index of that record.
    // Inlined, the loop would share its registers with the general path.
    #[inline(never)]
    fn fast_records(
        &mut self,
        mut index: i32,
        count: i32,
        inspector: &mut impl Inspector,
        visitor: &mut impl Visitor,
    ) -> i32 {
        let piece = self.source.piece();
        let mut rest = &piece[self.at..];
        while index < count
            && let Some((shape, after)) = fast::record(rest, self.size_max)
            && visitor.try_visit(index, shape)
        {
            inspector.on_end(index);
            (index, rest) = (index + 1, after);
        }
        self.at = piece.len() - rest.len();
        index
    }

    fn record<I: Inspector>(&mut self, inspector: &mut I) -> Result<RecordShape, Failure> {
        let size = self.size()?;
        if size < 0 {
            return Err(RecordError::Size { size }.into());
        }
        if size > self.size_max {
            return Err(RecordError::TooLarge { size, size_max: self.size_max }.into());
        }
        let rest = &self.source.piece()[self.at..];
        if let Some(body) = rest.get(..size as usize) {
            self.at += size as usize;
            let fields = read_fields(size, body)?;
            if I::READS_FIELDS {
                inspector.on_record(fields.key.map(head), fields.value.map(head));
                for header in fields.headers.iter() {
                    inspector.on_header(head(header.key), header.value.map(head));
                }
            }
            return Ok(RecordShape {
                timestamp_delta: fields.timestamp_delta,
                offset_delta: fields.offset_delta,
                has_key: fields.key.is_some(),
            });
        }
        Crossing { walk: self, left: size as usize }.record(size, inspector)
    }

    fn size(&mut self) -> Result<i32, Failure> {
        if let Some((size, taken)) = read_varint(&self.source.piece()[self.at..]) {
            self.at += taken;
            return Ok(size);
        }
        let mut bytes = [0; VARINT_BYTES_MAX];
        for filled in 0..VARINT_BYTES_MAX {
            bytes[filled] = self.byte()?;
            if let Some((size, _)) = read_varint(&bytes[..=filled]) {
                return Ok(size);
            }
        }
        Err(RecordError::Varint.into())
    }

    fn byte(&mut self) -> Result<u8, Failure> {
        if !self.fill()? {
            return Err(RecordError::Cut.into());
        }
        let byte = self.source.piece()[self.at];
        self.at += 1;
        Ok(byte)
    }

    fn skip(&mut self, mut bytes: usize) -> Result<(), Failure> {
        while bytes > 0 {
            if !self.fill()? {
                return Err(RecordError::Cut.into());
            }
            let here = bytes.min(self.source.piece().len() - self.at);
            self.at += here;
            bytes -= here;
        }
        Ok(())
    }

    /// Ensures that at least one byte is available. Returns `false` at the end.
    fn fill(&mut self) -> Result<bool, DecompressError> {
        while self.at == self.source.piece().len() {
            self.at = 0;
            if !self.source.advance()? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// A record that spans pieces, and the number of its remaining bytes.
struct Crossing<'w, S> {
    walk: &'w mut Walk<S>,
    left: usize,
}

impl<S: Source> Crossing<'_, S> {
    fn record<I: Inspector>(&mut self, size: i32, inspector: &mut I) -> Result<RecordShape, Failure> {
        if self.left == 0 {
            return Err(RecordError::Size { size }.into());
        }
        self.field(1, &mut [])?; // attributes
        let timestamp_delta = self.varlong()?;
        let offset_delta = self.varint()?;
        let (mut first, mut second) = ([0; HEAD_BYTES_MAX], [0; HEAD_BYTES_MAX]);
        let head_bytes = if I::READS_FIELDS { HEAD_BYTES_MAX } else { 0 };
        let (first, second) = (&mut first[..head_bytes], &mut second[..head_bytes]);
        let key = self.nullable(first)?;
        let has_key = key.is_some();
        inspector.on_record(key, self.nullable(second)?);
        let count = self.varint()?;
        if count < 0 || count as usize > self.left {
            return Err(RecordError::HeaderCount { count }.into());
        }
        for _ in 0..count {
            let length = self.varint()?;
            if length < 0 {
                return Err(RecordError::HeaderKey { length }.into());
            }
            inspector.on_header(self.field(length, first)?, self.nullable(second)?);
        }
        if self.left > 0 {
            return Err(RecordError::Trailing { size, left: self.left }.into());
        }
        Ok(RecordShape { timestamp_delta, offset_delta, has_key })
    }

    fn nullable<'h>(&mut self, head: &'h mut [u8]) -> Result<Option<&'h [u8]>, Failure> {
        let length = self.varint()?;
        if length < 0 {
            return Ok(None);
        }
        self.field(length, head).map(Some)
    }

    /// Returns as many bytes of a field as fit into `head`, and skips the rest.
    fn field<'h>(&mut self, length: i32, head: &'h mut [u8]) -> Result<&'h [u8], Failure> {
        let bytes = length as usize;
        self.left = self.left.checked_sub(bytes).ok_or(RecordError::Field { length })?;
        let kept = bytes.min(head.len());
        for byte in &mut head[..kept] {
            *byte = self.walk.byte()?;
        }
        self.walk.skip(bytes - kept)?;
        Ok(&head[..kept])
    }

    fn varint(&mut self) -> Result<i32, Failure> {
        let mut bytes = [0; VARINT_BYTES_MAX];
        self.number(&mut bytes, read_varint)
    }

    fn varlong(&mut self) -> Result<i64, Failure> {
        let mut bytes = [0; VARLONG_BYTES_MAX];
        self.number(&mut bytes, crate::varint::read_varlong)
    }

    fn number<N>(&mut self, bytes: &mut [u8], read: impl Fn(&[u8]) -> Option<(N, usize)>) -> Result<N, Failure> {
        for filled in 0..bytes.len() {
            self.left = self.left.checked_sub(1).ok_or(RecordError::Varint)?;
            bytes[filled] = self.walk.byte()?;
            if bytes[filled] < 0x80 {
                return read(&bytes[..=filled]).map(|(value, _)| value).ok_or(RecordError::Varint.into());
            }
        }
        Err(RecordError::Varint.into())
    }
}

/// Why a record could not be read: it is malformed, or decompression failed.
enum Failure {
    Record(RecordError),
    Source(DecompressError),
}

impl Failure {
    fn at(self, index: i32) -> BatchError {
        match self {
            Failure::Record(error) => BatchError::Record { index, error },
            Failure::Source(error) => BatchError::Decompress(error),
        }
    }
}

impl From<RecordError> for Failure {
    fn from(error: RecordError) -> Failure {
        Failure::Record(error)
    }
}

impl From<DecompressError> for Failure {
    fn from(error: DecompressError) -> Failure {
        Failure::Source(error)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::builder::{BatchBuilder, BatchOptions};
    use crate::record::Header;
    use crate::view::BatchView;
    use ottla_vocabulary::Timestamp;

    /// A source that yields a few bytes at a time.
    struct Dribble<'a> {
        piece: &'a [u8],
        rest: &'a [u8],
        piece_bytes: usize,
    }

    impl Source for Dribble<'_> {
        fn piece(&self) -> &[u8] {
            self.piece
        }

        fn advance(&mut self) -> Result<bool, DecompressError> {
            (self.piece, self.rest) = self.rest.split_at(self.rest.len().min(self.piece_bytes));
            Ok(!self.piece.is_empty())
        }
    }

    /// The fields that an inspector was shown, in order.
    #[derive(Debug, Default, PartialEq)]
    struct Heads(Vec<Option<Vec<u8>>>);

    impl Inspector for Heads {
        fn on_record(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) {
            self.0.extend([key, value].map(|field| field.map(<[u8]>::to_vec)));
        }

        fn on_header(&mut self, key: &[u8], value: Option<&[u8]>) {
            self.on_record(Some(key), value);
        }

        fn on_end(&mut self, _: i32) {}
    }

    fn walked<S: Source, I: Inspector + Default>(source: S, header: &BatchHeader) -> Option<(Vec<RecordShape>, I)> {
        let (mut shapes, mut inspector) = (Vec::new(), I::default());
        Walk::new(source, 1000).records(header, &mut inspector, &mut |_, shape| shapes.push(shape)).ok()?;
        Some((shapes, inspector))
    }

    type Fields = (i64, Option<Vec<u8>>, Option<Vec<u8>>, Vec<Option<Vec<u8>>>);

    fn built(records: &[Fields]) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for (timestamp, key, value, headers) in records {
            let headers: Vec<Header<'_>> =
                headers.iter().map(|value| Header { key: b"h", value: value.as_deref() }).collect();
            builder.push(Timestamp(*timestamp), key.as_deref(), value.as_deref(), &headers);
        }
        builder.finish().unwrap()
    }

    fn field() -> impl Strategy<Value = Option<Vec<u8>>> {
        prop::option::of(prop::collection::vec(any::<u8>(), 0..HEAD_BYTES_MAX + 10))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]

        #[test]
        fn pieces_change_nothing(
            records in prop::collection::vec((any::<i64>(), field(), field(), prop::collection::vec(field(), 0..3)), 1..8),
            piece_bytes in 1..70_usize,
            damage in prop::option::of((any::<prop::sample::Index>(), any::<u8>())),
        ) {
            let bytes = built(&records);
            let batch = BatchView::parse(&bytes).unwrap();
            let mut body = batch.records_bytes().to_vec();
            if let Some((at, byte)) = damage {
                *at.get_mut(&mut body) = byte;
            }
            let dribble = || Dribble { piece: &[], rest: &body, piece_bytes };
            let whole = walked::<_, Heads>(Plain { bytes: &body }, batch.header());
            prop_assert_eq!(&whole, &walked(dribble(), batch.header()));
            let uninspected = walked::<_, ()>(dribble(), batch.header());
            prop_assert_eq!(whole.as_ref().map(|walk| &walk.0), uninspected.as_ref().map(|walk| &walk.0));
            prop_assert!(damage.is_some() || whole.is_some(), "what the builder builds is walked");
        }
    }
}
