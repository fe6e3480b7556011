//! What a run with diskless topics adds to [`trouble`](super::trouble): zones, a faulty store, an administrator who
//! switches `diskless.enable` on and off, clients that are routed to stand-ins, and enough concurrent writes that parcels
//! hold several partitions.
//!
//! The invariants of other runs apply unchanged. Once the faults stop, followers in other zones must download parcels
//! again, every writer must delete its parcels, and the sweep must remove the rest.

mod routed;
mod stream;

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_config::catalogue::DISKLESS_KEY;
use ottla_config::diskless::{PARCEL_MIN_BYTES, TIMEOUT_MS, WINDOW_MS};
use ottla_metadata::image::{Resource, ResourceType};
use ottla_vocabulary::Duration;
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};

use self::routed::Routed;
pub use self::routed::RoutedTally;
use self::stream::Stream;
use super::records::{self, Ledger, PARTITIONS};
use super::scenario::{Scenario, Trouble};
use super::{Cluster, transactions};
use crate::broken;
use crate::model::Kept;
use crate::random::Random;
use crate::store::{Damage, LATE_MS_MAX, SimulatedStore};

/// The properties that give a node a store.
pub const STORE: &str = "remote.log.storage.system.enable=true\nrsm.config.storage.backend.class=FileSystemStorage\n\
    rsm.config.storage.root=/unused\nrsm.config.chunk.size=300\nremote.log.manager.task.interval.ms=2000\n";

/// The topics that may be diskless.
const TOPICS: [&str; 4] = [records::TOPIC, transactions::OUTPUT, stream::TOPIC, routed::TOPIC];

pub(super) const TOPIC_RESOURCE: i8 = 2;
pub(super) const BROKER_RESOURCE: i8 = 4;

/// A parcel's life of 30 s, after a last probe or a transaction that has timed out.
const DELETED_WITHIN_MS: u64 = 90_000;

/// The sweep's two hours, beyond the five that [`Trouble::ClockJump`] can add.
const SWEPT_AFTER_MS: i64 = 8 * 3_600_000;

/// Counters of a run. They show that records travelled through the store, and that its faults had an effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DisklessTally {
    /// Ranges of parcels that followers downloaded before the faults stopped.
    pub downloads: u64,
    /// Uploads and downloads that failed.
    pub failures: u64,
    /// Steps after which a broker bypassed the store.
    pub bypassed: u64,
    /// Changes of `diskless.enable` that were acknowledged.
    pub switched: u64,
    /// Records that a pipelining producer wrote to a tiered topic.
    pub streamed: u64,
    /// Parcels that were left to the sweep.
    pub swept: u64,
    /// The activity of routed clients.
    pub routed: RoutedTally,
}

/// A kind of fault of the store.
#[derive(Clone, Copy, Debug)]
enum Fault {
    Slow,
    Hanging,
    Refusing,
    CutOff,
    LateWrites,
    Emptied,
    Damaging(Damage),
}

/// A store, with the faults that a seed enables.
pub(super) struct FaultyStore {
    pub(super) store: SimulatedStore,
    faults: Vec<Fault>,
}

/// The store, and the clients that only these runs have.
pub(super) struct Diskless {
    faulty: FaultyStore,
    random: Random,
    brokers: Range<usize>,
    stream: Option<Stream>,
    routed: Option<Routed>,
    /// The downloads and failures that each broker had counted at the last step.
    counted: BTreeMap<usize, [u64; 2]>,
    pub(super) tally: DisklessTally,
}

impl FaultyStore {
    /// Gives the nodes of a new cluster their zones and a store.
    pub(super) fn attach(cluster: &mut Cluster, random: &mut Random) -> FaultyStore {
        let store = SimulatedStore::new(random.number());
        store.bucket().is_like_s3 = random.percent(15);
        cluster.attach(&store);
        let zones = if random.percent(75) { 3 } else { 2 };
        let settings = draw_settings(random).map(|(key, value)| format!("{key}={value}\n")).concat();
        for place in 0..cluster.len() {
            let retention = "log.initial.task.delay.ms=1\nlog.retention.check.interval.ms=5000";
            cluster.configure(place, &format!("{STORE}{settings}broker.rack=zone-{}\n{retention}", place % zones));
        }
        let faults = [Fault::Slow, Fault::Hanging, Fault::Refusing, Fault::CutOff, Fault::LateWrites, Fault::Emptied];
        let faults = faults.into_iter().chain(Damage::ALL.map(Fault::Damaging)).filter(|_| random.percent(35));
        let faults: Vec<Fault> = faults.collect();
        tracing::info!(zones, settings, ?faults, "diskless");
        FaultyStore { store, faults }
    }

