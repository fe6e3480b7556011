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
