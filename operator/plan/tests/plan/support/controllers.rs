//! The simulated Kubernetes controllers, which create pods and claims and assign addresses.

use ottla_model::view::Pod;

use super::*;

impl Namespace {
    /// Runs the Kubernetes controllers to completion. Pods become ready.
    pub fn settle(&mut self) {
        self.run_controllers();
        self.take_part();
    }

    /// Runs the Kubernetes controllers to completion, and leaves the brokers as they are.
    pub fn run_controllers(&mut self) {
        let sets: Vec<(String, Value)> =
            self.world.of_kind(ObjectKind::StatefulSet).map(|(name, body)| (name.to_owned(), body.clone())).collect();
        for (name, mut set) in sets {
            set["status"]["observedGeneration"] = set["metadata"]["generation"].clone();
            let start = set["spec"]["ordinals"]["start"].as_i64().unwrap_or(0);
            let count = set["spec"]["replicas"].as_i64().unwrap_or(1);
            let excluded = set["spec"]["selector"]["matchExpressions"][0]["key"].as_str().unwrap_or_default();
            let others = self.world.pods().filter(|(_, pod)| pod.label(excluded).is_some());
            let others: BTreeSet<String> = others.map(|(name, _)| name.to_owned()).collect();
            others.iter().for_each(|pod| self.load_certificates(pod));
            if count == 0 && ottla_plan::hibernation::is_asleep(&set) {
                // These pods will be back, so they may hold replicas and votes.
                let pods = self.files.keys().filter(|pod| pod.rsplit_once('-').is_some_and(|(set, _)| set == name));
                pods.filter(|pod| !others.contains(*pod))
                    .for_each(|pod| drop(self.world.remove(&ObjectKind::Pod.named(pod))));
            }
            // The real controller stops at the first pod that lacks a claim of its templates.
            if (start..start + count).all(|ordinal| self.make_node(&name, &set, ordinal)) {
                self.stop(|pod, _| {
                    let ordinal = pod.strip_prefix(&format!("{name}-")).and_then(|rest| rest.parse::<i64>().ok());
                    !others.contains(pod) && ordinal.is_some_and(|ordinal| !(start..start + count).contains(&ordinal))
                });
            }
            for pod in &others {
                if self
                    .world
                    .pod(pod)
                    .is_some_and(|pod| pod.is_owned_by(set["metadata"]["uid"].as_str().unwrap_or_default()))
                {
                    self.edit(ObjectKind::Pod.named(pod), |body| body["metadata"]["ownerReferences"] = json!([]));
                }
            }
            self.world.insert(Object { key: ObjectKind::StatefulSet.named(name), body: set });
        }
        self.give_addresses();
    }

