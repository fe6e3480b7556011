//! The login to Amazon MSK.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use ottla_client::Secret;
use ottla_mirror::iam::{endpoint, presign, region_of};
use ottla_mirror::{Config, Endpoint, SettingError};
use ottla_objects::{AwsIdentity, AwsKeys};

/// Reads settings with fixed keys. No test connects to the endpoint.
fn read(protocol: &str, options: &str) -> Result<Endpoint, SettingError> {
    let jaas = format!("software.amazon.msk.auth.iam.IAMLoginModule required {options};");
    let entries = [
        ("bootstrap.servers", "127.0.0.1:1"),
        ("security.protocol", protocol),
        ("sasl.mechanism", "AWS_MSK_IAM"),
        ("sasl.jaas.config", jaas.as_str()),
    ];
    let config = Config::from(entries.map(|(key, value)| (key.to_owned(), value.to_owned())));
    endpoint(&config, "mirror", |_| Ok(AwsIdentity::fixed("AKIDEXAMPLE", "secret")))
}

/// The signatures are from aws-msk-iam-sasl-signer-python 1.0.2.
#[test]
fn the_signature_is_that_of_amazons_signer() {
    for (token, signature) in [
        (None, "76ad239a4339d5ea580ea144df66b1d6582ff7d728236d4794c84304d1084ad3"),
        (Some("a/b+c= ~"), "d1da6319bede51b33ddf45c0a2f9a537ff65145dd1401e01e8a0ac5251933623"),
    ] {
        let keys = AwsKeys { id: "AKIDEXAMPLE".into(), secret: Secret::new("secret"), token: token.map(Secret::new) };
        let url = presign(&keys, "eu-west-1", Timestamp::from_second(1_700_000_000).unwrap());
        assert!(url.ends_with(&format!("&X-Amz-Signature={signature}")), "{url}");
    }
}

#[tokio::test]
async fn the_token_is_the_encoded_url() {
    let tokens = read("SASL_SSL", "awsRegion=eu-west-1").unwrap().settings.tokens.unwrap();
    let url = URL_SAFE_NO_PAD.decode(tokens.token().await.unwrap().token.reveal()).unwrap();
    assert!(url.starts_with(b"https://kafka.eu-west-1.amazonaws.com/?Action=kafka-cluster%3AConnect&"));
}

#[test]
fn only_the_addresses_of_msk_tell_a_region() {
    for (address, region) in [
        ("b-1.shop.c2.kafka.eu-west-1.amazonaws.com:9098", Some("eu-west-1")),
        ("boot-a.c1.kafka-serverless.us-east-2.amazonaws.com:9098", Some("us-east-2")),
        ("shop.eu-west-1.elb.amazonaws.com:9098", None),
    ] {
        assert_eq!(region_of(address).as_deref(), region);
    }
}

#[test]
fn an_unusable_setting_is_named() {
    for (protocol, options, expected) in [
        ("SASL_PLAINTEXT", "", "must be SASL_SSL"),
        ("SASL_SSL", "awsRoleArn=a", "option awsRoleArn is not supported"),
        ("SASL_SSL", "awsRegion=a.b", "option awsRegion must name"),
    ] {
        let error = read(protocol, options).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
