//! The KafkaAccess resources of the manifests. Each Secret becomes a folder with a file for each entry, the layout that applications
//! expect under `SERVICE_BINDING_ROOT`.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use ottla_crds::access::KafkaAccessStatus;
use ottla_crds::raw::{Kafka, KafkaAccess, KafkaUser, RawResource};
use ottla_crds::{Kind, Marker, Part};
use ottla_plan::binding::{Binding, ObservedBinding, Reference};
use serde_json::Value;

use crate::manifests::Manifests;
use crate::state::State;
use crate::{client_files, files, now};

/// Resources by their namespaces and names.
type Index<'a, R> = BTreeMap<(&'a str, &'a str), &'a R>;

/// Brings all bindings up to date, and removes those that are no longer in the manifests.
pub(crate) fn pass(manifests: &mut Manifests, state: &mut State, root: &Path) -> io::Result<()> {
    let Manifests { accesses, kafkas, users, .. } = manifests;
    let removed = state.removed(accesses);
    removed.iter().try_for_each(|(namespace, name)| files::remove_folder(&folder(root, namespace, name)))?;
    state.forget_with_secrets(Kind::KafkaAccess, &removed);
    let (kafkas, users) = (index(kafkas), index(users));
    for access in accesses {
        let status = reconcile(access, &kafkas, &users, state)?;
        let place = folder(root, access.namespace(), access.name());
        match KafkaAccessStatus::decode(&status).binding.and_then(|binding| binding.name) {
            Some(secret) => files::write_folder(&place, &client_files::entries(state, access.namespace(), &secret))?,
            None => files::remove_folder(&place)?,
        }
        state.report(access, status);
    }
    Ok(())
}

/// Brings the Secret up to date, and returns the status of the KafkaAccess.
fn reconcile(
    access: &KafkaAccess,
    kafkas: &Index<'_, Kafka>,
    users: &Index<'_, KafkaUser>,
    state: &mut State,
) -> io::Result<Value> {
    let binding = match Binding::read(access, now()) {
        Ok(binding) => binding,
        Err(status) => return Ok(status),
    };
    let user = binding.user.as_ref().and_then(|user| find(users, user));
    let credentials = user.as_ref().and_then(|user| state.object(user.namespace(), &binding.credentials(user)?));
    let secrets = binding.former_secret.iter().chain([&binding.secret]);
    let secrets = secrets.filter_map(|key| state.object(access.namespace(), key)).collect();
    let kafka = find(kafkas, &binding.kafka);
    let observed = ObservedBinding { kafka, user, credentials, secrets, ..ObservedBinding::default() };
    let plan = binding.plan(access, &observed, now());
    let objects = &mut state.namespaces.entry(access.namespace().to_owned()).or_default().objects;
    plan.actions.iter().try_for_each(|action| objects.execute(action)).map_err(io::Error::other)?;
    Ok(plan.status)
}

fn index<K: Marker>(resources: &[RawResource<K>]) -> Index<'_, RawResource<K>> {
    resources.iter().map(|resource| ((resource.namespace(), resource.name()), resource)).collect()
}

fn find<R: Clone>(resources: &Index<'_, R>, reference: &Reference) -> Option<R> {
    resources.get(&(reference.namespace.as_str(), reference.name.as_str())).map(|found| R::clone(found))
}

fn folder(root: &Path, namespace: &str, name: &str) -> PathBuf {
    root.join(namespace).join("bindings").join(name)
}
