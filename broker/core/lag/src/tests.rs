//! Runs a tracker against logs in memory, on a fake clock.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::lag::{self, LagConfig};
use ottla_groups::progress::{GroupProgress, TopicProgress};
use ottla_timeline::POINTS_MAX;
use ottla_vocabulary::{GroupId, Instant, Now, Offset, PartitionIndex, Timestamp, TopicId, TopicName, Uuid};

use crate::tracker::{PROBES_MAX, SEARCHES_MAX};
use crate::{PartitionLag, Report, Status, Tracker};

/// The wall clock at the start, in seconds.
const START: i64 = 1_800_000_000;

/// One topic, whose partitions all have the same records, and its groups. Times are seconds since the start.
struct Bench {
    tracker: Tracker,
    time: i64,
    /// The timestamp of each record.
    records: Vec<i64>,
    /// The offsets that are transaction markers.
    markers: BTreeSet<i64>,
    log_start: usize,
    partition_count: usize,
    groups: BTreeMap<String, GroupProgress>,
    is_reachable: bool,
    searches: usize,
    probes: usize,
    /// Probes fail on the partitions before this one.
    unreadable: i32,
}

impl Bench {
    fn new(settings: &[(&str, &str)]) -> Bench {
        let properties = settings.iter().copied().chain([(lag::ENABLE, "true")]).collect();
        let tracker = Tracker::new(LagConfig::read(&properties, &mut Vec::new()).unwrap());
        let (records, markers, groups) = Default::default();
        Bench {
            tracker,
            time: 0,
            records,
            markers,
            log_start: 0,
            partition_count: 1,
            groups,
            is_reachable: true,
            searches: 0,
            probes: 0,
            unreadable: 0,
        }
    }

    fn produce(&mut self, count: usize) {
        self.records.extend(std::iter::repeat_n(self.time, count));
    }

    fn end_transaction(&mut self) {
        self.markers.insert(self.records.len() as i64);
        self.produce(1);
    }

    fn probe(&mut self, now: Now) {
        for probe in self.tracker.probes(now) {
            self.probes += 1;
            let end = self.records.len() as i64;
            let visible = (probe.from.0..end).find(|offset| !self.markers.contains(offset));
            let found = (Offset(visible.unwrap_or(end)), visible.is_some());
            self.tracker.on_probed(probe, (self.unreadable <= probe.index.0).then_some(found), now);
        }
    }

    fn commit_on(&mut self, id: &str, index: i32, offset: usize) -> &mut GroupProgress {
        let topic = TopicProgress {
            name: TopicName::new("orders").unwrap(),
            id: TopicId(Uuid([1; 16])),
            partition_count: self.partition_count,
            commits: BTreeMap::new(),
            finished: BTreeMap::new(),
            assigned: BTreeSet::new(),
        };
        let group = GroupProgress { id: GroupId::new(id), members: 0, topics: vec![topic] };
        let group = self.groups.entry(id.to_owned()).or_insert(group);
        group.topics[0].commits.insert(PartitionIndex(index), (Offset(offset as i64), wall(self.time)));
        group
    }

    fn commit(&mut self, offset: usize) -> &mut GroupProgress {
        self.commit_on("g", 0, offset)
    }

    /// Measures, and then lets one interval pass.
    fn round(&mut self) -> Report {
        let now = Now { instant: Instant::from_millis(self.time.max(0) as u64 * 1000), wall: wall(self.time) };
        self.tracker.begin(self.groups.values().map(|group| (PartitionIndex(0), group.clone())).collect());
        loop {
            let lookups = self.tracker.lookups(now);
            if lookups.is_empty() {
                self.probe(now);
                self.time += 10;
                return self.tracker.finish(now);
            }
            for lookup in lookups.into_iter().filter(|_| self.is_reachable) {
                let mut records = self.records.iter().enumerate().skip(self.log_start);
                let answer = match lookup.time.map(|time| records.find(|(_, written)| time <= wall(**written))) {
                    None => (Offset(self.records.len() as i64), Timestamp::NONE),
                    Some(None) => (Offset::NONE, Timestamp::NONE),
                    Some(Some((offset, written))) => (Offset(offset as i64), wall(*written)),
                };
                self.searches += usize::from(lookup.time.is_some());
                self.tracker.on_answer(lookup, answer, now);
            }
        }
    }

    /// Runs a round, and returns the lag of the first group in records and seconds.
    fn lag(&mut self) -> (Option<i64>, Option<u64>) {
        let lag = first(&self.round());
        (lag.records, lag.age.map(|age| age.as_secs()))
    }

