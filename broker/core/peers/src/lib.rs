//! A node's view of the cluster, and its connections to other nodes.
//!
//! [`ClusterView`] holds the node's identity, configuration and metadata for the controller, the replicas and the
//! coordinators. [`Peers`] sends requests to other nodes, over connections that the shell provides ([`network`]).
//! [`Trail`] takes the audit events of all components.
//!
//! This crate does not know what a request means, and never retries one.

pub mod network;
mod peers;
mod trail;
mod view;

pub use peers::{CLIENT_ID_PREFIX, IDLE_MAX, PeerAnswer, PeerError, PeerTraffic, PeerVersions, Peers, accepted};
pub use trail::{Trail, TrailMeters};
pub use view::{ClusterView, Identity};
