//! A running client, and the records that it has reported so far: as acknowledged, or as read.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use ottla_test_clients::Record;

use crate::await_none;
use crate::check::{Entry, Log, PARTITIONS};

#[derive(Debug)]
pub(crate) struct Stream {
    pub(crate) name: String,
    child: Child,
    log: Arc<Mutex<Log>>,
    pauses: Arc<Mutex<Pauses>>,
    errors: PathBuf,
}

/// The times between consecutive records of each partition.
#[derive(Debug, Default)]
struct Pauses {
    latest: [Option<Instant>; PARTITIONS],
    longest: Duration,
}

impl Stream {
    /// Starts a client. Its standard error goes to a file in `folder`.
    pub(crate) fn start(name: String, mut command: Command, folder: &Path) -> Result<Stream> {
        let errors = folder.join(format!("{name}.log"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&errors)?);
        let mut child = command.spawn().with_context(|| format!("start {name}"))?;
        let (output, log) = (BufReader::new(child.stdout.take().unwrap()), Arc::<Mutex<Log>>::default());
        let pauses = Arc::<Mutex<Pauses>>::default();
        let (shared, shared_pauses) = (Arc::clone(&log), Arc::clone(&pauses));
        thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                let Record { key, value, partition, offset, .. } = serde_json::from_str(&line).unwrap();
                let [key, value] = [key, value].map(|text| text.map(|text| text.parse().unwrap()));
                let entry = Entry { offset, key: key.unwrap(), value };
                let partition = usize::try_from(partition).unwrap();
                shared_pauses.lock().unwrap().note(partition, Instant::now());
                shared.lock().unwrap()[partition].push(entry);
            }
        });
        Ok(Stream { name, child, log, pauses, errors })
    }

    pub(crate) fn take_input(&mut self) -> ChildStdin {
        self.child.stdin.take().unwrap()
    }

    pub(crate) fn log(&self) -> Log {
        self.log.lock().unwrap().clone()
    }

    /// Returns the longest pause of any partition that has ended since the previous call.
    pub(crate) fn take_longest_pause(&self) -> Duration {
        std::mem::take(&mut self.pauses.lock().unwrap().longest)
    }

    /// Waits until every partition has got as far as the first `count` numbers.
    pub(crate) fn await_count(&mut self, count: usize) -> Result<()> {
        let waited = await_none(|| {
            if let Some(status) = self.child.try_wait()? {
                bail!("{} ended with {status}", self.name);
            }
            let log = self.log.lock().unwrap();
            let latest = log.each_ref().map(|entries| entries.iter().rev().find_map(|entry| entry.value));
            let is_behind = latest.iter().any(|number| number.is_none_or(|number| number + PARTITIONS < count));
            Ok(is_behind.then(|| format!("{} is at {latest:?} of {count}", self.name)))
        });
        waited.with_context(|| self.last_errors())
    }

    pub(crate) fn last_errors(&self) -> String {
        let errors = fs::read_to_string(&self.errors).unwrap_or_default();
        let lines: Vec<&str> = errors.lines().collect();
        format!("the last errors of {}:\n{}\n", self.name, lines[lines.len().saturating_sub(15)..].join("\n"))
    }
}

impl Pauses {
    fn note(&mut self, partition: usize, now: Instant) {
        let previous = self.latest[partition].replace(now).unwrap_or(now);
        self.longest = self.longest.max(now - previous);
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        // Both calls fail if it has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn a_pause_of_one_partition_is_not_hidden_by_the_others() {
    let (mut pauses, start) = (Pauses::default(), Instant::now());
    for (partition, seconds) in [(0, 10), (1, 11), (1, 12), (1, 13), (0, 14), (0, 15), (2, 30)] {
        pauses.note(partition, start + Duration::from_secs(seconds));
    }
    assert_eq!(pauses.longest, Duration::from_secs(4));
}
