//! Command lines of other tools mean the same as ours, or get a tip.

use clap::FromArgMatches;

/// Returns the parsed command as text, or the usage error.
fn parse(line: &str) -> Result<String, String> {
    let words = format!("ottla {line}").split(' ').map(Into::into).collect();
    let matches = super::parse(&mut crate::program(), words).map_err(|error| error.to_string())?;
    Ok(format!("{:?}", crate::Arguments::from_arg_matches(&matches).unwrap()))
}

#[test]
fn the_lines_of_other_tools_mean_the_same_as_ours() {
    for (theirs, ours) in [
        ("-C -b k -t a -o -5 -e -q", "consume --topic a -b k:9092 --offset=-5 --end --quiet"),
        ("-b k:1 -t a -C -obeginning -c 1", "consume --topic a -b k:1 --offset earliest --count 1"),
        ("-b k:1 -G g a -e", "consume a -b k:1 --group g --end"),
        ("-P -b k:1 -t a -K:", "produce --topic a -b k:1 --key-separator :"),
        ("-L -b k:1 -t a", "topics describe --topic a -b k:1"),
        ("-F f -P -t a -Xtopic.partitioner=murmur2_random", "produce -t a --command-config f --partitioner java"),
        (
            "consume a -X isolation.level=read_uncommitted -X client.id=c",
            "consume a -i read_uncommitted -X client.id=c",
        ),
        ("-L -b [::1]", "topics describe -b [::1]:9092"),
        ("consume a -o json -o end", "consume a --output json --offset latest"),
        ("topic consume a -o :end --num 2", "consume a --offset :end -n 2"),
        ("topic consume a b -o 2:5 --partitions 0,1", "consume a b --offset 2:5 -p 0 -p 1"),
        ("topic consume a --use-schema-registry=value", "consume a --decode=value"),
        ("topic produce a --schema-id 7 -H h:1", "produce a --value-schema 7 --header h=1"),
        ("consume a --to-timestamp 2026-01-01 --exit", "consume a --until 2026-01-01 --end"),
        ("consume a -i ReadCommitted", "consume a --isolation-level read_committed"),
        ("produce a --input-format json --file f", "produce a --json --file f"),
        ("produce a --input-format=csv -S :", "produce a -K :"),
        ("-P -t a -D ; -l f", "produce -t a --delimiter ; --file f"),
        ("--brokers k:1 topic ls", "topics list -b k:1"),
        ("--state s -X user=u topic -X pass=p ls", "topics list -X user=u -X pass=p"),
        ("topic create a -p 3 -r 1 -c x=y", "topics create a --partitions 3 --replication-factor 1 --config x=y"),
        ("topic alter-config a --set x=y --delete z", "topics alter a --config x=y --delete-config z"),
        ("group offset-delete g -t a:0", "groups delete-offsets g --topic a:0"),
        ("registry schema create s --schema s.avsc", "schemas create s --schema s.avsc"),
        ("registry subject list", "schemas list"),
        ("registry compatibility-level set s --level FULL", "schemas compatibility s --set FULL"),
        ("cluster health", "status"),
        ("--context c create topic a b", "topics create a b --context c"),
        ("topic list --profile c", "topics list --context c"),
        ("profile create c --set brokers=k:1", "contexts create c -X bootstrap.servers=k:1"),
        ("config use-context c", "contexts use c"),
        ("security user create u -p x --mechanism scram-sha-256", "users create u --password x -m SCRAM-SHA-256"),
        ("acl user update u --new-password x", "users update u --password x"),
        (
            "security acl create --allow-principal User:u --operation read,describe_configs --topic a",
            "acls add --allow-principal User:u --operation Read --operation DescribeConfigs --topic a",
        ),
        ("topics --bootstrap-server PLAINTEXT://k:1,INTERNAL://l:2 --list", "topics list -b k:1,l:2"),
        ("--bootstrap-server=k:1 topics --alter --topic a --config x=y", "topics alter -t a -c x=y -b k:1"),
        ("console-consumer --topic a --consumer.config f", "consume -t a --command-config f"),
        ("consume a --consumer-property client.id=c", "consume a -X client.id=c"),
        ("consumer-groups --list --state", "groups list"),
        ("replica-verification --topic a", "compare-replicas -t a"),
        ("get-offsets --topic a", "topics offsets --topic a"),
    ] {
        let mark =
            if theirs.split(' ').any(|word| ["-C", "-P", "-L", "-G"].contains(&word)) { " --as-kcat" } else { "" };
        assert_eq!(parse(theirs), Ok(parse(&format!("{ours}{mark}")).unwrap()), "{theirs}");
    }
    assert_eq!(parse("version"), parse("--version"));
}

#[test]
fn a_habit_without_an_equivalent_gets_its_tip() {
    for (line, tip) in [
        ("cluster info", "tip: `ottla status`"),
        ("-b k -t a", "tip: name a command first"),
        ("-Q -b k -t a:0:1", "tip: `ottla topics offsets"),
        ("consume a --property print.key=true", "tip: choose the fields with --print"),
        ("-P -t a picture.png", "with --whole"),
        ("consume a -g g -o end", "tip: a group continues at its offsets"),
        ("consume a -b -e", "tip: -b names the brokers"),
        ("consume --all-topics", "tip: use --include"),
        ("groups reset-offsets g --to-earliest", "tip: --all-topics"),
        ("consume a -o stored", "--group NAME"),
        ("consume a -o 2:x", "a range such as 2:5"),
        ("consume a -o yaml", "possible values: text, json"),
        ("consume a -f json", "--output json"),
        ("consume a -X group.id=g", "use --group"),
        ("consume a -X auto.offset.reset=latest", "or --new"),
        ("topic add-partitions a -n 2", "with the new total"),
        ("topics --zookeeper z:2181 --list", "tip: name a broker"),
        ("topics offsets a --time -1", "tip: leave --time out"),
        ("topics list --user u", "tip: log in with -X"),
        ("group seek g --to start", "reset-offsets"),
        ("configs --alter --user u --add-config x=1", "`ottla quotas --help`"),
        ("acls --add --allow-principal User:u --cluster --operation Alter", "tip: --whole-cluster"),
        ("topics create a --partition 3", "similar argument exists: '--partitions'"),
    ] {
        let error = parse(line).unwrap_err();
        assert!(error.contains(tip) && !error.contains("as a value"), "{line}: {error}");
    }
}

#[test]
fn an_error_in_a_property_does_not_show_its_value() {
    for property in ["ssl.key.text=hunter2", "sasl.password:hunter2"] {
        let error = parse(&format!("topics list -X {property}")).unwrap_err();
        assert!(error.contains("-X: ") && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn no_short_line_makes_the_rewriting_panic() {
    let words = ["--state", "--", "-X", "-b", "-o", "-C", "topic", "consume"];
    let pairs = words.iter().flat_map(|first| words.map(|second| format!("ottla {first} {second}")));
    let alone = words.iter().map(|word| format!("ottla {word}"));
    let mut program = crate::program();
    for line in alone.chain(pairs).flat_map(|line| [format!("{line} -X"), line]) {
        let parsed = super::parse(&mut program, line.split(' ').map(Into::into).collect());
        assert!(parsed.err().is_none_or(|error| error.exit_code() == 2), "{line}");
    }
}
