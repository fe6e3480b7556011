//! A rolling restart on the slow variant of Kubernetes, where names and load balancers follow a new pod 30 s late. One
//! producer uses the cluster's names, and one the load balancers. Neither may pause for long, or lose a record.

use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::Result;
use ottla_test_clients::Client;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::edge::balance;
use ottla_test_end_to_end::kubernetes::{checkout, is_slow, kubernetes};
use ottla_test_end_to_end::load::{TOPIC, await_names, kafka, pods, uids};
use ottla_test_end_to_end::namespace::pod_address;
use ottla_test_end_to_end::proxy::Proxy;
use ottla_test_end_to_end::repeater::Repeater;
use ottla_test_kubernetes::documents;
use serde_json::{Value, json};

use crate::await_none;
use crate::check::{self, PARTITIONS};
use crate::stream::Stream;

/// The longest time for which a partition may acknowledge nothing.
const PAUSE_MAX: Duration = Duration::from_secs(2);
/// Each partition gets a record in each interval, so this is the resolution of the measurement.
const INTERVAL: Duration = Duration::from_millis(50);
/// The operator's default, which the other tests switch off.
const SETTLING_SECONDS: u32 = 35;
/// The names of the listeners, and of the topics that are written through them.
const LISTENERS: [&str; 2] = ["inside", "outside"];

/// A producer. The stream comes first, so that it ends before the feeder, which may be waiting for it.
struct Writer {
    stream: Stream,
    sent: Arc<AtomicUsize>,
    feeder: Option<Repeater>,
}

#[test]
#[ignore = "`cargo xtask long roll`"]
fn producers_pause_only_if_the_operator_does_not_wait() {
    assert!(is_slow(), "this test needs OTTLA_KUBERNETES=slow");
    let (namespace, folder) = (Namespace::new("roll"), tempfile::tempdir().unwrap());
    let balancers = create(&namespace).unwrap();
    let status = namespace.get(&kafka()).unwrap()["status"].take();
    let bootstrap = |index: usize| status["listeners"][index]["bootstrapServers"].as_str().unwrap();
    let mut writers = [0, 1].map(|index| Writer::start(bootstrap(index), LISTENERS[index], folder.path()).unwrap());
    let old_address = pod_address(pods(&namespace).values().next().unwrap(), 9092).unwrap();

    let settled = roll(&namespace, &balancers, &mut writers, SETTLING_SECONDS).unwrap();
    let errors = writers.each_ref().map(|writer| writer.stream.last_errors()).join("\n");
    // Without the wait, the pause must show. Otherwise this Kubernetes is too kind to prove anything.
    let hasty = roll(&namespace, &balancers, &mut writers, 0).unwrap();

    let mut records = 0;
    for (writer, topic) in writers.iter_mut().zip(LISTENERS) {
        records += writer.finish(bootstrap(0), topic, folder.path()).unwrap();
    }
    println!("result: {records} records were read exactly once");
    assert!(is_silent(old_address), "{old_address} answers, although its pod is gone");
    assert!(hasty.iter().all(|pause| PAUSE_MAX < *pause), "a roll without waiting paused only for {hasty:?}");
    assert!(settled.iter().all(|pause| *pause <= PAUSE_MAX), "the producers paused for {settled:?}\n{errors}");
    namespace.discard().unwrap();
}

/// Creates three brokers and both topics, and returns the load balancers once all brokers can be reached.
fn create(namespace: &Namespace) -> Result<Vec<Proxy>> {
    for mut document in documents(&checkout().join("deploy/examples/kafka-three-brokers.yaml")) {
        if document["kind"] == "Kafka" {
            // Leaderships also return to restarted brokers during the roll.
            document["spec"]["kafka"]["config"]["leader.imbalance.check.interval.seconds"] = json!(SETTLING_SECONDS);
            document["spec"]["kafka"]["listeners"] = json!([
                {"name": LISTENERS[0], "port": 9092, "type": "internal", "tls": false},
                {"name": LISTENERS[1], "port": 9094, "type": "loadbalancer", "tls": false},
            ]);
        }
        namespace.apply(&document.to_string())?;
    }
    // Each broker has a load balancer, and one is for bootstrapping.
    let balancers = balance(namespace, 4)?;
    namespace.wait(&kafka(), "settled", is_settled)?;
    for topic in LISTENERS {
        namespace.apply(&TOPIC.replace("my-topic", topic))?;
        namespace.wait_ready(&format!("kafkatopic/{topic}"))?;
    }
    await_names(namespace);
    await_adoption(&balancers)?;
    Ok(balancers)
}

