//! A deletion is reported only when it is durable, and deleted data does not come back.

use ottla_simulation::SimulatedDisk;
use ottla_waiting::{Disk, Work};
use ottla_wire::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use ottla_wire::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
    ErrorCode,
};

use crate::world::{World, batch, produced, read};

/// Longer than any request waits for the controller.
const TIMED_OUT_MS: u64 = 31_000;

fn delete_topic(world: &World) -> ErrorCode {
    let request = DeleteTopicsRequest { topic_names: vec!["flights".into()].into(), ..Default::default() };
    let coming = world.send(&request, 5);
    world.pass(1100);
    let answer = coming.take().unwrap();
    ErrorCode::from_code(read::<DeleteTopicsResponse<'_>>(&answer, 5).responses.iter().next().unwrap().error_code)
}

fn alter_credentials(world: &World, request: &AlterUserScramCredentialsRequest<'_>) -> ErrorCode {
    let coming = world.send(request, 0);
    world.pass(TIMED_OUT_MS);
    let answer = coming.take().unwrap();
    let response = read::<AlterUserScramCredentialsResponse<'_>>(&answer, 0);
    ErrorCode::from_code(response.results.iter().next().unwrap().error_code)
}

/// Checks that a deletion and its repetition time out while the metadata log cannot be synced. Returns the result of
/// one more repetition afterwards.
fn repeat_while_unsynced(world: &World, delete: impl Fn() -> ErrorCode) -> ErrorCode {
    world.runtime.hang(Disk(0), Work::Sync, true);
    assert_eq!([delete(), delete()], [ErrorCode::RequestTimedOut; 2]);
    world.runtime.resume_all();
    delete()
}

#[test]
fn a_topic_is_unknown_only_once_its_deletion_is_committed() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[]).take().unwrap();
    assert_eq!(repeat_while_unsynced(&world, || delete_topic(&world)), ErrorCode::UnknownTopicOrPartition);
}

#[test]
fn a_credential_is_unknown_only_once_its_deletion_is_committed() {
    let world = World::open(SimulatedDisk::new(1));
    let upsertion = ScramCredentialUpsertion {
        name: "carol".into(),
        mechanism: 1,
        iterations: 4096,
        salt: [1; 16][..].into(),
        salted_password: [2; 32][..].into(),
        ..Default::default()
    };
    let create = AlterUserScramCredentialsRequest { upsertions: vec![upsertion].into(), ..Default::default() };
    assert_eq!(alter_credentials(&world, &create), ErrorCode::None);
    let deletions = vec![ScramCredentialDeletion { name: "carol".into(), mechanism: 1 }].into();
    let delete = AlterUserScramCredentialsRequest { deletions, ..Default::default() };
    assert_eq!(repeat_while_unsynced(&world, || alter_credentials(&world, &delete)), ErrorCode::ResourceNotFound);
}

#[test]
fn a_new_topic_does_not_inherit_the_records_of_a_deleted_one_after_a_power_loss() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[]).take().unwrap();
    assert_eq!(produced(&world.produce("flights", &batch(0, b"secret"))), ErrorCode::None);
    world.runtime.hang(Disk(1), Work::Arrange, true); // the folder stays
    assert_eq!(delete_topic(&world), ErrorCode::None);
    world.create("flights", &[]).take().unwrap();
    for seed in 0..100 {
        assert_eq!(World::open(world.disk.after_power_loss(seed)).log_end("flights"), 0, "seed {seed}");
    }
}
