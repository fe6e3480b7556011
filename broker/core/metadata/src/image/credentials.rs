//! The SCRAM credentials of users, which the log stores in place of their passwords.

use ottla_sasl::{Credential, ITERATIONS_MIN};
use ottla_vocabulary::{Offset, ScramMechanism};
use ottla_wire::UserScramCredentialRecord;

use ottla_replicated::shards::{Sharded, Shards, spread};

/// The key of a credential: a user and a mechanism.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Account {
    /// The user's name.
    pub user: String,
    /// Kafka's code for the mechanism. A log written by another version may contain an unknown one.
    pub mechanism: i8,
}

impl Account {
    /// Creates the key for a user and a mechanism.
    pub fn new(user: &str, mechanism: ScramMechanism) -> Account {
        Account { user: user.to_owned(), mechanism: mechanism.code() }
    }
}

impl Sharded for Account {
    fn shard(&self) -> u64 {
        spread(self.user.as_bytes())
    }
}

/// A short hash of a credential. It tells the password that a client has logged in with from a later one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct PasswordStamp(pub u64);

/// All credentials. A clone is a cheap snapshot.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Credentials {
    by_account: Shards<Account, Stored>,
}

#[derive(Clone, Debug)]
struct Stored {
    credential: Credential,
    /// See [`Credentials::created_at`].
    created_at: Offset,
}

/// Ignores the offset, which a snapshot does not keep.
impl PartialEq for Stored {
    fn eq(&self, other: &Stored) -> bool {
        self.credential == other.credential
    }
}

impl Credentials {
    /// Returns a credential, if there is one.
    pub fn get(&self, account: &Account) -> Option<&Credential> {
        self.by_account.get(account).map(|stored| &stored.credential)
    }

    /// Returns the offset at which an account was created, or zero if it comes from a snapshot. A new password keeps that
    /// offset, so it grows only if the account is deleted and created again.
    pub fn created_at(&self, account: &Account) -> Option<Offset> {
        self.by_account.get(account).map(|stored| stored.created_at)
    }

    /// Returns the stamp of an account's current password.
    pub fn stamp(&self, account: &Account) -> Option<PasswordStamp> {
        self.get(account).map(|credential| PasswordStamp(spread(&credential.stored_key)))
    }

    /// Returns whether a user still has the password with this stamp.
    pub fn is_current(&self, user: &str, stamp: PasswordStamp) -> bool {
        let mechanisms = [ScramMechanism::Sha256, ScramMechanism::Sha512];
        mechanisms.into_iter().any(|mechanism| self.stamp(&Account::new(user, mechanism)) == Some(stamp))
    }

    /// Returns the credential to check a login against. Without a usable one this is a decoy, and the login fails only
    /// at its end, so neither responses nor timing reveal which users exist.
    ///
    /// Decoys are derived from the cluster id, which all brokers share and clients learn only after a login. Anybody
    /// can ask for a decoy's salt, so deriving it from real credentials would allow offline guessing of those
    /// passwords.
    pub fn challenge(&self, account: &Account, mechanism: ScramMechanism, cluster_id: &str) -> Credential {
        let decoy = Credential::decoy(mechanism, cluster_id.as_bytes(), &account.user);
        let known = self.get(account).filter(|credential| ITERATIONS_MIN <= credential.iterations);
        known.cloned().unwrap_or(decoy)
    }

    /// Returns all credentials, sorted by user and mechanism.
    pub fn sorted(&self) -> Vec<(&Account, &Credential)> {
        let mut all: Vec<_> = self.by_account.iter().map(|(account, stored)| (account, &stored.credential)).collect();
        all.sort_by_key(|(account, _)| *account);
        all
    }

    // Only replay uses the methods below.

    pub(crate) fn set(&mut self, offset: Offset, record: &UserScramCredentialRecord<'_>) {
        let credential = Credential {
            salt: record.salt.to_vec(),
            stored_key: record.stored_key.to_vec(),
            server_key: record.server_key.to_vec(),
            iterations: u32::try_from(record.iterations).unwrap_or(0),
        };
        let account = Account { user: record.name.to_string(), mechanism: record.mechanism };
        let created_at = self.created_at(&account).unwrap_or(offset);
        self.by_account.insert(account, Stored { credential, created_at });
    }

    /// Forgets the offsets of a snapshot's records, which are positions in its file and not in the log.
    pub(crate) fn forget_offsets(&mut self) {
        for (account, stored) in self.by_account.clone().iter() {
            self.by_account.insert(account.clone(), Stored { created_at: Offset::ZERO, ..stored.clone() });
        }
    }

    pub(crate) fn remove(&mut self, account: &Account) {
        self.by_account.remove(account);
    }
}

/// Returns the record that sets a credential.
pub fn credential_record(account: &Account, credential: &Credential) -> UserScramCredentialRecord<'static> {
    UserScramCredentialRecord {
        name: account.user.clone().into(),
        mechanism: account.mechanism,
        salt: credential.salt.clone().into(),
        stored_key: credential.stored_key.clone().into(),
        server_key: credential.server_key.clone().into(),
        iterations: i32::try_from(credential.iterations).unwrap_or(i32::MAX),
    }
}
