//! Tests of the chart's PodMonitors, dashboards and alerts, and of the runbooks, in three rings: `names` compares
//! queries with the table of metrics, `rules` runs promtool, and `live` runs Prometheus against a cluster with problems.
//! `values` compares the numbers that panels show with a known cluster.

#![cfg(test)]
#![allow(clippy::unwrap_used, clippy::print_stdout)] // a failed test may panic anywhere, and the long run prints its progress

mod chart;
mod expression;
mod live;
mod names;
mod problems;
mod prometheus;
mod rules;
mod testbed;
mod values;
