//! The settings of connections and requests, and of the quotas that limit them.

use ottla_vocabulary::Duration;

use crate::layers::listener_key;
use crate::properties::Properties;
use crate::values::Values;

/// The default time for a connection to another node. It outlasts one lost SYN, which Linux repeats after a second.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1500);
/// The default limit to which that time grows. With a DNS cache of 30 s, it fits into the operator's settling time.
const CONNECT_TIMEOUT_MAX: Duration = Duration::from_secs(4);

/// Sockets, connections and requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkConfig {
    /// `socket.request.max.bytes`.
    pub request_bytes_max: u32,
    /// `socket.send.buffer.bytes`; `None` if it is unset or −1.
    pub send_buffer_bytes: Option<u32>,
    /// `socket.receive.buffer.bytes`; `None` if it is unset or −1.
    pub receive_buffer_bytes: Option<u32>,
    /// `socket.listen.backlog.size`.
    pub listen_backlog: u32,
    /// `connections.max.idle.ms`; `None` for a negative value, which disables the timeout.
    pub connection_idle_max: Option<Duration>,
    /// `socket.connection.setup.timeout.ms`.
    pub connect_timeout: Duration,
    /// `socket.connection.setup.timeout.max.ms`.
    pub connect_timeout_max: Duration,
    /// `max.connections`.
    pub connections_max: u32,
    /// `listener.name.<name>.max.connections`, by the listener's name in lower case.
    pub connections_max_of: Vec<(String, u32)>,
    /// `max.connection.creation.rate`, per second.
    pub connection_rate_max: u32,
    /// `listener.name.<name>.max.connection.creation.rate`, by the listener's name in lower case.
    pub connection_rate_max_of: Vec<(String, u32)>,
    /// `max.connections.per.ip`.
    pub connections_per_ip_max: u32,
    /// `max.connections.per.ip.overrides`.
    pub connections_per_ip_overrides: Vec<(String, u32)>,
    /// `queued.max.request.bytes`, if there is such a limit.
    pub queued_request_bytes_max: Option<u64>,
    /// `fetch.max.bytes`.
    pub fetch_bytes_max: u32,
    /// `telemetry.max.bytes`.
    pub telemetry_bytes_max: u32,
    /// `max.incremental.fetch.session.cache.slots`.
    pub fetch_session_slots: u32,
    /// `max.request.partition.size.limit`.
    pub request_partitions_max: u32,
    /// `request.timeout.ms`, for requests between nodes.
    pub request_timeout: Duration,
    /// `connection.failed.authentication.delay.ms`.
    pub failed_authentication_delay: Duration,
}

impl NetworkConfig {
    pub(crate) fn read(values: &Values, merged: &Properties) -> NetworkConfig {
        let of_listeners = |key: &str| {
            let limits = merged.iter().filter_map(|(name, text)| {
                let (listener, _) = listener_key(name).filter(|(_, base)| *base == key)?;
                Some((listener.to_ascii_lowercase(), text.trim().parse().ok()?))
            });
            limits.collect()
        };
        // With Kafka's default of 50, the kernel drops connections during a burst, and they retry only after a second.
        let backlog = "socket.listen.backlog.size";
        // Setting Kafka's default of 100 KiB would disable the kernel's automatic tuning of socket buffers.
        let buffer = |name| u32::try_from(values.int(name)).ok().filter(|_| values.is_set(name));
        let idle = values.long("connections.max.idle.ms");
        let queued = values.long("queued.max.request.bytes");
        // With Kafka's defaults, a follower would wait for up to 30 seconds at the former address of a restarted pod.
        let [first, most] = ["socket.connection.setup.timeout.ms", "socket.connection.setup.timeout.max.ms"];
        let chosen = |name| (values.is_set(name) && 0 < values.long(name)).then(|| values.millis(name));
        let connect_timeout = chosen(first).unwrap_or(CONNECT_TIMEOUT);
        NetworkConfig {
            request_bytes_max: values.size("socket.request.max.bytes"),
            send_buffer_bytes: buffer("socket.send.buffer.bytes"),
            receive_buffer_bytes: buffer("socket.receive.buffer.bytes"),
            listen_backlog: if values.is_set(backlog) { values.size(backlog) } else { 4096 },
            connection_idle_max: (0 <= idle).then(|| values.millis("connections.max.idle.ms")),
            connect_timeout,
            connect_timeout_max: chosen(most).unwrap_or(connect_timeout.max(CONNECT_TIMEOUT_MAX)),
            connections_max: values.size("max.connections"),
            connections_max_of: of_listeners("max.connections"),
            connection_rate_max: values.size("max.connection.creation.rate"),
            connection_rate_max_of: of_listeners("max.connection.creation.rate"),
            connections_per_ip_max: values.size("max.connections.per.ip"),
            connections_per_ip_overrides: per_ip_overrides(
                &values.text("max.connections.per.ip.overrides").unwrap_or_default(),
            )
            .unwrap_or_default(),
            queued_request_bytes_max: u64::try_from(queued).ok().filter(|bytes| 0 < *bytes),
            fetch_bytes_max: values.size("fetch.max.bytes"),
            telemetry_bytes_max: values.size("telemetry.max.bytes"),
            fetch_session_slots: values.size("max.incremental.fetch.session.cache.slots"),
            request_partitions_max: values.size("max.request.partition.size.limit"),
            request_timeout: values.millis("request.timeout.ms"),
            failed_authentication_delay: values.millis("connection.failed.authentication.delay.ms"),
        }
    }
}

/// Parses `host:number,host:number`.
///
/// # Errors
/// The first malformed entry.
pub(crate) fn per_ip_overrides(text: &str) -> Result<Vec<(String, u32)>, String> {
    let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
    entries
        .map(|entry| {
            let (host, limit) = entry.rsplit_once(':').ok_or_else(|| entry.to_owned())?;
            let limit = limit.trim().parse().map_err(|_| entry.to_owned())?;
            Ok((host.trim().to_owned(), limit))
        })
        .collect()
}

/// Windows in which quotas are measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaConfig {
    /// `quota.window.num`.
    pub windows: u32,
    /// `quota.window.size.seconds`.
    pub window: Duration,
    /// `controller.quota.window.num`.
    pub controller_windows: u32,
    /// `controller.quota.window.size.seconds`.
    pub controller_window: Duration,
}

impl QuotaConfig {
    pub(crate) fn read(values: &Values) -> QuotaConfig {
        QuotaConfig {
            windows: values.size("quota.window.num"),
            window: values.seconds("quota.window.size.seconds"),
            controller_windows: values.size("controller.quota.window.num"),
            controller_window: values.seconds("controller.quota.window.size.seconds"),
        }
    }
}
