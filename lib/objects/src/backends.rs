//! Translates the plug-in's settings for each cloud. Without credentials among them, those of the environment apply.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use hyper::Uri;
use object_store::RetryConfig;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use ottla_config::broker::tiered::StoreConfig;

use crate::federation::{self, Federation};
use crate::transport::Transport;

/// Few retries, because callers repeat their work anyway, and should learn why it failed.
fn retries(config: &StoreConfig) -> RetryConfig {
    RetryConfig { max_retries: 3, retry_timeout: config.timeout, ..RetryConfig::default() }
}

/// Returns the options that are set, by the client's keys.
fn options<K, const N: usize>(config: &StoreConfig, keys: [(&str, K); N]) -> impl Iterator<Item = (K, String)> {
    keys.into_iter().filter_map(|(name, key)| Some((key, config.options.get(name)?.to_owned())))
}

fn is_false(config: &StoreConfig, name: &str) -> bool {
    config.options.get(name).is_some_and(|text| text.eq_ignore_ascii_case("false"))
}

fn endpoint<'c>(config: &'c StoreConfig, name: &str) -> Result<Option<&'c str>> {
    let Some(url) = config.options.get(name) else { return Ok(None) };
    let is_valid = url.parse::<Uri>().is_ok_and(|url| matches!(url.scheme_str(), Some("http" | "https")));
    let shown = url.split('?').next().and_then(|url| url.rsplit('@').next()).unwrap_or_default();
    ensure!(is_valid, "storage.{name}: must be a URL that starts with http:// or https:// (got {shown})");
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
    // A bucket with Object Lock requires a checksum. This one is free, because the signature needs the same hash.
    if !is_false(config, "aws.checksum.check.enabled")
        && builder.get_config_value(&AmazonS3ConfigKey::Checksum).is_none()
    {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    let is_in_host = is_false(config, "s3.path.style.access.enabled");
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
    let is_anonymous = options(config, keys).count() == 0 && is_false(config, "gcs.credentials.default");
    let mut builder = options(config, keys)
        .fold(GoogleCloudStorageBuilder::from_env(), |builder, (key, value)| builder.with_config(key, value));
    let transport = Transport::new();
    if let Some((origin, content)) = google_credentials(&builder)? {
        let file = federation::parse(&content).context(origin.clone())?;
        if file["type"] == "external_account" {
            // The library would fail to parse these credentials, and cannot be made to forget them.
            let kept = [GoogleConfigKey::BaseUrl, GoogleConfigKey::DisableBulkDelete].into_iter();
            let kept = kept.filter_map(|key| Some((key, builder.get_config_value(&key)?)));
            let fresh =
                kept.fold(GoogleCloudStorageBuilder::new(), |fresh, (key, value)| fresh.with_config(key, value));
            builder = fresh.with_credentials(Arc::new(Federation::new(file, transport.clone()).context(origin)?));
        }
    }
    if let Some(url) = endpoint(config, "gcs.endpoint.url")? {
        builder = builder.with_base_url(url);
    }
    let builder = builder.with_bucket_name(&config.location).with_skip_signature(is_anonymous);
    Ok(builder.with_retry(retries(config)).with_http_connector(transport))
}

/// Returns the origin and the content of the credentials that the library would choose, if they may be a federation's.
fn google_credentials(builder: &GoogleCloudStorageBuilder) -> Result<Option<(String, String)>> {
    if let Some(content) = builder.get_config_value(&GoogleConfigKey::ServiceAccountKey) {
        return Ok(Some(("storage.gcs.credentials.json".to_owned(), content)));
    }
    let mut others = [GoogleConfigKey::ServiceAccount, GoogleConfigKey::BearerToken].into_iter();
    if others.any(|key| builder.get_config_value(&key).is_some()) {
        return Ok(None);
    }
    let of_gcloud = || {
        let path = Path::new(&std::env::var_os("HOME")?).join(".config/gcloud/application_default_credentials.json");
        path.exists().then_some(path)
    };
    let named = builder.get_config_value(&GoogleConfigKey::ApplicationCredentials).map(PathBuf::from);
    let Some(path) = named.or_else(of_gcloud) else { return Ok(None) };
    // A user who mistakes `.path` for `.json` puts the private key where the path belongs.
    let shown = path.to_str().filter(|path| !path.contains(['{', '\n'])).unwrap_or("a file whose name is no path");
    let origin = format!("Google's credentials in {shown}");
    let content = ottla_text::read(&path).with_context(|| format!("read {origin}"))?;
    Ok(Some((origin, content)))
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
    for (name, value) in connection.split(';').filter_map(|part| part.trim().split_once('=')) {
        builder = match name {
            "AccountName" => builder.with_account(value),
            "AccountKey" => builder.with_access_key(value),
            "SharedAccessSignature" => builder.with_config(AzureConfigKey::SasKey, value),
            "BlobEndpoint" => builder.with_endpoint(value.trim_end_matches('/').to_owned()),
            "EndpointSuffix" if value != "core.windows.net" => bail!(
                "storage.azure.connection.string: EndpointSuffix must be core.windows.net (got {value}); use BlobEndpoint instead"
            ),
            _ => builder,
        };
    }
    if let Some(url) = endpoint(config, "azure.endpoint.url")? {
        builder = builder.with_endpoint(url.to_owned());
    }
    // A shared access signature comes without the account's name, which the library requires.
    if builder.get_config_value(&AzureConfigKey::AccountName).is_none()
        && let Some(account) = builder.get_config_value(&AzureConfigKey::Endpoint).as_deref().and_then(azure_account)
    {
        builder = builder.with_account(account);
    }
    Ok(builder.with_container_name(&config.location).with_retry(retries(config)).with_http_connector(Transport::new()))
}

/// Returns the account of an endpoint: the first part of its path for an emulator, and otherwise that of its host.
fn azure_account(endpoint: &str) -> Option<String> {
    let url: Uri = endpoint.parse().ok()?;
    let in_path = url.path().split('/').find(|part| !part.is_empty());
    in_path.or_else(|| url.host()?.split('.').next()).map(str::to_owned)
}
