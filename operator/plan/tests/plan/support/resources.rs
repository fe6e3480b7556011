//! Reads, builds and edits the custom resources that tests plan for.

use super::*;

/// The resources of a file or a folder of files.
#[derive(Default)]
pub struct Resources {
    pub kafkas: Vec<Kafka>,
    pub pools: Vec<KafkaNodePool>,
    pub topics: Vec<KafkaTopic>,
    pub users: Vec<KafkaUser>,
    pub others: Vec<Value>,
}

impl Resources {
    /// Parses YAML documents into resources as an API server would return them.
    pub fn read(text: &str) -> Resources {
        let mut resources = Resources::default();
        for document in serde_yaml::Deserializer::from_str(text) {
            let mut value = Value::deserialize(document).expect("the manifest is YAML");
            if value.is_null() {
                continue;
            }
            if value["metadata"]["namespace"].is_null() {
                value["metadata"]["namespace"] = json!("streams");
            }
            value["metadata"]["uid"] = json!(UID);
            value["metadata"]["generation"] = json!(1);
            let read = |value| serde_json::from_value(value).expect("any document can be read");
            let kind = value["kind"].as_str().map(str::to_owned);
            match kind.as_deref() {
                Some("Kafka") => resources.kafkas.push(read(value)),
                Some("KafkaNodePool") => resources.pools.push(serde_json::from_value(value).expect("likewise")),
                Some("KafkaTopic") => resources.topics.push(serde_json::from_value(value).expect("likewise")),
                Some("KafkaUser") => resources.users.push(serde_json::from_value(value).expect("likewise")),
                _ => resources.others.push(value),
            }
        }
        resources
    }

    /// Reads all YAML files of a folder but `world.yaml`.
    pub fn of_folder(folder: &FilePath) -> Resources {
        let mut files: Vec<_> = std::fs::read_dir(folder).expect("the folder is there").flatten().collect();
        files.sort_by_key(|file| file.path());
        let is_resource = |path: &FilePath| {
            path.extension().is_some_and(|end| end == "yaml")
                && path.file_name().is_none_or(|name| name != "world.yaml")
        };
        let texts = files.iter().filter(|file| is_resource(&file.path()));
        let texts: Vec<String> =
            texts.map(|file| std::fs::read_to_string(file.path()).expect("it can be read")).collect();
        Resources::read(&texts.join("\n---\n"))
    }
}

/// Returns the smallest valid cluster.
pub fn smallest() -> Kafka {
    let spec = json!({"kafka": {
        "replicas": 1,
        "listeners": [{"name": "plain", "port": 9092, "type": "internal", "tls": false}],
        "storage": {"type": "persistent-claim", "size": "10Gi"},
    }});
    let mut kafka = Kafka::new("streams", "my-cluster", spec);
    kafka.metadata.uid = Some(UID.to_owned());
    kafka.metadata.generation = Some(1);
    kafka
}

/// Returns a copy of a resource with one spec value changed and the generation incremented.
pub fn with(kafka: &Kafka, pointer: &str, value: Value) -> Kafka {
    let mut kafka = kafka.clone();
    let (parent, name) = pointer.rsplit_once('/').expect("a pointer into the spec");
    let place = kafka.spec.json_mut().pointer_mut(parent).expect("the parent is there");
    place[name] = value;
    kafka.metadata.generation = kafka.metadata.generation.map(|generation| generation + 1);
    kafka
}

/// Returns a pool for the cluster from [`pooled`].
pub fn pool(name: &str, replicas: i64, roles: &Value) -> KafkaNodePool {
    let spec = json!({"replicas": replicas, "roles": roles, "storage": {"type": "persistent-claim", "size": "1Gi"}});
    let mut pool = KafkaNodePool::new("streams", name, spec);
    pool.metadata.labels = Some([("strimzi.io/cluster".to_owned(), "my-cluster".to_owned())].into());
    pool.metadata.generation = Some(1);
    pool
}

/// Returns the smallest cluster that uses node pools.
pub fn pooled() -> Kafka {
    let mut kafka = smallest();
    let part = kafka.spec.json_mut()["kafka"].as_object_mut().expect("it is an object");
    part.remove("replicas");
    part.remove("storage");
    kafka
}

/// Sets a value at a path in the spec, creating missing parents.
pub fn set(spec: &mut Value, path: &ottla_crds::Path, value: Value) {
    let mut resource = Value::from_iter([("spec", spec.take())]);
    path.set(&mut resource, value);
    *spec = resource["spec"].take();
}

/// Returns the resource as it is after being deleted and applied again.
pub fn again(kafka: &Kafka) -> Kafka {
    let mut again = kafka.clone();
    again.metadata.uid = Some("11111111-2222-4333-8444-555555555555".to_owned());
    again.status = Value::Null.into();
    again
}

/// Returns a copy of a resource with these labels.
pub fn labelled(kafka: &Kafka, labels: &[(&str, &str)]) -> Kafka {
    let labels = labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
    let mut kafka = kafka.clone();
    kafka.metadata.labels = Some(labels.collect());
    kafka
}

/// Sets an annotation of a resource.
pub fn annotate(kafka: &mut Kafka, key: &str, value: &str) {
    kafka.metadata.annotations.get_or_insert_default().insert(key.to_owned(), value.to_owned());
}

/// Overwrites the spec and labels of a resource, as a user's update would.
pub fn write(kafka: &mut Kafka, wanted: &Kafka) {
    kafka.spec = wanted.spec.clone();
    kafka.metadata.generation = wanted.metadata.generation;
    kafka.metadata.labels = wanted.metadata.labels.clone();
}
