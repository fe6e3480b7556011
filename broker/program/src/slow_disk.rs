//! Tests that a hanging disk stalls only its own partitions, however few threads there are.

use std::io::IoSlice;
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ottla_api::{Answer, Apis, Hooks, Listener, ListenerRole, Peer};
use ottla_commit_log::{Descriptor, Entry, FileError, FileMetadata, Files, HeldLock, LogFile};
use ottla_config::{BrokerConfig, Properties};
use ottla_disk::Disk;
use ottla_node::{Node, Setup, format_if_new};
use ottla_peers::network::Alone;
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::{Principal, Timestamp};
use ottla_waiting::{MaybeReady, Runtime};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::frame::request_frame;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    CreateTopicsRequest, DeleteTopicsRequest, FetchRequest, FindCoordinatorRequest, HeartbeatRequest,
    InitProducerIdRequest, ListOffsetsRequest, Message, MetadataRequest, ProduceRequest, Records,
};
use parking_lot::{Condvar, Mutex};

use crate::shell::Clocks;
use crate::threads::Threads;

/// The operations that hang.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Hangs {
    #[default]
    Nothing,
    Everything,
    Syncs,
}

/// A disk on which everything below one folder can hang.
#[derive(Clone, Debug)]
struct SlowDisk {
    disk: Disk,
    slow: PathBuf,
    gate: Arc<(Mutex<Hangs>, Condvar)>,
}

#[derive(Debug)]
struct SlowFile<T> {
    file: T,
    path: PathBuf,
    disk: SlowDisk,
}

impl SlowDisk {
    fn set(&self, hangs: Hangs) {
        *self.gate.0.lock() = hangs;
        self.gate.1.notify_all();
    }

    /// Waits as long as the disk hangs.
    fn pass(&self, path: &Path, is_sync: bool) {
        if path.starts_with(&self.slow) {
            let mut hangs = self.gate.0.lock();
            while *hangs == Hangs::Everything || (*hangs == Hangs::Syncs && is_sync) {
                self.gate.1.wait(&mut hangs);
            }
        }
    }

    fn wrap<T>(&self, path: &Path, file: T) -> SlowFile<T> {
        SlowFile { file, path: path.to_owned(), disk: self.clone() }
    }
}

impl Files for SlowDisk {
    fn file(&self, path: &Path) -> Arc<dyn LogFile> {
        Arc::new(self.wrap(path, self.disk.file(path)))
    }

    fn create(&self, path: &Path) -> Result<Arc<dyn LogFile>, FileError> {
        self.pass(path, false);
        Ok(Arc::new(self.wrap(path, self.disk.create(path)?)))
    }

    fn facts(&self, path: &Path) -> Result<Option<FileMetadata>, FileError> {
        self.pass(path, false);
        self.disk.facts(path)
    }

    fn list(&self, folder: &Path) -> Result<Vec<Entry>, FileError> {
        self.pass(folder, false);
        self.disk.list(folder)
    }

