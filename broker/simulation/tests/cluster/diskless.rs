//! Diskless topics by example, in virtual time: what they save, what they cost, and what happens when the store fails.

mod calls;
mod librdkafka;
mod producers;
mod refusals;
mod routed_faults;
mod routed_flows;
mod routed_produces;
mod routed_reads;
mod routing;
mod seeds;
mod zones;

use ottla_simulation::cluster::{Cluster, Death};
use ottla_simulation::store::{Bucket, Damage, Requests};
use ottla_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_wire::{AlterClientQuotasRequest, DeleteTopicsRequest, ErrorCode};

use self::zones::{ANY_PARCEL, BROKERS, Flow, LAG_MS_MAX, Zones};
use crate::configs::{TOPIC, set};
use crate::tiered::trash;

const APART: [&str; 3] = ["a", "b", "c"];

/// About 140 KiB in each window and partition, just above the default minimum of a parcel.
const HEAVY: Flow = Flow { topic: "diskless", zone: None, acks: -1, batch_bytes: 16 << 10, interval_ms: 23 };
const LIGHT: Flow = Flow { topic: "diskless", zone: None, acks: -1, batch_bytes: 100, interval_ms: 47 };
const SPARSE: Flow = Flow { interval_ms: 173, ..LIGHT };
const ORDINARY: Flow = Flow { topic: "ordinary", ..LIGHT };

/// Produces for this long, and returns the bytes between brokers as a percentage of two copies of the records.
fn percent_between_brokers(zones: &mut Zones, flow: Flow, millis: u64) -> f64 {
    let before = zones.bytes_between_brokers();
    zones.produce(&[flow], millis);
    let outcome = zones.outcome(flow.topic);
    assert_eq!(outcome.failed, 0);
    100.0 * (zones.bytes_between_brokers() - before) as f64 / (2 * outcome.acknowledged.len() * flow.batch_bytes) as f64
}

#[test]
fn replication_between_zones_falls_to_a_hundredth_until_the_topic_is_switched_back() {
    let mut zones = Zones::start(APART, 3, ANY_PARCEL);
    // A follower gets the first batch of a leader epoch as bytes.
    zones.produce(&[HEAVY], 500);
    zones.outcome("diskless");
    let switch = |zones: &mut Zones, value| {
        assert_eq!(set(&mut zones.cluster, 1, &[(TOPIC, "diskless", "diskless.enable", value)]), [ErrorCode::None]);
        zones.cluster.pass(1000).unwrap();
    };
    let on = percent_between_brokers(&mut zones, HEAVY, 4000);
    switch(&mut zones, "false");
    let off = percent_between_brokers(&mut zones, HEAVY, 500);
    println!("{on:.2} % of the records' bytes cross zones, and {off:.2} % without the store");
    assert!(on < 1.0 && 100.0 < off);
}

#[test]
fn producers_wait_for_a_window_and_two_requests_and_those_of_other_topics_do_not() {
    let mut zones = Zones::start(APART, 3, ANY_PARCEL);
    zones.produce(&[ORDINARY], 5000);
    let alone = zones.outcome("ordinary");
    zones.produce(&[LIGHT, ORDINARY], 20_000);
    let (diskless, beside) = (zones.outcome("diskless"), zones.outcome("ordinary"));
    let [alone, beside, latencies] = [&alone, &beside, &diskless].map(|one| [50, 99].map(|at| one.latency_ms(at)));
    println!("p50 and p99 in ms: diskless {latencies:?}, ordinary {alone:?}, ordinary beside diskless {beside:?}");
    assert!((250..=350).contains(&latencies[0]) && latencies[1] <= 650 && diskless.failed == 0);
    assert!(beside[0] <= alone[0] + 2 && beside[1] <= alone[1] + 5);
}

#[test]
fn a_parcel_of_many_partitions_costs_one_write_and_two_reads_and_is_deleted() {
    let mut zones = Zones::start(APART, 12, ANY_PARCEL);
    zones.produce(&[LIGHT], 10_000);
    zones.cluster.pass(32_000).unwrap();
    let Requests { puts, gets, deletes } = zones.store.bucket().parcel_requests;
    println!("{puts} writes, {gets} reads and {deletes} deletions");
    assert!((3 * 49..=3 * 51).contains(&puts), "one for each broker and window");
    assert_eq!((gets, deletes), (2 * puts, puts));
    assert_eq!(zones.store.bucket().parcels().count(), 0);
}

#[test]
fn an_idle_or_thin_topic_causes_no_request() {
    let mut zones = Zones::start(APART, 3, "");
    zones.produce(&[LIGHT], 2000);
    assert_eq!(zones.outcome("diskless").failed, 0);
    assert_eq!(zones.store.bucket().parcel_requests, Requests::default());
    zones.produce(&[HEAVY], 1000);
    zones.cluster.pass(32_000).unwrap();
    let before = zones.store.bucket().parcel_requests;
    zones.cluster.pass(60_000).unwrap();
    assert!(0 < before.puts && before == zones.store.bucket().parcel_requests);
}

