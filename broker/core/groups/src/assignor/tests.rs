//! The laws of the assignors, on random groups.

use ottla_vocabulary::Uuid;
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;

use super::*;

const RACKS: [&str; 4] = ["a", "b", "c", "d"];

/// A group without its previous assignment.
#[derive(Clone, Debug)]
struct Group {
    topics: Vec<Topic<'static>>,
    subscriptions: Vec<BTreeSet<usize>>,
    /// The subscription and the rack of each member.
    members: Vec<(usize, Option<&'static str>)>,
}

impl Group {
    fn assign(&self, assignor: Assignor, previous: &[Partitions]) -> Vec<Partitions> {
        let nothing = Partitions::new();
        let members = self.members.iter().enumerate().map(|(index, (subscription, rack))| Member {
            instance: None,
            rack: *rack,
            subscription: *subscription,
            previous: previous.get(index).unwrap_or(&nothing),
        });
        let (topics, subscriptions) = (self.topics.clone(), self.subscriptions.clone());
        assignor.assign(&Input { topics, subscriptions, members: members.collect() })
    }

    fn subscribes(&self, member: usize, topic: TopicId) -> bool {
        self.subscriptions[self.members[member].0].iter().any(|index| self.topics[*index].id == topic)
    }

    fn partitions(&self) -> impl Iterator<Item = (PartitionId, &[&'static str])> {
        let topics = self.topics.iter();
        topics
            .flat_map(|topic| topic.racks.iter().enumerate().map(|(index, racks)| (topic.partition(index), &racks[..])))
    }

    fn without_racks(mut self) -> Group {
        self.members.iter_mut().for_each(|(_, rack)| *rack = None);
        self
    }

    fn homogeneous(mut self) -> Group {
        self.subscriptions.fill((0..self.topics.len()).collect());
        self
    }

    /// Returns the most partitions that can be local, for these numbers of partitions. By the max-flow min-cut theorem it is the
    /// least, over all sets of racks, of their members' room plus the partitions that have a replica elsewhere.
    fn local_max(&self, targets: &[Partitions]) -> usize {
        let cut = |set: usize| {
            let is_in = |rack: &str| RACKS.iter().position(|one| *one == rack).is_some_and(|bit| set >> bit & 1 == 1);
            let room = self.members.iter().zip(targets).filter(|((_, rack), _)| rack.is_some_and(is_in));
            let elsewhere = self.partitions().filter(|(_, racks)| !racks.iter().all(|rack| is_in(rack)));
            room.map(|(_, target)| target.len()).sum::<usize>() + elsewhere.count()
        };
        (0..1 << RACKS.len()).map(cut).min().unwrap()
    }

    fn local(&self, targets: &[Partitions]) -> usize {
        let is_local = |(partition, racks): &(PartitionId, &[&str])| {
            let mut members = self.members.iter().zip(targets);
            members
                .any(|((_, rack), target)| target.contains(partition) && rack.is_some_and(|rack| racks.contains(&rack)))
        };
        self.partitions().filter(is_local).count()
    }
}

fn groups() -> impl Strategy<Value = Group> {
    let rack = || proptest::sample::select(&RACKS[..]);
    let members = vec((0..3usize, proptest::option::weighted(0.9, rack())), 1..8);
    (vec(vec(vec(rack(), 0..3), 0..10), 4), vec(btree_set(0..4usize, 0..4), 3), members).prop_map(
        |(topics, subscriptions, members)| {
            let topics = topics.into_iter().zip(1..).map(|(racks, id)| Topic { id: TopicId(Uuid([id; 16])), racks });
            Group { topics: topics.collect(), subscriptions, members }
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_subscribed_partition_goes_to_one_subscriber(before in groups(), group in groups()) {
        for assignor in [Assignor::Uniform, Assignor::Range] {
            let targets = group.assign(assignor, &before.assign(assignor, &[]));
            let members = 0..group.members.len();
            let is_wanted = |(topic, _): &PartitionId| members.clone().any(|member| group.subscribes(member, *topic));
            let wanted: Vec<_> = group.partitions().map(|(partition, _)| partition).filter(is_wanted).collect();
            let mut given: Vec<_> = targets.iter().flatten().copied().collect();
            given.sort();
            prop_assert_eq!(given, wanted);
            prop_assert!(members.clone().all(|member| targets[member].iter().all(|(topic, _)| group.subscribes(member, *topic))));
        }
    }

    #[test]
    fn no_single_move_improves_a_uniform_assignment_and_it_stays(before in groups(), group in groups()) {
        let targets = group.assign(Assignor::Uniform, &before.assign(Assignor::Uniform, &[]));
        for (target, (other, less)) in targets.iter().flat_map(|target| targets.iter().enumerate().map(move |other| (target, other))) {
            prop_assert!(target.len() <= less.len() + 1 || !target.iter().any(|(topic, _)| group.subscribes(other, *topic)));
        }
        prop_assert_eq!(group.assign(Assignor::Uniform, &targets), targets);
    }

    #[test]
    fn uniform_moves_no_more_partitions_than_balance_needs(before in groups(), group in groups()) {
        let group = group.homogeneous().without_racks();
        let previous = before.assign(Assignor::Range, &[]);
        let targets = group.assign(Assignor::Uniform, &previous);
        let all: Partitions = group.partitions().map(|(partition, _)| partition).collect();
        let (each, extra) = (all.len() / targets.len(), all.len() % targets.len());
        let had: Vec<usize> = previous.iter().take(targets.len()).map(|had| had.intersection(&all).count()).collect();
        let most = had.iter().map(|had| each.min(*had)).sum::<usize>() + extra.min(had.iter().filter(|had| each < **had).count());
        prop_assert_eq!(previous.iter().zip(&targets).map(|(had, has)| had.intersection(has).count()).sum::<usize>(), most);
    }

    #[test]
    fn as_many_partitions_as_possible_are_in_their_owners_rack(before in groups(), group in groups()) {
        let mut group = group.homogeneous();
        let targets = group.assign(Assignor::Uniform, &before.assign(Assignor::Uniform, &[]));
        prop_assert_eq!(group.local(&targets), group.local_max(&targets));
        group.topics.truncate(1);
        let group = group.homogeneous();
        let targets = group.assign(Assignor::Range, &[]);
        prop_assert_eq!(group.local(&targets), group.local_max(&targets));
    }

    #[test]
    fn range_gives_the_same_partitions_of_equal_topics_to_one_member(group in groups(), size in 0..10usize) {
        let mut group = group.homogeneous();
        group.topics.iter_mut().for_each(|topic| topic.racks.resize(size, vec!["a", "b"]));
        for target in group.assign(Assignor::Range, &[]) {
            let indexes: BTreeSet<_> = target.iter().map(|(_, index)| *index).collect();
            prop_assert_eq!(target.len(), indexes.len() * group.topics.len());
            prop_assert!((size / group.members.len()..=size.div_ceil(group.members.len())).contains(&indexes.len()));
        }
    }
}

#[test]
fn ranges_are_consecutive_and_static_members_come_first_by_instance_id() {
    let nothing = Partitions::new();
    let member = |instance| Member { instance, rack: None, subscription: 0, previous: &nothing };
    let input = Input {
        topics: vec![Topic { id: TopicId(Uuid::ONE), racks: vec![Vec::new(); 8] }],
        subscriptions: vec![BTreeSet::from([0])],
        members: vec![member(None), member(Some("y")), member(Some("x"))],
    };
    let indexes = |target: Partitions| target.into_iter().map(|(_, index)| index.0).collect::<Vec<_>>();
    let targets: Vec<_> = Assignor::Range.assign(&input).into_iter().map(indexes).collect();
    assert_eq!(targets, [vec![6, 7], vec![3, 4, 5], vec![0, 1, 2]]);
}

#[test]
fn a_group_beyond_the_bound_on_work_is_balanced_over_several_assignments() {
    // Each member shares a topic with the next one, so a pass moves the load only one step along the chain.
    let topic = |number: u8| Topic { id: TopicId(Uuid([number; 16])), racks: vec![Vec::new(); 12] };
    let topics: Vec<Topic<'_>> = (1..=3).map(topic).collect();
    let subscriptions = [vec![0], vec![0, 1], vec![1, 2], vec![2]].map(BTreeSet::from_iter).to_vec();
    let assign = |previous: &[Partitions], seats_max| {
        let member = |(subscription, previous)| Member { instance: None, rack: None, subscription, previous };
        let members = previous.iter().enumerate().map(member).collect();
        let input = Input { topics: topics.clone(), subscriptions: subscriptions.clone(), members };
        uniform::assign_within(&input, seats_max)
    };
    let loads = |targets: &[Partitions]| targets.iter().map(Partitions::len).collect::<Vec<_>>();
    let all_of = |topic: &Topic<'_>| (0..12).map(|index| topic.partition(index)).collect::<Partitions>();
    let start: Vec<Partitions> = topics.iter().map(all_of).chain([Partitions::new()]).collect();
    assert_eq!(loads(&assign(&start, 0)), [12, 12, 6, 6]);
    let stepwise = (0..10).fold(start.clone(), |targets, _| assign(&targets, 0));
    assert_eq!(loads(&stepwise), loads(&assign(&start, usize::MAX)));
    assert_ne!(loads(&stepwise), [12, 12, 6, 6]);
}
