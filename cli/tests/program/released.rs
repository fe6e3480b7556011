//! The data directories that released brokers left behind when they were killed open whole, and can be continued.
//! `../released/record.sh` says what is in them. Format 1 is from commit b1fa8c57, and format 2 from 0e1e38a3.

use ottla_harness::OttlaBroker;

use crate::shell::Shell;

/// The samples get older, and their offsets must not expire.
const KEEP_OFFSETS: &str = "offsets.retention.minutes=100000000";

fn start(shell: &mut Shell) -> OttlaBroker {
    let broker = OttlaBroker::start_configured(shell.folder.path(), &[KEEP_OFFSETS.to_owned()]).unwrap();
    shell.bootstrap.clone_from(&broker.bootstrap);
    broker
}

/// Checks what all formats have, before and after a further kill, and returns the running broker.
fn open(format: u8) -> (Shell, OttlaBroker) {
    let mut shell = Shell::new("");
    shell.run(&format!(
        "tar --extract --no-same-owner --file '{}/tests/released/format-{format}.tar.gz'",
        env!("CARGO_MANIFEST_DIR")
    ));
    let mut broker = start(&mut shell);
    shell.run("seq -f %01000.0f 2501 2600 | ottla produce plain");
    for _ in 0..2 {
        shell.run("cmp <(seq -f %01000.0f 2600) <(ottla consume plain -n 2600)");
        shell.run("cmp <(for _ in 1 2 3 4; do seq 100; done) <(ottla consume packed -n 400)");
        assert_eq!(shell.cells("ottla groups describe readers", "currentOffset logEndOffset"), "1200 2600");
        shell.run("ottla topics describe plain 2>&1 | grep segment.bytes=1048576");
        drop(broker);
        broker = start(&mut shell);
    }
    (shell, broker)
}

#[test]
fn format_1_opens() {
    open(1);
}

#[test]
fn format_2_opens_with_its_transactions_and_groups() {
    let (shell, _broker) = open(2);
    shell.run("echo 5 | ottla produce transactions --transactional-id writer");
    assert_eq!(shell.run("ottla consume transactions --isolation-level read_committed -n 5"), "1\n2\n3\n4\n5\n");
    assert_eq!(shell.run("ottla consume packed --group members --group-protocol consumer -n 1"), "51\n");
}
