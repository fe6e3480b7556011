//! Share groups on a diskless topic. Their members are routed and far from the leader, which they must find all the same.

use std::collections::BTreeSet;
use std::time::UNIX_EPOCH;

use anyhow::{Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_clients::Client;
use ottla_test_clients::share::{self, Member, Mode, Program};
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::until;
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::ErrorCode;

use super::seat::Route;
use super::zones::{DISKLESS, Zones};

const TOPIC: &str = "jobs";
const BATCH_RECORDS: i64 = 100;

/// The topic, with a group of one member for each program.
pub(super) struct Queue<'a> {
    /// Each with its library and the offsets that it has received.
    members: Vec<(Client, Member<'a>, BTreeSet<i64>)>,
    leader: Leader,
    pub(super) produced: i64,
}

pub(super) fn check(zones: &mut Zones) -> Result<()> {
    let programs = start_programs(zones, &share::CLIENTS)?;
    let mut queue = Queue::join(zones, &programs)?;
    (0..2).try_for_each(|_| queue.feed().and_then(|()| queue.drain()))
}

/// Creates the topic, and starts the programs of these libraries.
pub(super) fn start_programs(zones: &mut Zones, clients: &[Client]) -> Result<Vec<Program>> {
    zones.create(TOPIC, 1, DISKLESS)?;
    let start = |&client: &Client| {
        let seat = zones.far_seat(&format!("{client:?}-{TOPIC}"), Route::ById, TOPIC)?;
        Program::start_as(Some(&seat.client_id), client, &seat.bootstrap())
    };
    clients.iter().map(start).collect()
}

impl<'a> Queue<'a> {
    pub(super) fn join(zones: &Zones, programs: &'a [Program]) -> Result<Queue<'a>> {
        let settings = [("share.auto.offset.reset", "earliest"), ("share.delivery.count.limit", "10")];
        let (mut leader, mut members) = (Leader::of(zones.cluster.brokers(), TOPIC, 0), Vec::new());
        for program in programs {
            let group = format!("{:?}-{TOPIC}", program.client);
            until("the group is configured", || {
                leader.ask(|peer| share::configure(peer, &group, &settings)).map(Some)
            })?;
            members.push((program.client, program.join(&group, TOPIC, Mode::Explicit)?, BTreeSet::new()));
        }
        Ok(Queue { members, leader, produced: 0 })
    }

    pub(super) fn feed(&mut self) -> Result<()> {
        let (producer_id, producer_epoch) = (ProducerId(1 << 40), ProducerEpoch(0));
        let base_sequence = Sequence(self.produced as i32);
        let mut builder =
            BatchBuilder::new(BatchOptions { producer_id, producer_epoch, base_sequence, ..Default::default() });
        let now = Timestamp(UNIX_EPOCH.elapsed()?.as_millis() as i64);
        for offset in self.produced..self.produced + BATCH_RECORDS {
            builder.push(now, None, Some(share::value(offset).as_bytes()), &[]);
        }
        let batch = builder.finish()?;
        self.produced += BATCH_RECORDS;
        until("the queue takes records", || {
            self.leader.ask(|peer| {
                let (code, _) = questions::produce(peer, TOPIC, 0, Acks::All, &batch)?;
                ensure!(code == ErrorCode::None, "{code}");
                Ok(Some(()))
            })
        })
    }

    pub(super) fn drain(&mut self) -> Result<()> {
        for (client, member, received) in &mut self.members {
            until(&format!("the share group of {client:?} has received every record"), || {
                let held = member.poll()?;
                received.extend(held.iter().map(|(offset, _)| offset));
                if !held.is_empty() {
                    member.acknowledge(&held, |_| "accept")?;
                }
                Ok(received.iter().copied().eq(0..self.produced).then_some(()))
            })?;
        }
        Ok(())
    }
}
