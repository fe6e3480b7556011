//! The simulated API server: server-side apply, patches, deletions and garbage collection.

use ottla_model::view::Meta;

use super::*;

impl Namespace {
    /// Carries out one action, as the API server, its garbage collector and the brokers would.
    pub fn act(&mut self, action: &Action) {
        match action {
            Action::Apply(object) => self.apply(object),
            Action::Create(object) => self.create(object),
            Action::Delete { key, uid } => self.delete(key, uid),
            Action::Replace { key, uid, .. } => {
                assert_eq!(self.uid(key), *uid, "a precondition fails on {key}");
                self.world.remove(key);
                self.orphan(uid);
            }
            Action::Scale { scaling, .. } => {
                let key = action.target();
                let mut body = self.world.get(&key).expect("it is there").clone();
                merge(&mut body, &scaling.patch());
                body["metadata"]["annotations"]
                    .as_object_mut()
                    .expect("it has some")
                    .retain(|_, value| !value.is_null());
                self.world.insert(Object { key, body });
            }
            Action::Patch { key, patch, .. } => {
                let mut body = self.world.get(key).expect("it is there").clone();
                merge(&mut body, patch);
                body["metadata"]["generation"] = json!(body["metadata"]["generation"].as_i64().unwrap_or(0) + 1);
                self.world.insert(Object { key: key.clone(), body });
            }
            Action::Annotate { key, annotation, value } => {
                let mut body = self.world.get(key).expect("it is there").clone();
                match value {
                    Some(value) => body["metadata"]["annotations"][*annotation] = json!(value),
                    None => drop(body["metadata"]["annotations"].as_object_mut().map(|all| all.remove(*annotation))),
                }
                self.world.insert(Object { key: key.clone(), body });
            }
            Action::Relabel { pod, labels, annotations } => {
                let key = ObjectKind::Pod.named(pod);
                let mut body = self.world.get(&key).expect("it is there").clone();
                for (field, changes) in [("labels", labels), ("annotations", annotations)] {
                    let keys = body["metadata"][field].as_object_mut().expect("every pod has some");
                    for (key, value) in changes {
                        match value {
                            Some(value) => drop(keys.insert(key.clone(), json!(value))),
                            None => drop(keys.remove(key)),
                        }
                    }
                }
                self.world.insert(Object { key, body });
            }
            Action::Resize { resources, .. } => {
                self.edit(action.target(), |pod| merge(&mut pod["spec"]["containers"][0]["resources"], resources));
            }
            Action::RestartPod { pod, uid, reasons } => {
                assert!(!reasons.is_empty(), "no pod is restarted without a reason");
                let key = ObjectKind::Pod.named(pod);
                assert_eq!(self.uid(&key), *uid, "a precondition fails on {key}");
                self.world.remove(&key);
                self.free_claims(pod);
            }
            _ => self.send_to_brokers(action),
        }
    }

    fn create(&mut self, Object { key, body }: &Object) {
        assert!(self.may_create_pods && self.world.get(key).is_none(), "{key} cannot be created");
        match key.kind {
            ObjectKind::Pod => self.start_pod(&key.name, body.clone()),
            _ => self.provision(key.clone(), body.clone(), true),
        }
    }

