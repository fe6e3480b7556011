//! The certificates that nodes have loaded, and how they report them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ottla_pki::Certificate;
use ottla_plan::Access;
use ottla_plan::question::Setting;

use super::Namespace;

// Sweeps look at the same few files in thousands of states.
thread_local! {
    static PARSED: RefCell<BTreeMap<Vec<u8>, Rc<[Certificate]>>> = const { RefCell::new(BTreeMap::new()) };
    static TRUSTED: RefCell<BTreeMap<[Vec<u8>; 2], bool>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns the certificates in a PEM file, or none if it is invalid.
pub fn parsed(file: &[u8]) -> Rc<[Certificate]> {
    let parse = || Certificate::read_all(file).unwrap_or_default().into();
    PARSED.with_borrow_mut(|known| Rc::clone(known.entry(file.to_vec()).or_insert_with(parse)))
}

/// Returns whether the first certificate of a keystore is signed by a CA in a truststore.
pub fn trusts(truststore: &[u8], keystore: &[u8]) -> bool {
    let verify = || {
        let chain = parsed(keystore);
        parsed(truststore).iter().any(|issuer| chain[0].is_signed_by(issuer))
    };
    TRUSTED.with_borrow_mut(|known| *known.entry([truststore.to_vec(), keystore.to_vec()]).or_insert_with(verify))
}

impl Namespace {
    /// Returns whether a key is wanted for the passwords of a pool that has never had any. Pod templates have their id, so
    /// it must not be random.
    pub(super) fn is_first_seed(&self, holder: &str) -> bool {
        holder.strip_suffix("-node-passwords").is_some_and(|set| !self.has_encrypted_keys(set))
    }

    fn has_encrypted_keys(&self, set: &str) -> bool {
        self.world.named(ottla_model::ObjectKind::Secret, &format!("{set}-node-keys")).is_some()
    }

    /// Lets a node read its mounted Secret.
    pub fn load_certificates(&mut self, pod: &str) {
        let (set, _) = pod.rsplit_once('-').expect("a pod is named after its set");
        let mounted = if self.has_encrypted_keys(set) { "node-keys" } else { "node-certs" };
        let files = entries(pod).map(|entry| self.entry(&format!("{set}-{mounted}"), &entry));
        self.keystores.insert(pod.to_owned(), files);
    }

    /// Answers for the stores that the configuration of a node names.
    pub(super) fn fingerprints(
        &self,
        access: &Access,
        keys: &BTreeSet<String>,
    ) -> Result<BTreeMap<String, Setting>, String> {
        let pod = access.address.split('.').next().expect("an address begins with the pod");
        let (_, port) = access.address.rsplit_once(':').expect("and ends with a port");
        let file = &self.files[pod];
        if !file["listeners"].contains(&format!(":{port}")) {
            return Err("connection refused".to_owned());
        }
        let report = |key: &String| {
            let location = file.get(&format!("{}.location", key.rsplit_once('.')?.0))?;
            let place = entries(pod).iter().position(|entry| location.ends_with(&format!("/{entry}")))?;
            let loaded = Some(parsed(&self.keystores[pod][place])).filter(|loaded| !loaded.is_empty())?;
            let count = if key.contains("keystore") { 1 } else { loaded.len() };
            let value = loaded[..count].iter().map(Certificate::fingerprint).collect::<Vec<_>>().join(",");
            Some((key.clone(), Setting { value: Some(value), is_dynamic: false, is_per_broker: false }))
        };
        Ok(keys.iter().filter_map(report).collect())
    }
}

fn entries(pod: &str) -> [String; 3] {
    ["ca.crt".to_owned(), format!("{pod}.pem"), "clients-ca.crt".to_owned()]
}
