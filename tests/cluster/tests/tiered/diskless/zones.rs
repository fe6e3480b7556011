//! A cluster in three racks with its store. Brokers reach each other through links, and clients reach them through
//! gates. Both count bytes. The checks of a test connect directly.

use std::collections::BTreeMap;
use std::fmt;

use anyhow::{Result, ensure};
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ClientError, ConfigChange, Effect, NewTopic, Settings};
use ottla_harness::s3::S3Server;
use ottla_harness::{http, ports};
use ottla_test_cluster::link::Link;
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_wire::ApiKey;
use tempfile::TempDir;

use super::cloud::Cloud;
use super::gate::{self, Gate};
use super::seat::{Route, Seat};
use crate::on_s3;

pub(super) const ZONES: usize = 3;

/// The listeners that have gates.
const LISTENERS: [&str; 5] = ["COUNTED", "MAPPED", "ZONE0", "ZONE1", "ZONE2"];

pub(super) const DISKLESS: &str = "diskless.enable=true";

/// Properties with which every record goes through the store, however small its batch and however busy the machine.
pub(super) const PATIENT: [&str; 2] = ["ottla.diskless.parcel.min.bytes=0", "ottla.diskless.timeout.ms=10000"];

pub(super) struct Zones {
    pub(super) cluster: Cluster,
    pub(super) cloud: Cloud,
    pub(super) server: S3Server,
    links: Vec<Link>,
    gates: BTreeMap<(i32, &'static str), Gate>,
    _folder: TempDir,
}

/// The error that a routed client was sent to the real leader.
#[derive(Debug)]
pub(super) struct Detour(pub(super) String);

impl fmt::Display for Detour {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

pub(super) fn zone_of(broker: i32) -> usize {
    broker as usize % ZONES
}

/// Returns the properties that open a broker's [`LISTENERS`], and route the clients of all but the first.
fn listener_properties(ports: &[u16], protocol: &str) -> Vec<String> {
    let each_zone = |entry: fn(usize) -> String| Vec::from_iter((0..ZONES).map(entry)).join(",");
    let plain = LISTENERS.map(|name| format!("{name}:PLAINTEXT")).join(",");
    let listeners = LISTENERS.iter().zip(ports).map(|(name, port)| format!("listeners+={name}://127.0.0.1:{port}"));
    Vec::from_iter(listeners.chain([
        format!("listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:{protocol},CONTROLLERS:{protocol},{plain}"),
        format!("ottla.diskless.listener.zones={}", each_zone(|zone| format!("ZONE{zone}:zone-{zone}"))),
        "ottla.diskless.address.listeners=MAPPED".to_owned(),
        format!("ottla.diskless.address.zones={}", each_zone(|zone| format!("{}=zone-{zone}", gate::address_of(zone)))),
    ]))
}

impl Zones {
    /// Starts a cluster and runs a test. A failure panics, so that the logs of the nodes are kept.
    pub(super) fn run<T>(shape: Shape, more: &[&str], test: impl FnOnce(&mut Zones) -> Result<T>) -> T {
        let mut zones = Zones::start(shape, more).unwrap();
        let result = zones.wait_until_ready().and_then(|()| test(&mut zones)).unwrap();
        assert_eq!(zones.cluster.complaints(), [""; 0]);
        result
    }

    /// Like [`Zones::run`], but starts over after a [`Detour`]. A stand-in rightly causes one if its leader stalls for three
    /// seconds, which happens on a busy machine.
    pub(super) fn run_without_detour(shape: Shape, more: &[&str], test: fn(&mut Zones) -> Result<()>) {
        const ATTEMPTS: usize = 3;
        for attempt in 1..=ATTEMPTS {
            let detour = Zones::run(shape, more, |zones| match test(zones) {
                Err(error) if attempt < ATTEMPTS && error.is::<Detour>() => Ok(Some(error)),
                result => result.map(|()| None),
            });
            let Some(detour) = detour else { return };
            println!("starting over: {detour:#}");
        }
    }

