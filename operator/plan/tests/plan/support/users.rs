//! An in-memory cluster for users: a clients CA, Secrets, and the brokers' access rules and passwords.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::ByteString;
use ottla_authorization::{PatternType, Rule};
use ottla_crds::raw::KafkaUser;
use ottla_model::{Object, ObjectKind, names};
use ottla_pki::{Authority, Certificate, Policy, PrivateKey, Renewal, RenewalSettings, Role, Secret, Term};
use ottla_plan::model::UserController;
use ottla_plan::users::{
    ClientsCa, Fresh, Inputs, ObservedUser, PasswordChange, UserChange, UserPlan, UserQuotas, plan_user, requested,
    secrets,
};
use ottla_plan::{Action, Settings};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use super::{NOW, Namespace, set, smallest};

/// The value of every generated password.
pub const RANDOM: &str = "something-random";
const FRESH: Fresh = Fresh { key: PrivateKey::sample, password: || Ok(RANDOM.to_owned()) };
const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// A cluster as its users see it.
pub struct Cluster {
    pub controller: UserController,
    pub settings: Settings,
    pub secrets: BTreeMap<String, Object>,
    /// The Certificates of cert-manager.
    pub requests: BTreeMap<String, Object>,
    pub rules: BTreeSet<Rule>,
    pub passwords: BTreeMap<String, String>,
    pub quotas: UserQuotas,
    pub has_authorizer: bool,
    pub now: Timestamp,
}

impl Default for Cluster {
    fn default() -> Cluster {
        Cluster::asking(&[("kafka.authorization", json!({"type": "simple", "superUsers": ["CN=root"]}))])
    }
}

impl Cluster {
    /// Returns the cluster of a Kafka resource with these fields set.
    pub fn asking(fields: &[(&str, Value)]) -> Cluster {
        let mut kafka = smallest();
        kafka.spec.json_mut()["entityOperator"] = json!({"userOperator": {}});
        for (field, value) in fields {
            let path = ["spec"].into_iter().chain(field.split('.'));
            let path = path.fold(ottla_crds::Path::root(), |path, name| path.field(name));
            set(kafka.spec.json_mut(), &path, value.clone());
        }
        let controller = Namespace::default().plan(&kafka, &[]).users.expect("it manages users");
        let mut cluster = Cluster {
            has_authorizer: controller.has_authorization,
            controller,
            settings: Settings::default(),
            secrets: BTreeMap::new(),
            requests: BTreeMap::new(),
            rules: BTreeSet::new(),
            passwords: BTreeMap::new(),
            quotas: UserQuotas::new(),
            now: NOW,
        };
        cluster.renew_authority(&Renewal::Create);
        cluster
    }

    /// Gives the clients CA a new certificate, or a new key too.
    pub fn renew_authority(&mut self, renewal: &Renewal) {
        let names = ClientsCa::secrets("my-cluster");
        let [key, certificates] = names.each_ref().map(|name| self.stored(name));
        let authority = Authority::read(Role::Clients, &certificates, &key, Vec::new()).expect("it can be read");
        let term = Term::new(3650, 30).expect("a term");
        let authority = authority.execute(renewal, term, self.now, PrivateKey::sample).expect("it is made");
        let authority = authority.without_outdated(self.now);
        let renewal_settings = RenewalSettings { term, policy: Policy::default(), window_open: true };
        assert_eq!(authority.decide_renewal(&renewal_settings, self.now), Renewal::Unneeded);
        self.store(&authority.key_secret(), &json!({}));
        self.store(&authority.certificate_secret(), &json!({}));
    }

