//! Small clusters, and what the planner says about them.

use ottla_balance::{
    Bytes, Dimension, DirectoryState, Goal, Goals, Limits, Mode, Plan, Provision, ReplicaState, Request, Space,
    Strategy, World, assess, plan,
};
use ottla_vocabulary::{NodeId, TopicName};

use crate::worlds::{GIB, add_disks, ids, layout, world};

/// Returns the layout after a plan, followed by the plan's obstacles.
fn outcome(world: &World, request: &Request) -> String {
    let Plan { moves, obstacles, .. } = plan(world, request).unwrap();
    let mut after = world.clone();
    after.complete(&moves);
    obstacles.iter().fold(layout(&after), |text, obstacle| format!("{text} | {obstacle}"))
}

fn check(brokers: &str, partitions: &str, mode: Mode) -> String {
    outcome(&world(brokers, partitions), &Request::new(mode))
}

fn resized(brokers: &str, partitions: &str, factor: usize) -> String {
    let replication_factors = [(TopicName::new("t").unwrap(), factor)].into();
    outcome(&world(brokers, partitions), &Request { replication_factors, ..Request::new(Mode::ReplicationFactor) })
}

fn lines(world: &World, request: &Request) -> Vec<String> {
    plan(world, request).unwrap().moves.iter().map(ToString::to_string).collect()
}

fn counts(layout: &str, brokers: &str) -> Vec<usize> {
    brokers.chars().map(|id| layout.matches(id).count()).collect()
}

#[test]
fn a_balanced_cluster_is_left_alone() {
    let plan = plan(&world("1 2 3", "12 23 31"), &Request::default()).unwrap();
    assert_eq!((plan.moves.len(), plan.report.score_before, plan.report.score_after), (0, 100.0, 100.0));
    assert_eq!(check("", "", Mode::Full), "");
    assert_eq!(check("1 2 3", "1=9", Mode::Full), "1", "moving the only partition gains nothing");
}

#[test]
fn every_move_says_why() {
    let request = Request::default();
    assert_eq!(
        lines(&world("1 2", "1=2 1=2"), &request),
        ["t-0: [1] -> [2], 2.0 GiB, because broker 2 has 0% of its share of disk usage"]
    );
    assert_eq!(
        lines(&world("1 2", "12 12"), &request),
        ["t-0: [1, 2] -> [2, 1], because broker 1 has 200% of its share of leaders"]
    );
    assert_eq!(
        lines(&world("1a 2a 3b", "12"), &Request::new(Mode::Racks)),
        ["t-0: [1, 2] -> [1, 3], 1.0 GiB, because rack a has more of its replicas than necessary"]
    );
    assert_eq!(
        lines(&world("1 2:lost 3", "21"), &request),
        ["t-0: [2, 1] -> [3, 1], 1.0 GiB, because broker 2 is lost"]
    );
    let mut displaced = world("1 2", "12 21");
    displaced.partitions[0].leader = Some(NodeId(2));
    assert_eq!(lines(&displaced, &request), ["t-0: [1, 2], because its preferred leader, broker 1, does not lead"]);
}

#[test]
fn a_swap_balances_sizes_when_counts_are_even() {
    let plan = plan(&world("1 2", "1=6 1=4 2=3 2=1"), &Request::default()).unwrap();
    let disks: Vec<u64> = plan.report.brokers.iter().map(|broker| broker.after.disk_bytes / GIB).collect();
    assert_eq!((disks, plan.report.bytes / GIB), (vec![7, 7], 5));
}

#[test]
fn added_brokers_get_their_share_and_the_others_exchange_nothing() {
    let before = world("1 2 3 4", "123 231 312 123 231 312 123 123");
    let request = Request::new(Mode::AddBrokers(ids(&[4])));
    assert_eq!(counts(&outcome(&before, &request), "1234"), [6; 4]);
    assert!(plan(&before, &request).unwrap().moves.iter().flat_map(|one| one.added()).all(|id| id == NodeId(4)));
    let racks = check("1a 2b 3c 4a", "123 231 312 123", Mode::AddBrokers(ids(&[4])));
    assert_eq!(counts(&racks, "1234"), [2, 4, 4, 2], "each rack keeps a full copy");
}

#[test]
fn no_data_is_copied_into_a_rack_that_would_need_repair() {
    let after = check("1a 2a 3c 4c 5b", &"132 ".repeat(6), Mode::AddBrokers(ids(&[4])));
    assert!(after.contains('4') && !after.split(' ').any(|ids| ids.contains('3') && ids.contains('4')), "{after}");
}

