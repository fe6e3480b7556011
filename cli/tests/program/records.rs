//! Records are written, read and measured.

use serde_json::{Value, json};

use crate::shell::Shell;

#[test]
fn keys_headers_nulls_and_binary_values_survive_a_copy_through_json() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run(r"printf 'k1:v1\nk2:NULL\nNULL:\xff\n' | ottla produce --topic a -K : --null-marker NULL -H h=1 -z zstd");
    shell.run("ottla consume a --end -o json | ottla produce b --json");
    let copied = shell.run("ottla consume b --end -o json");
    let copied: Vec<Value> = copied.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let pairs: Value = copied.iter().map(|record| json!([record["key"], record["value"]])).collect();
    assert_eq!(pairs, json!([["k1", "v1"], ["k2", null], [null, {"base64": "/w=="}]]));
    let printed = shell.run("ottla consume b --from-beginning --max-messages 1 --print partition,offset,headers,key");
    assert_eq!(printed, "0\t0\th=1\tk1\tv1\n");

    assert_eq!(shell.run("ottla consume b --partition 0 --offset 1 -n 1 -K ="), "k2=\n");
    shell.fails("ottla consume b --group g --offset 1", "cannot be used with");
    shell.fails("ottla consume b --partition 0 --offset 9", "--offset must be from 0 to 3");
    assert_eq!(shell.run("ottla consume b --since 1h -n 1"), "v1\n");
    assert_eq!(shell.run("ottla consume b --since 2999-01-01 --end"), "");
    assert_eq!(shell.run("ottla consume b --new --timeout-ms 50"), "");
    shell.fails("echo '{}' | ottla produce b --json", "line 1 is not a record in JSON: `value` is missing");
    shell.run("ottla consume b --end | true");
}

#[test]
fn topics_ranges_and_filters_choose_the_records() {
    let (shell, _broker) = Shell::with_broker(&["num.partitions=3"]);
    shell.run("seq 0 3 | ottla produce a -p 0 --timestamp 5h && seq 4 5 | ottla produce a -p 0 --timestamp 3h");
    shell.run("ottla produce a -p 1 --value 6 -k k && seq 7 8 | ottla produce ab -p 2 -H h:x");
    for (options, expected) in [
        ("a ab -o :end", "0 1 2 3 4 5 6 7 8"),
        ("a ab -e -p 1,2", "6 7 8"),
        ("-t ^a -e -p 1,2", "6 7 8"),
        ("--include a -e -p 1,2", "6"),
        ("--regex b -e", "7 8"),
        ("--include '.b' -e -g pattern", "7 8"),
        ("a -o 2:5", "2 3 4"),
        ("a -o 5:99", "5"),
        ("a --until 4h", "0 1 2 3"),
        ("a -o @-4h:-2h", "4 5"),
        ("a -o 3: -o e@-4h", "3"),
        ("a ab -e --key k", "6"),
        ("a ab -e --header h=x --contains 8", "8"),
        ("a -g filter --where 'offset > 2' -n 1 --accept-loss filtered-records", "3"),
        ("a -g filter --where 'partition == 0' -e --accept-loss filtered-records", "4 5"),
    ] {
        assert_eq!(shell.run(&format!("ottla consume {options} | sort | xargs")).trim(), expected, "{options}");
    }
    shell.fails("ottla consume a -o 5:2", "must not end before it begins");
    shell.fails("ottla consume a -o 1 -o 2", "one start and one stop");
    shell.fails("ottla consume --include z", "no topic matches z");
    shell.fails("ottla consume a --where 'value =='", "--where: ");
}

#[test]
fn a_group_commits_neither_filtered_records_nor_against_its_settings() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("seq 3 | ottla produce a && echo enable.auto.commit=false > app.properties");
    let search = "ottla consume a --group app --end --contains 2";
    shell.fails(search, "`--accept-loss filtered-records`");
    for option in ["--no-commit", "--command-config app.properties"] {
        assert_eq!(shell.run(&format!("{search} {option}")), "2\n");
    }
    assert_eq!(shell.run("ottla consume a --group app --end"), "1\n2\n3\n");
}

