//! Acting for another user: delegation tokens (KIP-48, KIP-373), and the operations that the brokers allow this
//! connection's user (KIP-430).

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_authorization::{Code, Operation};
use ottla_vocabulary::{Secret, Timestamp};
use ottla_wire::describe_delegation_token_request::DescribeDelegationTokenOwner;
use ottla_wire::metadata_request::{MetadataRequest, MetadataRequestTopic};
use ottla_wire::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeClusterRequest, DescribeClusterResponse,
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, ErrorCode, MetadataResponse,
};

use super::{Admin, check};
use crate::error::ClientError;

/// The only type of principal that can own a token.
const USER: &str = "User";

/// A delegation token. To log in with it, use its id and password with SCRAM, and set
/// [`Settings::is_token_login`](super::Settings::is_token_login).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegationToken {
    /// Its id.
    pub id: String,
    /// Its HMAC in base64.
    pub password: Secret,
    /// When it expires.
    pub expiry: Timestamp,
}

/// The operations that a user may perform on one resource.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Operations(i32);

impl Operations {
    /// Returns whether this operation is allowed.
    pub fn contains(self, operation: Operation) -> bool {
        // The highest bit alone means that the broker has not reported anything.
        self.0 & (1 << operation.code()) != 0
    }
}

impl Admin {
    /// Creates a token with which its holder acts as the user `owner`, for at most `lifetime`.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `DelegationTokenAuthorizationFailed` without `CreateTokens` on that user, or with
    /// `DelegationTokenAuthDisabled`.
    pub async fn create_delegation_token(
        &mut self,
        owner: &str,
        lifetime: Duration,
    ) -> Result<DelegationToken, ClientError> {
        let request = CreateDelegationTokenRequest {
            owner_principal_type: Some(USER.into()),
            owner_principal_name: Some(owner.into()),
            max_lifetime_ms: i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX),
            ..Default::default()
        };
        let answer = self.connection.call(&request).await?;
        let response: CreateDelegationTokenResponse<'_> = answer.read()?;
        check("CreateDelegationToken", response.error_code, None)?;
        Ok(token(&response.token_id, &response.hmac, response.expiry_timestamp_ms))
    }

    /// Returns the tokens of the user `owner` that this connection's user may see, such as those that it has created.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn delegation_tokens(&mut self, owner: &str) -> Result<Vec<DelegationToken>, ClientError> {
        let owners = vec![DescribeDelegationTokenOwner { principal_type: USER.into(), principal_name: owner.into() }];
        let answer = self.connection.call(&DescribeDelegationTokenRequest { owners: Some(owners.into()) }).await?;
        let response: DescribeDelegationTokenResponse<'_> = answer.read()?;
        check("DescribeDelegationToken", response.error_code, None)?;
        // Brokers also list the tokens that the user has requested or may renew.
        let owned = response.tokens.iter().filter(|one| one.principal_type == USER && one.principal_name == owner);
        Ok(owned.map(|one| token(&one.token_id, &one.hmac, one.expiry_timestamp)).collect())
    }

    /// Returns what this connection's user may do with each of these topics, which need not exist.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn topic_operations(&mut self, names: &[&str]) -> Result<BTreeMap<String, Operations>, ClientError> {
        let topics = names.iter().map(|name| MetadataRequestTopic { name: Some((*name).into()), ..Default::default() });
        let request = MetadataRequest {
            topics: Some(topics.collect()),
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..Default::default()
        };
        let answer = self.connection.call(&request).await?;
        let response: MetadataResponse<'_> = answer.read()?;
        check("Metadata", response.error_code, None)?;
        let operations = response.topics.iter().map(|topic| {
            let is_denied = ErrorCode::from(topic.error_code) == ErrorCode::TopicAuthorizationFailed;
            let operations = Operations(if is_denied { 0 } else { topic.topic_authorized_operations });
            (topic.name.unwrap_or_default().into_owned(), operations)
        });
        Ok(operations.collect())
    }

    /// Returns what this connection's user may do with the cluster.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn cluster_operations(&mut self) -> Result<Operations, ClientError> {
        let request = DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() };
        let answer = self.connection.call(&request).await?;
        let response: DescribeClusterResponse<'_> = answer.read()?;
        check("DescribeCluster", response.error_code, response.error_message.as_deref())?;
        Ok(Operations(response.cluster_authorized_operations))
    }
}

fn token(id: &str, hmac: &[u8], expiry_ms: i64) -> DelegationToken {
    DelegationToken { id: id.to_owned(), password: ottla_sasl::token_password(hmac), expiry: Timestamp(expiry_ms) }
}