    /// Stores a Secret, as someone other than the operator would.
    pub fn store(&mut self, secret: &Secret, metadata: &Value) {
        let data = secret.data.iter().map(|(entry, value)| (entry, ByteString(value.clone())));
        let data: BTreeMap<_, _> = data.collect();
        let mut body = json!({"metadata": metadata, "data": data});
        body["metadata"]["annotations"] = json!(secret.annotations);
        body["metadata"]["uid"] = json!(format!("uid-{}", secret.name));
        self.secrets.insert(secret.name.clone(), Object { key: ObjectKind::Secret.named(&secret.name), body });
    }

    /// Returns the contents of a Secret.
    pub fn stored(&self, name: &str) -> Secret {
        let body = self.secrets.get(name).map(|object| object.body.clone()).unwrap_or_default();
        let data: Option<BTreeMap<String, ByteString>> = serde_json::from_value(body["data"].clone()).expect("data");
        let data = data.unwrap_or_default().into_iter().map(|(entry, value)| (entry, value.0)).collect();
        let annotations = serde_json::from_value(body["metadata"]["annotations"].clone()).unwrap_or_default();
        Secret { name: name.to_owned(), annotations, data }
    }

    /// Returns an entry of a Secret as a string.
    pub fn entry(&self, secret: &str, entry: &str) -> String {
        let mut stored = self.stored(secret);
        String::from_utf8(stored.data.remove(entry).unwrap_or_else(|| panic!("{secret} has no {entry}"))).expect("text")
    }

    /// Returns the certificate of a user.
    pub fn certificate(&self, secret: &str) -> Certificate {
        Certificate::read_all(self.entry(secret, "user.crt").as_bytes()).expect("a certificate").remove(0)
    }

    pub fn pass(&mut self, days: i64) {
        self.now.0 += days * DAY_MS;
    }

    pub fn plan(&self, user: &KafkaUser) -> UserPlan {
        let ca = ClientsCa::secrets("my-cluster").map(|name| self.secrets.get(&name).cloned());
        let clients_ca = ClientsCa::read("my-cluster", &ca, &self.controller);
        let around =
            Inputs { controller: &self.controller, clients_ca: &clients_ca, settings: &self.settings, fresh: FRESH };
        let (own, source) = secrets(user, &self.controller);
        let login = ottla_model::tenancy::login_of(user);
        let is_of = |rule: &&Rule| ottla_model::users::name_of(&rule.principal) == Some(&login);
        let rules = self.rules.iter().filter(is_of).cloned().collect();
        let mut quotas = self.quotas.clone();
        quotas.retain(|name, _| ottla_model::users::name_of(name) == Some(&login));
        let requested = Ok(match requested(user, self.secrets.get(&own.name), &self.controller) {
            Some([request, issued]) => {
                [self.requests.get(&request.name).cloned(), self.secrets.get(&issued.name).cloned()]
            }
            None => [None, None],
        });
        let observed = ObservedUser {
            requested: &requested,
            quotas: Some(&quotas),
            secret: self.secrets.get(&own.name),
            own_password: source.and_then(|source| self.secrets.get(&source.name)),
            rules: self.has_authorizer.then_some(&rules),
            has_password: Ok(self.passwords.contains_key(user.name())),
        };
        plan_user(user, observed, &around, self.now)
    }

    /// Plans, carries out the plan, and asserts that nothing is left to do.
    pub fn settle(&mut self, user: &mut KafkaUser) -> UserPlan {
        let first = self.plan(user);
        self.act(user, &first);
        // The second plan removes a request annotation.
        let second = self.plan(user);
        assert_eq!(second.change, UserChange::default(), "it is done already");
        self.act(user, &second);
        let UserPlan { change, certificate, secret, issued, status, .. } = self.plan(user);
        assert_eq!((change, certificate, secret, issued), Default::default());
        assert_eq!(status.unwrap_or_default(), *user.status.json(), "nothing new is to be said");
        first
    }

