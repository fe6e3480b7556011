//! Prepares a cluster for the web console: a listener, a key for delegation tokens, and the console's own user. Unless
//! the console is enabled, nothing here changes a plan. See decision 0084.
//!
//! The console reads no Secret of a cluster's namespace. The shell copies [`Publication`] into the console's own Secret.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Operation, Pattern, PatternType, Permission, Resource, ResourceType, Rule, host};
use ottla_config::broker::authorization::{CLASS, STANDARD};
use ottla_crds::Kafka;
use ottla_model::console::{JOURNAL, Publication, Publishing, USER};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{self, PROVIDERS};
use ottla_model::users::manages_acls;
use ottla_model::view::{ConfigMap, Meta, Pod};
use ottla_model::{Object, ObjectKind};
use ottla_vocabulary::{Secret, Timestamp};

use crate::access;
use crate::model::{Authentication, Cluster, Console, Listener, Pool};
use crate::parts;
use crate::plan::Action;
use crate::question::{Inquiry, ObservedLogin};
use crate::rules::certificates::stored;
use crate::settings::Settings;
use crate::users::{PasswordChange, UserChange};
use crate::world::World;

/// The entry of the pools' Secrets with the key for delegation tokens.
pub(crate) const TOKEN_KEY_FILE: &str = "delegation-token-key";
/// The entry with the password in the Secret of the console's user.
const PASSWORD: &str = "password";
/// The entry with the password that the brokers have or are about to get. Brokers cannot compare passwords.
const ACCEPTED: &str = "accepted-password";
const TOKEN_KEY: &str = "delegation.token.secret.key";
/// The value of [`names::CONSOLE_USER`] once all nodes refuse whatever nobody has allowed.
const GUARDED: &str = "guarded";
/// The retry interval for brokers that did not answer.
const RETRY_MS: i64 = 10_000;

/// The next step for the console's user.
#[derive(Debug, Default)]
pub(crate) struct UserStep {
    /// True if brokers may have the user. The pools' ConfigMaps record this, so that no other cluster is asked.
    pub(crate) may_exist: bool,
    /// The Secret with its password.
    pub(crate) secret: Option<Object>,
    /// The change that brokers need, and the deletion of an unwanted Secret.
    pub(crate) actions: Vec<Action>,
    /// The removal of the ACLs that protect delegation tokens, which must wait until no node has their key.
    pub(crate) after_restarts: Option<Action>,
    pub(crate) publishing: Publishing,
    pub(crate) again_at: Option<Timestamp>,
}

impl Cluster {
    /// Returns the console's listener. It is closed while all others are, which may be for lack of an authorizer.
    pub(crate) fn console_listener(&self) -> Option<&Listener> {
        self.console.as_ref().filter(|_| !self.listeners.is_empty()).map(|console| &console.listener)
    }

    /// Returns the listeners for clients, followed by the console's.
    pub(crate) fn served_listeners(&self) -> impl Iterator<Item = &Listener> {
        self.listeners.iter().chain(self.console_listener())
    }

    /// Returns the value of [`names::CONSOLE_USER`].
    pub(crate) fn console_record(&self) -> &'static str {
        if self.console.as_ref().is_some_and(|console| console.is_guarded) { GUARDED } else { "true" }
    }

    /// Returns whether nodes read the key for delegation tokens from the Secret of their pool.
    pub(crate) fn has_token_key_file(&self) -> bool {
        self.console.as_ref().is_some_and(|console| console.needs_token_key)
    }
}

