//! The times of a cut-over and of a plan. They depend on the machine, so each is printed beside its aim.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_test_clients::{Client, Record, client};

use crate::clusters::Side::{New, Old};
use crate::clusters::{Clusters, ROUND, retry};

/// The time in which a waiting producer starts, and reaches its longest backoff.
const HEAD_START: Duration = Duration::from_secs(15);

/// Measures from the exit of the last old producer until a waiting one has written all its records and has exited.
pub(crate) fn pause(both: &Clusters) -> Result<()> {
    let records = Vec::from_iter((0..ROUND).map(|key| Record { key: Some(key.to_string()), ..Record::default() }));
    let write = |side| {
        let command = both.login(side, "app", Client::Java.command()?);
        client::produce(command, both.address(side), "wide", "none", &records).map(|()| Instant::now())
    };
    retry(|| both.ottla(Old, "topics create wide --partitions 1000 --if-not-exists"))?;
    write(Old)?;
    both.begin("--fence")?;
    both.await_status("/topics/wide/lag", |lag| lag.as_i64() == Some(0))?;
    std::thread::scope(|scope| {
        let early = scope.spawn(|| write(New));
        std::thread::sleep(HEAD_START);
        let stopped = write(Old)?;
        ensure!(!early.is_finished(), "the producer did not wait: {:?}", early.join());
        both.ottla(New, "migrate release --topic wide")?;
        let released = stopped.elapsed();
        let pause = early.join().unwrap()? - stopped;
        println!(
            "migration: one topic of 1000 partitions was released after {released:.1?}, \
             and Java's producer with a backoff of up to 1 s was done after {pause:.1?} (aim: 2 s)"
        );
        anyhow::Ok(())
    })?;
    ensure!(both.read_all(New, "wide", 3)?.len() == 3 * ROUND, "records were repeated");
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
