//! The same lines and files mean the same to `ottla` as to kcat, and keys go where other clients put them.

use ottla_test_clients::{Client, Record};

use crate::shell::Shell;

/// Removes the test's own choice of a cluster and of kcat's file.
const BARE: &str = "B=$OTTLA_BOOTSTRAP_SERVER HOME=$PWD; unset OTTLA_BOOTSTRAP_SERVER KCAT_CONFIG KAFKACAT_CONFIG";

/// Runs a line in which `$P` is kcat, and then `ottla`. `$T` is a new topic each time. Returns the common output.
#[track_caller]
fn same(shell: &Shell, line: &str) -> String {
    let [theirs, ours] = ["kcat", "ottla"].map(|program| {
        let topic = format!("{program}-{}", fastrand::u64(..));
        shell.run(&format!("{BARE}; P={program} T={topic}; set -e; ottla topics create $T -b $B >&2; {line}"))
    });
    assert_eq!(ours, theirs, "{line}");
    ours
}

/// Returns the partitions of a topic's tombstones.
fn tombstones(shell: &Shell, topic: &str) -> String {
    let all = shell.run(&format!(r"ottla consume {topic} -e -f '%S %k@%p\n' | sort"));
    all.lines().filter_map(|line| line.strip_prefix("-1 ")).collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "needs kcat"]
fn a_line_of_kcat_writes_the_same_records_to_the_same_partitions() {
    let (shell, _broker) = Shell::with_broker(&["num.partitions=7"]);
    let read = r"kcat -C -b $B -t $T -e -f '%p %K:%k %S:%s %h\n' | sort";
    let keys = "seq 50 | sed 's/.*/é&:&/'";
    assert_eq!(same(&shell, &format!("{keys} | $P -P -b $B -t $T -K :; {read}")).lines().count(), 50);
    same(&shell, &format!("echo partitioner=fnv1a > file; {keys} | $P -P -F file -b $B -t $T -K :; {read}"));
    for name in ["consistent_random", "murmur2_random", "fnv1a_random"] {
        same(&shell, &format!("{keys} | $P -P -b $B -t $T -K : -X topic.partitioner={name}; {read}"));
    }
    for name in ["consistent", "murmur2", "fnv1a"] {
        same(&shell, &format!(r"printf 'a:1\n:empty\nbare\n' | $P -P -b $B -t $T -K : -Xpartitioner={name}; {read}"));
    }
    for options in ["", "-Z", "-K :", "-K : -Z -H a=b", "-D :", "-k fixed -X compression.codec=gzip"] {
        let input = r"printf '\xef\xbb\xbfa:1\n\nbare\r\n \n:v\nk:\n:\nlast'";
        same(&shell, &format!("{input} | $P -P -b $B -t $T -p 0 {options}; {read}"));
    }
}

#[test]
#[ignore = "needs kcat"]
fn a_line_of_kcat_reads_the_same_records() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.fails(r"printf 'k:aborted\nbad\n' | ottla produce a -K : --transactional-id t", "aborted the rest");
    shell.run("echo k:committed | ottla -P -t a -K : -X transactional.id=t");
    shell.await_cells("ottla topics offsets a", "logEndOffset", "4");
    shell.run("echo isolation.level=read_uncommitted > all; echo auto.offset.reset=smallest > early");
    for (options, expected) in [
        ("-C -t a", "committed\n"),
        ("-C -t a -K : -o beginning", "k:committed\n"),
        ("-C -t a -X isolation.level=read_uncommitted", "aborted\ncommitted\n"),
        ("-C -t a -F all", "aborted\ncommitted\n"),
        ("-G $T a", ""),
        ("-G $T a -X auto.offset.reset=earliest", "committed\n"),
        ("-G $T a -F early", "committed\n"),
    ] {
        assert_eq!(same(&shell, &format!("$P -b $B -e {options}")), expected, "{options}");
    }
    let copy = "ottla consume a --end --output json --command-config all | ottla produce copy --json";
    assert_eq!(shell.run(&format!("{copy}; ottla consume copy -e")), "committed\n");
}

