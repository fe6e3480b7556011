//! Where a mirror with identical offsets continues, and when it may cut over.

use ottla_mirroring::identical::{Delay, Obstacle, Standing, decide_cut_over, decide_start};
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::progress::Cursor;
use ottla_mirroring::recovery::Logs;
use ottla_mirroring::runs::TopicIds;
use ottla_vocabulary::{Offset, ProducerId, TopicId};

const COPYING: Standing = Standing { imports: true, is_cut_over: false, source_end: Offset(90), truncated: None };

fn start(stored: Stored, target_end: i64, standing: Standing) -> Result<Cursor, Obstacle> {
    let id = TopicId("AAAAAAAAAAAAAAAAAAAABA".parse().unwrap());
    let ids = TopicIds { source: id, target: id };
    let logs = Logs { ids, source_start: Offset(10), initial: None, target_end: Offset(target_end) };
    decide_start(stored, logs, standing, ProducerId(1)).map(|progress| progress.cursor())
}

#[test]
fn a_partition_continues_at_the_end_of_its_own_copy() {
    let position = |stored, target_end, standing| start(stored, target_end, standing).map(|one| one.position.0);
    let mut cursor = start(Stored::Position(Offset(50)), 50, COPYING).unwrap();
    let ours = Stored::Cursor(cursor);
    assert_eq!([0, 30, 70].map(|end| position(ours, end, COPYING)), [Ok(10), Ok(30), Ok(70)]);
    assert_eq!(position(Stored::Position(Offset(60)), 50, COPYING), Ok(60));
    let of_java = [10, 60].map(|at| position(Stored::Position(Offset(at)), 0, COPYING));
    assert_eq!(of_java, [Ok(10), Err(Obstacle::SkipsHistory(Offset(60)))]);
    assert_eq!(position(ours, 91, COPYING), Err(Obstacle::Diverged(Offset(90))));
    let truncated = Standing { truncated: Some(Offset(40)), ..COPYING };
    assert_eq!(position(ours, 50, truncated), Err(Obstacle::Diverged(Offset(40))));

    cursor.ids.source = TopicId("AAAAAAAAAAAAAAAAAAAACA".parse().unwrap());
    for other in [Stored::Nothing, Stored::Cursor(cursor)] {
        assert_eq!([0, 50].map(|end| position(other, end, COPYING)), [Ok(10), Err(Obstacle::Foreign)]);
    }

    let open = Standing { imports: false, is_cut_over: true, ..COPYING };
    assert_eq!(position(ours, 99, Standing { source_end: Offset(50), ..open }), Ok(50));
    assert_eq!(position(ours, 99, open), Err(Obstacle::LeftBehind(Offset(50))));
    assert_eq!(position(ours, 50, Standing { is_cut_over: false, ..open }), Err(Obstacle::NotImporting));
}

#[test]
fn a_cut_over_needs_an_idle_source_and_equal_ends() {
    let (old, new) = ([Offset(3), Offset(5)], [Offset(3), Offset(6)]);
    assert_eq!(decide_cut_over(&old, &new, &new), Err(Delay::Busy));
    assert_eq!(decide_cut_over(&new, &new, &old), Err(Delay::Behind(1, Offset(6), Offset(5))));
    assert_eq!(decide_cut_over(&new, &new, &new[..1]), Err(Delay::Partitions(2, 1)));
    assert_eq!(decide_cut_over(&new, &new, &new), Ok(()));
}
