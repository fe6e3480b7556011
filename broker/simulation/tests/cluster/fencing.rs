//! A consumer that has lost its membership cannot commit offsets in a transaction (KIP-447), whichever broker coordinates its group.
//! Each copier has a transactional id of its own, so no producer epoch fences the zombie.
//! A deposed coordinator must not send fatal errors to clients.

use ottla_simulation::cluster::{Client, Cluster, Death};
use ottla_wire::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use ottla_wire::join_group_request::JoinGroupRequestProtocol;
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use ottla_wire::*;

use crate::directories::started_with;

const GROUP: &str = "copiers";
const INSTANCE: &str = "copier-0";
const TOPIC: &str = "flights";

/// A member id and a generation.
type Membership = (String, i32);

/// A transactional id, with its producer id and epoch.
type Producer = (&'static str, i64, i16);

/// Sends a request to each broker in turn until the coordinator answers. Returns that broker, the error code, and the response.
fn ask<'a>(
    cluster: &mut Cluster,
    request: &impl Message<'a>,
    version: i16,
    code_of: impl Fn(&Cluster, &[u8]) -> i16,
) -> (usize, ErrorCode, Vec<u8>) {
    use ErrorCode::{ConcurrentTransactions, CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator};
    for place in (0..3).cycle().take(300) {
        if let Some(bytes) = cluster.ask(place, request, version, 10_000).unwrap() {
            match ErrorCode::from_code(code_of(cluster, &bytes)) {
                NotCoordinator | CoordinatorNotAvailable | CoordinatorLoadInProgress | ConcurrentTransactions => {}
                code => return (place, code, bytes),
            }
        }
        cluster.pass(100).unwrap();
    }
    panic!("no coordinator answers")
}

/// Joins the group as its only member, which is static. Returns the coordinator too.
fn join(cluster: &mut Cluster, session_timeout_ms: i32) -> (usize, Membership) {
    let request = JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms,
        rebalance_timeout_ms: 5000,
        group_instance_id: Some(INSTANCE.into()),
        protocol_type: "copy".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "all".into(), ..Default::default() }].into(),
        ..Default::default()
    };
    let (_, _, bytes) =
        ask(cluster, &request, 5, |cluster, bytes| cluster.read::<JoinGroupResponse<'_>>(bytes, 5).unwrap().error_code);
    let JoinGroupResponse { member_id, generation_id, .. } = cluster.read(&bytes, 5).unwrap();
    let request =
        SyncGroupRequest { group_id: GROUP.into(), member_id: member_id.clone(), generation_id, ..Default::default() };
    let (coordinator, code, _) =
        ask(cluster, &request, 3, |cluster, bytes| cluster.read::<SyncGroupResponse<'_>>(bytes, 3).unwrap().error_code);
    assert_eq!(code, ErrorCode::None);
    (coordinator, (member_id.into_owned(), generation_id))
}

fn init(cluster: &mut Cluster, id: &'static str) -> Producer {
    let request = InitProducerIdRequest {
        transactional_id: Some(id.into()),
        transaction_timeout_ms: 600_000,
        ..Default::default()
    };
    let (_, _, bytes) = ask(cluster, &request, 5, |cluster, bytes| {
        cluster.read::<InitProducerIdResponse>(bytes, 5).unwrap().error_code
    });
    let response: InitProducerIdResponse = cluster.read(&bytes, 5).unwrap();
    (id, response.producer_id, response.producer_epoch)
}

fn offset_in_transaction(
    (id, producer_id, producer_epoch): Producer,
    (member, generation): &Membership,
    offset: i64,
) -> TxnOffsetCommitRequest<'_> {
    let partitions = vec![TxnOffsetCommitRequestPartition { committed_offset: offset, ..Default::default() }].into();
    TxnOffsetCommitRequest {
        transactional_id: id.into(),
        group_id: GROUP.into(),
        producer_id,
        producer_epoch,
        member_id: member.as_str().into(),
        generation_id_or_member_epoch: *generation,
        topics: vec![TxnOffsetCommitRequestTopic { name: TOPIC.into(), partitions, ..Default::default() }].into(),
        ..Default::default()
    }
}

fn code_of_offset(cluster: &Cluster, bytes: &[u8]) -> i16 {
    let response: TxnOffsetCommitResponse<'_> = cluster.read(bytes, 5).unwrap();
    response.topics.iter().next().unwrap().partitions.iter().next().unwrap().error_code
}

