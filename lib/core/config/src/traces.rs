//! The settings that decide which requests are traced, and where their spans go.

use ottla_vocabulary::Duration;

use crate::broker::service::ServiceUrl;
use crate::properties::Properties;

pub(crate) const ENDPOINT: &str = "ottla.tracing.endpoint";
pub(crate) const ONE_IN: &str = "ottla.tracing.one.in";
pub(crate) const CLIENTS: &str = "ottla.tracing.client.id.prefixes";
pub(crate) const DURATION_MIN: &str = "ottla.tracing.min.duration.ms";

/// The settings of tracing, while it is switched on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceConfig {
    /// The collector's URL for traces.
    pub endpoint: ServiceUrl,
    /// One in this many matching requests is traced; at least 1.
    pub one_in: u64,
    /// The prefixes of the client ids that are traced; all if empty.
    pub client_prefixes: Vec<String>,
    /// Spans that are shorter than this are dropped.
    pub duration_min: Duration,
}

impl TraceConfig {
    /// Reads the settings, and passes invalid keys with their values to `refuse`. Returns `None` without an endpoint.
    pub fn read(properties: &Properties, refuse: &mut impl FnMut(&str, &str)) -> Option<TraceConfig> {
        let mut number = |key: &str, min: u64, default: u64| {
            let Some(text) = properties.get(key) else { return default };
            text.trim().parse().ok().filter(|number| min <= *number).unwrap_or_else(|| {
                refuse(key, text);
                default
            })
        };
        let (one_in, duration_ms_min) = (number(ONE_IN, 1, 100), number(DURATION_MIN, 0, 0));
        let prefixes = properties.get(CLIENTS).unwrap_or_default().split(',').map(str::trim);
        let client_prefixes = prefixes.filter(|prefix| !prefix.is_empty()).map(str::to_owned).collect();
        let url = properties.get(ENDPOINT).map(str::trim).filter(|url| !url.is_empty())?;
        // As OpenTelemetry's SDKs do, a collector's bare address gets the standard path.
        let bare = url.trim_end_matches('/');
        let full = if bare.matches('/').count() == 2 { format!("{bare}/v1/traces") } else { url.to_owned() };
        // The value is not quoted if it may contain a password.
        let shown = if url.contains('@') { "[hidden]" } else { url };
        let endpoint = ServiceUrl::parse(ENDPOINT, &full).inspect_err(|_| refuse(ENDPOINT, shown)).ok()?;
        Some(TraceConfig { endpoint, one_in, client_prefixes, duration_min: Duration::from_millis(duration_ms_min) })
    }
}
