//! Nothing is silently ignored: setting any leaf of the schema either changes the plan or is reported by a condition.

use ottla_config::key::{Key, Support};
use ottla_config::{Properties, catalogue};
use ottla_crds::raw::{Kafka, KafkaAccess, KafkaNodePool, KafkaTopic, KafkaUser};
use ottla_crds::{Kind, Leaf, Path, Step};
use ottla_model::{Object, ObjectKind};
use ottla_pki::Secret;
use ottla_plan::binding::{Binding, ObservedBinding};
use ottla_plan::topics::plan_topic;
use ottla_plan::{Plan, Settings, World, plan_kafka};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::support::users::{Cluster, user};
use crate::support::{NOW, Namespace, messages, set, smallest, state};

/// Returns the prefixes of a leaf's path that are specific enough for a message: all but `spec` and `spec.kafka`.
fn narrow_paths(leaf: &Leaf) -> Vec<String> {
    let mut paths = Vec::new();
    let mut path = Path::root();
    for step in leaf.path.steps() {
        path = match step {
            Step::Field(name) => path.field(name),
            Step::Element(index) => path.element(*index),
        };
        let text = path.to_string();
        if text != "spec" && text != "spec.kafka" {
            paths.push(text);
        }
    }
    paths
}

fn names(message: &str, path: &str) -> bool {
    message.match_indices(path).any(|(start, _)| {
        let before = message[..start].chars().next_back().is_none_or(char::is_whitespace);
        let after = message[start + path.len()..].chars().next();
        before && after.is_none_or(|letter| letter.is_whitespace() || matches!(letter, ':' | ',' | '[' | '.'))
    })
}

/// Returns whether a new message names the leaf or one of its sections.
fn reports(said: &[String], before: &[String], leaf: &Leaf) -> bool {
    let paths = narrow_paths(leaf);
    said.iter().any(|message| !before.contains(message) && paths.iter().any(|path| names(message, path)))
}

fn all_messages(plan: &Plan) -> Vec<String> {
    let mut all = messages(&plan.status);
    all.extend(plan.notes.clone());
    plan.pool_statuses.values().for_each(|status| all.extend(messages(status)));
    all
}

/// Returns the objects without ineffective differences: keys that brokers ignore, and fingerprints.
fn effective(plan: &Plan) -> Vec<Object> {
    let is_honoured = |key: &str| {
        let base = ottla_config::layers::listener_key(key).map_or(key, |(_, base)| base);
        ottla_config::ottla::is_known(key)
            || catalogue::broker_key(base).is_some_and(|row| matches!(row.support, Support::By(_)))
    };
    let mut objects = plan.objects.clone();
    for object in &mut objects {
        let body = &mut object.body;
        if object.key.kind == ObjectKind::ConfigMap {
            for (_, text) in body["data"].as_object_mut().expect("a configuration has entries") {
                let properties = Properties::parse(text.as_str().expect("it is a text")).expect("it can be read");
                let kept = properties.iter().filter(|(key, _)| is_honoured(key));
                *text = kept.map(|(key, value)| format!("{key}={value}\n")).collect::<String>().into();
            }
        }
        // A copy of the spec differs whether or not a field has any effect.
        for copy in ["accepted.json", "recovery.json"] {
            body.get_mut("data").and_then(Value::as_object_mut).map(|data| data.remove(copy));
        }
        for place in ["/metadata/annotations", "/spec/template/metadata/annotations"] {
            if let Some(annotations) = body.pointer_mut(place).and_then(Value::as_object_mut) {
                let derived = [
                    "ottla.io/applied",
                    "ottla.io/template-origin",
                    "strimzi.io/configuration-hash",
                    "strimzi.io/revision",
                ];
                annotations.retain(|key, _| !derived.contains(&key.as_str()));
            }
        }
    }
    objects
}

