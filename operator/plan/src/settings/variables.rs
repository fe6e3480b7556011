//! Reads settings from the operator's environment variables. `ottla` finds the same variables in its Deployment.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::users::IGNORED_USERS;

use super::{ARCHITECTURE, KeyPattern, Settings, WATCHED_NAMESPACES};
use crate::rules::settling;
use crate::settings::ConsoleSettings;

/// Typed access to the variables that a function returns by name. An empty variable counts as unset.
pub struct Variables<'a>(pub &'a dyn Fn(&str) -> Option<String>);

/// A variable whose value breaks a rule.
#[derive(Debug, thiserror::Error)]
#[error("{name} is {value:?} and must be {rule}")]
pub struct InvalidVariable {
    name: String,
    value: String,
    rule: String,
}

impl Variables<'_> {
    /// Reads the settings that affect plans.
    ///
    /// # Errors
    /// When a variable has an invalid value.
    pub fn settings(&self) -> Result<Settings, InvalidVariable> {
        let defaults = Settings::default();
        let network_policies = self.flag("STRIMZI_NETWORK_POLICY_GENERATION", true)?;
        Ok(Settings {
            image: self.text("OTTLA_BROKER_IMAGE").unwrap_or(defaults.image),
            connect_image: self.text("OTTLA_CONNECT_IMAGE").unwrap_or(defaults.connect_image),
            mirror_image: self.text("OTTLA_MIRROR_IMAGE").unwrap_or(defaults.mirror_image),
            http_image: self.text("OTTLA_HTTP_IMAGE").unwrap_or(defaults.http_image),
            image_pull_policy: self.text("STRIMZI_IMAGE_PULL_POLICY").map(pull_policy),
            image_pull_secrets: self.text("STRIMZI_IMAGE_PULL_SECRETS").map(|list| words(&list)).unwrap_or_default(),
            operator_namespace: self.text("STRIMZI_OPERATOR_NAMESPACE").unwrap_or(defaults.operator_namespace),
            service_domain: self.text("KUBERNETES_SERVICE_DNS_DOMAIN").unwrap_or(defaults.service_domain),
            // Set later, by API discovery.
            assigned_users: defaults.assigned_users,
            network_policies,
            metrics_namespaces: self.metrics_namespaces(network_policies)?,
            disruption_budgets: self.flag("STRIMZI_POD_DISRUPTION_BUDGET_GENERATION", true)?,
            cert_manager: self.flag("OTTLA_CERT_MANAGER_ENABLED", false)?,
            settling_ms: self.settling_ms()?.unwrap_or(defaults.settling_ms),
            holds_clusters: self.holds_clusters()?,
            architecture: self.architecture()?,
            proxies: self.proxies(),
            watched_namespaces: self.flag(WATCHED_NAMESPACES, false)?,
            namespaces: self.namespaces()?,
            labels_exclusion: self.pattern("STRIMZI_LABELS_EXCLUSION_PATTERN")?,
            restart_key_prefixes: self.restart_key_prefixes()?,
            ignored_users: self.pattern(IGNORED_USERS)?,
            console: match self.text("OTTLA_CONSOLE_SECRET") {
                Some(secret) => {
                    Some(ConsoleSettings { secret, impersonates: self.flag("OTTLA_CONSOLE_IMPERSONATES", false)? })
                }
                None => None,
            },
            operator_labels: defaults.operator_labels,
            operator_version: defaults.operator_version,
        })
    }

    /// Reads the watched namespaces. `None` means all.
    ///
    /// # Errors
    /// When a list contains `*`.
    pub fn namespaces(&self) -> Result<Option<Vec<String>>, InvalidVariable> {
        let name = "STRIMZI_NAMESPACE";
        match self.text(name).unwrap_or_default().as_str() {
            "*" => Ok(None),
            "" if self.flag("OTTLA_WATCH_ALL_IF_EMPTY", false)? => Ok(None),
            list if list.contains('*') => Err(self.invalid(name, "a list of namespaces, or * alone")),
            list => Ok(Some(words(list))),
        }
    }

    /// Reads a variable, without surrounding spaces.
    pub fn text(&self, name: &str) -> Option<String> {
        (self.0)(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    /// Reads a number of milliseconds.
    ///
    /// # Errors
    /// When the value is not a positive number.
    pub fn millis(&self, name: &str, default: u64) -> Result<u64, InvalidVariable> {
        let Some(value) = self.text(name) else { return Ok(default) };
        let millis = value.parse::<u64>().ok().filter(|millis| 0 < *millis);
        millis.ok_or_else(|| self.invalid(name, "a number of milliseconds above 0"))
    }

    /// Reads a switch.
    ///
    /// # Errors
    /// When the value is neither `true` nor `false`, ignoring case.
    pub fn flag(&self, name: &str, default: bool) -> Result<bool, InvalidVariable> {
        let Some(value) = self.text(name) else { return Ok(default) };
        value.to_ascii_lowercase().parse().map_err(|_| self.invalid(name, "true or false"))
    }

    fn metrics_namespaces(&self, has_policies: bool) -> Result<Vec<String>, InvalidVariable> {
        let name = "OTTLA_METRICS_NAMESPACES";
        let namespaces = words(&self.text(name).unwrap_or_default());
        if !namespaces.iter().all(|namespace| ottla_model::names::is_namespace(namespace)) {
            Err(self.invalid(name, "a list of namespaces, separated by commas"))
        } else if !has_policies && !namespaces.is_empty() {
            Err(self.invalid(name, "empty while STRIMZI_NETWORK_POLICY_GENERATION is false"))
        } else {
            Ok(namespaces)
        }
    }

    fn restart_key_prefixes(&self) -> Result<Vec<String>, InvalidVariable> {
        let name = "OTTLA_RESTART_KEY_PREFIXES";
        let prefixes = words(&self.text(name).unwrap_or_default());
        let is_prefix = |text: &String| {
            text.starts_with(|first: char| first.is_ascii_alphanumeric())
                && text.chars().all(|one| one.is_ascii_alphanumeric() || "-_./".contains(one))
        };
        match prefixes.iter().all(is_prefix) {
            true => Ok(prefixes),
            false => Err(self.invalid(name, "a list of prefixes of keys without wildcards, separated by commas")),
        }
    }

    fn settling_ms(&self) -> Result<Option<i64>, InvalidVariable> {
        let name = "OTTLA_SETTLING_SECONDS";
        self.text(name)
            .map(|text| settling::parse_ms(&text).ok_or_else(|| self.invalid(name, settling::RULE)))
            .transpose()
    }

    fn holds_clusters(&self) -> Result<bool, InvalidVariable> {
        let name = "OTTLA_CLUSTER_RELEASE";
        match self.text(name).as_deref() {
            None | Some("follow") => Ok(false),
            Some("hold") => Ok(true),
            Some(_) => Err(self.invalid(name, "follow or hold")),
        }
    }

    fn architecture(&self) -> Result<Option<String>, InvalidVariable> {
        match self.text(ARCHITECTURE).as_deref() {
            None | Some("any") => Ok(None),
            Some(name @ ("amd64" | "arm64" | "ppc64le" | "s390x" | "riscv64")) => Ok(Some(name.to_owned())),
            Some(_) => Err(self.invalid(ARCHITECTURE, "amd64, arm64, ppc64le, s390x, riscv64 or any")),
        }
    }

    fn proxies(&self) -> BTreeMap<String, String> {
        let names = ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy"];
        names.into_iter().filter_map(|name| Some((name.to_owned(), self.text(name)?))).collect()
    }

    fn pattern(&self, name: &str) -> Result<Option<KeyPattern>, InvalidVariable> {
        let Some(value) = self.text(name) else { return Ok(None) };
        KeyPattern::read(&value).map_err(|error| self.invalid(name, &format!("a regular expression: {error}")))
    }

    fn invalid(&self, name: &str, rule: &str) -> InvalidVariable {
        InvalidVariable { name: name.to_owned(), value: self.text(name).unwrap_or_default(), rule: rule.to_owned() }
    }
}

/// Returns Kubernetes' spelling of a pull policy. Strimzi accepts any case.
fn pull_policy(text: String) -> String {
    let known = ["Always", "IfNotPresent", "Never"].into_iter().find(|policy| policy.eq_ignore_ascii_case(&text));
    known.map_or(text, str::to_owned)
}

/// Splits a comma-separated list, dropping duplicates.
fn words(list: &str) -> Vec<String> {
    let mut known = BTreeSet::new();
    let words = list.split(',').map(str::trim).filter(|word| !word.is_empty());
    words.filter(|word| known.insert(*word)).map(str::to_owned).collect()
}
