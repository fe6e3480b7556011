//! The metrics that clients have pushed (KIP-714), and the broker's own counters about them.

use std::fmt::Write;

use ottla_node::telemetry::Telemetry;
use ottla_vocabulary::Instant;

use super::Page;

pub(super) fn render(page: &mut Page, telemetry: &Telemetry, now: Instant) {
    let (counts, clients) = telemetry.measure(now);
    page.add("kafka_server_client_metrics_instance_count", &[], clients.len());
    page.add("kafka_server_client_metrics_throttle_count", &[], counts.throttled);
    page.add("kafka_server_client_metrics_unknown_subscription_request_count", &[], counts.unknown_subscriptions);
    page.add("kafka_server_client_metrics_plugin_export_count", &[], counts.exported);
    page.add("kafka_server_client_metrics_plugin_error_count", &[], counts.unreadable);
    page.add("ottla_client_metrics_dropped_total", &[], counts.dropped);

    // The samples of a family must be adjacent.
    let mut samples: Vec<_> = clients.iter().flat_map(|series| series.iter()).collect();
    samples.sort_by_key(|(name, ..)| *name);
    let (mut family, mut text) = ("", String::new());
    for (name, labels, value) in samples {
        // Writing to a string cannot fail.
        if std::mem::replace(&mut family, name) != name {
            let _ = writeln!(text, "# TYPE {name} {}", if name.ends_with("_total") { "counter" } else { "gauge" });
        }
        // Debug writes an exponent; Display would write 300 digits for a value that a client chooses.
        let _ = writeln!(text, "{name}{{{labels}}} {value:?}");
    }
    page.add_foreign(&text);
}
