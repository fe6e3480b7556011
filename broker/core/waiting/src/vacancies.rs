//! Reuses the places that cancelled jobs leave in the queues of disks.
//!
//! Cancelling frees the data that a job holds, and keeps a recovering disk from doing work that was reported as failed.
//! But a queued job cannot be taken back from the runtime. While a disk hangs, its queue would thus grow with every request
//! that gives up. So the runtime gets a place that holds the job, and the next job moves into a place that is vacant.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::runtime::{Disk, Job, Work};

/// The places that were left in each queue. The disk may have passed them since.
#[derive(Default)]
pub(crate) struct Vacancies(Mutex<BTreeMap<Line, Vec<Place>>>);

/// The jobs of one [caller](crate::Runtime::caller) in a queue.
type Line = (Disk, Work, u64);

/// `None` once a thread of the disk has reached the place, and `Some(None)` while it is vacant.
type Place = Arc<Mutex<Option<Option<Job>>>>;

/// A job's hold on its place. Dropping it cancels the job, unless that has started.
pub(crate) struct Tenancy {
    vacancies: Arc<Vacancies>,
    queue: Line,
    place: Place,
}

impl Vacancies {
    /// Puts a job into a vacant place, or into a new one. For a new one, also returns the entry to queue.
    pub(crate) fn occupy(self: &Arc<Self>, queue: Line, job: Job) -> (Tenancy, Option<Job>) {
        let tenancy = |place| Tenancy { vacancies: Arc::clone(self), queue, place };
        while let Some(place) = self.pop(queue) {
            if let Some(vacant) = place.lock().as_mut() {
                *vacant = Some(job);
                return (tenancy(Arc::clone(&place)), None);
            }
        }
        let place: Place = Arc::new(Mutex::new(Some(Some(job))));
        let queued = Arc::clone(&place);
        let entry = move || {
            let job = queued.lock().take().flatten();
            job.into_iter().for_each(|job| job());
        };
        (tenancy(place), Some(Box::new(entry)))
    }

    fn pop(&self, queue: Line) -> Option<Place> {
        self.0.lock().get_mut(&queue)?.pop()
    }
}

impl std::fmt::Debug for Vacancies {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Vacancies").finish_non_exhaustive()
    }
}

impl Drop for Tenancy {
    fn drop(&mut self) {
        // The job is dropped outside of the locks.
        let cancelled = self.place.lock().as_mut().and_then(Option::take);
        if cancelled.is_some() {
            let mut lines = self.vacancies.0.lock();
            if !lines.contains_key(&self.queue) {
                // Other callers may never return for their places. The disk holds those that it has not passed.
                lines.retain(|_, places| places.iter().any(|place| 1 < Arc::strong_count(place)));
            }
            lines.entry(self.queue).or_default().push(Arc::clone(&self.place));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Disks;
    use crate::simulation::Simulated;

    #[test]
    fn abandoned_jobs_do_not_pile_up_behind_a_hanging_disk() {
        let runtime = Simulated::new(1);
        let disks = Disks::new(Arc::new(runtime.clone()));
        runtime.hang(Disk(1), Work::Serve, true);
        for round in 0..2 {
            (0..100).for_each(|_| drop(disks.run_cancellable(Disk(1), Work::Serve, || -1)));
            let done = runtime.start(disks.run_cancellable(Disk(1), Work::Serve, move || round));
            runtime.run_one_job(Disk(1), Work::Serve);
            runtime.run();
            assert_eq!(done.take(), Some(round));
            // The disk passes this vacancy before the next round.
            drop(disks.run_cancellable(Disk(1), Work::Serve, || -1));
            runtime.run_one_job(Disk(1), Work::Serve);
        }
    }
}
