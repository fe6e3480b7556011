//! A broker's store, with the reason why it is unusable, if it is. The operator reports that reason.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use ottla_config::broker::tiered::{StoreConfig, TieredConfig};
use ottla_store::{ObjectStore, StoreError, Stored};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::redact::redact;

/// The time for which requests must keep failing before that is reported. Shorter outages do no harm.
const FAILING_MIN: Duration = Duration::from_secs(3 * 60);
/// The time for which the same error is reported. Errors differ in their keys and durations, and each change rewrites a status.
const REPORT_AGE_MAX: Duration = Duration::from_secs(10 * 60);
/// The longest reported error, which has to fit into a condition.
const REPORT_CHARS_MAX: usize = 1000;

/// A store that keeps track of its failures. If its client cannot be created, every request fails with that error, so that
/// the broker still serves its local records.
#[derive(Debug)]
pub struct Monitored {
    store: Result<Arc<dyn ObjectStore>, String>,
    health: Arc<Mutex<Health>>,
    /// The prefix of all keys, and the bucket for parcels if they have their own. Diskless topics report its failures themselves.
    parcels: Option<(String, Arc<dyn ObjectStore>)>,
}

#[derive(Debug)]
struct Health {
    /// A failure that is not repeated within this time is forgotten, because nothing needs that request any more.
    memory: Duration,
    /// Each kind of request has its own outage, because a store may allow listings and refuse writes.
    outages: BTreeMap<&'static str, Outage>,
}

/// Failures of one kind of request, without a success between them.
#[derive(Debug)]
struct Outage {
    first: Instant,
    last: Instant,
    report: Option<(Instant, String)>,
}

impl Monitored {
    /// Creates the client of a broker's store, without contacting it.
    pub fn open(config: &TieredConfig) -> Monitored {
        let parcels = config.parcels_location.clone().map(|location| StoreConfig { location, ..config.store.clone() });
        let parcels = parcels.map(|store| crate::open(&store).map(|client| (store.key_prefix, client))).transpose();
        let opened = parcels.as_ref().ok().cloned().flatten();
        let store = parcels.and_then(|_| crate::open(&config.store)).map_err(|error| {
            let error: String = redact(&format!("{error:#}")).chars().take(REPORT_CHARS_MAX).collect();
            format!("tiered storage cannot be set up: {error}; correct that and restart the broker")
        });
        let memory = FAILING_MIN.max(config.interval.saturating_add(config.store.timeout).saturating_mul(2));
        Monitored { store, parcels: opened, health: Arc::new(Mutex::new(Health { memory, outages: BTreeMap::new() })) }
    }

    /// Returns the error if the store could not be set up, or if one kind of request has kept failing for minutes.
    pub fn failure(&self) -> Option<String> {
        self.store.as_ref().err().cloned().or_else(|| self.health.lock().failure(Instant::now()))
    }

    fn request<T: Send + 'static>(
        &self,
        kind: &'static str,
        key: &str,
        request: impl FnOnce(&dyn ObjectStore) -> Stored<T>,
    ) -> Stored<T> {
        if let Some((prefix, parcels)) = &self.parcels
            && key.strip_prefix(prefix).and_then(|key| key.split('/').nth(1)) == Some(ottla_store::PARCELS)
        {
            return request(parcels.as_ref());
        }
        let (request, health) = match &self.store {
            Ok(store) => (request(store.as_ref()), Arc::clone(&self.health)),
            Err(why) => return Box::pin(std::future::ready(Err(StoreError(why.clone())))),
        };
        Box::pin(async move {
            let result = request.await;
            health.lock().on_result(kind, result.as_ref().err(), Instant::now());
            result
        })
    }
}

impl Health {
    fn on_result(&mut self, kind: &'static str, error: Option<&StoreError>, now: Instant) {
        let earlier = self.outages.remove(kind).filter(|outage| now - outage.last <= self.memory);
        let Some(StoreError(error)) = error else { return };
        let (first, report) = earlier.map_or((now, None), |outage| (outage.first, outage.report));
        let report = report.filter(|(since, _)| now - *since < REPORT_AGE_MAX).or_else(|| {
            let error: String = error.chars().take(REPORT_CHARS_MAX).collect();
            (FAILING_MIN <= now - first).then(|| (now, format!("requests to the store keep failing: {error}")))
        });
        self.outages.insert(kind, Outage { first, last: now, report });
    }

    fn failure(&self, now: Instant) -> Option<String> {
        let mut current = self.outages.values().filter(|outage| now - outage.last <= self.memory);
        current.find_map(|outage| Some(outage.report.as_ref()?.1.clone()))
    }
}

impl ObjectStore for Monitored {
    fn put(&self, key: &str, bytes: Vec<u8>) -> Stored<()> {
        self.request("write", key, |store| store.put(key, bytes))
    }

    fn get(&self, key: &str) -> Stored<Option<Vec<u8>>> {
        self.request("read", key, |store| store.get(key))
    }

    fn get_range(&self, key: &str, range: Range<u64>) -> Stored<Option<Vec<u8>>> {
        self.request("read", key, |store| store.get_range(key, range))
    }

    fn list(&self, folder: &str) -> Stored<Vec<String>> {
        self.request("list", folder, |store| store.list(folder))
    }

    fn delete(&self, key: &str) -> Stored<()> {
        self.request("delete", key, |store| store.delete(key))
    }

    fn delete_folder(&self, folder: &str) -> Stored<()> {
        self.request("delete", folder, |store| store.delete_folder(folder))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays one minute for each character: `x` is a failed write, `w` a successful one, and `.` none. A listing succeeds in
    /// each. Returns the minute of the reported error.
    fn reported(minutes: &str) -> Option<u32> {
        let (mut health, mut now) = (Health { memory: FAILING_MIN, outages: BTreeMap::new() }, Instant::now());
        for (minute, event) in minutes.chars().enumerate() {
            now += Duration::from_secs(60);
            if event != '.' {
                health.on_result("write", (event == 'x').then(|| StoreError(minute.to_string())).as_ref(), now);
            }
            health.on_result("list", None, now);
        }
        health.failure(now).map(|report| report.rsplit(' ').next().unwrap().parse().unwrap())
    }

    #[test]
    fn only_a_lasting_outage_is_reported_and_its_text_rarely_changes() {
        for (minutes, expected) in [
            ("xxx", None),
            ("x...", None),
            ("xxxx", Some(3)),
            ("x..x..x.", Some(3)),
            ("xxxxxxxxxxxxx", Some(3)),
            ("xxxxxxxxxxxxxx", Some(13)),
            ("xxxxw", None),
            ("xxwxxx", None),
            ("xxxx....", None),
            ("xxxx....x", None),
        ] {
            assert_eq!(reported(minutes), expected, "{minutes}");
        }
    }
}
