//! Diskless topics on brokers in three racks, with a real S3 server that answers as slowly as a cloud's.
//!
//! Proxies count the bytes between zones and the requests to the store, so no claim rests on the brokers' own metrics.

mod cloud;
mod gate;
mod seat;
mod zones;

mod clients;
mod faults;
mod limits;
mod load;
mod long;
mod measure;
mod queue;
mod streams;
mod unacknowledged;