    fn create_folder(&self, path: &Path) -> Result<(), FileError> {
        self.pass(path, false);
        self.disk.create_folder(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), FileError> {
        self.pass(from, false);
        self.disk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> Result<(), FileError> {
        self.pass(path, false);
        self.disk.remove(path)
    }

    fn remove_folder(&self, path: &Path) -> Result<(), FileError> {
        self.pass(path, false);
        self.disk.remove_folder(path)
    }

    fn sync_folder(&self, folder: &Path) -> Result<(), FileError> {
        self.pass(folder, true);
        self.disk.sync_folder(folder)
    }

    fn memory(&self) -> Option<String> {
        self.disk.memory()
    }

    fn lock(&self, path: &Path) -> Result<Box<dyn HeldLock>, FileError> {
        Ok(Box::new(self.wrap(path, self.disk.lock(path)?)))
    }
}

impl HeldLock for SlowFile<Box<dyn HeldLock>> {
    fn sync_together(&self, folders: &[&Path]) -> Result<bool, FileError> {
        folders.iter().for_each(|folder| self.disk.pass(folder, true));
        self.file.sync_together(folders)
    }
}

impl LogFile for SlowFile<Arc<dyn LogFile>> {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.disk.pass(&self.path, false);
        self.file.read_at(position, buffer)
    }

    fn write_at(&self, position: u64, slices: &[IoSlice<'_>]) -> Result<(), FileError> {
        self.disk.pass(&self.path, false);
        self.file.write_at(position, slices)
    }

    fn sync(&self) -> Result<(), FileError> {
        self.disk.pass(&self.path, true);
        self.file.sync()
    }

    fn forget_cached(&self, from: u64) -> Result<(), FileError> {
        self.file.forget_cached(from)
    }

    fn length(&self) -> Result<u64, FileError> {
        self.disk.pass(&self.path, false);
        self.file.length()
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        self.disk.pass(&self.path, false);
        self.file.truncate(length)
    }

    fn unreadable(&self) -> Option<Range<u64>> {
        self.file.unreadable()
    }

    fn descriptor(&self) -> Result<Arc<dyn Descriptor>, FileError> {
        self.disk.pass(&self.path, false);
        Ok(Arc::new(self.disk.wrap(&self.path, self.file.descriptor()?)))
    }
}

impl Descriptor for SlowFile<Arc<dyn Descriptor>> {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.disk.pass(&self.path, false);
        self.file.read_at(position, buffer)
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        self.file.read_cached(position, buffer)
    }

    fn sync(&self) -> Result<(), FileError> {
        self.disk.pass(&self.path, true);
        self.file.sync()
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        self.file.fd()
    }
}

struct Broker {
    apis: Arc<Apis>,
    disk: SlowDisk,
    threads: Arc<Threads>,
    peer: Peer,
}

/// Far longer than any request takes that avoids the hanging disk.
const SOON: Duration = Duration::from_secs(60);

impl Broker {
    /// Starts a broker with two log directories, of which the second can hang.
    async fn start(folder: &Path) -> Broker {
        let (healthy, slow) = (folder.join("healthy"), folder.join("slow"));
        let text = format!(
            "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093\n\
             log.dirs={},{}\noffsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\n",
            healthy.display(),
            slow.display()
        );
        let config = BrokerConfig::load(&Properties::parse(&text).unwrap()).unwrap().0;
        let disk = SlowDisk { disk: Disk::new(64), slow, gate: Arc::default() };
        let threads = Threads::new(Clocks::start(), 2).unwrap();
        let files: Arc<dyn Files> = Arc::new(disk.clone());
        format_if_new(&files, &config, 7, threads.now()).unwrap();
        let runtime = Arc::clone(&threads) as Arc<dyn Runtime>;
        let network = Arc::new(Alone);
        let setup = Setup { files, config, seed: 9, volumes: None, store: None, runtime, network };
        let node = Node::start(setup).await.unwrap();
        let listener = Arc::new(Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker });
        let peer = Peer::new(Principal::anonymous(), ([127, 0, 0, 1], 40_000).into(), listener);
        Broker { apis: Apis::new(node, Hooks::default()), disk, threads, peer }
    }

    /// Sends a request. The task's result is whether it got a response.
    fn send<'a, M: Message<'a>>(&self, request: &M, version: i16) -> tokio::task::JoinHandle<bool> {
        let frame = request_frame(request, version, 5, Some("test")).unwrap().into_bytes();
        let (apis, peer, now) = (Arc::clone(&self.apis), self.peer.clone(), self.threads.now());
        tokio::spawn(async move {
            let answer = match apis.handle(now, &peer, &frame[4..]) {
                MaybeReady::Now(answer) => answer,
                MaybeReady::Later(answer) => answer.await,
            };
            matches!(answer, Answer::Reply(_))
        })
    }

    async fn is_answered<'a, M: Message<'a>>(&self, request: &M, version: i16) -> bool {
        tokio::time::timeout(SOON, self.send(request, version)).await.is_ok_and(|answered| answered.unwrap())
    }

    async fn create(&self, name: &'static str, configs: &[(&'static str, &'static str)]) {
        let config = |(name, value): &(&'static str, &'static str)| CreatableTopicConfig {
            name: (*name).into(),
            value: Some((*value).into()),
        };
        let assignment = CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1].into() };
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![assignment].into(),
            configs: configs.iter().map(config).collect(),
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 30_000, validate_only: false };
        assert!(self.is_answered(&request, 7).await, "create {name}");
    }

    /// Creates two topics: the first on the healthy disk, the second on the one that can hang.
    async fn two_topics(&self, configs: &[(&'static str, &'static str)]) -> [&'static str; 2] {
        let topics = ["flights", "quakes"];
        for topic in topics {
            self.create(topic, configs).await;
            assert!(self.is_answered(&list(topic), 8).await, "its log is made when it is first asked for something");
        }
        self.places(topics)
    }

    /// Sorts the topics by directory: first the healthy disk, then the one that can hang.
    fn places(&self, topics: [&'static str; 2]) -> [&'static str; 2] {
        let is_slow = |topic: &str| self.disk.slow.join(format!("{topic}-0")).exists();
        let [one, other] = topics;
        assert_ne!(is_slow(one), is_slow(other), "directories are filled evenly");
        if is_slow(one) { [other, one] } else { topics }
    }
}

fn produce(topic: &'static str, batch: &'static [u8]) -> ProduceRequest<'static> {
    let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(batch)) };
    let topic = TopicProduceData { name: topic.into(), partition_data: vec![partition].into(), ..Default::default() };
    ProduceRequest { acks: -1, timeout_ms: 600_000, topic_data: vec![topic].into(), ..Default::default() }
}

