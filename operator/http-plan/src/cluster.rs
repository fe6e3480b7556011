//! Connects a registry to the Kafka that its label names: chooses a listener, trusts its certificates, and renders the
//! KafkaUser that the registry logs in as. See docs/internals/design/http.md#in-the-operator.

mod doubt;

use ottla_connect_plan::model::{Authentication, Properties, SecretEntry};
use ottla_connect_plan::validate::WORKERS;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::{Kafka, ServerResource};
use ottla_crds::registry::{SchemaRegistrySpec, SchemaRegistryStatus};
use ottla_crds::user::{KafkaUserSpec, KafkaUserStatus, UserAuthenticationType};
use ottla_crds::{Condition, Kind, Part, Status};
use ottla_model::finding::{Findings, Reason};
use ottla_model::users::manages_acls;
use ottla_model::{Object, ObjectKind, names};
use ottla_plan::binding::ClientListener;
use ottla_plan::model::Metadata;
use ottla_plan::question::Inquiry;
use ottla_plan::{is_up_to_date, parts};
use serde_json::{Value, json};

use crate::login;
use crate::model::{Attachment, Servers};
use crate::plan::Inputs;

const SCRAM: &str = "scram-sha-512";
/// The types of authentication for which the operator can create credentials.
const USER_TYPES: [&str; 2] = [SCRAM, "tls"];

/// The result of connecting a registry to its cluster.
#[derive(Default)]
pub(crate) struct Attached {
    /// The KafkaUser, if the registry needs one.
    pub(crate) user: Option<Object>,
    /// What must happen before servers can connect.
    pub(crate) awaited: Option<String>,
}

/// Returns the name of the Kafka resource that the plan for a resource needs.
pub fn kafka_of(resource: &ServerResource) -> Option<&str> {
    let is_attached =
        resource.kind == Kind::SchemaRegistry && SchemaRegistrySpec::decode(&resource.spec).bootstrap_servers.is_none();
    resource.label(names::CLUSTER).filter(|name| is_attached && names::is_valid(name))
}

/// Completes the connection of the servers, if their label names a cluster.
pub(crate) fn attach(
    servers: &mut Servers,
    inputs: &Inputs<'_>,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) -> Attached {
    let Some(mut wanted) = servers.role.attachment.take() else { return Attached::default() };
    let Some(kafka) = inputs.kafka else {
        let message = format!(
            "the label {} names the Kafka {}, which does not exist in this namespace; create it, or correct the label",
            names::CLUSTER,
            wanted.kafka
        );
        findings.refuse_as(WORKERS, Reason::MissingResource, message);
        return Attached::default();
    };
    let mut awaited = None;
    if wanted.follows_kafka {
        match login::follow_listeners(servers, kafka, inputs, inquiry, findings) {
            Ok(method) => wanted.login = method.map(str::to_owned),
            Err(why) => awaited = Some(why),
        }
    }
    let has_policies = inputs.settings.network_policies && inputs.world.platform.machine().is_none();
    let doubt = |listener: &ClientListener| doubt::about(listener, servers, has_policies);
    let in_use = SchemaRegistryStatus::decode(&inputs.resource.status).bootstrap_servers;
    let (own, of_callers) = match choose(&wanted, kafka, in_use.as_deref(), |one| doubt(one).is_some()) {
        Ok(chosen) => chosen,
        Err(message) => {
            findings.refuse_as(WORKERS, Reason::MissingResource, message);
            return Attached::default();
        }
    };
    if wanted.listener.is_none() {
        doubt::warn(&wanted.kafka, &own, of_callers.as_ref(), doubt, findings);
    }
    let user_type = USER_TYPES.into_iter().find(|kind| wanted.authentication.is_none() && own.accepts(Some(kind)));
    let user = user_type.map(|kind| render_user(servers, &wanted, kafka, kind));
    let is_closed = |listener: &&ClientListener| {
        listener.bootstrap.is_none() || (listener.has_tls && listener.certificates.is_empty())
    };
    if let Some(closed) = of_callers.iter().chain([&own]).find(is_closed) {
        awaited = Some(format!("waiting for Kafka {} to open its listener {}", wanted.kafka, closed.name));
    }
    if awaited.is_some() {
        return Attached { user, awaited };
    }
    let role = &mut servers.role;
    if let Some(user) = &user {
        match credentials(user, inquiry) {
            Ok(authentication) => role.connection.authentication = Some(authentication),
            Err(awaited) => return Attached { user: Some(user.clone()), awaited: Some(awaited) },
        }
    }
    role.connection.bootstrap_servers = own.bootstrap.clone().unwrap_or_default();
    role.connection.tls = own.has_tls.then(Vec::new);
    trust(&mut role.properties, "kafkastore.", &own);
    if let Some(other) = of_callers.filter(|other| other.name != own.name) {
        let prefix = "authentication.method.kafka.";
        trust(&mut role.properties, prefix, &other);
        role.properties.entry(format!("{prefix}security.protocol")).or_insert_with(|| other.protocol.to_owned());
        role.properties.entry(format!("{prefix}bootstrap.servers")).or_insert(other.bootstrap.unwrap_or_default());
    }
    Attached { user, awaited: None }
}

