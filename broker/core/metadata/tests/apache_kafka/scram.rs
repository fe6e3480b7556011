//! Compares our decisions about SCRAM credentials with those of Kafka's controller.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use ottla_config::{BrokerConfig, Properties};
use ottla_harness::java::{self, Jars};
use ottla_metadata::decide::scram::decide_alter_scram_credentials;
use ottla_metadata::{Context, Metadata, Record, bootstrap};
use ottla_replicated::Machine;
use ottla_wire::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};

/// A sequence of requests to one controller. `scenarios/scram.txt` explains each.
const REQUESTS: &[&str] = &[
    "set alice:1:4096 set bob:2:4096",
    "set alice:1:16384",
    "delete alice:1 set carol:1:4096",
    "delete nobody:1 delete bob:1 delete bob:2 set dave:3:4096 set :1:4096 set erin:1:4096",
    "set alice:1:4095 set carol:1:16385 set frank:1:-1",
    "set alice:1:4096 set alice:2:4096 set erin:2:4096",
    "delete bob:2 set bob:2:4096",
    "delete nobody:1 set nobody:1:4096",
    "delete erin:1 delete erin:1 delete erin:2",
];

fn kafkas_answers() -> String {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/apache_kafka/ScramOracle.java");
    let mut command = java::compiled(Jars::Kafka, &[source], "org.apache.kafka.controller.ScramOracle").unwrap();
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut questions = child.stdin.take().unwrap();
    questions.write_all(REQUESTS.join("\n").as_bytes()).unwrap();
    drop(questions);
    String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn shown(record: &Record) -> String {
    match record {
        Record::UserScramCredential(set) => {
            let keys = [&set.salt, &set.stored_key, &set.server_key].map(|bytes| hex(bytes)).join(" ");
            format!("+ {} {} {} {keys}", set.name, set.mechanism, set.iterations)
        }
        Record::RemoveUserScramCredential(removed) => format!("- {} {}", removed.name, removed.mechanism),
        other => panic!("{other:?}"),
    }
}

fn our_answers() -> String {
    let file = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n\
                controller.quorum.bootstrap.servers=localhost:9093";
    let (config, _) = BrokerConfig::load(&Properties::parse(file).unwrap()).unwrap();
    let mut metadata = Metadata::default();
    let replay = |metadata: &mut Metadata, records: &[Record]| {
        records.iter().for_each(|record| metadata.replay(metadata.image().end, record).unwrap());
    };
    replay(&mut metadata, &bootstrap::bootstrap_records(&[]).unwrap());
    let mut lines = String::new();
    for request in REQUESTS {
        let (mut deletions, mut upsertions) = (Vec::new(), Vec::new());
        let words: Vec<&str> = request.split(' ').collect();
        for pair in words.chunks(2) {
            let parts: Vec<&str> = pair[1].split(':').collect();
            let (name, mechanism) = (parts[0].into(), parts[1].parse().unwrap());
            if pair[0] == "delete" {
                deletions.push(ScramCredentialDeletion { name, mechanism });
            } else {
                let (salt, salted_password) = (b"salt".into(), b"salted".into());
                let iterations = parts[2].parse().unwrap();
                upsertions.push(ScramCredentialUpsertion {
                    name,
                    mechanism,
                    iterations,
                    salt,
                    salted_password,
                    ..Default::default()
                });
            }
        }
        let image = metadata.image().clone();
        let context = Context {
            image: &image,
            config: &config,
            cluster_id: "cluster",
            kraft_version: 1,
            used_percents: &[].into(),
            memory_limits: &[].into(),
        };
        let decision = decide_alter_scram_credentials(context, &deletions, &upsertions);
        for (user, result) in &decision.reply {
            let refusal = result.as_ref().err();
            let code = refusal.map_or(0, |refusal| refusal.code.code());
            let message = refusal.and_then(|refusal| refusal.message.as_deref()).unwrap_or("null");
            lines += &format!("{user} {code} {message}\n");
        }
        let mut records: Vec<String> = decision.records.iter().map(shown).collect();
        records.sort();
        records.iter().for_each(|record| lines += &format!("{record}\n"));
        replay(&mut metadata, &decision.records);
        lines += "end\n";
    }
    lines
}

#[test]
#[ignore = "needs java"]
fn credentials_change_as_kafkas_controller_changes_them() {
    let kafkas = kafkas_answers();
    assert_eq!(kafkas.matches("end").count(), REQUESTS.len(), "{kafkas}");
    assert_eq!(our_answers(), kafkas);
}
