//! One KafkaAccess: a Secret with the address of a cluster, the certificates to trust, and the credentials of a user.
//!
//! [`Binding::read`] names the resources to read, and [`Binding::plan`] turns them into actions and a status. A resource in another
//! namespace is used only if its owner consents (docs/internals/design/security.md#access-across-namespaces).

mod listener;
mod secret;

use ottla_crds::access::{self, KafkaAccessStatus};
use ottla_crds::kafka::Entities;
use ottla_crds::raw::{Kafka, KafkaAccess, KafkaUser, RawResource};
use ottla_crds::user::UserAuthenticationType;
use ottla_crds::{GROUP, Kind, Marker, Status};
use ottla_model::condition::{self, Trouble};
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Finding, Findings, Reason, Subject};
use ottla_model::tenancy::{home_of, tenant_of};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

pub use self::listener::ClientListener;
use crate::difference::is_up_to_date;
use crate::model::Metadata;
use crate::plan::Action;
use crate::tenancy::Tenants;
use crate::validate;

/// The manager in the labels of the Secrets that Strimzi's access operator writes.
const ACCESS_OPERATOR: &str = "kafka-access-operator";

/// The validated spec of a KafkaAccess.
#[derive(Clone, Debug)]
pub struct Binding {
    /// The cluster.
    pub kafka: Reference,
    /// The user, if there is one.
    pub user: Option<Reference>,
    /// The Secret to write.
    pub secret: ObjectKey,
    /// The Secret that was written before `spec.secretName` changed.
    pub former_secret: Option<ObjectKey>,
    namespace: String,
    listener: Option<String>,
    template: Metadata,
    warnings: Vec<Finding>,
}

/// A resource that a KafkaAccess refers to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    /// The kind.
    pub kind: Kind,
    /// The namespace.
    pub namespace: String,
    /// The name.
    pub name: String,
}

/// The resources and Secrets that a [`Binding`] refers to, if they exist.
#[derive(Clone, Debug, Default)]
pub struct ObservedBinding {
    /// The cluster.
    pub kafka: Option<Kafka>,
    /// Its grants in force, if the shell knows them. They differ from its spec while it is paused or refused.
    pub tenants: Option<Tenants>,
    /// The user.
    pub user: Option<KafkaUser>,
    /// The Secret that [`Binding::credentials`] names.
    pub credentials: Option<Object>,
    /// [`Binding::secret`] and [`Binding::former_secret`].
    pub secrets: Vec<Object>,
    /// The operator's [`Settings::cert_manager`](crate::Settings::cert_manager).
    pub cert_manager: bool,
}

/// The work for one KafkaAccess.
#[derive(Clone, Debug, PartialEq)]
pub struct BindingPlan {
    /// Secrets to apply or delete in the namespace of the KafkaAccess.
    pub actions: Vec<Action>,
    /// The status to write afterwards.
    pub status: Value,
}

