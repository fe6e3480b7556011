//! Laws of the assignment, and a group of simulated workers that act in random order.

use proptest::prelude::*;

use super::*;
use crate::configs::{write_connector, write_tasks};
use crate::jobs::{Jobs, Step, wanted};
use crate::{Config, Entry, Replay};

fn layout(counts: &[u32]) -> Layout {
    counts.iter().enumerate().map(|(index, count)| (format!("c{index}"), (7, *count))).collect()
}

fn respread(layout: &Layout, previous: &[BTreeSet<Job>]) -> Vec<BTreeSet<Job>> {
    spread(layout, &previous.iter().collect::<Vec<_>>())
}

fn is_even(counts: &[usize]) -> bool {
    counts.iter().all(|one| counts.iter().all(|other| *one <= other + 1))
}

#[derive(Default)]
struct Worker {
    configs: Configs,
    jobs: Jobs,
    assignment: Assignment,
    reported: Claims,
    stopping: Vec<Job>,
    /// The report of a join that waits for the other members.
    joining: Option<Member>,
}

#[derive(Default)]
struct Group {
    log: Vec<Entry>,
    workers: BTreeMap<String, Worker>,
    is_rebalancing: bool,
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Start,
    Kill,
    Reconfigure(u32),
    Read,
    Supervise,
    EndJobs,
    Heartbeat,
}

impl Worker {
    fn read(&mut self, log: &[Entry]) {
        for (offset, entry) in (0..).zip(log).skip(self.configs.position as usize) {
            self.configs.replay(offset, entry).unwrap();
        }
    }

    fn supervise(&mut self, id: &str) {
        for step in self.jobs.plan(&wanted(&self.configs, &self.assignment, id), &self.configs) {
            if let Step::Stop(job) = step {
                self.stopping.push(job);
            }
        }
    }

    fn join(&mut self, id: &str) {
        let claims = self.assignment.claims(id, &self.configs, &self.jobs.running());
        let previous = self.assignment.shares.get(id).map(|share| share.planned.clone()).unwrap_or_default();
        self.joining.get_or_insert(Member { address: id.to_owned(), claims, previous });
    }
}

impl Group {
    fn apply(&mut self, event: Event, id: &str) {
        match (event, self.workers.get_mut(id)) {
            (Event::Reconfigure(count), _) => {
                let name = format!("c{}", count % 2);
                self.log.push(write_connector(&name, &Config::new()));
                self.log.extend(write_tasks(&name, &vec![Config::new(); count as usize]));
            }
            (Event::Start, None) => {
                self.workers.insert(id.to_owned(), Worker::default());
                self.is_rebalancing = true;
            }
            (Event::Kill, _) => self.is_rebalancing |= self.workers.remove(id).is_some(),
            (Event::Read, Some(worker)) => worker.read(&self.log),
            (Event::Supervise, Some(worker)) => worker.supervise(id),
            (Event::EndJobs, Some(worker)) => {
                worker.stopping.drain(..).for_each(|job| worker.jobs.on_ended(&job, None));
            }
            (Event::Heartbeat, Some(worker)) => {
                let running = worker.jobs.running();
                self.is_rebalancing |= worker.assignment.must_rejoin(id, &worker.configs, &worker.reported, &running);
                if self.is_rebalancing {
                    worker.join(id);
                }
            }
            _ => {}
        }
        self.complete_rebalance();
        let running: Vec<(Job, i64)> = self.workers.values().flat_map(|worker| worker.jobs.running()).collect();
        for (index, (job, version)) in running.iter().enumerate() {
            let mut siblings = running[..index].iter().filter(|(other, _)| other.connector == job.connector);
            assert!(siblings.all(|other| other.0 != *job && other.1 == *version), "overlap: {running:?}");
        }
    }

    fn complete_rebalance(&mut self) {
        let members = self.workers.iter().map(|(id, worker)| Some((id.clone(), worker.joining.clone()?)));
        let Some(members) = members.collect::<Option<BTreeMap<_, _>>>() else { return };
        let Some((id, leader)) = self.workers.iter_mut().next() else { return };
        leader.read(&self.log);
        let assignment = Assignment::decide(id, leader.configs.layout(), &members);
        for worker in self.workers.values_mut() {
            (worker.assignment, worker.reported) = (assignment.clone(), worker.joining.take().unwrap().claims);
        }
        self.is_rebalancing = false;
    }
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        2 => Just(Event::Start),
        1 => Just(Event::Kill),
        1 => (0..7u32).prop_map(Event::Reconfigure),
        4 => Just(Event::Read),
        6 => Just(Event::Supervise),
        3 => Just(Event::EndJobs),
        12 => Just(Event::Heartbeat),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn every_task_is_planned_once_and_evenly_and_then_stays(
        before in prop::collection::vec(1..12u32, 0..5),
        after in prop::collection::vec(1..12u32, 0..5),
        (members_before, members) in (1..6usize, 1..6usize),
    ) {
        let mut previous = respread(&layout(&before), &vec![BTreeSet::new(); members_before]);
        previous.resize(members, BTreeSet::new());
        let layout = layout(&after);
        let planned = respread(&layout, &previous);
        prop_assert!(is_even(&planned.iter().map(BTreeSet::len).collect::<Vec<_>>()));
        for (name, (_, count)) in &layout {
            let of = |tasks: &BTreeSet<Job>| -> Vec<u32> {
                tasks.iter().filter(|job| job.connector == *name).filter_map(|job| job.task).collect()
            };
            let mut all: Vec<u32> = planned.iter().flat_map(of).collect();
            all.sort_unstable();
            prop_assert_eq!(all, (0..*count).collect::<Vec<_>>());
            prop_assert!(is_even(&planned.iter().map(|tasks| of(tasks).len()).collect::<Vec<_>>()));
        }
        prop_assert_eq!(&respread(&layout, &planned), &planned);
    }

    #[test]
    fn only_the_tasks_of_a_member_that_comes_or_goes_move(count in 1..30u32, members in 1..6usize) {
        let layout = layout(&[count]);
        let few = respread(&layout, &vec![BTreeSet::new(); members]);
        let many = respread(&layout, &[few.clone(), vec![BTreeSet::new()]].concat());
        prop_assert!(few.iter().zip(&many).all(|(before, after)| after.is_subset(before)));
        prop_assert!(many[1..].iter().zip(respread(&layout, &many[1..])).all(|(before, after)| before.is_subset(&after)));
    }

    #[test]
    fn tasks_never_overlap_and_finally_all_run(events in prop::collection::vec((event(), 0..3usize), 0..400)) {
        const IDS: [&str; 3] = ["a", "b", "c"];
        let mut group = Group::default();
        for (event, worker) in events {
            group.apply(event, IDS[worker]);
        }
        group.apply(Event::Start, "b");
        for _ in 0..8 {
            for event in [Event::Read, Event::Supervise, Event::EndJobs, Event::Heartbeat] {
                IDS.iter().for_each(|id| group.apply(event, id));
            }
        }
        let running: usize = group.workers.values().map(|worker| worker.jobs.running().len()).sum();
        let tasks: u32 = group.workers["b"].configs.layout().values().map(|(_, count)| count).sum();
        prop_assert_eq!((running, group.is_rebalancing), (tasks as usize, false));
    }
}
