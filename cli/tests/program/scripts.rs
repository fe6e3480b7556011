//! The `kafka-*` scripts of the image, alone and beside Apache's tools.

use std::time::Duration;

use ottla_client::{Admin, Offsets, Settings};
use ottla_harness::process::Process;
use ottla_harness::{OttlaBroker, pages, ports};
use ottla_test_clients::tool::Tools;
use ottla_test_cluster::until;
use ottla_vocabulary::Offset;

use crate::shell::Shell;

const PATIENCE: Duration = Duration::from_secs(60);
const AUTHORIZER: [&str; 2] =
    ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"];

/// Puts the scripts into the working directory.
fn install(shell: &Shell) {
    let scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/../images/kafka/scripts.sh");
    let names = "topics configs acls consumer-groups console-producer console-consumer get-offsets log-dirs cluster \
                 metadata-quorum broker-api-versions features reassign-partitions dump-log";
    shell.run(&format!("for name in {names}; do install {scripts} kafka-$name; done"));
}

fn start() -> (Shell, OttlaBroker) {
    let (shell, broker) = Shell::with_broker(&AUTHORIZER);
    install(&shell);
    (shell, broker)
}

/// Returns the words of each line, without ids, warnings, and the order of Java's hash maps.
fn comparable(output: &str, address: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for line in output.replace(address, "ADDRESS").lines().filter(|line| !line.contains("deprecated")) {
        let columns = line.split('\t').filter(|column| !column.starts_with("TopicId:"));
        let words = columns.flat_map(str::split_whitespace).map(|word| {
            let mut parts: Vec<&str> = word.split(',').collect();
            if word.contains('=') {
                parts.sort_unstable();
            }
            parts.join(",")
        });
        lines.push(words.collect::<Vec<_>>().join(" "));
    }
    lines.retain(|line| !line.is_empty());
    lines.sort();
    lines
}

/// Each side has its own broker, so the descriptions also compare the effects. The words after `<` are the input's lines.
#[test]
#[ignore = "needs java"]
fn the_scripts_do_and_print_the_same_as_apaches() {
    let (shell, _broker) = start();
    let (other, _other_broker) = Shell::with_broker(&AUTHORIZER);
    let mut tools = Tools::start().unwrap();
    for line in include_str!("scripts/lines.txt").lines() {
        let (call, input) = line.split_once(" < ").unwrap_or((line, ""));
        let input = input.replace(' ', "\n");
        let (name, options) = call.split_once(' ').unwrap();
        let arguments: Vec<&str> = options.split(' ').chain(["--bootstrap-server", other.bootstrap.as_str()]).collect();
        let script = format!("./kafka-{name} '{}' <<<'{input}'", options.replace(' ', "' '"));
        let is_query = options.starts_with("--list") || options.starts_with("--describe");
        let mut results = Vec::new();
        // A broker may answer a query before it has applied the last change.
        let waited = until(line, || {
            let ours = shell.command(&script).output()?;
            let theirs = tools.run(name, &arguments, Some(input.as_str()))?;
            results = vec![
                (ours.status.code(), comparable(&String::from_utf8_lossy(&ours.stdout), &shell.bootstrap)),
                (Some(theirs.status), comparable(&theirs.output, &other.bootstrap)),
            ];
            Ok((!is_query || results[0] == results[1]).then_some(()))
        });
        assert_eq!(results.first(), results.last(), "{line}");
        waited.unwrap();
    }
}

