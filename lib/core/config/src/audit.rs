//! The settings of the audit trail. They come only from the file, so that no client can switch the trail off.

use crate::properties::Properties;

/// The key of [`AuditConfig::enable`].
pub const ENABLE: &str = "ottla.audit.enable";
/// The key of [`AuditConfig::records_access`].
pub const ACCESS: &str = "ottla.audit.access.enable";
/// The key of [`AuditConfig::retention_bytes`].
pub const RETENTION_BYTES: &str = "ottla.audit.retention.bytes";
/// The key of [`AuditConfig::retention_ms`].
pub const RETENTION_MS: &str = "ottla.audit.retention.ms";

/// The settings of the audit trail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditConfig {
    /// True to keep events in the audit topic. Only an explicit false lets a controller delete that topic, because a
    /// separate controller may lack the brokers' settings.
    pub enable: Option<bool>,
    /// True to record logins, and allowed reads and writes.
    pub records_access: bool,
    /// The topic's retention by size. It has none by default, because a flood of events would displace the evidence.
    pub retention_bytes: i64,
    /// The topic's retention by time.
    pub retention_ms: i64,
}

impl Default for AuditConfig {
    fn default() -> AuditConfig {
        AuditConfig { enable: None, records_access: false, retention_bytes: -1, retention_ms: 90 * 86_400_000 }
    }
}

impl AuditConfig {
    /// Returns whether events are kept in the audit topic.
    pub fn has_topic(&self) -> bool {
        self.enable == Some(true)
    }

    pub(crate) fn read(file: &Properties, refuse: &mut impl FnMut(&str, &str)) -> AuditConfig {
        let [enable, access] = [ENABLE, ACCESS].map(|key| {
            let text = file.get(key)?;
            text.trim().to_lowercase().parse::<bool>().inspect_err(|_| refuse(key, text)).ok()
        });
        let mut config = AuditConfig { enable, records_access: access == Some(true), ..AuditConfig::default() };
        for (key, limit) in [(RETENTION_BYTES, &mut config.retention_bytes), (RETENTION_MS, &mut config.retention_ms)] {
            let Some(text) = file.get(key) else { continue };
            match text.trim().parse::<i64>() {
                Ok(value @ (-1 | 1..)) => *limit = value,
                _ => refuse(key, text),
            }
        }
        config
    }
}