#[test]
fn removed_brokers_are_emptied_into_free_racks() {
    assert_eq!(check("0a 1b 2c 3a 4c", "20 012 01", Mode::RemoveBrokers(ids(&[2]))), "40 014 01");
    assert_eq!(check("1 2 3", "91 12", Mode::RemoveBrokers(ids(&[9]))), "31 12", "it need not be registered");
    // Controllers reject an assignment that keeps a cordoned broker.
    assert_eq!(check("1 2:leaving 3:leaving 4", "23", Mode::RemoveBrokers(ids(&[2]))), "14");
    assert_eq!(counts(&check("1 2:leaving 3:cordoned 4", "23 3", Mode::Evacuate), "1234"), [1, 0, 1, 1]);
}

#[test]
fn an_impossible_partition_does_not_block_the_others() {
    assert_eq!(
        check("1 2 3:lost", "123 3 13", Mode::Evacuate),
        "123 3 12 \
         | t-1 should move because broker 3 is lost, but it has no leader to copy from; start a broker that has its data \
         | t-0 should move because broker 3 is lost, but it needs 3 brokers for its replicas (got 2); add brokers, or \
         lower the replication factor"
    );
    assert_eq!(
        check("1a 2b:leaving 3b:down 4a", "12 3", Mode::Evacuate),
        "12 3 | t-0 should move because broker 2 is being removed, but it needs broker 3, which is down",
        "broker 4 would be a second replica in rack a"
    );
}

#[test]
fn replicas_are_added_in_free_racks_and_dropped_where_they_matter_least() {
    assert_eq!(resized("0a 1b 2a 4c", "0", 3), "014");
    assert_eq!(resized("0a 1b 2a 4c", "0124", 3), "014");
    assert_eq!(resized("0a 1b:down 4c", "014", 2), "04");
    assert_eq!(resized("1b 4c", "914", 2), "14");
    assert_eq!(resized("1 2 3", "231", 1), "2");
    assert_eq!(resized("1 2:down", "21", 1), "1", "the only copy that is in sync stays");
    assert!(resized("1 2", "12", 3).contains("it needs 3 brokers for its replicas (got 2)"));
}

#[test]
fn excluded_topics_move_only_off_leaving_brokers() {
    let request = Request { excluded_topics: [TopicName::new("t").unwrap()].into(), ..Request::default() };
    assert_eq!(outcome(&world("1 2", "1 1 1 1"), &request), "1 1 1 1");
    assert_eq!(outcome(&world("1 2 3:leaving", "1 1 1 3"), &request), "1 1 1 2");
}

#[test]
fn goals_switch_dimensions() {
    let only = |goal: &str| Request { goals: Goals::parse([goal]).unwrap(), ..Request::default() };
    let before = world("1 2", "1=3 2 2 2");
    assert_eq!(outcome(&before, &only("DiskUsageDistributionGoal")), "1 2 2 2");
    assert_eq!(counts(&outcome(&before, &only("com.linkedin.goals.ReplicaDistributionGoal")), "12"), [2, 2]);
    let mut busy = world("1 2", "1 1 1 1");
    busy.partitions.iter_mut().for_each(|partition| partition.load.bytes_in = 1 << 20);
    assert_eq!(outcome(&busy, &only("NetworkInboundCapacityGoal")), "1 1 1 1", "no capacity is known");
    busy.brokers.iter_mut().for_each(|broker| broker.capacity.bytes_in = Some(4 << 20));
    assert_eq!(counts(&outcome(&busy, &only("NetworkInboundCapacityGoal")), "12"), [3, 1]);
    assert_eq!(Goals::parse([""; 0]), Ok(Goals::default()));
    assert!(Goal::ALL.into_iter().all(|goal| Goal::parse(&goal.to_string()) == Ok(goal)));
}

#[test]
fn a_topic_that_crowds_a_broker_is_spread() {
    let mut before = world("1 2", "1 1 1 1 1 1 1 1 2 2 2 2 2 2 2 2");
    before.partitions[8..].iter_mut().for_each(|partition| partition.name.topic = TopicName::new("u").unwrap());
    let moves = lines(&before, &Request::default());
    assert_eq!(moves.len(), 4, "{moves:?}");
    assert!(moves.iter().all(|line| line.ends_with("has too many replicas of this topic")), "{moves:?}");
}

#[test]
fn larger_disks_get_more_data() {
    let mut before = world("1 2", &"1 ".repeat(12));
    add_disks(&mut before, &[100 * GIB], || 0);
    before.brokers[1].directories[0].space = Some(Space { total_bytes: 300 * GIB, free_bytes: 300 * GIB });
    let request = Request { goals: [Goal::DiskUsageDistribution].into_iter().collect(), ..Request::default() };
    assert_eq!(counts(&outcome(&before, &request), "12"), [3, 9]);
}

