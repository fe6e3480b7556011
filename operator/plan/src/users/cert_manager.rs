//! Requests a user's certificate from cert-manager. As in Strimzi, the Certificate has the name of the KafkaUser that
//! owns it, and the operator copies the result from the Secret `<user>-cm` into the user's own.

use ottla_crds::Kind;
use ottla_crds::raw::KafkaUser;
use ottla_crds::user::UserAuthenticationType;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::tenancy::tenant_of;
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_pki::{Identity, Term};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use super::asked::{Asked, Authentication};
use super::secret::PASSWORD;
use super::{Decided, Inputs, ObservedUser, is_made_for, refusal, secrets};
use crate::difference::is_up_to_date;
use crate::model::UserController;
use crate::plan::Action;
use crate::rules::certificates::cert_manager::{delay, failure};
use crate::{parts, validate};

/// The annotation with which cert-manager marks the Secrets that it writes.
const ISSUED_FOR: &str = "cert-manager.io/certificate-name";

/// The objects that [`requested`] names, or why they cannot be read.
pub type Requested = Result<[Option<Object>; 2], String>;

/// The state of a user's request.
pub(super) struct Issuance {
    /// The usable certificate, or why there is none.
    pub(super) issued: Result<Identity, String>,
    /// The reason why cert-manager does not renew it.
    pub(super) failure: Option<String>,
    /// True if the first certificate only needs time.
    pub(super) is_underway: bool,
}

/// Returns the Certificate and cert-manager's Secret, if they must be read for a user that has this Secret of its own.
pub fn requested(resource: &KafkaUser, own: Option<&Object>, controller: &UserController) -> Option<[ObjectKey; 2]> {
    let is_tls = resource.spec.authentication_type() == Some(UserAuthenticationType::Tls);
    let was_tls = own.is_some_and(|secret| secret.body["data"]["user.crt"].is_string());
    let name = resource.name();
    (controller.issuer.is_some() && tenant_of(resource).is_none() && (is_tls || was_tls))
        .then(|| [ObjectKind::Certificate.named(name), ObjectKind::Secret.named(names::issued_secret(name))])
}

/// Refuses a name that the Certificate of another user or of a node may need later. cert-manager would write that holder's
/// key into this user's Secret. A user that already has the object only gets a warning, because the other holder is refused.
pub(super) fn check_name(
    resource: &KafkaUser,
    asked: &Asked,
    observed: ObservedUser<'_>,
    around: &Inputs<'_>,
    findings: &mut Findings,
) -> Decided<()> {
    let has_secret = matches!(asked.authentication, Authentication::Certificate(_) | Authentication::Password(_));
    if !has_secret {
        return Ok(());
    }
    let name = resource.name();
    let controller = around.controller;
    // A cluster requests no Certificates in the namespaces of its tenants.
    let is_tenant = tenant_of(resource).is_some();
    let has_issuer = controller.issuer.is_some() && !is_tenant;
    let certified_cluster = controller.certified_cluster.as_deref().filter(|_| !is_tenant);
    let is_reserved = |holder: &str| certified_cluster.is_some_and(|cluster| is_of_cluster(holder, cluster));
    let reserves_all = around.settings.cert_manager || has_issuer;
    let (secret, _) = secrets(resource, controller);
    let suffix = names::issued_secret("");
    let mut judge = |rule: &str, has_object: bool| {
        let message = format!("metadata.name {rule}; got {name:?}. Create the KafkaUser under another name");
        if !has_object {
            return Err(refusal(Reason::InvalidResource, message));
        }
        findings.warn(&Subject::User, Reason::CertificateAuthority, message);
        Ok(())
    };
    if secret.name.strip_suffix(suffix.as_str()).is_some_and(|holder| reserves_all || is_reserved(holder)) {
        let rule =
            format!("must not end in {suffix}, because cert-manager may write another holder's key into {secret}");
        return judge(&rule, observed.secret.is_some_and(|own| is_only_for(&own.body, resource)));
    }
    if has_issuer && matches!(asked.authentication, Authentication::Certificate(_)) && is_reserved(name) {
        // After a failed read, `decide` reports the failure and requests nothing.
        let Ok([certificate, _]) = observed.requested else { return Ok(()) };
        let rule = "must not be that of a possible node or of the operator, whose Certificate would have the same name";
        return judge(rule, certificate.as_ref().is_some_and(|own| is_made_for(&own.body, resource)));
    }
    Ok(())
}

/// Returns whether a Secret has a user's credentials, and nothing from cert-manager.
fn is_only_for(secret: &Value, resource: &KafkaUser) -> bool {
    // The operator cannot mark a borrowed Secret that is immutable.
    let is_borrowed = resource.status.secret.is_some() && secret["data"][PASSWORD].is_string();
    (is_made_for(secret, resource) || is_borrowed) && Meta::of(secret).annotation(ISSUED_FOR).is_none()
}