#[test]
fn a_copy_refuses_records_that_its_topic_would_delete_at_once() {
    let (shell, _broker) = Shell::with_broker(&["log.retention.hours=48"]);
    shell.run("ottla topics create ledger kept -c retention.ms=4d && ottla topics create short");
    shell.run("ottla topics create state -c cleanup.policy=compact");
    shell.await_cells("ottla topics list", "topic", "kept; ledger; short; state");
    shell.run("echo 1 | ottla produce ledger -k k --timestamp 3d && ottla consume ledger --end -o json > export");
    shell.fails("ottla produce short --json < export", "topic short has retention.ms=172800000");
    shell.fails("ottla produce new --json < export", "the new topic new would get retention.ms=172800000");
    assert_eq!(shell.cells("ottla topics offsets short", "logEndOffset"), "0");
    for options in ["kept", "state", "new --timestamp now", "short --accept-loss expired-records"] {
        shell.run(&format!("ottla produce {options} --json < export"));
    }
}

#[test]
fn a_record_may_have_several_lines_or_be_a_whole_file() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run(r"printf 'a\nb\0c\n' | ottla produce a -D '\0' && ottla produce a -k k --null-value");
    assert_eq!(shell.run("ottla consume a -e -D ';' --null-marker NULL"), "a\nb;c;NULL;");
    shell.run(r"printf '\xff\xfe\r\n\0\n' > file && ottla produce b --whole --file file");
    shell.run("ottla consume b -n 1 -f %s | cmp - file");
    shell.fails("ottla produce b --file missing", "cannot read missing");
}

#[test]
fn the_output_options_of_kcat_and_kafkactl_work() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run(r"printf 'k:[1]\n:\n' | ottla -P -t a -K : -Z -H h=1");
    assert_eq!(shell.run("ottla -C -t a -eZ -K :"), "k:[1]\nNULL:NULL\n");
    assert_eq!(shell.run("ottla -C -t a -eZ -f %s,"), "[1],NULL,");
    for (option, payload) in [("", json!("[1]")), ("--decode", json!([1]))] {
        let record: Value = serde_json::from_str(&shell.run(&format!("ottla -C -t a -c 1 -J {option}"))).unwrap();
        assert_eq!(json!([record["key"], record["payload"], record["headers"]]), json!(["k", payload, ["h", "1"]]));
    }
    assert_eq!(shell.run("ottla consume a -n 1 --print-headers -k --separator '#'"), "h=1#k#[1]\n");
}

#[test]
fn perf_moves_exactly_the_records_that_it_reports() {
    let (shell, _broker) = Shell::with_broker(&["num.partitions=2"]);
    assert_eq!(shell.cells("ottla perf produce a -n 1001 --record-size 10 --batch-size 1000", "records"), "1001");
    shell
        .run("ottla perf produce a -n 99 --throughput 100000 --transactional-id p --transaction-size 10 --producers 2");
    assert_eq!(
        shell.cells("ottla perf consume a -n 1100 --isolation-level read_committed --timeout 1m", "records"),
        "1100"
    );
    assert_eq!(shell.cells("ottla perf consume a", "records"), "1100");
    assert_eq!(shell.cells("ottla perf latency a -n 5", "records"), "5");
    shell.fails("ottla perf consume a -n 5000 --timeout 100ms", "lower --num-records");
}

#[test]
fn a_range_stays_whole_when_finished_partitions_are_dropped() {
    let (shell, _broker) = Shell::with_broker(&["num.partitions=3"]);
    // Each partition has more than one fetch of records after the range, and they compress into one response.
    shell.run(r"for p in 0 1 2; do printf '%500000s\n' {1..24} | ottla produce a -p $p -z lz4 || exit; done");
    assert_eq!(shell.run(r"ottla consume a -o 1:3 -f '%p:%o\n' | sort | xargs"), "0:1 0:2 1:1 1:2 2:1 2:2\n");
}

#[test]
fn a_part_that_is_taken_for_a_topic_gets_a_note() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.fails("echo tea | ottla produce a && ottla consume a --end --decode value", "write --decode=value");
}
