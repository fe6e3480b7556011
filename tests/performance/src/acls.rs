//! The cost of many ACLs, and how soon a changed ACL is in force on every broker.
//!
//! The client is `User:ANONYMOUS` and no super user, so each of its requests is judged by the rules.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_test_cluster::{Cluster, Shape};
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::delete_acls_request::DeleteAclsFilter;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::{
    CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse, ErrorCode, Message, MetadataRequest,
    MetadataResponse,
};

use crate::connection::{Connection, frame};
use crate::load;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, requests_a_second, warm_requests};
use crate::server::{Server, Whose};
use crate::statistics::Samples;

const RATE: Figure = Figure { name: "one-record produces with 10,000 ACLs, 8 connections", unit: "/s", goal: "" };
const SHARE: Figure = Figure { name: "throughput with 10,000 ACLs, of that with one", unit: "%", goal: "≥ 95 %" };
const DELAY: Figure =
    Figure { name: "ACL change sent to in force on three brokers, slowest of 20", unit: "ms", goal: "≤ 1000 ms" };

/// No rule is for the cluster, so the client may administer it. Nodes log in to controllers as a super user, because nobody else is
/// authorized before the rules are loaded.
const PROPERTIES: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
super.users=User:node
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=node password=secret user_node=secret;";
const CLIENT: &str = "User:ANONYMOUS";
/// A topic that only the presence of a denying rule makes inaccessible.
const PROBE: &str = "probe";

// Kafka's codes.
const ANY: i8 = 1;
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const ALL: i8 = 2;
const WRITE: i8 = 4;
const DESCRIBE: i8 = 8;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

/// Compares the smallest produce requests, on which authorization weighs most, with one ACL and with 10,000. The two states
/// alternate, so that neither profits from a warmer server.
///
/// # Errors
/// When the server fails or refuses something.
pub fn cost(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let (server, _) = Server::start(whose, folder, &[PROPERTIES.to_owned()])?;
    let mut admin = server.connect()?;
    load::create_topic(&mut admin, "requests", 2)?;
    create(&mut admin, &[rule(CLIENT, "requests", ALL, ALLOW)])?;
    let rules: Vec<_> = (2..10_000).map(filler).chain([rule(CLIENT, PROBE, DESCRIBE, DENY)]).collect();
    // The warm-up has the many rules, whose code a JVM would otherwise compile during the measurement.
    rules.chunks(1000).try_for_each(|rules| create(&mut admin, rules))?;
    wait_for_probe(&mut admin, true)?;
    let caveat = warm_requests(&server, extent)?;
    delete(&mut admin, WRITE)?;
    delete(&mut admin, DESCRIBE)?;
    wait_for_probe(&mut admin, false)?;
    let rate = || anyhow::Ok(requests_a_second(&server, Extent { seconds: 1, ..extent })?.0);
    let (mut rates, mut shares, mut before) = (Samples::default(), Samples::default(), rate()?);
    for _ in 0..extent.seconds.div_ceil(2) {
        rules.chunks(1000).try_for_each(|rules| create(&mut admin, rules))?;
        wait_for_probe(&mut admin, true)?;
        let with_many = rate()?;
        delete(&mut admin, WRITE)?;
        delete(&mut admin, DESCRIBE)?;
        wait_for_probe(&mut admin, false)?;
        let after = rate()?;
        rates.push(with_many);
        shares.push(100.0 * with_many / f64::midpoint(before, after));
        before = after;
    }
    report.push_with(RATE, whose, rates.median(), caveat);
    report.push_with(SHARE, whose, shares.median(), caveat);
    Ok(())
}

