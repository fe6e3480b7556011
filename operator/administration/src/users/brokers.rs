//! The ACLs, passwords and quotas of users on the brokers. Three requests read all users of a cluster, and changes are
//! sent in batches.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Filter, Permission, Rule};
use ottla_client::admin::acls::{ALL, exactly};
use ottla_client::admin::credentials::{Credential, MARK_PREFIX, NewCredential};
use ottla_client::admin::quotas::{QuotaEntity, USER, user_entity};
use ottla_client::{Admin, ClientError, Effect};
use ottla_model::users::name_of;
use ottla_plan::Access;
use ottla_plan::model::UserController;
use ottla_plan::question::ObservedLogin;
use ottla_plan::quotas::{QuotaChanges, Quotas};
use ottla_plan::users::{PasswordChange, UserChange, UserQuotas};
use ottla_vocabulary::{ScramMechanism, Secret};
use ottla_wire::ErrorCode;

use crate::connection::{connect, connect_for_plan};

/// The most rules created or deleted by one request. The controller writes a request's records as one batch, which
/// Kafka limits to 10,000 records.
const RULES_MAX: usize = 1000;

/// The most user names whose quotas one request changes. Each takes up to four records of the same batch.
const QUOTAS_MAX: usize = RULES_MAX / 4;

/// The most users of a cluster whose credentials are computed concurrently. Each takes milliseconds on a thread that
/// also does DNS lookups, so the queue has to stay short.
pub(super) const COMPUTED_MAX: usize = 4;

/// The SCRAM mechanism that the operator manages. Credentials for other mechanisms are left alone.
const MECHANISM: ScramMechanism = ScramMechanism::Sha512;

/// The users on a cluster's brokers, by login name. Omits rules for principals that cannot have a KafkaUser.
#[derive(Debug)]
pub struct KnownUsers {
    /// `None` if the brokers have no authorizer.
    rules: Option<BTreeMap<String, BTreeSet<Rule>>>,
    /// The users with a password; an error if brokers do not support passwords.
    passwords: Result<BTreeSet<String>, String>,
    /// `None` if the brokers do not support quotas.
    quotas: Option<BTreeMap<String, UserQuotas>>,
}

/// The users whose changes the brokers rejected, with the errors.
pub type Refused = BTreeMap<String, ClientError>;

impl KnownUsers {
    /// Returns the users of a new cluster.
    pub fn none() -> KnownUsers {
        KnownUsers { rules: Some(BTreeMap::new()), passwords: Ok(BTreeSet::new()), quotas: Some(BTreeMap::new()) }
    }

    /// Reads all users from the brokers.
    ///
    /// # Errors
    /// When the brokers do not respond.
    pub async fn read(admin: &mut Admin) -> Result<KnownUsers, ClientError> {
        let rules = match admin.acls(&ALL).await {
            Ok(found) => Some(found),
            Err(error) if is_unserved(&error, ErrorCode::SecurityDisabled) => None,
            Err(error) => return Err(error),
        };
        let passwords = match admin.scram_credentials().await {
            Ok(found) => {
                Ok(found.into_iter().filter(|(_, has)| has.contains(&MECHANISM)).map(|(name, _)| name).collect())
            }
            Err(ClientError::NoCommonVersion { .. }) => {
                Err("they do not serve DescribeUserScramCredentials".to_owned())
            }
            Err(error) if is_unserved(&error, ErrorCode::UnsupportedVersion) => Err(error.to_string()),
            Err(error) => return Err(error),
        };
        let quotas = match admin.quotas().await {
            Ok(found) => Some(quotas_by_name(found)),
            Err(error) if is_unserved(&error, ErrorCode::UnsupportedVersion) => None,
            Err(error) => return Err(error),
        };
        Ok(KnownUsers { rules: rules.map(by_name), passwords, quotas })
    }

