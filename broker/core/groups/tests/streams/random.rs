//! Random histories of a streams group. No task is ever active twice or open twice in one process, as the clients see it,
//! and the group always settles with a balanced assignment.
//!
//! The clients behave like Kafka Streams: they apply assignments late, and report their tasks only after a change or an error.

use std::collections::BTreeSet;

use ottla_groups::streams::State;
use ottla_groups::streams::change::{Role, Tasks};
use ottla_groups::streams::request::{Heartbeat, JOIN, LEAVE, LEAVE_TEMPORARILY};
use ottla_groups::{Action, Reply, Request};
use ottla_vocabulary::{GroupId, Offset};
use ottla_wire::ErrorCode;
use proptest::prelude::*;

use crate::World;
use crate::consumer::Words;

/// The process of each client. Odd clients are static members.
const PROCESSES: [usize; 7] = [0, 0, 0, 1, 1, 2, 3];
const STATEFUL_TASKS: usize = 7;
/// The length of every input and changelog, which is far above the acceptable lag.
const RECORDS: i64 = 1_000_000;

#[derive(Clone, Debug)]
enum Event {
    Beat(usize),
    LoseResponse(usize),
    Apply(usize),
    CatchUp(usize),
    Leave(usize),
    Crash(usize),
    Command(String),
}

#[derive(Default)]
struct Client {
    /// How often it was restarted, which is part of its member id.
    life: usize,
    epoch: i32,
    running: Tasks,
    /// The assignment that it is applying, and the latest one after that.
    pending: Vec<Tasks>,
    reported: Option<Tasks>,
    caught_up: Tasks,
}

struct Run {
    world: World,
    clients: [Client; PROCESSES.len()],
}

impl Run {
    fn new(standbys: usize) -> Run {
        let mut world = World::new();
        world.obey("topic u partitions=3");
        ["t", "c"].iter().for_each(|name| world.obey(&format!("topic {name} partitions={STATEFUL_TASKS}")));
        (0..STATEFUL_TASKS).for_each(|index| world.obey(&format!("commit offsets=t-{index}:{RECORDS}")));
        world.obey("group-config streams.initial.rebalance.delay.ms=0");
        world.obey("group-config streams.assignment.interval.ms=100");
        world.obey(&format!("group-config streams.num.standby.replicas={standbys}"));
        Run { world, clients: Default::default() }
    }

    fn ask(&mut self, request: Request) -> Reply {
        let World { shard, now, log, append_fails, .. } = &mut self.world;
        let mut actions = shard.on_request(*now, request, String::new());
        loop {
            actions = match actions.pop().unwrap() {
                Action::Reply { reply, .. } => return reply,
                Action::Append { then, .. } if append_fails.is_some() => {
                    shard.on_append_failed(*now, append_fails.take().unwrap(), then)
                }
                Action::Append { records, then } => {
                    log.extend(records.iter().cloned());
                    shard.on_appended(*now, Offset::ZERO, &records, then)
                }
            };
        }
    }

    fn send(&mut self, index: usize, epoch: i32, is_answered: bool) {
        let client = &mut self.clients[index];
        let mut line = format!("member=m{index}.{} epoch={epoch} process={}", client.life, PROCESSES[index]);
        line.extend((epoch == JOIN).then_some(" topology=t+c;u"));
        line.extend((index % 2 == 1).then(|| format!(" instance={index}")));
        let tasks = || client.running.keys().cloned();
        let heartbeat = Heartbeat {
            owned: Some(client.running.clone()).filter(|now| client.reported.take().as_ref() != Some(now)),
            offsets: Some(
                tasks().map(|one| (one.clone(), client.caught_up.get(&one).map_or(0, |_| RECORDS))).collect(),
            ),
            end_offsets: Some(tasks().map(|one| (one, RECORDS)).collect()),
            ..super::heartbeat(&Words(&line.split(' ').collect::<Vec<_>>()))
        };
        let Reply::StreamsHeartbeat(answer) = self.ask(Request::StreamsHeartbeat(Box::new(heartbeat))) else {
            panic!()
        };
        let client = &mut self.clients[index];
        match answer.map_err(|refusal| refusal.code) {
            _ if !is_answered => {}
            Ok(accepted) => {
                (client.epoch, client.reported) = (accepted.epoch, Some(client.running.clone()));
                if let Some(tasks) = accepted.assignment {
                    client.pending.truncate(1);
                    client.pending.push(tasks);
                }
            }
            Err(ErrorCode::FencedMemberEpoch) => *client = Client { life: client.life, ..Client::default() },
            Err(code) => {
                assert!(matches!(code, ErrorCode::KafkaStorageError | ErrorCode::UnreleasedInstanceId), "{code}");
            }
        }
    }

