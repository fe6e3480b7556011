//! Reads the facts behind the cost of zones. A failure here is not a gap, because it says nothing about health.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_advice::zones::BrokerSettings;
use ottla_client::admin::configs::ResourceType;
use ottla_vocabulary::NodeId;

use crate::Observer;

impl Observer {
    /// Returns the settings of the first of these brokers, which stand for those of all; `None` if they cannot be read.
    pub async fn broker_settings(&mut self, brokers: &BTreeSet<NodeId>) -> Option<BrokerSettings> {
        let id = brokers.first()?.to_string();
        let configs = Box::pin(self.admin.config(ResourceType::Broker, &id)).await.ok()?;
        let text = |key: &str| configs.get(key)?.value.as_deref();
        // Brokers describe their own keys only where they are set.
        let (number, default) = (|key: &str| text(key)?.trim().parse::<u32>().ok(), BrokerSettings::default());
        let window_ms = number("ottla.diskless.window.ms").filter(|ms| 0 < *ms);
        // Brokers withhold the values of the keys that locate clients.
        let is_withheld = |key: &str| configs.get(key).is_some_and(|config| config.is_sensitive);
        let is_set = |key: &str| is_withheld(key) || text(key).is_some_and(|value| !value.trim().is_empty());
        Some(BrokerSettings {
            has_store: text("remote.log.storage.system.enable") == Some("true"),
            has_selector: is_set("replica.selector.class"),
            locates_clients: is_set("ottla.diskless.listener.zones") || is_set("ottla.diskless.address.listeners"),
            window: window_ms.map_or(default.window, |ms| Duration::from_millis(ms.into())),
            parcel_bytes_min: number("ottla.diskless.parcel.min.bytes").unwrap_or(default.parcel_bytes_min),
        })
    }
}
