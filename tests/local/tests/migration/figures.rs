//! The times of a cut-over and of a plan. They depend on the machine, so each is printed beside its aim.

use std::collections::BTreeSet;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use ottla_test_clients::{Client, Record, client};

use crate::clusters::Side::{self, New, Old};
use crate::clusters::{Clusters, ROUND, retry};

/// The time in which a waiting producer starts, and reaches its longest backoff.
const HEAD_START: Duration = Duration::from_secs(15);

/// Measures from the exit of the last old producer until the new cluster has appended the records of a waiting one.
pub(crate) fn pause(both: &Clusters) -> Result<()> {
    let write = |side: Side| {
        let record =
            |key: usize| Record { key: Some(key.to_string()), value: Some(format!("{side:?}")), ..Record::default() };
        let command = both.login(side, "app", Client::Java.command()?);
        client::produce(command, both.address(side), "wide", "none", &Vec::from_iter((0..ROUND).map(record)))
    };
    both.create_old("wide", "--partitions 1000 --config message.timestamp.type=LogAppendTime")?;
    write(Old)?;
    both.begin("--fence")?;
    both.await_status("/topics/wide/lag", |lag| lag.as_i64() == Some(0))?;
    let (stopped, released) = std::thread::scope(|scope| {
        let early = scope.spawn(|| write(New));
        std::thread::sleep(HEAD_START);
        write(Old)?;
        let stopped = SystemTime::now();
        ensure!(!early.is_finished(), "the producer did not wait: {:?}", early.join());
        both.ottla(New, "migrate release --topic wide")?;
        let released = stopped.elapsed()?;
        early.join().unwrap()?;
        anyhow::Ok((stopped, released))
    })?;
    let records = both.read_all(New, "wide", 3)?;
    ensure!(records.len() == 3 * ROUND, "records were repeated");
    let mut pauses = BTreeSet::new();
    for record in records.iter().filter(|record| record.value.as_deref() == Some("New")) {
        let appended = UNIX_EPOCH + Duration::from_millis(record.timestamp.try_into()?);
        pauses.insert(appended.duration_since(stopped)?);
    }
    println!(
        "migration: one topic of 1000 partitions was released after {released:.1?}, and the records of Java's producer, \
         which backs off for up to 1 s, were appended after {:.1?} to {:.1?} (aim: 7 s)",
        pauses.first().unwrap(),
        pauses.last().unwrap()
    );
    Ok(())
}

pub(crate) fn plan(both: &Clusters) -> Result<()> {
    for batch in 0..20 {
        let names = Vec::from_iter((0..50).map(|index| format!("topic-{batch}-{index}"))).join(" ");
        retry(|| both.ottla(Old, &format!("topics create {names} --partitions 10 -r 1 --if-not-exists")))?;
        retry(|| both.ottla(Old, &format!("produce topic-{batch}-49 --value ready")))?;
    }
    let began = Instant::now();
    both.ottla(New, "migrate plan --from old.properties --fence")?;
    println!("migration: the plan for 1000 topics of 10 partitions took {:.1?} (aim: 30 s)", began.elapsed());
    Ok(())
}