#[test]
fn the_parcels_of_a_killed_broker_are_swept_after_two_hours() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    zones.produce(&[LIGHT], 2000);
    zones.cluster.end(1, Death::Kill);
    // The hour of the parcels has lasted for 13 minutes.
    for (minutes, are_left) in [(100, true), (110, false)] {
        zones.cluster.set_clock(2, minutes * 60_000);
        zones.cluster.pass(35_000).unwrap();
        assert_eq!(zones.store.bucket().parcels().next().is_some(), are_left, "after {minutes} minutes");
    }
}

#[test]
fn every_copy_in_the_trash_has_the_acknowledged_records_without_the_store() {
    let mut zones = Zones::start(APART, 1, &format!("{ANY_PARCEL}\nottla.trash.retention.ms=600000"));
    let id = zones.cluster.image(0).unwrap().topics.by_text("diskless").unwrap().id.0;
    zones.produce(&[LIGHT], 2000);
    // The last parcels are still on their way.
    let request =
        DeleteTopicsRequest { topic_names: vec!["diskless".into()].into(), timeout_ms: 5000, ..Default::default() };
    zones.cluster.ask(1, &request, 5, 6000).unwrap().unwrap();
    let (_, last) = zones.outcome("diskless").acknowledged.into_keys().next_back().unwrap();
    zones.cluster.pass(2000).unwrap();
    assert!(0 < zones.store.bucket().parcel_requests.gets);
    zones.store.bucket().failing_percent = 100;
    for place in BROKERS {
        let (offsets, was_in_sync) = trash::read(&mut zones.cluster, place, id);
        assert!(was_in_sync && offsets.start == 0 && last < offsets.end, "{offsets:?} at {place}");
    }
}

/// Checks that the second broker gets a new batch of the first as bytes within 20 ms, and the third from the store.
#[track_caller]
fn check_only_the_third_downloads(mut zones: Zones) {
    assert_eq!(zones.leader("diskless", 0), Some(1));
    zones.produce(&[LIGHT], 1000);
    zones.outcome("diskless");
    zones.produce(&[LIGHT], 20);
    let [leader, near, far] = BROKERS.map(|place| zones.cluster.stored(place, "diskless-0").len());
    assert_eq!((near, far), (leader, leader - 1));
    let outcome = zones.outcome("diskless");
    zones.check_logs(&outcome);
    assert_eq!(zones.metrics().map(|one| 0 < one.downloads), [false, false, true]);
}

#[test]
fn a_follower_in_the_zone_of_its_leader_gets_bytes_at_once() {
    check_only_the_third_downloads(Zones::start(["a", "a", "b"], 1, ANY_PARCEL));
}

#[test]
fn a_follower_without_a_store_or_a_rack_gets_bytes_at_once() {
    let changes: [fn(&mut Cluster); 3] = [
        |cluster| cluster.configure(2, "remote.log.storage.system.enable=false"),
        |cluster| cluster.unconfigure(2, "broker.rack"),
        |cluster| cluster.configure(2, "broker.rack="),
    ];
    for change in changes {
        let mut zones = Zones::start(APART, 1, ANY_PARCEL);
        change(&mut zones.cluster);
        zones.cluster.end(2, Death::Kill);
        zones.cluster.pass(15_000).unwrap();
        zones.settle();
        check_only_the_third_downloads(zones);
    }
}

#[test]
fn a_steady_load_never_shrinks_the_isr() {
    for acks in [0, 1, -1] {
        let mut zones = Zones::start(APART, 1, ANY_PARCEL);
        let changes = zones.changes();
        zones.produce(&[Flow { acks, interval_ms: 11, ..LIGHT }], 3 * LAG_MS_MAX);
        let outcome = zones.outcome("diskless");
        zones.check_logs(&outcome);
        assert_eq!((zones.changes(), outcome.failed), (changes, 0), "with acks={acks}");
        assert!(45 <= zones.metrics()[2].downloads, "{:?}", zones.metrics());
    }
}

