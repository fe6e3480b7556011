//! The operator's settings, read from environment variables. They have Strimzi's names where Strimzi has the setting.
//! An empty variable counts as unset.
//!
//! An invalid value is reported with the name of the variable and the allowed values.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use ottla_config::ottla::LogFormat;
use ottla_plan::settings::{ARCHITECTURE, Variables};

use crate::logging::LogSettings;

/// All settings of the process.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    /// Which namespaces are served.
    pub(crate) scope: Scope,
    /// A label selector that the resources of clusters of brokers and of workers must match.
    pub(crate) selector: Option<String>,
    /// The interval at which every resource is reconciled, even without changes.
    pub(crate) full_interval: Duration,
    /// The longest time that one reconciliation may take.
    pub(crate) operation_timeout: Duration,
    /// The settings of leader election; `None` if it is disabled.
    pub(crate) election: Option<Election>,
    /// Where health and metrics are served.
    pub(crate) http_address: SocketAddr,
    /// Whether to generate a reserve of private keys at startup, instead of on first use.
    pub(crate) prepares_keys: bool,
    /// The name of the operator's pod, which appears in events.
    pub(crate) instance: String,
    /// The settings that plans depend on.
    pub(crate) plan: ottla_plan::Settings,
    /// The settings of the log.
    pub(crate) log: LogSettings,
}

/// Which namespaces are served.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// All namespaces, including future ones.
    All,
    /// These namespaces. If the list is empty, the default namespace of the client's configuration.
    Some(Vec<String>),
}

/// The settings of leader election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Election {
    /// The name of the Lease.
    pub(crate) lease: String,
    /// Its namespace; the client's default namespace if empty.
    pub(crate) namespace: String,
    /// The identity under which this process holds the lease.
    pub(crate) identity: String,
    /// How long other candidates wait for a holder that does not renew, in whole seconds.
    pub(crate) duration: Duration,
    /// How long the holder tries to renew before it steps down; less than `duration`.
    pub(crate) renew_deadline: Duration,
    /// How often the lease is checked or renewed; less than `renew_deadline`.
    pub(crate) retry: Duration,
}

impl Settings {
    /// Reads the settings.
    ///
    /// # Errors
    /// When a variable has an invalid value.
    pub(crate) fn from_environment(read: &dyn Fn(&str) -> Option<String>) -> Result<Settings> {
        let variables = Variables(read);
        let instance = variables
            .text("STRIMZI_OPERATOR_NAME")
            .or_else(|| variables.text("HOSTNAME"))
            .unwrap_or("ottla-operator".into());
        let http_address = variables.text("OTTLA_HTTP_ADDRESS").unwrap_or_else(|| "[::]:8080".to_owned());
        let mut plan = variables.settings()?;
        if variables.text(ARCHITECTURE).is_none() {
            plan.architecture = own_architecture().map(str::to_owned);
        }
        Ok(Settings {
            scope: variables.namespaces()?.map_or(Scope::All, Scope::Some),
            selector: variables.text("STRIMZI_CUSTOM_RESOURCE_SELECTOR"),
            full_interval: Duration::from_millis(variables.millis("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", 120_000)?),
            operation_timeout: Duration::from_millis(variables.millis("STRIMZI_OPERATION_TIMEOUT_MS", 300_000)?),
            election: election(&variables, &instance)?,
            http_address: http_address
                .parse()
                .with_context(|| format!("OTTLA_HTTP_ADDRESS is {http_address:?} and must be address:port"))?,
            prepares_keys: variables.flag("OTTLA_PREPARE_KEYS", true)?,
            instance,
            plan,
            log: log(&variables)?,
        })
    }
}

/// Returns this program's architecture by Kubernetes' name. The default images come from the same build.
fn own_architecture() -> Option<&'static str> {
    match std::env::consts::ARCH {
        "x86_64" => Some("amd64"),
        "aarch64" => Some("arm64"),
        _ => None,
    }
}

