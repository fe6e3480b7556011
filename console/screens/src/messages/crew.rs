//! Several readers that work for one merge, so that one fetches while another scans. Dropping the crew stops them all.

use std::collections::BTreeMap;

use ottla_console_cluster::Problem;
use ottla_search::{Merge, Scan};
use tokio::task::JoinSet;

use super::reader::{Job, Reader, Source};

/// The readers of a search. Three keep two cores busy, and each holds about 5 MiB.
pub(super) const READERS_MAX: usize = 3;

pub(super) struct Crew<T> {
    pub(super) merge: Merge<T>,
    /// The partitions that could not be read.
    pub(super) failures: BTreeMap<i32, Problem>,
    source: Source,
    job: Job<T>,
    idle: Vec<Reader>,
    busy: JoinSet<(Reader, i32, Result<Scan<T>, Problem>)>,
}

impl<T: Send + 'static> Crew<T> {
    /// Creates a crew whose first reader is already connected.
    pub(super) fn new(reader: Reader, job: Job<T>, merge: Merge<T>) -> Crew<T> {
        let source = reader.source.clone();
        Crew { merge, failures: BTreeMap::new(), source, job, idle: vec![reader], busy: JoinSet::new() }
    }

    /// Waits for one window, and appends the hits that it releases. This method is cancel-safe.
    pub(super) async fn advance(&mut self, hits: &mut Vec<T>) {
        while self.busy.len() < READERS_MAX
            && let Some(window) = self.merge.next_window()
        {
            let (mut reader, job) = (self.idle.pop().unwrap_or_else(|| self.source.reader()), self.job.clone());
            self.busy.spawn(async move {
                let partition = window.partition;
                let scan = Box::pin(reader.read(window, &job)).await;
                (reader, partition, scan)
            });
        }
        let Some(joined) = self.busy.join_next().await else { return };
        let (reader, partition, scan) = match joined {
            Ok(done) => done,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down.
            Err(_) => return std::future::pending().await,
        };
        self.idle.push(reader);
        match scan {
            Ok(scan) => self.merge.on_scanned(scan),
            Err(problem) => {
                self.merge.on_failed(partition);
                self.failures.insert(partition, problem);
            }
        }
        hits.extend(std::iter::from_fn(|| self.merge.next_hit()));
    }

    /// Abandons the windows that are being read, and begins another merge.
    pub(super) fn restart(&mut self, merge: Merge<T>) {
        while let Some(joined) = self.busy.try_join_next() {
            self.idle.extend(joined.ok().map(|(reader, ..)| reader));
        }
        (self.merge, self.failures, self.busy) = (merge, BTreeMap::new(), JoinSet::new());
    }

    /// Returns a reader that has no window.
    pub(super) fn reader(&mut self) -> &mut Reader {
        if self.idle.is_empty() {
            self.idle.push(self.source.reader());
        }
        &mut self.idle[0]
    }
}
