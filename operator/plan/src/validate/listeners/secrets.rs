//! Mounts the `secrets` of listeners with custom authentication, such as a keytab, at the paths that Strimzi uses.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::document::Place;

use crate::model::{Authentication, Listener, Pool};
use crate::parts;

/// The directory that the `listenerConfig` of Strimzi's users refers to.
const PATH: &str = "/opt/kafka/custom-authn-secrets";

/// Returns the keys of each Secret.
pub(super) fn read(place: &Place<'_>) -> BTreeMap<String, BTreeSet<String>> {
    let mut secrets: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for entry in place.enter().elements() {
        if let (Some(secret), Some(key)) = (entry.field("secretName").text(), entry.field("key").text()) {
            secrets.entry(secret.to_owned()).or_default().insert(key.to_owned());
        }
    }
    secrets
}

/// Adds the Secrets of a listener to the templates of the brokers.
pub(super) fn mount(listener: &Listener, pools: &mut [Pool]) {
    let Authentication::Custom { secrets, .. } = &listener.authentication else { return };
    let folder = format!("custom-listener-{}-{}", listener.name, listener.port);
    for (index, (secret, keys)) in secrets.iter().enumerate() {
        let files: Vec<_> = keys.iter().map(|key| (key.as_str(), key.as_str())).collect();
        let volume = parts::secret_volume(&format!("{folder}-{index}"), secret, &files);
        let mount = parts::mount(&volume.name, &format!("{PATH}/{folder}/{secret}"), true);
        for pool in pools.iter_mut().filter(|pool| pool.is_broker) {
            pool.templates.pod_spec.spec.volumes.get_or_insert_default().push(volume.clone());
            pool.templates.container.volume_mounts.push(mount.clone());
        }
    }
}
