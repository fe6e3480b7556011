//! The clients, which log in with SCRAM over TLS. Numbers are written to the tiered topic `orders` and the compacted topic
//! `balances`. A copier moves `orders` to `invoices` in transactions, of which it aborts every other, and readers follow both.

use std::io::Write;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_test_clients::Client;
use ottla_test_end_to_end::kubernetes::kubernetes;
use ottla_test_end_to_end::namespace::CLUSTER;
use ottla_test_end_to_end::repeater::Repeater;
use serde_json::json;

use crate::await_none;
use crate::check::{self, Log, PARTITIONS};
use crate::stream::Stream;
use crate::system::System;

/// Each writer gets [`BATCH`] records in each interval.
const INTERVAL: Duration = Duration::from_millis(250);
const BATCH: usize = 4 * PARTITIONS;
/// The keys of `balances`. Each stays in one partition, and some alternate between values and tombstones.
const KEYS: usize = 10 * PARTITIONS;

/// The replicas that the writers wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Acknowledgement {
    All,
    /// The planted bug. To the checks, it is a leader that answers before it has replicated.
    LeaderOnly,
}

/// The writers come first, so that they end before the feeder, which may be waiting for them.
#[derive(Debug)]
pub(crate) struct Traffic {
    orders: Stream,
    balances: Stream,
    order_reader: Stream,
    invoice_reader: Stream,
    sent: Arc<AtomicUsize>,
    feeder: Option<Repeater>,
    _copier: Repeater,
}

impl Traffic {
    pub(crate) fn start(system: &System, acknowledgement: Acknowledgement) -> Result<Traffic> {
        let folder = system.folder.path();
        std::fs::write(folder.join("ca.crt"), system.secret(&format!("{CLUSTER}-cluster-ca-cert"), "ca.crt")?)?;
        let writer = |topic: &str| {
            let mut command = client(system, CLUSTER, "write", &[topic])?;
            if acknowledgement == Acknowledgement::LeaderOnly {
                command.env("CLIENT_ACKS", "1");
            }
            Stream::start(format!("the writer of {topic}"), command, folder)
        };
        let (mut orders, mut balances, sent) = (writer("orders")?, writer("balances")?, Arc::<AtomicUsize>::default());
        let (mut to_orders, mut to_balances, counter) = (orders.take_input(), balances.take_input(), Arc::clone(&sent));
        let feeder = Repeater::start(INTERVAL, move || {
            let first = counter.fetch_add(BATCH, Ordering::Relaxed);
            let lines = |keys: usize, tombstone: Option<usize>| -> Vec<u8> {
                let line = |number: usize| {
                    let value = (Some(number - first) != tombstone).then(|| number.to_string());
                    json!({"partition": number % PARTITIONS, "key": (number % keys).to_string(), "value": value})
                };
                (first..first + BATCH).flat_map(|number| format!("{}\n", line(number)).into_bytes()).collect()
            };
            // A writer that has ended is reported by the next wait.
            let _ = to_orders.write_all(&lines(usize::MAX, None));
            let _ = to_balances.write_all(&lines(KEYS, Some(1)));
            Ok(())
        });
        let mut copy = client(system, CLUSTER, "copy", &["orders", "invoices", "copiers", "copier", "5000"])?;
        copy.env("CLIENT_SESSION_MS", "6000");
        Ok(Traffic {
            orders,
            balances,
            order_reader: reader(system, CLUSTER, "orders")?,
            invoice_reader: reader(system, CLUSTER, "invoices")?,
            sent,
            feeder: Some(feeder),
            _copier: Repeater::restarting("the copier", copy, folder.join("copier.log"))?,
        })
    }

    /// Waits until all that was sent before this call has been acknowledged, read and copied.
    pub(crate) fn await_progress(&mut self) -> Result<()> {
        let count = self.sent.load(Ordering::Relaxed);
        let streams = [&mut self.orders, &mut self.balances, &mut self.order_reader, &mut self.invoice_reader];
        streams.into_iter().try_for_each(|stream| stream.await_count(count))
    }

    /// Stops writing. Checks what the readers saw, and what new ones find in the cluster, in the mirror's target and in a
    /// restored backup. Returns the number of acknowledged records.
    pub(crate) fn finish(&mut self, system: &System) -> Result<usize> {
        self.feeder = None;
        self.await_progress()?;
        let (orders, balances, invoices) = (self.orders.log(), self.balances.log(), self.invoice_reader.log());
        check::same(&orders, &self.order_reader.log()).context("orders, as read during the faults")?;
        check::copied(&orders, &invoices).context("invoices, as read during the faults")?;

        let count = self.sent.load(Ordering::Relaxed);
        let read = |cluster: &str, topic: &str| -> Result<Log> {
            let mut reader = reader(system, cluster, topic)?;
            reader.await_count(count).map(|()| reader.log())
        };
        let check_cluster = |cluster: &str| {
            check::same(&orders, &read(cluster, "orders")?).with_context(|| format!("orders of {cluster}"))?;
            check::same(&invoices, &read(cluster, "invoices")?).with_context(|| format!("invoices of {cluster}"))?;
            check::compacted(&balances, &read(cluster, "balances")?).with_context(|| format!("balances of {cluster}"))
        };
        system.await_offloaded("orders")?;
        system.await_offloaded("invoices")?;
        await_none(|| Ok((read(CLUSTER, "balances")? == balances).then(|| "balances is not compacted".to_owned())))?;
        check_cluster(CLUSTER)?;
        check_cluster("standby")?;
        system.restore()?;
        check_cluster("restored")?;
        Ok(2 * count)
    }
}

fn reader(system: &System, cluster: &str, topic: &str) -> Result<Stream> {
    let command = client(system, cluster, "tail", &[topic])?;
    Stream::start(format!("a reader of {topic} in {cluster}"), command, system.folder.path())
}

fn client(system: &System, cluster: &str, verb: &str, arguments: &[&str]) -> Result<Command> {
    let mut command = Client::Franz.command()?;
    command.arg(verb).arg(system.bootstrap(cluster, if cluster == CLUSTER { 9093 } else { 9092 })).args(arguments);
    if cluster == CLUSTER {
        command.env("CLIENT_AUTHORITY", system.folder.path().join("ca.crt"));
        command.env("CLIENT_LOGIN", format!("SCRAM-SHA-512 shop {}", system.secret("shop", "password")?));
    }
    Ok(kubernetes().within(&command))
}