    fn play(&mut self, event: &Event) {
        match *event {
            Event::Beat(index) => self.send(index, self.clients[index].epoch, true),
            Event::LoseResponse(index) => self.send(index, self.clients[index].epoch, false),
            Event::Apply(index) if self.clients[index].pending.is_empty() => {}
            Event::Apply(index) => self.clients[index].running = self.clients[index].pending.remove(0),
            Event::CatchUp(index) => self.clients[index].caught_up = self.clients[index].running.clone(),
            Event::Leave(index) => {
                self.send(index, if index % 2 == 1 { LEAVE_TEMPORARILY } else { LEAVE }, false);
                self.play(&Event::Crash(index));
            }
            Event::Crash(index) => {
                self.clients[index] = Client { life: self.clients[index].life + 1, ..Client::default() }
            }
            Event::Command(ref command) => {
                self.world.obey(command);
                self.clients.iter_mut().filter(|_| command == "restart").for_each(|client| client.reported = None);
            }
        }
        let (mut active, mut open) = (BTreeSet::new(), BTreeSet::new());
        for (client, process) in self.clients.iter().zip(PROCESSES) {
            for (task, role) in &client.running {
                assert!(*role != Role::Active || active.insert(task), "{task:?} is active twice");
                assert!(open.insert((task, process)), "{task:?} is open twice in process {process}");
            }
        }
    }

    /// Runs all clients without faults, for longer than a session and shorter than the rebalance timeout.
    fn settle(&mut self) {
        for _ in 0..40 {
            for index in 0..PROCESSES.len() {
                [Event::Beat, Event::Apply, Event::CatchUp].iter().for_each(|event| self.play(&event(index)));
            }
            self.world.wait(4000);
        }
    }

    fn count(&self, role: Role) -> Vec<usize> {
        self.clients.iter().map(|client| client.running.values().filter(|own| **own == role).count()).collect()
    }
}

fn event() -> impl Strategy<Value = Event> {
    let client = || 0..PROCESSES.len();
    let command = |text: &str| Just(Event::Command(text.to_owned()));
    prop_oneof![
        40 => client().prop_map(Event::Beat),
        25 => client().prop_map(Event::Apply),
        6 => client().prop_map(Event::CatchUp),
        4 => client().prop_map(Event::LoseResponse),
        4 => client().prop_map(Event::Leave),
        1 => client().prop_map(Event::Crash),
        // All waits together are shorter than a session, so only clients that have stopped are removed.
        20 => command("wait 100"),
        1 => command("restart"),
        1 => command("next-append-fails"),
        1 => (4..9).prop_map(|count| Event::Command(format!("topic u partitions={count}"))),
    ]
}

/// Every run plays the same histories. `PROPTEST_RNG_SEED` selects others.
fn config() -> ProptestConfig {
    use proptest::test_runner::RngSeed;

    let config = ProptestConfig::default();
    let rng_seed = if matches!(config.rng_seed, RngSeed::Random) { RngSeed::Fixed(1) } else { config.rng_seed };
    ProptestConfig { cases: 64, failure_persistence: None, rng_seed, ..config }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn no_task_runs_twice_and_the_group_settles(standbys in 0..3_usize, events in prop::collection::vec(event(), 0..400)) {
        let mut run = Run::new(standbys);
        events.iter().for_each(|event| run.play(event));
        run.settle();
        run.world.check_law();
        let Reply::StreamsDescribe(Ok(group)) = run.ask(Request::StreamsDescribe { group: GroupId::new("g") }) else { panic!() };
        prop_assert_eq!(group.state, State::Stable);
        let tasks = STATEFUL_TASKS + run.world.metadata.image().topics.by_text("u").unwrap().partitions.len();
        let totals = Role::ALL.map(|role| run.count(role).iter().sum::<usize>());
        prop_assert_eq!(totals, [tasks, standbys * STATEFUL_TASKS, 0]);
        let active = run.count(Role::Active);
        prop_assert!(active.iter().max().unwrap() - active.iter().min().unwrap() <= 1, "{:?}", active);
    }
}