    fn start(shape: Shape, more: &[&str]) -> Result<Zones> {
        let folder = tempfile::tempdir()?;
        let server = S3Server::start(folder.path())?;
        let cloud = Cloud::before(&server)?;
        let mut common = on_s3(cloud.port, "");
        common.retain(|line| !line.starts_with("remote.log.manager.task.interval.ms"));
        // The default. With the interval of other tests, a busy controller fences brokers, however long their sessions are.
        common.push("broker.heartbeat.interval.ms=2000".to_owned());
        common.extend(more.iter().map(|&line| line.to_owned()));
        let (brokers, protocol) = match shape {
            Shape::Combined(count) => (1..=count, "PLAINTEXT"),
            Shape::Separate { controllers, brokers } => (controllers + 1..=controllers + brokers, "SSL"),
            _ => anyhow::bail!("{shape:?} has no zones"),
        };
        let ports = brokers.map(|id| Ok((id, ports::free::<{ LISTENERS.len() }>()?)));
        let ports = ports.collect::<Result<BTreeMap<_, _>>>()?;
        let mut cluster = Cluster::formatted(shape, |id| {
            let listeners = ports.get(&id).map(|ports| listener_properties(ports, protocol)).unwrap_or_default();
            [common.clone(), listeners, vec![format!("broker.rack=zone-{}", zone_of(id))]].concat()
        })?;
        for controller in cluster.ids().into_iter().filter(|id| !ports.contains_key(id)) {
            cluster.start_node(controller)?;
        }
        let (mut links, mut gates) = (Vec::new(), BTreeMap::new());
        for (id, ports) in ports {
            for (name, port) in LISTENERS.into_iter().zip(ports) {
                gates.insert((id, name), Gate::before(([127, 0, 0, 1], port).into())?);
            }
            let advertised = LISTENERS.map(|name| format!("{name}://{}", gates[&(id, name)].address));
            links.push(cluster.start_node_advertising(id, &advertised)?);
        }
        Ok(Zones { cluster, cloud, server, links, gates, _folder: folder })
    }

    /// A topic that is created earlier would lack the brokers that register later.
    fn wait_until_ready(&self) -> Result<()> {
        until("all brokers are ready", || {
            let probe = |id| http::get(self.cluster.metrics_address(id), "/readyz");
            let pages = self.cluster.ids().into_iter().map(probe).collect::<Result<Vec<_>>>()?;
            Ok(pages.iter().all(|page| page.starts_with("HTTP/1.1 200")).then_some(()))
        })
    }

    /// Places a client in a zone, modulo their number.
    pub(super) fn seat(&self, name: &str, route: Route, zone: usize) -> Seat {
        let gates = self.gates.iter().filter(|((_, listener), _)| *listener == route.listener(zone % ZONES));
        let brokers = gates.map(|((id, _), gate)| (*id, gate.address.to_string())).collect();
        Seat { route, client_id: route.client_id(name, zone % ZONES), brokers }
    }

    /// Places a client in another zone than the leader of a topic's first partition.
    pub(super) fn far_seat(&mut self, name: &str, route: Route, topic: &str) -> Result<Seat> {
        let leader = self.cluster.partitions(topic)?[0].leader;
        Ok(self.seat(name, route, zone_of(leader) + 1))
    }

    /// Returns the bytes between clients and the brokers of other zones, for the selected client ids and API keys.
    pub(super) fn far_bytes(&self, is_wanted: impl Fn(&str, i16) -> bool) -> u64 {
        let is_far = |id: &str, broker| gate::zone_of(id) != Some(zone_of(broker));
        self.gates
            .iter()
            .map(|((broker, _), gate)| gate.bytes(|id, key| is_far(id, *broker) && is_wanted(id, key)))
            .sum()
    }

    /// Checks that a client has sent requests of one type, and none to another zone if it is routed.
    pub(super) fn ensure_near(&self, seat: &Seat, api: ApiKey) -> Result<()> {
        let is_wanted = |id: &str, key| id == seat.client_id && key == api as i16;
        let (far, all) =
            (self.far_bytes(is_wanted), self.gates.values().map(|gate| gate.bytes(is_wanted)).sum::<u64>());
        ensure!(0 < all, "{} has sent no {api:?}", seat.client_id);
        let detour = Detour(format!("{far} of {all} bytes of {api:?} crossed zones for {}", seat.client_id));
        ensure!(far == 0 || seat.route == Route::Unrouted, detour);
        Ok(())
    }

    /// Creates a topic with a replica in each rack. `configs` are separated by spaces.
    pub(super) fn create(&mut self, name: &str, partitions: usize, configs: &str) -> Result<()> {
        let pairs = configs.split(' ').filter_map(|pair| pair.split_once('=')).chain([("min.insync.replicas", "2")]);
        let topic = NewTopic {
            name: name.to_owned(),
            partitions: Some(partitions as i32),
            replication_factor: Some(3),
            config: pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        };
        self.administer(async |admin| match admin.topic(name).await? {
            Some(_) => Ok(()),
            None => admin.create_topic(&topic).await,
        })?;
        self.cluster.wait_until_in_sync(name)
    }

