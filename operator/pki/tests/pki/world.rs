//! A simulated cluster whose operator only manages certificates: it reconciles, and then restarts one outdated pod. A
//! running pod keeps the certificates it started with, which is the hardest case for a key replacement.

use std::collections::BTreeMap;

use ottla_pki::{
    Authority, Carried, Certificate, CryptoError, Identity, Policy, PrivateKey, Renewal, RenewalSettings, Role, Secret,
    Term, Wanted,
};
use ottla_vocabulary::time::Timestamp;

pub(crate) const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// 2027-01-15T08:00:00Z.
pub(crate) const START: Timestamp = Timestamp(1_800_000_000_000);

/// Generates an EC key, because RSA keys are slow to generate in debug builds. `handshake` uses RSA.
pub(crate) fn quick_key() -> Result<PrivateKey, CryptoError> {
    let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("the system has random numbers");
    Ok(PrivateKey::read(pair.serialize_pem().as_bytes()).expect("rcgen writes PKCS#8"))
}

pub(crate) fn wanted(names: &[&str]) -> Wanted {
    let names = names.iter().map(|name| name.parse().expect("a valid name")).collect();
    Wanted { common_name: "my-cluster-kafka".to_owned(), names }
}

/// The certificates that a pod loaded when it started.
pub(crate) struct Pod {
    pub(crate) carried: Carried,
    trusts: Vec<Certificate>,
    identity: Identity,
}

pub(crate) struct Cluster {
    pub(crate) now: Timestamp,
    pub(crate) renewal_settings: RenewalSettings,
    pub(crate) certificates: Secret,
    pub(crate) key: Secret,
    /// The names that each node should have, and its Secret.
    pub(crate) nodes: BTreeMap<String, (Wanted, Secret)>,
    pub(crate) pods: BTreeMap<String, Pod>,
    /// Whether the operator crashes after writing the key's Secret.
    pub(crate) crashes: bool,
    pub(crate) log: String,
}

impl Cluster {
    pub(crate) fn new(term: Term, policy: Policy) -> Cluster {
        Cluster {
            now: START,
            renewal_settings: RenewalSettings { term, policy, window_open: true },
            certificates: Secret::named("my-cluster-cluster-ca-cert"),
            key: Secret::named("my-cluster-cluster-ca"),
            nodes: BTreeMap::new(),
            pods: BTreeMap::new(),
            crashes: false,
            log: String::new(),
        }
    }

    pub(crate) fn add_node(&mut self, id: usize) {
        let name = format!("my-cluster-kafka-{id}");
        let wanted = wanted(&[&format!("{name}.my-cluster-kafka-brokers.streams.svc"), "my-cluster-kafka-bootstrap"]);
        self.nodes.insert(name.clone(), (wanted, Secret::named(name)));
    }

    pub(crate) fn authority(&self) -> Authority {
        let pods = self.pods.values().map(|pod| pod.carried).collect();
        Authority::read(Role::Cluster, &self.certificates, &self.key, pods).expect("the operator's Secrets can be read")
    }

    /// Runs one pass of the operator.
    pub(crate) fn reconcile(&mut self) {
        let authority = self.authority();
        let renewal = authority.decide_renewal(&self.renewal_settings, self.now);
        if renewal != Renewal::Unneeded {
            self.tell(&renewal.to_string());
        }
        let authority = authority
            .execute(&renewal, self.renewal_settings.term, self.now, quick_key)
            .expect("keys can be generated");
        let authority = authority.without_outdated(self.now);
        self.key = authority.key_secret();
        if std::mem::take(&mut self.crashes) {
            return self.tell("the operator crashed");
        }
        let certificates = authority.certificate_secret();
        if certificates != self.certificates {
            self.certificates = certificates;
            self.tell(&self.describe());
        }
        // The Secrets must round-trip, so that the next pass starts from the same state.
        let again = self.authority();
        assert_eq!((again.key_secret(), again.certificate_secret()), (self.key.clone(), self.certificates.clone()));

        let signer = authority.signer(self.now).expect("an authority that was just renewed can sign");
        for (name, (wanted, secret)) in &mut self.nodes {
            if let Some(due) = authority.decide_identity(secret, name, wanted, &self.renewal_settings, self.now) {
                let key = quick_key().expect("the system has random numbers");
                let identity =
                    signer.issue(wanted, key, self.renewal_settings.term, self.now).expect("it can be signed");
                *secret = identity.secret(Role::Cluster, name, name);
                assert_eq!(Identity::read(Role::Cluster, secret, name), Ok(identity));
                assert_eq!(authority.decide_identity(secret, name, wanted, &self.renewal_settings, self.now), None);
                self.log += &format!("{} {name} gets a new certificate because {due}\n", date(self.now));
            }
        }
    }