    fn delete(&mut self, key: &ObjectKey, uid: &str) {
        assert_eq!(self.uid(key), uid, "a precondition fails on {key}");
        if key.kind == ObjectKind::PersistentVolumeClaim && self.user_of(&key.name).is_some() {
            // Protected until its pod has gone.
            let mut body = self.world.get(key).expect("it is there").clone();
            body["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
            self.world.insert(Object { key: key.clone(), body });
            return;
        }
        self.world.remove(key);
        if key.kind == ObjectKind::StatefulSet {
            self.stop(|_, owner| owner == uid);
        }
    }

    fn apply(&mut self, object: &Object) {
        let mut body = object.body.clone();
        round_up(&mut body);
        match self.world.get(&object.key) {
            Some(old) => {
                if object.key.kind == ObjectKind::PersistentVolumeClaim {
                    // Only applied fields change; the rest of a claim comes from the StatefulSet.
                    let mut merged = old.clone();
                    if let Some(before) = self.applied.get(&object.key) {
                        withdraw(&mut merged, before, &body);
                    }
                    merge(&mut merged, &body);
                    body = merged;
                }
                if object.key.kind == ObjectKind::StatefulSet {
                    for field in ["serviceName", "podManagementPolicy", "selector", "volumeClaimTemplates"] {
                        let (old, new) = (&old["spec"][field], &body["spec"][field]);
                        assert_eq!(old, new, "422: updates to spec.{field} of {} are forbidden", object.key);
                    }
                }
                // A Service keeps its assigned node port.
                let given = &old["spec"]["ports"][0]["nodePort"];
                if object.key.kind == ObjectKind::Service && body["spec"]["type"] != "ClusterIP" && given.is_number() {
                    body["spec"]["ports"][0]["nodePort"] = given.clone();
                }
                let has_changed = old["spec"] != body["spec"];
                let generation = old["metadata"]["generation"].as_i64().unwrap_or(1) + i64::from(has_changed);
                body["metadata"]["uid"] = old["metadata"]["uid"].clone();
                body["metadata"]["generation"] = json!(generation);
                body["status"] = old["status"].clone();
                // Fields of other managers stay, unless we have taken them over.
                let applied = self.applied.get(&object.key).unwrap_or(&Value::Null);
                let entries = old["data"].as_object().filter(|_| object.key.kind == ObjectKind::Secret);
                for (entry, value) in entries.into_iter().flatten() {
                    if applied["data"][entry].is_null() && body["data"][entry].is_null() {
                        body["data"][entry] = value.clone();
                    }
                }
                let before = &applied["metadata"]["annotations"];
                for (key, value) in old["metadata"]["annotations"].as_object().into_iter().flatten() {
                    let is_request =
                        key == "strimzi.io/manual-rolling-update" || key.starts_with("strimzi.io/force-re");
                    if is_request && before[key].is_null() && body["metadata"]["annotations"][key].is_null() {
                        body["metadata"]["annotations"][key] = value.clone();
                    }
                }
            }
            None => {
                body["metadata"]["uid"] = json!(self.next_uid());
                body["metadata"]["generation"] = json!(1);
            }
        }
        if let Some(webhook) = self.webhook.filter(|_| object.key.kind == ObjectKind::StatefulSet) {
            webhook(&mut body);
            if !is_up_to_date(object, &body) {
                let admitted = admitted(object, &body).expect("the shell would give up");
                body["metadata"]["annotations"]["ottla.io/admitted"] = json!(admitted);
            }
        }
        self.applied.insert(object.key.clone(), object.body.clone());
        self.world.insert(Object { key: object.key.clone(), body });
    }

    fn orphan(&mut self, owner: &str) {
        let owned: Vec<(ObjectKey, Value)> = self
            .world
            .iter()
            .filter(|(_, body)| body["metadata"]["ownerReferences"][0]["uid"] == owner)
            .map(|(key, body)| (key.clone(), body.clone()))
            .collect();
        for (key, mut body) in owned {
            body["metadata"]["ownerReferences"] = json!([]);
            self.world.insert(Object { key, body });
        }
    }

    /// Returns the pod that uses a claim.
    fn user_of(&self, claim: &str) -> Option<&str> {
        let uses = |pod: &Value| {
            let mut volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
            volumes.any(|volume| volume["persistentVolumeClaim"]["claimName"] == claim)
        };
        self.world.of_kind(ObjectKind::Pod).find(|(_, pod)| uses(pod)).map(|(name, _)| name)
    }

    /// Removes the claims that were deleted while a pod used them, with all of their data.
    fn free_claims(&mut self, pod: &str) {
        let claims = self.world.of_kind(ObjectKind::PersistentVolumeClaim);
        let deleted = claims
            .filter(|(name, claim)| ottla_model::names::is_claim_of(name, pod) && Meta::of(claim).is_terminating());
        let deleted: Vec<String> = deleted.map(|(name, _)| name.to_owned()).collect();
        if deleted.is_empty() {
            return;
        }
        let node = NodeId(self.files[pod]["node.id"].parse().expect("an id"));
        let is_last = |partition: &&ObservedPartition| partition.in_sync == [node];
        assert_eq!(self.partitions.iter().find(is_last), None, "{pod} loses the last replica");
        assert!(!self.voters.contains_key(&node) || 2 < self.voters.len(), "{pod} loses a vote that is needed");
        deleted.iter().for_each(|name| drop(self.world.remove(&ObjectKind::PersistentVolumeClaim.named(name))));
    }
}

/// Rounds resource quantities up to thousandths, as the API server does.
fn round_up(value: &mut Value) {
    let Some(fields) = value.as_object_mut() else {
        return value.as_array_mut().into_iter().flatten().for_each(round_up);
    };
    for (name, value) in fields {
        match value.as_object_mut().filter(|_| matches!(name.as_str(), "requests" | "limits")) {
            Some(quantities) => {
                for quantity in quantities.values_mut() {
                    let number = quantity.as_str().and_then(|text| text.parse::<f64>().ok());
                    if let Some(number) = number.filter(|number| number.fract() != 0.0) {
                        *quantity = json!(format!("{:.0}m", (number * 1000.0).ceil()));
                    }
                }
            }
            None => round_up(value),
        }
    }
}

/// Removes the fields that were applied before and are no longer applied.
fn withdraw(present: &mut Value, before: &Value, now: &Value) {
    let (Some(present), Some(before)) = (present.as_object_mut(), before.as_object()) else { return };
    for (key, before) in before {
        match (present.get_mut(key), now.get(key)) {
            (Some(present), Some(now)) => withdraw(present, before, now),
            (Some(_), None) => drop(present.remove(key)),
            (None, _) => {}
        }
    }
}

fn merge(into: &mut Value, from: &Value) {
    match (into, from) {
        (Value::Object(into), Value::Object(from)) => {
            for (key, value) in from {
                merge(into.entry(key.clone()).or_insert(Value::Null), value);
            }
        }
        (into, from) => *into = from.clone(),
    }
}
