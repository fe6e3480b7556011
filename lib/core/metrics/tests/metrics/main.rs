//! Tests of the table and of the three spellings.

#![allow(clippy::unwrap_used)]

mod apache_kafka;
mod documentation;
mod guide;
mod pages;
mod queried;
