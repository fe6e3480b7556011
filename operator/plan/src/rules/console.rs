//! Prepares a cluster for the web console: a listener, a key for delegation tokens, and the console's own user. Unless
//! the console is enabled, nothing here changes a plan. See docs/internals/design/console.md#on-kubernetes.
//!
//! The console reads no Secret of a cluster's namespace. The shell copies [`Publication`] into the console's own Secret.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Operation, Pattern, PatternType, Permission, Resource, ResourceType, Rule, host};
use ottla_config::broker::authorization::{CLASS, STANDARD};
use ottla_crds::raw::Kafka;
use ottla_model::console::{JOURNAL, Publication, Publishing, USER};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{self, PROVIDERS};
use ottla_model::users::manages_acls;
use ottla_model::view::{ConfigMap, Meta, Pod};
use ottla_model::{Object, ObjectKind};
use ottla_vocabulary::{Secret, Timestamp};

use crate::access;
use crate::model::{Authentication, Cluster, Console, Listener, Nodes, Pool, Spec};
use crate::parts;
use crate::plan::Action;
use crate::question::{Inquiry, ObservedLogin};
use crate::rules::certificates::stored;
use crate::rules::{Pass, Steps};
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

/// The state of the console's user.
#[derive(Debug, Default)]
pub(crate) struct User {
    /// The value of [`names::CONSOLE_USER`], if brokers may have the user. The pools' ConfigMaps record this, so that
    /// no other cluster is asked.
    pub(crate) record: Option<&'static str>,
    /// The Secret with its password.
    pub(crate) secret: Option<Object>,
    /// The removal of the ACLs that protect delegation tokens, which must wait until no node has their key.
    pub(crate) after_restarts: Option<Action>,
    pub(crate) publishing: Publishing,
}

