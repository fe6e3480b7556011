//! Translates the plug-in's settings for each cloud. Without credentials among them, those of the environment apply.

use anyhow::{Result, bail, ensure};
use object_store::RetryConfig;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use ottla_config::broker::tiered::StoreConfig;

use crate::transport::Transport;

/// Few retries, because callers repeat their work anyway, and should learn why it failed.
fn retries(config: &StoreConfig) -> RetryConfig {
    RetryConfig { max_retries: 3, retry_timeout: config.timeout, ..RetryConfig::default() }
}

/// Returns the options that are set, by the client's keys.
fn options<K, const N: usize>(config: &StoreConfig, keys: [(&str, K); N]) -> impl Iterator<Item = (K, String)> {
    keys.into_iter().filter_map(|(name, key)| Some((key, config.options.get(name)?.to_owned())))
}

fn endpoint<'c>(config: &'c StoreConfig, name: &str) -> Result<Option<&'c str>> {
    let Some(url) = config.options.get(name) else { return Ok(None) };
    let is_valid = url.parse::<hyper::Uri>().is_ok_and(|url| matches!(url.scheme_str(), Some("http" | "https")));
    ensure!(is_valid, "storage.{name}: must be a URL that starts with http:// or https:// (got {url})");
    Ok(Some(url.trim_end_matches('/')))
}

pub(crate) fn s3(config: &StoreConfig) -> Result<AmazonS3Builder> {
    let keys = [
        ("s3.region", AmazonS3ConfigKey::Region),
        ("aws.access.key.id", AmazonS3ConfigKey::AccessKeyId),
        ("aws.secret.access.key", AmazonS3ConfigKey::SecretAccessKey),
        ("aws.session.token", AmazonS3ConfigKey::Token),
    ];
    let mut builder = options(config, keys)
        .fold(AmazonS3Builder::from_env(), |builder, (key, value)| builder.with_config(key, value));
    let is_in_host =
        config.options.get("s3.path.style.access.enabled").is_some_and(|text| text.eq_ignore_ascii_case("false"));
    if let Some(url) = endpoint(config, "s3.endpoint.url")? {
        let with_bucket = url.replacen("://", &format!("://{}.", config.location), 1);
        builder = builder.with_endpoint(if is_in_host { &with_bucket } else { url });
    }
    let builder = builder.with_bucket_name(&config.location).with_virtual_hosted_style_request(is_in_host);
    Ok(builder.with_retry(retries(config)).with_http_connector(Transport::new()))
}

pub(crate) fn gcs(config: &StoreConfig) -> Result<GoogleCloudStorageBuilder> {
    let keys = [
        ("gcs.credentials.json", GoogleConfigKey::ServiceAccountKey),
        ("gcs.credentials.path", GoogleConfigKey::ApplicationCredentials),
    ];
    let is_anonymous = options(config, keys).count() == 0
        && config.options.get("gcs.credentials.default").is_some_and(|text| text.eq_ignore_ascii_case("false"));
    let mut builder = options(config, keys)
        .fold(GoogleCloudStorageBuilder::from_env(), |builder, (key, value)| builder.with_config(key, value));
    if let Some(url) = endpoint(config, "gcs.endpoint.url")? {
        builder = builder.with_base_url(url);
    }
    let builder = builder.with_bucket_name(&config.location).with_skip_signature(is_anonymous);
    Ok(builder.with_retry(retries(config)).with_http_connector(Transport::new()))
}

pub(crate) fn azure(config: &StoreConfig) -> Result<MicrosoftAzureBuilder> {
    let keys = [
        ("azure.account.name", AzureConfigKey::AccountName),
        ("azure.account.key", AzureConfigKey::AccessKey),
        ("azure.sas.token", AzureConfigKey::SasKey),
    ];
    let mut builder = options(config, keys)
        .fold(MicrosoftAzureBuilder::from_env(), |builder, (key, value)| builder.with_config(key, value));
    let connection = config.options.get("azure.connection.string").unwrap_or_default();
    for (name, value) in connection.split(';').filter_map(|part| part.split_once('=')) {
        builder = match name {
            "AccountName" => builder.with_account(value),
            "AccountKey" => builder.with_access_key(value),
            "SharedAccessSignature" => builder.with_config(AzureConfigKey::SasKey, value),
            "BlobEndpoint" => builder.with_endpoint(value.to_owned()),
            "EndpointSuffix" if value != "core.windows.net" => bail!(
                "storage.azure.connection.string: EndpointSuffix must be core.windows.net (got {value}); use BlobEndpoint instead"
            ),
            _ => builder,
        };
    }
    if let Some(url) = endpoint(config, "azure.endpoint.url")? {
        builder = builder.with_endpoint(url.to_owned());
    }
    Ok(builder.with_container_name(&config.location).with_retry(retries(config)).with_http_connector(Transport::new()))
}
