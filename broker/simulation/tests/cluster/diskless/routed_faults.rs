//! What becomes of held batches when their stand-in freezes or stops, or their upload hangs.

use ottla_wire::{ErrorCode, ProduceRequest};

use super::APART;
use super::calls::{LEADER, OK, STAND_IN, batch, batch_with, idempotent, near, offsets, produce};
use super::zones::{ANY_PARCEL, Zones};

#[test]
fn a_stand_in_that_thaws_appends_nothing_after_the_timeout_or_while_it_is_fenced() {
    for (timeout_ms, frozen_ms, is_fenced) in [(1000, 3000, false), (60_000, 12_000, true)] {
        let (mut zones, early) = (Zones::start(APART, 1, ANY_PARCEL), batch("early"));
        let mut held = zones.cluster.connect(&near(), STAND_IN);
        held.send(&zones.cluster, (), &ProduceRequest { timeout_ms, ..produce(1, &[("diskless", 0, &early)]) }, 12);
        zones.cluster.freeze(STAND_IN, true);
        zones.cluster.cut(STAND_IN, 0, is_fenced);
        zones.cluster.pass(frozen_ms).unwrap();
        assert_eq!(
            offsets(&zones.call(&near(), LEADER, &produce(1, &[("diskless", 0, &batch("late"))]), 12)),
            [(OK, 0)]
        );
        zones.cluster.pass(2000).unwrap();
        zones.cluster.freeze(STAND_IN, false);
        assert_eq!(zones.drain(&mut held), [(ErrorCode::RequestTimedOut, -1)]);
        zones.cluster.cut(STAND_IN, 0, false);
        zones.settle();
        assert_eq!(zones.values(0), "late");
    }
}

#[test]
fn a_stand_in_that_stops_first_delivers_what_it_holds() {
    let (mut zones, batch) = (Zones::start(APART, 1, ANY_PARCEL), batch("x"));
    let request = produce(0, &[("diskless", 0, &batch)]);
    let mut connection = zones.cluster.connect(&near(), STAND_IN);
    connection.send(&zones.cluster, (), &request, 12);
    zones.cluster.pass(1000).unwrap();
    (0..3).for_each(|_| connection.send(&zones.cluster, (), &request, 12));
    zones.cluster.stop(STAND_IN);
    assert!(zones.cluster.until(15_000, |cluster| cluster.node(STAND_IN).is_none()).unwrap());
    zones.settle();
    assert_eq!(zones.values(0), "xxxx");
}

/// Brokers differ like this while the setting changes.
#[test]
fn a_hanging_download_fails_no_send_if_the_leader_has_a_longer_timeout() {
    let timeout_ms = |place| if place == LEADER { 10_000 } else { 500 };
    let properties = |place| format!("{ANY_PARCEL}\nottla.diskless.timeout.ms={}", timeout_ms(place));
    let mut zones = Zones::start_with(APART, 1, properties);
    let batch = batch("x");
    let request = ProduceRequest { timeout_ms: 60_000, ..produce(-1, &[("diskless", 0, &batch)]) };
    let mut connection = zones.cluster.connect(&near(), STAND_IN);
    connection.send(&zones.cluster, (), &request, 12);
    assert!(zones.cluster.until(5000, |_| 0 < zones.store.bucket().parcel_requests.puts).unwrap());
    zones.store.bucket().hanging_percent = 100;
    assert_eq!(zones.drain(&mut connection), [(OK, 0)]);
    zones.store.bucket().heal();
    zones.cluster.pass(10_000).unwrap();
    assert_eq!(zones.values(0), "x");
}

#[test]
fn a_hanging_upload_holds_back_a_producer_with_acks_0_and_loses_nothing() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    zones.store.bucket().hanging_percent = 100;
    let mut connection = zones.cluster.connect(&near(), STAND_IN);
    let values = Vec::from_iter((0..2200).map(|number| format!("{number} ")));
    for value in &values {
        connection.send(&zones.cluster, (), &produce(0, &[("diskless", 0, &batch(value))]), 12);
    }
    assert!(zones.drain(&mut connection).is_empty() && !connection.is_closed());
    assert_eq!(zones.values(0), values.concat());
}

#[test]
fn a_leader_that_has_not_heard_of_the_switch_keeps_the_first_batch_of_a_routed_producer_first() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    let second = batch_with(idempotent(7, 1), "1");
    let request = produce(-1, &[("ordinary", 0, &second)]);
    for expected in [(ErrorCode::NotEnoughReplicas, -1), (OK, 0)] {
        assert_eq!(offsets(&zones.call(&near(), LEADER, &request, 12)), [expected]);
    }
}
