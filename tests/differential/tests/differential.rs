//! Our broker answers as Apache Kafka does, except where `differences.txt` says otherwise; and the comparison can fail.

use anyhow::Result;
use ottla_test_differential::answer::{Normalizer, Symbols};
use ottla_test_differential::api::{Api, Decoded, Role};
use ottla_test_differential::known::Known;
use ottla_test_differential::notation::parse_fields;
use ottla_test_differential::play::{Case, Kind};
use ottla_test_differential::request::{Scope, build};
use ottla_test_differential::side::Ports;
use ottla_test_differential::source;
use ottla_test_differential::suite::{self, Options, judge};

#[test]
fn answers_are_those_of_apache_kafka() -> Result<()> {
    let only = std::env::var("OTTLA_ONLY").unwrap_or_default();
    let report = suite::run(&Options {
        only: only.split_terminator(',').map(str::to_owned).collect(),
        kafka: std::env::var_os("OTTLA_KAFKA").map(std::path::absolute).transpose()?,
    })?;
    // Not by `print!`, whose output is shown only when the test fails.
    std::io::Write::write_all(&mut std::io::stdout(), report.table.as_bytes())?;
    assert!(report.failures.is_empty(), "\n{}\n\n{} failures", report.failures.join("\n\n"), report.failures.len());
    Ok(())
}

#[test]
fn the_page_for_users_is_made_from_the_list() -> Result<()> {
    let known = Known::parse(&std::fs::read_to_string(source("differences.txt"))?)?;
    ottla_harness::pages::check_generated("docs/reference/differences.md", &known.page)
}

/// A case whose answer has these fields.
fn answered(api: &str, fields: &str) -> Result<Case> {
    let api = Api::named(api)?;
    let (version, role) = (*api.versions().end(), Role::Broker);
    let scope = &mut Scope { prefix: "zz00000001-".to_owned(), ..Scope::default() };
    let value = build(api.response, version, &parse_fields(fields)?, &Vec::new(), scope)?;
    let decoded = &Decoded { message: api.response, version, value };
    let answer = Normalizer { decoded, role, ports: Ports::default(), scope, symbols: &mut Symbols::default() }.tree();
    let (place, title, request) = (String::new(), "example".to_owned(), answer.clone());
    Ok(Case { place, title, kind: Kind::Valid, api, version, role, request, answer, surprise: None })
}

#[test]
fn only_ids_order_and_wording_may_differ() -> Result<()> {
    let differs = |api, kafka, ottla| -> Result<bool> {
        Ok(judge(&answered(api, kafka)?, &answered(api, ottla)?, &mut Known::parse("")?).is_some())
    };
    assert!(!differs("InitProducerId", "ProducerId=5", "ProducerId=9")?);
    assert!(differs("InitProducerId", "ProducerId=5", "ProducerId=-1")?);
    assert!(differs("InitProducerId", "ProducerEpoch=1", "ProducerEpoch=2")?);
    let same_id = "TransactionStates=[{TransactionalId=a ProducerId=1} {TransactionalId=b ProducerId=1}]";
    let two_ids = "TransactionStates=[{TransactionalId=a ProducerId=1} {TransactionalId=b ProducerId=2}]";
    assert!(differs("ListTransactions", same_id, two_ids)?);
    assert!(!differs("ListGroups", "Groups=[{GroupId=@a} {GroupId=@b}]", "Groups=[{GroupId=@b} {GroupId=@a}]")?);
    assert!(differs("ListGroups", "Groups=[{GroupId=@a}]", "Groups=[{GroupId=@a} {GroupId=@a}]")?);
    assert!(!differs("AddRaftVoter", "ErrorMessage=this", "ErrorMessage=that")?);
    assert!(differs("AddRaftVoter", "ErrorMessage=this", "ErrorMessage=null")?);
    assert!(!differs("Fetch", "Records=batch(producer=1)", "Records=batch(producer=2)")?);
    assert!(differs("Fetch", "Records=batch(size=1)", "Records=batch(size=2)")?);
    assert!(differs("Fetch", "Records=batch()", "Records=batch(crc=1)")?);
    Ok(())
}

#[test]
fn a_rule_allows_one_difference_and_is_reported_when_it_is_not_needed() -> Result<()> {
    let mut known = Known::parse("A reason.\n    Heartbeat | example | /ErrorCode | UNKNOWN_SERVER_ERROR | NONE")?;
    let kafka = answered("Heartbeat", "ErrorCode=-1")?;
    assert!(judge(&kafka, &answered("Heartbeat", "ErrorCode=25")?, &mut known).is_some());
    assert_eq!(known.unused().count(), 1);
    assert_eq!(judge(&kafka, &answered("Heartbeat", "ErrorCode=0")?, &mut known), None);
    assert_eq!(known.unused().count(), 0);
    Ok(())
}