#[test]
#[ignore = "needs kcat"]
fn a_file_of_kcat_works_wherever_settings_are_read() {
    let login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=ada password=pencil";
    let (shell, _broker) = Shell::with_broker(&[
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        &format!("listener.name.plaintext.plain.sasl.jaas.config={login} user_ada=pencil;"),
        "listener.name.plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
    ]);
    let run = |line: &str| shell.run(&format!("{BARE}; set -e; {line}"));
    run(r#"admin="-b $B -X sasl.mechanism=PLAIN -X user=ada -X pass=pencil"
        echo x | ottla produce a $admin; ottla users create bob --password 'a\user\' $admin
        printf '%s\n' metadata.broker.list=$B security.protocol=sasl_plaintext sasl.mechanisms=SCRAM-SHA-512 \
            'sasl.password=a\user\ ' sasl.username=bob > file
        ottla contexts create saved --command-config file
        ottla contexts client-config saved --for kcat > printed
        install -m 600 printed config/ottla/contexts/copied.properties; mkdir .config"#);
    for line in [
        "kcat -F file",
        "ottla -F file",
        "kcat -F printed",
        "ottla --command-config printed",
        "ottla --context saved",
        "ottla --context copied",
        "KCAT_CONFIG=file ottla",
        "cp file .config/kcat.conf; kcat",
        "ottla",
    ] {
        assert_eq!(run(&format!("{line} -C -t a -e")), "x\n", "{line}");
    }
    shell.fails(&format!("{BARE}; ottla -F none -L"), "for any other cluster");
    let (new, _broker) = Shell::with_broker(&[]);
    let file = shell.folder.path().join("file");
    let plan = new.run(&format!("ottla migrate plan --from {} --without-rights --no-users", file.display()));
    assert!(plan.contains(&shell.bootstrap) && plan.contains("SCRAM-SHA-512"), "{plan}");
    assert!(plan.contains(r#"ScramLoginModule required username="USER""#), "{plan}");
}

#[test]
fn a_file_that_names_a_cluster_reaches_no_other() {
    let (shell, _broker) = Shell::with_broker(&[]);
    for (line, words) in [
        ("bootstrap.servers=127.0.0.1:1", "OTTLA_BOOTSTRAP_SERVER names"),
        ("metadata.broker.list=127.0.0.1:1", "OTTLA_BOOTSTRAP_SERVER names"),
        ("bootstrap.servers=", "bootstrap.servers must list"),
        ("spring.kafka.bootstrap-servers=127.0.0.1:1", "bootstrap.servers must list"),
        ("export KAFKA_BROKERS=127.0.0.1:1", "bootstrap.servers must list"),
        (r#"{"acks":"1","bootstrap.servers":"127.0.0.1:1"}"#, "bootstrap.servers must list"),
    ] {
        std::fs::write(shell.folder.path().join("file"), line).unwrap();
        shell.fails("ottla topics --command-config file", words);
        if words.starts_with("bootstrap") {
            shell.fails(&format!("{BARE}; ottla topics --command-config file"), words);
        }
        shell.run("ottla topics --command-config file -b $OTTLA_BOOTSTRAP_SERVER");
    }
}

#[test]
fn the_default_file_of_kcat_goes_only_to_its_own_brokers() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let with = |file: &str, line: &str| format!(r#"{BARE}; printf "{file}\n" > file; KCAT_CONFIG=file ottla {line}"#);
    for brokers in ["-b $B", "-X metadata.broker.list=$B"] {
        shell.fails(&with("metadata.broker.list=127.0.0.1:1", &format!("-L {brokers}")), "file is for the brokers");
        shell.run(&with("metadata.broker.list=127.0.0.1:1", &format!("-L {brokers} -F file")));
        shell.run(&with("metadata.broker.list=127.0.0.1:1,$B", &format!("-L {brokers}")));
    }
    assert!(shell.run(&with("metadata.broker.list=$B", "-L 2>&1")).contains("using file"));
    let login = r"sasl.mechanisms=PLAIN\nsasl.username=a\nsasl.password=b";
    shell.run(&format!("{BARE}; ottla contexts create own -b $B; ottla contexts use own"));
    assert!(shell.run(&with(login, "-L 2>&1")).contains("using context own"));
    shell.fails(&with(&format!(r"{login}\xe9"), "-L -b $B"), "line 3 is not valid UTF-8");
    shell.fails(&with("bootstrap.servers=SSL://$B", "migrate plan --from file -b $B"), "is marked as SSL");
}

#[test]
#[ignore = "needs go, java"]
fn the_partitioners_agree_with_java_and_sarama() {
    let (shell, _broker) = Shell::with_broker(&["num.partitions=7"]);
    let record = |key: usize| Record { key: Some(format!("é{key}")), value: Some("v".into()), ..Record::default() };
    let records = Vec::from_iter((1..=50).map(record));
    for (client, name, option) in [(Client::Java, "java", ""), (Client::Sarama, "sarama", "--partitioner sarama")] {
        shell.run(&format!("ottla topics create {name}"));
        client.produce(&shell.bootstrap, name, "none", &records).unwrap();
        shell.run(&format!("seq 50 | sed 's/.*/é&:v/' | ottla produce our-{name} -K : {option}"));
        let places = |topic: &str| shell.run(&format!(r"ottla consume {topic} -e -f '%k %p\n' | sort"));
        assert_eq!(places(&format!("our-{name}")), places(name));
    }
}

#[test]
fn a_tombstone_goes_to_every_partition_that_holds_its_key() {
    let (shell, _broker) = Shell::with_broker(&[]);
    // Of seven partitions, murmur2 chooses 5 for a, 6 for b, and 0 for c and ada.
    shell.run("ottla topics create t -p 7 -c cleanup.policy=compact; ottla topics create log -p 7");
    shell.run("for place in a:1 a:2 b:3; do ottla produce t -k ${place%:*} -p ${place#*:} --value old; done");
    shell.run(r"printf 'a:NULL\nb:new\nb:NULL\nc:NULL\n' | ottla produce t -K : --null-marker NULL");
    assert_eq!(tombstones(&shell, "t"), "a@1 a@2 b@3 b@6 c@0");
    shell.run("ottla produce t -k a --null-value -p 0; ottla produce t -k b --null-value --partitioner librdkafka");
    assert_eq!(tombstones(&shell, "t"), "a@0 a@1 a@2 b@3 b@4 b@6 c@0");
    assert!(shell.run("ottla produce t -k typo --null-value 2>&1").contains("deletes nothing"));
    shell.run("ottla produce log -k a -p 1 --value old; ottla produce log -k a --null-value");
    assert_eq!(tombstones(&shell, "log"), "a@5");
}

#[test]
fn a_user_who_may_not_read_must_say_where_a_key_is() {
    let (shell, _broker) = Shell::with_broker(&[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ]);
    shell.run("ottla topics create t -p 7 -c cleanup.policy=compact; echo a:1 | ottla produce t -K :");
    shell.run("ottla acls add --allow-principal User:ANONYMOUS --operation Write --topic t");
    shell.run("while ottla consume t -e; do :; done");
    shell.fails("ottla produce t -k a --null-value", "--partitioner");
    shell.run("ottla produce t -k a --null-value --partitioner java; echo a: | ottla -P -t t -K : -Z");
}
