//! Transactions, their topic, and producer state.

use crate::key::{Key, boolean, int, short};

pub(super) const BROKER: &[Key] = &[
    int("add.partitions.to.txn.retry.backoff.max.ms", "100")
        .at_least(0)
        .high()
        .by("transactions")
        .doc("How long a producer's request waits for the markers of its previous transaction."),
    int("add.partitions.to.txn.retry.backoff.ms", "20")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("How long the broker waits before it tries again to add a partition to a transaction."),
    int("producer.id.expiration.check.interval.ms", "600000")
        .at_least(1)
        .low()
        .internal()
        .by("producer state")
        .doc("The interval between checks for expired producer ids."),
    int("producer.id.expiration.ms", "86400000").at_least(1).low().cluster_wide().by("producer state").doc(
        "How long a partition keeps the state of an inactive producer. A longer time guards against late \
             duplicates, and costs memory.",
    ),
    int("transaction.abort.timed.out.transaction.cleanup.interval.ms", "10000")
        .at_least(1)
        .low()
        .by("transactions")
        .doc("How often the coordinator checks for timed-out transactions to abort."),
    int("transaction.max.timeout.ms", "900000")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("The maximum transaction timeout that a producer may request."),
    boolean("transaction.partition.verification.enable", true).low().cluster_wide().by("transactions").doc(
        "Whether a partition verifies with the coordinator that it is part of a transaction before it \
             appends.",
    ),
    int("transaction.remove.expired.transaction.cleanup.interval.ms", "3600000")
        .at_least(1)
        .low()
        .by("transactions")
        .doc("The interval between checks for expired transactional ids."),
    int("transaction.state.log.load.buffer.size", "5242880")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("How many bytes are read at a time when a coordinator loads its part of the transaction log."),
    int("transaction.state.log.min.isr", "2")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("min.insync.replicas of the transaction log."),
    int("transaction.state.log.num.partitions", "50")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("The number of partitions of the transaction log when it is created. Later changes have no effect."),
    short("transaction.state.log.replication.factor", "3")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("The replication factor of the transaction log. It is not created until there are that many brokers."),
    int("transaction.state.log.segment.bytes", "104857600")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("The segment size of the transaction log. Small segments load faster."),
    boolean("transaction.two.phase.commit.enable", false)
        .low()
        .not_yet("two-phase commit")
        .doc("Whether producers may take part in two-phase commits, whose transactions never time out."),
    int("transactional.id.expiration.ms", "604800000")
        .at_least(1)
        .high()
        .by("transactions")
        .doc("How long an inactive transactional id is kept."),
];
