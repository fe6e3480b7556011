//! Hostile frames before and after login, while an honest client produces.
//!
//! The attacker sends its next frame as soon as the broker has reacted to the last one. Calm and hostile phases alternate, so
//! that other load on the machine affects both alike.

use std::io::Write;
use std::net::Shutdown;
use std::time::{Duration, Instant};

use ottla_test_hostile::mutate::{choose, mutate};
use ottla_test_hostile::requests::{Requests, TARGET, authenticate, batch, create_topic, frame, handshake};
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    CreateAclsRequest, CreateAclsResponse, CreateTopicsResponse, ProduceRequest, ProduceResponse, Records,
};
use ottla_wire_oracle::random::Random;

use crate::broker::{Broker, Connection, read};

/// Frames of one hostile phase.
const PHASE_FRAMES: usize = 2000;
/// How long the attacker waits for an answer. A valid request may ask the broker to wait for weeks.
const ANSWER_WAIT: Duration = Duration::from_millis(50);

#[test]
fn hostile_frames_harm_neither_the_broker_nor_an_honest_client() {
    attack(4000);
}

#[test]
#[ignore = "part of `cargo xtask long hostile`"]
fn in_full() {
    let (calm, attacked) = attack(200_000);
    assert!(attacked < 2 * calm, "the p99 rose from {calm:?} to {attacked:?}");
}

/// Returns the honest client's p99 without and with the attack.
fn attack(frames: usize) -> (Duration, Duration) {
    // Without the delay after a failed login, one attacker does the work of hundreds.
    let broker =
        Broker::start("SASL_PLAINTEXT", "connection.failed.authentication.delay.ms=0\noffsets.topic.num.partitions=1");
    let mut honest = broker.log_in("alice");
    let requests = Requests::new(set_up(&mut honest));
    let mut attacker = Attacker { broker: &broker, requests, random: Random::new(1), session: None, answered: 0 };
    let (mut calm, mut attacked, before) = (Vec::new(), Vec::new(), broker.peak_mebibytes());
    for _ in 0..frames / PHASE_FRAMES {
        calm.extend((0..200).map(|_| produce(&mut honest)));
        std::thread::scope(|scope| {
            let phase = scope.spawn(|| {
                for _ in 0..PHASE_FRAMES / 2 {
                    attacker.before_login();
                    attacker.after_login();
                }
            });
            attacked.push(produce(&mut honest));
            while !phase.is_finished() {
                attacked.push(produce(&mut honest));
            }
        });
    }
    let (calm, attacked, peak, answered) = (p99(calm), p99(attacked), broker.peak_mebibytes(), attacker.answered);
    println!(
        "result: {frames} frames, half of them after login ({answered} answered); honest p99 {calm:.2?} calm, {attacked:.2?} \
         under attack; resident {before} MiB before, at most {peak} MiB"
    );
    broker.assert_no_panic();
    assert!(0 < answered, "no frame reached a handler");
    assert!(peak - before <= 64);
    (calm, attacked)
}

/// Creates the topics and lets mallory use the target topic and group. Returns the id of the target topic.
fn set_up(admin: &mut Connection) -> [u8; 16] {
    const TOPIC: i8 = 2;
    const GROUP: i8 = 3;
    const READ: i8 = 3;
    const WRITE: i8 = 4;
    const ALLOW: i8 = 3;
    let rules = [(TOPIC, READ), (TOPIC, WRITE), (GROUP, READ)].map(|(resource_type, operation)| AclCreation {
        resource_type,
        resource_name: TARGET.into(),
        principal: "User:mallory".into(),
        host: "*".into(),
        operation,
        permission_type: ALLOW,
        ..Default::default()
    });
    let answer = admin.ask(&frame(&CreateAclsRequest { creations: rules.to_vec().into() }, 3)).unwrap();
    assert!(read::<CreateAclsResponse<'_>>(&answer, 3).results.iter().all(|result| result.error_code == 0));
    admin.ask(&create_topic("honest")).unwrap();
    let answer = admin.ask(&create_topic(TARGET)).unwrap();
    read::<CreateTopicsResponse<'_>>(&answer, 7).topics.iter().next().unwrap().topic_id.0
}

/// Produces one record after a short pause, and returns the latency.
fn produce(connection: &mut Connection) -> Duration {
    let batch = batch();
    let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) }].into();
    let topic_data = vec![TopicProduceData { name: "honest".into(), partition_data, ..Default::default() }].into();
    let request = frame(&ProduceRequest { acks: -1, timeout_ms: 60_000, topic_data, ..Default::default() }, 12);
    std::thread::sleep(Duration::from_millis(2));
    let start = Instant::now();
    let answer = connection.ask(&request).unwrap();
    let latency = start.elapsed();
    let response: ProduceResponse<'_> = read(&answer, 12);
    assert_eq!(response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code, 0);
    latency
}

fn p99(mut latencies: Vec<Duration>) -> Duration {
    latencies.sort();
    latencies[(latencies.len() - 1) * 99 / 100]
}

struct Attacker<'a> {
    broker: &'a Broker,
    requests: Requests,
    random: Random,
    session: Option<Connection>,
    answered: usize,
}

impl Attacker<'_> {
    fn before_login(&mut self) {
        let (mut connection, random) = (self.broker.connect(), &mut self.random);
        let (mechanism, message) =
            *choose(&[("PLAIN", "\0alice\0guess"), ("SCRAM-SHA-512", "n,,n=alice,r=abc")], random);
        let mut frame = match random.below(3) {
            0 => self.requests.any(random),
            1 => handshake(mechanism, 1),
            _ => {
                connection.ask(&handshake(mechanism, 1)).unwrap();
                authenticate(message, 2)
            }
        };
        mutate(&mut frame, random);
        let length = if random.chance(10) { random.bits() as u32 >> random.below(32) } else { frame.len() as u32 };
        // The broker may close before it has read everything.
        let _ = connection.socket.write_all(&[&length.to_be_bytes(), &frame[..]].concat());
        let _ = connection.socket.shutdown(Shutdown::Write);
        connection.wait_for_close();
    }

    fn after_login(&mut self) {
        let mut connection = self.session.take().unwrap_or_else(|| self.broker.log_in("mallory"));
        connection.socket.set_read_timeout(Some(ANSWER_WAIT)).unwrap();
        let mut frame = self.requests.any(&mut self.random);
        if self.random.chance(70) {
            mutate(&mut frame, &mut self.random);
        }
        if connection.ask(&frame).is_ok() {
            self.answered += 1;
            self.session = Some(connection);
        }
    }
}
