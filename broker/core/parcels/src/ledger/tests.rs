//! The routes of a ledger, by example.

use ottla_vocabulary::Uuid;

use super::*;

const EPOCH: LeaderEpoch = LeaderEpoch(3);

fn start() -> Instant {
    Instant::from_millis(0)
}

fn parcel(hour: i32) -> ParcelId {
    ParcelId { hour, id: Uuid::ONE }
}

/// Returns a ledger whose offsets 0 to 5 were packed in pairs, into the parcels 0, 1 and 2.
fn uploading() -> Ledger {
    let mut ledger = Ledger::default();
    for number in 0..3 {
        let offsets = Offset(2 * i64::from(number))..Offset(2 * i64::from(number) + 2);
        assert!(ledger.on_fetch(EPOCH, Offset(0)..offsets.end));
        assert_eq!(ledger.begin_packing(Offset(0), start()), (EPOCH, offsets.start));
        ledger.add(
            EPOCH,
            offsets.clone(),
            Pointer { parcel: parcel(number), position: 0, length: 1, checksum: 0, header: None },
        );
        ledger.end_packing(EPOCH, offsets.end);
    }
    ledger
}

/// Returns the routes of the offsets 0 to 6: `b` for bytes, `.` for later, or the numbers of the parcels.
fn routes(ledger: &Ledger, epoch: LeaderEpoch, now: Instant) -> String {
    let route = |offset| match ledger.route(epoch, Offset(offset), now) {
        Route::Bytes => "b".to_owned(),
        Route::Later => ".".to_owned(),
        Route::Parcels(pointers, end) => {
            assert_eq!(end, Offset(2 * i64::from(pointers.last().unwrap().parcel.hour) + 2));
            pointers.iter().map(|pointer| pointer.parcel.hour.to_string()).collect()
        }
    };
    Vec::from_iter((0..=6).map(route)).join(" ")
}

#[test]
fn pointers_never_pass_a_run_that_is_not_stored() {
    let mut ledger = uploading();
    assert_eq!(routes(&ledger, EPOCH, start()), ". . . . . . .");
    ledger.on_uploaded(parcel(2), Some(start()));
    ledger.on_uploaded(parcel(0), Some(start()));
    assert_eq!(routes(&ledger, EPOCH, start()), "0 0 . . 2 2 .");
    ledger.on_uploaded(parcel(1), Some(start()));
    assert_eq!(routes(&ledger, EPOCH, start()), "012 012 12 12 2 2 .");
    ledger.on_uploaded(parcel(1), None);
    assert_eq!(routes(&ledger, EPOCH, start()), "0 0 b b 2 2 .");
    assert_eq!(
        [1, 2, 4, 6].map(|offset| ledger.end_of_bytes(EPOCH, Offset(offset))),
        [None, Some(Offset(4)), None, None]
    );
}

#[test]
fn committed_and_old_runs_are_forgotten() {
    let (mut ledger, late) = (uploading(), start() + POINTER_LIFE + Duration::from_millis(1));
    (0..3).for_each(|number| ledger.on_uploaded(parcel(number), Some(start())));
    ledger.begin_packing(Offset(3), start());
    assert_eq!(routes(&ledger, EPOCH, start()), "b b 12 12 2 2 .");
    assert_eq!(routes(&ledger, EPOCH, late), "b b b b b b .");
    ledger.begin_packing(Offset(3), late);
    assert!(ledger.entries.is_empty());
}

#[test]
fn what_a_packing_leaves_out_travels_as_bytes() {
    let mut ledger = Ledger::default();
    assert!(ledger.on_fetch(EPOCH, Offset(2)..Offset(4)));
    assert!(!ledger.on_fetch(EPOCH, Offset(3)..Offset(5)), "it is listed already");
    assert_eq!(routes(&ledger, EPOCH, start()), "b b . . . . .");
    assert_eq!(ledger.begin_packing(Offset(0), start()), (EPOCH, Offset(2)));
    ledger.end_packing(EPOCH, Offset(5));
    assert_eq!(routes(&ledger, EPOCH, start()), "b b b b b . .");
    assert!(!ledger.on_fetch(EPOCH, Offset(2)..Offset(5)), "nothing is new");
}

#[test]
fn a_new_leader_epoch_uses_nothing_of_an_earlier_one() {
    let (mut ledger, next) = (uploading(), LeaderEpoch(4));
    assert!(ledger.on_fetch(next, Offset(1)..Offset(3)));
    ledger.on_uploaded(parcel(0), Some(start()));
    ledger.add(
        EPOCH,
        Offset(6)..Offset(8),
        Pointer { parcel: parcel(3), position: 0, length: 1, checksum: 0, header: None },
    );
    ledger.end_packing(EPOCH, Offset(8));
    assert_eq!(routes(&ledger, next, start()), "b . . . . . .");
    assert_eq!(routes(&ledger, EPOCH, start()), "b b b b b b b");
}

#[test]
fn a_marker_waits_only_behind_records_that_wait() {
    let mut ledger = uploading();
    assert!(!ledger.on_marker(EPOCH, Offset(7), Offset(0)));
    assert!(ledger.on_marker(EPOCH, Offset(6), Offset(0)));
    assert_eq!(routes(&ledger, EPOCH, start()), ". . . . . . b");
}

#[test]
fn a_relayed_batch_travels_as_it_came_unless_records_before_it_wait() {
    let (mut ledger, committed) = (Ledger::default(), Offset(0));
    let pointer = |number| Pointer { parcel: parcel(number), position: 0, length: 1, checksum: 0, header: None };
    ledger.on_relayed(EPOCH, Offset(0)..Offset(2), Some(pointer(0)), committed, start());
    ledger.on_relayed(EPOCH, Offset(2)..Offset(3), None, committed, start());
    ledger.on_relayed(EPOCH, Offset(4)..Offset(6), Some(pointer(2)), committed, start());
    assert_eq!(routes(&ledger, EPOCH, start()), "0 0 b . . . .");
    assert_eq!(ledger.begin_packing(committed, start()), (EPOCH, Offset(3)));
}

#[test]
fn a_packing_leaves_out_a_run_that_overlaps_a_relayed_batch() {
    let mut ledger = Ledger::default();
    let pointer = |number| Pointer { parcel: parcel(number), position: 0, length: 1, checksum: 0, header: None };
    ledger.on_relayed(EPOCH, Offset(0)..Offset(2), Some(pointer(0)), Offset(0), start());
    ledger.add(EPOCH, Offset(0)..Offset(4), pointer(1));
    ledger.end_packing(EPOCH, Offset(4));
    assert_eq!(routes(&ledger, EPOCH, start()), "0 0 b b . . .");
}
