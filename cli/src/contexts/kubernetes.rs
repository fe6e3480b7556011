//! Reads the client properties for a Kafka and a KafkaUser with kubectl. Strimzi's resources work as well as Ottla's.

use anyhow::{Context, Result, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use clap::Args;
use ottla_config::Properties;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::{Kafka, KafkaUser};
use ottla_model::names;
use ottla_model::tenancy::{home_of, tenant_of};
use ottla_plan::binding::ClientListener;
use serde_json::{Value, from_value};

use crate::kubectl::Kubectl;
use crate::print::print_error;

const HEADING: &str = "Kubernetes";

/// The options that name a cluster on Kubernetes.
#[derive(Debug, Args)]
pub(super) struct Source {
    /// The Kafka resource whose address and certificates are copied.
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    kafka: Option<String>,
    /// Its namespace [default: that of kubectl].
    #[arg(long, short, help_heading = HEADING)]
    namespace: Option<String>,
    /// Its listener [default: one that accepts the user, if possible an external one with TLS].
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    listener: Option<String>,
    /// The context of kubectl [default: its current one].
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    kube_context: Option<String>,
}

impl Source {
    /// Returns the properties with which `user` connects, or `None` without `--kafka`.
    pub(super) fn read(&self, user: Option<&str>) -> Result<Option<Properties>> {
        let Some(name) = &self.kafka else {
            let is_alone = self.namespace.is_some() || self.listener.is_some() || self.kube_context.is_some();
            ensure!(!is_alone, "--namespace, --listener and --kube-context need --kafka NAME");
            return Ok(None);
        };
        let kafka = self.get(self.namespace.as_deref().unwrap_or_default(), "kafkas.kafka.strimzi.io", name)?;
        let kafka: Kafka = from_value(kafka).with_context(|| format!("read Kafka {name}"))?;
        let user = user.map(|user| self.user(&kafka, user)).transpose()?;
        let listener = choose(&kafka, user.as_ref(), self.listener.as_deref())?;
        let closed = format!("listener {} is not open yet; see the status of Kafka {name}", listener.name);
        let mut properties = Properties::new();
        properties.set("bootstrap.servers", listener.bootstrap.as_deref().context(closed)?);
        properties.set("security.protocol", listener.protocol);
        if listener.has_tls && !listener.certificates.is_empty() {
            properties.set("ssl.truststore.type", "PEM");
            properties.set("ssl.truststore.certificates", &listener.certificates);
        }
        if let Some(user) = &user {
            self.add_credentials(user, &mut properties)?;
        }
        if is_inside(&listener) {
            print_error(&format!("note: listener {} can be reached only from inside Kubernetes", listener.name));
        }
        Ok(Some(properties))
    }

    fn user(&self, kafka: &Kafka, given: &str) -> Result<KafkaUser> {
        let (namespace, name) = given.split_once('/').unwrap_or((kafka.namespace(), given));
        let user = self.get(namespace, "kafkausers.kafka.strimzi.io", name)?;
        let user: KafkaUser = from_value(user).with_context(|| format!("read KafkaUser {given}"))?;
        let watched = kafka.spec.watched_namespace(Entities::Users, kafka.namespace());
        let is_watched =
            home_of(&user) == kafka.namespace() || (tenant_of(&user).is_none() && watched == Some(user.namespace()));
        ensure!(
            is_watched && user.label(names::CLUSTER) == Some(kafka.name()),
            "KafkaUser {given} is not a user of Kafka {}; check its namespace and its label {}",
            kafka.name(),
            names::CLUSTER
        );
        ensure!(
            matches!(authentication(&user), Some("tls" | "scram-sha-512")),
            "KafkaUser {given} has no credentials on Kubernetes; leave --user out, name a --listener, and give them with -X"
        );
        Ok(user)
    }

    fn add_credentials(&self, user: &KafkaUser, properties: &mut Properties) -> Result<()> {
        let unready = || format!("KafkaUser {} has no credentials yet; see its status", user.name());
        let name = user.status.secret.as_deref().with_context(unready)?;
        let secret = self.get(user.namespace(), "secrets", name)?;
        let entry = |key: &str| {
            let bytes = secret["data"][key].as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
            let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
            text.with_context(|| format!("Secret {name} has no {key}; see the status of KafkaUser {}", user.name()))
        };
        if authentication(user) == Some("tls") {
            properties.set("ssl.keystore.type", "PEM");
            properties.set("ssl.keystore.certificate.chain", entry("user.crt")?);
            properties.set("ssl.keystore.key", entry("user.key")?);
        } else {
            properties.set("sasl.mechanism", "SCRAM-SHA-512");
            properties.set("sasl.jaas.config", entry("sasl.jaas.config")?);
        }
        Ok(())
    }

    fn get(&self, namespace: &str, kind: &str, name: &str) -> Result<Value> {
        // A Secret's name comes from a status, and must not become an option of kubectl.
        ensure!(names::is_valid(name), "{kind}: a name has lower-case letters, digits, '-' and '.' (got {name:?})");
        let mut arguments = vec![kind, name];
        if let Some(context) = &self.kube_context {
            arguments.extend(["--context", context.as_str()]);
        }
        let found = Kubectl { namespace }.get(&arguments)?;
        ensure!(!found.is_null(), "kubectl finds no {kind} named {name}; check --namespace and --kube-context");
        Ok(found)
    }
}

fn authentication(user: &KafkaUser) -> Option<&str> {
    user.spec.json()["authentication"]["type"].as_str()
}

/// Returns whether a listener has only the address of a Service, as those of type `cluster-ip` do too.
fn is_inside(listener: &ClientListener) -> bool {
    listener.is_internal || listener.bootstrap.as_deref().is_some_and(|address| address.contains(".svc:"))
}

fn choose(kafka: &Kafka, user: Option<&KafkaUser>, named: Option<&str>) -> Result<ClientListener> {
    let mut fitting = ClientListener::all(kafka);
    fitting.retain(|listener| match user {
        Some(user) => listener.accepts(authentication(user)),
        // The login for a named listener may come from `-X`.
        None => named.is_some() || listener.authentication.is_none(),
    });
    fitting.sort_by_key(|listener| (is_inside(listener), !listener.has_tls));
    let choices = fitting.iter().map(|listener| listener.name.as_str()).collect::<Vec<_>>().join(", ");
    let found = fitting.into_iter().find(|listener| named.is_none_or(|name| name == listener.name));
    match (found, named.filter(|_| !choices.is_empty()), user) {
        (Some(listener), _, _) => Ok(listener),
        (None, Some(name), _) => {
            bail!("--listener must exist and accept the user (got {name:?}); choose one of {choices}")
        }
        (None, None, Some(user)) => bail!("no listener of Kafka {} accepts KafkaUser {}", kafka.name(), user.name()),
        (None, None, None) => {
            bail!("all listeners of Kafka {} need a login; name a KafkaUser with --user", kafka.name())
        }
    }
}