    /// Begins one of the enabled faults. It may affect only the node at `place`.
    pub(super) fn inject(&self, place: usize, random: &mut Random) {
        if self.faults.is_empty() {
            return;
        }
        let fault = self.faults[random.index(self.faults.len())];
        let percent = [10, 40, 100][random.index(3)];
        tracing::info!(?fault, percent, node = place + 1, "trouble of the store");
        let bucket = &mut *self.store.bucket();
        match fault {
            Fault::Slow => bucket.delay_ms_max = 10 * percent,
            Fault::Hanging => bucket.hanging_percent = percent,
            Fault::Refusing => bucket.failing_percent = percent,
            Fault::CutOff => _ = bucket.cut_off.insert(place as i32 + 1),
            Fault::LateWrites => bucket.late_percent = percent,
            Fault::Emptied => bucket.lose_parcels(),
            Fault::Damaging(damage) => bucket.damage = Some((damage, percent)),
        }
    }
}

impl Diskless {
    /// Gives the nodes of a new cluster their zones and a store.
    pub(super) fn attach(cluster: &mut Cluster, brokers: Range<usize>, mut random: Random) -> Diskless {
        let faulty = FaultyStore::attach(cluster, &mut random);
        let tally = DisklessTally::default();
        Diskless { faulty, random, brokers, stream: None, routed: None, counted: BTreeMap::new(), tally }
    }

    /// Makes the topics of the workloads diskless.
    pub(super) fn begin(&mut self, cluster: &mut Cluster, scenario: &Scenario) -> Kept {
        // A disk is replaced without regard to the replicas of these topics.
        if !scenario.troubles.contains(&Trouble::ReplacedDisk) {
            self.stream = Some(Stream::begin(cluster, self.brokers.clone())?);
            self.routed = Some(Routed::begin(cluster, self.brokers.clone(), self.random.fork())?);
        }
        for topic in TOPICS {
            if cluster.newest_image().is_some_and(|image| image.topics.by_text(topic).is_some()) {
                self.insist(cluster, (TOPIC_RESOURCE, topic), &[(DISKLESS_KEY, "true")])?;
            }
        }
        Ok(())
    }

    /// Starts some writes, and may change a setting or a fault of the store.
    pub(super) fn step(&mut self, cluster: &mut Cluster, ledger: &mut Ledger) -> Kept {
        for _ in 0..self.random.below(4) {
            let (asked, partition) = (self.any_broker(), self.random.below(PARTITIONS as u64) as i32);
            ledger.produce_unawaited(cluster, asked, partition, &mut self.random);
        }
        let asked = self.any_broker();
        self.stream.iter_mut().try_for_each(|stream| stream.advance(cluster, asked, true))?;
        match self.random.below(100) {
            0..7 => {
                let topic = TOPICS[self.random.index(TOPICS.len())];
                let value = if self.random.percent(65) { "true" } else { "false" };
                tracing::info!(topic, value, "switch");
                self.tally.switched +=
                    u64::from(set(cluster, asked, (TOPIC_RESOURCE, topic), &[(DISKLESS_KEY, value)])?);
            }
            7..9 => _ = set(cluster, asked, (BROKER_RESOURCE, ""), &draw_settings(&mut self.random))?,
            9..17 => self.faulty.inject(asked, &mut self.random),
            17..27 => self.heal(),
            _ => {}
        }
        for _ in 0..3 {
            cluster.pass(self.random.below(40))?; // many other steps take no time
            self.routed.iter_mut().try_for_each(|routed| routed.step(cluster))?;
        }
        self.count(cluster);
        Ok(())
    }

    /// Ends the faults of the store.
    pub(super) fn heal(&self) {
        self.faulty.store.bucket().heal();
    }

    /// Checks a cluster that has recovered.
    pub(super) fn audit(&mut self, cluster: &mut Cluster, ledger: &mut Ledger) -> Kept {
        if let Some(stream) = &mut self.stream {
            self.tally.streamed = stream.audit(cluster, self.brokers.start)?;
        }
        if let Some(routed) = &mut self.routed {
            self.tally.routed = routed.audit(cluster)?;
        }
        self.check_saving_returns(cluster, ledger)?;
        let store = &self.faulty.store;
        if !cluster.until(DELETED_WITHIN_MS, |_| store.bucket().undeleted.is_empty())? {
            broken!("running nodes have not deleted their parcels: {:?}", store.bucket().undeleted);
        }
        cluster.pass(500)?; // until the last deletions have taken effect
        self.tally.swept = store.bucket().parcels().count() as u64;
        (0..cluster.len()).for_each(|place| cluster.set_clock(place, SWEPT_AFTER_MS));
        if !cluster.until(LATE_MS_MAX, |_| store.bucket().parcels().next().is_none())? {
            broken!("the sweep leaves parcels behind: {:?}", store.bucket().parcels().collect::<Vec<_>>());
        }
        Ok(())
    }

