//! Groups of both protocols: their lag, their members and the reset of their offsets.

use ottla_harness::process::Process;
use ottla_test_cluster::until;

use crate::shell::Shell;

#[test]
#[ignore = "needs script"]
fn a_terminal_is_asked_again_if_the_group_has_moved_since_the_preview() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("seq 100 | ottla produce a; ottla groups reset g --topic a --to-offset 20 --execute");
    let dialog = shell.run(
        "asked() { until [ $(grep -c 'Move the offsets?' seen) = $1 ]; do sleep 0.1; done; }; touch seen
         { asked 1; ottla groups reset g --topic a --to-offset 95 --execute >&2; echo y; asked 2; echo y; } |
         script --quiet --flush --return --command 'ottla groups reset g --topic a --to-offset 77' seen",
    );
    for words in ["skips up to 57 messages", "nothing was done", "up to 18 messages again", "the offsets were reset"] {
        assert!(dialog.contains(words), "{dialog}");
    }
    assert_eq!(shell.cells("ottla groups describe g", "currentOffset"), "77");
}

#[test]
fn offsets_are_previewed_and_reset_but_not_under_a_running_member() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("seq 0 9 | ottla produce a");
    for protocol in ["classic", "consumer"] {
        let consume = format!("ottla consume a --group {protocol} --group-protocol {protocol}");
        let reset = |how: &str| format!("ottla groups --reset-offsets --group {protocol} --topic a {how}");
        let lag = || shell.cells(&format!("ottla groups describe {protocol}"), "currentOffset logEndOffset lag");
        assert_eq!(shell.run(&format!("{consume} -n 4")), "0\n1\n2\n3\n");
        for (how, expected) in [
            ("--to-earliest", "0 -4 10"),
            ("--to-latest", "10 6 0"),
            ("--to-offset 7", "7 3 3"),
            ("--to-offset 70", "10 6 0"),
            ("--shift-by -30", "0 -4 10"),
            ("--by-duration PT1H", "0 -4 10"),
            ("--to-datetime 2999-01-01T00:00:00.000", "10 6 0"),
        ] {
            assert_eq!(shell.cells(&reset(how), "newOffset change newLag"), expected, "{how}");
        }
        assert_eq!(lag(), "4 10 6", "a preview changes nothing");
        let from_file = format!("echo a,0,5 | ottla groups reset-offsets {protocol} --from-file /dev/stdin --execute");
        assert_eq!(shell.cells(&from_file, "currentOffset newOffset"), "4 5");
        shell.run(&reset("--shift-by -3 --execute"));
        assert_eq!(shell.run(&format!("{consume} -n 1")), "2\n");

        let log = shell.folder.path().join(format!("{protocol}.log"));
        let mut member = Process::start("consume", &mut shell.command(&format!("exec {consume}")), &log).unwrap();
        let members = format!("ottla groups describe {protocol} --members");
        shell.await_cells(&members, "assignment", r#"["a-0"]"#);
        until("the last record", || Ok(member.output().contains("9\n").then_some(()))).unwrap();
        assert_eq!(
            shell.cells(&format!("ottla groups describe {protocol} --state"), "type members"),
            format!("{protocol} 1")
        );
        shell.fails(&reset("--to-earliest --execute"), "stop its consumers first");
        shell.fails(&format!("ottla groups delete {protocol}"), "hint: stop the group's consumers");
        assert!(member.terminate(ottla_test_cluster::TIMEOUT).unwrap().success());
        assert_eq!(lag(), "10 10 0");
    }
    assert_eq!(shell.cells("ottla groups --list --state empty", "group type"), "classic classic; consumer consumer");
    assert_eq!(shell.cells("ottla groups list --state stable", "group"), "");
    shell.run("ottla groups delete-offsets consumer --topic a:0");
    assert_eq!(shell.cells("ottla groups describe --all-groups", "group"), "classic");
    shell.run("ottla groups delete classic");
    shell.fails("ottla groups describe classic", "there is no consumer group classic");
    shell.fails("ottla groups reset new --topic a --shift-by 1", "no offset to shift in a-0");
}