/// Returns whether a plan differs from the base in effect, or reports the leaf.
fn shows(plan: &Plan, base: &Plan, leaf: &Leaf) -> bool {
    // The cheap checks come first.
    reports(&all_messages(plan), &all_messages(base), leaf)
        || (!plan.objects.is_empty()
            && (plan.topics != base.topics
                || plan.users != base.users
                || plan.upkeep.as_ref().map(|one| &one.modes) != base.upkeep.as_ref().map(|one| &one.modes)
                || plan.balancing.capacities != base.balancing.capacities
                || plan.access != base.access
                || plan.again_at != base.again_at
                || plan.questions != base.questions
                || effective(plan) != effective(base)))
}

/// Leaves that cannot change the base, whose only volume holds the metadata log anyway, or that have only one value.
const HOLDS_ANYWAY: [&str; 3] =
    ["spec.kafka.storage.kraftMetadata", "spec.storage.kraftMetadata", "spec.authorization.type"];

/// Returns the leaves of a kind's spec for which `is_shown` is false. Uses all cores.
fn silent(kind: Kind, is_shown: impl Fn(&Leaf) -> bool + Sync) -> Vec<String> {
    let is_of_spec = |leaf: &Leaf| leaf.path.steps()[0] == Step::Field("spec".to_owned());
    let leaves: Vec<Leaf> = kind.schema().leaves().into_iter().filter(is_of_spec).collect();
    let least = match kind {
        Kind::KafkaTopic => 4,
        Kind::KafkaAccess => 10,
        Kind::KafkaUser => 20,
        _ => 70,
    };
    assert!(least <= leaves.len(), "{} leaves are no whole schema", leaves.len());
    let check = |leaves: &[Leaf]| -> Vec<String> {
        let paths = leaves.iter().filter(|leaf| !is_shown(leaf)).map(|leaf| leaf.path.to_string());
        paths.filter(|path| !HOLDS_ANYWAY.contains(&path.as_str())).collect()
    };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        let parts = leaves.chunks(leaves.len().div_ceil(threads));
        let running: Vec<_> = parts.map(|part| scope.spawn(|| check(part))).collect();
        running.into_iter().flat_map(|thread| thread.join().expect("no plan panics")).collect()
    })
}

fn plan(kafka: &Kafka, pools: &[KafkaNodePool]) -> Plan {
    plan_in(&World::default(), kafka, pools)
}

fn plan_in(world: &World, kafka: &Kafka, pools: &[KafkaNodePool]) -> Plan {
    plan_kafka(kafka, pools, world, &Settings::default(), NOW)
}

/// Plans at a time when certificates are about to expire. Some fields take effect only then.
fn plan_later(world: &World, kafka: &Kafka) -> Plan {
    plan_kafka(kafka, &[], world, &Settings::default(), Timestamp(NOW.0 + 340 * 24 * 60 * 60 * 1000))
}

/// Returns the world of a running cluster. Some fields take effect only there, such as labels of claims.
fn standing(kafka: &Kafka, pools: &[KafkaNodePool]) -> World {
    let mut namespace = Namespace::default();
    namespace.converge(&mut kafka.clone(), &mut pools.to_vec());
    namespace.world
}

#[test]
fn no_field_of_a_kafka_is_silently_ignored() {
    let base = smallest();
    // Each form of `listeners` has its own base.
    let mut by_kind = base.clone();
    by_kind.spec.json_mut()["kafka"]["listeners"] = json!({"plain": {}});
    let worlds = [World::default(), standing(&base, &[])];
    let plans = [&base, &by_kind].map(|kafka| worlds.each_ref().map(|world| plan_in(world, kafka, &[])));
    let later = plan_later(&worlds[1], &base);
    let silent = silent(Kind::Kafka, |leaf| {
        let path = leaf.path.to_string();
        let form = usize::from(path.starts_with("spec.kafka.listeners."));
        let is_of_authority = path.starts_with("spec.clusterCa.") || path.starts_with("spec.clientsCa.");
        leaf.samples.iter().any(|sample| {
            let mut kafka = [&base, &by_kind][form].clone();
            set(kafka.spec.json_mut(), &leaf.path, sample.clone());
            let mut views = worlds.iter().zip(&plans[form]);
            views.any(|(world, base)| shows(&plan_in(world, &kafka, &[]), base, leaf))
                || (is_of_authority && shows(&plan_later(&worlds[1], &kafka), &later, leaf))
        })
    });
    assert!(silent.is_empty(), "{} are ignored in silence:\n{}", silent.len(), silent.join("\n"));
}

