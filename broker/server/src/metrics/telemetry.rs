//! The metrics that clients have pushed (KIP-714), and the broker's own counters about them.

use std::fmt::Write;

use ottla_node::telemetry::Telemetry;
use ottla_vocabulary::Instant;

use super::Page;

pub(super) fn render(page: &mut Page, telemetry: &Telemetry, now: Instant) {
    let (counts, clients) = telemetry.measure(now);
    page.single("kafka_server_client_metrics_instance_count", "gauge", "Clients that use telemetry.", clients.len());
    for (name, help, count) in [
        ("kafka_server_client_metrics_throttle_count", "Telemetry requests that came too early.", counts.throttled),
        (
            "kafka_server_client_metrics_unknown_subscription_request_count",
            "Pushes for an outdated subscription.",
            counts.unknown_subscriptions,
        ),
        ("kafka_server_client_metrics_plugin_export_count", "Pushes that were read.", counts.exported),
        ("kafka_server_client_metrics_plugin_error_count", "Pushes that could not be read.", counts.unreadable),
        ("ottla_client_metrics_dropped_total", "Pushed data points that were left out.", counts.dropped),
    ] {
        page.single(name, "counter", help, count);
    }

    // The samples of a family must be adjacent.
    let mut samples: Vec<_> = clients.iter().flat_map(|series| series.iter()).collect();
    samples.sort_by_key(|(name, ..)| *name);
    let mut family = "";
    for (name, labels, value) in samples {
        // Writing to a string cannot fail.
        if std::mem::replace(&mut family, name) != name {
            let _ = writeln!(page.text, "# TYPE {name} {}", if name.ends_with("_total") { "counter" } else { "gauge" });
        }
        // Debug writes an exponent; Display would write 300 digits for a value that a client chooses.
        let _ = writeln!(page.text, "{name}{{{labels}}} {value:?}");
    }
}
