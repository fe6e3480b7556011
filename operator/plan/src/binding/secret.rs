//! The Secret of a KafkaAccess. Its entries have the names that Strimzi's access operator uses, several for one value where frameworks
//! disagree on the spelling.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1 as core;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_config::client_timeouts;
use ottla_crds::Kind;
use ottla_crds::raw::{KafkaAccess, KafkaUser};
use ottla_crds::user::UserAuthenticationType;
use ottla_model::tenancy::login_of;
use ottla_model::{Object, ObjectKind, names};

use super::{Binding, ClientListener};
use crate::rules::certificates;
use crate::{parts, users, validate};

/// The entries of a Secret.
pub(super) type Entries = BTreeMap<String, ByteString>;

/// The entries that are copied from a user's Secret, with their new names.
const COPIED: [(&str, &str); 6] = [
    ("password", "password"),
    ("sasl.jaas.config", "sasl.jaas.config"),
    ("user.crt", "ssl.keystore.crt"),
    ("user.key", "ssl.keystore.key"),
    ("user.p12", "ssl.keystore.p12"),
    ("user.password", "ssl.keystore.password"),
];

/// Returns the entries that describe a listener; `None` while it is not open.
pub(super) fn of_listener(listener: &ClientListener) -> Option<Entries> {
    let mut entries = Entries::new();
    set(&mut entries, &["type"], "kafka");
    // Applications select bindings by this value.
    set(&mut entries, &["provider"], "strimzi");
    set(&mut entries, &["bootstrap.servers", "bootstrap-servers", "bootstrapServers"], listener.bootstrap.as_ref()?);
    set(&mut entries, &["security.protocol", "securityProtocol"], listener.protocol);
    // Strimzi has no such entries. An application takes the one that its client library knows.
    set(&mut entries, &[client_timeouts::JAVA_KEY, client_timeouts::LIBRDKAFKA_KEY], client_timeouts::MILLIS);
    if listener.has_tls {
        set(&mut entries, &["ssl.truststore.crt"], Some(&listener.certificates).filter(|pem| !pem.is_empty())?);
    }
    Some(entries)
}

/// Returns the entries with a user's credentials; `None` while its Secret lacks them.
pub(super) fn of_user(user: &KafkaUser, secret: Option<&Object>) -> Option<Entries> {
    let mut entries = Entries::new();
    let required = match user.spec.authentication_type() {
        Some(UserAuthenticationType::Tls) => "user.key",
        Some(UserAuthenticationType::ScramSha512) => {
            set(&mut entries, &["username", "user"], &login_of(user));
            set(&mut entries, &["sasl.mechanism", "saslMechanism"], "SCRAM-SHA-512");
            "password"
        }
        Some(UserAuthenticationType::TlsExternal) | None => return Some(entries),
    };
    // The name comes from a status. A forged one must not expose another Secret.
    let secret = secret.filter(|secret| users::is_made_for(&secret.body, user))?;
    let mut data = certificates::secret(&secret.key.name, Some(&secret.body)).ok()?.data;
    data.get(required)?;
    entries.extend(COPIED.iter().filter_map(|(from, to)| Some(((*to).to_owned(), ByteString(data.remove(*from)?)))));
    Some(entries)
}

/// Renders the Secret.
pub(super) fn render(resource: &KafkaAccess, binding: &Binding, entries: Entries) -> Object {
    let mut labels = binding.template.labels.clone();
    labels.extend(names::keys([(names::KIND, Kind::KafkaAccess.name()), (names::MANAGED_BY, names::OPERATOR)]));
    let metadata = ObjectMeta {
        name: Some(binding.secret.name.clone()),
        namespace: Some(resource.namespace().to_owned()),
        labels: Some(labels),
        annotations: Some(binding.template.annotations.clone()),
        owner_references: Some(vec![validate::owner(&resource.metadata, Kind::KafkaAccess)]),
        ..ObjectMeta::default()
    };
    let type_ = Some("servicebinding.io/kafka".to_owned());
    let secret = core::Secret { metadata, type_, data: Some(entries), ..core::Secret::default() };
    let mut object = Object::new(ObjectKind::Secret, &secret);
    parts::mark(&mut object);
    object
}

fn set(entries: &mut Entries, names: &[&str], value: &str) {
    entries.extend(names.iter().map(|name| ((*name).to_owned(), ByteString(value.into()))));
}