    /// Returns the ACLs of a user, under any of its principal names; `None` if the brokers have no authorizer.
    pub(super) fn rules(&self, name: &str) -> Option<&BTreeSet<Rule>> {
        const NONE: &BTreeSet<Rule> = &BTreeSet::new();
        self.rules.as_ref().map(|rules| rules.get(name).unwrap_or(NONE))
    }

    /// Returns whether a user has a password on the brokers; an error if they do not support passwords.
    pub(super) fn has_password(&self, name: &str) -> Result<bool, &str> {
        self.passwords.as_ref().map(|names| names.contains(name)).map_err(String::as_str)
    }

    /// Returns the quotas of a user, under any of its principal names; `None` if the brokers do not support quotas.
    pub(super) fn quotas(&self, name: &str) -> Option<&UserQuotas> {
        const NONE: &UserQuotas = &UserQuotas::new();
        self.quotas.as_ref().map(|quotas| quotas.get(name).unwrap_or(NONE))
    }

    /// Returns the names of the users that start with a prefix.
    pub(super) fn names(&self, prefix: &str) -> BTreeSet<&str> {
        let (from, is_in) = (|| prefix.to_owned().., |name: &&String| name.starts_with(prefix));
        let with_rules = self.rules.iter().flat_map(|all| all.range(from()).map(|(name, _)| name).take_while(is_in));
        let with_quotas = self.quotas.iter().flat_map(|all| all.range(from()).map(|(name, _)| name).take_while(is_in));
        let with_passwords = self.passwords.iter().flat_map(|all| all.range(from()).take_while(is_in));
        with_rules.chain(with_quotas).chain(with_passwords).map(String::as_str).collect()
    }

    /// Returns the change that removes a user from the brokers, or `None` if nothing is left to remove.
    pub(super) fn removal(&self, name: &str, controller: &UserController) -> Option<UserChange> {
        let change = controller.removal(self.rules(name), self.has_password(name) == Ok(true), self.quotas(name));
        (change != UserChange::default()).then_some(change)
    }

    /// Applies changes to users. A rejected change does not affect other users. The rejected user still loses revoked
    /// rights, and gains none that neither its old nor its new rules grant (docs/internals/design/planning.md#users).
    ///
    /// # Errors
    /// When the brokers do not respond. Some changes may have been applied, so the users must be read again.
    pub(super) async fn change(
        &mut self,
        admin: &mut Admin,
        changes: &BTreeMap<String, UserChange>,
    ) -> Result<Refused, ClientError> {
        let mut refused = Refused::new();
        // Quotas come first, so that a user is limited before it gains rights or a password.
        self.change_quotas(admin, changes, &mut refused).await?;
        // Create new rules before deleting old ones, so that a right that both grant is never interrupted.
        let denials = select(changes, Permission::Deny, |_, change| Some(&change.create));
        self.create(admin, &denials, &mut refused).await?;
        let grants =
            select(changes, Permission::Allow, |name, change| (!refused.contains_key(name)).then_some(&change.create));
        self.create(admin, &grants, &mut refused).await?;
        let revoked = select(changes, Permission::Allow, |_, change| Some(&change.delete));
        self.delete(admin, &revoked, &mut refused).await?;
        let lifted =
            select(changes, Permission::Deny, |name, change| (!refused.contains_key(name)).then_some(&change.delete));
        self.delete(admin, &lifted, &mut refused).await?;
        let of_passwords = self.change_passwords(admin, changes, &refused).await?;
        refused.extend(of_passwords);
        Ok(refused)
    }

    async fn change_quotas(
        &mut self,
        admin: &mut Admin,
        changes: &BTreeMap<String, UserChange>,
        refused: &mut Refused,
    ) -> Result<(), ClientError> {
        let all = changes.iter().flat_map(|(name, change)| change.quotas.iter().map(move |quotas| (name, quotas)));
        for part in all.collect::<Vec<_>>().chunks(QUOTAS_MAX) {
            let entries = part.iter().map(|(_, (username, quotas))| (user_entity(Some(username)), (*quotas).clone()));
            let entries = entries.collect();
            let mut errors = admin.alter_quotas(&entries, Effect::Apply).await?;
            for (name, (username, quotas)) in part {
                match errors.remove(&user_entity(Some(username))) {
                    None => self.note_quotas(name, username, quotas),
                    Some(error) if error.is_retriable() => return Err(error),
                    Some(error) => drop(refused.insert((*name).clone(), error)),
                }
            }
        }
        Ok(())
    }