/// Returns the console's part of a cluster, unless the console is not enabled or the resource opts out.
pub(crate) fn read(kafka: &Kafka, cluster: &Cluster, settings: &Settings, findings: &mut Findings) -> Option<Console> {
    let wanted = settings.console.as_ref().filter(|_| cluster.platform.machine().is_none())?;
    match kafka.annotation(names::CONSOLE) {
        None | Some("true") => {}
        Some("false") => return None,
        Some(other) => {
            let message = format!(
                "the annotation {} must be true or false (got {other:?}); the console is left out until you correct it",
                names::CONSOLE
            );
            findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
            return None;
        }
    }
    let class = cluster.authorization.as_ref().map(|rules| rules.settings.get(CLASS).map_or(STANDARD, String::as_str));
    let takes_acls = class == Some(STANDARD) || manages_acls(&kafka.spec["kafka"]["authorization"]);
    // The first ACL on all topics would close them to everybody else. A placeholder may stand for `true`.
    let is_open = cluster
        .config
        .get("allow.everyone.if.no.acl.found")
        .is_some_and(|text| !text.trim().eq_ignore_ascii_case("false"));
    if class.is_some() && (is_open || !takes_acls) {
        let why =
            if is_open { "would close resources that have no ACL" } else { "have no effect with this authorizer" };
        let text =
            format!("User:{USER} gets no ACLs on topics and groups, because they {why}; grant its rights yourself");
        findings.note(&Subject::Kafka, text);
    }
    let listener = Listener {
        name: "console".to_owned(),
        port: names::CONSOLE_PORT,
        has_tls: true,
        authentication: Authentication::ScramSha512,
        peers: parts::console_peer(settings).map(|peer| vec![peer]),
        ..Listener::default()
    };
    let needs_token_key = !cluster.config.contains_key(TOKEN_KEY);
    Some(Console {
        listener,
        needs_token_key,
        token_key: None,
        rules: takes_acls.then(|| match (is_open, needs_token_key) {
            (false, _) => rules(wanted.impersonates),
            (true, true) => rules_that_close_tokens(wanted.impersonates),
            (true, false) => BTreeSet::new(),
        }),
        is_guarded: class.is_some() && !is_open,
    })
}

/// Returns the rights that the console needs to observe a cluster and to keep its journal. It reads topics for the age of
/// unread messages.
fn rules(impersonates: bool) -> BTreeSet<Rule> {
    use Operation::{Create, CreateTokens, Describe, DescribeConfigs, DescribeTokens, Read, Write};
    let of_users: &[Operation] = if impersonates { &[DescribeTokens, CreateTokens] } else { &[] };
    allowing(&[
        (ResourceType::Cluster, Resource::Cluster.name(), &[Describe, DescribeConfigs]),
        (ResourceType::Topic, "*", &[Describe, DescribeConfigs, Read]),
        (ResourceType::Topic, JOURNAL, &[Create, Write]),
        (ResourceType::Group, "*", &[Describe]),
        (ResourceType::TransactionalId, "*", &[Describe]),
        (ResourceType::User, "*", of_users),
    ])
}

/// Returns the rules for a cluster that allows everybody what no ACL mentions. Without them, the key for delegation tokens
/// would let any client create a token for a super user, and read the tokens of visitors.
fn rules_that_close_tokens(impersonates: bool) -> BTreeSet<Rule> {
    use Operation::{CreateTokens, Describe, DescribeTokens};
    let of_users: &[Operation] = if impersonates { &[DescribeTokens, CreateTokens] } else { &[DescribeTokens] };
    allowing(&[(ResourceType::User, "*", of_users), (ResourceType::DelegationToken, "*", &[Describe])])
}

fn allowing(rights: &[(ResourceType, &str, &[Operation])]) -> BTreeSet<Rule> {
    let rules = rights.iter().flat_map(|&(resource_type, name, operations)| {
        operations.iter().map(move |&operation| Rule {
            pattern: Pattern { resource_type, pattern_type: PatternType::Literal, name: name.to_owned() },
            principal: format!("User:{USER}"),
            host: host::ALL_HOSTS.to_owned(),
            operation,
            permission: Permission::Allow,
        })
    });
    rules.collect()
}

