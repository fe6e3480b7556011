//! The contents of a user's Secret, with the same entries as in Strimzi: a certificate with its key, or a password.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1 as core;
use ottla_crds::Kind;
use ottla_crds::raw::KafkaUser;
use ottla_model::tenancy::{home_of, tenant_of};
use ottla_model::{Object, ObjectKind, names, window};
use ottla_pki::{Due, FORCE_RENEW, Identity, Policy, RenewalSettings, Role, Secret, Term};
use ottla_vocabulary::Timestamp;

use super::cert_manager::Issuance;
use super::{Inputs, UserPlan};
use crate::model::Metadata;
use crate::parts;
use crate::plan::{Action, Event};
use crate::rules::certificates::without_request;
use crate::validate;

/// The base name of the certificate entries `user.crt` and `user.key`.
const IDENTITY: &str = "user";
const KEYSTORE: &str = "user.p12";
const KEYSTORE_PASSWORD: &str = "user.password";
/// The entry with the password.
pub(super) const PASSWORD: &str = "password";
/// The entry with the JAAS configuration for Java clients.
pub(super) const JAAS: &str = "sasl.jaas.config";

/// The wanted contents of a Secret.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Contents {
    pub(super) data: Data,
    /// Why a certificate was issued.
    pub(super) issued: Option<String>,
    /// Why a certificate that is due was not issued.
    pub(super) complaint: Option<String>,
    /// The namespaces that may get the password, if it came from another Secret.
    consent: Option<String>,
}

/// A password that was read from another Secret.
pub(super) struct OwnPassword {
    pub(super) text: String,
    /// The namespaces that this Secret allows access from.
    pub(super) consent: String,
}

type Data = BTreeMap<String, Vec<u8>>;

/// Decides the contents of a TLS user's Secret. Fails if the CA is unusable and the user has no certificate yet.
pub(super) fn with_certificate(
    name: &str,
    term: Term,
    stored: &Secret,
    around: &Inputs<'_>,
    now: Timestamp,
) -> Result<Contents, String> {
    let is_held = stored.data.contains_key(&format!("{IDENTITY}.crt"));
    let held = is_held.then(|| Identity::read(Role::Clients, stored, IDENTITY));
    let window_open = window::allows_maintenance(&around.controller.maintenance, now);
    let renewal_settings = RenewalSettings { term, policy: Policy::default(), window_open };
    let (held, due) = match held {
        None => (None, Some(Due::Missing)),
        Some(Err(fault)) => (None, Some(Due::Unusable(fault))),
        Some(Ok(held)) => {
            let due = around.clients_ca.authority().and_then(|ca| ca.decide_user(&held, name, &renewal_settings, now));
            (Some(held), if is_renewal_requested(stored) { Some(Due::Requested) } else { due })
        }
    };
    let mut contents = Contents::default();
    let new = due.map(|due| (around.clients_ca.issue(name, term, around.fresh, now), due));
    let identity = match (new, held) {
        (Some((Ok(identity), due)), _) => {
            contents.issued = Some(format!("a new certificate for user {name} because {due}"));
            identity
        }
        (Some((Err(why), _)), Some(held)) => {
            contents.complaint = Some(why);
            held
        }
        (Some((Err(why), _)), None) => return Err(why),
        (None, held) => held.expect("nothing is due only for a certificate that is held"),
    };
    with_identity(name, &identity, contents, stored, around)
}

/// Decides the contents of the Secret of a user whose certificate cert-manager issues. The user keeps its certificate
/// until there is a usable new one that all brokers trust.
pub(super) fn with_issued(
    name: &str,
    issuance: &Issuance,
    stored: &Secret,
    around: &Inputs<'_>,
    now: Timestamp,
) -> Result<Contents, String> {
    let held = Identity::read(Role::Clients, stored, IDENTITY).ok();
    let identity = issuance.issued.as_ref().or_else(|why| held.as_ref().ok_or_else(|| why.clone()))?;
    let is_new = held.as_ref().is_none_or(|held| held.chain != identity.chain);
    let is_early = is_new && around.clients_ca.authority().is_some_and(|ca| ca.awaits_trust(now));
    if let Some(held) = held.as_ref().filter(|held| is_early && now < held.chain[0].expires) {
        let complaint = Some("caCert has a new CA, which some brokers have not loaded yet".to_owned());
        return with_identity(name, held, Contents { complaint, ..Contents::default() }, stored, around);
    }
    let issued = is_new.then(|| format!("a new certificate for user {name} because cert-manager has issued one"));
    let request =
        (!is_new && is_renewal_requested(stored)).then(|| format!("only cert-manager can; run cmctl renew {name}"));
    let complaint = issuance.issued.as_ref().err().or(issuance.failure.as_ref()).cloned().or(request);
    with_identity(name, identity, Contents { issued, complaint, ..Contents::default() }, stored, around)
}

/// Adds the entries for a certificate.
fn with_identity(
    name: &str,
    identity: &Identity,
    mut contents: Contents,
    stored: &Secret,
    around: &Inputs<'_>,
) -> Result<Contents, String> {
    let trusted = around.clients_ca.certificates();
    contents.data.extend(
        trusted.or_else(|| stored.data.get_key_value("ca.crt").map(|(name, text)| (name.clone(), text.clone()))),
    );
    contents.data.extend(identity.secret(Role::Clients, "", IDENTITY).data);
    contents.data.extend(keystore(name, identity, stored, contents.issued.is_none(), around)?);
    Ok(contents)
}

