//! A controller and brokers with TLS between them. Each runs in a control group, from which it learns its limit.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use ottla_harness::apache_kafka::as_its_script_does;
use ottla_harness::cgroup::Cgroup;
use ottla_harness::java::Jars;
use ottla_harness::ottla_broker::anonymous_bytes;
use ottla_harness::ports;
use ottla_test_clients::Peer;
use ottla_test_cluster::{Cluster, Shape, TIMEOUT, until};
use ottla_wire::MetadataResponse;

use crate::Setup;
use crate::client::{Listeners, PASSWORD};
use crate::topics::metadata;

const CONTROLLER: i32 = 1;
pub(crate) const BROKERS: [i32; 3] = [2, 3, 4];
/// A further broker that only follows one topic, so that it can be frozen while the others must stay in service.
pub(crate) const FROZEN_BROKER: i32 = 5;

pub(crate) struct Pods {
    pub(crate) cluster: Cluster,
    /// Dropped after the processes.
    cgroups: BTreeMap<i32, Cgroup>,
    pub(crate) listeners: Listeners,
    pub(crate) setup: Setup,
}

impl Pods {
    pub(crate) fn new(setup: Setup) -> Result<Pods> {
        let mut addresses = BTreeMap::<i32, SocketAddr>::new();
        let mut cgroups = BTreeMap::<i32, Cgroup>::new();
        for id in BROKERS {
            let host = format!("127.0.0.{}", id + 1);
            addresses.insert(id, format!("{host}:{}", ports::free_on::<1>(&host)?[0]).parse()?);
        }
        for id in CONTROLLER..FROZEN_BROKER {
            let cgroup = cgroups.entry(id).or_default();
            cgroup.limit_memory(setup.limit_mib << 20)?;
            cgroup.limit_cpu(None)?;
        }
        let common = format!(
            "listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:SSL,CONTROLLERS:SSL,USERS:SASL_SSL\n\
             sasl.enabled.mechanisms=PLAIN\n\
             listener.name.users.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
             user_heavy={PASSWORD} user_modest={PASSWORD};\n\
             log.retention.check.interval.ms=2000\nlog.cleaner.backoff.ms=1000\n\
             broker.session.timeout.ms={}",
            setup.session_ms
        );
        let cluster = Cluster::formatted(Shape::Separate { controllers: 1, brokers: 4 }, |id| {
            let listener = addresses.get(&id).map(|address| format!("listeners+=USERS://{address}"));
            listener.into_iter().chain([common.clone()]).collect()
        })?;
        let listeners = Listeners::new(addresses.into_values().collect(), &cluster.folder().join("authority.pem"))?;
        let mut pods = Pods { cluster, cgroups, listeners, setup };
        (CONTROLLER..FROZEN_BROKER).try_for_each(|id| pods.start(id))?;
        (0..3).try_for_each(|place| until("the broker serves", || pods.connect(place).map(|_| Some(()))))?;
        Ok(pods)
    }

    pub(crate) fn start(&mut self, id: i32) -> Result<()> {
        let mut kafka = None;
        if self.setup.is_kafka {
            // Strimzi gives the heap half of the limit, and ends a JVM that has run out of it.
            let java = kafka.insert(as_its_script_does(Jars::Kafka, &format!("{}m", self.setup.limit_mib / 2))?);
            java.args(["-XX:+ExitOnOutOfMemoryError", "-Djava.net.preferIPv4Stack=true"]);
            // The machine's DNS server must not affect the times.
            java.args(["-Djdk.net.hosts.file=/etc/hosts", "kafka.Kafka"]);
            java.arg(self.cluster.folder().join(format!("node-{id}/server.properties")));
        }
        self.cluster.start_node_through(id, |ours| self.cgroups.entry(id).or_default().wrap(&kafka.unwrap_or(ours)))
    }

    pub(crate) fn limit_cpu(&mut self, millicores: Option<u32>) -> Result<()> {
        self.cgroups.range_mut(..FROZEN_BROKER).try_for_each(|(_, cgroup)| cgroup.limit_cpu(millicores))
    }

    /// Connects to a broker's listener in plaintext, as a third user.
    pub(crate) fn connect(&self, place: usize) -> Result<Peer> {
        Ok(Peer::connect_within(&self.cluster.brokers()[&BROKERS[place]], TIMEOUT)?)
    }

    /// Returns the MiB in the process and in the sockets of the fullest broker. Version 1 of control groups does not charge sockets.
    pub(crate) fn memory(&mut self) -> Result<[u64; 2]> {
        self.cluster.all_run()?;
        let sockets = std::fs::read_to_string("/proc/net/tcp")?;
        let sockets = Vec::from_iter(sockets.lines().filter_map(|line| Some(line.split_once(':')?.1)));
        let mut fullest = [0, 0];
        for (id, &process) in BROKERS.into_iter().zip(&self.cluster.process_ids()[1..]) {
            // The local address is followed by a port, the peer and the state, and then by both queues.
            let local = format!(" {:08X}:", u32::from_ne_bytes([127, 0, 0, id as u8 + 1]));
            let own = sockets.iter().filter_map(|row| row.strip_prefix(&local));
            // The table can repeat rows while it changes.
            let rows = BTreeMap::from_iter(own.map(|row| (&row[..18], &row[22..39])));
            let queues = rows.values().flat_map(|both| both.split(':'));
            let queued = queues.map(|bytes| u64::from_str_radix(bytes, 16)).sum::<Result<u64, _>>()?;
            fullest = fuller(fullest, [anonymous_bytes(process)? >> 20, queued >> 20]);
        }
        Ok(fullest)
    }

    /// Checks that no broker was ever fenced, which would have moved its leadership, and that all are in sync.
    pub(crate) fn check_leaders(&self) -> Result<()> {
        let mut peer = self.connect(1)?;
        let answer = peer.ask(&metadata(), 9)?;
        let topic = peer.read::<MetadataResponse<'_>>(&answer).topics.iter().next().context("find the topic")?;
        for partition in &topic.partitions {
            ensure!(partition.leader_epoch == 0, "a broker was fenced");
            ensure!(partition.isr_nodes.len() == 3, "a replica fell out of sync");
        }
        Ok(())
    }
}

pub(crate) fn fuller(one: [u64; 2], other: [u64; 2]) -> [u64; 2] {
    std::cmp::max_by_key(one, other, |[process, sockets]| process + sockets)
}