/// Sends an offset in a transaction, and commits the transaction even if the offset was refused. Returns the offset's code.
fn commit(cluster: &mut Cluster, producer: &mut Producer, membership: &Membership, offset: i64) -> ErrorCode {
    let (id, producer_id, producer_epoch) = *producer;
    let (_, code, _) = ask(cluster, &offset_in_transaction(*producer, membership, offset), 5, code_of_offset);
    let request = EndTxnRequest { transactional_id: id.into(), producer_id, producer_epoch, committed: true };
    let (_, ended, bytes) =
        ask(cluster, &request, 5, |cluster, bytes| cluster.read::<EndTxnResponse>(bytes, 5).unwrap().error_code);
    if ended == ErrorCode::None {
        producer.2 = cluster.read::<EndTxnResponse>(&bytes, 5).unwrap().producer_epoch;
    }
    code
}

fn fetch_stable() -> OffsetFetchRequest<'static> {
    let topics = Some(vec![OffsetFetchRequestTopic { name: TOPIC.into(), partition_indexes: vec![0].into() }].into());
    OffsetFetchRequest { group_id: GROUP.into(), topics, require_stable: true, ..Default::default() }
}

/// Returns the group's offset, after the markers have had time to arrive.
fn committed(cluster: &mut Cluster) -> i64 {
    cluster.pass(2000).unwrap();
    let (_, _, bytes) = ask(cluster, &fetch_stable(), 7, |cluster, bytes| {
        cluster.read::<OffsetFetchResponse<'_>>(bytes, 7).unwrap().error_code
    });
    let response: OffsetFetchResponse<'_> = cluster.read(&bytes, 7).unwrap();
    response.topics.iter().next().unwrap().partitions.iter().next().unwrap().committed_offset
}

/// Starts a cluster with both kinds of coordinator.
fn started() -> Cluster {
    let (mut cluster, _) = started_with(3, false);
    for key_type in [0, 1] {
        let find = FindCoordinatorRequest { key: GROUP.into(), key_type, ..Default::default() };
        ask(&mut cluster, &find, 3, |cluster, bytes| {
            cluster.read::<FindCoordinatorResponse<'_>>(bytes, 3).unwrap().error_code
        });
    }
    cluster
}

#[test]
fn a_zombie_commits_no_offset_before_or_after_a_failover() {
    let cluster = &mut started();
    let (mut zombie, mut successor) = (init(cluster, "zombie"), init(cluster, "successor"));
    let (_, expired) = join(cluster, 6000);
    assert_eq!(commit(cluster, &mut zombie, &expired, 1), ErrorCode::None);
    assert_eq!(committed(cluster), 1);
    cluster.pass(7000).unwrap();
    let (coordinator, current) = join(cluster, 600_000);
    let outdated = (current.0.clone(), expired.1);
    for offset in [2, 3] {
        assert_eq!(commit(cluster, &mut successor, &current, offset), ErrorCode::None);
        assert_eq!(commit(cluster, &mut zombie, &expired, 99), ErrorCode::UnknownMemberId);
        assert_eq!(commit(cluster, &mut zombie, &outdated, 99), ErrorCode::IllegalGeneration);
        assert_eq!(committed(cluster), offset);
        if offset == 2 {
            cluster.end(coordinator, Death::Kill);
        }
    }
}

/// Cuts a node off from the others, and waits until they have replaced it.
fn depose(cluster: &mut Cluster, place: usize) {
    for other in (0..3).filter(|other| *other != place) {
        cluster.cut(place, other, true);
        cluster.cut(other, place, true);
    }
    cluster.pass(20_000).unwrap();
}

/// Before KIP-890, the requests of the next transaction look like retries.
#[test]
fn a_deposed_coordinator_acknowledges_no_request_as_a_retry() {
    for has_committed in [true, false] {
        let cluster = &mut started();
        let (id, producer_id, producer_epoch) = init(cluster, "copier");
        let add =
            AddOffsetsToTxnRequest { transactional_id: id.into(), producer_id, producer_epoch, group_id: GROUP.into() };
        let end = EndTxnRequest { transactional_id: id.into(), producer_id, producer_epoch, committed: true };
        // Both responses have the same fields.
        let code_of = |cluster: &Cluster, bytes: &[u8]| cluster.read::<EndTxnResponse>(bytes, 3).unwrap().error_code;
        let (deposed, code, _) = ask(cluster, &add, 3, code_of);
        assert_eq!(code, ErrorCode::None);
        assert!(!has_committed || ask(cluster, &end, 3, code_of).1 == ErrorCode::None);
        cluster.pass(2000).unwrap();
        depose(cluster, deposed);
        let answering = Vec::from_iter((0..3).filter(|place| {
            let bytes =
                if has_committed { cluster.ask(*place, &end, 3, 10_000) } else { cluster.ask(*place, &add, 3, 10_000) };
            bytes.unwrap().is_some_and(|bytes| code_of(cluster, &bytes) == 0)
        }));
        assert!(answering.len() == 1 && answering != [deposed], "{answering:?} answer, and {deposed} is deposed");
    }
}