/// Returns the settings with which a node reads the key for delegation tokens. The key must not be in a ConfigMap.
pub(crate) fn token_settings(cluster: &Cluster, pod: &str) -> Vec<(String, String)> {
    const PROVIDER: &str = "ottla-console";
    const DIRECTORY: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
    if !cluster.has_token_key_file() {
        return Vec::new();
    }
    let own = cluster.config.get(PROVIDERS).map(String::as_str).filter(|names| !names.trim().is_empty());
    vec![
        (PROVIDERS.to_owned(), own.into_iter().chain([PROVIDER]).collect::<Vec<_>>().join(",")),
        (format!("{PROVIDERS}.{PROVIDER}.class"), DIRECTORY.to_owned()),
        (TOKEN_KEY.to_owned(), format!("${{{PROVIDER}:{}:{TOKEN_KEY_FILE}}}", cluster.platform.certificates(pod))),
    ]
}

/// Returns whether the stored configuration of a pool names the file with the key, so that no node starts without it.
pub(crate) fn reads_token_key(cluster: &Cluster, pool: &Pool, world: &World) -> bool {
    let config = world.pool_config(&cluster.name, &pool.name);
    config.into_iter().flat_map(ConfigMap::entries).any(|(_, text)| text.contains(TOKEN_KEY_FILE))
}

/// Takes the key for delegation tokens from the Secret of any pool, or else asks for a new one.
pub(crate) fn find_token_key(cluster: &mut Cluster, inquiry: &Inquiry<'_>) {
    let Some(console) = cluster.console.as_mut().filter(|console| console.needs_token_key) else { return };
    // A pool that replaces all others needs their key too.
    let pools = inquiry.world.stateful_sets_of(&cluster.name);
    let pools = pools.filter_map(|(_, set)| set.label(names::POOL_NAME));
    let pools: BTreeSet<&str> = pools.chain(cluster.pools.iter().map(|pool| pool.name.as_str())).collect();
    let secrets: Vec<_> =
        pools.iter().map(|pool| stored(inquiry, &names::pool_certificates(&cluster.name, pool))).collect();
    let Some(secrets) = secrets.into_iter().collect::<Option<Vec<_>>>() else { return };
    let known = secrets.into_iter().flatten().find_map(|secret| text_of(&secret, TOKEN_KEY_FILE));
    console.token_key = known.or_else(|| inquiry.password(TOKEN_KEY_FILE));
}

/// Treats a cluster as unguarded until all of its nodes have started with the authorization that its spec asks for. The
/// pools' ConfigMaps record that, so that later restarts do not make the console read-only.
pub(crate) fn confirm_guard(cluster: &mut Cluster, world: &World) {
    let is_confirmed = |pool: &Pool| {
        let config = world.pool_config(&cluster.name, &pool.name);
        if config.is_none_or(|config| config.annotation(names::CONSOLE_USER) == Some(GUARDED)) {
            return true;
        }
        let wanted =
            crate::render::configuration_hash(cluster, &Pool { storage: pool.storage_now.clone(), ..pool.clone() });
        let mut pods = pool.nodes.iter().take(pool.started).map(|node| world.pod(&node.pod));
        pods.all(|pod| pod.and_then(|pod| pod.annotation(names::CONFIGURATION_HASH)) == Some(&wanted))
    };
    let is_wanted = cluster.console.as_ref().is_some_and(|console| console.is_guarded);
    let is_guarded = is_wanted && cluster.pools.iter().all(is_confirmed);
    if let Some(console) = &mut cluster.console {
        console.is_guarded = is_guarded;
    }
}

