//! Validates client-metrics subscriptions (KIP-714).

use ottla_config::{Properties, catalogue};
use ottla_telemetry::Selector;
use ottla_wire::ErrorCode;

use super::Refusal;

/// Validates the resulting configuration of a subscription.
pub(super) fn check_client_metrics(name: &str, after: &Properties) -> Result<(), Refusal> {
    if name.is_empty() {
        return Err(Refusal::new(ErrorCode::InvalidRequest, "Subscription name can't be empty"));
    }
    for (key, text) in after.iter() {
        let Some(row) = catalogue::client_metrics_key(key) else {
            let message = format!("Unknown client metrics configuration: {key}");
            return Err(Refusal::new(ErrorCode::InvalidRequest, message));
        };
        row.parse(text).map_err(|problem| Refusal::new(ErrorCode::InvalidConfig, problem.message))?;
    }
    if let Some(interval) = after.get("interval.ms").and_then(|text| text.trim().parse::<i64>().ok())
        && !(100..=3_600_000).contains(&interval)
    {
        let message =
            format!("Invalid value {interval} for interval.ms, interval must be between 100 and 3600000 (1 hour)");
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    let selector = Selector::parse(after.get("match").unwrap_or_default());
    selector.map(drop).map_err(|message| Refusal::new(ErrorCode::InvalidConfig, message))
}
