//! Client telemetry (KIP-714): which metrics a client should push, whether a push is accepted, and what is kept of it.
//!
//! Any client may push without an ACL, so everything here is bounded. Deliberately not here: locks (`node`), the two
//! requests (`api`), and the page that Prometheus scrapes (`program`). See
//! docs/internals/design/observability.md#client-telemetry.
//!
//! Reading order: `subscription` decides which metrics a client pushes, and `instances` holds the protocol state of
//! each client. `series` turns a push into time series, using `otlp` and `protobuf`.

mod subscription;

mod instances;

mod otlp;
mod protobuf;
mod series;

pub use instances::{Counts, Instances, Push};
pub use series::Series;
pub use subscription::{Client, Selector, Subscription, Subscriptions};
