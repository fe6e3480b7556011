//! The usage of client quotas, named after Kafka's beans such as `kafka.server:type=Produce,user=…,client-id=…`.

use ottla_node::client_usage::ClientUsage;
use ottla_quotas::{Kind, Reading};
use ottla_vocabulary::Instant;

use super::Page;

/// How many clients are shown for each kind of quota. Clients choose their ids, and every id is a time series.
const CLIENTS_MAX: usize = 1000;

/// The name of a family, its help text, and its value.
type Family = (&'static str, &'static str, fn(&Reading) -> f64);

pub(super) fn render(page: &mut Page, usage: &ClientUsage, now: Instant) {
    let measures = Kind::ALL.map(|kind| (kind, usage.measure(kind, CLIENTS_MAX, now)));
    page.family("ottla_quota_throttles_total", "counter", "Requests and connections that exceeded a quota.");
    for (kind, (totals, _)) in &measures {
        page.sample(&[("quota", kind.key())], totals.throttles);
    }
    page.family("ottla_quota_throttle_seconds_total", "counter", "The sum of their throttle times.");
    for (kind, (totals, _)) in &measures {
        page.sample(&[("quota", kind.key())], totals.throttle_ms as f64 / 1000.0);
    }
    for (kind, (_, readings)) in measures.iter().filter(|(_, (_, readings))| !readings.is_empty()) {
        for (name, help, value) in families(*kind) {
            page.family(name, "gauge", help);
            for one in readings {
                match kind {
                    Kind::Connection => page.sample(&[("ip", &one.client_id)], value(one)),
                    _ => page.sample(&[("user", &one.user), ("client_id", &one.client_id)], value(one)),
                }
            }
        }
    }
}

fn families(kind: Kind) -> &'static [Family] {
    const THROTTLE: &str = "The mean of a client's recent throttle times, in milliseconds.";
    match kind {
        Kind::Produce => &[
            ("kafka_server_produce_byte_rate", "Bytes per second that a client produces.", |one| one.rate),
            ("kafka_server_produce_throttle_time", THROTTLE, |one| one.throttle_ms),
        ],
        Kind::Fetch => &[
            ("kafka_server_fetch_byte_rate", "Bytes per second that a client fetches.", |one| one.rate),
            ("kafka_server_fetch_throttle_time", THROTTLE, |one| one.throttle_ms),
        ],
        Kind::Request => &[
            ("kafka_server_request_request_time", "Percent of a thread that a client's requests take.", |one| one.rate),
            ("kafka_server_request_throttle_time", THROTTLE, |one| one.throttle_ms),
        ],
        Kind::Mutation => &[
            ("kafka_server_controllermutation_mutation_rate", "Partitions per second that a client changes.", |one| {
                one.rate
            }),
            ("kafka_server_controllermutation_tokens", "Partitions that a client may still change.", |one| one.tokens),
            ("kafka_server_controllermutation_throttle_time", THROTTLE, |one| one.throttle_ms),
        ],
        Kind::Connection => &[(
            "kafka_server_socket_server_metrics_connection_accept_rate",
            "Connections per second that are accepted from an address.",
            |one| one.rate,
        )],
    }
}
