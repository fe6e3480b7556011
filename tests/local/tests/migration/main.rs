//! `cargo xtask long migration`: moves from Apache Kafka to a cluster of `ottla up`, with the manifests of
//! `ottla migrate plan`. Each test has its own clusters, and runs for both sources.

#![allow(clippy::unwrap_used, clippy::print_stdout)] // a failed test may panic anywhere, and xtask reads the figures

mod applications;
mod clusters;
mod endings;
mod figures;
mod source;

use ottla_test_clients::Client;

use crate::clusters::Clusters;
use crate::source::Source;

macro_rules! from_both_sources {
    ($($name:ident: $test:expr;)*) => {$(
        mod $name {
            use super::*;

            #[test]
            #[ignore = "part of `cargo xtask long migration`"]
            fn from_2_8() -> anyhow::Result<()> {
                Clusters::run(Source::with_zookeeper()?, $test)
            }

            #[test]
            #[ignore = "part of `cargo xtask long migration`"]
            fn from_4_3() -> anyhow::Result<()> {
                Clusters::run(Source::with_oauth()?, $test)
            }
        }
    )*};
}

from_both_sources! {
    java_moves: |both| applications::library(both, Client::Java);
    librdkafka_moves: |both| applications::library(both, Client::Librdkafka);
    franz_go_moves: |both| applications::library(both, Client::Franz);
    streams_moves: applications::streams;
    a_sink_moves: applications::sink;
    a_confirmed_move_keeps_the_source_and_its_denials: endings::finish;
    applications_go_back: endings::go_back;
    the_pause_is_measured: figures::pause;
    the_plan_is_measured: figures::plan;
}