/// Returns whether a cluster may request a Certificate of this name, also for a pool that does not exist yet.
fn is_of_cluster(holder: &str, cluster: &str) -> bool {
    let node = holder.strip_prefix(cluster).and_then(|rest| rest.strip_prefix('-')?.rsplit_once('-'));
    node.is_some_and(|(_, ordinal)| ordinal.parse::<i32>().is_ok()) || holder == names::operator_certificates(cluster)
}

/// Returns the change to a user's Certificate and, if the user needs one, its state.
pub(super) fn decide(
    resource: &KafkaUser,
    asked: &Asked,
    observed: &Requested,
    around: &Inputs<'_>,
    now: Timestamp,
) -> (Option<Action>, Option<Issuance>) {
    let Some(issuer) = &around.controller.issuer else { return (None, None) };
    let observed = check(resource, observed);
    let Authentication::Certificate(term) = &asked.authentication else {
        let unwanted = observed.ok().and_then(|[certificate, _]| certificate.as_ref());
        let delete = |one: &Object| Action::Delete { key: one.key.clone(), uid: Meta::of(&one.body).uid().to_owned() };
        return (unwanted.map(delete), None);
    };
    let [certificate, secret] = match observed {
        Ok(objects) => objects,
        Err(why) => return (None, Some(Issuance { issued: Err(why), failure: None, is_underway: false })),
    };
    let wanted = render(resource, issuer, *term, around);
    let present = certificate.as_ref().map(|certificate| &certificate.body);
    let failure = present.and_then(|body| failure(body).or_else(|| delay(body, now)));
    let issued = match secret {
        Some(secret) => around.clients_ca.accept(resource.name(), secret, now),
        None => Err(format!("cert-manager has not issued {} yet", wanted.key)),
    };
    let issued = issued.map_err(|why| Vec::from_iter([why].into_iter().chain(failure.clone())).join("; "));
    let is_underway = secret.is_none() && failure.is_none();
    let is_written = present.is_some_and(|body| is_up_to_date(&wanted, body));
    ((!is_written).then_some(Action::Apply(wanted)), Some(Issuance { issued, failure, is_underway }))
}

/// Returns the observed objects, if the user may use their names.
fn check<'a>(resource: &KafkaUser, observed: &'a Requested) -> Result<&'a [Option<Object>; 2], String> {
    let impossible = |why: &str| {
        format!(
            "spec.clientsCa.type of the Kafka is cert-manager, but {why}, or set spec.authentication.type to tls-external"
        )
    };
    // An issuer that serves a tenant's namespace would sign any subject for that tenant.
    if tenant_of(resource).is_some() {
        return Err(impossible("tenants cannot use its issuer; use a password"));
    }
    let objects = observed.as_ref().map_err(|why| impossible(why.as_str()))?;
    let foreign = match objects {
        [Some(certificate), _] if !is_made_for(&certificate.body, resource) => certificate,
        // A new Certificate would make cert-manager overwrite the Secret.
        [None, Some(secret)] if Meta::of(&secret.body).annotation(ISSUED_FOR) != Some(resource.name()) => secret,
        _ => return Ok(objects),
    };
    Err(format!("{} exists and was not made for this KafkaUser: delete it, or rename the user", foreign.key))
}

fn render(resource: &KafkaUser, issuer: &Value, term: Term, around: &Inputs<'_>) -> Object {
    let name = resource.name();
    let duration = |days: u32| format!("{}h0m0s", u64::from(days) * 24);
    let (validity, renewal) = term.days();
    let spec = json!({
        "issuerRef": issuer,
        "secretName": names::issued_secret(name),
        // The empty list replaces Strimzi's organization, with which the principal would not match the user's ACLs.
        "subject": {"organizations": []},
        "commonName": name,
        "usages": ["digital signature", "client auth"],
        "duration": duration(validity),
        "renewBefore": duration(renewal),
        "privateKey": {"algorithm": "RSA", "size": 2048, "encoding": "PKCS8", "rotationPolicy": "Always"},
    });
    let mut labels = validate::inherited(&resource.metadata, around.settings);
    labels.extend(names::user_labels(resource.label(names::CLUSTER).unwrap_or_default(), name));
    let owner = validate::owner(&resource.metadata, Kind::KafkaUser);
    let metadata = parts::metadata(name, resource.namespace(), labels, names::Keys::new(), owner);
    let mut object = Object::new(ObjectKind::Certificate, &json!({"metadata": metadata, "spec": spec}));
    parts::mark(&mut object);
    object
}
