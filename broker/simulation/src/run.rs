//! Runs a single-node simulation from a seed.
//!
//! After its steps, all faults stop, and every client must be served again within a limit of virtual time. A clean stop
//! and a power loss follow, after which nothing may be missing.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::broken;
use crate::model::{End, Kept, Violation};
use crate::scenario::{Mutant, Scenario};
use crate::trace::Trace;
use crate::world::{Tally, World};

/// The time within which a healed broker must serve all clients. A removed member returns after its session of 10 s,
/// and a rebalance waits as long for members that are gone.
const SERVED_WITHIN_MS: u64 = 120_000;

/// The result of a successful run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The checksum of its trace.
    pub sum: u64,
    /// The number of lines in the trace.
    pub lines: u64,
    /// Its counters.
    pub tally: Tally,
}

/// Runs a seed.
///
/// # Errors
/// A report with the violation, the events before it, and the command that reproduces it.
pub fn run(seed: u64, mutant: Option<Mutant>, is_shown: bool) -> Result<Summary, String> {
    let scenario = Scenario::of(seed, mutant);
    let mut trace = Trace::new(is_shown);
    trace.record(format_args!("{scenario:?}"));
    let mut world = World::new(scenario, trace);
    let kept = catch_unwind(AssertUnwindSafe(|| live(&mut world)));
    match kept {
        Ok(Ok(())) => Ok(Summary { sum: world.trace.sum(), lines: world.trace.lines(), tally: world.tally }),
        Ok(Err(violation)) => Err(world.describe(&violation)),
        Err(_) => Err(world.describe(&Violation("the node panicked".to_owned()))),
    }
}

fn live(world: &mut World) -> Kept {
    world.begin()?;
    for _ in 0..world.scenario.steps {
        world.step()?;
    }
    world.heal();
    if world.needs_restart() {
        world.end(End::Kill)?;
    }
    let until = world.tally.millis + SERVED_WITHIN_MS;
    while !(world.model.topics.iter().all(|topic| topic.exists) && world.clients.iter().all(|client| client.is_served))
    {
        if until < world.tally.millis {
            let waiting: Vec<_> = world.clients.iter().filter(|client| !client.is_served).collect();
            broken!("not served within {SERVED_WITHIN_MS} ms after all was healed: {waiting:?}");
        }
        world.step()?;
    }
    world.stop()?;
    world.end(End::Power)
}
