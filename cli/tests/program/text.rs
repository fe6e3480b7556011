//! Files and times are read as people save and type them, and `produce` loses nothing in silence.

use crate::shell::Shell;

/// Converts a pipe to UTF-16 with a byte order mark.
const UTF_16: &str = "iconv -f UTF-8 -t UTF-16";

#[test]
fn text_with_a_mark_becomes_utf_8_and_other_bytes_stay() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let sent = |topic: &str, input: &str, options: &str| {
        shell.run(&format!("{input} | ottla produce {topic} {options}"));
        shell.run(&format!("ottla consume {topic} -e -K = | od -An -v -tx1 | tr -d ' \\n'"))
    };
    assert_eq!(sent("a", r"printf '\xef\xbb\xbfk;1\r\n \r\nk;2\r\n\r\n'", "-K ';'"), "6b3d310a6b3d320a");
    assert_eq!(sent("b", &format!(r"printf '\xc3\xa9\r\n2\r\n' | {UTF_16}"), "-k k"), "6b3dc3a90a6b3d320a");
    assert_eq!(sent("c", r"printf '1\0\xe9\n\n\xff\xfe'", ""), "3d3100e90a3d0a3dfffe0a");
    assert_eq!(sent("d", r"printf '\xff\xfe1\r\n'", "--raw"), "3dfffe310d0a");
    assert_eq!(sent("e", r#"printf '\xef\xbb\xbf{"key":7,"value":[ 1 ]}\r\n\n'"#, "--json"), "373d5b315d0a");
}

#[test]
fn exactly_the_lines_before_a_bad_one_are_sent() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("(seq 3000 | sed s/^/k:/; echo bad; echo k:later) > keyed");
    shell.fails("ottla produce a -K : < keyed", "stopped after 3000 records: line 3001 has no `:`");
    assert_eq!(shell.run("ottla consume a -e | wc -l"), "3000\n");

    shell.run("(echo first; head -c 2000000 /dev/zero; echo; echo later) > large");
    shell.fails("ottla produce new < large", "stopped after 1 record: line 2");
    shell.fails("ottla produce new < large", "1 record: line 2 has 2000000 bytes, and max.message.bytes of topic new");
    assert_eq!(shell.run("ottla consume new -e"), "first\nfirst\n");
    shell.run("ottla produce new -z zstd < large");
    shell.fails("ottla produce a < /dev/zero", "line 1 is longer than the limit of");
}

#[test]
fn a_record_that_the_memory_limit_rules_out_fails_with_the_setting() {
    let (shell, _broker) = Shell::with_broker(&["ottla.memory.limit.bytes=67108864", "message.max.bytes=20000000"]);
    let produce = "head -c 9000000 /dev/zero | ottla produce a --whole";
    shell.fails(produce, "see socket.request.max.bytes, which defaults to an eighth of the memory limit");
    shell.fails(produce, "max.message.bytes cannot raise that limit");
}

#[test]
fn timestamps_survive_a_copy_and_the_brokers_own_changes_are_reported() {
    let (shell, _broker) = Shell::with_broker(&["log.retention.ms=-1"]);
    let produce = "echo x | ottla produce a --timestamp '2021-06-01T12:00:00.250[Asia/Tokyo]' 2>&1";
    assert_eq!(shell.run(produce), "created topic a\nsent 1 record to a\n");
    assert_eq!(shell.run(produce), "sent 1 record to a\n");
    shell.run("ottla consume a -n 1 -o json | tee copy | ottla produce b --json");
    assert_eq!(shell.run("ottla consume b -e --print timestamp"), "2021-06-01T03:00:00.250Z\tx\n");
    assert_eq!(shell.run("ottla consume b -e --since '2021-06-01 03:00:00 UTC'"), "x\n");
    assert_eq!(shell.run("ottla consume b -e --since yesterday"), "");

    shell.run("ottla topics create c --config message.timestamp.type=LogAppendTime --config segment.ms=2d");
    shell.await_cells("ottla topics offsets c", "partition", "0");
    assert!(shell.run("ottla configs describe --topic c").contains("172800000"));
    assert!(shell.run("ottla produce c --json < copy 2>&1").starts_with("topic c replaces the timestamps"));
}

#[test]
fn files_from_windows_are_read() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("seq 5 | ottla produce a");
    let client = r#"printf '# caf\xe9\r\nbootstrap.servers=%s \r\nlinger.ms=5\r\n' $OTTLA_BOOTSTRAP_SERVER"#;
    shell.run(&format!("{client} > latin; iconv -f LATIN1 -t UTF-16 latin > wide"));
    for file in ["latin", "wide"] {
        let list = format!("env -u OTTLA_BOOTSTRAP_SERVER ottla topics --command-config {file}");
        assert!(shell.run(&list).lines().any(|line| line.split(' ').next() == Some("a")), "{file}");
    }
    shell.run(&format!(r#"printf 'Topic\tPartition\tOffset\r\n"a"\t0\t3\r\n' | {UTF_16} > offsets"#));
    assert_eq!(shell.cells("ottla groups reset-offsets g --from-file offsets", "topic newOffset"), "a 3");
    let exported = shell.run(r"printf 'g,a,0,2\nh,a,0,4\n' | ottla groups reset-offsets g --from-file - 2>&1");
    assert!(exported.starts_with("note: skipped 1 row of other groups; line 2 is for the group \"h\""), "{exported}");
    shell.run(r"printf 'a,0,3\n# caf\xe9\n' > latin.csv; printf 'a,0,3\n' | iconv -t UTF-16LE > unmarked.csv");
    shell.fails("ottla groups reset-offsets g --from-file latin.csv", "latin.csv: line 2 is not valid UTF-8");
    shell.fails("ottla groups reset-offsets g --from-file unmarked.csv", "unmarked.csv: line 1 has a zero byte");
    shell.run(&format!(r#"echo '{{"topics": [{{"topic": "a"}}]}}' | {UTF_16} > topics"#));
    assert!(shell.run("ottla reassign generate --topics-to-move-json-file topics --broker-list 1").contains(r#""a""#));
}