/// Returns the console's part of a cluster, unless the console is not enabled or the resource opts out.
pub(crate) fn read(kafka: &Kafka, spec: &Spec, settings: &Settings, findings: &mut Findings) -> Option<Console> {
    let wanted = settings.console.as_ref().filter(|_| spec.platform.machine().is_none())?;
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
    let class =
        spec.draft.authorization.as_ref().map(|rules| rules.settings.get(CLASS).map_or(STANDARD, String::as_str));
    let takes_acls = class == Some(STANDARD) || manages_acls(kafka.spec.cluster());
    // The first ACL on all topics would close them to everybody else. A placeholder may stand for `true`.
    let is_open = spec
        .draft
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
    let needs_token_key = !spec.draft.config.contains_key(TOKEN_KEY);
    Some(Console {
        listener,
        needs_token_key,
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
    if !cluster.has_token_key_file() {
        return Vec::new();
    }
    let own = cluster.config.get(PROVIDERS).map(String::as_str).filter(|names| !names.trim().is_empty());
    vec![
        (PROVIDERS.to_owned(), own.into_iter().chain([PROVIDER]).collect::<Vec<_>>().join(",")),
        (format!("{PROVIDERS}.{PROVIDER}.class"), names::DIRECTORY_PROVIDER.to_owned()),
        (TOKEN_KEY.to_owned(), format!("${{{PROVIDER}:{}:{TOKEN_KEY_FILE}}}", cluster.platform.certificates(pod))),
    ]
}

/// Returns whether the stored configuration of a pool names the file with the key, so that no node starts without it.
pub(crate) fn reads_token_key(spec: &Spec, pool: &Pool, world: &World) -> bool {
    let config = world.pool_config(&spec.name, &pool.name);
    config.into_iter().flat_map(ConfigMap::entries).any(|(_, text)| text.contains(TOKEN_KEY_FILE))
}

/// Takes the key for delegation tokens from the Secret of any pool, or else asks for a new one.
pub(crate) fn find_token_key(spec: &Spec, nodes: &Nodes, inquiry: &Inquiry<'_>) -> Option<Secret> {
    spec.has_token_key_file().then_some(())?;
    // A pool that replaces all others needs their key too.
    let pools = inquiry.world.stateful_sets_of(&spec.name);
    let pools = pools.filter_map(|(_, set)| set.label(names::POOL_NAME));
    let pools: BTreeSet<&str> = pools.chain(nodes.pools.iter().map(|pool| pool.name.as_str())).collect();
    let secrets: Vec<_> =
        pools.iter().map(|pool| stored(inquiry, &names::pool_certificates(&spec.name, pool))).collect();
    let secrets = secrets.into_iter().collect::<Option<Vec<_>>>()?;
    let known = secrets.into_iter().flatten().find_map(|secret| text_of(&secret, TOKEN_KEY_FILE));
    known.or_else(|| inquiry.password(TOKEN_KEY_FILE))
}

/// Returns whether brokers refuse whatever nobody has allowed: the spec asks for that, and all nodes have started with
/// it. The pools' ConfigMaps record this, so that later restarts do not make the console read-only.
fn is_guarded(cluster: &Cluster, world: &World) -> bool {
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
    is_wanted && cluster.nodes.pools.iter().all(is_confirmed)
}

/// Decides the next step for the console's user. A new password, whether a user has written it or the Secret was lost, is
/// [accepted](ACCEPTED) only after the brokers have forgotten the old one.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) -> (User, Steps) {
    let Pass { inquiry, world, settings, now, .. } = *pass;
    let (console, is_guarded) = (cluster.console.as_ref(), is_guarded(cluster, world));
    let is_recorded = world.config_maps_of(&cluster.name).any(|(_, one)| one.annotation(names::CONSOLE_USER).is_some());
    let name = names::console_secret(&cluster.name);
    let (mut password, given) = console.map(|_| passwords(cluster, inquiry)).unwrap_or_default();
    let (mut user, mut steps) = (User::default(), Steps::default());
    let (mut may_exist, mut is_in_force) = (is_recorded || console.is_some(), true);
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
                may_exist = console.is_some() || !is_done;
                is_in_force = present.has_password;
                let action = |change: UserChange| {
                    let (pod, access) = (pod.to_owned(), access.clone());
                    (change != UserChange::default()).then_some(Action::ChangeUser { pod, access, name: USER, change })
                };
                steps.actions.extend(action(change));
                user.after_restarts = action(late);
            }
            (Some(Err(why)), _) => {
                let message =
                    format!("the console's user may be out of date, because the brokers do not report it: {why}");
                findings.warn(&Subject::Kafka, Reason::Configuration, message);
                steps.again_at = Some(Timestamp(now.0 + RETRY_MS));
            }
            (None | Some(Ok(_)), _) => {}
        }
    }
    if let Some(deletion) = (is_recorded && console.is_none()).then(|| deletion(cluster, inquiry)).flatten() {
        steps.actions.push(deletion);
        may_exist = true;
    }
    user.record = may_exist.then_some(if is_guarded { GUARDED } else { "true" });
    user.secret = password.as_ref().map(|password| crate::render::console_secret(cluster, secret(name, password)));
    user.publishing = match (console.filter(|_| cluster.console_listener().is_some()), &password) {
        (Some(console), Some(password)) if is_in_force => {
            Publishing::Set(Box::new(publication(cluster, console, password, is_guarded)))
        }
        (Some(_), _) => Publishing::Keep,
        (None, _) if settings.console.is_some() => Publishing::Remove,
        (None, _) => Publishing::Keep,
    };
    (user, steps)
}

/// Returns the step for a refused or hibernating cluster. Its user stays as it is, but its CA may get a new key.
pub(crate) fn republish(cluster: &Cluster, inquiry: &Inquiry<'_>) -> Publishing {
    let console = cluster.console.as_ref().filter(|_| cluster.console_listener().is_some());
    let is_guarded = is_guarded(cluster, inquiry.world);
    let publication =
        console.and_then(|console| Some(publication(cluster, console, &passwords(cluster, inquiry).0?, is_guarded)));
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
    cluster.nodes.staying_brokers().map(|node| node.pod.as_str()).find(|pod| world.pod(pod).is_some_and(Pod::is_ready))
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

fn publication(cluster: &Cluster, console: &Console, password: &Secret, is_guarded: bool) -> Publication {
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
        ("kafka.ssl.truststore.certificates", &cluster.listeners.trusted.concat()),
    ]);
    let nodes = cluster.nodes.iter().map(|node| (node.pod.clone(), node.id.0));
    Publication {
        uid: cluster.owner.uid.clone(),
        properties,
        nodes: nodes.chain(cluster.nodes.departing.iter().map(|node| (node.pod.clone(), node.id.0))).collect(),
        topics_namespace: cluster.topics.as_ref().map(|topics| topics.namespace.clone()),
        users_namespace: cluster.users.as_ref().map(|users| users.namespace.clone()),
        tenants: cluster.topics.as_ref().map(|topics| topics.tenants.prefixes()).unwrap_or_default(),
        is_guarded,
    }
}
