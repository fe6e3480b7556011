//! How the errors of coordinators appear in responses, in versions with and without a top-level error code.

use ottla_api::StandardAuthorizer;
use ottla_api::authorizer::{Authorizer, AuthorizerState, Operation, Requester, Resource, Verdict};
use ottla_api::internals::merge_lists;
use ottla_groups::Reply;
use ottla_groups::describe::Listed;
use ottla_vocabulary::GroupId;
use ottla_waiting::{Disk, Work};
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::{ErrorCode, ListGroupsRequest, ListGroupsResponse, OffsetFetchRequest, OffsetFetchResponse};

use crate::world::{World, later, read};

/// Denies everything.
struct AllowNothing;

impl Authorizer for AllowNothing {
    fn judge<'g>(&self, _: AuthorizerState<'g>, _: &Requester<'_>, _: Operation, _: Resource<'_>) -> Verdict<'g> {
        Verdict::Default { allows: false }
    }

    fn judge_any_topic<'g>(&self, _: AuthorizerState<'g>, _: &Requester<'_>, _: Operation) -> Verdict<'g> {
        Verdict::Default { allows: false }
    }
}

/// Fetches the offsets of two partitions, and returns the top-level error and the result of each partition.
fn fetch(world: &mut World, version: i16) -> (ErrorCode, Vec<(i32, i64, ErrorCode)>) {
    let topic = OffsetFetchRequestTopic { name: "t".into(), partition_indexes: vec![0, 7].into() };
    let request = OffsetFetchRequest { group_id: "g".into(), topics: Some(vec![topic].into()), ..Default::default() };
    let bytes = world.ask(&request, version);
    let response: OffsetFetchResponse<'_> = read(&bytes, version);
    let partitions = response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions));
    let partitions =
        partitions.map(|one| (one.partition_index, one.committed_offset, ErrorCode::from_code(one.error_code)));
    (ErrorCode::from_code(response.error_code), partitions.collect())
}

#[test]
fn an_old_offset_fetch_gets_the_error_in_every_partition() {
    let cases: [(Box<dyn Authorizer>, _); 2] = [
        (Box::new(StandardAuthorizer), ErrorCode::NotCoordinator),
        (Box::new(AllowNothing), ErrorCode::GroupAuthorizationFailed),
    ];
    for (authorizer, code) in cases {
        let folder = tempfile::tempdir().unwrap();
        // Without `__consumer_offsets`, the node coordinates no group.
        let world = &mut World::guarded(folder.path(), "", authorizer);
        assert_eq!(fetch(world, 1), (ErrorCode::None, vec![(0, -1, code), (7, -1, code)]));
        assert_eq!(fetch(world, 2), (code, vec![]));
        assert_eq!(fetch(world, 7), (code, vec![]));
    }
}

#[test]
fn a_list_leaves_out_shards_that_have_moved_away() {
    let of = |name: &str| {
        let (group, protocol_type) = (GroupId::new(name), "consumer".to_owned());
        Ok(Reply::List(vec![Listed { group, protocol_type, state: "Stable", group_type: "classic" }]))
    };
    let list = |replies| merge_lists(replies).map(|all| Vec::from_iter(all.iter().map(|one| one.group.to_string())));
    let (moved, loading) = (ErrorCode::NotCoordinator, ErrorCode::CoordinatorLoadInProgress);
    assert_eq!(list(vec![of("a"), Err(moved), of("b")]), Ok(vec!["a".to_owned(), "b".to_owned()]));
    assert_eq!(list(vec![Err(moved)]), Ok(vec![]));
    assert_eq!(list(vec![of("a"), Err(loading)]), Err(loading));

    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    world.runtime.hang(Disk(1), Work::Load, true);
    assert_eq!(world.create("__consumer_offsets", 1), 0);
    let token = later(&world.send(&ListGroupsRequest::default(), 5));
    world.pass(2000);
    let bytes = world.late(token).unwrap();
    let response: ListGroupsResponse<'_> = read(&bytes, 5);
    assert_eq!((response.error_code, response.groups.len()), (loading.code(), 0));
}