/// Restarts all brokers, and returns the longest pause of each writer until the last broker can be reached again.
fn roll(namespace: &Namespace, balancers: &[Proxy], writers: &mut [Writer; 2], seconds: u32) -> Result<[Duration; 2]> {
    take_pauses(writers)?;
    let (before, began) = (uids(namespace), Instant::now());
    let annotations = json!({"ottla.io/settling-seconds": seconds.to_string()});
    // The setting needs a restart, and differs from roll to roll.
    let spec = json!({"kafka": {"config": {"num.partitions": seconds + 2}}});
    namespace.patch(&kafka(), &json!({"metadata": {"annotations": annotations}, "spec": spec}))?;
    namespace.wait(&kafka(), "restarted", |_| {
        let now = uids(namespace);
        now.len() == before.len() && now.is_disjoint(&before)
    })?;
    namespace.wait(&kafka(), "settled", is_settled)?;
    let took = began.elapsed();
    await_adoption(balancers)?;
    let [inside, outside] = take_pauses(writers)?;
    println!(
        "result: settling for {seconds} s, the roll took {took:.0?}, and the longest pause was {inside:.1?} inside and \
         {outside:.1?} through the load balancers"
    );
    Ok([inside, outside])
}

fn is_settled(kafka: &Value) -> bool {
    let status = &kafka["status"];
    status["phase"] == "Ready"
        && status["readyBrokers"] == "3/3"
        && status["observedGeneration"] == kafka["metadata"]["generation"]
}

fn await_adoption(balancers: &[Proxy]) -> Result<()> {
    await_none(|| Ok((!balancers.iter().all(Proxy::is_serving)).then(|| "a load balancer has no pod".to_owned())))
}

/// Waits until any pause has ended, and returns each writer's longest since the previous call.
fn take_pauses(writers: &mut [Writer; 2]) -> Result<[Duration; 2]> {
    writers.iter_mut().try_for_each(|writer| writer.stream.await_count(writer.sent.load(Ordering::Relaxed)))?;
    Ok(writers.each_ref().map(|writer| writer.stream.take_longest_pause()))
}

/// Returns whether a connection gets no answer. On a bridge, the kernel reports an absent neighbor after 3 s.
fn is_silent(address: SocketAddr) -> bool {
    let connected = TcpStream::connect_timeout(&address, Duration::from_secs(5));
    connected.is_err_and(|error| error.kind() == std::io::ErrorKind::TimedOut)
}

impl Writer {
    fn start(bootstrap: &str, topic: &str, folder: &Path) -> Result<Writer> {
        let (mut stream, sent) = (client("write", bootstrap, topic, folder)?, Arc::<AtomicUsize>::default());
        let (mut input, counter) = (stream.take_input(), Arc::clone(&sent));
        let feeder = Repeater::start(INTERVAL, move || {
            let first = counter.fetch_add(PARTITIONS, Ordering::Relaxed);
            for partition in 0..PARTITIONS {
                let number = (first + partition).to_string();
                // A writer that has ended is reported by the next wait.
                let _ = writeln!(input, "{}", json!({"partition": partition, "key": number, "value": number}));
            }
            Ok(())
        });
        Ok(Writer { stream, sent, feeder: Some(feeder) })
    }

    /// Stops writing, checks that exactly the acknowledged records can be read, and returns their number.
    fn finish(&mut self, bootstrap: &str, topic: &str, folder: &Path) -> Result<usize> {
        self.feeder = None;
        let (count, mut reader) = (self.sent.load(Ordering::Relaxed), client("tail", bootstrap, topic, folder)?);
        self.stream.await_count(count)?;
        reader.await_count(count)?;
        check::same(&self.stream.log(), &reader.log())?;
        Ok(count)
    }
}

fn client(verb: &str, bootstrap: &str, topic: &str, folder: &Path) -> Result<Stream> {
    let command = kubernetes().within(Client::Franz.command()?.args([verb, bootstrap, topic]));
    Stream::start(format!("{verb} {topic}"), command, folder)
}