    /// Runs rounds, each after a step, and returns the first group's last status.
    fn status_after(&mut self, rounds: usize, mut step: impl FnMut(&mut Bench)) -> Status {
        let reports = (0..rounds).map(|_| {
            step(self);
            self.round()
        });
        reports.fold(None, |_, report| report.groups[0].status).unwrap()
    }
}

fn wall(time: i64) -> Timestamp {
    Timestamp((START + time) * 1000)
}

fn first(report: &Report) -> PartitionLag {
    report.groups[0].topics[0].partitions[0]
}

#[track_caller]
fn assert_near(found: Option<u64>, expected: i64) {
    let found = found.unwrap() as i64;
    assert!((found - expected).abs() <= expected / 5 + 20, "{found} s instead of {expected} s");
}

#[test]
fn the_first_round_finds_any_age_however_uneven_the_traffic_was() {
    // A burst a month ago, a trickle for a day, and a burst an hour ago.
    let trickle = (0..1000).map(|step| -90_000 + step * 86);
    let records: Vec<i64> =
        [-2_600_000; 5000].into_iter().chain(trickle).chain([-3600; 5000]).chain([-40; 9]).collect();
    for offset in [0, 4999, 5000, 5500, 5999, 6000, 10_999, 11_000] {
        let mut bench = Bench::new(&[]);
        bench.records.clone_from(&records);
        bench.commit(offset);
        let (lag, age) = bench.lag();
        assert_eq!(lag, Some((records.len() - offset) as i64));
        assert_near(age, -records[offset]);
    }
}

#[test]
fn a_group_that_keeps_up_costs_no_searches_and_two_points() {
    let mut bench = Bench::new(&[]);
    bench.commit(0);
    assert_eq!(bench.lag(), (Some(0), Some(0)));
    for _ in 0..100 {
        bench.produce(100);
        bench.commit(bench.records.len() - 30);
        assert_eq!(bench.lag(), (Some(30), Some(2)));
    }
    assert_eq!((bench.searches, bench.tracker.timeline_sizes()), (0, vec![2]));
}

#[test]
fn a_record_after_a_quiet_night_is_young() {
    let mut bench = Bench::new(&[]);
    bench.produce(5);
    bench.commit(5);
    assert_eq!(bench.status_after(3000, |_| ()), Status::Ok);
    bench.produce(1);
    assert_eq!(bench.status_after(1, |_| ()), Status::Ok);
    assert_eq!(bench.lag(), (Some(1), Some(10)));
}

#[test]
fn wrong_timestamps_do_not_affect_records_that_the_broker_saw_arrive() {
    for timestamp in [-1_000_000_000, 1_000_000_000] {
        let mut bench = Bench::new(&[]);
        bench.commit(0);
        for _ in 0..1000 {
            bench.round();
            bench.records.push(timestamp);
        }
        assert_eq!(bench.tracker.timeline_sizes(), [POINTS_MAX]);
        assert_near(bench.lag().1, 10_000);
        assert_eq!(bench.searches, 0);
    }
}

#[test]
fn ages_stay_right_and_memory_bounded_while_slow_groups_pass_through_a_day() {
    let mut bench = Bench::new(&[]);
    for round in 0..8640 {
        bench.produce(if round % 500 < 100 { 3 } else { 0 });
        let offsets = [2, 3, 5].map(|share| bench.records.len() / share);
        for (id, offset) in ["a", "b", "c"].into_iter().zip(offsets) {
            bench.commit_on(id, 0, offset);
        }
        let now = bench.time;
        for (group, offset) in bench.round().groups.iter().zip(offsets) {
            assert_near(group.topics[0].partitions[0].age.map(|age| age.as_secs()), now - bench.records[offset]);
        }
        assert!(bench.tracker.timeline_sizes()[0] <= POINTS_MAX);
    }
    assert!(bench.searches < 1000, "{} searches", bench.searches);
}

#[test]
fn searches_end_with_more_groups_than_points_and_with_disordered_timestamps() {
    let mut bench = Bench::new(&[]);
    bench.records = (0..1000).map(|offset| if offset % 7 == 0 { 5000 } else { -(offset * 7919 % 100_000) }).collect();
    for group in 0..200 {
        bench.commit_on(&format!("g{group}"), 0, group * 5);
    }
    bench.status_after(20, |_| ());
    let searches = bench.searches;
    bench.status_after(20, |_| ());
    assert_eq!(bench.searches, searches);
}

