//! A combined node on the caller's thread and in virtual time, so that the same frames always have the same effect.

use std::sync::Arc;

use ottla_api::served::is_served;
use ottla_api::{Answer, Apis, Hooks, Listener, ListenerRole, Peer};
use ottla_commit_log::Files;
use ottla_config::{BrokerConfig, Properties};
use ottla_disk::Disk;
use ottla_node::{Node, Setup, format_if_new};
use ottla_peers::network::Alone;
use ottla_vocabulary::{Duration, Principal, Timestamp};
use ottla_waiting::Runtime;
use ottla_waiting::simulation::Simulated;
use ottla_wire::ApiKey;
use tempfile::TempDir;

use crate::requests::{LOGINS, TARGET, create_topic, frame};

pub(crate) const PROPERTIES: &str = "process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:9093
connections.max.reauth.ms=60000
group.initial.rebalance.delay.ms=0
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.num.partitions=1";

/// A running node with the topic [`TARGET`] and a group coordinator.
pub(crate) struct TestNode {
    pub(crate) apis: Arc<Apis>,
    pub(crate) runtime: Simulated,
    _folder: TempDir,
}

impl TestNode {
    pub(crate) fn start() -> TestNode {
        // In memory where possible: syncing would take most of the time.
        let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a temporary folder");
        let properties = Properties::parse(&format!("{PROPERTIES}\n{LOGINS}\nlog.dirs={}", folder.path().display()));
        let config = BrokerConfig::load(&properties.expect("valid syntax")).expect("a valid configuration").0;
        let files: Arc<dyn Files> = Arc::new(Disk::new(64));
        let runtime = Simulated::new(1);
        runtime.set_wall(Timestamp(1_700_000_000_000));
        format_if_new(&files, &config, 7, runtime.now()).expect("an empty folder can be formatted");
        let setup = Setup {
            store: None,
            files,
            config,
            seed: 8,
            volumes: None,
            runtime: Arc::new(runtime.clone()),
            network: Arc::new(Alone),
        };
        let starting = runtime.start(Node::start(setup));
        runtime.pass(runtime.now().instant + Duration::from_secs(1));
        let node = starting.take().expect("a single node waits for nobody").expect("the node starts");
        let node = TestNode { apis: Apis::new(node, Hooks::default()), runtime, _folder: folder };
        let find_coordinator = ottla_wire::FindCoordinatorRequest { key: TARGET.into(), ..Default::default() };
        assert!(node.handle(&create_topic(TARGET)) && node.handle(&frame(&find_coordinator, 0)));
        node
    }

    pub(crate) fn topic_id(&self) -> [u8; 16] {
        self.apis.node().image().topics.by_text(TARGET).expect("created at the start").id.0.0
    }

    /// Handles a super user's request on a listener that serves it. Returns whether it was answered within a second.
    pub(crate) fn handle(&self, frame: &[u8]) -> bool {
        let api = frame.first_chunk().and_then(|key| ApiKey::from_key(i16::from_be_bytes(*key)));
        let is_for_broker = api.is_none_or(|api| is_served(api, ListenerRole::Broker));
        let peer = peer(if is_for_broker { ListenerRole::Broker } else { ListenerRole::Controller });
        let answer = self.runtime.start(self.apis.handle(self.runtime.now(), &peer, frame).get());
        self.runtime.pass(self.runtime.now().instant + Duration::from_secs(1));
        matches!(answer.take(), Some(Answer::Reply(_)))
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        self.runtime.kill();
    }
}

pub(crate) fn peer(role: ListenerRole) -> Peer {
    let name = if role == ListenerRole::Broker { "PLAINTEXT" } else { "CONTROLLER" };
    let listener = Arc::new(Listener { name: name.to_owned(), role });
    Peer::new(Principal::anonymous(), ([127, 0, 0, 1], 40_000).into(), listener)
}
