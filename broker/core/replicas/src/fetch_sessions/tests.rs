//! Creating, continuing and evicting sessions. Their responses are tested with whole nodes.

use ottla_vocabulary::{LeaderEpoch, Offset, PartitionIndex, Uuid};

use super::*;

const BY_ID: SessionKind = SessionKind { by_id: true, is_follower: false };
const BY_NAME: SessionKind = SessionKind { by_id: false, is_follower: false };

fn owner() -> Owner {
    Owner {
        principal: Principal::anonymous(),
        host: [127, 0, 0, 1].into(),
        is_between_nodes: false,
        node_ids: Arc::default(),
    }
}

fn at(seconds: u64) -> Instant {
    Instant::from_millis(seconds * 1000)
}

fn asked(partition: i32) -> PartitionRequest {
    PartitionRequest {
        place: Place { topic: TopicKey::Id(Uuid::ONE), partition: PartitionIndex(partition) },
        offset: Offset(0),
        log_start: Offset::NONE,
        bytes_max: 1000,
        current_epoch: LeaderEpoch::NONE,
        last_fetched_epoch: LeaderEpoch::NONE,
    }
}

fn sessions(slots_max: usize) -> Arc<FetchSessions> {
    Arc::new(FetchSessions::new(slots_max, &Arc::default(), 1 << 30, 7))
}

/// Creates a session with this many partitions. Returns its id, or 0 if the client gets no session.
fn open(sessions: &Arc<FetchSessions>, now: Instant, partitions: i32) -> i32 {
    let asked = (0..partitions).map(asked).collect();
    sessions.begin(now, &owner(), SessionFields { id: 0, epoch: 0 }, BY_ID, asked, &[]).unwrap().id
}

/// Continues a session and returns its partitions.
fn resume(
    sessions: &Arc<FetchSessions>,
    id: i32,
    epoch: i32,
    asked: Vec<PartitionRequest>,
) -> Result<Vec<i32>, ErrorCode> {
    let borrowed = sessions.begin(at(1), &owner(), SessionFields { id, epoch }, BY_ID, asked, &[])?;
    Ok(borrowed.session.places().map(|place| place.partition.0).collect())
}

#[test]
fn wrong_sessions_and_epochs_are_refused() {
    let sessions = sessions(10);
    assert_eq!(open(&sessions, at(0), 1), 7);
    assert_eq!(resume(&sessions, 99, 1, vec![]), Err(ErrorCode::FetchSessionIdNotFound));
    assert_eq!(resume(&sessions, 7, 2, vec![]), Err(ErrorCode::InvalidFetchSessionEpoch));
    let by_name = sessions.begin(at(0), &owner(), SessionFields { id: 7, epoch: 1 }, BY_NAME, vec![], &[]);
    assert_eq!(by_name.err(), Some(ErrorCode::FetchSessionTopicIdError));
}

#[test]
fn a_session_serves_one_request_at_a_time_and_is_always_returned() {
    let sessions = sessions(10);
    open(&sessions, at(0), 2);
    let given_up = sessions.begin(at(0), &owner(), SessionFields { id: 7, epoch: 1 }, BY_ID, vec![], &[]).unwrap();
    assert_eq!(resume(&sessions, 7, 2, vec![]), Err(ErrorCode::InvalidFetchSessionEpoch));
    drop(given_up);
    assert_eq!(resume(&sessions, 7, 2, vec![asked(5)]), Ok(vec![0, 1, 5]));
}

#[test]
fn a_session_that_exceeds_the_total_limit_ends() {
    let sessions = sessions(10);
    sessions.shards[0].with(|table| table.places_max = 5 + 2 * SESSION_PLACES);
    assert_eq!((open(&sessions, at(0), 2), open(&sessions, at(0), 2)), (7, 8));
    assert_eq!(resume(&sessions, 7, 1, vec![asked(2)]), Ok(vec![0, 1, 2]));
    assert_eq!(resume(&sessions, 8, 1, vec![asked(0), asked(1)]).unwrap().len(), 2, "it holds these already");
    assert_eq!(resume(&sessions, 8, 2, vec![asked(2)]), Err(ErrorCode::FetchSessionIdNotFound));
    assert_eq!(sessions.metrics(), (1, 3, 1));
    assert_eq!(resume(&sessions, 7, 2, vec![asked(3)]), Ok(vec![0, 1, 2, 3]), "now there is room");
}

#[test]
fn idle_sessions_are_evicted_for_new_ones() {
    let sessions = sessions(10);
    sessions.shards[0].with(|table| table.places_max = 5 + 2 * SESSION_PLACES);
    assert_eq!((open(&sessions, at(0), 3), open(&sessions, at(0), 2)), (7, 8));
    assert_eq!(open(&sessions, at(60), 4), 0, "they may still be used");
    assert_eq!(open(&sessions, at(121), 4), 9);
    assert_eq!(sessions.metrics(), (1, 4, 2));
    assert_eq!(open(&sessions, at(300), 6 + SESSION_PLACES as i32), 0, "more than all may hold");
    assert_eq!(sessions.metrics().0, 1);
}

