//! The two ends of a migration: it is finished, or the applications go back.

use anyhow::{Context, Result, ensure};
use ottla_test_clients::Client::Java;
use ottla_test_clients::client;
use ottla_test_scenarios::Driver;
use serde_json::json;

use crate::clusters::Side::{self, New, Old};
use crate::clusters::{Clusters, MIRROR, check_sequences, retry};

/// Without the fence, the source stays unchanged. A denial holds throughout.
pub(crate) fn finish(both: &Clusters) -> Result<()> {
    both.write(Old, Java, 0, 0..1)?;
    let mut seen = both.read(Old, Java, "orders", "shop", 1)?;
    check_denied(both, Old)?;
    let contents = || -> Result<Vec<String>> {
        let lines = ["topics list", "acls list", "quotas describe", "users list", "groups describe shop"];
        lines.into_iter().map(|line| both.ottla(Old, line)).collect()
    };
    // No KafkaUser can have this name, so the mirror copies and revokes its permissions.
    let permission = "--allow-principal User:svc_Orders --operation Read --topic";
    both.ottla(Old, &format!("acls add {permission} kept"))?;
    await_rule(both, Old, "kept", true)?;
    let before = contents()?;
    both.ottla(Old, &format!("acls add {permission} revoked"))?;
    both.begin("")?;
    await_rule(both, New, "revoked", true)?;
    both.ottla(Old, &format!("acls remove {permission} revoked"))?;
    await_rule(both, New, "revoked", false)?;
    check_denied(both, New)?;
    check_refused(both.ottla(New, "migrate release --all"), "--confirm")?;
    both.ottla(New, "migrate release --all --confirm")?;
    both.write(New, Java, 0, 1..2)?;
    both.compare("orders", 2)?;
    both.new.delete(MIRROR)?;
    for _ in 0..2 {
        both.ottla(New, "migrate release --finish")?;
    }
    assert_eq!(contents()?, before);
    check_denied(both, New)?;
    await_rule(both, New, "kept", true)?;

    both.write(New, Java, 0, 2..3)?;
    seen.extend(both.read(New, Java, "orders", "shop", 2)?);
    check_sequences(&seen, 3)?;
    check_denied(both, New)
}

/// The fence stops a forgotten producer. After `--unfence`, an opposite mirror returns the new records and the group.
pub(crate) fn go_back(both: &Clusters) -> Result<()> {
    both.write(Old, Java, 0, 0..1)?;
    let mut seen = both.read(Old, Java, "orders", "shop", 1)?;
    let rules = both.ottla(Old, "acls list")?;
    both.begin("--fence")?;
    both.ottla(New, "migrate release --all")?;
    check_refused(both.write(Old, Java, 1, 0..1), "TopicAuthorizationException")?;
    check_refused(both.read(Old, Java, "orders", "shop", 1), "GroupAuthorizationException")?;
    both.write(New, Java, 0, 1..2)?;
    seen.extend(both.read(New, Java, "orders", "shop", 1)?);
    let mut spec = both.new.get(MIRROR)?["spec"].take();
    both.new.delete(MIRROR)?;
    both.ottla(New, "migrate release --unfence --from old.properties")?;

    let mut source = spec["target"].take();
    let mut target = spec["mirrors"][0]["source"].take();
    for key in ["groupId", "configStorageTopic", "offsetStorageTopic", "statusStorageTopic"] {
        target[key] = source.as_object_mut().unwrap().remove(key).unwrap();
    }
    let policy = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
    let mirror = json!({
        "source": source, "topicsPattern": "orders", "groupsPattern": "shop",
        "sourceConnector": {"config": {"ottla.failback.to": "old", "replication.policy.class": policy}},
        "checkpointConnector": {"config": {"sync.group.offsets.enabled": true}},
    });
    both.new.apply(&[json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaMirrorMaker2", "metadata": {"name": "back"},
        "spec": {"replicas": 1, "target": target, "mirrors": [mirror]},
    })])?;
    both.await_commit(Old, "shop", 2)?;
    assert_eq!(both.ottla(Old, "acls list")?, rules);
    both.write(Old, Java, 0, 2..3)?;
    seen.extend(both.read(Old, Java, "orders", "shop", 1)?);
    check_sequences(&seen, 3)?;
    check_sequences(&both.read_all(Old, "orders", 3)?, 3)
}

fn await_rule(both: &Clusters, side: Side, topic: &str, exists: bool) -> Result<()> {
    retry(|| {
        let rules = both.ottla(side, "acls list")?;
        ensure!(rules.contains(topic) == exists, "waiting for a change of the rule on {topic}: {rules}");
        Ok(())
    })
}

/// Checks that the denial for a prefix still limits a user who is allowed all topics.
fn check_denied(both: &Clusters, side: Side) -> Result<()> {
    let command = both.login(side, "eve", Java.command()?);
    let read = client::consume(command, both.address(side), "orders", "console-consumer-eve", 1);
    check_refused(read, "TopicAuthorizationException")
}

fn check_refused<T>(result: Result<T>, words: &str) -> Result<()> {
    let error = result.err().with_context(|| format!("expected a refusal with {words}"))?;
    ensure!(format!("{error:#}").contains(words), "expected {words}, found {error:#}");
    Ok(())
}
