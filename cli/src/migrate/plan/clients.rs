//! Finds clients that are too old for Kafka 4. No request lists a cluster's clients, but its brokers count the requests of
//! each version, and exporters publish the counts with the labels `request` and `version`.

use ottla_wire::ApiKey;

use super::Findings;

/// Reports the removed versions that Prometheus pages have counted.
pub(super) fn inspect(pages: &str, findings: &mut Findings) {
    let used: Vec<(ApiKey, i16)> = pages.lines().filter_map(used_version).collect();
    if used.is_empty() {
        let detail = "cannot tell whether any is too old for Kafka 4; that takes --metrics with the brokers' \
                      RequestsPerSec by request and version";
        findings.note("clients", detail);
    }
    for (api, version) in used.into_iter().filter(|(api, version)| *version < api.facts().version_min) {
        let detail = format!(
            "{} needs version {} or later, but a client has sent {version} since the broker started; upgrade it, and \
             leave out --metrics once that count stops rising",
            api.name(),
            api.facts().version_min
        );
        findings.obstacle("clients", detail);
    }
}

/// Returns the API and the version of a sample whose value is positive.
fn used_version(line: &str) -> Option<(ApiKey, i16)> {
    let (_, rest) = line.split_once('{').filter(|_| !line.starts_with('#'))?;
    let (labels, value) = rest.rsplit_once('}')?;
    let label = |name: &str| {
        labels.split(',').find_map(|one| one.trim().strip_prefix(name)?.strip_prefix("=\"")?.strip_suffix('"'))
    };
    let version = label("version")?.parse().ok()?;
    // Kafka also counts fetches as FetchConsumer.
    let request = label("request")?.trim_end_matches("Consumer");
    let api = ApiKey::ALL.iter().copied().find(|api| api.name().eq_ignore_ascii_case(request))?;
    let value: f64 = value.split_whitespace().next()?.parse().ok()?;
    (0.0 < value).then_some((api, version))
}
