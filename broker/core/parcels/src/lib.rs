//! How the records of diskless topics travel between zones. A *parcel* is an object with the new batches of many
//! partitions, as a leader has stored them or a stand-in has received them. Other brokers get a [`Pointer`] into it in
//! place of the bytes.
//!
//! A parcel is never the only copy of a record, so every failure ends in an ordinary fetch. `replicas` reads the logs
//! and calls the store, and docs/internals/design/diskless.md gives the reasons.
//!
//! Reading order: [`ParcelId`], [`pack`], [`Ledger`], [`ranges`], [`Stock`], [`Breaker`], [`Allowance`].

mod allowance;
mod breaker;
mod key;
mod ledger;
mod pack;
mod stock;
mod unpack;

pub use allowance::{Allowance, IN_FLIGHT_MAX};
pub use breaker::{Breaker, Direction};
pub use key::{FOLDER, PARCEL_LIFE, ParcelId, is_abandoned};
pub use ledger::{Ledger, Route};
pub use pack::{PARCEL_BYTES_MAX, Parcel, Pointer, Run, pack};
pub use stock::{Stock, Stocked};
pub use unpack::{Download, ranges, unpack};