    fn act(&mut self, user: &mut KafkaUser, plan: &UserPlan) {
        let UserChange { create, delete, password, quotas } = &plan.change;
        for (name, changes) in quotas {
            super::change_quotas(self.quotas.entry(name.clone()).or_default(), changes);
        }
        self.quotas.retain(|_, quotas| !quotas.is_empty());
        assert!(create.is_disjoint(&self.rules) && delete.is_subset(&self.rules), "{:?}", plan.change);
        self.rules = &(&self.rules | create) - delete;
        match password {
            Some(PasswordChange::Set { password, .. }) => {
                self.passwords.insert(user.name().to_owned(), password.reveal().to_owned());
            }
            Some(PasswordChange::Delete) => drop(self.passwords.remove(user.name()).expect("there is one")),
            None => {}
        }
        match &plan.certificate {
            Some(Action::Apply(object)) => drop(self.requests.insert(object.key.name.clone(), object.clone())),
            Some(Action::Delete { key, .. }) => drop(self.requests.remove(&key.name).expect("there is one")),
            Some(other) => panic!("{other}"),
            None => {}
        }
        match &plan.secret {
            Some(Action::Apply(object)) => {
                let mut object = object.clone();
                object.body["metadata"]["uid"] = json!(format!("uid-{}", object.key.name));
                // Server-side apply leaves the fields of a borrowed Secret's author alone.
                let is_borrowed = object.body["metadata"]["annotations"][names::BORROWED_BY].is_string();
                if let Some(old) = self.secrets.get(&object.key.name).filter(|_| is_borrowed) {
                    let data = object.body["data"].as_object_mut().expect("it has entries");
                    for (entry, value) in old.body["data"].as_object().expect("it has a password") {
                        data.entry(entry).or_insert_with(|| value.clone());
                    }
                }
                self.secrets.insert(object.key.name.clone(), object);
            }
            Some(Action::Delete { key, uid }) => {
                let gone = self.secrets.remove(&key.name).expect("there is one");
                assert_eq!(gone.body["metadata"]["uid"], json!(uid));
            }
            Some(other) => panic!("{other}"),
            None => {}
        }
        user.status = plan.status.clone().unwrap_or_else(|| user.status.json().clone()).into();
    }
}

/// Formats a rule briefly.
pub fn words(rule: &Rule) -> String {
    let Rule { pattern, principal, host, operation, permission } = rule;
    let all = if pattern.pattern_type == PatternType::Prefixed { "…" } else { "" };
    format!("{permission:?} {operation:?} {:?} {}{all} to {principal} from {host}", pattern.resource_type, pattern.name)
}

/// Returns a KafkaUser of the cluster.
pub fn user(name: &str, spec: Value) -> KafkaUser {
    let mut user = KafkaUser::new("streams", name, spec);
    user.metadata.uid = Some(format!("uid of {name}"));
    user.metadata.generation = Some(3);
    user.metadata.labels = Some([("strimzi.io/cluster".to_owned(), "my-cluster".to_owned())].into());
    user
}

/// Formats the plan for a new user, for snapshots.
pub fn summary(user: &KafkaUser) -> String {
    let mut user = user.clone();
    if let Some(cluster) = user.metadata.labels.as_mut().and_then(|labels| labels.get_mut("strimzi.io/cluster")) {
        *cluster = "my-cluster".to_owned();
    }
    let mut cluster = Cluster::default();
    let source =
        Secret { data: [("password".to_owned(), b"chosen".to_vec())].into(), ..Secret::named("reader-password") };
    cluster.store(&source, &json!({}));
    let plan = cluster.settle(&mut user);
    let mut text = format!("# KafkaUser {}\n", user.name());
    plan.change.create.iter().for_each(|rule| text += &format!("rule: {}\n", words(rule)));
    text += &format!("password: {:?}\n", plan.change.password);
    if let Some(Action::Apply(secret)) = &plan.secret {
        text += &serde_yaml::to_string(&secret.shown()).expect("it is YAML");
    }
    text + &serde_yaml::to_string(&json!({"status": user.status})).expect("it is YAML")
}
