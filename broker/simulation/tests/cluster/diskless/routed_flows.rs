//! Steady producers in every zone: what stand-ins save, what they cost, and what happens when the store fails.

use ottla_config::memory::Part;
use ottla_simulation::store::{Bucket, Damage, Requests};

use super::zones::{ANY_PARCEL, BROKERS, Flow, LAG_MS_MAX, Zones};
use super::{APART, HEAVY, LIGHT, percent_between_brokers};

const LARGE: Flow = Flow { zone: Some("b"), batch_bytes: 64 << 10, interval_ms: 97, ..HEAVY };

fn everywhere(flow: Flow) -> [Flow; 3] {
    APART.map(|zone| Flow { zone: Some(zone), interval_ms: 173, ..flow })
}

#[test]
fn a_record_is_uploaded_once_downloaded_once_by_each_other_broker_and_crosses_no_zone() {
    let mut zones = Zones::start(APART, 3, "");
    // A follower gets the first batches of a leader epoch as bytes.
    zones.produce(&[LIGHT], 1);
    zones.outcome("diskless");
    let percent = percent_between_brokers(&mut zones, LARGE, 3000);
    let Requests { puts, gets, .. } = zones.store.bucket().parcel_requests;
    println!("{percent:.2} % of two copies cross zones, with {puts} writes and {gets} reads");
    assert!(percent < 1.5 && (14..=16).contains(&puts));
    assert_eq!(zones.metrics().map(|one| (one.uploads, one.downloads)), [(0, puts), (puts, 0), (0, puts)]);
}

#[test]
fn routed_producers_wait_for_one_window_one_write_and_one_read() {
    let mut zones = Zones::start(APART, 3, ANY_PARCEL);
    zones.produce(&everywhere(LIGHT), 10_000);
    let outcome = zones.outcome("diskless");
    let [median, high] = [50, 99].map(|percent| outcome.latency_ms(percent));
    zones.check_logs(&outcome);
    zones.cluster.pass(32_000).unwrap();
    let Requests { puts, gets, deletes } = zones.store.bucket().parcel_requests;
    println!("p50 {median} ms and p99 {high} ms, with {puts} writes and {gets} reads");
    assert!((250..=370).contains(&median) && high <= 700 && outcome.failed == 0);
    assert!((3 * 49..=3 * 51).contains(&puts), "one for each broker and window");
    assert_eq!((gets, deletes, zones.store.bucket().parcels().count()), (2 * puts, puts, 0));
}

#[test]
fn routed_and_other_producers_share_a_partition_and_the_saving() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    zones.produce(&[LIGHT], 500);
    zones.outcome("diskless");
    let before = zones.bytes_between_brokers();
    zones.produce(&[LARGE, Flow { zone: None, interval_ms: 131, ..LARGE }], 4000);
    let outcome = zones.outcome("diskless");
    let crossed = (zones.bytes_between_brokers() - before) as usize;
    println!("{crossed} bytes cross zones, p99 {} ms", outcome.latency_ms(99));
    assert!(outcome.failed == 0 && crossed < outcome.acknowledged.len() * LARGE.batch_bytes / 10);
    zones.check_logs(&outcome);
}

#[test]
fn a_failing_store_fails_no_routed_send_and_the_saving_returns() {
    type Fault = fn(&mut Bucket);
    let faults: [(&str, Fault); 6] = [
        ("silent", |bucket| bucket.hanging_percent = 100),
        ("often silent", |bucket| bucket.hanging_percent = 30),
        ("refusing", |bucket| bucket.failing_percent = 100),
        ("emptied", |bucket| {
            bucket.lose_parcels();
            bucket.damage = Some((Damage::Vanished, 100));
        }),
        ("damaging", |bucket| bucket.damage = Some((Damage::Flipped, 100))),
        ("out of one broker's reach", |bucket| _ = bucket.cut_off.insert(2)),
    ];
    for (name, fault) in faults {
        let mut zones = Zones::start(APART, 2, ANY_PARCEL);
        let changes = zones.changes();
        zones.produce(&everywhere(LIGHT), 1000);
        fault(&mut zones.store.bucket());
        zones.produce(&everywhere(LIGHT), 3 * LAG_MS_MAX / 2);
        zones.store.bucket().heal();
        zones.produce(&everywhere(LIGHT), 7000);
        let outcome = zones.outcome("diskless");
        println!("{name}: the longest pause is {} ms", outcome.latency_ms(100));
        assert!(outcome.latency_ms(100) <= 3000);
        assert_eq!((zones.changes(), outcome.failed), (changes, 0));
        zones.check_logs(&outcome);
        let percent = percent_between_brokers(&mut zones, LARGE, 400);
        assert!(percent < 2.0, "{percent} % still cross zones");
    }
}

#[test]
fn a_burst_stays_near_the_budget_and_its_memory_is_returned() {
    let mut zones = Zones::start(APART, 3, "ottla.memory.limit.bytes=33554432");
    zones.produce(&[LIGHT], 1);
    zones.outcome("diskless");
    let used =
        |zones: &Zones| BROKERS.map(|place| zones.cluster.node(place).unwrap().view().usage(Part::Store).bytes());
    let mut peak = 0;
    for _ in 0..50 {
        zones.produce(&[Flow { interval_ms: 3, ..LARGE }], 10);
        peak = used(&zones).into_iter().fold(peak, u64::max);
    }
    let budget = Part::Store.share_of(32 << 20);
    assert!((budget / 2..2 * budget).contains(&peak), "{peak} bytes");
    let outcome = zones.outcome("diskless");
    zones.check_logs(&outcome);
    assert!(!outcome.acknowledged.is_empty() && 0 < zones.store.bucket().parcel_requests.puts);
    zones.cluster.pass(32_000).unwrap();
    assert_eq!(used(&zones), [0; 3]);
}
