//! Connects to the old cluster as the mirror does, and finds the schema registries of both clusters.

use std::path::Path;

use anyhow::{Context, Result, anyhow};
use clap::Args;
use ottla_client::Admin;
use ottla_config::Properties;
use ottla_http_plan::{RegistryApi, Trust};
use ottla_mirror::schemas::Registry;
use ottla_mirroring::{Config, Settings};

use crate::clusters::Target;
use crate::{address, login, services};

/// The old cluster.
#[derive(Debug)]
pub(super) struct Source {
    /// The content of the file that `--from` names.
    pub(super) properties: Config,
    pub(super) admin: Admin,
}

/// The option that selects the new cluster's registry.
#[derive(Debug, Args)]
pub(super) struct NewRegistry {
    /// The new schema registry's URL, or the name of a local one [default: that of the context, or of `ottla up`].
    #[arg(long, value_name = "URL")]
    registry: Option<String>,
}

/// The address of a registry, and the credentials for it.
#[derive(Default)]
pub(super) struct RegistryAccess {
    pub(super) url: String,
    pub(super) user_info: Option<String>,
    /// The token and the CA of a registry of `ottla up`. The operator gives them to the mirror, so they belong in no manifest.
    pub(super) local: Option<RegistryApi>,
    /// The trusted CAs, as PEM text.
    pub(super) certificates: Option<String>,
    /// The most requests per second, if that is not the default.
    pub(super) rate: Option<u32>,
    /// The way of this process to a registry on Kubernetes, which belongs in no manifest either.
    pub(super) tunneled: Option<Box<RegistryAccess>>,
}

/// Connects to the cluster that a client's file describes.
///
/// # Errors
/// If the file is invalid, or the cluster cannot be reached.
pub(super) async fn connect(file: &Path) -> Result<Source> {
    let mut loaded = login::load(Some(file), &[])?;
    login::read_pipes(&mut loaded)?;
    if loaded.get("bootstrap.servers").is_some_and(|listed| !address::list(listed).is_empty()) {
        let addresses = address::choose(&[], &loaded, false).with_context(|| file.display().to_string())?;
        loaded.set("bootstrap.servers", addresses.join(","));
    }
    let properties: Config = loaded.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    if ottla_mirroring::client::uses_iam(&properties) {
        // Only the mirror's reader honors this key.
        loaded.remove("sasl.client.callback.handler.class");
    }
    let read =
        ottla_endpoint::check(&loaded).and_then(|()| Ok(ottla_mirror::read_endpoint(&properties, "ottla-migrate")?));
    let endpoint = read.with_context(|| file.display().to_string())?;
    login::note_verification(&loaded, &endpoint.settings);
    let admin = Box::pin(Admin::connect(&endpoint.bootstrap, endpoint.settings)).await;
    Ok(Source { properties, admin: admin.context("connect to the old cluster")? })
}

/// Returns the registry that a client's properties name in `schema.registry.url`.
///
/// # Errors
/// If its URL or its trust store is invalid.
pub(super) fn registry(properties: &Config) -> Result<Option<Registry>> {
    RegistryAccess::read(&properties.iter().collect())?.map(|access| access.open()).transpose()
}

impl NewRegistry {
    /// Returns the registry of the option, of the target's properties, or else at `default_url`.
    ///
    /// # Errors
    /// If its URL or its trust store is invalid.
    pub(super) fn open(&self, state: &Path, target: &Target, default_url: Option<&str>) -> Result<Option<Registry>> {
        self.access(state, target, default_url)?.map(|access| access.open()).transpose()
    }

    /// Like [`NewRegistry::access`], but falls back to the only registry of the new cluster.
    pub(super) fn find(
        &self,
        state: &Path,
        target: &Target,
        default_url: Option<&str>,
    ) -> Result<Option<RegistryAccess>> {
        match self.access(state, target, default_url)? {
            None => self.access(state, target, services::registry_url(state, target, None)?.as_deref()),
            found => Ok(found),
        }
    }

