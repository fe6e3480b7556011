//! Throttle times for random quotas and traffic, compared with those of Apache Kafka's own quota managers. They run as one Java
//! process, which needs Java and Maven.

// This is all test code, but clippy exempts only functions marked `#[test]`.
#![allow(clippy::unwrap_used)]

use std::fmt::Write;
use std::path::Path;

use ottla_harness::java::{self, Jars};
use ottla_quotas::{Kind, Meters, Quotas, Windows};
use ottla_vocabulary::{Duration, Instant};

const WORLDS: u64 = 120;
const USES: usize = 150;

struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len() as u64) as usize]
    }
}

/// Sets random quotas. In the commands, `*` is the default and `-` leaves an entity type out.
fn quotas(kind: Kind, dice: &mut Dice, commands: &mut String) -> Quotas {
    let mut quotas = Quotas::default();
    for _ in 0..=dice.below(6) {
        let (user, client_id) = (dice.pick(&["alice", "*", "-"]), dice.pick(&["app", "*", "-"]));
        let client_id = if (user, client_id) == ("-", "-") { "*" } else { client_id };
        let rate = (20 + dice.below(200)) as f64;
        let parts = [("user", user), ("client-id", client_id)].into_iter().filter(|(_, word)| *word != "-");
        let entity = parts.map(|(entity_type, word)| (entity_type, (word != "*").then_some(word)));
        quotas.set(entity.collect(), kind.key(), Some(rate));
        writeln!(commands, "set\t{user}\t{client_id}\t{rate}").unwrap();
    }
    quotas
}

/// Runs one random scenario. Appends the commands for Kafka, and returns our throttle times.
fn world(seed: u64, commands: &mut String) -> Vec<(u64, u32)> {
    let dice = &mut Dice(seed);
    let kind = dice.pick(&[Kind::Fetch, Kind::Fetch, Kind::Mutation]);
    let (count, seconds) = (dice.pick(&[11, 11, 2, 5]), dice.pick(&[1, 1, 3]));
    writeln!(commands, "world\t{kind:?}\t{count}\t{seconds}").unwrap();
    let quotas = quotas(kind, dice, commands);
    let (mut meters, mut millis) = (Meters::new(kind, Windows { count, length: Duration::from_secs(seconds) }), 0);
    let uses = (0..USES).map(|_| {
        let pause_max = dice.pick(&[1, 50, 50, 300, 300, 300, 1500, 15_000]);
        millis += dice.below(pause_max);
        let (user, client_id) = (dice.pick(&["alice", "alice", "bob"]), dice.pick(&["app", "app", "other", ""]));
        let (verb, amount, now) =
            (dice.pick(&["charge", "admit"]), dice.below(900) as f64, Instant::from_millis(millis));
        writeln!(commands, "{verb}\t{user}\t{client_id}\t{amount}\t{millis}").unwrap();
        let throttle_ms = match quotas.limit(kind, user, client_id) {
            Some(limit) if verb == "admit" => meters.admit(limit, amount, now).err().unwrap_or(0),
            Some(limit) => meters.charge(limit, amount, now),
            None => 0,
        };
        (seed, throttle_ms)
    });
    uses.collect()
}

#[test]
#[ignore = "needs java"]
fn throttle_times_are_those_of_apache_kafka() {
    let mut commands = String::new();
    let ours: Vec<_> = (0..WORLDS).flat_map(|seed| world(seed, &mut commands)).collect();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/apache_kafka/QuotaOracle.java");
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("quota-commands");
    std::fs::write(&file, commands).unwrap();
    let output = java::compiled(Jars::Kafka, &[source], "QuotaOracle").unwrap().arg(&file).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let theirs: Vec<u32> =
        String::from_utf8(output.stdout).unwrap().lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(theirs.len(), ours.len());
    for (place, ((seed, ours), theirs)) in ours.iter().zip(&theirs).enumerate() {
        // A time that ends in half a millisecond may be rounded either way.
        assert!(ours.abs_diff(*theirs) <= 1, "world {seed}, use {}: ours {ours} ms, theirs {theirs} ms", place % USES);
    }
    let throttled = theirs.iter().filter(|throttle_ms| 0 < **throttle_ms).count();
    assert!((3000..15_000).contains(&throttled), "{throttled} were throttled: both outcomes must be frequent");
}