/// Some producers send the version for brokers, but keep their epoch.
#[test]
fn a_deposed_coordinator_adds_no_partition_for_a_producer_on_any_listener() {
    for (listener, client_id) in [("CLIENTS", "ottla-1"), ("PLAINTEXT", "copier")] {
        let cluster = &mut started();
        let (id, producer_id, producer_epoch) = init(cluster, "copier");
        let topics = vec![AddPartitionsToTxnTopic { name: TOPIC.into(), partitions: vec![0].into() }].into();
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: id.into(),
            producer_id,
            producer_epoch,
            verify_only: false,
            topics,
        };
        let add = AddPartitionsToTxnRequest { transactions: vec![transaction].into(), ..Default::default() };
        let (deposed, code, _) = ask(cluster, &add, 5, code_of_added);
        assert_eq!(code, ErrorCode::None);
        cluster.pass(2000).unwrap();
        depose(cluster, deposed);
        let client = Client { listener, ..Client::named(client_id) };
        let answering = Vec::from_iter((0..3).filter(|place| {
            let bytes = cluster.ask_as(&client, *place, &add, 5, 10_000).unwrap();
            bytes.is_some_and(|bytes| code_of_added(cluster, &bytes) == 0)
        }));
        assert!(
            answering.len() == 1 && answering != [deposed],
            "{listener}: {answering:?} answer, and {deposed} is deposed"
        );
    }
}

/// Each of these refusals would end a producer whose epoch the successor has issued.
#[test]
fn a_deposed_coordinator_refuses_no_producer() {
    let cluster = &mut started();
    let (id, producer_id, producer_epoch) = init(cluster, "copier");
    let end = EndTxnRequest { transactional_id: id.into(), producer_id, producer_epoch, committed: true };
    let code_of_end = |cluster: &Cluster, bytes: &[u8]| cluster.read::<EndTxnResponse>(bytes, 3).unwrap().error_code;
    let (deposed, code, _) = ask(cluster, &end, 3, code_of_end);
    assert_eq!(code, ErrorCode::InvalidTxnState);
    depose(cluster, deposed);
    let unavailable = ErrorCode::CoordinatorNotAvailable.code();
    for (producer_id, producer_epoch) in
        [(producer_id, producer_epoch), (producer_id, producer_epoch + 1), (producer_id + 1, 0)]
    {
        let end = EndTxnRequest { producer_id, producer_epoch, ..end.clone() };
        let bytes = cluster.ask(deposed, &end, 3, 10_000).unwrap().unwrap();
        assert_eq!(code_of_end(cluster, &bytes), unavailable, "{producer_id}, {producer_epoch}");
    }
}

#[test]
fn a_deposed_coordinator_fails_no_verification() {
    let cluster = &mut started();
    let (id, producer_id, producer_epoch) = init(cluster, "copier");
    let topics = vec![AddPartitionsToTxnTopic { name: TOPIC.into(), partitions: vec![0].into() }].into();
    let transactional_id = id.into();
    let transaction =
        AddPartitionsToTxnTransaction { transactional_id, producer_id, producer_epoch, verify_only: true, topics };
    let verify = AddPartitionsToTxnRequest { transactions: vec![transaction].into(), ..Default::default() };
    let (deposed, code, _) = ask(cluster, &verify, 5, code_of_added);
    assert_eq!(code, ErrorCode::TransactionAbortable);
    depose(cluster, deposed);
    let bytes = cluster.ask(deposed, &verify, 5, 10_000).unwrap().unwrap();
    assert_eq!(code_of_added(cluster, &bytes), ErrorCode::CoordinatorNotAvailable.code());
}

