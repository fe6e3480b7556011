//! Gives the produces of one client connection to the ordinary produce path. As on a connection of its own, each begins
//! when the one before it is appended or has its outcomes.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;

use ottla_replicas::admission::{Expansion, Reason};
use ottla_replicas::partition::{Acks, Verification};
use ottla_replicas::produce::{ProduceOptions, Produced, Relayed};
use ottla_vocabulary::{Duration, Instant, TopicPartition};
use ottla_waiting::{Account, Watched};

use crate::intake::Intake;
use crate::produce::{Batch, Produce, Receipt, RequestFields};
use crate::stand_ins::StandIns;

impl StandIns {
    pub(super) async fn run_line(self: Arc<Self>, intake: Arc<Watched<Intake>>, connection: u32) {
        while let Some((stream, number, produce)) = intake.update(|intake| intake.pop(connection)) {
            let (produced, appending) = self.timed(self.append(&produce)).await;
            let are_appended = Produced::watch_appends(&produced);
            let urgent = produce.batches.first().filter(|_| produce.is_urgent);
            let urgent = urgent.and_then(|batch| self.replicas.get(batch.topic, batch.index).ok());
            let openings = Vec::from_iter(produce.batches.into_iter().map(|batch| batch.opening()));
            let (this, intake) = (Arc::clone(&self), Arc::clone(&intake));
            let mut finish = Box::pin(async move {
                let (outcomes, finishing) = this.timed(Produced::outcomes(produced)).await;
                openings.into_iter().zip(&outcomes).for_each(|(opening, outcome)| this.note_opening(opening, outcome));
                let receipt = Receipt { number, outcomes, busy: appending + finishing };
                drop(intake.update_and_wake(|intake| intake.on_finished(stream, receipt)));
            });
            // A batch that waits for a busy disk delays the line until its append. Its commit may take a window.
            let awaits_commit = poll_fn(|task| match finish.as_mut().poll(task) {
                Poll::Ready(()) => Poll::Ready(false),
                Poll::Pending if are_appended() => Poll::Ready(true),
                Poll::Pending => Poll::Pending,
            });
            if awaits_commit.await {
                self.spawn(finish);
                if let Some(partition) = urgent {
                    self.courier.expedite(&partition);
                }
            }
            yield_now().await;
        }
    }

    async fn append(&self, Produce { fields, batches, .. }: &Produce) -> Vec<Produced> {
        let now = self.disks.runtime().now();
        let (mut admitted, mut relayed) = (Vec::new(), BTreeMap::<TopicPartition, Relayed>::new());
        let checks = Vec::from_iter(batches.iter().map(|batch| {
            let name = self.check(fields, batch, now.instant)?;
            // Two batches for one partition cannot share a pointer.
            relayed.entry(name).and_modify(|first| first.pointer = None).or_insert(batch.relayed);
            admitted.push((batch.topic, batch.index, &batch.bytes[..]));
            Ok(())
        }));
        let options = ProduceOptions {
            version: fields.version,
            principal: fields.principal.clone(),
            acks: fields.acks,
            timeout: fields.deadline.since(now.instant),
            verification: Verification::Unchecked,
            expansion: Expansion::new(true),
            is_routed: fields.is_routed,
            relayed: fields.is_routed.then(|| Arc::new(relayed)),
        };
        let produced = match &fields.transactional_id {
            Some(id) => self.transactions.produce(id, &admitted, options, now).get().await,
            None => admitted
                .iter()
                .map(|&(id, index, bytes)| self.replicas.produce(id, index, bytes, &options, now))
                .collect(),
        };
        let mut produced = produced.into_iter();
        let result = |check: Result<(), Reason>| match check {
            Ok(()) => produced.next().expect("each batch has a result"),
            Err(reason) => self.replicas.refuse(reason),
        };
        checks.into_iter().map(result).collect()
    }

    /// Returns the name of a batch's partition, unless its producer may have sent later batches another way.
    fn check(&self, fields: &RequestFields, batch: &Batch, now: Instant) -> Result<TopicPartition, Reason> {
        let partition = self.replicas.get(batch.topic, batch.index).map_err(Reason::of)?;
        if batch.epoch < partition.led_since() {
            return Err(Reason::NotLeader);
        }
        if fields.acks != Acks::None && fields.deadline <= now {
            return Err(Reason::TimedOut);
        }
        Ok(partition.name.clone())
    }

    /// Also returns the time that the work has run, here and on the threads of disks.
    async fn timed<T>(&self, work: impl Future<Output = T>) -> (T, Duration) {
        let (nanos, runtime, mut work) = (Arc::new(AtomicU64::new(0)), Arc::clone(self.disks.runtime()), pin!(work));
        let sum = Arc::clone(&nanos);
        let account = Account::new(move |start| {
            sum.fetch_add(runtime.now().instant.since(start).as_nanos() as u64, Ordering::Relaxed);
        });
        let running = poll_fn(|task| {
            let resumed = self.now();
            let polled = Account::within(Some(&account), || work.as_mut().poll(task));
            account.charge(resumed);
            polled
        });
        (running.await, Duration::from_nanos(nanos.load(Ordering::Relaxed)))
    }
}

/// Lets other tasks run, because a line may need seconds to decompress.
fn yield_now() -> impl Future<Output = ()> {
    let mut has_yielded = false;
    poll_fn(move |task| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        task.waker().wake_by_ref();
        Poll::Pending
    })
}