impl Binding {
    /// Validates a KafkaAccess.
    ///
    /// # Errors
    /// The status to write, if the resource is invalid or paused.
    pub fn read(resource: &KafkaAccess, now: Timestamp) -> Result<Binding, Value> {
        if names::is_true(resource.annotation(names::PAUSE)) {
            return Err(condition::with_conditions(resource, vec![condition::paused()], now));
        }
        let mut findings = Findings::default();
        validate::check_schema(resource, Kind::KafkaAccess, &Subject::Access, &mut findings);
        let spec = Document::new("spec", resource.spec.json()).place();
        let (kafka, user) = (spec.field("kafka"), spec.field("user"));
        for (place, expected) in [(user.field("kind"), Kind::KafkaUser.name()), (user.field("apiGroup"), GROUP)] {
            if let Some(other) = place.text().filter(|text| *text != expected) {
                findings.refuse(&Subject::Access, place.path(), format!("must be {expected} (got {other:?})"));
            }
        }
        let mut reference = |kind: Kind, place: &Place<'_>| Reference {
            kind,
            namespace: read_name(&place.field("namespace"), resource.namespace(), &mut findings),
            name: read_name(&place.field("name"), "", &mut findings),
        };
        let (cluster, user) =
            (reference(Kind::Kafka, &kafka), user.is_present().then(|| reference(Kind::KafkaUser, &user)));
        let secret = read_name(&spec.field("secretName"), resource.name(), &mut findings);
        let template = validate::metadata(&spec.field("template").field("secret"), &Subject::Access, &mut findings);
        if let Some(refused) = Trouble::of_refusals(&findings.refusals) {
            return Err(binding_failed(resource, Reason::InvalidResource.name(), &refused.message, now));
        }
        let former = resource.status.binding.as_ref().and_then(|binding| binding.name.as_deref());
        let former = former.filter(|name| *name != secret && names::is_valid(name));
        Ok(Binding {
            kafka: cluster,
            user,
            former_secret: former.map(|name| ObjectKind::Secret.named(name)),
            secret: ObjectKind::Secret.named(secret),
            namespace: resource.namespace().to_owned(),
            listener: kafka.field("listener").text().map(str::to_owned),
            template,
            warnings: findings.warnings,
        })
    }

    /// Returns the Secret to read in the user's namespace. Without consent it is not even read.
    pub fn credentials(&self, user: &KafkaUser) -> Option<ObjectKey> {
        let name = user.status.secret.as_deref().filter(|name| names::is_valid(name) && self.may_use(user))?;
        Some(ObjectKind::Secret.named(name))
    }

    /// Plans the Secret and the status.
    pub fn plan(&self, resource: &KafkaAccess, observed: &ObservedBinding, now: Timestamp) -> BindingPlan {
        let failed = |finding: Finding| binding_failed(resource, finding.reason.name(), &finding.message, now);
        let own = observed.secrets.iter().filter(|secret| is_own(secret, resource));
        let delete =
            |secret: &Object| Action::Delete { key: secret.key.clone(), uid: Meta::of(&secret.body).uid().to_owned() };
        let (kafka, user) = match self.sources(observed) {
            Ok(sources) => sources,
            // The grants in force are unknown, and a slip of the owner must not disconnect all tenants.
            Err(finding)
                if observed.tenants.is_none()
                    && observed.kafka.as_ref().is_some_and(|it| !self.may_use(it) && Tenants::of(it).is_none()) =>
            {
                return BindingPlan { actions: Vec::new(), status: failed(finding) };
            }
            Err(finding) => {
                // Strimzi requires no consent. Its Secrets are kept, so that a migration does not disconnect
                // applications.
                let copies =
                    own.filter(|secret| Meta::of(&secret.body).label(names::MANAGED_BY) == Some(names::OPERATOR));
                let (actions, mut status): (Vec<Action>, _) = (copies.map(delete).collect(), failed(finding));
                if actions.len() == observed.secrets.len() {
                    KafkaAccessStatus::edit(&mut status, |status| status.binding = None);
                }
                return BindingPlan { actions, status };
            }
        };
        let present = observed.secrets.iter().find(|secret| secret.key == self.secret);
        let is_reserved = observed.cert_manager && self.secret.name.ends_with(names::issued_secret("").as_str());
        let entries = match present.is_none_or(|secret| is_own(secret, resource) || is_restored(secret)) {
            true if present.is_none() && is_reserved => Err(refusal(
                Reason::InvalidResource,
                format!(
                    "spec.secretName: must not end in -cm, because cert-manager may write another holder's key into {}; \
                     choose another name",
                    self.secret
                ),
            )),
            true => self.entries(kafka, user, observed.credentials.as_ref()),
            false => Err(refusal(
                Reason::ForeignObject,
                format!(
                    "spec.secretName: {} exists and does not belong to this KafkaAccess; choose another name",
                    self.secret
                ),
            )),
        };
        let wanted = match entries {
            Ok(entries) => secret::render(resource, self, entries),
            // Applications keep the Secret that they have.
            Err(finding) => return BindingPlan { actions: Vec::new(), status: failed(finding) },
        };
        if present.is_some_and(|present| is_ahead_of_brokers(kafka, present, &wanted)) {
            let why = format!(
                "spec.kafka: the new protocol of the listener is not in force yet; see the status of Kafka {}",
                kafka.name()
            );
            return BindingPlan { actions: Vec::new(), status: failed(refusal(Reason::MissingResource, why)) };
        }
        let is_written = present.is_some_and(|present| is_up_to_date(&wanted, &present.body));
        let mut actions = Vec::from_iter((!is_written).then_some(Action::Apply(wanted)));
        actions.extend(own.filter(|secret| secret.key != self.secret).map(delete));
        let mut conditions = vec![condition::holding("Ready", "Ready", "Ready")];
        conditions.extend(condition::warnings(&self.warnings, &Subject::Access));
        let mut status = condition::observed(resource, conditions, now);
        status.binding = Some(access::Binding { name: Some(self.secret.name.clone()) });
        BindingPlan { actions, status: status.encode_over(resource.status.json()) }
    }

    fn may_use<K: Marker>(&self, source: &RawResource<K>) -> bool {
        source.namespace() == self.namespace
            || source.annotation(names::ALLOW_ACCESS_FROM).is_some_and(|list| self.is_in(list))
    }

    fn is_in(&self, namespaces: &str) -> bool {
        namespaces.split(',').map(str::trim).any(|name| name == "*" || name == self.namespace)
    }

    /// Checks that a copied password may leave its namespace. The author of a KafkaUser can name any Secret as the
    /// source, so only that Secret can consent.
    fn check_password(&self, user: &KafkaUser, credentials: &Object) -> Result<(), Finding> {
        let is_allowed = match Meta::of(&credentials.body).annotation(names::PASSWORD_CONSENT) {
            Some(list) => self.is_in(list),
            // Strimzi copies passwords without the annotation. A malformed source counts too.
            None => {
                user.spec.authentication_type() != Some(UserAuthenticationType::ScramSha512)
                    || user.spec.json()["authentication"]["password"].is_null()
            }
        };
        if is_allowed || user.namespace() == self.namespace {
            return Ok(());
        }
        let message = format!(
            "spec.user: the password of KafkaUser {}/{} comes from a Secret that does not allow access from this namespace; ask the \
             owner of that Secret to add {} to its annotation {}",
            user.namespace(),
            user.name(),
            self.namespace,
            names::ALLOW_ACCESS_FROM
        );
        Err(refusal(Reason::MissingResource, message))
    }

    /// Returns the cluster and the user, if both exist and may be used.
    fn sources<'a>(&self, observed: &'a ObservedBinding) -> Result<(&'a Kafka, Option<&'a KafkaUser>), Finding> {
        let grants = |tenants: &Tenants| tenants.get(&self.namespace).is_some();
        let is_tenant = |kafka: &Kafka| {
            observed.tenants.as_ref().is_some_and(grants) || Tenants::of(kafka).as_ref().is_some_and(grants)
        };
        let kafka = observed.kafka.as_ref().filter(|kafka| self.may_use(kafka) || is_tenant(kafka));
        let kafka = kafka.ok_or_else(|| self.unavailable("spec.kafka", &self.kafka))?;
        let user = observed.user.as_ref().filter(|user| self.may_use(user));
        if let Some((user, credentials)) = user.zip(observed.credentials.as_ref()) {
            self.check_password(user, credentials)?;
        }
        let user = self.user.as_ref().map(|named| user.ok_or_else(|| self.unavailable("spec.user", named)));
        Ok((kafka, user.transpose()?))
    }

    /// Returns the refusal for an unusable reference. It does not reveal whether a resource exists in another
    /// namespace.
    fn unavailable(&self, field: &str, reference: &Reference) -> Finding {
        let (Reference { kind, namespace, name }, own) = (reference, &self.namespace);
        let rest = match namespace == own {
            true => "; create it, or correct the name".to_owned(),
            false => format!(
                ", is not watched by this operator, or does not allow access from this namespace; ask its owner to add {own} to its \
                 annotation {}",
                names::ALLOW_ACCESS_FROM
            ),
        };
        refusal(Reason::MissingResource, format!("{field}: {} {namespace}/{name} does not exist{rest}", kind.name()))
    }

    fn entries(
        &self,
        kafka: &Kafka,
        user: Option<&KafkaUser>,
        credentials: Option<&Object>,
    ) -> Result<secret::Entries, Finding> {
        let (invalid, missing) =
            (|why| refusal(Reason::InvalidResource, why), |why| refusal(Reason::MissingResource, why));
        let cluster = format!("Kafka {}/{}", kafka.namespace(), kafka.name());
        let listener =
            self.choose_listener(kafka, user).map_err(|why| invalid(format!("spec.kafka.listener: {why}")))?;
        let closed =
            || missing(format!("spec.kafka: listener {} is not open; see the status of {cluster}", listener.name));
        let mut entries = secret::of_listener(&listener).ok_or_else(closed)?;
        let Some(user) = user else { return Ok(entries) };
        let named = format!("spec.user: KafkaUser {}/{}", user.namespace(), user.name());
        let watched = kafka.spec.watched_namespace(Entities::Users, kafka.namespace());
        let is_watched =
            home_of(user) == kafka.namespace() || (tenant_of(user).is_none() && watched == Some(user.namespace()));
        if !is_watched || user.label(names::CLUSTER) != Some(kafka.name()) {
            return Err(invalid(format!(
                "{named} is not a user of {cluster}; check its namespace and its label {}",
                names::CLUSTER
            )));
        }
        let unready = || missing(format!("{named} has no credentials yet; see its status"));
        entries.extend(secret::of_user(user, credentials).ok_or_else(unready)?);
        Ok(entries)
    }

    fn choose_listener(&self, kafka: &Kafka, user: Option<&KafkaUser>) -> Result<ClientListener, String> {
        let mut fitting = ClientListener::all(kafka);
        fitting.retain(|listener| user.is_none_or(|user| listener.accepts(authentication(user).as_deref())));
        fitting.sort_by(|one, other| one.preference().cmp(&other.preference()));
        fitting.sort_by_key(|listener| user.is_some() && listener.is_custom());
        let names = fitting.iter().map(|listener| listener.name.as_str()).collect::<Vec<_>>().join(", ");
        let condition = user.map(|user| format!(" that authenticates KafkaUser {}", user.name())).unwrap_or_default();
        match &self.listener {
            _ if fitting.is_empty() => Err(format!("Kafka {} has no listener{condition}; add one", kafka.name())),
            Some(name) => {
                let found = fitting.into_iter().find(|listener| listener.name == *name);
                found.ok_or_else(|| format!("must name a listener{condition} (got {name:?}); choose one of {names}"))
            }
            None if user.is_some_and(|user| user.spec.authentication.is_none()) => {
                Err(format!("is required for a KafkaUser without spec.authentication; choose one of {names}"))
            }
            None => Ok(fitting.swap_remove(0)),
        }
    }
}