#[test]
fn the_searches_of_a_round_are_bounded_and_later_rounds_do_the_rest() {
    let mut bench = Bench::new(&[]);
    (bench.records, bench.partition_count) = (vec![-500, -400], 20 * SEARCHES_MAX);
    for index in 0..bench.partition_count {
        bench.commit_on("g", index as i32, 0);
    }
    let unknown = |report: Report| report.groups[0].topics[0].partitions.iter().filter(|one| one.age.is_none()).count();
    assert_eq!([(); 3].map(|()| unknown(bench.round())), [12 * SEARCHES_MAX, 4 * SEARCHES_MAX, 0]);
}

#[test]
fn deleted_and_truncated_records_do_not_count_as_waiting() {
    let mut bench = Bench::new(&[]);
    (bench.records, bench.log_start) = (vec![-9000, -8000, -700, -600], 2);
    bench.commit(1);
    assert_eq!(bench.lag(), (Some(3), Some(700)));
    bench.commit(4);
    bench.round();
    bench.records.pop();
    assert_eq!(bench.lag(), (Some(-1), Some(0)));
    bench.produce(2);
    assert_eq!(bench.lag(), (Some(1), Some(0)));
}

#[test]
fn the_last_end_of_a_silent_leader_is_used_for_a_minute() {
    let mut bench = Bench::new(&[]);
    bench.produce(5);
    bench.commit(2);
    bench.round();
    bench.is_reachable = false;
    let lags: Vec<Option<i64>> = (0..7).map(|_| bench.lag().0).collect();
    assert_eq!(lags, [[Some(3); 6].as_slice(), &[None]].concat());
    let report = bench.round();
    assert_eq!((report.groups[0].status, first(&report).committed), (None, Some(Offset(2))));
}

#[test]
fn the_status_follows_the_offset_and_the_lag() {
    let mut bench = Bench::new(&[]);
    let mut offset = 0;
    let mut run = |bench: &mut Bench, rounds, produced, read: i64| {
        bench.status_after(rounds, |bench| {
            bench.produce(produced);
            offset += read;
            bench.commit(offset as usize);
        })
    };
    assert_eq!(run(&mut bench, 40, 10, 10), Status::Ok);
    assert_eq!(run(&mut bench, 25, 10, 5), Status::Ok);
    assert_eq!(run(&mut bench, 10, 10, 5), Status::FallingBehind);
    assert_eq!(run(&mut bench, 1, 10, 11), Status::Ok);
    assert_eq!(run(&mut bench, 40, 10, 10), Status::Ok);
    assert_eq!(run(&mut bench, 1, 0, -50), Status::Rewound);
    assert_eq!(run(&mut bench, 30, 10, 10), Status::Ok);
    assert_eq!(run(&mut bench, 29, 10, 0), Status::Ok);
    assert_eq!(run(&mut bench, 1, 10, 0), Status::Stalled);
    assert_eq!(bench.status_after(30, |_| ()), Status::Stopped);
    bench.groups.get_mut("g").unwrap().members = 1;
    assert_eq!(bench.status_after(1, |_| ()), Status::Stalled);
}

#[test]
fn a_group_waits_for_the_record_after_a_marker_and_each_costs_one_probe() {
    let mut bench = Bench::new(&[]);
    bench.produce(5);
    bench.end_transaction();
    bench.commit(5).members = 1;
    assert_eq!(bench.status_after(100, |_| ()), Status::Ok);
    assert_eq!((bench.lag(), bench.probes), ((Some(1), Some(0)), 1));
    bench.produce(1);
    assert_eq!(bench.status_after(20, |_| ()), Status::Ok);
    assert_eq!(bench.status_after(20, |_| ()), Status::Stalled);
    assert_near(bench.lag().1, 400);
    assert_eq!(bench.probes, 2);
}

#[test]
fn a_record_that_replaces_a_truncated_marker_is_not_skipped() {
    let mut bench = Bench::new(&[]);
    bench.end_transaction();
    bench.commit(0);
    assert_eq!(bench.status_after(40, |_| ()), Status::Ok);
    (bench.records, bench.markers) = Default::default();
    bench.round();
    bench.produce(1);
    assert_eq!(bench.status_after(40, |_| ()), Status::Stopped);
}

