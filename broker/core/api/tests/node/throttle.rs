//! Leaders limit the replication traffic of throttled partitions (KIP-73). The test simulates the other brokers.

use ottla_wire::ErrorCode;

use crate::configs::{BROKER, SET, TOPIC, alter, is_fine};
use crate::nearest::Racks;
use crate::world::{Came, batch, later, reply, values};

#[test]
fn a_throttled_leader_holds_back_replicas_that_are_not_in_sync() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "");
    let throttle = ("leader.replication.throttled.replicas", SET, "0:1");
    assert!(is_fine(&alter(&mut racks.world, TOPIC, "flights", &[throttle])));
    assert!(is_fine(&alter(&mut racks.world, BROKER, "", &[("leader.replication.throttled.rate", SET, "1000")])));
    let values_of = |count: usize| Ok::<_, ErrorCode>(vec!["x".repeat(5000); count]);
    for _ in 0..2 {
        let produced = racks.world.send_batch("flights", &batch(&[&"x".repeat(5000)], None), 1);
        assert!(matches!(produced, Came::Reply(_)));
    }
    for _ in 0..2 {
        assert_eq!(values(&reply(racks.replicate(2, 0, (0, -1)))), values_of(2), "who is in sync gets all");
    }
    racks.world.pass(60_000);
    assert_eq!(values(&reply(racks.replicate(2, 0, (0, -1)))), values_of(2), "nothing was copied for a while");
    let waiting = later(&racks.replicate(3, 0, (0, -1)));
    racks.world.pass(600);
    assert_eq!(values(&racks.world.late(waiting).unwrap()), values_of(0));
    racks.world.pass(10_000);
    assert_eq!(values(&reply(racks.replicate(3, 0, (0, -1)))), values_of(2));
}