fn batch() -> &'static [u8] {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1_700_000_000_000), None, Some(b"value"), &[]);
    builder.finish().unwrap().leak()
}

fn fetch(topic: &'static str, fetch_offset: i64, max_wait_ms: i32) -> FetchRequest<'static> {
    let partition = FetchPartition { partition: 0, fetch_offset, partition_max_bytes: 1000, ..Default::default() };
    let topic = FetchTopic { topic: topic.into(), partitions: vec![partition].into(), ..Default::default() };
    let topics = vec![topic].into();
    FetchRequest { max_wait_ms, min_bytes: 1, max_bytes: 1000, session_epoch: -1, topics, ..Default::default() }
}

fn list(topic: &'static str) -> ListOffsetsRequest<'static> {
    let partition = ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp: 1 };
    let topic = ListOffsetsTopic { name: topic.into(), partitions: vec![partition].into() };
    ListOffsetsRequest { replica_id: -1, topics: vec![topic].into(), ..Default::default() }
}

/// Runs a test with one, two and many threads for connections.
fn with_threads(test: impl AsyncFn(Broker)) {
    for threads in [1, 2, 8] {
        let folder = tempfile::tempdir().unwrap();
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build().unwrap();
        runtime.block_on(async {
            let broker = Box::pin(Broker::start(folder.path())).await;
            let disk = broker.disk.clone();
            test(broker).await;
            disk.set(Hangs::Nothing); // or the runtime's threads would never end
        });
    }
}

#[test]
fn a_disk_that_hangs_stops_its_own_partitions_and_nothing_else() {
    with_threads(async |broker| {
        let [healthy, slow] = broker.two_topics(&[]).await;
        let batch = batch();
        assert!(broker.is_answered(&produce(slow, batch), 9).await);
        let find = FindCoordinatorRequest { coordinator_keys: vec!["readers".into()].into(), ..Default::default() };
        assert!(broker.is_answered(&find, 6).await);

        broker.disk.set(Hangs::Everything);
        let stuck: Vec<_> = (0..20)
            .flat_map(|_| [broker.send(&produce(slow, batch), 9), broker.send(&list(slow), 8)])
            .chain([broker.send(&fetch(slow, 0, 600_000), 12)])
            .collect();
        for _ in 0..50 {
            assert!(broker.is_answered(&produce(healthy, batch), 9).await, "produce");
            assert!(broker.is_answered(&fetch(healthy, 0, 500), 12).await, "fetch");
        }
        assert!(broker.is_answered(&list(healthy), 8).await, "look an offset up");
        assert!(broker.is_answered(&fetch(healthy, 50, 50), 12).await, "wait for records that do not come");
        assert!(broker.is_answered(&MetadataRequest { topics: None, ..Default::default() }, 12).await, "metadata");
        let heartbeat = HeartbeatRequest { group_id: "readers".into(), ..Default::default() };
        assert!(broker.is_answered(&heartbeat, 4).await, "a group");
        let id =
            InitProducerIdRequest { transactional_id: None, producer_id: -1, producer_epoch: -1, ..Default::default() };
        assert!(broker.is_answered(&id, 5).await, "a producer id");
        broker.create("weather", &[]).await;
        let delete =
            DeleteTopicsRequest { topic_names: vec![healthy.into()].into(), timeout_ms: 30_000, ..Default::default() };
        assert!(broker.is_answered(&delete, 5).await, "delete a topic");
        assert!(stuck.iter().all(|request| !request.is_finished()), "who needs the disk waits for it");

        broker.disk.set(Hangs::Nothing);
        for request in stuck {
            let answered = tokio::time::timeout(SOON, request).await;
            assert!(answered.is_ok_and(|answered| answered.unwrap()), "it goes on with the disk");
        }
    });
}

#[test]
fn a_pending_sync_is_shared_and_blocks_no_other_request() {
    with_threads(async |broker| {
        let [healthy, slow] = broker.two_topics(&[("flush.messages", "1")]).await;
        let batch = batch();
        broker.disk.set(Hangs::Syncs);
        let unsynced: Vec<_> = (0..20).map(|_| broker.send(&produce(slow, batch), 9)).collect();
        assert!(broker.is_answered(&produce(healthy, batch), 9).await, "the other disk syncs");
        assert!(broker.is_answered(&list(slow), 8).await, "the partition itself is not locked meanwhile");
        assert!(unsynced.iter().all(|request| !request.is_finished()), "nothing is acknowledged that is not synced");
        assert!(0 < broker.apis.node().metrics().waiting_produces, "metrics tell of it");
        broker.disk.set(Hangs::Nothing);
        for request in unsynced {
            assert!(tokio::time::timeout(SOON, request).await.is_ok_and(|answered| answered.unwrap()));
        }
        assert_eq!(broker.apis.node().metrics().waiting_produces, 0);
    });
}
