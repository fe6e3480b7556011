//! Record batches and their codecs, alone and beside Apache Kafka's classes.

mod codecs;
mod fast_path;
mod kafka;
mod laws;
mod specimens;
