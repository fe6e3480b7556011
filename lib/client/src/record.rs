//! Records as producers send them and consumers receive them.

pub use ottla_records::owned::{Header, NewRecord, Record};