#[test]
fn counts_may_follow_unequal_disks() {
    let mut before = world("1 2", &"1 2 2 2 ".repeat(10));
    add_disks(&mut before, &[100 * GIB], || 0);
    before.brokers[1].directories[0].space = Some(Space { total_bytes: 300 * GIB, free_bytes: 270 * GIB });
    let goals = [Goal::DiskUsageDistribution, Goal::ReplicaDistribution, Goal::TopicReplicaDistribution];
    let plan = plan(&before, &Request { goals: goals.into_iter().collect(), ..Request::default() }).unwrap();
    assert_eq!((plan.moves.len(), plan.report.score_before), (0, 100.0));
}

#[test]
fn each_dimension_has_its_own_threshold() {
    let moves = |dimension: Dimension| {
        let mut request = Request::default();
        request.limits.balanced_percent[dimension as usize] = 50;
        lines(&world("1 2", "1=6 1=4 2=3 2=1"), &request).len()
    };
    assert_eq!([Dimension::Disk, Dimension::Cpu].map(moves), [0, 2]);
}

#[test]
fn partitions_with_several_shares_of_traffic_are_kept_apart_and_displace_nothing() {
    let moves = |hot: &[usize]| {
        let mut before = world("1 2 3 4 5 6", &"1 2 3 4 5 6 ".repeat(20));
        for (index, partition) in before.partitions.iter_mut().enumerate() {
            partition.load.bytes_in = if hot.contains(&index) { 500 << 20 } else { 1 << 20 };
        }
        lines(&before, &Request::default())
    };
    assert_eq!(moves(&[0]), [""; 0]);
    let together = moves(&[0, 6]);
    assert!(matches!(&together[..], [only] if only.starts_with("t-0: [1] -> ")), "{together:?}");
}

#[test]
fn a_full_directory_sheds_few_bytes_and_prefers_its_own_broker() {
    let mut before = world("1 2", "1=50 1=20 1=11 1=4");
    add_disks(&mut before, &[100 * GIB], || 0);
    let request = Request::new(Mode::FullDirectories);
    assert_eq!(
        lines(&before, &request),
        ["t-2: [1] -> [2], 11.0 GiB, because log directory /0 of broker 1 is 85% full"]
    );
    add_disks(&mut before, &[100 * GIB; 2], || 0);
    assert!(lines(&before, &request)[0].starts_with("t-2: [1], /1 on broker 1, 11.0 GiB"));
    let mut hopeless = world("1 2", "1=85 2=70");
    add_disks(&mut hopeless, &[100 * GIB], || 0);
    assert!(outcome(&hopeless, &request).starts_with("1 2 | log directory /0 of broker 1 is 85% full, and no more"));
}

#[test]
fn directories_are_balanced_and_emptied_within_their_broker() {
    let mut before = world("1 2", "1=8 1=5 1=3 1=2 1=2");
    add_disks(&mut before, &[100 * GIB; 2], || 0);
    let report = plan(&before, &Request::new(Mode::Disks)).unwrap().report;
    assert_eq!((report.bytes, report.directory_bytes / GIB, report.score_after), (0, 10, 100.0));
    let remove = Request::new(Mode::RemoveDisks([(NodeId(1), "/0".to_owned())].into()));
    assert_eq!(plan(&before, &remove).unwrap().report.directory_moves, 5);
    add_disks(&mut before, &[100 * GIB, 21 * GIB], || 0);
    assert!(outcome(&before, &remove).ends_with("has room for its 2.0 GiB; add disk space"));
    let mut failed = world("1 2 3", "21");
    add_disks(&mut failed, &[100 * GIB; 2], || 0);
    failed.brokers[0].directories[0].state = DirectoryState::Offline;
    assert_eq!(outcome(&failed, &Request::new(Mode::Evacuate)), "21");
    failed.brokers[0].directories[0].state = DirectoryState::Lost;
    assert_eq!(outcome(&failed, &Request::new(Mode::Evacuate)), "23");
}