/// Decides the next step for the console's user. A new password, whether a user has written it or the Secret was lost, is
/// [accepted](ACCEPTED) only after the brokers have forgotten the old one.
pub(crate) fn decide(
    cluster: &Cluster,
    settings: &Settings,
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    findings: &mut Findings,
) -> UserStep {
    let (world, console) = (inquiry.world, cluster.console.as_ref());
    let is_recorded = world.config_maps_of(&cluster.name).any(|(_, one)| one.annotation(names::CONSOLE_USER).is_some());
    let name = names::console_secret(&cluster.name);
    let (mut password, given) = console.map(|_| passwords(cluster, inquiry)).unwrap_or_default();
    let mut step = UserStep { may_exist: is_recorded || console.is_some(), ..UserStep::default() };
    let mut is_in_force = true;
    // The record is written first, so that the user never exists without it.
    if let Some(pod) = ready_broker(cluster, world).filter(|_| is_recorded) {
        let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
        let with_rules = console.is_none_or(|console| console.rules.is_some());
        let (new, salt) = (inquiry.password(&name), inquiry.password("salt"));
        match (inquiry.login(access.clone(), USER, with_rules), salt) {
            (Some(Ok(present)), Some(salt)) => {
                let mut change = difference(console, present, password.as_ref(), &salt);
                let is_done = change == UserChange::default();
                let guards = if console.is_none() { rules_that_close_tokens(false) } else { BTreeSet::new() };
                let late = UserChange { delete: &change.delete & &guards, ..UserChange::default() };
                change.delete = &change.delete - &guards;
                password = password.or(given.or(new).filter(|_| console.is_some() && !present.has_password));
                step.may_exist = console.is_some() || !is_done;
                is_in_force = present.has_password;
                let action = |change: UserChange| {
                    let (pod, access) = (pod.to_owned(), access.clone());
                    (change != UserChange::default()).then_some(Action::ChangeUser { pod, access, name: USER, change })
                };
                step.actions.extend(action(change));
                step.after_restarts = action(late);
            }
            (Some(Err(why)), _) => {
                let message =
                    format!("the console's user may be out of date, because the brokers do not report it: {why}");
                findings.warn(&Subject::Kafka, Reason::Configuration, message);
                step.again_at = Some(Timestamp(now.0 + RETRY_MS));
            }
            (None | Some(Ok(_)), _) => {}
        }
    }
    if let Some(deletion) = (is_recorded && console.is_none()).then(|| deletion(cluster, inquiry)).flatten() {
        step.actions.push(deletion);
        step.may_exist = true;
    }
    step.secret = password.as_ref().map(|password| crate::render::console_secret(cluster, secret(name, password)));
    step.publishing = match (console.filter(|_| cluster.console_listener().is_some()), &password) {
        (Some(console), Some(password)) if is_in_force => {
            Publishing::Set(Box::new(publication(cluster, console, password)))
        }
        (Some(_), _) => Publishing::Keep,
        (None, _) if settings.console.is_some() => Publishing::Remove,
        (None, _) => Publishing::Keep,
    };
    step
}

/// Returns the step for a refused or hibernating cluster. Its user stays as it is, but its CA may get a new key.
pub(crate) fn republish(cluster: &Cluster, inquiry: &Inquiry<'_>) -> Publishing {
    let console = cluster.console.as_ref().filter(|_| cluster.console_listener().is_some());
    let publication = console.and_then(|console| Some(publication(cluster, console, &passwords(cluster, inquiry).0?)));
    publication.map_or(Publishing::Keep, |publication| Publishing::Set(Box::new(publication)))
}

/// Returns the password in the Secret of the console's user twice: if it is [accepted](ACCEPTED), and unconditionally.
fn passwords(cluster: &Cluster, inquiry: &Inquiry<'_>) -> (Option<Secret>, Option<Secret>) {
    let Some(Ok(secret)) = stored(inquiry, &names::console_secret(&cluster.name)) else { return (None, None) };
    let given = text_of(&secret, PASSWORD);
    (text_of(&secret, ACCEPTED).filter(|accepted| Some(accepted) == given.as_ref()), given)
}

/// Returns the deletion of the user's Secret, if it exists. Secrets are not listed, so they are not pruned.
fn deletion(cluster: &Cluster, inquiry: &Inquiry<'_>) -> Option<Action> {
    let key = ObjectKind::Secret.named(names::console_secret(&cluster.name));
    let secret = inquiry.object(&key).map(Meta::of).filter(|secret| secret.is_owned_by(&cluster.owner.uid))?;
    (!secret.is_terminating()).then(|| Action::Delete { uid: secret.uid().to_owned(), key })
}

