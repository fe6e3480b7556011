//! A full disk.

use ottla_simulation::{Fault, SimulatedDisk};
use ottla_wire::{CreateTopicsResponse, ErrorCode};

use crate::world::{Coming, World, read};

fn created(coming: &Coming) -> ErrorCode {
    let answer = coming.take().expect("it is answered at once");
    let response = read::<CreateTopicsResponse<'_>>(&answer, 7);
    ErrorCode::from_code(response.topics.iter().next().unwrap().error_code)
}

#[test]
fn a_controller_goes_on_when_there_is_room_again() {
    let world = World::open(SimulatedDisk::new(1));
    world.disk.plan(world.disk.operations(), Fault::Full);
    assert_eq!(created(&world.create("flights", &[])), ErrorCode::KafkaStorageError);
    assert_eq!(created(&world.create("flights", &[])), ErrorCode::None);
    assert_eq!(world.apis.node().failure(), None);
}

#[test]
fn a_controller_ends_when_a_part_of_a_batch_stays_in_its_log() {
    let world = World::open(SimulatedDisk::new(1));
    let write = world.disk.operations();
    world.disk.plan(write, Fault::Full);
    world.disk.plan(write + 1, Fault::Full); // cutting it off
    assert_eq!(created(&world.create("flights", &[])), ErrorCode::NotController);
    assert!(world.apis.node().failure().is_some(), "only a restart helps");
}