#[test]
fn no_field_of_a_pool_is_silently_ignored() {
    let mut kafka = smallest();
    let part = kafka.spec.json_mut()["kafka"].as_object_mut().unwrap();
    part.remove("replicas");
    part.remove("storage");
    let spec = json!({"replicas": 1, "roles": ["controller", "broker"], "storage": {"type": "persistent-claim", "size": "1Gi"}});
    let mut base = KafkaNodePool::new("streams", "dual", spec);
    base.metadata.labels = Some([("strimzi.io/cluster".to_owned(), "my-cluster".to_owned())].into());
    let pools = std::slice::from_ref(&base);
    let worlds = [World::default(), standing(&kafka, pools)];
    let unchanged = worlds.each_ref().map(|world| plan_in(world, &kafka, pools));
    let silent = silent(Kind::KafkaNodePool, |leaf| {
        leaf.samples.iter().any(|sample| {
            let mut pool = base.clone();
            set(pool.spec.json_mut(), &leaf.path, sample.clone());
            let mut views = worlds.iter().zip(&unchanged);
            views.any(|(world, unchanged)| shows(&plan_in(world, &kafka, std::slice::from_ref(&pool)), unchanged, leaf))
        })
    });
    assert!(silent.is_empty(), "{} are ignored in silence:\n{}", silent.len(), silent.join("\n"));
}

#[test]
fn no_field_of_a_topic_is_silently_ignored() {
    let base = KafkaTopic::new("streams", "my-topic", json!({"partitions": 1}));
    let unchanged = plan_topic(&base, &[], None, NOW);
    let silent = silent(Kind::KafkaTopic, |leaf| {
        leaf.samples.iter().any(|sample| {
            let mut topic = base.clone();
            set(topic.spec.json_mut(), &leaf.path, sample.clone());
            let plan = plan_topic(&topic, &[], None, NOW);
            plan.commands != unchanged.commands || plan.topic != unchanged.topic
        })
    });
    assert!(silent.is_empty(), "{} are ignored in silence:\n{}", silent.len(), silent.join("\n"));
}

#[test]
fn no_field_of_a_user_is_silently_ignored() {
    let password = json!({"valueFrom": {"secretKeyRef": {"name": "bob", "key": "password"}}});
    for (name, authentication) in [
        ("alice", json!({"type": "tls", "validityDays": 100, "renewalDays": 30})),
        ("alice", json!({"type": "tls-external"})),
        ("alice", json!({"type": "scram-sha-512", "password": password})),
        // This user borrows the Secret of its name.
        ("bob", json!({"type": "scram-sha-512"})),
    ] {
        let rule = json!({"resource": {"type": "topic", "name": "orders"}, "operations": ["Read"]});
        let authorization = json!({"type": "simple", "acls": [rule]});
        let mut base = user(name, json!({"authentication": authentication, "authorization": authorization}));
        let mut cluster = Cluster::default();
        let source = Secret { data: [("password".to_owned(), b"chosen".to_vec())].into(), ..Secret::named("bob") };
        cluster.store(&source, &json!({}));
        cluster.settle(&mut base);
        assert_eq!(state(base.status.json()), "Ready");
        // Each new certificate is different, so the plans are compared by whether they write the Secret.
        let outcome = |cluster: &Cluster, user: &KafkaUser| {
            let plan = cluster.plan(user);
            ((plan.change, plan.secret.is_some()), messages(&plan.status.unwrap()))
        };
        let silent_in = |cluster: &Cluster| {
            let (unchanged, before) = outcome(cluster, &base);
            silent(Kind::KafkaUser, |leaf| {
                leaf.samples.iter().any(|sample| {
                    let mut user = base.clone();
                    set(user.spec.json_mut(), &leaf.path, sample.clone());
                    let (effect, said) = outcome(cluster, &user);
                    effect != unchanged || reports(&said, &before, leaf)
                })
            })
        };
        let mut silent = silent_in(&cluster);
        // The renewal period takes effect only when the certificate is about to expire.
        cluster.pass(80);
        let later = silent_in(&cluster);
        silent.retain(|path| later.contains(path));
        assert!(silent.is_empty(), "ignored in silence with {authentication}:\n{}", silent.join("\n"));
    }
}

