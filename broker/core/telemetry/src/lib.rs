//! Client telemetry (KIP-714): which metrics a client should push, whether a push is accepted, and what is kept of it.
//!
//! Any client may push, without a right, so everything here is bounded. Deliberately not here: locks (`node`), the two requests
//! (`api`), and the page that Prometheus reads (`server`). See decision 0049.
//!
//! Reading order: `subscription` what a client is asked for, `instances` the protocol's state for each client, `series` a push as time
//! series, read by `otlp` and `protobuf`.

mod subscription;

mod instances;

mod otlp;
mod protobuf;
mod series;

pub use instances::{Counts, Instances, Push};
pub use series::Series;
pub use subscription::{Client, Selector, Subscription, Subscriptions};
