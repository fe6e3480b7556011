//! Reads the client properties for a Kafka and a KafkaUser with kubectl. Strimzi's resources work as well as Ottla's.

use std::net::ToSocketAddrs;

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

use super::route::Route;
use crate::kubectl::{self, Kubectl};
use crate::print::print_error;

const HEADING: &str = "Kubernetes";
const USERS: &str = "kafkausers.kafka.strimzi.io";
/// The number of KafkaUsers that an error offers.
const USERS_SHOWN_MAX: usize = 10;

/// The options that name a cluster on Kubernetes.
#[derive(Debug, Args)]
pub(crate) struct Source {
    /// The Kafka resource whose address and certificates are copied.
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    pub(crate) kafka: Option<String>,
    /// Its namespace [default: that of kubectl].
    #[arg(long, short, help_heading = HEADING)]
    pub(crate) namespace: Option<String>,
    /// Its listener [default: one that accepts the user, if possible an external one with TLS].
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    pub(crate) listener: Option<String>,
    /// The context of kubectl [default: its current one].
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    pub(crate) kube_context: Option<String>,
}

impl Source {
    /// Returns the properties to save for `user`, or `None` without `--kafka`. They have a route if the listener's name is
    /// unknown on this machine.
    pub(super) fn read(&self, user: Option<&str>) -> Result<Option<Properties>> {
        if self.kafka.is_none() {
            let is_alone = self.namespace.is_some() || self.listener.is_some() || self.kube_context.is_some();
            ensure!(!is_alone, "--namespace, --listener and --kube-context need --kafka NAME");
            return Ok(None);
        }
        let kafka = self.kafka()?;
        let user = user.map(|user| self.user(&kafka, user)).transpose()?;
        let listener = choose(&kafka, user.as_ref(), self.listener.as_deref(), false)?;
        let listener = listener.with_context(|| self.login_needed(&kafka, "--user"))?;
        let mut properties = self.properties(&kafka, &listener, user.as_ref())?;
        if is_inside(&listener) && listener.bootstrap.as_deref().unwrap_or_default().to_socket_addrs().is_err() {
            let route = Route::to(&kafka, &listener, self.kube_context.clone().or_else(kubectl::current_context));
            Route { cluster_id: kafka.status.cluster_id.clone(), ..route }.write(&mut properties);
            print_error(&format!("note: commands reach listener {} through kubectl port-forward", listener.name));
        }
        Ok(Some(properties))
    }

    /// Returns the named Kafka, or else the only one in the namespace.
    pub(crate) fn kafka(&self) -> Result<Kafka> {
        const KIND: &str = "kafkas.kafka.strimzi.io";
        let namespace = self.namespace.as_deref().unwrap_or_default();
        if let Some(name) = &self.kafka {
            return from_value(self.get(namespace, KIND, name)?).with_context(|| format!("read Kafka {name}"));
        }
        let listed = Kubectl { namespace }.list(&self.in_context(&[KIND]))?;
        let mut kafkas: Vec<Kafka> = from_value(listed.into()).context("read the Kafka resources")?;
        let choices = Vec::from_iter(kafkas.iter().map(|kafka| format!("--kafka {}", kafka.name())));
        ensure!(kafkas.len() < 2, "the namespace has several Kafkas, so say which one: {}", choices.join(" or "));
        kafkas.pop().with_context(|| {
            let place =
                self.namespace.as_ref().map_or("kubectl's namespace".to_owned(), |it| format!("namespace {it}"));
            format!("there is no Kafka in {place}; give --namespace NAME, which `kubectl get kafkas -A` shows")
        })
    }

    /// Returns the properties for `kubectl ottla`, and the KafkaUser who logs in. An application's user is never chosen
    /// unasked, because the audit trail would blame the application.
    pub(crate) fn access(&self, kafka: &Kafka, user: Option<&str>) -> Result<(Properties, Option<String>)> {
        let named = self.listener.as_deref();
        let user = match user {
            Some(user) => Some(self.user(kafka, user)?),
            None => self.incident_user(kafka)?,
        };
        let listener = choose(kafka, user.as_ref(), named, true)?.with_context(|| {
            format!("{}, or create the KafkaUser {}", self.login_needed(kafka, "--kafka-user"), incident_name(kafka))
        })?;
        let mut properties = self.properties(kafka, &listener, user.as_ref())?;
        Route::to(kafka, &listener, self.kube_context.clone()).write(&mut properties);
        Ok((properties, user.map(|user| user.name().to_owned())))
    }

