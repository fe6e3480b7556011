//! Apache Kafka's classes read the logs that we compact, and its cleaner produces the same result.

use std::io::Write;
use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::files::read_whole;
use ottla_harness::java::{Jars, compiled};

use super::Table;
use super::laws::due;
use crate::script::now;

/// Copies the log's files to a real folder, as a clean stop leaves them.
fn export(table: &Table, to: &Path) {
    let Table { disk, log, .. } = table.reopen(&table.disk.after_kill(0)).unwrap();
    let folder = log.folder().to_owned();
    log.close(now(table.millis)).unwrap();
    std::fs::create_dir(to).unwrap();
    for entry in disk.list(&folder).unwrap() {
        let bytes = read_whole(&disk, &folder.join(&entry.name), 1 << 20).unwrap().unwrap();
        let mut file = std::fs::File::create(to.join(entry.name)).unwrap();
        file.write_all(&bytes).unwrap();
        // Kafka uses the file's modification time for an empty segment, and the records here are from 1970.
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
    }
}

#[test]
#[ignore = "needs java"]
fn kafka_reads_our_compacted_log_and_its_cleaner_leaves_the_same() {
    const LOGS: usize = 10;
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/log/compaction/CleanerOracle.java");
    let (mut java, folder) = (compiled(Jars::Kafka, &[source], "CleanerOracle").unwrap(), tempfile::tempdir().unwrap());
    for seed in 0..LOGS {
        let mut table = due(seed as u64);
        let first_dirty = table.log.compaction_backlog(None).unwrap().first_dirty;
        let [dirty, ours] =
            [format!("dirty{first_dirty}-{seed}"), format!("ours-{seed}")].map(|name| folder.path().join(name));
        export(&table, &dirty);
        table.pass().unwrap().unwrap();
        export(&table, &ours);
        let wall = now(table.millis).wall.0.to_string();
        java.arg(&wall).arg(dirty).arg(&wall).arg(ours);
    }
    let output = java.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    let logs: Vec<&str> = text.lines().filter(|line| line.starts_with("log ")).collect();
    assert_eq!(logs.len(), 2 * LOGS);
    for (seed, [kafkas, ours]) in logs.as_chunks().0.iter().enumerate() {
        let difference = kafkas.split("][").zip(ours.split("][")).find(|(kafkas, ours)| kafkas != ours);
        assert!(kafkas == ours, "seed {seed}: Kafka's and ours differ first at {difference:#?}");
    }
    assert!(text.contains("horizon OptionalLong[") && text.contains("AbortedTxn"), "the logs are too simple");
}
