//! Three nodes of one side with their disks and links, and the client that loads them.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_harness::certificates::Certificates;
use ottla_harness::cgroup::Cgroup;
use ottla_harness::ports;
use ottla_harness::volume::Volume;
use ottla_test_clients::install;
use ottla_test_cluster::Cluster;
use ottla_test_cluster::link::Condition;
use serde_json::Value;
use tempfile::TempDir;

use super::loads::{Load, TLS};
use super::{Flags, Side};
use crate::server::Whose;
use crate::spread;

/// The settings of all sides. Each run of the client has new groups, which should not wait for more members.
const SETTINGS: [&str; 2] = ["min.insync.replicas=2", "group.initial.rebalance.delay.ms=0"];

const PROTOCOLS: &str =
    "listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLERS:PLAINTEXT,SECURE:SSL";

/// The size of a sparse volume. It holds a search of the default length that reaches 200,000 records a second.
const VOLUME_MIB: u32 = 6144;

/// The surroundings of the nodes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Setup {
    /// This machine as it is. The nodes have a second listener, with TLS.
    Plain,
    /// Each node has a disk that takes 3,000 writes a second.
    SlowDisks,
    /// A round trip between brokers takes 2 ms.
    Distant,
    /// The nodes see this many cores, which must be below 64.
    Cores(u32),
}

/// A running cluster. The fields are dropped in order, and the nodes must end before their disks go.
pub struct Rig {
    cluster: Cluster,
    client: PathBuf,
    authority: PathBuf,
    tls_port: u16,
    _throttle: Cgroup,
    _volumes: Vec<Volume>,
    _folder: TempDir,
}

impl Rig {
    /// Starts the nodes, and waits until they serve.
    ///
    /// # Errors
    /// When a node fails, or the machine lacks something that the setup needs.
    pub fn start(side: Side, setup: Setup, flags: &Flags) -> Result<Rig> {
        let client = install::load_generator()?;
        // The volumes are in memory. On a disk, the three nodes would wait for each other's syncs.
        let folder = tempfile::tempdir_in("/dev/shm").context("make a folder in /dev/shm")?;
        let certificates = Certificates::create(folder.path())?;
        let tls_ports = ports::free::<3>()?;
        let mut volumes = Vec::new();
        let mut throttle = Cgroup::default();
        if setup == Setup::SlowDisks {
            for id in ["1", "2", "3"] {
                let volume = Volume::mount(&folder.path().join(id), VOLUME_MIB)?;
                throttle.limit_writes(volume.path().metadata()?.dev(), 3000)?;
                volumes.push(volume);
            }
        }
        let whose = if side == Side::Kafka { Whose::TunedKafka } else { Whose::Ottla };
        let mut cluster = Cluster::formatted(whose.shape(3, false), |id| {
            let index = id as usize - 1;
            let mut lines = whose.tuning();
            lines.extend(SETTINGS.map(str::to_owned));
            lines.extend(volumes.get(index).map(|volume| format!("log.dirs={}/data", volume.path().display())));
            if setup == Setup::Plain {
                lines.extend([format!("listeners+=SECURE://127.0.0.1:{}", tls_ports[index]), PROTOCOLS.to_owned()]);
                lines.extend(certificates.broker_properties());
            }
            lines.extend_from_slice(flags.settings(side));
            lines
        })?;
        let baseline = flags.baseline.as_ref().filter(|_| side == Side::Baseline);
        ensure!(
            side != Side::Baseline || baseline.is_some(),
            "--baseline must name a broker; or leave it out of --sides"
        );
        for id in cluster.ids() {
            if setup == Setup::Distant {
                cluster.link_node(id, &[])?.set(Condition::Distant(Duration::from_millis(2)));
            }
            cluster.start_node_through(id, |mut command| {
                if let Some(baseline) = baseline {
                    let own = std::mem::replace(&mut command, Command::new(baseline));
                    command.args(own.get_args());
                }
                if let Setup::Cores(count) = setup { with_cores(&command, count) } else { command }
            })?;
        }
        spread::create_topic(&mut cluster, "ready", 3)?;
        cluster.process_ids().into_iter().try_for_each(|process| throttle.add(process))?;
        Ok(Rig {
            cluster,
            client,
            authority: certificates.authority,
            tls_port: tls_ports[0],
            _throttle: throttle,
            _volumes: volumes,
            _folder: folder,
        })
    }

    /// Returns the nodes' processes.
    pub fn process_ids(&self) -> Vec<u32> {
        self.cluster.process_ids()
    }

    /// Runs the client, and returns its figures. A rate of 0 is unbounded.
    ///
    /// # Errors
    /// When a node has ended, a write fails, or a group does not receive every record once.
    pub fn apply(&mut self, load: &Load, rate: u32, seconds: u64) -> Result<Value> {
        let mut client = Command::new(&self.client);
        if load.name == TLS {
            client.arg(format!("-brokers=127.0.0.1:{}", self.tls_port)).arg("-tls-ca").arg(&self.authority);
        } else {
            client.arg(format!("-brokers={}", self.cluster.brokers()[&1]));
        }
        let processes: Vec<String> = self.process_ids().iter().map(u32::to_string).collect();
        client.args([
            format!("-pids={}", processes.join(",")),
            format!("-rate={rate}"),
            format!("-duration={seconds}s"),
        ]);
        client.args(["-warm-up=500ms", "-timeout=90s"]).args(load.flags.split_whitespace());
        let output = client.output().context("start the load generator")?;
        self.cluster.all_run()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
        serde_json::from_slice(&output.stdout).context("read the load generator's figures")
    }
}

/// Returns a command whose program sees `count` cores, because `strace` rewrites the mask that the kernel returns.
fn with_cores(command: &Command, count: u32) -> Command {
    let mask = ((1_u64 << count) - 1).swap_bytes();
    let mut strace = Command::new("strace");
    // Without -f, only the main thread is traced. It counts the cores, and serves no requests.
    strace.args(["-D", "-qq", "-o", "/dev/null", "--trace=sched_getaffinity"]);
    strace.arg(format!("--inject=sched_getaffinity:poke_exit=@arg3={mask:016x}"));
    strace.arg(command.get_program()).args(command.get_args());
    strace
}
