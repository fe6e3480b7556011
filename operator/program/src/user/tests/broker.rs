//! A fake broker for tests of the user controller. It keeps ACLs and passwords in memory and records the requests.

use std::collections::{BTreeMap, BTreeSet};

use ottla_wire::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use ottla_wire::create_acls_response::AclCreationResult;
use ottla_wire::delete_acls_response::DeleteAclsFilterResult;
use ottla_wire::describe_acls_response::{AclDescription, DescribeAclsResource};
use ottla_wire::describe_user_scram_credentials_response::{CredentialInfo, DescribeUserScramCredentialsResult};
use ottla_wire::frame::response_frame;
use ottla_wire::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ApiKey, CreateAclsRequest, CreateAclsResponse,
    DeleteAclsRequest, DeleteAclsResponse, DescribeAclsResponse, DescribeUserScramCredentialsResponse, ErrorCode,
    Message, Reader, RequestHeader,
};

use crate::fake_broker::{Answers, FakeBroker, api_versions};

const KEYS: [ApiKey; 5] = [
    ApiKey::DescribeAcls,
    ApiKey::CreateAcls,
    ApiKey::DeleteAcls,
    ApiKey::DescribeUserScramCredentials,
    ApiKey::AlterUserScramCredentials,
];

/// A running fake broker.
pub(super) type Broker = FakeBroker<State>;

/// The broker's contents.
#[derive(Default)]
pub(super) struct State {
    /// Pairs of principal and topic. Each allows reading, or denies it if the topic starts with `denied`.
    pub(super) rules: BTreeSet<(String, String)>,
    /// The salted passwords of users.
    pub(super) passwords: BTreeMap<String, Vec<u8>>,
    /// The requests, in their order.
    pub(super) requests: Vec<ApiKey>,
    /// The principal or topic for which rules are refused.
    pub(super) refused: Option<&'static str>,
    /// The error of those refusals, if not `InvalidRequest`.
    pub(super) refusal: Option<ErrorCode>,
}

impl Answers for State {
    fn answer(&mut self, frame: &[u8]) -> Vec<u8> {
        let mut reader = Reader::new(frame);
        let (api, header) = RequestHeader::read_frame(&mut reader).unwrap();
        let (version, correlation) = (header.request_api_version, header.correlation_id);
        self.requests.push(api);
        let framed = match api {
            ApiKey::ApiVersions => response_frame(&api_versions(&KEYS), version, correlation),
            ApiKey::DescribeAcls => response_frame(&self.describe_rules(), version, correlation),
            ApiKey::CreateAcls => {
                let request = CreateAclsRequest::read(&mut reader, version).unwrap();
                let results = request.creations.iter().map(|new| {
                    if self.refused.is_some_and(|name| name == new.principal || name == new.resource_name) {
                        return AclCreationResult {
                            error_code: self.refusal.unwrap_or(ErrorCode::InvalidRequest).into(),
                            ..Default::default()
                        };
                    }
                    self.rules.insert((new.principal.into_owned(), new.resource_name.into_owned()));
                    AclCreationResult::default()
                });
                let results = results.collect();
                response_frame(&CreateAclsResponse { results, ..Default::default() }, version, correlation)
            }
            ApiKey::DeleteAcls => {
                let request = DeleteAclsRequest::read(&mut reader, version).unwrap();
                let results = request.filters.iter().map(|filter| {
                    let rule = (filter.principal_filter.unwrap(), filter.resource_name_filter.unwrap());
                    assert!(self.rules.remove(&(rule.0.into_owned(), rule.1.into_owned())), "only what is there");
                    DeleteAclsFilterResult::default()
                });
                let filter_results = results.collect();
                response_frame(&DeleteAclsResponse { filter_results, ..Default::default() }, version, correlation)
            }
            ApiKey::DescribeUserScramCredentials => {
                let info = || vec![CredentialInfo { mechanism: 2, iterations: 4096, ..Default::default() }].into();
                let result = |user: &String| DescribeUserScramCredentialsResult {
                    user: user.clone().into(),
                    credential_infos: info(),
                    ..Default::default()
                };
                let results = self.passwords.keys().map(result).collect();
                let response = DescribeUserScramCredentialsResponse { results, ..Default::default() };
                response_frame(&response, version, correlation)
            }
            ApiKey::AlterUserScramCredentials => {
                let request = AlterUserScramCredentialsRequest::read(&mut reader, version).unwrap();
                let mut users = Vec::new();
                for new in &request.upsertions {
                    users.push(new.name.clone().into_owned());
                    self.passwords.insert(new.name.into_owned(), new.salted_password.into_owned());
                }
                for old in &request.deletions {
                    self.passwords.remove(&*old.name).expect("only what is there");
                    users.push(old.name.into_owned());
                }
                let result = |user: String| AlterUserScramCredentialsResult { user: user.into(), ..Default::default() };
                let results = users.into_iter().map(result).collect();
                let response = AlterUserScramCredentialsResponse { results, ..Default::default() };
                response_frame(&response, version, correlation)
            }
            other => panic!("{other:?} is not asked of brokers here"),
        };
        framed.unwrap().into_bytes()
    }
}

impl State {
    fn describe_rules(&self) -> DescribeAclsResponse<'static> {
        let resource = |(principal, topic): &(String, String)| DescribeAclsResource {
            resource_type: 2,
            resource_name: topic.clone().into(),
            pattern_type: 3,
            acls: vec![AclDescription {
                principal: principal.clone().into(),
                host: "*".into(),
                operation: 3,
                permission_type: if topic.starts_with("denied") { 2 } else { 3 },
            }]
            .into(),
        };
        DescribeAclsResponse { resources: self.rules.iter().map(resource).collect(), ..Default::default() }
    }
}
