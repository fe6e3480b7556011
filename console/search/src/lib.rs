//! Searches the messages of a topic: the search line, the order of reading, decoding, masks and filters.
//!
//! A [`Line`] becomes a [`Filter`] and, with [`plan_offsets`], a range of offsets in each partition. A [`Merge`] hands
//! out [`Window`]s of them. The shell fetches each window into a [`Scan`], looks up the schemas that it asks for, and
//! gives it back. The merge then releases hits in the order of time, and its remaining offsets make a [`Cursor`].
//!
//! Lines, cursors and messages are all untrusted. Deliberately not here: fetching, and the clock (`console/screens`).
//!
//! Reading order: `line`, `plan`, `merge`, `scan`, `filter`, `expression`, `decode`, `mask`.

mod line;
mod plan;

mod cursor;
mod merge;
mod scan;

mod expression;
mod filter;

mod decode;
mod encode;
mod mask;
mod message_pack;
mod schemas;

#[cfg(test)]
mod tests;

pub use cursor::Cursor;
pub use decode::{Decoder, Format, HeaderPart, Part, hex};
pub use encode::{encode, encode_with_schema};
pub use filter::{ANY_TIME, Filter, Verdict};
pub use line::{Limits, Line, LineError, Term};
pub use mask::{MaskRule, Masks};
pub use merge::{Merge, Order, Ranges};
pub use ottla_schema_log::{Framing, SchemaId, Side};
pub use plan::plan_offsets;
pub use scan::{Keep, Match, Pause, Scan, Tally, Window};
pub use schemas::{Lookup, Schemas};
