//! The usage of client quotas, named after Kafka's beans such as `kafka.server:type=Produce,user=…,client-id=…`.

use ottla_node::client_usage::ClientUsage;
use ottla_quotas::{Kind, Reading};
use ottla_vocabulary::Instant;

use super::Page;

/// How many clients are shown for each kind of quota. Clients choose their ids, and every id is a time series.
const CLIENTS_MAX: usize = 1000;

/// The name of a metric, and its value.
type Family = (&'static str, fn(&Reading) -> f64);

pub(super) fn render(page: &mut Page, usage: &ClientUsage, now: Instant) {
    page.add("ottla_quota_low_volumes", &[], usage.low_volumes());
    for kind in Kind::ALL {
        let (totals, readings) = usage.measure(kind, CLIENTS_MAX, now);
        page.add("ottla_quota_throttles_total", &[kind.key()], totals.throttles);
        page.add("ottla_quota_throttle_seconds_total", &[kind.key()], totals.throttle_ms as f64 / 1000.0);
        for (name, value) in families(kind) {
            for one in &readings {
                match kind {
                    Kind::Connection => page.add(name, &[&one.client_id], value(one)),
                    _ => page.add(name, &[&one.user, &one.client_id], value(one)),
                }
            }
        }
    }
}

fn families(kind: Kind) -> &'static [Family] {
    match kind {
        Kind::Produce => &[
            ("kafka_server_produce_byte_rate", |one| one.rate),
            ("kafka_server_produce_throttle_time", |one| one.throttle_ms),
        ],
        Kind::Fetch => &[
            ("kafka_server_fetch_byte_rate", |one| one.rate),
            ("kafka_server_fetch_throttle_time", |one| one.throttle_ms),
        ],
        Kind::Request => &[
            ("kafka_server_request_request_time", |one| one.rate),
            ("kafka_server_request_throttle_time", |one| one.throttle_ms),
        ],
        Kind::Mutation => &[
            ("kafka_server_controllermutation_mutation_rate", |one| one.rate),
            ("kafka_server_controllermutation_tokens", |one| one.tokens),
            ("kafka_server_controllermutation_throttle_time", |one| one.throttle_ms),
        ],
        Kind::Connection => &[("kafka_server_socket_server_metrics_connection_accept_rate", |one| one.rate)],
    }
}