fn ready_broker<'a>(cluster: &'a Cluster, world: &World) -> Option<&'a str> {
    let brokers = cluster.pools.iter().filter(|pool| pool.is_broker).flat_map(|pool| &pool.nodes[..pool.wanted]);
    brokers.map(|node| node.pod.as_str()).find(|pod| world.pod(pod).is_some_and(Pod::is_ready))
}

/// Returns the change that gives the user its rights and the stored password, or removes it if there is no console.
fn difference(
    console: Option<&Console>,
    present: &ObservedLogin,
    password: Option<&Secret>,
    salt: &Secret,
) -> UserChange {
    let wanted = console.and_then(|console| console.rules.clone()).unwrap_or_default();
    let (mut create, mut delete) = (BTreeSet::new(), BTreeSet::new());
    if let Some(rules) = &present.rules {
        create.extend(wanted.difference(rules).cloned());
        // An administrator may deny the console a topic, or grant it rights that the operator cannot.
        let most = &self::rules(true) | &rules_that_close_tokens(true);
        let is_ours = |rule: &&Rule| console.is_none() || most.contains(rule);
        delete.extend(rules.difference(&wanted).filter(is_ours).cloned());
    }
    let password = match (password, present.has_password) {
        (Some(password), false) => {
            Some(PasswordChange::Set { password: password.clone(), salt: salt.reveal().to_owned() })
        }
        (None, true) => Some(PasswordChange::Delete),
        (Some(_), true) | (None, false) => None,
    };
    UserChange { create, delete, password, quotas: BTreeMap::new() }
}

fn secret(name: String, password: &Secret) -> ottla_pki::Secret {
    let entries = [("username", USER), (PASSWORD, password.reveal()), (ACCEPTED, password.reveal())];
    let data = entries.map(|(entry, text)| (entry.to_owned(), text.into()));
    ottla_pki::Secret { data: data.into(), ..ottla_pki::Secret::named(name) }
}

fn text_of(secret: &ottla_pki::Secret, entry: &str) -> Option<Secret> {
    let text = String::from_utf8(secret.data.get(entry)?.clone()).ok()?;
    // Anything else could break out of a JAAS configuration, or be taken for a placeholder.
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"\"\\$".contains(&byte);
    (!text.is_empty() && text.bytes().all(is_plain)).then(|| Secret::new(text))
}

fn publication(cluster: &Cluster, console: &Console, password: &Secret) -> Publication {
    let bootstrap =
        format!("{}.{}.svc:{}", names::bootstrap_service(&cluster.name), cluster.namespace, names::CONSOLE_PORT);
    let login = format!(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{USER}\" password=\"{}\";",
        password.reveal()
    );
    let properties = names::keys([
        ("kafka.bootstrap.servers", &bootstrap),
        ("kafka.security.protocol", console.listener.protocol()),
        ("kafka.sasl.mechanism", "SCRAM-SHA-512"),
        ("kafka.sasl.jaas.config", &login),
        // Whoever runs a cluster must not be sent the access tokens of visitors.
        ("visitor.identity", "token"),
        ("kafka.ssl.truststore.type", "PEM"),
        ("kafka.ssl.truststore.certificates", &cluster.trusted.concat()),
    ]);
    let nodes = cluster.pools.iter().flat_map(|pool| &pool.nodes).map(|node| (node.pod.clone(), node.id.0));
    Publication {
        uid: cluster.owner.uid.clone(),
        properties,
        nodes: nodes.chain(cluster.departing.iter().map(|node| (node.pod.clone(), node.id.0))).collect(),
        topics_namespace: cluster.topics.as_ref().map(|topics| topics.namespace.clone()),
        users_namespace: cluster.users.as_ref().map(|users| users.namespace.clone()),
        is_guarded: console.is_guarded,
    }
}