    fn note_quotas(&mut self, name: &str, username: &str, changes: &QuotaChanges) {
        let Some(known) = &mut self.quotas else { return };
        let of_user = known.entry(name.to_owned()).or_default();
        let quotas = of_user.entry(username.to_owned()).or_default();
        for (key, value) in changes {
            match value {
                Some(value) => quotas.insert(key.clone(), *value),
                None => quotas.remove(key),
            };
        }
        of_user.retain(|_, quotas| !quotas.is_empty());
        if of_user.is_empty() {
            known.remove(name);
        }
    }

    async fn create(
        &mut self,
        admin: &mut Admin,
        rules: &[(&String, &Rule)],
        refused: &mut Refused,
    ) -> Result<(), ClientError> {
        for part in rules.chunks(RULES_MAX) {
            let new: Vec<Rule> = part.iter().map(|(_, rule)| (*rule).clone()).collect();
            for ((name, rule), answer) in part.iter().zip(admin.create_acls(&new).await?) {
                match answer {
                    Ok(()) => self.note(name, |rules| rules.insert((*rule).clone())),
                    // Stop here, so that the old rules stay until a retry has created the new ones.
                    Err(error) if error.is_retriable() => return Err(error),
                    Err(error) => drop(refused.insert((*name).clone(), error)),
                }
            }
        }
        Ok(())
    }

    async fn delete(
        &mut self,
        admin: &mut Admin,
        rules: &[(&String, &Rule)],
        refused: &mut Refused,
    ) -> Result<(), ClientError> {
        for part in rules.chunks(RULES_MAX) {
            let old: Vec<_> = part.iter().map(|(_, rule)| exactly(rule)).collect();
            for ((name, rule), answer) in part.iter().zip(admin.delete_acls(&old).await?) {
                match answer {
                    Ok(()) => self.note(name, |rules| rules.remove(*rule)),
                    Err(error) => drop(refused.insert((*name).clone(), error)),
                }
            }
        }
        Ok(())
    }

    async fn change_passwords(
        &mut self,
        admin: &mut Admin,
        changes: &BTreeMap<String, UserChange>,
        refused: &Refused,
    ) -> Result<Refused, ClientError> {
        let (mut set, mut delete) = (Vec::new(), Vec::new());
        for (name, change) in changes {
            let user = name.strip_prefix(MARK_PREFIX).unwrap_or(name);
            match &change.password {
                // The Secret of a refused user is not written, so its clients would not learn the new password.
                Some(PasswordChange::Set { .. }) if refused.contains_key(user) => {}
                Some(PasswordChange::Set { password, salt }) => {
                    set.push((name, password, salt));
                }
                Some(PasswordChange::Delete) => delete.push((name.as_str(), MECHANISM)),
                None => {}
            }
        }
        let replaces = set.iter().any(|(name, ..)| self.has_password(name) == Ok(true));
        let stored = if replaces { admin.stored_credentials().await? } else { Vec::new() };
        let stored = stored.into_iter().filter(|(_, mechanism, _)| *mechanism == MECHANISM);
        let set = derive(&set, stored.map(|(name, _, credential)| (name, credential)).collect()).await;
        if set.is_empty() && delete.is_empty() {
            return Ok(Refused::new());
        }
        let mut answers = admin.alter_scram_credentials(&set, &delete).await?;
        let is_gone =
            |error: &ClientError| matches!(error, ClientError::Refused { code: ErrorCode::ResourceNotFound, .. });
        for (name, _) in &delete {
            // Already deleted by someone else.
            if answers.get(*name).is_some_and(|answer| answer.as_ref().is_err_and(is_gone)) {
                answers.insert((*name).to_owned(), Ok(()));
            }
        }
        if let Ok(known) = &mut self.passwords {
            let deleted: BTreeSet<&str> = delete.iter().map(|(name, _)| *name).collect();
            for (name, _) in answers.iter().filter(|(_, answer)| answer.is_ok()) {
                if deleted.contains(name.as_str()) {
                    known.remove(name)
                } else {
                    known.insert(name.clone())
                };
            }
        }
        Ok(answers.into_iter().filter_map(|(name, answer)| Some((name, answer.err()?))).collect())
    }