#[test]
fn an_emptied_session_ends() {
    let sessions = sessions(10);
    open(&sessions, at(0), 1);
    let fields = SessionFields { id: 7, epoch: 1 };
    let borrowed = sessions.begin(at(0), &owner(), fields, BY_ID, vec![], &[asked(0).place]).unwrap();
    assert_eq!((borrowed.id, borrowed.session.weight(), sessions.metrics().0), (0, 0, 0));
}

#[test]
fn a_full_cache_gives_way_only_by_the_rules() {
    let sessions = sessions(1);
    assert_eq!(open(&sessions, at(0), 2), 7);
    assert_eq!(open(&sessions, at(60), 9), 0, "the first is too young to go");
    resume(&sessions, 7, 1, vec![]).unwrap();
    assert_eq!(open(&sessions, at(121), 2), 0, "used lately, and not smaller");
    assert_eq!(open(&sessions, at(121), 3), 8, "lived long, and smaller");
    assert_eq!(open(&sessions, at(999), 1), 9, "not used for long");
    assert_eq!(sessions.metrics(), (1, 1, 2));
}

#[test]
fn followers_evict_consumers_and_not_the_reverse() {
    let sessions = sessions(1);
    let follow = |now, partitions| {
        let (kind, asked) = (SessionKind { is_follower: true, ..BY_ID }, (0..partitions).map(asked).collect());
        sessions.begin(now, &owner(), SessionFields { id: 0, epoch: 0 }, kind, asked, &[]).unwrap().id
    };
    assert_eq!(open(&sessions, at(0), 9), 7);
    assert_eq!(follow(at(0), 1), 8, "although the consumer's is young and larger");
    assert_eq!(follow(at(0), 2), 0, "the other follower's is too young to go");
    resume(&sessions, 8, 1, vec![]).unwrap();
    assert_eq!(open(&sessions, at(121), 9), 0, "although the follower's is old and smaller");
    assert_eq!(follow(at(121), 2), 9);
    assert_eq!(open(&sessions, at(999), 1), 10, "the follower is gone");
}

#[test]
fn overlong_topic_names_are_charged_by_their_size() {
    let sessions = sessions(10);
    let long = |partition| {
        let topic = TopicKey::Name("x".repeat(32_767).into());
        PartitionRequest { place: Place { topic, ..asked(partition).place }, ..asked(partition) }
    };
    let mut borrowed = sessions
        .begin(at(0), &owner(), SessionFields { id: 0, epoch: 0 }, BY_NAME, vec![long(0), long(1), asked(2)], &[])
        .unwrap();
    assert_eq!(borrowed.session.weight(), 2 * 132 + 1);
    borrowed.session.remove(&long(0).place);
    assert_eq!(borrowed.session.weight(), 132 + 1);
}

#[test]
fn the_shards_together_hold_exactly_the_configured_number_of_sessions() {
    let sessions = Arc::new(FetchSessions::new(1003, &Arc::default(), 1 << 30, i32::MAX - 100));
    let ids: Vec<i32> = (0..1100).map(|_| open(&sessions, at(0), 2)).filter(|id| *id != 0).collect();
    assert_eq!((ids.len(), sessions.metrics()), (1003, (1003, 2006, 0)));
    for id in ids {
        assert_eq!(resume(&sessions, id, 1, vec![]), Ok(vec![0, 1]), "session {id}");
    }
}

#[test]
fn a_user_who_has_filled_the_cache_yields_half_of_it_to_another() {
    // The slots run out first, or the budget.
    for (partitions, places_max, capacity) in [(1, 10_000, 1000), (1, 2400, 400), (95, 2000, 20)] {
        let usage = Arc::default();
        let sessions = Arc::new(FetchSessions::new(1000, &usage, places_max * PLACE_BYTES, 7));
        let fill = |name| {
            let owner = Owner { principal: Principal::new("User", name), ..owner() };
            (0..2000).filter(|_| sessions.create(at(0), &owner, BY_ID, partitions) != 0).count()
        };
        assert_eq!(["heavy", "other", "heavy"].map(fill), [capacity, capacity / 2, 0]);
        assert_eq!(usage.bytes(), (capacity * places_for(partitions)) as u64 * PLACE_BYTES);
    }
}

#[test]
fn two_followers_of_20_000_partitions_get_sessions_in_256_mebibytes() {
    let budget = ottla_config::memory::Part::FetchSessions.share_of(256 << 20);
    let sessions = FetchSessions::new(1000, &Arc::default(), budget, 7);
    while sessions.create(at(0), &owner(), BY_ID, 1000) != 0 {}
    for _lane in 0..4 {
        assert_ne!(sessions.create(at(0), &owner(), SessionKind { is_follower: true, ..BY_ID }, 10_000), 0);
    }
}
