//! Encoding and decoding of Kafka's messages: every request, response and record of Kafka 4.4, in every supported
//! version.
//!
//! `cargo xtask codegen` generates one module per message from `schema/`. A module is named after its schema file and
//! also holds the nested structs, such as [`fetch_request::FetchTopic`] for [`FetchRequest`]. Messages borrow from the
//! frame, and their arrays ([`Array`]) stay there until they are collected and charged to a [`Budget`]. Untrusted input
//! therefore never causes a panic or an unbounded allocation.
//!
//! Record batches are in `records`, sockets in `broker/program`, and the list of served APIs in `api`.
//!
//! Reading order: [`Message`] (the interface of every message); [`api`], [`frame`] and [`union`] (their framing);
//! [`exchange`] (the client side of a connection); [`reader`], [`writer`], [`array`](mod@array) and [`budget`] (safe
//! decoding and encoding); [`element`] and [`form`] (for the generated code).
//!
//! ```
//! use ottla_wire::{Budget, Message, MetadataRequest, metadata_request::MetadataRequestTopic};
//!
//! let topic = MetadataRequestTopic { name: Some("flights".into()), ..Default::default() };
//! let request = MetadataRequest { topics: Some(vec![topic].into()), ..Default::default() };
//! let frame = request.to_bytes(12)?;
//!
//! let read = MetadataRequest::from_bytes(&frame, 12)?;
//! let topics = read.topics.expect("a list was sent").collect(&mut Budget::for_frame(frame.len()))?;
//! assert_eq!(topics[0].name.as_deref(), Some("flights"));
//! # Ok::<(), ottla_wire::WireError>(())
//! ```

pub mod api;
pub mod array;
pub mod budget;
pub mod element;
pub mod error;
pub mod error_facts;
pub mod exchange;
pub mod form;
pub mod frame;
mod generated;
pub mod message;
pub mod reader;
pub mod records;
pub mod trash;
pub mod union;
pub mod writer;

pub use api::ApiInfo;
pub use array::Array;
pub use budget::Budget;
pub use element::Element;
pub use error::WireError;
pub use error_facts::ErrorInfo;
pub use form::Form;
pub use generated::api_key::ApiKey;
pub use generated::error_code::ErrorCode;
pub use generated::group_record::{GroupRecordKey, GroupRecordValue};
pub use generated::metadata_record::MetadataRecord;
pub use generated::share_record::{ShareRecordKey, ShareRecordValue};
pub use generated::transaction_record::{TransactionRecordKey, TransactionRecordValue};
pub use generated::{groups::*, metadata::*, network::*, quorum::*, shares::*, storage::*, transactions::*};
pub use message::Message;
pub use reader::Reader;
pub use records::Records;
pub use union::Union;
pub use writer::{Splice, Writer};