/// Checks that a group's coordinator refuses a request while it leads, and sends the client elsewhere once it is deposed.
fn assert_refused_until_deposed<'a>(
    cluster: &mut Cluster,
    (request, version): (&impl Message<'a>, i16),
    refusal: ErrorCode,
    code_of: impl Fn(&Cluster, &[u8]) -> i16,
) {
    let (deposed, code, _) = ask(cluster, request, version, &code_of);
    assert_eq!(code, refusal);
    depose(cluster, deposed);
    let bytes = cluster.ask(deposed, request, version, 10_000).unwrap().unwrap();
    assert_eq!(ErrorCode::from_code(code_of(cluster, &bytes)), ErrorCode::CoordinatorNotAvailable);
}

/// The successor may have replaced the instance's owner.
#[test]
fn a_deposed_coordinator_fences_no_static_member() {
    let cluster = &mut started();
    let (_, (_, generation_id)) = join(cluster, 600_000);
    let group_instance_id = Some(INSTANCE.into());
    let heartbeat =
        HeartbeatRequest { group_id: GROUP.into(), generation_id, member_id: "next".into(), group_instance_id };
    assert_refused_until_deposed(cluster, (&heartbeat, 4), ErrorCode::FencedInstanceId, |cluster, bytes| {
        cluster.read::<HeartbeatResponse>(bytes, 4).unwrap().error_code
    });
}

#[test]
fn a_deposed_coordinator_fences_no_static_member_in_a_transaction() {
    let cluster = &mut started();
    let producer = init(cluster, "copier");
    let (_, membership) = join(cluster, 600_000);
    let owners = offset_in_transaction(producer, &membership, 1);
    assert_eq!(ask(cluster, &owners, 5, code_of_offset).1, ErrorCode::None);
    let successors =
        TxnOffsetCommitRequest { member_id: "next".into(), group_instance_id: Some(INSTANCE.into()), ..owners };
    assert_refused_until_deposed(cluster, (&successors, 5), ErrorCode::FencedInstanceId, code_of_offset);
}

/// Under the successor, the group may have emptied and changed its type.
#[test]
fn a_deposed_coordinator_keeps_no_member_out() {
    let cluster = &mut started();
    join(cluster, 600_000);
    let heartbeat = ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "next".into(),
        member_epoch: 5,
        ..Default::default()
    };
    assert_refused_until_deposed(cluster, (&heartbeat, 1), ErrorCode::GroupIdNotFound, |cluster, bytes| {
        cluster.read::<ShareGroupHeartbeatResponse<'_>>(bytes, 1).unwrap().error_code
    });
}

fn code_of_added(cluster: &Cluster, bytes: &[u8]) -> i16 {
    let response: AddPartitionsToTxnResponse<'_> = cluster.read(bytes, 5).unwrap();
    let transaction = response.results_by_transaction.iter().next().unwrap();
    let topic = transaction.topic_results.iter().next().unwrap();
    topic.results_by_partition.iter().next().unwrap().partition_error_code
}

/// A copier that resumed at an outdated offset would commit its copies a second time.
#[test]
fn a_deposed_coordinator_returns_no_stable_offset() {
    let cluster = &mut started();
    let mut producer = init(cluster, "copier");
    let (deposed, member) = join(cluster, 600_000);
    assert_eq!(commit(cluster, &mut producer, &member, 1), ErrorCode::None);
    assert_eq!(committed(cluster), 1);
    depose(cluster, deposed);
    let answering = Vec::from_iter((0..3).filter(|place| {
        let bytes = cluster.ask(*place, &fetch_stable(), 7, 10_000).unwrap().unwrap();
        cluster.read::<OffsetFetchResponse<'_>>(&bytes, 7).unwrap().error_code == 0
    }));
    assert!(answering.len() == 1 && answering != [deposed], "{answering:?} answer, and {deposed} is deposed");
}

#[test]
fn concurrent_fetches_of_stable_offsets_share_their_barriers() {
    let cluster = &mut started();
    let (coordinator, _) = join(cluster, 600_000);
    let written = |cluster: &Cluster| -> i64 {
        cluster.node(coordinator).unwrap().replicas.all_partition_metrics().iter().map(|one| one.log_end.0).sum()
    };
    let before = written(cluster);
    let requests = Vec::from_iter((0..50).map(|_| cluster.send(coordinator, &fetch_stable(), 7).unwrap()));
    cluster.pass(1000).unwrap();
    for request in requests {
        let bytes = request.answered().unwrap().flatten().unwrap();
        assert_eq!(cluster.read::<OffsetFetchResponse<'_>>(&bytes, 7).unwrap().error_code, 0);
    }
    assert!((1..=2).contains(&(written(cluster) - before)));
}
