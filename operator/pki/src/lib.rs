//! A cluster's certificate authorities and the certificates they issue. Secrets, entries, annotations, subjects and key
//! sizes are the same as Strimzi's, so a cluster's existing authorities keep working.
//!
//! Every function takes the Secrets' contents and the wall clock as arguments and returns new contents; nothing here does
//! I/O. The system's random source is only used to make keys and passwords (and, for EC keys, the nonce of a signature).
//!
//! One pass of the operator over an authority that it manages:
//! 1. [`Authority::read`] the two Secrets and the pods' annotations ([`Carried`]),
//! 2. [`Authority::decide_renewal`], [`Authority::execute`], [`Authority::waiting_for_clients`],
//!    [`Authority::without_outdated`],
//! 3. write [`Authority::key_secret`] and after it [`Authority::certificate_secret`],
//! 4. for each node and the operator [`Authority::decide_identity`], and [`Signer::issue`] where one is due,
//! 5. annotate each pod with the new generations once its node has loaded these certificates; the next pass continues
//!    from there.
//!
//! Reading order: [`Authority`] is the state of the two Secrets; `renewal` decides when to renew it and does so;
//! `replacement` orders the phases of a key replacement; [`Signer`] issues an [`Identity`] to a node or a user, and
//! `due` decides when. `key`, `certificate`, `name` and `pkcs12` are the building blocks; [`Fault`] describes an
//! unusable Secret. [`random_password`] is for users without certificates.
//!
//! `external` is for an authority whose key is held externally, for example by a cert-manager issuer.
//!
//! ```no_run
//! use ottla_pki::{Authority, KeySize, Policy, PrivateKey, Renewal, Role, Secret, Term, RenewalSettings};
//! use ottla_vocabulary::time::Timestamp;
//!
//! let now = Timestamp(1_800_000_000_000);
//! let renewal_settings = RenewalSettings { term: Term::new(365, 30)?, policy: Policy::RenewCertificate, window_open: true };
//! let stored = (Secret::named("my-cluster-cluster-ca-cert"), Secret::named("my-cluster-cluster-ca"));
//! let authority = Authority::read(Role::Cluster, &stored.0, &stored.1, Vec::new())?;
//! let renewal = authority.decide_renewal(&renewal_settings, now);
//! assert_eq!(renewal, Renewal::Create);
//! let authority = authority.execute(&renewal, renewal_settings.term, now, || PrivateKey::generate(KeySize::Authority))?;
//! assert!(authority.certificate_secret().data.contains_key("ca.crt"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod authority;
mod certificate;
mod der;
mod due;
mod external;
mod fault;
mod issue;
mod key;
mod name;
mod password;
mod pkcs12;
mod renewal;
mod replacement;
mod secret;
mod term;

pub use authority::{Authority, Role};
pub use certificate::Certificate;
pub use due::Due;
pub use external::UnusableCertificate;
pub use fault::{CryptoError, Fault, Problem};
pub use issue::{Identity, ORGANIZATION, Signer, Wanted};
pub use key::{KeySize, PrivateKey};
pub use name::{InvalidName, Name};
pub use password::{derived_password, random_password};
pub use renewal::{Cause, Policy, Renewal, RenewalSettings, Wait};
pub use replacement::{Carried, Phase};
pub use secret::{FORCE_RENEW, FORCE_REPLACE, Secret};
pub use term::{InvalidTerm, Term};
