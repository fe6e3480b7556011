//! Runs clusters with random faults. `OTTLA_CLUSTERS=0..5000` selects other seeds.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_simulation::cluster::trouble::run;

/// The default seeds, about three virtual hours. `cargo xtask long simulation` runs thousands.
const SEEDS: Range<u64> = 0..250;

fn seeds() -> Range<u64> {
    let Ok(asked) = std::env::var("OTTLA_CLUSTERS") else { return SEEDS };
    let (from, to) = asked.split_once("..").unwrap();
    from.parse().unwrap()..to.parse().unwrap()
}

/// The totals over several runs.
#[derive(Default)]
struct Sum {
    created: u64,
    ends: u64,
    leaders: u64,
    reassigned: u64,
    transactions: u64,
    worked: u64,
    replaced: u64,
    outlived: u64,
    broken: Vec<String>,
}

impl Sum {
    fn add(&mut self, seed: u64) {
        match catch_unwind(AssertUnwindSafe(|| run(seed, None))) {
            Ok(Ok(tally)) => {
                (self.created, self.ends) = (self.created + tally.created, self.ends + tally.ends);
                (self.leaders, self.reassigned) = (self.leaders + tally.leaders, self.reassigned + tally.reassigned);
                self.transactions += tally.transactions;
                self.worked += tally.worked;
                self.replaced += tally.replaced;
                self.outlived += tally.outlived;
            }
            Ok(Err(violation)) => self.broken.push(format!("seed {seed}: {}", violation.0)),
            Err(_) => self.broken.push(format!("seed {seed}: a node panicked")),
        }
    }
}

#[test]
fn a_cluster_in_trouble_forgets_nothing_and_serves_again() {
    let next = AtomicU64::new(seeds().start);
    let work = || {
        let mut sum = Sum::default();
        let mut turns = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        turns.by_ref().take_while(|seed| *seed < seeds().end).for_each(|seed| sum.add(seed));
        sum
    };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let sums: Vec<Sum> = std::thread::scope(|scope| {
        let running: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        running.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    let all = |count: fn(&Sum) -> u64| sums.iter().map(count).sum::<u64>();
    let (created, ends) = (all(|sum| sum.created), all(|sum| sum.ends));
    let (leaders, reassigned) = (all(|sum| sum.leaders), all(|sum| sum.reassigned));
    println!(
        "{created} topics created, {ends} ends of a process, {leaders} leaders elected, {reassigned} partitions reassigned"
    );
    let transactions = all(|sum| sum.transactions);
    println!("{transactions} transactions committed");
    let broken: Vec<&str> = sums.iter().flat_map(|sum| &sum.broken).map(String::as_str).collect();
    assert!(broken.is_empty(), "{}", broken.join("\n"));
    assert!(0 < created && 0 < ends && 0 < leaders && 0 < reassigned, "nothing happened");
    assert!(seeds() != SEEDS || 100 < transactions, "too few transactions were committed");
    println!("{} records acknowledged by share groups", all(|sum| sum.worked));
    assert!(seeds() != SEEDS || 100 < all(|sum| sum.worked), "share groups did too little");
    let (replaced, outlived) = (all(|sum| sum.replaced), all(|sum| sum.outlived));
    println!("{replaced} disks replaced, {outlived} offsets looked up after their topic was recreated");
    assert!(seeds() != SEEDS || (20 < replaced && 50 < outlived), "too few disks or topics were replaced");
}

#[test]
fn the_seeds_of_rare_cases_pass() {
    run(117_902_105_119_601, None).unwrap(); // an abort reaches a deposed coordinator that has never seen its producer
    run(117_902_105_119_651, None).unwrap(); // the same, with AddPartitionsToTxn
    run(117_902_105_124_312, None).unwrap(); // a static member reaches a deposed coordinator that knows its predecessor
    run(117_902_105_136_711, None).unwrap(); // a move is cancelled while an added replica has the second copy
    run(117_905_611_309_800, None).unwrap(); // a replica is removed and added again before its leader gets the next image
    run(117_905_611_328_352, None).unwrap(); // an expired member gets its old epoch again, and the response is lost
}

#[test]
fn a_seed_is_deterministic() {
    assert_eq!(run(3, None).unwrap(), run(3, None).unwrap());
}

/// The group invariants prove little unless partitions change owners, within and between the protocols.
#[test]
fn the_members_of_a_group_do_something() {
    let covers_all = |seed| {
        let group = run(seed, None).unwrap().group;
        [group.taken_by_classic, group.taken_by_consumer, group.migrated, group.stale_refused]
            .iter()
            .all(|count| 0 < *count)
    };
    assert!((17..70).step_by(5).any(covers_all));
}