    /// Creates a pod and its claims. Returns false if that is refused, or the existing pod lacks one of the claims.
    fn make_node(&mut self, set_name: &str, set: &Value, ordinal: i64) -> bool {
        let pod = format!("{set_name}-{ordinal}");
        let templates = set["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten();
        let volumes: Vec<Value> = templates
            .map(|template| template["metadata"]["name"].as_str().expect("templates have names"))
            .map(|name| json!({"name": name, "persistentVolumeClaim": {"claimName": format!("{name}-{pod}")}}))
            .collect();
        for template in set["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten() {
            let name = format!("{}-{pod}", template["metadata"]["name"].as_str().expect("templates have names"));
            let key = ObjectKind::PersistentVolumeClaim.named(&name);
            if self.world.get(&key).is_none() {
                let is_bound = self.is_out_of_disks_for.is_none_or(|volume| template["metadata"]["name"] != volume);
                self.provision(key, template.clone(), is_bound);
            }
        }
        let key = ObjectKind::Pod.named(&pod);
        let owner =
            json!([{"kind": "StatefulSet", "name": set_name, "uid": set["metadata"]["uid"], "controller": true}]);
        match self.world.get(&key).cloned() {
            Some(mut body) => {
                if !self.stale.contains(&pod) {
                    self.load_certificates(&pod);
                }
                let present = body["spec"]["volumes"].as_array().cloned().unwrap_or_default();
                body["metadata"]["ownerReferences"] = owner;
                self.world.insert(Object { key, body });
                volumes.iter().all(|volume| present.contains(volume))
            }
            None if self.pod_refusals.contains_key(&pod) => false,
            None => {
                let mut body = set["spec"]["template"].clone();
                body["metadata"]["ownerReferences"] = owner;
                body["spec"]["volumes"].as_array_mut().expect("pods have volumes").extend(volumes);
                self.start_pod(&pod, body);
                true
            }
        }
    }

    /// Stores a new claim.
    pub(super) fn provision(&mut self, key: ObjectKey, mut body: Value, is_bound: bool) {
        (body["metadata"]["name"], body["metadata"]["uid"]) = (json!(key.name), json!(self.next_uid()));
        if is_bound {
            body["spec"]["volumeName"] = json!("pv");
        }
        self.world.insert(Object { key, body });
    }

    /// Stores a new pod, schedules it, and starts its node.
    pub(super) fn start_pod(&mut self, pod: &str, mut body: Value) {
        let ordinal: i64 = pod.rsplit('-').next().unwrap().parse().unwrap();
        (body["metadata"]["name"], body["metadata"]["uid"]) = (json!(pod), json!(self.next_uid()));
        let is_ready = if self.is_without_image { "False" } else { "True" };
        body["status"] = json!({"conditions": [{"type": "Ready", "status": is_ready}]});
        if self.is_without_image {
            body["status"]["containerStatuses"] = json!([{"state": {"waiting": {"reason": "ErrImagePull"}}}]);
        }
        if self.is_out_of_disks_for.is_some_and(|name| Pod::of(&body).has_volume(name)) {
            let unscheduled = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable"});
            body["status"] = json!({"conditions": [{"type": "Ready", "status": "False"}, unscheduled]});
        }
        body["spec"]["nodeName"] = json!(format!("machine-{}", ordinal % 3));
        self.files.insert(pod.to_owned(), self.read_configuration(pod, &body));
        let directories = self.files[pod].get("log.dirs").map(|dirs| dirs.split(',').collect::<BTreeSet<_>>());
        let directories = directories.unwrap_or_default();
        let mut own = self.lying.iter().filter(|((of, _), _)| of == pod);
        assert_eq!(own.find(|(_, path)| !directories.contains(path.as_str())), None, "{pod} lacks its replica");
        self.load_certificates(pod);
        self.world.insert(Object { key: ObjectKind::Pod.named(pod), body });
    }

    /// Lets a pod's node read its configuration again.
    pub fn restart_container(&mut self, pod: &str) {
        let body = self.world.pod(pod).expect("a container needs its pod").body();
        self.files.insert(pod.to_owned(), self.read_configuration(pod, body));
    }

    /// Reads the configuration file that a pod's arguments name.
    fn read_configuration(&self, pod: &str, body: &Value) -> BTreeMap<String, String> {
        let file = body["spec"]["containers"][0]["args"][1].as_str().unwrap_or_default();
        let file = file.trim_start_matches("/etc/ottla/").replace("$(POD_NAME)", pod);
        let mut configs = self.world.of_kind(ObjectKind::ConfigMap);
        let text = configs.find_map(|(_, config)| config["data"][&file].as_str()).unwrap_or_default();
        let properties = ottla_config::Properties::parse(text).expect("the operator escapes what it writes");
        properties.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    /// Assigns external addresses to Services and routes: node ports, load balancers and hosts.
    fn give_addresses(&mut self) {
        let ways = [ObjectKind::Service, ObjectKind::Route]
            .into_iter()
            .flat_map(|kind| self.world.of_kind(kind).map(move |(name, body)| (kind.named(name), body.clone())));
        for (place, (key, mut body)) in ways.collect::<Vec<_>>().into_iter().enumerate() {
            let kind = body["spec"]["type"].as_str().unwrap_or_default().to_owned();
            if matches!(kind.as_str(), "NodePort" | "LoadBalancer") && body["spec"]["ports"][0]["nodePort"].is_null() {
                body["spec"]["ports"][0]["nodePort"] = json!(30_000 + place);
            }
            if kind == "LoadBalancer" && self.has_balancers {
                let ingress = match body["spec"]["loadBalancerIP"].as_str() {
                    Some(address) => json!({"ip": address}),
                    None => json!({"hostname": format!("{}.balancer.example", key.name)}),
                };
                body["status"] = json!({"loadBalancer": {"ingress": [ingress]}});
            }
            if key.kind == ObjectKind::Route && body["status"].is_null() {
                let host = body["spec"]["host"].as_str().map_or(format!("{}.apps.example", key.name), str::to_owned);
                body["status"] = json!({"ingress": [{"host": host}]});
            }
            self.world.insert(Object { key, body });
        }
        // Brokers take the address of their machine from their pod.
        for (pod, body) in self.world.of_kind(ObjectKind::Pod) {
            let mut annotations = body["metadata"]["annotations"].as_object().into_iter().flatten();
            let address = annotations.find(|(key, _)| key.starts_with("ottla.io/machine-address"));
            let told = self.files.get_mut(pod).and_then(|file| file.get_mut("advertised.listeners"));
            if let Some((told, address)) = told.zip(address.and_then(|(_, value)| value.as_str())) {
                *told = told.replace("://:", &format!("://{address}:"));
            }
        }
    }

    /// Removes pods for good, selected by name and owner. Asserts that they hold no replica or vote.
    pub(super) fn stop(&mut self, is_condemned: impl Fn(&str, &str) -> bool) {
        let owner = |pod: &Value| pod["metadata"]["ownerReferences"][0]["uid"].as_str().unwrap_or_default().to_owned();
        let pods = self.world.of_kind(ObjectKind::Pod).filter(|(name, pod)| is_condemned(name, &owner(pod)));
        let condemned: Vec<String> = pods.map(|(name, _)| name.to_owned()).collect();
        for pod in condemned {
            let node = self.files.get(&pod).and_then(|file| file.get("node.id")?.parse().ok().map(NodeId));
            if let Some(node) = node.filter(|_| !self.may_lose) {
                let held = self.partitions.iter().find(|partition| partition.replicas.contains(&node));
                assert_eq!(held, None, "{pod} goes with its replica");
                assert!(!self.voters.contains_key(&node), "{pod} votes");
            }
            self.world.remove(&ObjectKind::Pod.named(pod));
        }
    }

    /// Writes the status of an object, as its controller would.
    pub fn set_status(&mut self, key: ObjectKey, status: Value) {
        let mut body = self.world.remove(&key).unwrap();
        body["status"] = status;
        self.world.insert(Object { key, body });
    }

    /// Changes an object as someone other than the operator would.
    pub fn edit(&mut self, key: ObjectKey, edit: impl FnOnce(&mut Value)) {
        let mut body = self.world.remove(&key).unwrap();
        edit(&mut body);
        self.world.insert(Object { key, body });
    }

    /// Makes a pod ready from now on.
    pub fn make_ready(&mut self, pod: &str) {
        let since = ottla_model::time::text_of(self.now());
        let condition = json!({"type": "Ready", "status": "True", "lastTransitionTime": since});
        self.set_status(ObjectKind::Pod.named(pod), json!({"conditions": [condition]}));
    }

    /// Makes a running pod unready from now on.
    pub fn unsettle(&mut self, pod: &str) {
        let key = ObjectKind::Pod.named(pod);
        let mut body = self.world.get(&key).expect("it is there").clone();
        let since = k8s_openapi::jiff::Timestamp::from_millisecond(self.now().0).expect("it is a time");
        let condition = json!({"type": "Ready", "status": "False", "lastTransitionTime": since.to_string()});
        body["status"] = json!({"conditions": [condition]});
        self.world.insert(Object { key, body });
    }

    /// Makes a pod unready from now on, with its containers in these states.
    pub fn unsettle_with(&mut self, pod: &str, containers: &Value) {
        self.unsettle(pod);
        let key = ObjectKind::Pod.named(pod);
        let mut status = self.world.get(&key).expect("it is there")["status"].clone();
        status["containerStatuses"] = containers.clone();
        self.set_status(key, status);
    }
}