fn log(variables: &Variables<'_>) -> Result<LogSettings> {
    let format = match variables.text("OTTLA_LOG_FORMAT").as_deref() {
        None | Some("text") => LogFormat::Text,
        Some("json") => LogFormat::Json,
        Some(other) => bail!("OTTLA_LOG_FORMAT is {other:?} and must be text or json"),
    };
    let levels = variables.text("STRIMZI_LOG_LEVEL").unwrap_or_else(|| "info".to_owned());
    let levels = levels.parse().map_err(|error| anyhow!("STRIMZI_LOG_LEVEL is {levels:?}: {error}"))?;
    Ok(LogSettings { levels, format, file: variables.text("OTTLA_LOG_CONFIGURATION").map(Into::into) })
}

fn election(variables: &Variables<'_>, instance: &str) -> Result<Option<Election>> {
    if !variables.flag("STRIMZI_LEADER_ELECTION_ENABLED", true)? {
        return Ok(None);
    }
    // A Lease stores its duration in seconds.
    let duration = variables.millis("STRIMZI_LEADER_ELECTION_LEASE_DURATION_MS", 15_000)?.div_ceil(1000) * 1000;
    let renew_deadline = variables.millis("STRIMZI_LEADER_ELECTION_RENEW_DEADLINE_MS", 10_000)?;
    let retry = variables.millis("STRIMZI_LEADER_ELECTION_RETRY_PERIOD_MS", 2_000)?;
    if !(retry < renew_deadline && renew_deadline < duration) {
        bail!(
            "STRIMZI_LEADER_ELECTION_RETRY_PERIOD_MS ({retry}) must be less than \
             STRIMZI_LEADER_ELECTION_RENEW_DEADLINE_MS ({renew_deadline}), which must be less than \
             STRIMZI_LEADER_ELECTION_LEASE_DURATION_MS ({duration})"
        );
    }
    Ok(Some(Election {
        lease: variables.text("STRIMZI_LEADER_ELECTION_LEASE_NAME").unwrap_or("ottla-cluster-operator".into()),
        namespace: variables.text("STRIMZI_LEADER_ELECTION_LEASE_NAMESPACE").unwrap_or_default(),
        identity: variables.text("STRIMZI_LEADER_ELECTION_IDENTITY").unwrap_or_else(|| instance.to_owned()),
        duration: Duration::from_millis(duration),
        renew_deadline: Duration::from_millis(renew_deadline),
        retry: Duration::from_millis(retry),
    }))
}

#[cfg(test)]
mod tests {
    use ottla_model::users::IGNORED_USERS;
    use ottla_plan::settings::WATCHED_NAMESPACES;

    use super::*;

    fn settings(variables: &[(&str, &str)]) -> Result<Settings> {
        Settings::from_environment(&|name| {
            variables.iter().find(|(variable, _)| *variable == name).map(|(_, value)| (*value).to_owned())
        })
    }

    #[test]
    fn empty_is_absent() {
        let empty = settings(&[("STRIMZI_NAMESPACE", ""), ("STRIMZI_OPERATION_TIMEOUT_MS", " ")]).unwrap();
        assert_eq!(empty.scope, Scope::Some(Vec::new()));
        assert_eq!(empty.operation_timeout, Duration::from_secs(300));
        assert!(empty.plan.network_policies && empty.election.is_some());
        assert!(!empty.plan.watched_namespaces, "topics of other namespaces are nobody's to take by default");
    }

    #[test]
    fn namespaces_are_one_several_or_all() {
        let scope = |value| settings(&[("STRIMZI_NAMESPACE", value)]).unwrap().scope;
        assert_eq!(scope("kafka"), Scope::Some(vec!["kafka".to_owned()]));
        assert_eq!(scope("b, a"), Scope::Some(vec!["b".to_owned(), "a".to_owned()]));
        assert_eq!(scope("b, a, b"), scope("b, a"), "no namespace is served twice");
        assert_eq!(scope("*"), Scope::All);
        let under_olm = |value| settings(&[("STRIMZI_NAMESPACE", value), ("OTTLA_WATCH_ALL_IF_EMPTY", "true")]);
        assert_eq!(["", "a"].map(|value| under_olm(value).unwrap().scope), [Scope::All, scope("a")]);
    }