/// Creates and deletes a rule through each of three brokers in turn, and measures until all of them judge by the change.
///
/// # Errors
/// When a server fails or refuses something.
pub fn propagation(whose: Whose, report: &mut Report) -> Result<()> {
    let shape = Shape::Measured { is_apache: whose == Whose::Kafka };
    // The listener of controllers has another name here.
    let properties = PROPERTIES.replace("CONTROLLER:", "CONTROLLERS:").replace("name.controller.", "name.controllers.");
    let mut cluster = Cluster::start_with(shape, |_| vec![properties.clone()])?;
    cluster.create(PROBE, 1, 3, 2)?;
    let mut brokers =
        cluster.brokers().values().map(|address| Connection::open(address)).collect::<Result<Vec<_>>>()?;
    let mut times = Vec::new();
    for turn in 0..26 {
        let (is_denied, began, admin) = (turn % 2 == 0, Instant::now(), &mut brokers[turn % 3]);
        if is_denied {
            create(admin, &[rule(CLIENT, PROBE, DESCRIBE, DENY)])?;
        } else {
            delete(admin, DESCRIBE)?;
        }
        brokers.iter_mut().try_for_each(|broker| wait_for_probe(broker, is_denied))?;
        times.push(began.elapsed().as_secs_f64() * 1e3);
    }
    // The first creation and deletion through each broker are the warm-up.
    report.push(DELAY, whose, times.into_iter().skip(6).fold(0.0, f64::max));
    Ok(())
}

/// Returns one of the many rules: a tenth are the client's own, a hundredth are for its topic, and a third are prefixes.
fn filler(number: usize) -> AclCreation<'static> {
    let principal = if number.is_multiple_of(10) { CLIENT.to_owned() } else { format!("User:user-{number}") };
    let topic = if number % 100 == 1 { "requests".to_owned() } else { format!("request-{number}") };
    let resource_pattern_type = if number.is_multiple_of(3) { PREFIXED } else { LITERAL };
    AclCreation { resource_pattern_type, ..rule(&principal, &topic, WRITE, ALLOW) }
}

fn rule(principal: &str, topic: &str, operation: i8, permission_type: i8) -> AclCreation<'static> {
    AclCreation {
        resource_type: TOPIC,
        resource_name: topic.to_owned().into(),
        resource_pattern_type: LITERAL,
        principal: principal.to_owned().into(),
        host: "*".into(),
        operation,
        permission_type,
    }
}

fn create(admin: &mut Connection, rules: &[AclCreation<'_>]) -> Result<()> {
    admin.send(&frame(&CreateAclsRequest { creations: rules.to_vec().into() }, 3)?)?;
    for result in &CreateAclsResponse::from_bytes(admin.receive()?, 3)?.results {
        ensure!(result.error_code == 0, "create an ACL: {result:?}");
    }
    Ok(())
}

/// Deletes all rules for an operation.
fn delete(admin: &mut Connection, operation: i8) -> Result<()> {
    let filter = DeleteAclsFilter {
        resource_type_filter: TOPIC,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation,
        permission_type: ANY,
    };
    admin.send(&frame(&DeleteAclsRequest { filters: vec![filter].into() }, 3)?)?;
    for result in &DeleteAclsResponse::from_bytes(admin.receive()?, 3)?.filter_results {
        ensure!(result.error_code == 0, "delete ACLs: error {} {:?}", result.error_code, result.error_message);
    }
    Ok(())
}

/// Waits until a broker denies, or no longer denies, access to [`PROBE`].
fn wait_for_probe(broker: &mut Connection, is_denied: bool) -> Result<()> {
    let topics = Some(vec![MetadataRequestTopic { name: Some(PROBE.into()), ..Default::default() }].into());
    let request = frame(&MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() }, 12)?;
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        broker.send(&request)?;
        let response = MetadataResponse::from_bytes(broker.receive()?, 12)?;
        let code = response.topics.iter().next().context("an answer for the topic")?.error_code;
        if (code == ErrorCode::TopicAuthorizationFailed.code()) == is_denied {
            return Ok(());
        }
        ensure!(Instant::now() < deadline, "a changed ACL is not in force after a minute");
        std::thread::sleep(Duration::from_millis(1));
    }
}
