//! An offloaded transaction has the outcome that its marker in the log gives it.

use super::*;

/// Writes 40 records in a transaction, and returns the id and the epoch of its producer.
pub(super) fn begin(archive: &mut Archive) -> (i64, i16) {
    let mut id = (-1, -1);
    archive.until(|archive| {
        let request = InitProducerIdRequest {
            transactional_id: Some(TOPIC.into()),
            transaction_timeout_ms: 600_000,
            ..Default::default()
        };
        let bytes = archive.ask(&request, 5).unwrap();
        let response: InitProducerIdResponse = archive.cluster.read(&bytes, 5).unwrap();
        id = (response.producer_id, response.producer_epoch);
        response.error_code == 0
    });
    for batch in 0..20 {
        archive.produce(BatchOptions { is_transactional: true, ..producer(id.0, id.1, 2 * batch) }).unwrap();
    }
    id
}

pub(super) fn end(archive: &mut Archive, (producer_id, producer_epoch): (i64, i16), committed: bool) {
    let request = EndTxnRequest { transactional_id: TOPIC.into(), producer_id, producer_epoch, committed };
    let bytes = archive.ask(&request, 5).unwrap();
    assert_eq!(archive.cluster.read::<EndTxnResponse>(&bytes, 5).unwrap().error_code, 0);
    archive.pass(5000);
}

/// Offloads a transaction, loses its marker, and then ends it the other way.
fn check(was_committed: bool, absent: &[usize]) {
    let mut archive = Archive::start(3, "unclean.leader.election.enable=true", "");
    archive.create("__transaction_state", "unclean.leader.election.enable=true");
    let id = begin(&mut archive);
    archive.write(20);
    absent.iter().for_each(|place| archive.cluster.end(*place, Death::Kill));
    archive.until(|archive| archive.described().isr.len() == 3 - absent.len());
    archive.pass(2000);
    end(&mut archive, id, was_committed);
    assert!(40 < archive.offset(EARLIEST_LOCAL));
    assert_eq!(archive.read(2, 0).unwrap().contains_key(&0), was_committed);

    leave_only(&mut archive, 3);
    archive.settle();
    let while_open = BROKERS.map(|place| archive.read(place, 0).unwrap().len());
    end(&mut archive, id, !was_committed);
    archive.acknowledged.retain(|offset, _| !was_committed || 40 <= *offset);
    archive.check_from(0);
    assert_eq!(while_open, [0; 3]);
    // A move to another directory indexes the marker again, without the records of its transaction.
    for path in DIRECTORIES {
        BROKERS.into_iter().for_each(|place| relocate(&mut archive, place, path));
        archive.pass(500);
    }
    BROKERS.into_iter().for_each(|place| archive.cluster.end(place, Death::Kill));
    archive.settle();
    archive.check_from(0);
    // The new marker is offloaded too, and no cache knows the outcome.
    archive.write(30);
    BROKERS.into_iter().for_each(|place| archive.cluster.end(place, Death::Kill));
    archive.settle();
    archive.check_from(0);
}

#[test]
fn a_lost_commit_does_not_count() {
    check(true, &[3]);
}

#[test]
fn a_lost_abort_does_not_count() {
    check(false, &[3]);
}

#[test]
fn the_marker_of_a_lost_epoch_does_not_count() {
    check(true, &[1, 3]);
}