    /// Returns the Kafka's user for incidents, if it has one and the chosen listener takes logins of that type.
    fn incident_user(&self, kafka: &Kafka) -> Result<Option<KafkaUser>> {
        let mut listeners = ClientListener::all(kafka);
        listeners.retain(|listener| self.listener.as_ref().is_none_or(|name| *name == listener.name));
        let name = incident_name(kafka);
        let has_logins = listeners.iter().any(|listener| listener.authentication.is_some());
        if !has_logins || self.find(kafka.namespace(), USERS, &name)?.is_null() {
            return Ok(None);
        }
        let user = self.user(kafka, &name)?;
        Ok(Some(user).filter(|user| listeners.iter().any(|listener| listener.accepts(authentication(user)))))
    }

    /// Says that `option` must name a KafkaUser, and lists some.
    fn login_needed(&self, kafka: &Kafka, option: &str) -> String {
        let selector = format!("--selector={}={}", names::CLUSTER, kafka.name());
        let users = Kubectl { namespace: kafka.namespace() }.list(&self.in_context(&[USERS, &selector]));
        let users = users.unwrap_or_default();
        let shown =
            Vec::from_iter(users.iter().filter_map(|user| user["metadata"]["name"].as_str()).take(USERS_SHOWN_MAX));
        let examples = if shown.is_empty() { String::new() } else { format!(" (such as {})", shown.join(", ")) };
        format!("all listeners of Kafka {} need a login; name a KafkaUser with {option}{examples}", kafka.name())
    }

    fn properties(&self, kafka: &Kafka, listener: &ClientListener, user: Option<&KafkaUser>) -> Result<Properties> {
        let closed = format!("listener {} is not open yet; see the status of Kafka {}", listener.name, kafka.name());
        let mut properties = Properties::new();
        properties.set("bootstrap.servers", listener.bootstrap.as_deref().context(closed)?);
        properties.set("security.protocol", listener.protocol);
        if listener.has_tls && !listener.certificates.is_empty() {
            properties.set("ssl.truststore.type", "PEM");
            properties.set("ssl.truststore.certificates", &listener.certificates);
        }
        if let Some(user) = user {
            self.add_credentials(user, &mut properties)?;
        }
        Ok(properties)
    }

    fn user(&self, kafka: &Kafka, given: &str) -> Result<KafkaUser> {
        let (namespace, name) = given.split_once('/').unwrap_or((kafka.namespace(), given));
        let user = self.get(namespace, USERS, name)?;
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
            "KafkaUser {given} has no credentials on Kubernetes; leave it out, name a --listener, and give them with -X"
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
        let found = self.find(namespace, kind, name)?;
        ensure!(!found.is_null(), "kubectl finds no {kind} named {name}; check the namespace and kubectl's context");
        Ok(found)
    }

    fn find(&self, namespace: &str, kind: &str, name: &str) -> Result<Value> {
        // A Secret's name comes from a status, and must not become an option of kubectl.
        ensure!(names::is_valid(name), "{kind}: a name has lower-case letters, digits, '-' and '.' (got {name:?})");
        Kubectl { namespace }.get(&self.in_context(&[kind, name]))
    }

    fn in_context<'a>(&'a self, arguments: &[&'a str]) -> Vec<&'a str> {
        let context = self.kube_context.iter().flat_map(|context| ["--context", context.as_str()]);
        arguments.iter().copied().chain(context).collect()
    }
}

fn incident_name(kafka: &Kafka) -> String {
    format!("{}-incident", kafka.name())
}

fn authentication(user: &KafkaUser) -> Option<&str> {
    user.spec.json()["authentication"]["type"].as_str()
}

/// Returns whether a listener has only the address of a Service, as those of type `cluster-ip` do too.
pub(super) fn is_inside(listener: &ClientListener) -> bool {
    listener.is_internal || listener.bootstrap.as_deref().is_some_and(|address| address.contains(".svc:"))
}

/// Returns the listener for a user, or `None` if there is no user and all listeners need one.
fn choose(
    kafka: &Kafka,
    user: Option<&KafkaUser>,
    named: Option<&str>,
    prefers_inside: bool,
) -> Result<Option<ClientListener>> {
    let mut fitting = ClientListener::all(kafka);
    fitting.retain(|listener| match user {
        Some(user) => listener.accepts(authentication(user)),
        // The login for a named listener may come from `-X`.
        None => named.is_some() || listener.authentication.is_none(),
    });
    fitting.sort_by_key(|listener| (is_inside(listener) != prefers_inside, !listener.has_tls));
    let choices = fitting.iter().map(|listener| listener.name.as_str()).collect::<Vec<_>>().join(", ");
    let found = fitting.into_iter().find(|listener| named.is_none_or(|name| name == listener.name));
    match (found, named.filter(|_| !choices.is_empty()), user) {
        (Some(listener), _, _) => Ok(Some(listener)),
        (None, Some(name), _) => {
            bail!("--listener must exist and accept the user (got {name:?}); choose one of {choices}")
        }
        (None, None, Some(user)) => bail!("no listener of Kafka {} accepts KafkaUser {}", kafka.name(), user.name()),
        (None, None, None) => Ok(None),
    }
}
