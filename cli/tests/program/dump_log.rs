//! The files of a broker that has stopped are decoded, and damage in each kind of file is found.

use ottla_test_cluster::TIMEOUT;

use crate::shell::Shell;

#[test]
fn a_directory_is_decoded_and_damage_is_found() {
    let (shell, mut broker) = Shell::with_broker(&["log.index.interval.bytes=1"]);
    shell.run("seq 3 | ottla produce a --transactional-id t --transaction-size 1 -z lz4 -H h=1");
    shell.fails(
        "(echo 1:1; ottla consume a -n 4 -i read_uncommitted > /dev/null; echo bad) | ottla produce a -K : --transactional-id t",
        "aborted the rest",
    );
    shell.run("echo last | ottla produce a && ottla consume a --group g -n 4 --isolation-level read_committed");
    broker.process.terminate(TIMEOUT).unwrap();

    assert_eq!(shell.cells("ottla dump-log data/a-0", "firstOffset lastOffset batches records state"), "0 8 9 9 ok");
    let dump = shell.run("ottla dump-log --files data --batches --print-data-log");
    for words in [
        "codec: lz4",
        "headers: key=h,value=1 key: - value: 3",
        "control: Abort",
        "OffsetCommit(",
        "TransactionLog(",
        "Topic",
    ] {
        assert!(dump.contains(words), "{words}: {dump}");
    }

    let segment = "copy-0/00000000000000000000";
    let overwrite = |suffix: &str, position: usize| {
        format!("printf '\\177' | dd of={segment}.{suffix} bs=1 seek={position} conv=notrunc")
    };
    for (damage, words) in [
        (overwrite("log", 70), "position 0: batch at offset 0 is corrupt"),
        (overwrite("log", 7), "are out of order"),
        (overwrite("log", 8), "batch is cut off"),
        (format!("truncate -s -1 {segment}.log"), "batch is cut off"),
        (overwrite("index", 7), ".index file is wrong"),
        (overwrite("timeindex", 1), ".timeindex file is wrong"),
        (overwrite("txnindex", 25), ".txnindex file is wrong"),
        ("echo x >> copy-0/00000000000000000009.snapshot".to_owned(), "00000000000000000009.snapshot: "),
    ] {
        shell.run(&format!("rm -rf copy-0 && cp -r data/a-0 copy-0 && {damage}"));
        shell.fails("ottla dump-log copy-0", words);
    }
    shell.run(&format!(
        "rm -rf copy-0 && cp -r data/a-0 copy-0 && truncate -s +999 {segment}.{{log,index}} && ottla dump-log copy-0"
    ));
    shell.fails("ottla dump-log data/meta.properties", "has no segments");
}
