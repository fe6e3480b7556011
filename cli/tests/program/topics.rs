//! Creating several topics, and finding the unused ones.

use crate::shell::Shell;

#[test]
fn a_refused_topic_does_not_stop_the_others() {
    let (shell, _broker) = Shell::with_broker(&[]);
    assert_eq!(shell.run("ottla topic create a b a -p 2"), "created topic a\ncreated topic b\n");
    shell.fails("ottla topics create a b c -p 1", "cannot create topic a");
    assert_eq!(shell.cells("ottla topics", "topic partitions"), "a 2; b 2; c 1");
}

#[test]
fn unused_topics_are_listed_with_their_doubts() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("ottla topics create busy gone never old read -p 1 -c retention.ms=-1");
    shell.run("ottla topics create state -c cleanup.policy=compact");
    shell.run("echo x | ottla produce busy && echo x | ottla produce gone && ottla topics delete-records gone --all");
    for topic in ["old", "read"] {
        shell.run(&format!("echo x | ottla produce {topic} --timestamp 2020-01-01"));
    }
    shell.run("ottla consume read --group g --end");
    let unused = "ottla topics unused --for 30d";
    shell.await_cells(
        unused,
        "topic doubts",
        r#"gone ["emptied"]; never []; old []; read ["offsets"]; state ["compacted"]"#,
    );
    assert!(shell.cells(unused, "topic newestRecord groups").contains(r#"read 2020-01-01T00:00:00.000Z ["g"]"#));

    // The consumer ends with the next record, or after its timeout if the test has failed.
    let mut member =
        shell.command("ottla consume read --group g -n 1 --timeout-ms 300000 >/dev/null 2>&1").spawn().unwrap();
    shell.await_cells(unused, "topic", "gone; never; old; state");
    shell.run("echo y | ottla produce read");
    assert!(member.wait().unwrap().success());
}
