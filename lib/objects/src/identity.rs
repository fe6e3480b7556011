//! The process's identity in AWS, for services other than S3. It is found and renewed like that of a bucket.

use std::sync::Arc;

use object_store::aws::{AmazonS3Builder, AwsCredential, AwsCredentialProvider};
use object_store::{RetryConfig, StaticCredentialProvider};
use ottla_config::value::Secret;

use crate::redact;
use crate::transport::Transport;

/// A source of keys.
#[derive(Debug)]
pub struct AwsIdentity(AwsCredentialProvider);

/// The keys that sign a request.
#[derive(Debug)]
pub struct AwsKeys {
    /// The access key id.
    pub id: String,
    /// The secret access key.
    pub secret: Secret,
    /// The session token of temporary keys.
    pub token: Option<Secret>,
}

impl AwsIdentity {
    /// Chooses the keys in the environment, a web identity, the container's role or the machine's role, in this order.
    /// It sends no request.
    ///
    /// # Errors
    /// If the variables are incomplete.
    pub fn from_env(region: &str) -> Result<AwsIdentity, String> {
        // Callers repeat their login anyway, and should learn why it failed.
        let retries = RetryConfig { max_retries: 1, ..RetryConfig::default() };
        // The library offers its credentials only through the client of a bucket.
        let builder = AmazonS3Builder::from_env().with_bucket_name("unused").with_region(region).with_retry(retries);
        let bucket =
            builder.with_http_connector(Transport::new()).build().map_err(|error| redact(&error.to_string()))?;
        Ok(AwsIdentity(Arc::clone(bucket.credentials())))
    }

    /// Returns an identity whose keys never change.
    pub fn fixed(id: &str, secret: &str) -> AwsIdentity {
        let keys = AwsCredential { key_id: id.to_owned(), secret_key: secret.to_owned(), token: None };
        AwsIdentity(Arc::new(StaticCredentialProvider::new(keys)))
    }

    /// Returns the current keys.
    ///
    /// # Errors
    /// If AWS does not give any. The message has no secret.
    pub async fn keys(&self) -> Result<AwsKeys, String> {
        let keys = self.0.get_credential().await.map_err(|error| redact(&error.to_string()))?;
        let token = keys.token.as_deref().map(Secret::new);
        Ok(AwsKeys { id: keys.key_id.clone(), secret: Secret::new(keys.secret_key.as_str()), token })
    }
}