#[test]
fn no_field_of_an_access_is_silently_ignored() {
    let listener =
        json!({"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "tls"}});
    let mut kafka = crate::support::with(&smallest(), "/kafka/listeners", json!([listener]));
    kafka.status = json!({"listeners": [{"name": "tls", "bootstrapServers": "a:9093", "certificates": ["ca"]}]}).into();
    let alice = user("alice", json!({"authentication": {"type": "tls-external"}}));
    let observed = ObservedBinding { kafka: Some(kafka), user: Some(alice), ..ObservedBinding::default() };
    let outcome = |access: &KafkaAccess| match Binding::read(access, NOW) {
        Ok(binding) => {
            let plan = binding.plan(access, &observed, NOW);
            // The references decide what is observed.
            ((!plan.actions.is_empty()).then_some((binding.kafka, binding.user, plan.actions)), messages(&plan.status))
        }
        Err(status) => (None, messages(&status)),
    };
    let reference = json!({"kind": "KafkaUser", "apiGroup": "kafka.strimzi.io", "name": "alice"});
    let base = KafkaAccess::new("streams", "app", json!({"kafka": {"name": "my-cluster"}, "user": reference}));
    let (unchanged, before) = outcome(&base);
    assert!(unchanged.is_some(), "{before:?}");
    let silent = silent(Kind::KafkaAccess, |leaf| {
        leaf.samples.iter().any(|sample| {
            let mut access = base.clone();
            set(access.spec.json_mut(), &leaf.path, sample.clone());
            let (effect, said) = outcome(&access);
            (effect.is_some() && effect != unchanged) || reports(&said, &before, leaf)
        })
    });
    assert!(silent.is_empty(), "{} are ignored in silence:\n{}", silent.len(), silent.join("\n"));
}

/// Every topic and broker setting either has an effect in our brokers or is reported by a condition.
#[test]
fn every_setting_without_effect_is_reported() {
    let names = ["7", "0.7", "true", "false", "uncompressed", "compact", "a:1", "x"];
    let other = |key: &Key| {
        let values =
            names.iter().copied().filter(|text| key.parse(text).is_ok_and(|value| value != key.default_value()));
        values.collect::<Vec<_>>().first().copied()
    };
    let mut judged = 0;
    for row in catalogue::broker_keys() {
        let base = |name: &str| catalogue::topic_key(name);
        let is_idle = |row: &Key| !matches!(row.support, Support::By(_));
        if let (true, Some(text)) = (is_idle(row), other(row)) {
            let kafka = crate::support::with(&smallest(), "/kafka/config", json!({row.name: text}));
            let plan = plan(&kafka, &[]);
            let said = all_messages(&plan);
            let path = Path::root().field("spec").field("kafka").field("config").field(row.name).to_string();
            // Some values conflict with another key, and the refusal then starts with that key.
            let is_about = |message: &String| {
                message.starts_with(&path) || (plan.objects.is_empty() && message.contains(row.name))
            };
            assert!(said.iter().any(is_about), "{path}={text}: {said:#?}");
            judged += 1;
        }
        let topic_row = base(row.name).or_else(|| base(row.name.strip_prefix("log.").unwrap_or_default()));
        if let Some((row, text)) = topic_row.filter(|row| is_idle(row)).and_then(|row| Some((row, other(row)?))) {
            if row.name.ends_with("throttled.replicas") {
                continue;
            }
            let topic = KafkaTopic::new("streams", "my-topic", json!({"config": {row.name: text}}));
            let observed = ottla_plan::topics::ObservedTopic {
                id: ottla_vocabulary::Uuid::ONE,
                partitions: 1,
                replication_factors: [1].into(),
                config: [(row.name.to_owned(), text.to_owned())].into(),
            };
            let said = messages(&plan_topic(&topic, &[], Some(&observed), NOW).status.unwrap());
            let path = Path::root().field("spec").field("config").field(row.name).to_string();
            assert!(said.iter().any(|message| message.starts_with(&path)), "{path}={text}: {said:#?}");
        }
    }
    assert!(50 < judged, "{judged} keys are not all");
}

#[test]
fn values_and_limits_are_named_only_if_brokers_refuse_them() {
    let kafka = crate::support::with(
        &smallest(),
        "/kafka/config",
        json!({"log.cleanup.policy": "compact", "max.connections": 5}),
    );
    let mut kafka = kafka;
    kafka.spec.json_mut()["kafka"]["listeners"][0]["configuration"] =
        json!({"maxConnections": 9, "maxConnectionCreationRate": 7});
    let said = messages(&plan(&kafka, &[]).status);
    assert!(!said.iter().any(|message| message.contains("log.cleanup.policy")), "{said:#?}");
    assert!(!said.iter().any(|message| message.contains("maxConnection") || message.contains("max.connections")));
    kafka.spec.json_mut()["kafka"]["listeners"][0]["configuration"] = json!({"maxConnections": -1});
    let refused = plan(&kafka, &[]);
    assert!(refused.objects.is_empty());
    let path = "spec.kafka.listeners[0].configuration.maxConnections is refused by brokers";
    assert!(messages(&refused.status).iter().any(|message| message.starts_with(path)), "{:#}", refused.status);
}

/// If a security setting cannot be honoured, the listener stays closed.
#[test]
fn security_fails_closed() {
    let base = smallest();
    let closed = |kafka: &Kafka, path: &str| {
        let plan = plan(kafka, &[]);
        let text = plan.objects.iter().find(|object| object.key.to_string() == "ConfigMap my-cluster-kafka-config");
        let text = text.unwrap().body["data"]["my-cluster-kafka-0.tls.properties"].as_str().unwrap().to_owned();
        let listeners = text.lines().find(|line| line.starts_with("listeners=")).unwrap().to_owned();
        assert_eq!(listeners, "listeners=CONTROLPLANE-9090://0.0.0.0:9090,REPLICATION-9091://0.0.0.0:9091", "{path}");
        assert!(messages(&plan.status).iter().any(|message| message.contains(path)), "{path}: {:#}", plan.status);
        assert_eq!(state(&plan.status), "NotReady ListenerNotOpened");
    };
    let mut kafka = base.clone();
    kafka.spec.json_mut()["kafka"]["listeners"][0]["authentication"] =
        json!({"type": "custom", "sasl": false, "listenerConfig": {"unknown": 1}});
    closed(&kafka, "spec.kafka.listeners[0].authentication.listenerConfig.unknown");
    let mut kafka = base.clone();
    kafka.spec.json_mut()["kafka"]["listeners"] =
        json!({"tls": {"authentication": {"type": "custom", "sasl": false, "listenerConfig": {"unknown": 1}}}});
    closed(&kafka, "spec.kafka.listeners.tls.authentication.listenerConfig.unknown");
    let mut kafka = base;
    kafka.spec.json_mut()["kafka"]["authorization"] =
        json!({"type": "custom", "authorizerClass": "com.example.Authorizer"});
    closed(&kafka, "spec.kafka.authorization.authorizerClass must be one of");
}

/// An unknown field that may have been meant to protect a listener refuses the resource, and a running cluster stays as
/// it is.
#[test]
fn an_unknown_field_of_a_listener_opens_nothing() {
    let list = |more: &Value| {
        let mut kafka = smallest();
        let listener = kafka.spec.json_mut()["kafka"]["listeners"][0].as_object_mut().unwrap();
        listener.extend(more.as_object().unwrap().clone());
        kafka
    };
    let by_kind = |more: &Value| {
        let mut kafka = smallest();
        kafka.spec.json_mut()["kafka"]["listeners"] = json!({"plain": more});
        kafka
    };
    let peers = |peer: Value| json!({"networkPolicyPeers": [{"podSelector": {}}, peer]});
    for (field, complaint) in [
        (
            json!({"authentcation": {"type": "scram-sha-512"}}),
            ".authentcation is not a field of Kafka, and may be meant to restrict access: did you mean authentication?",
        ),
        (
            json!({"Authentication": {"type": "tls"}}),
            ".Authentication is not a field of Kafka, and may be meant to restrict access: did you mean authentication?",
        ),
        (json!({"tls2": true}), ".tls2 is not a field of Kafka"),
        (
            json!({"networkPolicyPeer": []}),
            ".networkPolicyPeer is not a field of Kafka, and may be meant to restrict access: did you mean networkPolicyPeers?",
        ),
        (
            peers(json!({"podSelector": {"matchLabel": {"app": "x"}}})),
            ".networkPolicyPeers[1].podSelector.matchLabel is not a field of Kafka, and may be meant to restrict access: did you mean matchLabels?",
        ),
        (peers(json!({})), ".networkPolicyPeers[1] selects nothing"),
        (peers(json!({"podSelector": null})), ".networkPolicyPeers[1] selects nothing"),
        (peers(json!({"ipBlock": {}})), ".networkPolicyPeers[1] has an ipBlock without a cidr"),
        (
            peers(json!({"ipBlock": {"cidr": "10.0.0.0/8"}, "podSelector": {}})),
            ".networkPolicyPeers[1] has both an ipBlock and a selector",
        ),
        (
            peers(json!({"podSelector": {"matchLabels": {"app": null}}})),
            ".networkPolicyPeers[1] is not a valid NetworkPolicy peer",
        ),
    ] {
        for (kafka, place) in
            [(list(&field), "spec.kafka.listeners[0]"), (by_kind(&field), "spec.kafka.listeners.plain")]
        {
            let plan = plan(&kafka, &[]);
            assert!(plan.actions.is_empty() && plan.objects.is_empty(), "{field}");
            assert_eq!(state(&plan.status), "NotReady InvalidResourceException", "{field}");
            let complaint = format!("{place}{complaint}");
            let said = messages(&plan.status);
            assert!(said.iter().any(|message| message.starts_with(&complaint)), "{complaint}: {said:#?}");
        }
    }
    let mut kafka = smallest();
    kafka.spec.json_mut()["kafka"]["authorisation"] = json!({"type": "simple"});
    let refused = plan(&kafka, &[]);
    assert!(refused.objects.is_empty());
    assert_eq!(
        messages(&refused.status),
        [
            "spec.kafka.authorisation is not a field of Kafka, and may be meant to restrict access: did you mean authorization?"
        ]
    );
    let template = json!({"userOperatorContainer": {"envs": []}});
    let refused = plan(&crate::support::with(&smallest(), "/entityOperator", json!({"template": template})), &[]);
    assert!(refused.objects.is_empty() && messages(&refused.status)[0].ends_with("did you mean env?"), "{refused}");
}