#[test]
fn moves_in_flight_count_as_finished_and_reserve_their_space() {
    let mut before = world("1:leaving 2", "21=50 1=45");
    (before.partitions[0].leader, before.partitions[0].replicas[1].state) = (Some(NodeId(1)), ReplicaState::Removing);
    let added = &mut before.partitions[0].replicas[0];
    (added.state, added.is_in_sync, added.bytes) = (ReplicaState::Adding, false, GIB);
    add_disks(&mut before, &[100 * GIB], || 0);
    let text = outcome(&before, &Request::new(Mode::Evacuate));
    assert!(text.contains("t-0 should move because broker 1 is being removed, but another move"), "{text}");
    assert!(text.contains("has room for its 45.0 GiB"), "{text}");
}

#[test]
fn strategies_order_the_moves_and_a_budget_cuts_them() {
    let before = world("1:leaving 2", "1=2 1=3 1=1");
    let sizes = |strategy: &str, bytes_max| {
        let strategies = vec![Strategy::parse(strategy).unwrap()];
        let plan = plan(&before, &Request { strategies, bytes_max, ..Request::default() }).unwrap();
        assert_eq!(plan.report.brokers[1].after.disk_bytes, plan.report.bytes);
        (plan.moves.iter().map(|one| one.bytes / GIB).collect::<Vec<_>>(), plan.obstacles.len())
    };
    assert_eq!(sizes("PrioritizeSmallReplicaMovementStrategy", None), (vec![1, 2, 3], 0));
    assert_eq!(sizes("PrioritizeLargeReplicaMovementStrategy", Some(4 * GIB)), (vec![3, 1], 1));
    let endangered = lines(&world("1:lost 2 3 4", "123=9 12"), &Request::new(Mode::Evacuate));
    assert!(endangered[0].starts_with("t-1"), "the partition with one copy left goes first");
}

#[test]
fn bad_requests_name_the_field_and_the_remedy() {
    let error = |request: Request| plan(&world("1 2:leaving", "1"), &request).unwrap_err().to_string();
    assert!(error(Request::new(Mode::AddBrokers(ids(&[])))).starts_with("brokers: this mode needs at least one"));
    assert!(error(Request::new(Mode::AddBrokers(ids(&[7])))).starts_with("brokers: broker 7 is not registered"));
    assert!(error(Request::new(Mode::AddBrokers(ids(&[2])))).contains("takes no replicas"));
    assert!(
        error(Request::new(Mode::RemoveDisks([(NodeId(1), "/x".to_owned())].into()))).contains("no log directory /x")
    );
    let limits = Limits { moves_per_broker: 0, ..Limits::default() };
    assert!(error(Request { limits, ..Request::default() }).contains("PerBroker: must be at least 1 (got 0)"));
    let unknown = Goals::parse(["RackAwareGoal", "FastGoal"]).unwrap_err().to_string();
    assert!(unknown.starts_with("goals: unknown goal \"FastGoal\"; use one of RackAwareGoal, "), "{unknown}");
    assert!(Strategy::parse("x").unwrap_err().to_string().contains("PostponeUrpReplicaMovementStrategy"));
    assert_eq!(
        [0, 1023, 1536, u64::MAX].map(|bytes| Bytes(bytes).to_string()),
        ["0 B", "1023 B", "1.5 KiB", "16.0 EiB"]
    );
}

#[test]
fn an_assessment_has_a_dead_band_and_ignores_idle_disks() {
    let skews = |world: &World| {
        let assessment = assess(world, Goals::default(), &Limits::default());
        assessment.skews.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert_eq!(skews(&world("1 2", "1=58 1=58 2=42 2=42")), [""; 0]);
    let mut skewed = world("1 2", "1=65 2=35");
    assert_eq!(skews(&skewed)[0], "broker 1 has 130% of its share of disk usage");
    add_disks(&mut skewed, &[1000 * GIB], || 0);
    assert_eq!(skews(&skewed), [""; 0]);
    assert_eq!(skews(&world("1a 2a 3b 4c", "134 342 413 234")), [""; 0], "unequal racks are not a skew");
    let assessment = assess(&world("1a 2a 3b 4b:lost", "12 14"), Goals::default(), &Limits::default());
    assert_eq!((assessment.shared_racks.len(), assessment.replicas_to_evacuate), (1, 1));
}

#[test]
fn a_report_says_how_many_brokers_are_missing() {
    let mut before = world("1 2", "1=90 2=90");
    let provision = |world: &World| plan(world, &Request::default()).unwrap().report.provision;
    assert_eq!(provision(&before), Provision::Undecided);
    add_disks(&mut before, &[100 * GIB], || 0);
    assert_eq!(provision(&before), Provision::UnderProvisioned { dimension: Dimension::Disk, brokers: 1 });
    add_disks(&mut before, &[200 * GIB], || 0);
    assert_eq!(provision(&before), Provision::RightSized);
}