    /// Starts or restarts one outdated pod, searching from index `first`. Returns whether there was one.
    pub(crate) fn restart_one(&mut self, first: usize) -> bool {
        let authority = self.authority();
        // Between the two writes of a key replacement, the new generation is in no truststore yet.
        if authority.signer(self.now).is_err() {
            return false;
        }
        let nodes = self.nodes.iter().cycle().skip(first).take(self.nodes.len());
        for (name, (_, secret)) in nodes {
            let Ok(identity) = Identity::read(Role::Cluster, secret, name) else { continue };
            let carried = Carried { trusts: authority.key_generation(), uses: identity.generation };
            let is_current = |pod: &Pod| pod.carried == carried && pod.identity == identity;
            if !self.pods.get(name).is_some_and(is_current) {
                let trusts: Vec<Certificate> = authority.trusted().cloned().collect();
                let issuer =
                    trusts.iter().find(|issuer| identity.chain[0].is_signed_by(issuer)).expect("it is trusted");
                self.log += &format!("{} {name} starts with a certificate of {}\n", date(self.now), issuer.subject);
                self.pods.insert(name.clone(), Pod { carried, trusts, identity });
                return true;
            }
        }
        false
    }

    /// Restarts a container without the operator: it loads the current Secrets, and its pod keeps its annotations.
    pub(crate) fn restart_container(&mut self, name: &str) {
        let trusts = self.authority().trusted().cloned().collect();
        if let Some(pod) = self.pods.get_mut(name) {
            let identity =
                Identity::read(Role::Cluster, &self.nodes[name].1, name).expect("the pod has started with one");
            *pod = Pod { carried: pod.carried, trusts, identity };
        }
    }

    /// Checks the central invariant: whichever pods have restarted so far, each accepts the certificate of every other.
    pub(crate) fn check_mutual_trust(&self) {
        // Most pods have the same truststore, and each signature takes half a millisecond to check.
        let mut truststores: Vec<(&String, &Vec<Certificate>)> = Vec::new();
        for (name, pod) in &self.pods {
            if !truststores.iter().any(|(_, known)| **known == pod.trusts) {
                truststores.push((name, &pod.trusts));
            }
        }
        for (server, shown) in &self.pods {
            let certificate = &shown.identity.chain[0];
            assert!(self.now < certificate.expires, "{server}'s certificate has expired\n{}", self.log);
            for (client, trusts) in &truststores {
                let is_trusted = trusts.iter().any(|issuer| certificate.is_signed_by(issuer));
                assert!(is_trusted, "{client} does not trust {server} at {}\n{}", date(self.now), self.log);
            }
        }
    }

    /// Reconciles and restarts until nothing is left to do.
    pub(crate) fn settle(&mut self) {
        for pass in 0..100 {
            self.reconcile();
            let has_restarted = self.restart_one(pass);
            self.check_mutual_trust();
            if !has_restarted {
                return;
            }
        }
        panic!("the cluster never settles\n{}", self.log);
    }

    pub(crate) fn tell(&mut self, event: &str) {
        self.log += &format!("{} {event}\n", date(self.now));
    }

    fn describe(&self) -> String {
        let describe = |(name, text): (&String, &Vec<u8>)| {
            let chain = Certificate::read_all(text).expect("the operator writes certificates");
            format!("\n    {name}: {} until {}", chain[0].subject, date(chain[0].expires))
        };
        let entries: String = self.certificates.data.iter().map(describe).collect();
        format!("the Secrets have {:?} and {:?}{entries}", self.key.annotations, self.certificates.annotations)
    }
}

/// Formats the date of a timestamp.
pub(crate) fn date(time: Timestamp) -> String {
    let time = x509_parser::time::ASN1Time::from_timestamp(time.0 / 1000).expect("a time of this millennium");
    time.to_datetime().date().to_string()
}
