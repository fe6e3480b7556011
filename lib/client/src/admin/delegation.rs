//! Acting for another user: delegation tokens (KIP-48, KIP-373), and the operations that the brokers allow this
//! connection's user (KIP-430).

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_authorization::{Code, Operation};
use ottla_vocabulary::{Secret, Timestamp};
use ottla_wire::create_delegation_token_request::CreatableRenewers;
use ottla_wire::describe_delegation_token_request::DescribeDelegationTokenOwner;
use ottla_wire::metadata_request::{MetadataRequest, MetadataRequestTopic};
use ottla_wire::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeClusterRequest, DescribeClusterResponse,
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, ErrorCode, ExpireDelegationTokenRequest,
    ExpireDelegationTokenResponse, MetadataResponse,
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
    /// The name of the user as whom its holder acts.
    pub owner: String,
    /// Its HMAC in base64.
    pub password: Secret,
    /// When it expires.
    pub expiry: Timestamp,
}

/// A token in the list of all tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedToken {
    /// The token.
    pub token: DelegationToken,
    /// The name of the user who has created it. Empty for brokers before 3.3.
    pub requester: String,
    /// When it was created.
    pub issued: Timestamp,
}

/// The operations that a user may perform on one resource.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Operations(i32);

/// Reads the bit field of a response.
impl From<i32> for Operations {
    fn from(bits: i32) -> Operations {
        Operations(bits)
    }
}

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
        self.create_renewable_token(Some(owner), None, lifetime).await
    }

    /// Creates a token for `owner`, or else for this connection's user. Only the owner and the `renewer` can expire it.
    ///
    /// # Errors
    /// See [`Admin::create_delegation_token`].
    pub async fn create_renewable_token(
        &mut self,
        owner: Option<&str>,
        renewer: Option<&str>,
        lifetime: Duration,
    ) -> Result<DelegationToken, ClientError> {
        let renewers =
            renewer.map(|name| CreatableRenewers { principal_type: USER.into(), principal_name: name.into() });
        let request = CreateDelegationTokenRequest {
            owner_principal_type: Some(owner.map_or("", |_| USER).into()),
            owner_principal_name: Some(owner.unwrap_or_default().into()),
            renewers: renewers.into_iter().collect(),
            max_lifetime_ms: i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX),
        };
        let answer = self.connection.call(&request).await?;
        let response: CreateDelegationTokenResponse<'_> = answer.read()?;
        check("CreateDelegationToken", response.error_code, None)?;
        Ok(token(&response.token_id, &response.principal_name, &response.hmac, response.expiry_timestamp_ms))
    }

    /// Revokes the token that has this password.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `DelegationTokenOwnerMismatch` unless this connection's user is the token's owner or
    /// a renewer, or with `DelegationTokenNotFound`.
    pub async fn expire_delegation_token(&mut self, password: &Secret) -> Result<(), ClientError> {
        // A password that is not base64 belongs to no token, which the broker reports.
        let hmac = STANDARD.decode(password.reveal()).unwrap_or_default();
        let request = ExpireDelegationTokenRequest { hmac: hmac.into(), expiry_time_period_ms: -1 };
        let answer = self.connection.call(&request).await?;
        let response: ExpireDelegationTokenResponse = answer.read()?;
        check("ExpireDelegationToken", response.error_code, None)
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
        Ok(owned.map(|one| token(&one.token_id, &one.principal_name, &one.hmac, one.expiry_timestamp)).collect())
    }

    /// Returns all tokens that this connection's user may see.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `DelegationTokenRequestNotAllowed` if the user is anonymous or has logged in with a
    /// token, or with `DelegationTokenAuthDisabled`.
    pub async fn all_delegation_tokens(&mut self) -> Result<Vec<DescribedToken>, ClientError> {
        let answer = self.connection.call(&DescribeDelegationTokenRequest { owners: None }).await?;
        let response: DescribeDelegationTokenResponse<'_> = answer.read()?;
        check("DescribeDelegationToken", response.error_code, None)?;
        let described = response.tokens.iter().map(|one| DescribedToken {
            token: token(&one.token_id, &one.principal_name, &one.hmac, one.expiry_timestamp),
            requester: one.token_requester_principal_name.into_owned(),
            issued: Timestamp(one.issue_timestamp),
        });
        Ok(described.collect())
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

fn token(id: &str, owner: &str, hmac: &[u8], expiry_ms: i64) -> DelegationToken {
    DelegationToken {
        id: id.to_owned(),
        owner: owner.to_owned(),
        password: ottla_sasl::token_password(hmac),
        expiry: Timestamp(expiry_ms),
    }
}
