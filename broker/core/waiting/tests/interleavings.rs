//! Tests that no wake-up is lost, under any task order and preemption.

use std::sync::Arc;

use ottla_vocabulary::{Duration, Offset};
use ottla_waiting::simulation::Simulated;
use ottla_waiting::{Inbox, Rank, Runtime, Seen, Watched, before};

const SEEDS: u64 = 3000;
const WAITERS: i64 = 3;

/// Waits until the mark is beyond an offset.
type Wait = fn(Arc<Watched<()>>, Offset) -> ottla_waiting::BoxFuture<()>;

/// Runs waiters alongside a producer that raises the mark for each, and returns whether all of them were woken.
fn all_are_woken(seed: u64, wait: Wait) -> bool {
    let runtime = Simulated::preempting(seed);
    let mark = Arc::new(Watched::new(Rank(1), (), Offset(0)));
    let waiters: Vec<_> = (0..WAITERS)
        .map(|offset| {
            let (runtime_of, mark) = (runtime.clone(), Arc::clone(&mark));
            runtime.start(async move {
                // The waiter times out as the last mark rises, and retries. The dropped wait must have no ill effect.
                let soon = runtime_of.now().instant + Duration::from_millis(9);
                before(runtime_of.sleep_until(soon), wait(Arc::clone(&mark), Offset(offset))).await;
                wait(mark, Offset(offset)).await;
            })
        })
        .collect();
    let (runtime_of, marked) = (runtime.clone(), Arc::clone(&mark));
    let _producer = runtime.start(async move {
        for offset in 1..=WAITERS {
            runtime_of.sleep_until(runtime_of.now().instant + Duration::from_millis(3)).await;
            drop(marked.advance(Offset(offset), |()| ()));
        }
    });
    runtime.pass(ottla_vocabulary::Instant::from_millis(1000));
    waiters.iter().all(|waiter| waiter.take().is_some()) && mark.waiters() == 0
}

#[test]
fn whoever_waits_is_woken() {
    let wait: Wait =
        |mark, offset| Box::pin(async move { mark.until(offset, |(), mark| (offset < mark).then_some(())).await });
    for seed in 0..SEEDS {
        assert!(all_are_woken(seed, wait), "seed {seed}");
    }
}

#[test]
fn a_waiter_that_registers_without_a_second_look_is_found_out() {
    let wait: Wait = |mark, offset| {
        Box::pin(async move {
            if mark.seen().mark <= offset {
                let inbox = Arc::new(Inbox::default());
                // The planted bug: it registers with the current mark instead of the one that it checked.
                let mut seen = mark.seen();
                seen.mark = seen.mark.max(offset);
                let _ticket = mark.watch(seen, &inbox, 0);
                inbox.changed().await;
            }
        })
    };
    let found = (0..SEEDS).find(|seed| !all_are_woken(*seed, wait));
    assert!(found.is_some(), "a planted mistake is not found within {SEEDS} seeds");
}

#[test]
fn one_inbox_watches_many_and_learns_which_changed() {
    let marks: Vec<Watched<u32>> = (0..100).map(|value| Watched::new(Rank(1), value, Offset(0))).collect();
    let inbox = Arc::new(Inbox::default());
    let tickets: Vec<_> = (0..).zip(&marks).map(|(key, mark)| mark.watch(mark.seen(), &inbox, key)).collect();
    drop(marks[17].advance(Offset(1), |_| ()));
    drop(marks[3].update_and_wake(|value| *value = 0).1);
    assert_eq!(inbox.take(), [17, 3]);
    let _ticket = marks[17].watch(Seen::default(), &inbox, 17);
    assert_eq!(inbox.take(), [17], "a change since the look is told at once");
    marks.iter().zip(tickets).for_each(|(mark, ticket)| mark.unwatch(ticket));
    assert!(marks.iter().all(|mark| mark.waiters() == 0));
    assert_eq!(Arc::try_unwrap(inbox).unwrap().take(), Vec::<u32>::new());
}