    /// Checks that all followers in other zones than their leader's get new records from the store.
    fn check_saving_returns(&mut self, cluster: &mut Cluster, ledger: &mut Ledger) -> Kept {
        self.enable_parcels(cluster)?;
        let downloads = |cluster: &Cluster, place: usize| {
            cluster.node(place).map_or(0, |node| node.replicas.diskless_metrics().downloads)
        };
        let before: Vec<u64> = (0..cluster.len()).map(|place| downloads(cluster, place)).collect();
        let until = cluster.now().instant + Duration::from_secs(30);
        while let Some(place) =
            far_followers(cluster).into_iter().find(|place| downloads(cluster, *place) == before[*place])
        {
            if until <= cluster.now().instant {
                broken!("node {} of a healed cluster downloads no parcel", place + 1);
            }
            ledger.produce(cluster, self.brokers.start, 0, 5000)?;
            cluster.pass(300)?;
            // Brokers retry a config change for `request.timeout.ms`, so an old one may have overwritten our settings.
            self.enable_parcels(cluster)?;
        }
        Ok(())
    }

    /// Makes every batch of the main topic travel through the store.
    fn enable_parcels(&self, cluster: &mut Cluster) -> Kept {
        self.insist(cluster, (TOPIC_RESOURCE, records::TOPIC), &[(DISKLESS_KEY, "true")])?;
        self.insist(cluster, (BROKER_RESOURCE, ""), &[(PARCEL_MIN_BYTES, "0"), (TIMEOUT_MS, "1000")])
    }

    /// Adds what the brokers have counted since the last step. A new process counts from zero.
    fn count(&mut self, cluster: &Cluster) {
        let mut is_bypassed = false;
        for place in self.brokers.clone() {
            let metrics = cluster.node(place).map(|node| node.replicas.diskless_metrics()).unwrap_or_default();
            let now = [metrics.downloads, metrics.failed_uploads + metrics.failed_downloads];
            let before = self.counted.insert(place, now).unwrap_or_default();
            self.tally.downloads += now[0].saturating_sub(before[0]);
            self.tally.failures += now[1].saturating_sub(before[1]);
            is_bypassed |= metrics.is_bypassed;
        }
        self.tally.bypassed += u64::from(is_bypassed);
    }

    fn any_broker(&mut self) -> usize {
        self.brokers.start + self.random.index(self.brokers.len())
    }

    /// Changes settings of a cluster that has no faults, unless they have these values already.
    fn insist(&self, cluster: &mut Cluster, resource: (i8, &str), configs: &[(&str, &str)]) -> Kept {
        if is_set(cluster, resource, configs) {
            return Ok(());
        }
        let until = cluster.now().instant + Duration::from_secs(30);
        while !set(cluster, self.brokers.start, resource, configs)? {
            if until <= cluster.now().instant {
                broken!("a healthy cluster does not accept {configs:?} for {resource:?}");
            }
            cluster.pass(200)?;
        }
        Ok(())
    }
}

/// Draws the settings of the brokers. A batch of the workloads has about 100 bytes.
fn draw_settings(random: &mut Random) -> [(&'static str, &'static str); 3] {
    [
        (WINDOW_MS, ["1", "20", "20", "80", "250"][random.index(5)]),
        (PARCEL_MIN_BYTES, ["0", "0", "0", "0", "0", "1", "150", "500", "2000", "131072"][random.index(10)]),
        (TIMEOUT_MS, ["20", "300", "300", "1000", "1000", "1000", "1000", "10000"][random.index(8)]),
    ]
}

/// Returns the places of the followers of the first partition that are in another zone than its leader.
fn far_followers(cluster: &Cluster) -> Vec<usize> {
    let Some(image) = cluster.newest_image() else { return Vec::new() };
    let rack = |node| image.cluster.broker(node)?.rack.as_deref();
    let first = image.topics.by_text(records::TOPIC).and_then(|topic| topic.partitions.values().next());
    let Some(partition) = first else { return Vec::new() };
    let far = partition.replicas.iter().filter(|node| rack(**node) != partition.leader.and_then(rack));
    far.map(|node| node.0 as usize - 1).collect()
}

/// Returns whether the newest metadata has these settings.
fn is_set(cluster: &Cluster, (kind, name): (i8, &str), configs: &[(&str, &str)]) -> bool {
    let Some(image) = cluster.newest_image() else { return false };
    let resource = Resource::new(ResourceType(kind), name);
    configs.iter().all(|(key, value)| image.configs.value(&resource, key) == Some(value))
}

/// Changes settings, and removes those with an empty value. Returns whether that was acknowledged.
pub(super) fn set(
    cluster: &mut Cluster,
    asked: usize,
    (resource_type, name): (i8, &str),
    configs: &[(&str, &str)],
) -> Kept<bool> {
    let configs = configs.iter().map(|(name, value)| AlterableConfig {
        name: (*name).into(),
        config_operation: value.is_empty().into(),
        value: Some((*value).into()),
    });
    let resource = AlterConfigsResource { resource_type, resource_name: name.into(), configs: configs.collect() };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
    let Some(bytes) = cluster.ask(asked, &request, 1, 1000)? else { return Ok(false) };
    let response: IncrementalAlterConfigsResponse<'_> = cluster.read(&bytes, 1)?;
    Ok(response.responses.iter().all(|one| one.error_code == 0))
}