#[test]
fn probes_are_limited_and_those_that_fail_leave_room_for_others() {
    let mut bench = Bench::new(&[]);
    (bench.partition_count, bench.unreadable) = (10 * PROBES_MAX + 1, 10 * PROBES_MAX as i32);
    bench.end_transaction();
    (0..=bench.unreadable).for_each(|index| _ = bench.commit_on("g", index, 0));
    bench.time += 600;
    bench.round();
    assert_eq!(bench.probes, PROBES_MAX);
    bench.status_after(20, |_| ());
    assert_eq!(bench.round().groups[0].topics[0].partitions.last().unwrap().age.unwrap().as_secs(), 0);
}

#[test]
fn more_markers_than_at_the_last_commit_are_no_growing_lag() {
    let mut bench = Bench::new(&[]);
    for markers in 1..4 {
        bench.produce(1);
        bench.commit(bench.records.len());
        (0..markers).for_each(|_| bench.end_transaction());
        assert!((0..40).all(|_| bench.status_after(1, |_| ()) == Status::Ok));
    }
}

#[test]
fn a_new_coordinator_knows_at_once_that_a_group_has_stopped() {
    let mut bench = Bench::new(&[]);
    bench.produce(5);
    bench.commit(2);
    bench.time += 600;
    let report = bench.round();
    assert_eq!(report.groups[0].status, Some(Status::Stopped));
    assert_eq!(report.groups[0].last_commit_age.unwrap().as_secs(), 600);
}

#[test]
fn offsets_that_no_member_is_assigned_do_not_affect_the_status_and_can_be_hidden() {
    for (shows_all, reported, sums) in [("true", vec![0, 1, 2], (6, 3)), ("false", vec![1, 2], (4, 0))] {
        let mut bench = Bench::new(&[(lag::SHOW_ALL_OFFSETS, shows_all)]);
        bench.partition_count = 3;
        bench.produce(5);
        bench.commit_on("g", 0, 2);
        let group = bench.commit_on("g", 1, 5);
        (group.members, group.topics[0].assigned) = (1, [1, 2].map(PartitionIndex).into());
        bench.time += 600;
        let report = bench.round();
        let topic = &report.groups[0].topics[0];
        assert_eq!(topic.partitions.iter().map(|one| one.index.0).collect::<Vec<_>>(), reported);
        assert_eq!((topic.committed_sum(), topic.records_sum()), sums);
        assert_eq!(report.groups[0].status, Some(Status::Ok));
    }
}

#[test]
fn groups_beyond_the_limit_are_counted_and_excluded_ones_are_not() {
    let mut bench = Bench::new(&[(lag::OFFSETS_MAX, "25"), (lag::GROUP_EXCLUDE_REGEX, "^b")]);
    bench.partition_count = 10;
    for id in ["a", &"a".repeat(200), "b", "c", "d"] {
        bench.commit_on(id, 0, 0);
    }
    let report = bench.round();
    assert_eq!(report.groups.iter().map(|group| group.id.as_str()).collect::<Vec<_>>(), ["a", "d"]);
    assert_eq!(report.omitted_groups, 2);
    bench.commit_on("c", 0, 0).members = 1;
    let ids: Vec<_> = bench.round().groups.into_iter().map(|group| group.id).collect();
    assert_eq!(ids, ["a", "c"].map(GroupId::new), "a group with members goes first");
    bench.groups.clear();
    bench.round();
    assert_eq!(bench.tracker.timeline_sizes().len(), 0);
}

#[test]
fn the_groups_of_one_tenant_do_not_hide_those_of_another() {
    let mut bench = Bench::new(&[(lag::OFFSETS_MAX, "10")]);
    for (tenant, count) in [("team-a", 100), ("team-b", 2), ("team-c", 30)] {
        (0..count).for_each(|number| bench.commit_on(&format!("{tenant}.{number}"), 0, 0).members = 1);
    }
    let groups = bench.round().groups;
    let count = |tenant: &str| groups.iter().filter(|group| group.id.as_str().starts_with(tenant)).count();
    assert_eq!(["team-a", "team-b", "team-c"].map(count), [4, 2, 4]);
}

#[test]
fn a_share_group_lags_by_its_unfinished_records() {
    let mut bench = Bench::new(&[]);
    bench.records = vec![-3600; 10];
    let topic = &mut bench.commit(0).topics[0];
    topic.commits.insert(PartitionIndex(0), (Offset(2), Timestamp::NONE));
    topic.finished.insert(PartitionIndex(0), 3);
    let report = bench.round();
    assert_eq!((first(&report).records, report.groups[0].last_commit_age), (Some(5), None));
    assert_eq!(report.groups[0].status, Some(Status::Ok), "it has not been seen standing");
    assert_eq!(bench.status_after(30, |_| {}), Status::Stopped);
}
