//! The producer of `ottla produce` and `ottla perf produce`: either plain, or committing a transaction every N records.

use std::num::NonZeroUsize;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use ottla_client::{
    Codec, Compression, NewRecord, Partitioning, Producer, ProducerSettings, Settings, TransactionSettings,
    TransactionalProducer,
};

use crate::values;

/// How records are sent.
#[derive(Clone, Debug, Args)]
pub(crate) struct Options {
    /// How batches are compressed.
    #[arg(long, short = 'z', value_name = "CODEC", value_parser = values::compression())]
    #[arg(aliases = ["compression-codec", "compression"])]
    compression_type: Option<Compression>,
    /// Send in transactions with this id. Readers of committed records then get all of a transaction or none of it.
    #[arg(long, value_name = "ID")]
    pub(crate) transactional_id: Option<String>,
    /// Commit after this many records [default: once, at the end].
    #[arg(long, value_name = "COUNT", requires = "transactional_id")]
    transaction_size: Option<NonZeroUsize>,
    /// How long a transaction may be open before the brokers abort it.
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = values::duration, requires = "transactional_id")]
    transaction_timeout: Duration,
}

/// Sends records to one topic.
#[derive(Debug)]
pub(crate) struct Sender {
    pub(crate) topic: String,
    /// True if batches are compressed.
    pub(crate) compresses: bool,
    producer: Kind,
    /// The number of records that are acknowledged and, in transactions, committed.
    pub(crate) done: usize,
}

#[derive(Debug)]
enum Kind {
    Plain(Box<Producer>),
    Transactional {
        producer: Box<TransactionalProducer>,
        /// The number of records in the open transaction, and the number at which it is committed.
        open: usize,
        size: usize,
    },
}

impl Sender {
    /// Connects to the brokers.
    pub(crate) async fn connect(
        (addresses, connection): (Vec<String>, Settings),
        topic: &str,
        options: &Options,
    ) -> Result<Sender> {
        let compression = options.compression_type.unwrap_or_default();
        let acks = crate::scripts::producer::acks();
        let producer = ProducerSettings { connection, acks, compression, ..ProducerSettings::default() };
        let producer = match &options.transactional_id {
            None => Kind::Plain(Box::new(Producer::connect(&addresses, producer).await?)),
            Some(id) => {
                let settings =
                    TransactionSettings { producer, timeout: options.transaction_timeout, ..Default::default() };
                let producer = Box::new(TransactionalProducer::connect(&addresses, settings, id).await?);
                Kind::Transactional {
                    producer,
                    open: 0,
                    size: options.transaction_size.map_or(usize::MAX, usize::from),
                }
            }
        };
        Ok(Sender { topic: topic.to_owned(), compresses: compression.codec != Codec::None, producer, done: 0 })
    }

    /// Chooses how keys lead to partitions.
    pub(crate) fn set_partitioning(&mut self, partitioning: Partitioning) {
        match &mut self.producer {
            Kind::Plain(producer) => producer.set_partitioning(partitioning),
            Kind::Transactional { producer, .. } => producer.set_partitioning(partitioning),
        }
    }

    /// Sends records, and commits each transaction that they fill.
    pub(crate) async fn send(&mut self, mut records: &[NewRecord]) -> Result<()> {
        match &mut self.producer {
            Kind::Plain(producer) => self.done += producer.send(&self.topic, records).await?.len(),
            Kind::Transactional { producer, open, size } => {
                while !records.is_empty() {
                    let (now, later) = records.split_at(records.len().min(*size - *open));
                    *open += producer.send(&self.topic, now).await?.len();
                    if open == size {
                        producer.commit().await?;
                        self.done += std::mem::take(open);
                    }
                    records = later;
                }
            }
        }
        Ok(())
    }

    /// Returns the number of records that are acknowledged, including those of the open transaction.
    pub(crate) fn acknowledged(&self) -> usize {
        match &self.producer {
            Kind::Plain(_) => self.done,
            Kind::Transactional { open, .. } => self.done + open,
        }
    }

    /// Commits the open transaction, if there is one.
    pub(crate) async fn finish(&mut self) -> Result<()> {
        if let Kind::Transactional { producer, open, .. } = &mut self.producer {
            producer.commit().await?;
            self.done += std::mem::take(open);
        }
        Ok(())
    }

    /// Aborts the open transaction after a failure, so that consumers need not wait for its timeout. Returns a message
    /// about the outcome.
    pub(crate) async fn give_up(&mut self) -> String {
        /// The abort is best effort, and must not keep the user waiting for unreachable brokers.
        const ABORT_MAX: Duration = Duration::from_secs(5);
        let done = crate::output::count(self.done, "record");
        let Kind::Transactional { producer, .. } = &mut self.producer else { return format!("stopped after {done}") };
        match tokio::time::timeout(ABORT_MAX, producer.abort()).await {
            Ok(Ok(())) => format!("committed {done} and aborted the rest"),
            _ => {
                format!("committed {done}; `ottla transactions describe ID` shows what became of the last transaction")
            }
        }
    }
}
