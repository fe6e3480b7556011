//! Logs in to Amazon MSK with an identity of IAM. Its brokers accept a presigned URL as the token of OAUTHBEARER, so the
//! settings of the mechanism `AWS_MSK_IAM` lead to that login too.

use std::sync::Arc;

use aws_lc_rs::{digest, hmac};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use ottla_client::{AccessToken, PendingToken, Secret, TokenSource};
use ottla_config::jaas::LoginModule;
use ottla_http_client::USER_AGENT;
use ottla_mirroring::{Config, SettingError, client};
use ottla_objects::{AwsIdentity, AwsKeys};

use super::{Endpoint, escape};

const JAAS: &str = "sasl.jaas.config";
const ALGORITHM: &str = "AWS4-HMAC-SHA256";

#[derive(Debug)]
struct Signer {
    identity: AwsIdentity,
    region: String,
}

/// Reads the settings of a client that uses IAM. `identify` takes the region.
pub fn endpoint(
    config: &Config,
    client_id: &str,
    identify: fn(&str) -> Result<AwsIdentity, String>,
) -> Result<Endpoint, SettingError> {
    let protocol = config.get("security.protocol").map_or("PLAINTEXT", |protocol| protocol.trim());
    if !protocol.eq_ignore_ascii_case("SASL_SSL") {
        let message = format!("must be SASL_SSL, because anyone who reads IAM's token can use it; got {protocol:?}");
        return Err(SettingError::new("security.protocol", message));
    }
    client::unsupported_login(config).map_or(Ok(()), Err)?;
    let endpoint = Endpoint::without_login(&config.iter().collect(), client_id);
    let mut endpoint = endpoint.map_err(|error| SettingError::new(error.key, error.message))?;
    let module = config.get(JAAS).map(|text| LoginModule::parse(text)).transpose();
    let module = module.map_err(|why| SettingError::new(JAAS, why))?;
    let region = module
        .and_then(|module| module.options.get("awsRegion").map(|region| region.reveal().to_owned()))
        .or_else(|| endpoint.bootstrap.iter().find_map(|address| region_of(address)))
        .or_else(|| std::env::var("AWS_REGION").ok())
        // The region becomes a part of the host that receives a web identity's token.
        .filter(|name| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-'))
        .ok_or_else(|| SettingError::new(JAAS, "option awsRegion must name the brokers' region, such as eu-west-1"))?;
    let identity = identify(&region).map_err(|why| SettingError::new("sasl.mechanism", no_keys(&why)))?;
    endpoint.settings.tokens = Some(Arc::new(Signer { identity, region }));
    Ok(endpoint)
}

impl TokenSource for Signer {
    fn token(&self) -> PendingToken<'_> {
        Box::pin(async {
            let keys = self.identity.keys().await.map_err(|why| no_keys(&why))?;
            let url = format!("{}&User-Agent={}", presign(&keys, &self.region, Timestamp::now()), escape(USER_AGENT));
            Ok(AccessToken { token: Secret::new(URL_SAFE_NO_PAD.encode(url)), extensions: Vec::new() })
        })
    }

    /// Does nothing, because each login signs a new token.
    fn on_refused(&self, _token: &Secret) {}
}

/// Returns the region in an address such as `b-1.shop.c2.kafka.eu-west-1.amazonaws.com:9098`.
pub fn region_of(address: &str) -> Option<String> {
    let mut labels = address.split_once(".amazonaws.com")?.0.rsplit('.');
    let region = labels.next()?;
    labels.next()?.starts_with("kafka").then(|| region.to_owned())
}

fn no_keys(why: &str) -> String {
    format!(
        "cannot get AWS credentials: {why}; give a role to the pod or the machine, or set the variables that \
         `aws configure export-credentials --format env` prints"
    )
}

/// Returns the URL that allows connecting for 15 minutes, with a signature of version 4.
pub fn presign(keys: &AwsKeys, region: &str, now: Timestamp) -> String {
    let host = format!("kafka.{region}.amazonaws.com");
    let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
    let scope = format!("{}/{region}/kafka-cluster/aws4_request", &time[..8]);
    let credential = escape(&format!("{}/{scope}", keys.id));
    let session = keys.token.as_ref().map(|token| format!("&X-Amz-Security-Token={}", escape(token.reveal())));
    // The parameters must be sorted by name.
    let query = format!(
        "Action=kafka-cluster%3AConnect&X-Amz-Algorithm={ALGORITHM}&X-Amz-Credential={credential}&X-Amz-Date={time}\
         &X-Amz-Expires=900{}&X-Amz-SignedHeaders=host",
        session.unwrap_or_default()
    );
    let hash = |text: &str| hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref());
    let request = format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{}", hash(""));
    let signed = format!("{ALGORITHM}\n{time}\n{scope}\n{}", hash(&request));
    let secret = format!("AWS4{}", keys.secret.reveal()).into_bytes();
    let signature = scope.split('/').chain([signed.as_str()]).fold(secret, |key, part| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
    });
    format!("https://{host}/?{query}&X-Amz-Signature={}", hex(&signature))
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