    pub(super) fn switch(&self, topic: &str, is_diskless: bool) -> Result<()> {
        self.set((ResourceType::Topic, topic), "diskless.enable", &is_diskless.to_string())
    }

    pub(super) fn set(&self, resource: (ResourceType, &str), key: &str, value: &str) -> Result<()> {
        let changes = BTreeMap::from([(key.to_owned(), ConfigChange::Set(value.to_owned()))]);
        self.administer(async |admin| admin.alter_config(resource, &changes, Effect::Apply).await)
    }

    /// Repeats `act` until it succeeds.
    pub(super) fn administer<T>(&self, act: impl AsyncFn(&mut Admin) -> Result<T, ClientError>) -> Result<T> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let brokers = Vec::from_iter(self.cluster.brokers().into_values());
        let attempt = async move || act(&mut Admin::connect(&brokers, Settings::default()).await?).await;
        until("the brokers accept a change", || Ok(Some(runtime.block_on(Box::pin(attempt()))?)))
    }

    /// Returns the bytes between the brokers' listeners, in both directions. The replicas of a partition never share a
    /// rack, so all replication is between zones.
    pub(super) fn crossed_bytes(&self) -> u64 {
        self.links.iter().map(Link::received_bytes).sum()
    }

    /// Returns the sum of all brokers' series whose names and labels contain all `parts`. There must be one.
    pub(super) fn metric(&self, parts: &[&str]) -> Result<f64> {
        let mut values = Vec::new();
        for id in self.cluster.ids() {
            let page = http::get(self.cluster.metrics_address(id), "/metrics")?;
            let is_wanted = |line: &&str| !line.starts_with('#') && parts.iter().all(|part| line.contains(part));
            for line in page.lines().filter(is_wanted) {
                values.push(line.rsplit(' ').next().unwrap_or_default().parse::<f64>()?);
            }
        }
        ensure!(!values.is_empty(), "no broker has a metric with {parts:?}");
        Ok(values.iter().sum())
    }

    pub(super) fn ensure_in_sync(&self) -> Result<()> {
        let partitions = self.metric(&["kafka_server_replicamanager_underreplicatedpartitions"])?;
        ensure!(partitions == 0.0, "{partitions} partitions have a replica that is out of sync");
        Ok(())
    }

    /// Repeats `act` until the store has received at least `bytes` in parcels during it, and at most `crossed_max` have
    /// passed between the brokers. A broker that is slow to read its log sends the bytes instead, which is not a failure.
    /// Returns the number of rounds.
    pub(super) fn through_store(
        &self,
        bytes: usize,
        crossed_max: Option<usize>,
        mut act: impl FnMut(usize) -> Result<()>,
    ) -> Result<usize> {
        const ROUNDS_MAX: usize = 10;
        let mut rounds = Vec::new();
        for round in 0..ROUNDS_MAX {
            let before = (self.cloud.counts().parcel_bytes, self.crossed_bytes());
            act(round)?;
            let (stored, crossed) = (self.cloud.counts().parcel_bytes - before.0, self.crossed_bytes() - before.1);
            if bytes as u64 <= stored && crossed_max.is_none_or(|most| crossed <= most as u64) {
                return Ok(round + 1);
            }
            rounds.push((stored, crossed));
        }
        anyhow::bail!("{bytes} bytes never went through the store alone; stored and crossed: {rounds:?}")
    }

    /// Returns the logs of a partition's replicas.
    pub(super) fn logs(&mut self, topic: &str, partition: usize) -> Result<Vec<Vec<u8>>> {
        let replicas = self.cluster.partitions(topic)?.swap_remove(partition).replicas;
        replicas.into_iter().map(|id| self.cluster.files_of(id, topic, partition)).collect()
    }

    pub(super) fn wait_for_equal_logs(&mut self, topic: &str) -> Result<()> {
        for partition in 0..self.cluster.partitions(topic)?.len() {
            until(&format!("the replicas of {topic}-{partition} are equal"), || {
                let logs = self.logs(topic, partition)?;
                Ok(logs.iter().all(|log| *log == logs[0]).then_some(()))
            })?;
        }
        Ok(())
    }
}