    fn note(&mut self, name: &str, change: impl FnOnce(&mut BTreeSet<Rule>) -> bool) {
        if let Some(rules) = &mut self.rules {
            let of_user = rules.entry(name.to_owned()).or_default();
            change(of_user);
            if of_user.is_empty() {
                rules.remove(name);
            }
        }
    }
}

/// Reads one user, without the rules of all others.
pub(crate) async fn login(access: &Access, name: &str, with_rules: bool) -> Result<ObservedLogin, ClientError> {
    let mut admin = connect_for_plan(access).await?;
    let has_password = admin.scram_credentials().await?.get(name).is_some_and(|has| has.contains(&MECHANISM));
    if !with_rules {
        return Ok(ObservedLogin { rules: None, has_password });
    }
    let rules = match admin.acls(&Filter { principal: Some(format!("User:{name}")), ..ALL }).await {
        Ok(found) => Some(found.into_iter().collect()),
        Err(error) if is_unserved(&error, ErrorCode::SecurityDisabled) => None,
        Err(error) => return Err(error),
    };
    Ok(ObservedLogin { rules, has_password })
}

/// Changes one user.
pub(crate) async fn change_one(access: &Access, name: &str, change: &UserChange) -> Result<(), ClientError> {
    let mut admin = connect(access).await?;
    let mut known = KnownUsers { rules: None, passwords: Ok(BTreeSet::new()), quotas: None };
    let refused = known.change(&mut admin, &BTreeMap::from([(name.to_owned(), change.clone())])).await?;
    refused.into_values().next().map_or(Ok(()), Err)
}

/// Derives credentials from names, passwords and salts, on several threads. Leaves out a password that is `stored` already,
/// because brokers would take its new salt for a new password, and revoke the user's delegation tokens.
async fn derive(
    passwords: &[(&String, &Secret, &String)],
    mut stored: BTreeMap<String, Credential>,
) -> Vec<NewCredential> {
    let mut credentials = Vec::new();
    for part in passwords.chunks(COMPUTED_MAX) {
        let mut running = Vec::new();
        for &(name, password, salt) in part {
            let (name, password, salt) = (name.clone(), password.clone(), salt.clone().into_bytes());
            // Apache Kafka does not report keys.
            let old = stored.remove(&name).filter(|old| !old.stored_key.is_empty() && 0 < old.iterations);
            running.push(tokio::task::spawn_blocking(move || {
                let is_same = old.is_some_and(|old| {
                    old == Credential::of_password(MECHANISM, password.reveal(), old.salt.clone(), old.iterations)
                });
                (!is_same).then(|| NewCredential::new(&name, MECHANISM, &password, salt))
            }));
        }
        for credential in running {
            credentials.extend(credential.await.expect("hashing a password does not panic"));
        }
    }
    credentials
}

/// Returns the rules that have `permission` in one `part` of each change, with the names of their users.
fn select<'a>(
    changes: &'a BTreeMap<String, UserChange>,
    permission: Permission,
    part: impl Fn(&str, &'a UserChange) -> Option<&'a BTreeSet<Rule>>,
) -> Vec<(&'a String, &'a Rule)> {
    let rules = changes
        .iter()
        .flat_map(|(name, change)| part(name, change).into_iter().flatten().map(move |rule| (name, rule)));
    rules.filter(|(_, rule)| rule.permission == permission).collect()
}

