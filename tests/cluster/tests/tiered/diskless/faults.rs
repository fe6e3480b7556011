//! Under the load of routed and unrouted producers, the setting is switched and the store fails.
//! No send fails, and the saving comes and goes.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_client::admin::configs::ResourceType;
use ottla_config::diskless::TIMEOUT_MS;
use ottla_test_cluster::{LONG_SESSIONS, Shape, until};
use ottla_wire::ErrorCode;

use super::cloud::Fault;
use super::load::{Load, Plan};
use super::seat::Route;
use super::zones::{DISKLESS, Detour, PATIENT, Zones};

/// The batches of each producer over which bytes are compared. At most half of them were sent before.
const STRETCH_BATCHES: usize = 10;

/// The code with which a former stand-in sends its producers to the leader.
const REDIRECTED: ErrorCode = ErrorCode::NotLeaderOrFollower;

/// 3 MiB/s in all. Each partition has a producer of each kind.
const PLAN: Plan = Plan {
    topic: "events",
    partitions: 3,
    producers: 12,
    routes: &[Route::ById, Route::Unrouted, Route::ByListener, Route::ByAddress],
    batch_bytes: 32 << 10,
    interval: Duration::from_millis(125),
};

/// Waits for a stretch in which the bytes between zones, divided by the produced bytes, satisfy `is_expected`. The
/// requests of unrouted producers do not count.
fn wait_for_copies(zones: &Zones, load: &Load, what: &str, is_expected: fn(f64) -> bool) -> Result<()> {
    until(what, || {
        let before = (zones.crossed_bytes(), load.strayed_bytes(zones));
        let produced = load.advance(STRETCH_BATCHES)?;
        let strayed = load.strayed_bytes(zones) - before.1;
        let copies = (zones.crossed_bytes() - before.0 + strayed) as f64 / produced as f64;
        // A producer that has turned to the real leader gets no error that would send it back.
        if 0 < strayed {
            load.refresh();
        }
        ensure!(is_expected(copies), "each byte crossed {copies:.3} times; routed producers sent {strayed} across");
        Ok(Some(()))
    })
}

pub(super) fn wait_for_saving(zones: &Zones, load: &Load) -> Result<()> {
    wait_for_copies(zones, load, "no records cross zones", |copies| copies < 0.05)
}

fn wait_for_crossing(zones: &Zones, load: &Load) -> Result<()> {
    wait_for_copies(zones, load, "records go to both followers as bytes", |copies| 1.8 < copies)
}

/// Switches a diskless topic off and on again.
pub(super) fn switch_twice(zones: &Zones, load: &Load) -> Result<()> {
    zones.switch(load.plan.topic, false)?;
    wait_for_crossing(zones, load)?;
    zones.switch(load.plan.topic, true)?;
    wait_for_saving(zones, load)
}

/// Injects a fault until records travel as bytes, runs `check`, and then waits for the saving to return.
pub(super) fn outlast(zones: &Zones, load: &Load, fault: Fault, check: fn(&Zones) -> Result<()>) -> Result<()> {
    let set_timeout = |milliseconds| zones.set((ResourceType::Broker, ""), TIMEOUT_MS, milliseconds);
    let before = zones.cloud.counts().faults;
    set_timeout("500")?;
    zones.cloud.set(Some(fault));
    until("a parcel meets the fault", || Ok((before < zones.cloud.counts().faults).then_some(())))?;
    wait_for_crossing(zones, load)?;
    check(zones)?;
    zones.cloud.set(None);
    set_timeout("10000")?;
    wait_for_saving(zones, load)
}

/// Compares the brokers' metrics with the counts of the proxies.
fn compare_metrics(zones: &Zones) -> Result<()> {
    let sent = |cause| zones.metric(&["ottla_zone_traffic_bytes_total", cause, "cross_zone"]);
    // Brokers do not know the zone of an unrouted producer.
    let of_producers = zones.far_bytes(|id, _| !id.contains(&format!("{:?}", Route::Unrouted)));
    let reported = sent("replication")? + sent("moves")? + sent("producers")?;
    let counted = (zones.crossed_bytes() + of_producers) as f64;
    // The proxies also count requests, pointers and headers.
    ensure!((0.9 * counted..=counted).contains(&reported), "{counted} bytes crossed, and brokers report {reported}");
    let (reported, counted) = (zones.metric(&["ottla_diskless_bytes_total", "upload"])?, zones.cloud.counts());
    // The store also counts probes and failed uploads.
    ensure!((1.0..=counted.parcel_bytes as f64).contains(&reported), "{counted:?}, and brokers report {reported}");
    for direction in ["upload", "download"] {
        ensure!(0.0 < zones.metric(&["ottla_diskless_failures_total", direction])?, "no {direction} has failed");
    }
    Ok(())
}

#[test]
fn no_send_fails_while_the_setting_changes_and_the_store_fails() {
    Zones::run_without_detour(Shape::Combined(3), &[&PATIENT[..], &[LONG_SESSIONS]].concat(), switch_and_fail);
}

fn switch_and_fail(zones: &mut Zones) -> Result<()> {
    zones.create(PLAN.topic, PLAN.partitions, DISKLESS)?;
    let load = Load::start(zones, PLAN)?;
    wait_for_saving(zones, &load)?;
    for fault in [Fault::Silent, Fault::Refusing, Fault::Emptied] {
        outlast(zones, &load, fault, Zones::ensure_in_sync).map_err(|error| error.context(format!("{fault:?}")))?;
    }
    load.ensure_no_error(&[REDIRECTED])?;
    load.ensure_no_error(&[]).context(Detour("a stand-in gave up while the store failed".to_owned()))?;
    switch_twice(zones, &load)?;
    load.ensure_no_error(&[REDIRECTED])?;
    load.verify(zones)?;
    compare_metrics(zones)
}
