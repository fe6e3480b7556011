//! A running client, and the records that it has reported so far: as acknowledged, or as read.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;

use anyhow::{Context, Result, bail};
use ottla_test_clients::Record;

use crate::await_none;
use crate::check::{Entry, Log, PARTITIONS};

#[derive(Debug)]
pub(crate) struct Stream {
    pub(crate) name: String,
    child: Child,
    log: Arc<Mutex<Log>>,
    errors: PathBuf,
}

impl Stream {
    /// Starts a client. Its standard error goes to a file in `folder`.
    pub(crate) fn start(name: String, mut command: Command, folder: &Path) -> Result<Stream> {
        let errors = folder.join(format!("{name}.log"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&errors)?);
        let mut child = command.spawn().with_context(|| format!("start {name}"))?;
        let (output, log) = (BufReader::new(child.stdout.take().unwrap()), Arc::<Mutex<Log>>::default());
        let shared = Arc::clone(&log);
        thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                let Record { key, value, partition, offset, .. } = serde_json::from_str(&line).unwrap();
                let [key, value] = [key, value].map(|text| text.map(|text| text.parse().unwrap()));
                let entry = Entry { offset, key: key.unwrap(), value };
                shared.lock().unwrap()[usize::try_from(partition).unwrap()].push(entry);
            }
        });
        Ok(Stream { name, child, log, errors })
    }

    pub(crate) fn take_input(&mut self) -> ChildStdin {
        self.child.stdin.take().unwrap()
    }

    pub(crate) fn log(&self) -> Log {
        self.log.lock().unwrap().clone()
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
        waited.with_context(|| {
            let errors = fs::read_to_string(&self.errors).unwrap_or_default();
            let lines: Vec<&str> = errors.lines().collect();
            format!("the client's last errors:\n{}\n", lines[lines.len().saturating_sub(15)..].join("\n"))
        })
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        // Both calls fail if it has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
