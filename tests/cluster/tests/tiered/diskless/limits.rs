//! A schema check, a quota and an ACL apply to a diskless topic as to any other, also at a stand-in.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use ottla_client::Effect;
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_test_clients::Peer;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{TIMEOUT, until};
use ottla_vocabulary::Timestamp;
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::{ApiKey, CreateAclsRequest, ErrorCode, ProduceRequest, ProduceResponse};

use super::seat::{Route, Seat};
use super::zones::{DISKLESS, Zones};

const TOPIC: &str = "guarded";
const KEY_BYTES: usize = 20_000;

/// Nodes are super users. Anonymous clients may access resources that have no ACL.
pub(super) const PROPERTIES: [&str; 3] = [
    "super.users=User:CN=node-1;User:CN=node-2;User:CN=node-3;User:CN=node-4",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true",
];

struct Writer {
    seat: Seat,
    /// Its leader or stand-in. Once the ACL applies, Metadata no longer names it.
    broker: String,
    /// The batches that the leader has accepted.
    accepted: usize,
}

impl Writer {
    /// Returns the error code and the throttle time. The schema check accepts a record without a value.
    fn produce(&mut self, value: Option<&[u8]>) -> Result<(ErrorCode, i32)> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp::NONE, Some(&[0; KEY_BYTES]), value, &[]);
        let (batch, mut peer) = (builder.finish()?, Peer::connect_as(&self.seat.client_id, &self.broker, TIMEOUT)?);
        let request = questions::produce_request(TOPIC, 0, Acks::All, &batch);
        let answer = peer.ask(&ProduceRequest { timeout_ms: 60_000, ..request }, 9)?;
        let response: ProduceResponse<'_> = peer.read(&answer);
        let code = response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code;
        self.accepted += usize::from(code == 0);
        Ok((ErrorCode::from_code(code), response.throttle_time_ms))
    }

    fn wait_for(&mut self, value: Option<&[u8]>, expected: (ErrorCode, bool)) -> Result<()> {
        until(&format!("the code and whether it is throttled are {expected:?}"), || {
            let (code, throttle_ms) = self.produce(value)?;
            ensure!((code, 0 < throttle_ms) == expected, "{code}, throttled for {throttle_ms} ms");
            Ok(Some(()))
        })
    }
}

pub(super) fn check(zones: &mut Zones, route: Route) -> Result<()> {
    zones.create(TOPIC, 1, &format!("{DISKLESS} confluent.value.schema.validation=true"))?;
    let partition = zones.cluster.partitions(TOPIC)?.remove(0);
    let seat = zones.far_seat(TOPIC, route, TOPIC)?;
    let broker = seat.connect(TOPIC, 0, 0)?.stream.peer_addr()?.to_string();
    let mut writer = Writer { seat, broker, accepted: 0 };
    zones.through_store(KEY_BYTES, None, |_| writer.wait_for(None, (ErrorCode::None, false)))?;
    assert_eq!(writer.produce(Some(b"no schema id"))?.0, ErrorCode::InvalidRecord);

    let entity = BTreeMap::from([("client-id".to_owned(), Some(writer.seat.client_id.clone()))]);
    let quota = BTreeMap::from([(entity, BTreeMap::from([("producer_byte_rate".to_owned(), Some(1000.0))]))]);
    assert!(zones.administer(async |admin| admin.alter_quotas(&quota, Effect::Apply).await)?.is_empty());
    writer.wait_for(None, (ErrorCode::None, true))?;

    let creation = AclCreation {
        resource_type: 2, // TOPIC
        resource_name: TOPIC.into(),
        principal: "User:alice".into(),
        host: "*".into(),
        operation: 4,       // WRITE
        permission_type: 3, // ALLOW
        ..AclCreation::default()
    };
    until("the ACL applies", || {
        Peer::connect(&zones.cluster.brokers()[&partition.leader])?
            .ask(&CreateAclsRequest { creations: vec![creation.clone()].into() }, 3)?;
        Ok((writer.produce(None)?.0 == ErrorCode::TopicAuthorizationFailed).then_some(()))
    })?;
    for id in partition.replicas {
        let count = || Ok(batches(&zones.cluster.files_of(id, TOPIC, 0)?).count());
        until("a replica has exactly the accepted batches", || count().map(|n| (n == writer.accepted).then_some(())))?;
    }
    zones.ensure_near(&writer.seat, ApiKey::Produce)
}