/// Returns the status of a KafkaAccess that is not ready. Unlike a Kafka, it uses `Ready=False`, as service bindings
/// do.
pub fn binding_failed(resource: &KafkaAccess, reason: &str, message: &str, now: Timestamp) -> Value {
    let mut conditions = vec![condition::with_status("Ready", "False", reason, message)];
    let is_stalled = [Reason::InvalidResource, Reason::ForeignObject].iter().any(|one| one.name() == reason);
    conditions.extend(is_stalled.then(|| condition::for_kstatus(true, reason, message)));
    condition::with_conditions(resource, conditions, now)
}

/// Reads a name. It becomes part of a URL, so it must be a valid Kubernetes name.
fn read_name(place: &Place<'_>, default: &str, findings: &mut Findings) -> String {
    let name = place.text().filter(|name| !name.is_empty()).unwrap_or(default);
    if place.is_present() && !names::is_valid(name) {
        let why = format!("must be a name of lower-case letters, digits, '-' and '.' (got {name:?})");
        findings.refuse(&Subject::Access, place.path(), why);
    }
    name.to_owned()
}

/// Returns whether the Secret would switch to a protocol that the brokers at the same address do not use yet.
fn is_ahead_of_brokers(kafka: &Kafka, present: &Object, wanted: &Object) -> bool {
    let is_same = |entry: &str| present.body["data"][entry] == wanted.body["data"][entry];
    let is_pending = kafka.status.observed_generation < kafka.metadata.generation
        || matches!(kafka.status.phase(), "Rejected" | "Paused")
        || crate::hibernation::is_phase(kafka.status.phase());
    is_pending && is_same("bootstrap.servers") && !is_same("security.protocol")
}

/// Returns the type of a user's authentication. A faulty one is empty and fits no listener, so that the Secret keeps its
/// credentials.
fn authentication(user: &KafkaUser) -> Option<String> {
    Some(user.spec.authentication.as_ref()?.type_.map(|kind| kind.to_string()).unwrap_or_default())
}

/// Returns whether a Secret was created for a KafkaAccess of this name. The uid is ignored, because restoring a backup
/// changes it.
fn is_own(secret: &Object, resource: &KafkaAccess) -> bool {
    let mut owners = secret.body["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    owners.any(|owner| owner["kind"] == Kind::KafkaAccess.name() && owner["name"] == resource.name())
}

/// Returns whether a Secret was created for some KafkaAccess, and has lost its owner. It may be taken over, but is not
/// deleted: the Kafka and the user may be restored later.
fn is_restored(secret: &Object) -> bool {
    let secret = Meta::of(&secret.body);
    secret.is_orphan_of(ACCESS_OPERATOR)
        || (secret.is_orphan_of(names::OPERATOR) && secret.label(names::KIND) == Some(Kind::KafkaAccess.name()))
}

fn refusal(reason: Reason, message: String) -> Finding {
    Finding { subject: Subject::Access, reason, message }
}