/// Returns the PKCS#12 keystore and its password.
fn keystore(
    name: &str,
    identity: &Identity,
    stored: &Secret,
    is_unchanged: bool,
    around: &Inputs<'_>,
) -> Result<[(String, Vec<u8>); 2], String> {
    let entry = |name: &str| stored.data.get(name).filter(|value| is_unchanged && !value.is_empty()).cloned();
    let (store, password) = match (entry(KEYSTORE), entry(KEYSTORE_PASSWORD)) {
        (Some(store), Some(password)) => (store, password),
        _ => {
            let password = (around.fresh.password)().map_err(|error| error.to_string())?;
            let store = identity.pkcs12(name, &password).ok_or_else(|| {
                format!("the entry {IDENTITY}.key is not in PKCS#8 form: annotate the Secret with {FORCE_RENEW}=true")
            })?;
            (store, password.into_bytes())
        }
    };
    Ok([(KEYSTORE.to_owned(), store), (KEYSTORE_PASSWORD.to_owned(), password)])
}

/// Decides the contents of a SCRAM user's Secret. A random password is kept until a renewal is requested.
pub(super) fn with_password(
    name: &str,
    own: Option<OwnPassword>,
    stored: &Secret,
    around: &Inputs<'_>,
) -> Result<Contents, String> {
    let held = || {
        let text = stored.data.get(PASSWORD).filter(|_| !is_renewal_requested(stored))?;
        String::from_utf8(text.clone()).ok().filter(|text| !text.is_empty())
    };
    let (password, consent) = match (own, held()) {
        (Some(own), _) => (own.text, Some(own.consent)),
        // A copied password stays when its `secretKeyRef` is removed, so its restriction has to stay too.
        (None, Some(held)) => (held, stored.annotations.get(names::PASSWORD_CONSENT).cloned()),
        (None, None) => (new_password(around)?, None),
    };
    let jaas = format!(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{name}\" password=\"{}\";",
        quoted(&password)
    );
    let data = [(PASSWORD.to_owned(), password.into_bytes()), (JAAS.to_owned(), jaas.into_bytes())];
    Ok(Contents { data: data.into(), consent, ..Contents::default() })
}

/// Generates a password of the length that the cluster asks for.
fn new_password(around: &Inputs<'_>) -> Result<String, String> {
    let draw = || (around.fresh.password)().map_err(|error| error.to_string());
    let mut password = draw()?;
    if let Some(length) = around.controller.password_length {
        while password.len() < length {
            password += &draw()?;
        }
        password.truncate(length);
    }
    Ok(password)
}

/// Escapes a string for use between quotation marks in a JAAS configuration.
fn quoted(text: &str) -> String {
    let mut quoted = String::new();
    for letter in text.chars() {
        match letter {
            '"' | '\\' => quoted.extend(['\\', letter]),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            _ => quoted.push(letter),
        }
    }
    quoted
}

fn is_renewal_requested(stored: &Secret) -> bool {
    names::is_true(stored.annotations.get(FORCE_RENEW).map(String::as_str))
}

/// Renders the Secret of a user. Like all generated objects, it inherits the resource's labels.
pub(super) fn render(
    resource: &KafkaUser,
    template: &Metadata,
    contents: &Contents,
    stored: &Secret,
    around: &Inputs<'_>,
) -> Object {
    let mut request = Secret::default();
    if contents.complaint.is_some() {
        // The request stays pending.
        request.annotations.insert(FORCE_RENEW.to_owned(), "true".to_owned());
    }
    let mut annotations = template.annotations.clone();
    annotations.extend(without_request(request, stored, FORCE_RENEW).annotations);
    annotations.extend(contents.consent.clone().map(|list| (names::PASSWORD_CONSENT.to_owned(), list)));
    let restored = around.controller.restored.clone().filter(|_| contents.data.contains_key(PASSWORD));
    annotations.extend(restored.map(|uid| (names::PASSWORD_SENT_TO.to_owned(), uid)));
    let mut labels = validate::inherited(&resource.metadata, around.settings);
    labels.extend(template.labels.clone());
    labels.extend(names::user_labels(resource.label(names::CLUSTER).unwrap_or_default(), resource.name()));
    labels.extend(tenant_of(resource).map(|_| (names::CLUSTER_NAMESPACE.to_owned(), home_of(resource).to_owned())));
    let owner = validate::owner(&resource.metadata, Kind::KafkaUser);
    let metadata = parts::metadata(&stored.name, resource.namespace(), labels, annotations, owner);
    let data = contents.data.iter().map(|(entry, value)| (entry.clone(), ByteString(value.clone()))).collect();
    let secret = core::Secret { metadata, data: Some(data), ..core::Secret::default() };
    let mut object = Object::new(ObjectKind::Secret, &secret);
    parts::mark(&mut object);
    object
}

/// Returns the event for a change that replaces the password or the certificate of a user. The first ones have none.
/// `was_lost` says that the only copy of earlier ones has gone with their Secret.
pub(super) fn describe_rotation(plan: &UserPlan, old: Option<&Object>, was_lost: bool) -> Option<Event> {
    let Some(Action::Apply(new)) = &plan.secret else { return None };
    let is_replaced = |entry: &str| {
        let (new, old) = (new.body["data"][entry].as_str(), old.and_then(|old| old.body["data"][entry].as_str()));
        new.is_some() && new != old && (old.is_some() || was_lost)
    };
    // Users may write the entry with the password, but this one follows only when the brokers have.
    let (reason, note) = if is_replaced(JAAS) {
        ("PasswordChanged", format!("{} has a new password, and the brokers refuse the old one", new.key))
    } else if is_replaced(&format!("{IDENTITY}.crt")) {
        ("CertificateRenewed", format!("{} has {}", new.key, plan.issued.as_ref()?))
    } else {
        return None;
    };
    Some(Event { reason, is_warning: was_lost, note, after: Some(new.key.clone()) })
}
