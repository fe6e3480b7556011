//! Tests how coordinator errors appear in responses, in versions with and without a top-level error code.

// In tests, a decoding error should panic.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use ottla_config::{BrokerConfig, Properties};
use ottla_groups::describe::Listed;
use ottla_metadata::Image;
use ottla_vocabulary::{Instant, NodeId, Now, Principal, Timestamp};
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::{
    ApiKey, ListGroupsResponse, Message, OffsetFetchRequest, OffsetFetchResponse, Reader, ResponseHeader,
};

use super::*;
use crate::call::authorizer::{AuthorizerState, Requester, Verdict};
use crate::call::{Head, View};
use crate::{Authorizer, FixedLoggers, Listener, ListenerRole, NoAudit, Peer, StandardAuthorizer};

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

fn with_context<T>(api: ApiKey, version: i16, authorizer: &dyn Authorizer, act: impl FnOnce(&Context<'_>) -> T) -> T {
    let text = "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
                controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093\n";
    let config = BrokerConfig::load(&Properties::parse(text).unwrap()).unwrap().0;
    let image = Image::default();
    let view = View {
        image: &image,
        config: &config,
        authorizer,
        audit: &NoAudit,
        trail: &Arc::new(ottla_peers::Trail::new(&config, ottla_vocabulary::Uuid::ZERO, &Arc::default())),
        usage: &ottla_node::client_usage::ClientUsage::new(&config, &std::sync::Arc::default()),
        throttle_ms_min: 0,
        loggers: &FixedLoggers,
        reports: None,
        cluster_id: "c",
        node_id: NodeId(1),
    };
    let listener = Arc::new(Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker });
    let peer = Peer::new(Principal::anonymous(), ([127, 0, 0, 1], 40_000).into(), listener);
    let now = Now { instant: Instant::from_millis(0), wall: Timestamp(0) };
    let head = Head { api, version, correlation_id: 5, throttle_ms: 0 };
    act(&Context { now, head, peer: &peer, client_id: Some("test"), view, inquiry: None, veto: None })
}

fn read<'a, M: Message<'a>>(encoded: &'a Encoded, api: ApiKey, version: i16) -> M {
    let mut reader = Reader::new(&encoded.bytes[4..]);
    ResponseHeader::read_frame(&mut reader, api, version).unwrap();
    M::read(&mut reader, version).unwrap()
}

/// Fetches the offsets of two partitions, and returns the top-level error and the result of each partition.
fn fetch(version: i16, authorizer: &dyn Authorizer, told: ErrorCode) -> (ErrorCode, Vec<(i32, i64, ErrorCode)>) {
    let topic = OffsetFetchRequestTopic { name: "t".into(), partition_indexes: vec![0, 7].into() };
    let request =
        OffsetFetchRequest { group_id: "g".into(), topics: Some(vec![topic].into()), ..OffsetFetchRequest::default() };
    let encoded = with_context(ApiKey::OffsetFetch, version, authorizer, |context| {
        let (groups, questions) = offset_fetch::read(context, &request);
        let replies = questions.iter().map(|_| Err(told)).collect();
        offset_fetch::answer(context, groups, replies).unwrap()
    });
    let response: OffsetFetchResponse<'_> = read(&encoded, ApiKey::OffsetFetch, version);
    let partitions = response.topics.iter().flat_map(|topic| topic.partitions.iter().collect::<Vec<_>>());
    let partitions = partitions.map(|partition| {
        (partition.partition_index, partition.committed_offset, ErrorCode::from_code(partition.error_code))
    });
    (ErrorCode::from_code(response.error_code), partitions.collect())
}

#[test]
fn an_old_offset_fetch_gets_the_error_in_every_partition() {
    let each = |code| vec![(0, -1, code), (7, -1, code)];
    let moved = ErrorCode::NotCoordinator;
    assert_eq!(fetch(1, &StandardAuthorizer, moved), (ErrorCode::None, each(moved)));
    assert_eq!(fetch(2, &StandardAuthorizer, moved), (moved, vec![]));
    assert_eq!(fetch(7, &StandardAuthorizer, moved), (moved, vec![]));
    let refused = ErrorCode::GroupAuthorizationFailed;
    assert_eq!(fetch(1, &AllowNothing, moved), (ErrorCode::None, each(refused)));
    assert_eq!(fetch(7, &AllowNothing, moved), (refused, vec![]));
}

/// Returns the error code and the group names of a ListGroups response.
fn list(replies: Vec<GroupReply>) -> (ErrorCode, Vec<String>) {
    let encoded = with_context(ApiKey::ListGroups, 5, &StandardAuthorizer, |context| {
        list::answer(context, &list::Filter::default(), replies).unwrap()
    });
    let response: ListGroupsResponse<'_> = read(&encoded, ApiKey::ListGroups, 5);
    let names = response.groups.iter().map(|group| group.group_id.into_owned()).collect();
    (ErrorCode::from_code(response.error_code), names)
}

#[test]
fn a_list_leaves_out_shards_that_have_moved_away() {
    let of = |name: &str| {
        let group = Listed {
            group: GroupId::new(name),
            protocol_type: "consumer".to_owned(),
            state: "Stable",
            group_type: "classic",
        };
        Ok(Reply::List(vec![group]))
    };
    let moved = || Err(ErrorCode::NotCoordinator);
    assert_eq!(list(vec![of("a"), moved(), of("b")]), (ErrorCode::None, vec!["a".to_owned(), "b".to_owned()]));
    assert_eq!(list(vec![moved()]), (ErrorCode::None, vec![]));
    let loading = ErrorCode::CoordinatorLoadInProgress;
    assert_eq!(list(vec![of("a"), Err(loading)]), (loading, vec![]));
}
