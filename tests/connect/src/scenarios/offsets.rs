//! Scenario 8: the offsets of a source and of a sink are listed, altered and reset, but only while the connector is stopped.

use anyhow::{Result, ensure};
use ottla_client::admin::groups::Group;
use ottla_client::{GroupConsumer, GroupProtocol, GroupSettings};
use serde_json::{Value, json};

use super::{file_sink, values, wait_for_lines};
use crate::mirror::Mirror;
use crate::rest::{CURSOR, Rest, Transcript};
use crate::{Runtime, Testbed, Workers, until};

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    let summary = testbed.compare("offsets", of_source)?;
    testbed.with_workers(Runtime::Java, |testbed, workers| of_sink(testbed, &workers.rest(workers.count() - 1)))?;
    Ok(summary)
}

fn of_source(testbed: &mut Testbed, workers: &mut Workers, transcript: &Transcript) -> Result<()> {
    let rest = workers.rest(workers.count() - 1).recording(transcript);
    let (topic, mirror) = (&transcript.name, Mirror::new(&transcript.name, &testbed.source, &testbed.target));
    let (name, config) = mirror.source_connector(1);
    testbed.source.create(topic, 1, &[])?;
    testbed.source.write_values(topic, &values(0..5))?;
    rest.create(&name, &config, 1)?;
    // A mirror stores the offset of the last record that it copied.
    let partition = json!({"cluster": mirror.aliases()[0], "partition": 0, "topic": topic});
    let before = |next: i64| json!({"offsets": [{"partition": partition, "offset": {"offset": next - 1}}]});
    alter_and_reset(&rest, &name, before, |copies| testbed.target.wait_for_values(&mirror.remote(topic), copies))?;
    rest.delete(&name)
}

fn of_sink(testbed: &mut Testbed, rest: &Rest<'_>) -> Result<()> {
    let name = testbed.name("offsets");
    let file = testbed.file(&name);
    testbed.target.create(&name, 1, &[])?;
    testbed.target.write_values(&name, &values(0..5))?;
    rest.create(&name, &file_sink(&name, &file), 1)?;
    let partition = json!({"kafka_topic": name, "kafka_partition": 0});
    let before = |next: i64| json!({"offsets": [{"partition": partition, "offset": {"kafka_offset": next}}]});
    alter_and_reset(rest, &name, before, |copies| wait_for_lines(&file, copies))?;

    // This consumer stands for a task that has not left the group yet.
    rest.stop(&name)?;
    let (group, brokers) = (format!("connect-{name}"), &testbed.target);
    let settings = GroupSettings { protocol: GroupProtocol::Classic, auto_commit: false, ..Default::default() };
    let lingering = brokers.run(async { Ok(GroupConsumer::join(&brokers.addresses(), settings, &group, &[&name])) })?;
    until("the consumer is a member", || {
        let described = brokers.admin("the group is described", async |admin| admin.group(&group).await)?;
        let is_member = |group: &Group| group.members.iter().any(|member| member.client_id.starts_with("ottla"));
        ensure!(described.as_ref().is_some_and(is_member), "the group is {described:?}");
        Ok(())
    })?;
    let path = format!("/connectors/{name}/offsets");
    rest.send(&format!("DELETE {path}"), 500)?;
    rest.expect(&format!("PATCH {path}"), &before(1), 500)?;
    brokers.run(lingering.leave())?;
    rest.send(&format!("DELETE {path}"), 200)?;
    rest.wait_for(&path, "no offsets", |answer| answer["offsets"] == json!([]))?;
    rest.delete(&name)
}

/// Rewinds a connector that copies five records. `before` gives the offsets with which it continues at a record.
fn alter_and_reset(
    rest: &Rest<'_>,
    name: &str,
    before: impl Fn(i64) -> Value,
    wait_for_copies: impl Fn(&[String]) -> Result<()>,
) -> Result<()> {
    let path = format!("/connectors/{name}/offsets");
    let (alter, reset) = (format!("PATCH {path}"), format!("DELETE {path}"));
    let mut copies = values(0..5);
    let wait_until_done = |copies: &[String]| {
        wait_for_copies(copies)?;
        rest.wait_for(&path, "the end of the topic", |answer| without_cursor(answer) == before(5))
    };
    wait_until_done(&copies)?;
    rest.expect(&alter, &before(3), 400)?;
    rest.send(&reset, 400)?;

    for (request, body, listed, next) in
        [(&alter, before(3), before(3), 3), (&reset, Value::Null, json!({"offsets": []}), 0)]
    {
        rest.stop(name)?;
        rest.expect(request, &body, 200)?;
        rest.wait_for(&path, "the changed offsets", |answer| *answer == listed)?;
        rest.send(&format!("PUT /connectors/{name}/resume"), 202)?;
        rest.wait_for_states(name, "RUNNING", &["RUNNING"])?;
        copies.extend(values(next..5));
        wait_until_done(&copies)?;
    }
    Ok(())
}

fn without_cursor(answer: &Value) -> Value {
    let mut answer = answer.clone();
    if let Some(Value::Object(offset)) = answer.pointer_mut("/offsets/0/offset") {
        offset.retain(|key, _| !CURSOR.contains(&key.as_str()));
    }
    answer
}
