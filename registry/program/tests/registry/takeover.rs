//! A group with a member of another registry, which the test plays with Confluent's messages and records.

use std::sync::Arc;
use std::time::Duration;

use ottla_client::group::classic::{ByMember, ClassicMember, Protocol};
use ottla_client::{GroupSettings, NewRecord, Producer};
use ottla_http::{Origin, Request, Server, StatusCode, Stop};
use serde_json::{Value, json};

use crate::rig::{Rig, eventually, schema, urls};

/// Writes the records of a registration as Confluent's registry does.
async fn write_as_confluent(bootstrap: &[String], id: usize) {
    let key = format!(r#"{{"keytype":"SCHEMA","subject":"theirs-value","version":{id},"magic":1}}"#);
    let value = json!({ "subject": "theirs-value", "version": id, "id": id, "schema": schema(id), "deleted": false });
    let records = [
        NewRecord { key: Some(br#"{"keytype":"NOOP","magic":0}"#.to_vec()), ..NewRecord::default() },
        NewRecord { key: Some(key.into()), value: Some(value.to_string().into()), ..NewRecord::default() },
    ];
    Producer::connect(bootstrap, Default::default()).await.unwrap().send("_schemas", &records).await.unwrap();
}

/// Stays in the group with this address, and makes itself the leader whenever it assigns.
async fn be_member(bootstrap: [String; 1], origin: Origin, stop: Stop) {
    let protocol = Protocol { kind: "sr", name: "v0" };
    let (mut member, mut heartbeats) =
        ClassicMember::new(&bootstrap, GroupSettings::default(), "schema-registry", protocol);
    let identity =
        json!({ "version": 1, "host": origin.host, "port": origin.port, "master_eligibility": true, "scheme": "http" });
    while !stop.is_requested() {
        let Ok(members) = member.join(identity.to_string().as_bytes()).await else { continue };
        let own = member.membership().member_id;
        let assignment = json!({ "version": 1, "error": 0, "master": own, "master_identity": identity });
        let assignments: ByMember =
            members.into_iter().flatten().map(|(id, _)| (id, assignment.to_string().into())).collect();
        let Ok(received) = member.sync(assignments).await else { continue };
        let received: Value = serde_json::from_slice(&received).unwrap();
        assert_eq!((&received["error"], &received["master_identity"]["port"]), (&json!(0), &json!(origin.port)));
        while !stop.is_requested() && heartbeats.send().await.is_ok() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    member.leave().await.unwrap();
}

#[tokio::test]
async fn a_registry_joins_a_running_one_and_takes_over() {
    let rig = Rig::start("");
    let [theirs, ours] = urls("http");
    let reader = rig.registry("leader.eligibility=false\nkafkastore.timeout.ms=1000").await;
    let refused =
        eventually(async || reader.client.register("a-value", 1).await, |(_, body)| body["error_code"] == 50004).await;
    assert_eq!(refused.0, 500);
    // The short timeout would also limit the next read.
    reader.stop();
    let reader = rig.registry("leader.eligibility=false").await;
    write_as_confluent(&rig.bootstrap(), 1).await;
    assert_eq!(reader.client.get("/schemas/ids/1").await.1["schema"], schema(1));
    reader.stop();

    let (theirs, stop, bootstrap) = (Origin::parse(&theirs).unwrap(), Stop::default(), Arc::new(rig.bootstrap()));
    let socket = ottla_http::bind(Some(&theirs.host), theirs.port).unwrap();
    tokio::spawn(Server::default().serve(socket, stop.clone(), move |request: Request| {
        let bootstrap = Arc::clone(&bootstrap);
        async move {
            assert_eq!(
                (request.header("x-forward"), request.uri.path()),
                (Some("true"), "/subjects/theirs-value/versions")
            );
            write_as_confluent(&*bootstrap, 2).await;
            ottla_http::response(StatusCode::OK, "application/json", r#"{"id":2}"#)
        }
    }));
    let member = tokio::spawn(be_member(rig.bootstrap(), theirs.clone(), stop.clone()));
    let ours = rig.spawn(&ours, "");
    ours.client.await_leader(&theirs).await;
    assert_eq!(ours.client.id("theirs-value", 2).await, 2);
    assert_eq!(rig.records().await.0.len(), 4, "a follower writes nothing");

    stop.request();
    member.await.unwrap();
    assert_eq!(ours.client.id("theirs-value", 3).await, 3);
    assert_eq!(ours.client.get("/subjects/theirs-value/versions").await.1, json!([1, 2, 3]));
}
