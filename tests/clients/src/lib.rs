//! Client libraries of five families behind one small interface: [`Client::produce`] and [`Client::consume`]. Each
//! library has a program beside this crate; README.md describes their arguments.
//!
//! Reading order: [`client`], [`follow`], [`copier`], [`install`], [`record`], [`broker`], [`place`], [`tool`], [`dump`], [`peer`],
//! [`share`], [`serializer`], [`schemathesis`].

pub mod broker;
pub mod client;
pub mod copier;
pub mod dump;
pub mod follow;
pub mod install;
pub mod peer;
pub mod place;
pub mod record;
pub mod schemathesis;
pub mod serializer;
pub mod share;
pub mod tool;

pub use broker::Broker;
pub use client::Client;
pub use copier::Copier;
pub use follow::Follower;
pub use peer::Peer;
pub use place::Place;
pub use record::Record;