/// Returns the listener for the registry itself, and the one that checks the logins of its callers. `in_use` is the
/// address of a running registry's listener. The error says what to change.
fn choose(
    wanted: &Attachment,
    kafka: &Kafka,
    in_use: Option<&str>,
    has_doubt: impl Fn(&ClientListener) -> bool,
) -> Result<(ClientListener, Option<ClientListener>), String> {
    let (mut all, cluster) = (ClientListener::all(kafka), &wanted.kafka);
    let is_in_use = |one: &ClientListener| in_use.is_some() && one.bootstrap.as_deref() == in_use;
    let is_doubtful = |one: &ClientListener| !is_in_use(one) && has_doubt(one);
    // A doubt is no reason to give up TLS.
    all.sort_by_key(|one| {
        (
            wanted.listener.as_ref() != Some(&one.name),
            !one.is_internal,
            !one.has_tls,
            is_doubtful(one),
            one.authentication.is_none(),
            one.name.clone(),
        )
    });
    let of_callers = wanted.login.as_deref().map(|login| {
        // A client certificate is exchanged for a delegation token, which logs in by SCRAM.
        let kind = if login == "bearer" { "oauth" } else { SCRAM };
        all.iter().find(|listener| listener.accepts(Some(kind))).cloned().ok_or_else(|| {
            format!("spec.http.authentication.type is {login}, which needs a listener of Kafka {cluster} with authentication of type {kind}; add one")
        })
    });
    let of_callers = of_callers.transpose()?;
    let has_users = kafka.spec.watched_namespace(Entities::Users, kafka.namespace()) == Some(kafka.namespace());
    let has_authorization = kafka.spec.cluster().authorization.is_some();
    let fits = |listener: &ClientListener| match &wanted.authentication {
        Some(kind) => wanted.listener.is_some() || listener.accepts(Some(kind)),
        // Anonymous clients usually have no rights.
        None if listener.authentication.is_none() => wanted.listener.is_some() || !has_authorization,
        None => has_users && USER_TYPES.into_iter().any(|kind| listener.accepts(Some(kind))),
    };
    if let Some(name) = &wanted.listener {
        let names = all.iter().map(|listener| listener.name.as_str()).collect::<Vec<_>>().join(", ");
        all.retain(|listener| listener.name == *name);
        if all.is_empty() {
            return Err(format!(
                "spec.listener must name a listener of Kafka {cluster} (got {name:?}); choose one of {names}"
            ));
        }
    }
    all.retain(fits);
    // A running registry must not move to a listener that may keep it out.
    if all.iter().any(is_in_use) {
        all.retain(|one| !is_doubtful(one));
    }
    let own = all.into_iter().next().ok_or_else(|| match &wanted.authentication {
        Some(kind) => format!("spec.authentication.type is {kind}, and no listener of Kafka {cluster} has this type; set spec.listener"),
        None => format!(
            "the operator cannot create a user for the registry: Kafka {cluster} needs spec.entityOperator.userOperator for this \
             namespace, and the listener needs authentication of type tls or {SCRAM}; add them, or set spec.authentication"
        ),
    })?;
    Ok((own, of_callers))
}

/// Makes the clients under a prefix trust a listener. Certificates are public, so they are part of the settings.
fn trust(all: &mut Properties, prefix: &str, listener: &ClientListener) {
    if listener.has_tls {
        all.entry(format!("{prefix}ssl.truststore.type")).or_insert_with(|| "PEM".to_owned());
        all.entry(format!("{prefix}ssl.truststore.certificates")).or_insert_with(|| listener.certificates.clone());
    }
}

fn render_user(servers: &Servers, wanted: &Attachment, kafka: &Kafka, authentication: &str) -> Object {
    let Attachment { topic, group, .. } = wanted;
    let mut spec = json!({"authentication": {"type": authentication}});
    if manages_acls(kafka.spec.cluster()) {
        let acl = |kind: &str, name: &str, operations: &[&str]| json!({"resource": {"type": kind, "name": name}, "operations": operations});
        let acls = [
            acl("topic", topic, &["Create", "Describe", "DescribeConfigs", "Read", "Write"]),
            acl("group", group, &["Read"]),
            acl("transactionalId", &format!("{group}-{topic}"), &["Describe", "Write"]),
        ];
        spec["authorization"] = json!({"type": "simple", "acls": acls});
    }
    let mut metadata = servers.metadata(&servers.names().component(), &Metadata::default());
    metadata.labels.get_or_insert_default().insert(names::CLUSTER.to_owned(), wanted.kafka.clone());
    let mut user = Object::new(ObjectKind::KafkaUser, &json!({"metadata": metadata, "spec": spec}));
    parts::mark(&mut user);
    user
}

/// Returns the credentials of the user, or why they have to be awaited.
fn credentials(wanted: &Object, inquiry: &Inquiry<'_>) -> Result<Authentication, String> {
    let user = inquiry.object(&wanted.key).filter(|user| is_up_to_date(wanted, user)).unwrap_or(&Value::Null);
    let status = KafkaUserStatus::decode(&user["status"]);
    let is_observed = status.observed_generation == user["metadata"]["generation"].as_i64();
    let Some(secret) = status.secret.as_deref().filter(|_| is_observed) else {
        let why = status.condition("NotReady").and_then(Condition::message);
        let why = why.map(|why| format!(": {why}")).unwrap_or_default();
        return Err(format!("waiting for the credentials of {}{why}", wanted.key));
    };
    let entry = |key: &str| SecretEntry { secret: secret.to_owned(), key: key.to_owned() };
    let spec = KafkaUserSpec::decode(&wanted.body["spec"]);
    Ok(match spec.authentication_type() == Some(UserAuthenticationType::ScramSha512) {
        true => Authentication::Password {
            mechanism: "SCRAM-SHA-512",
            username: wanted.key.name.clone(),
            password: entry("password"),
        },
        false => Authentication::Tls { certificate: entry("user.crt"), key: entry("user.key") },
    })
}
