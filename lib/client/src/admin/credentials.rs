//! Lists and changes SCRAM credentials. Brokers receive only the salted password, never the password itself.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

pub use ottla_sasl::Credential;
use ottla_sasl::{ITERATIONS_MIN, salted_password};
use ottla_vocabulary::{ScramMechanism, Secret};
use ottla_wire::alter_user_scram_credentials_request::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_wire::{
    AlterUserScramCredentialsResponse, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
};

use super::{Admin, check};
use crate::batch::Answers;
use crate::error::ClientError;

/// The start of the name of a credential with which Ottla's operator marks a super user whose password comes from a KafkaUser.
/// The user's name follows. Brokers store it, and no KafkaUser can have such a name.
pub const MARK_PREFIX: &str = "KafkaUser:";

/// A credential to set, in the form that brokers accept.
#[derive(Clone, PartialEq, Eq)]
pub struct NewCredential {
    user: String,
    mechanism: ScramMechanism,
    salt: Vec<u8>,
    salted_password: Vec<u8>,
}

impl NewCredential {
    /// Derives the credential of a user from its password. Takes milliseconds by design. `salt` must be random.
    pub fn new(user: &str, mechanism: ScramMechanism, password: &Secret, salt: Vec<u8>) -> NewCredential {
        let salted_password = salted_password(mechanism, password.reveal(), &salt, ITERATIONS_MIN);
        NewCredential { user: user.to_owned(), mechanism, salt, salted_password }
    }
}

/// Omits the salted password, which is enough to log in.
impl fmt::Debug for NewCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NewCredential({}, {})", self.user, self.mechanism)
    }
}

impl Admin {
    /// Returns the mechanisms for which each user has a password.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn scram_credentials(&mut self) -> Result<BTreeMap<String, BTreeSet<ScramMechanism>>, ClientError> {
        const REQUEST: &str = "DescribeUserScramCredentials";
        let answer =
            self.connection.call(&DescribeUserScramCredentialsRequest { users: None, include_keys: false }).await?;
        let response: DescribeUserScramCredentialsResponse<'_> = answer.read()?;
        check(REQUEST, response.error_code, response.error_message.as_deref())?;
        let mut found = BTreeMap::new();
        for result in &response.results {
            check(REQUEST, result.error_code, result.error_message.as_deref())?;
            let mechanisms =
                result.credential_infos.iter().filter_map(|info| ScramMechanism::from_code(info.mechanism));
            found.insert(result.user.into_owned(), mechanisms.collect());
        }
        Ok(found)
    }

    /// Sets and deletes passwords in one request, with at most one change per user and mechanism.
    ///
    /// # Errors
    /// See [`ClientError`]. Errors for individual users are in the returned map, such as `ResourceNotFound` for
    /// deleting a password that does not exist.
    pub async fn alter_scram_credentials(
        &mut self,
        set: &[NewCredential],
        delete: &[(&str, ScramMechanism)],
    ) -> Result<Answers<()>, ClientError> {
        let upsertion = |new: &NewCredential| ScramCredentialUpsertion {
            name: new.user.clone().into(),
            mechanism: new.mechanism.code(),
            iterations: ITERATIONS_MIN as i32,
            salt: new.salt.clone().into(),
            salted_password: new.salted_password.clone().into(),
            ..Default::default()
        };
        let deletion = |(user, mechanism): &(&str, ScramMechanism)| ScramCredentialDeletion {
            name: (*user).to_owned().into(),
            mechanism: mechanism.code(),
        };
        let request = AlterUserScramCredentialsRequest {
            deletions: delete.iter().map(deletion).collect(),
            upsertions: set.iter().map(upsertion).collect(),
        };
        let answer = self.connection.call(&request).await?;
        let response: AlterUserScramCredentialsResponse<'_> = answer.read()?;
        let answers = response.results.iter().map(|result| {
            let answer = check("AlterUserScramCredentials", result.error_code, result.error_message.as_deref());
            (result.user.into_owned(), answer)
        });
        Ok(answers.collect())
    }

    /// Returns every user's credentials as the brokers store them. The salt and the keys are empty unless the broker is
    /// Ottla, the connection uses the inter-broker listener, and the caller has ClusterAction.
    ///
    /// # Errors
    /// If the request fails or is not authorized.
    pub async fn stored_credentials(&mut self) -> Result<Vec<(String, ScramMechanism, Credential)>, ClientError> {
        const REQUEST: &str = "DescribeUserScramCredentials";
        let request = DescribeUserScramCredentialsRequest { users: None, include_keys: true };
        let answer = self.connection.call(&request).await?;
        let response: DescribeUserScramCredentialsResponse<'_> = answer.read()?;
        check(REQUEST, response.error_code, response.error_message.as_deref())?;
        let mut found = Vec::new();
        for result in &response.results {
            check(REQUEST, result.error_code, result.error_message.as_deref())?;
            found.extend(result.credential_infos.iter().filter_map(|info| {
                let credential = Credential {
                    salt: info.salt.into_owned(),
                    stored_key: info.stored_key.into_owned(),
                    server_key: info.server_key.into_owned(),
                    iterations: info.iterations.unsigned_abs(),
                };
                Some((result.user.to_string(), ScramMechanism::from_code(info.mechanism)?, credential))
            }));
        }
        Ok(found)
    }

    /// Sets a credential that [`Admin::stored_credentials`] has returned.
    ///
    /// # Errors
    /// If the request fails or is not authorized, or the controller is not Ottla.
    pub async fn set_stored_credential(
        &mut self,
        user: &str,
        mechanism: ScramMechanism,
        credential: &Credential,
    ) -> Result<(), ClientError> {
        let upsertion = ScramCredentialUpsertion {
            name: user.into(),
            mechanism: mechanism.code(),
            iterations: i32::try_from(credential.iterations).unwrap_or(i32::MAX),
            salt: (&credential.salt).into(),
            stored_key: (&credential.stored_key).into(),
            server_key: (&credential.server_key).into(),
            ..Default::default()
        };
        let request = AlterUserScramCredentialsRequest { upsertions: vec![upsertion].into(), ..Default::default() };
        let answer = self.connection.call(&request).await?;
        let response: AlterUserScramCredentialsResponse<'_> = answer.read()?;
        let mut results = response.results.iter();
        results.try_for_each(|one| check("AlterUserScramCredentials", one.error_code, one.error_message.as_deref()))
    }
}