#[test]
fn steps_that_start_before_the_broker_wait_for_it() {
    let [port, controller, metrics] = ports::free::<3>().unwrap().map(|port| format!("127.0.0.1:{port}"));
    let shell = Shell::new(&port);
    install(&shell);
    shell.fails("ottla topics", "cannot connect");
    shell.fails("./kafka-broker-api-versions", "cannot connect");
    shell.fails("echo default.api.timeout.ms=1 >c; ./kafka-topics --list --command-config c", "cannot connect");
    for action in ["--list", "--delete-offsets --group g --topic a"] {
        let patient = "--command-config <(echo default.api.timeout.ms=3600000)";
        shell.fails(
            &format!("timeout 60 ./kafka-consumer-groups {action} {patient} --timeout 200"),
            "kafka-consumer-groups: cannot connect",
        );
    }
    let spawn = |name: &str, line: &str| {
        Process::start(name, &mut shell.command(&format!("exec {line}")), &shell.folder.path().join(name)).unwrap()
    };
    let mut steps = [
        ("create", "./kafka-topics --create --if-not-exists --topic orders", "Created topic orders."),
        ("json", "./kafka-topics --create --topic other --output json", r#""created":true"#),
        ("write", "./kafka-console-producer --topic lines <<<hello", "sent 1 record"),
        ("read", "./kafka-console-consumer --topic lines --from-beginning --max-messages 1", "hello"),
    ]
    .map(|(name, line, expected)| (spawn(name, line), expected));
    for (step, _) in &mut steps {
        step.wait_for_output("waiting for a broker", PATIENCE).unwrap();
    }
    let listeners = format!("--listen {port} --controller-listen {controller} --metrics {metrics}");
    let _broker = spawn("broker", &format!("ottla broker --dev --data-dir data {listeners}"));
    for (step, expected) in &mut steps {
        let status = until("the step to end", || step.ended()).unwrap();
        assert!(status.success() && step.output().contains(*expected), "{}", step.output());
    }
}

#[test]
fn only_the_script_starts_a_new_group_at_the_end() {
    let (shell, _broker) = start();
    shell.run("echo old | ottla produce orders");
    assert_eq!(shell.run("ottla consume orders --group plain -n 1"), "old\n");
    let read = "./kafka-console-consumer --topic orders --max-messages 1";
    let early = shell.run(&format!("{read} --group early --consumer-property auto.offset.reset=earliest 2>&1"));
    assert_eq!(early, "old\nProcessed a total of 1 messages\n");
    for group in [
        "",
        "--group late",
        "--consumer-property group.id=later",
        "--group both --consumer-property group.id=both",
        "--group pattern --include 'more.*'",
    ] {
        let line = format!("{read} {group} & while kill -0 $!; do echo new | ottla produce orders; done; wait $!");
        assert_eq!(shell.run(&line), "new\n", "{group}");
    }
}

#[test]
fn the_consumer_starts_by_duration_and_takes_no_limit() {
    let (shell, _broker) = start();
    shell.run("echo old | ottla produce orders --timestamp 2d; echo new | ottla produce orders");
    let read = "./kafka-console-consumer --topic orders --consumer-property auto.offset.reset=by_duration:P1D";
    for options in ["--max-messages 1", "--max-messages -1 --end", "--group g --max-messages 1"] {
        assert_eq!(shell.run(&format!("{read} {options}")), "new\n", "{options}");
    }
    shell.run("echo newer | ottla produce orders");
    assert_eq!(shell.run(&format!("{read} --group g --max-messages 1")), "newer\n");
}

#[test]
fn the_options_and_the_json_of_ottla_keep_working() {
    let (shell, _broker) = start();
    shell.run("./kafka-topics create orders -p 1 && ./kafka-topics --alter --topic orders --config retention.ms=1d");
    shell.await_cells("./kafka-configs --describe --topic orders", "key value", "retention.ms 86400000");
    shell.run("echo k:v | ./kafka-console-producer orders -K : --broker-list $OTTLA_BOOTSTRAP_SERVER");
    let read = "./kafka-console-consumer orders --from-beginning --end";
    assert_eq!(shell.run(&format!("{read} -K =")), "k=v\n");
    assert!(shell.run(&format!("{read} --output json")).contains(r#""key":"k""#));
    let piped = format!("--consumer.config <(echo bootstrap.servers={})", shell.bootstrap);
    assert_eq!(shell.run(&format!("unset OTTLA_BOOTSTRAP_SERVER; {read} {piped}")), "v\n");
    let id = shell.cells("./kafka-log-dirs --describe", "broker");
    assert_eq!(shell.cells(&format!("./kafka-log-dirs --describe --broker-list {id}"), "broker"), id);
}

#[test]
fn assigned_replicas_are_created_and_described_across_pages() {
    let (shell, _broker) = Shell::with_broker(&["max.request.partition.size.limit=2"]);
    install(&shell);
    let topics = "./kafka-topics --topic orders";
    shell.fails(&format!("{topics} --create --replica-assignment 1:x"), "such as 1:2,2:3");
    shell.fails(&format!("{topics} --create --replica-assignment 77"), "broker 77");
    shell.run(&format!("{topics} --create --replica-assignment 1,1"));
    shell.fails(&format!("{topics} --alter --partitions 3 --replica-assignment 1,1,77"), "broker 77");
    shell.run(&format!("{topics} --alter --partitions 3 --replica-assignment 1,1,1"));
    let described = shell.run(&format!("{topics} --describe"));
    assert_eq!(described.matches("Replicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n").count(), 3, "{described}");
}

#[test]
fn ranges_ids_and_types_select_partitions_topics_and_groups() {
    let (shell, _broker) = start();
    shell.run("./kafka-topics --create --topic a --partitions 3 && ./kafka-topics --create --topic b --partitions 1");
    for (list, expected) in [
        ("a:1,b", "a:1:0\nb:0:0\n"),
        ("a:1-2,", "a:1:0\n"),
        ("a:1-,a:2", "a:1:0\na:2:0\n"),
        (":-1", "a:0:0\nb:0:0\n"),
        ("b.*:", "b:0:0\n"),
    ] {
        let line = format!("./kafka-get-offsets --exclude-internal-topics --topic-partitions '{list}'");
        assert_eq!(shell.run(&line), expected, "{list}");
    }
    let described = shell.run("./kafka-topics --describe --topic b");
    let id = described.split_whitespace().nth(3).unwrap();
    assert_eq!(shell.run(&format!("./kafka-topics --describe --topic a --topic-id {id}")), described);
    shell.run("echo tea | ottla produce b && ottla consume b --group g --group-protocol classic -n 1");
    for (types, expected) in
        [("", "GROUP TYPE g Classic\n"), ("consumer,CLASSIC", "GROUP TYPE g Classic\n"), ("consumer", "GROUP TYPE\n")]
    {
        assert_eq!(shell.run(&format!("./kafka-consumer-groups --list --type {types} | xargs")), expected, "{types}");
    }
}

#[test]
fn a_script_uses_only_the_context_that_its_line_names() {
    let (shell, _broker) = start();
    let bare = "unset OTTLA_BOOTSTRAP_SERVER;";
    shell.run(&format!("{bare} ottla contexts create prod -b {} && ottla contexts use prod", shell.bootstrap));
    for line in ["topics --list", "topics --list --output json", "console-producer --topic orders <<<tea"] {
        shell.fails(&format!("{bare} ./kafka-{line}"), "give --bootstrap-server");
        shell.run(&format!("{bare} ./kafka-{line} --context prod"));
    }
}

#[test]
fn health_checks_and_the_guides_step_find_their_words() {
    let (shell, _broker) = start();
    let blocks = pages::blocks().unwrap();
    let step = blocks.iter().find(|one| one.place.contains("containers") && one.text.starts_with("kafka-topics"));
    let step = format!("set -e; PATH=$PWD:$PATH\n{}", step.unwrap().text.replace("kafka:19092", &shell.bootstrap));
    for (line, words) in [
        (step.as_str(), "Created topic orders.\nada\ttea\n"),
        ("./kafka-broker-api-versions", " rack: null isFenced: false) -> (\n\tProduce(0): 0 to "),
        ("./kafka-metadata-quorum describe --status", "\nMaxFollowerLag:         0\n"),
        ("./kafka-cluster cluster-id", "Cluster ID: "),
    ] {
        let output = shell.run(line);
        assert!(output.contains(words), "{line}: {output}");
    }
}

#[test]
fn a_line_that_would_do_more_or_less_than_it_says_is_refused() {
    let (shell, _broker) = start();
    shell.run("./kafka-topics --create --topic a-b");
    for (line, words) in [
        ("topics --delete --topic a.b", "does not exist"),
        ("topics --delete", "--topic"),
        ("consumer-groups --delete", "--group"),
        ("consumer-groups --list --type clasic", "must be classic"),
        ("consumer-groups --list --timeout 5s", "milliseconds"),
        ("topics --delete --topic a-b --topic-id vPeOCWypqUOSepEvx0cbog", "cannot be used with"),
        (
            "topics --describe --topic a-b --topic-id vPeOCWypqUOSepEvx0cbog",
            "TopicId 'vPeOCWypqUOSepEvx0cbog' does not",
        ),
        ("get-offsets --topic-partitions a-b:1--2", "a range such as"),
        ("get-offsets --topic-partitions a-b --partitions 0", "cannot be used with"),
        ("acls --remove --topic a-b", "--force"),
        ("acls --add --deny-principal User:a --cluster --operation Alter --idempotent", "--idempotent"),
        ("acls --add --deny-principal User:a,User:b --topic a-b", "repeat the option"),
        ("configs --alter --entity-type users --add-config producer_byte_rate=1", "--entity-name"),
        ("configs --alter --user a --add-config 'SCRAM-SHA-512=[iterations=1,password=p]'", "from 4096"),
        ("console-producer --topic a-b --property parse.key=true <<<bare", "line 1: No key separator"),
        ("console-consumer --topic a-b --formatter com.example.Own", "no JVM"),
        ("console-producer --topic a-b --producer.config <(echo acks=7) <<<tea", "acks must be"),
        (r"console-consumer --topic a-b --end --consumer.config <(echo 'a=\uZZZZ')", "parse /dev/fd/"),
    ] {
        shell.fails(&format!("./kafka-{line}"), words);
    }
}

#[test]
fn the_consumer_waits_for_every_topic_and_prints_only_new_records() {
    let (shell, _broker) = start();
    shell.run("echo old | ./kafka-console-producer --topic a --producer-property acks=1");
    assert_eq!(shell.run("ottla consume a -n 1"), "old\n");
    let mut read = shell.command("exec ./kafka-console-consumer --topic a --topic b --max-messages 2 >records");
    let mut reader = Process::start("read", &mut read, &shell.folder.path().join("read")).unwrap();
    reader.wait_for_output("there is no topic b yet", PATIENCE).unwrap();
    shell.run("echo 1 | ottla produce a && echo 2 | ottla produce b");
    assert!(until("the consumer to end", || reader.ended()).unwrap().success(), "{}", reader.output());
    assert_eq!(shell.run("sort records"), "1\n2\n");
}

#[test]
fn a_group_reads_a_later_topic_from_its_beginning_and_then_continues() {
    let (shell, _broker) = start();
    let line = "./kafka-console-consumer --include 'late.*' --group g --max-messages 1";
    let mut read = shell.command(&format!("exec {line} >records"));
    let mut reader = Process::start("read", &mut read, &shell.folder.path().join("read")).unwrap();
    reader.wait_for_output("no topic matches", PATIENCE).unwrap();
    shell.run("seq 2 | ottla produce later --key k");
    assert!(until("the consumer to end", || reader.ended()).unwrap().success(), "{}", reader.output());
    assert_eq!(shell.run(&format!("cat records; {line} --timeout-ms 60000")), "1\n2\n");
}

#[test]
fn a_group_that_awaits_topics_follows_its_policy_when_its_offset_is_out_of_range() {
    let (shell, _broker) = start();
    shell.run("ottla topics create a -p 1 && seq 3 | ottla produce a");
    for (group, options, expected) in [
        ("pattern", "--include 'a.*'", "new\n"),
        ("missing", "--topic a --topic b", "new\n"),
        ("earliest", "--include 'a.*' --consumer-property auto.offset.reset=earliest", "1\n"),
    ] {
        // The commands would move an offset beyond the end into the range.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let mut admin = Admin::connect(std::slice::from_ref(&shell.bootstrap), Settings::default()).await.unwrap();
            let offsets = Offsets::from([(("a".to_owned(), 0), Offset(1_000_000))]);
            admin.set_offsets_of_group(group, false, &offsets).await.unwrap();
        });
        let read = format!("./kafka-console-consumer {options} --group {group} --max-messages 1 --timeout-ms 60000");
        let line = format!("{read} & while kill -0 $!; do echo new | ottla produce a; done; wait $!");
        assert_eq!(shell.run(&line), expected, "{group}");
    }
}

#[test]
fn a_member_without_automatic_commits_leaves_the_offsets_alone() {
    let (shell, _broker) = start();
    shell.run("seq 3 | ottla produce a --key k && echo enable.auto.commit=false >c");
    let read = "./kafka-console-consumer --topic a --group g --from-beginning --max-messages 1";
    for (options, expected) in [
        ("--consumer.config c", "1\n"),
        ("--consumer.config <(cat c)", "1\n"),
        ("--consumer.config /dev/stdin < <(cat c)", "1\n"),
        ("--consumer-property enable.auto.commit=false", "1\n"),
        ("--consumer.config c --consumer-property enable.auto.commit=true", "1\n"),
        ("", "2\n"),
    ] {
        assert_eq!(shell.run(&format!("{read} {options}")), expected, "{options}");
    }
}

#[test]
fn a_timestamp_is_named_after_the_type_of_its_topic() {
    let (shell, _broker) = start();
    shell.run("ottla topics create b --config message.timestamp.type=LogAppendTime");
    shell.run("echo a | ottla produce a && echo b | ottla produce b");
    let read = "./kafka-console-consumer a b --end --property print.timestamp=true | tr -d 0-9 | sort";
    assert_eq!(shell.run(read), "CreateTime:\ta\nLogAppendTime:\tb\n");
}

#[test]
fn the_scripts_for_features_disks_and_moves_take_kafkas_lines() {
    let (shell, _broker) = start();
    shell.run("echo tea | ottla produce a && ottla reassign generate --topic a >plan");
    let verify = "reassign-partitions --verify --reassignment-json-file plan";
    let release = r"$(./kafka-features describe | sed -n 's/^Feature: metadata.version.*Level: //p')";
    for (line, words) in [
        ("features describe", "Feature: group.version\tSupportedMinVersion: 0\t"),
        ("features describe --output json", "supportedMax"),
        ("features disable --feature group.version --dry-run --output json", r#""to":0"#),
        (format!("features upgrade --metadata {release} --dry-run").as_str(), "metadata.version is at"),
        ("log-dirs --describe --topic-list a | grep '^{'", r#""partition":"a-0""#),
        ("reassign-partitions --list", "No partition reassignments found."),
        (format!("{verify} --preserve-throttles").as_str(), "Reassignment of partition a-0 is completed."),
        (format!("{verify} --output json").as_str(), r#""Complete""#),
        ("dump-log --deep-iteration --print-data-log --files data/a-0/00000000000000000000.log", "value: tea"),
    ] {
        let output = shell.run(&format!("./kafka-{line}"));
        assert!(output.contains(words), "{line}: {output}");
    }
}