    #[test]
    fn a_holder_gives_its_lease_up_before_others_take_it() {
        let names = ["RETRY_PERIOD_MS", "RENEW_DEADLINE_MS", "LEASE_DURATION_MS"]
            .map(|part| format!("STRIMZI_LEADER_ELECTION_{part}"));
        let election = |values: [&str; 3]| {
            let variables: Vec<(&str, &str)> = names.iter().map(String::as_str).zip(values).collect();
            settings(&variables).map(|settings| settings.election)
        };
        let short = election(["100", "500", "900"]).unwrap().unwrap();
        assert_eq!((short.renew_deadline.as_millis(), short.duration.as_secs()), (500, 1));
        assert!(election(["", "", ""]).unwrap().is_some_and(|usual| usual.renew_deadline < usual.duration));
        for wrong in [["1000", "9000", "9000"], ["5000", "4000", "15000"]] {
            let error = election(wrong).expect_err("the order is wrong").to_string();
            assert!(names.iter().all(|name| error.contains(name)), "{error}");
        }
    }

    #[test]
    fn a_wrong_value_is_named_with_what_is_allowed() {
        for (name, value, complaint) in [
            ("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "2m", "a number of milliseconds above 0"),
            ("STRIMZI_OPERATION_TIMEOUT_MS", "0", "a number of milliseconds above 0"),
            ("STRIMZI_LEADER_ELECTION_ENABLED", "yes", "true or false"),
            (WATCHED_NAMESPACES, "1", "true or false"),
            ("STRIMZI_LABELS_EXCLUSION_PATTERN", "team/(", "a regular expression"),
            (IGNORED_USERS, "team-(", "a regular expression"),
            ("STRIMZI_NAMESPACE", "a,*", "* alone"),
            ("OTTLA_LOG_FORMAT", "xml", "text or json"),
            ("STRIMZI_LOG_LEVEL", "loud", "must be a level"),
            ("OTTLA_HTTP_ADDRESS", "8080", "address:port"),
        ] {
            let error = settings(&[(name, value)]).expect_err(name).to_string();
            assert!(error.contains(name) && error.contains(value) && error.contains(complaint), "{error}");
        }
    }

    #[test]
    fn the_namespaces_that_may_read_metrics_need_valid_names_and_policies() {
        let read = |list, policies| {
            settings(&[("OTTLA_METRICS_NAMESPACES", list), ("STRIMZI_NETWORK_POLICY_GENERATION", policies)])
        };
        assert_eq!(read(" a, b,", "true").unwrap().plan.metrics_namespaces, ["a", "b"]);
        for (list, policies, rule) in [("a b", "true", "separated by commas"), ("a", "false", "must be empty while")] {
            assert!(read(list, policies).unwrap_err().to_string().contains(rule), "{list}");
        }
    }

    #[test]
    fn secrets_are_reserved_for_cert_manager_only_on_request() {
        assert!(!settings(&[]).unwrap().plan.cert_manager);
        assert!(settings(&[("OTTLA_CERT_MANAGER_ENABLED", "true")]).unwrap().plan.cert_manager);
    }

    #[test]
    fn pods_get_the_architecture_the_proxies_and_the_settling_time_of_the_operator() {
        let plan = |variables: &[(&str, &str)]| settings(variables).map(|settings| settings.plan);
        let defaults = plan(&[]).unwrap();
        assert_eq!((defaults.architecture.as_deref(), defaults.settling_ms), (own_architecture(), 35_000));
        let given =
            plan(&[(ARCHITECTURE, "any"), ("OTTLA_SETTLING_SECONDS", "0"), ("https_proxy", "proxy:3128")]).unwrap();
        assert_eq!((given.architecture, given.settling_ms), (None, 0));
        assert_eq!(given.proxies, [("https_proxy".to_owned(), "proxy:3128".to_owned())].into());
        for (name, value, rule) in [
            (ARCHITECTURE, "x86_64", "amd64, arm64, ppc64le, s390x, riscv64 or any"),
            ("OTTLA_CLUSTER_RELEASE", "1.0.0", "follow or hold"),
            ("OTTLA_SETTLING_SECONDS", "35s", "a number of seconds from 0 to 3600"),
        ] {
            assert_eq!(
                plan(&[(name, value)]).unwrap_err().to_string(),
                format!("{name} is {value:?} and must be {rule}")
            );
        }
    }
}
