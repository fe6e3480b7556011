//! The simulator's random numbers and latencies.

use ottla_simulation::Random;
use ottla_simulation::store::SimulatedStore;

#[test]
fn a_seed_is_a_stream() {
    // The first numbers of SplitMix64's reference implementation for this seed.
    let mut random = Random::new(1_234_567);
    assert_eq!([random.number(), random.number()], [6_457_827_717_110_365_317, 3_203_168_211_198_807_973]);
    assert!((0..1000).all(|_| random.below(7) < 7));
}

#[test]
fn latencies_like_those_of_s3_have_their_median_and_99th_percentile() {
    let store = SimulatedStore::new(1);
    let mut latencies: Vec<u64> = (0..20_000).map(|_| store.bucket().s3_latency_ms(100)).collect();
    latencies.sort_unstable();
    let (median, high) = (latencies[10_000], latencies[19_800]);
    assert!((97..103).contains(&median) && (290..330).contains(&high), "{median} and {high}");
}