    /// Like [`NewRegistry::open`], without a client. As in `ottla schemas`, a stored login goes only to the stored URL.
    pub(super) fn access(
        &self,
        state: &Path,
        target: &Target,
        default_url: Option<&str>,
    ) -> Result<Option<RegistryAccess>> {
        let given = match self.registry.as_deref() {
            Some(name) if !name.contains(':') => services::registry_url(state, target, Some(name))?,
            url => url.map(str::to_owned),
        };
        let given = given.as_deref();
        let (properties, _) = target.properties()?;
        let stored = RegistryAccess::read(&properties)?.filter(|stored| given.is_none_or(|url| url == stored.url));
        let url = given.or(default_url).filter(|url| !url.is_empty());
        let named = |url: &str| RegistryAccess { url: url.to_owned(), ..RegistryAccess::default() };
        let Some(mut access) = stored.or_else(|| url.map(named)) else { return Ok(None) };
        if let Some(route) = target.route()?
            && let Some(keys) = services::kubernetes::registry_at(&route, &properties, &access.url)?
        {
            access.tunneled = RegistryAccess::read(&keys)?.map(Box::new);
        }
        // Only the old registry shares a rate limit with applications.
        access.rate.get_or_insert(u32::MAX);
        Ok(Some(RegistryAccess { local: services::local::registry_at(state, &access.url)?, ..access }))
    }
}

impl RegistryAccess {
    /// Reads the keys of Confluent's clients or of a context. Of several URLs, the first is used.
    pub(super) fn read(properties: &Properties) -> Result<Option<RegistryAccess>> {
        let Some((_, keys)) = services::registry_in(properties).pop() else { return Ok(None) };
        let Some(url) = ottla_mirroring::settings::list(keys.get("url").unwrap_or_default()).next() else {
            return Ok(None);
        };
        let certificates = match keys.get("ssl.truststore.location").map(str::trim) {
            Some(file) => {
                Some(ottla_text::read(file).with_context(|| format!("read the registry's CAs as PEM from {file}"))?)
            }
            None => keys.get("ssl.truststore.certificates").map(str::to_owned),
        };
        let login = keys.get("username").zip(keys.get("password"));
        let user_info = login.map(|(user, password)| format!("{user}:{password}"));
        let rate = keys.get("requests.per.second").map(|text| {
            let rule = "schema.registry.requests.per.second: must be a whole number of at least 1";
            text.trim().parse().ok().filter(|rate| 1 <= *rate).with_context(|| format!("{rule}; got {text:?}"))
        });
        let rate = rate.transpose()?;
        Ok(Some(RegistryAccess { url: url.to_owned(), user_info, certificates, rate, ..RegistryAccess::default() }))
    }

    /// Returns a client. Nothing is contacted yet.
    pub(super) fn open(&self) -> Result<Registry> {
        let registry = self.tunneled.as_deref().unwrap_or(self).client()?;
        Ok(self.rate.into_iter().fold(registry, Registry::with_rate))
    }

    fn client(&self) -> Result<Registry> {
        let login =
            self.user_info.clone().or_else(|| Some(format!("operator:{}", self.local.as_ref()?.token.as_ref()?)));
        let authorities = match &self.local {
            Some(RegistryApi { trust: Some(Trust::Authorities(pem)), .. }) => Some(pem.as_str()),
            _ => None,
        };
        Registry::new(&self.url, login.as_deref(), self.certificates.as_deref().or(authorities))
            .map_err(|why| anyhow!("schema registry: {why}"))
    }
}

/// Returns whether a topic is a registry's log, and the owner has not narrowed the migration to other topics.
pub(super) fn selects_schemas(settings: &Settings, topic: &str) -> bool {
    topic == "_schemas" && settings.topics.include.matches(topic)
}
