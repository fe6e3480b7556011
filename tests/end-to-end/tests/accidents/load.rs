//! An application in the cluster that writes numbers with franz-go, over TLS and with a password. Each batch is a new
//! process, so it notices at once if new connections are refused. It trusts only the certificates that it was given.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_test_clients::client::{consume, produce};
use ottla_test_clients::{Client, Record};
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::kubernetes;
use ottla_test_end_to_end::load::await_names;
use ottla_test_end_to_end::repeater::Repeater;
use tempfile::TempDir;

use crate::site::until;

const TOPIC: &str = "my-topic";
/// The application pauses for [`INTERVAL`] after each batch of this size.
const BATCH: usize = 50;
const INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Load {
    writer: Repeater,
    application: Arc<Application>,
}

struct Application {
    bootstrap: String,
    password: String,
    /// Has the trusted certificates.
    folder: TempDir,
    tally: Mutex<Tally>,
}

#[derive(Default)]
struct Tally {
    sent: usize,
    acknowledged: BTreeSet<usize>,
    errors: Vec<String>,
}

impl Load {
    pub(crate) fn start(namespace: &Namespace, authority: &str, password: &str) -> Result<Load> {
        let bootstrap = format!("my-cluster-kafka-bootstrap.{}.svc:9093", namespace.name());
        let (folder, tally) = (tempfile::tempdir()?, Mutex::default());
        let application = Arc::new(Application { bootstrap, password: password.to_owned(), folder, tally });
        application.trust(authority)?;
        let shared = Arc::clone(&application);
        let writer = Repeater::start(INTERVAL, move || {
            shared.write_batch();
            Ok(())
        });
        Ok(Load { writer, application })
    }

    /// Replaces the certificates that the application trusts.
    pub(crate) fn trust(&self, authority: &str) -> Result<()> {
        self.application.trust(authority)
    }

    /// Writes one record to another topic.
    pub(crate) fn fill(&self, topic: &str) -> Result<()> {
        self.application.write(topic, 0..1)
    }

    /// Waits until a batch that begins after this call is acknowledged.
    pub(crate) fn await_progress(&self) -> Result<()> {
        let next = self.application.tally.lock().unwrap().sent;
        until("the application writes", || {
            let tally = self.application.tally.lock().unwrap();
            ensure!(Some(&next) <= tally.acknowledged.last(), "its last error is {:?}", tally.errors.last());
            Ok(())
        })
    }

    /// Returns the errors of the batches since the last call.
    pub(crate) fn take_errors(&self) -> Vec<String> {
        std::mem::take(&mut self.application.tally.lock().unwrap().errors)
    }

    /// Stops writing, checks the topic, and returns the number of acknowledged records. The others may be there, but only once.
    pub(crate) fn finish(self, namespace: &Namespace) -> Result<usize> {
        let Load { writer, application } = self;
        drop(writer);
        await_names(namespace);
        let Tally { acknowledged, .. } = &*application.tally.lock().unwrap();
        let mut read = BTreeSet::new();
        // The count 0 reads whatever is left.
        for count in [acknowledged.len(), 0] {
            for record in consume(application.client()?, &application.bootstrap, TOPIC, "checkers", count)? {
                let number: usize = record.value.unwrap_or_default().parse()?;
                ensure!(read.insert(number), "the record {number} is there twice");
            }
        }
        let lost = Vec::from_iter(acknowledged.difference(&read));
        ensure!(lost.is_empty(), "{} acknowledged records are lost, from {:?} on", lost.len(), lost.first());
        Ok(acknowledged.len())
    }
}

impl Application {
    fn trust(&self, authority: &str) -> Result<()> {
        let [draft, file] = ["draft", "ca.crt"].map(|name| self.folder.path().join(name));
        std::fs::write(&draft, authority)?;
        Ok(std::fs::rename(draft, file)?)
    }

    fn write_batch(&self) {
        let first = {
            let mut tally = self.tally.lock().unwrap();
            tally.sent += BATCH;
            tally.sent - BATCH
        };
        let written = self.write(TOPIC, first..first + BATCH);
        let mut tally = self.tally.lock().unwrap();
        match written {
            Ok(()) => tally.acknowledged.extend(first..first + BATCH),
            Err(error) => tally.errors.push(format!("{error:#}")),
        }
    }

    fn write(&self, topic: &str, numbers: std::ops::Range<usize>) -> Result<()> {
        let records = Vec::from_iter(numbers.map(|it| Record { value: Some(it.to_string()), ..Record::default() }));
        produce(self.client()?, &self.bootstrap, topic, "none", &records)
    }

    fn client(&self) -> Result<Command> {
        // An idempotent producer never gives up a batch whose outcome it does not know.
        let mut client = Command::new("timeout");
        client.arg("90").arg(Client::Franz.command()?.get_program());
        client.env("CLIENT_AUTHORITY", self.folder.path().join("ca.crt"));
        client.env("CLIENT_LOGIN", format!("SCRAM-SHA-512 admin {}", self.password));
        Ok(kubernetes().within(&client))
    }
}