fn by_name(found: Vec<Rule>) -> BTreeMap<String, BTreeSet<Rule>> {
    let mut rules: BTreeMap<String, BTreeSet<Rule>> = BTreeMap::new();
    for rule in found {
        if let Some(name) = name_of(&rule.principal).map(str::to_owned) {
            rules.entry(name).or_default().insert(rule);
        }
    }
    rules
}

/// Returns the quotas of single users. Defaults, and quotas that also name a client id, belong to no KafkaUser.
fn quotas_by_name(found: BTreeMap<QuotaEntity, Quotas>) -> BTreeMap<String, UserQuotas> {
    let mut quotas: BTreeMap<String, UserQuotas> = BTreeMap::new();
    for (mut entity, values) in found {
        let Some(username) = entity.remove(USER).flatten().filter(|_| entity.is_empty()) else { continue };
        if let Some(name) = name_of(&username) {
            quotas.entry(name.to_owned()).or_default().insert(username, values);
        }
    }
    quotas
}

/// Returns whether the brokers do not support a request: they responded with `code`, or do not advertise the API.
fn is_unserved(error: &ClientError, code: ErrorCode) -> bool {
    match error {
        ClientError::NoCommonVersion { .. } => true,
        ClientError::Refused { code: found, .. } => *found == code,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::admin::quotas::{CLIENT_ID, IP};
    use ottla_mirroring::arrival::can_be_kafka_user;

    use super::*;

    #[test]
    fn the_mirror_and_the_operator_agree_on_the_owner_of_a_principal() {
        let principals =
            "User:ann ann User:CN=ann CN=ann User:CN=a,O=b User:* Group:a User: svc_Orders a.b -a a/b a.b/c a/b/c";
        for principal in principals.split(' ') {
            assert_eq!(can_be_kafka_user(principal), name_of(principal).is_some(), "{principal}");
        }
        assert!(!can_be_kafka_user("User:ANONYMOUS"));
    }

    #[tokio::test]
    async fn an_unchanged_password_is_not_set_again() {
        let (name, salt) = ("alice".to_owned(), "new salt".to_owned());
        let stored = Credential::of_password(MECHANISM, "pencil", b"old salt".into(), 4096);
        for (password, count) in [("pencil", 0), ("pen", 1)] {
            let stored = BTreeMap::from([(name.clone(), stored.clone())]);
            assert_eq!(derive(&[(&name, &Secret::new(password), &salt)], stored).await.len(), count, "{password}");
        }
    }

    #[test]
    fn a_user_owns_only_the_quotas_that_name_it_alone() {
        let values = Quotas::from([("producer_byte_rate".to_owned(), 1024.0)]);
        for (parts, username) in [
            (vec![(USER, Some("alice"))], Some("alice")),
            (vec![(USER, Some("CN=alice"))], Some("CN=alice")),
            (vec![(USER, Some("CN=alice,O=other"))], None),
            (vec![(USER, Some("alice")), (CLIENT_ID, Some("shop"))], None),
            (vec![(USER, Some("alice")), (CLIENT_ID, None)], None),
            (vec![(USER, None)], None),
            (vec![(CLIENT_ID, Some("alice"))], None),
            (vec![(IP, Some("127.0.0.1"))], None),
        ] {
            let entity: QuotaEntity =
                parts.iter().map(|&(kind, name)| (kind.to_owned(), name.map(str::to_owned))).collect();
            let found = quotas_by_name(BTreeMap::from([(entity, values.clone())]));
            let owned = username.map(|username| UserQuotas::from([(username.to_owned(), values.clone())]));
            let expected = BTreeMap::from_iter(owned.map(|owned| ("alice".to_owned(), owned)));
            assert_eq!(found, expected, "{parts:?}");
        }
    }
}