/// Checks that a fault of the store costs only the saving, and that these brokers bypass the store meanwhile.
#[track_caller]
fn check_outage(partitions: i32, fault: impl Fn(&mut Bucket), bypassing: [bool; 3]) {
    let mut zones = Zones::start(APART, partitions, ANY_PARCEL);
    let changes = zones.changes();
    zones.produce(&[LIGHT], 1000);
    fault(&mut zones.store.bucket());
    zones.produce(&[SPARSE], 2 * LAG_MS_MAX);
    let bypassed = zones.metrics().map(|one| one.is_bypassed);
    // Once two brokers bypass the store, the third has nobody to exchange parcels with, and may never see it fail.
    let is_unused = bypassing == [true; 3] && bypassed.iter().filter(|is| **is).count() == 2;
    assert!(bypassed == bypassing || is_unused, "{:?}", zones.metrics());
    zones.store.bucket().heal();
    zones.produce(&[SPARSE], 7000);
    let outcome = zones.outcome("diskless");
    println!("the longest pause is {} ms", outcome.latency_ms(100));
    assert!(outcome.latency_ms(100) <= 3000);
    assert_eq!((zones.changes(), outcome.failed), (changes, 0));
    assert_eq!(zones.metrics().map(|one| one.is_bypassed), [false; 3]);
    zones.check_logs(&outcome);
    assert!(percent_between_brokers(&mut zones, HEAVY, 500) < 2.0, "the saving returns");
}

#[test]
fn a_silent_store_fails_no_send_and_the_saving_returns() {
    check_outage(3, |bucket| bucket.hanging_percent = 100, [true; 3]);
}

#[test]
fn a_refusing_store_fails_no_send_and_the_saving_returns() {
    check_outage(3, |bucket| bucket.failing_percent = 100, [true; 3]);
}

#[test]
fn an_emptied_store_fails_no_send_and_the_saving_returns() {
    let empty = |bucket: &mut Bucket| {
        bucket.lose_parcels();
        bucket.damage = Some((Damage::Vanished, 100));
    };
    check_outage(3, empty, [true; 3]);
}

#[test]
fn a_store_that_damages_parcels_fails_no_send_and_changes_no_log() {
    for damage in [Damage::Truncated, Damage::Flipped, Damage::BaseOffset, Damage::LeaderEpoch, Damage::Swapped] {
        println!("{damage:?}");
        check_outage(1, |bucket| bucket.damage = Some((damage, 100)), [false, true, true]);
    }
}

#[test]
fn only_the_broker_that_cannot_reach_the_store_bypasses_it() {
    check_outage(3, |bucket| _ = bucket.cut_off.insert(3), [false, true, false]);
}

#[test]
fn a_store_that_answers_just_in_time_or_only_sometimes_pauses_no_send_for_long() {
    for (delay_ms_max, hanging_percent) in [(600, 0), (500, 20), (10, 40)] {
        let mut zones = Zones::start(APART, 3, ANY_PARCEL);
        let changes = zones.changes();
        {
            let bucket = &mut *zones.store.bucket();
            (bucket.is_like_s3, bucket.delay_ms_max, bucket.hanging_percent) = (false, delay_ms_max, hanging_percent);
        }
        zones.produce(&[SPARSE], 15_000);
        let outcome = zones.outcome("diskless");
        println!("{delay_ms_max} ms and {hanging_percent} %: the longest pause is {} ms", outcome.latency_ms(100));
        // A window and three timeouts: of the upload, of a download that the follower has begun before, and of its own.
        assert!(outcome.latency_ms(100) <= 3000);
        assert_eq!((zones.changes(), outcome.failed), (changes, 0));
    }
}

#[test]
fn a_planned_change_of_leader_loses_no_record_with_acks_1() {
    let mut zones = Zones::start(APART, 3, ANY_PARCEL);
    let flow = Flow { acks: 1, interval_ms: 11, ..LIGHT };
    for place in BROKERS {
        zones.produce(&[flow], 1100);
        assert!((0..3).any(|index| zones.leader("diskless", index) == Some(place)));
        zones.cluster.stop(place);
        zones.produce(&[flow], 4000);
        assert!(zones.cluster.node(place).is_none());
        zones.settle();
    }
    let outcome = zones.outcome("diskless");
    println!("{} batches were acknowledged, and {} must be sent again", outcome.acknowledged.len(), outcome.failed);
    assert!(3000 < outcome.acknowledged.len());
    zones.check_logs(&outcome);
}

#[test]
fn a_producer_quota_throttles_a_diskless_topic_like_an_ordinary_one() {
    let [diskless, ordinary] = ["diskless", "ordinary"].map(|topic| {
        let mut zones = Zones::start(APART, 1, "");
        let entity = vec![EntityData { entity_type: "client-id".into(), entity_name: None }].into();
        let ops = vec![OpData { key: "producer_byte_rate".into(), value: 50_000.0, remove: false }].into();
        let quota = AlterClientQuotasRequest { entries: vec![EntryData { entity, ops }].into(), validate_only: false };
        zones.cluster.ask(1, &quota, 1, 10_000).unwrap().unwrap();
        zones.cluster.pass(1000).unwrap();
        zones.produce(&[Flow { topic, ..HEAVY }], 1500);
        let outcome = zones.outcome(topic);
        assert_eq!(0 < zones.metrics()[0].uploads, topic == "diskless");
        outcome.throttle_ms_max
    });
    assert!(5000 < ordinary && diskless.abs_diff(ordinary) < 1000, "{diskless} and {ordinary} ms");
}
