//! A routed producer with `acks=0` gets many requests into one window, and loses none when it closes its connection or
//! its stand-in stops.

use std::io::Write;
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::until;
use ottla_vocabulary::Timestamp;
use ottla_wire::{ApiKey, ErrorCode, ProduceRequest};

use super::seat::{Route, Seat};
use super::zones::{DISKLESS, Zones, zone_of};

const VALUE_BYTES: usize = 100;

/// Longer than a broker takes to notice a closed connection, or to stop.
const SLOW_UPLOAD: Duration = Duration::from_millis(1500);

/// Sends more requests than a connection may have pending, and closes it during a slow upload.
pub(super) fn check_closing(zones: &mut Zones) -> Result<()> {
    const REQUESTS: i64 = 3000;
    let uploads = produce(zones, "closing", REQUESTS, |_, _, _| Ok(()))?;
    ensure!(uploads < REQUESTS as u64 / 10, "{REQUESTS} requests took {uploads} uploads");
    Ok(())
}

/// Restarts the stand-in during a slow upload.
pub(super) fn check_stopping(zones: &mut Zones) -> Result<()> {
    let restart = |zones: &mut Zones, seat: &Seat, parcel_bytes| {
        zones.cloud.wait_for_parcel_bytes(parcel_bytes)?;
        let zone = super::gate::zone_of(&seat.client_id);
        let stand_in = *seat.brokers.keys().find(|id| Some(zone_of(**id)) == zone).unwrap();
        zones.cluster.end_node(stand_in)?;
        zones.cluster.start_node(stand_in)
    };
    produce(zones, "stopping", 20, restart).map(drop)
}

/// Sends requests to a stand-in while the store stalls, and waits until all replicas have them. Returns the number of
/// uploads. `meanwhile` gets the count of bytes in parcels at which the stand-in has read all requests.
fn produce(
    zones: &mut Zones,
    topic: &str,
    requests: i64,
    meanwhile: fn(&mut Zones, &Seat, u64) -> Result<()>,
) -> Result<u64> {
    zones.create(topic, 1, &format!("{DISKLESS} retention.ms=-1"))?;
    let seat = zones.far_seat(topic, Route::ById, topic)?;
    let mut peer = seat.connect(topic, 0, 0)?;
    // A new leader refuses batches until its log is open, and nobody would retry them.
    let start = until("the leader takes a batch", || {
        let (code, offset) = questions::produce(&mut peer, topic, 0, Acks::All, &batch(0)?)?;
        Ok((code == ErrorCode::None).then_some((offset + 1) as usize))
    })?;
    let (cloud, before, mut frames) = (zones.cloud.clone(), zones.cloud.counts(), Vec::new());
    for number in 0..requests {
        let batch = batch(number)?;
        let request = ProduceRequest { acks: 0, ..questions::produce_request(topic, 0, Acks::All, &batch) };
        frames.extend(peer.exchange.frame(&request, 9)?.0);
    }
    let parcel_bytes = before.parcel_bytes + requests as u64 * batch(0)?.len() as u64;
    thread::scope(|scope| {
        let stall = cloud.stall();
        let producer = scope.spawn(|| {
            peer.stream.write_all(&frames)?;
            drop(peer);
            meanwhile(zones, &seat, parcel_bytes)
        });
        thread::sleep(SLOW_UPLOAD);
        drop(stall);
        producer.join().unwrap()
    })?;
    zones.ensure_near(&seat, ApiKey::Produce)?;
    until(&format!("all replicas of {topic} have the batches in their order"), || {
        for log in zones.logs(topic, 0)? {
            let found = Vec::from_iter(batches(&log).flatten().skip(start).map(|batch| batch.header().max_timestamp.0));
            ensure!(found.iter().copied().eq(0..requests), "a replica has {}: {found:?}", found.len());
        }
        Ok(Some(()))
    })?;
    cloud.wait_for_parcel_bytes(parcel_bytes)?;
    Ok(cloud.counts().writes - before.writes)
}

/// Returns a batch whose timestamp is its number.
fn batch(number: i64) -> Result<Vec<u8>> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(number), None, Some(&[0; VALUE_BYTES]), &[]);
    Ok(builder.finish()?)
}
