//! The Secret of a KafkaAccess, the choice of its listener, and consent between namespaces.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use ottla_crds::GROUP;
use ottla_crds::raw::{Kafka, KafkaAccess, KafkaUser};
use ottla_model::view::Meta;
use ottla_model::{Object, names};
use ottla_plan::Action;
use ottla_plan::binding::{Binding, BindingPlan, ObservedBinding};
use ottla_plan::tenancy::Tenants;
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

struct Case {
    access: KafkaAccess,
    observed: ObservedBinding,
}

impl Case {
    /// Creates a KafkaAccess in `namespace` for a user of a cluster in the namespace `streams`.
    fn new(namespace: &str, authentication: &str) -> Case {
        let listener = |name: &str, kind: &str, authentication: &str| json!({"name": name, "port": 9093, "type": kind, "tls": true, "authentication": {"type": authentication}});
        let listeners = [
            listener("a", "nodeport", "scram-sha-512"),
            listener("tls", "internal", "tls"),
            listener("scram2", "internal", "scram-sha-512"),
            listener("scram1", "internal", "scram-sha-512"),
            json!({"name": "plain", "port": 9092, "type": "internal", "tls": false}),
        ];
        let mut kafka = Kafka::new("streams", "c", json!({"kafka": {"listeners": listeners}}));
        let open = listeners.map(
            |each| json!({"name": each["name"], "bootstrapServers": each["name"], "certificates": ["new\n", "old"]}),
        );
        kafka.status = json!({"listeners": open}).into();
        let mut user = KafkaUser::new("streams", "alice", json!({"authentication": {"type": authentication}}));
        user.metadata.labels = Some(names::keys([(names::CLUSTER, "c")]));
        user.metadata.uid = Some("1".to_owned());
        user.status = json!({"secret": "alice"}).into();
        let entries = if authentication == "tls" {
            ["user.crt", "user.key", "ca.crt"]
        } else {
            ["password", "sasl.jaas.config", "note"]
        };
        let data = BTreeMap::from(entries.map(|entry| (entry, ByteString(format!("<{entry}>").into()))));
        let metadata = json!({"name": "alice", "ownerReferences": [{"uid": "1"}]});
        let credentials = Object::observed(json!({"kind": "Secret", "metadata": metadata, "data": data}));
        let spec = json!({
            "kafka": {"name": "c", "namespace": "streams"},
            "user": {"kind": "KafkaUser", "apiGroup": GROUP, "name": "alice", "namespace": "streams"},
        });
        let observed =
            ObservedBinding { kafka: Some(kafka), user: Some(user), credentials, ..ObservedBinding::default() };
        Case { access: KafkaAccess::new(namespace, "app", spec), observed }
    }

    /// Carries out a plan, checks that the next one changes nothing, and returns the message of the condition.
    fn settle(&mut self) -> String {
        for round in 0..2 {
            let now = Timestamp(round * 60_000);
            let plan = match Binding::read(&self.access, now) {
                Ok(binding) => binding.plan(&self.access, &self.observed, now),
                Err(status) => BindingPlan { actions: Vec::new(), status },
            };
            assert!(round == 0 || (plan.actions.is_empty() && plan.status == *self.access.status.json()), "{plan:?}");
            for action in plan.actions {
                self.observed.secrets.retain(|secret| secret.key != action.target());
                if let Action::Apply(secret) = action {
                    self.observed.secrets.push(secret);
                }
            }
            self.access.status = plan.status.into();
        }
        self.access.status.json()["conditions"][0]["message"].as_str().unwrap().to_owned()
    }

    fn entries(&self) -> String {
        let data: Option<BTreeMap<String, ByteString>> =
            serde_json::from_value(self.observed.secrets[0].body["data"].clone()).unwrap();
        data.iter()
            .flatten()
            .map(|(name, value)| format!("{name}={}", value.0.escape_ascii()))
            .collect::<Vec<_>>()
            .join(" ")
    }

    fn allow(&mut self, kafka: &str, user: &str) {
        let annotations = |value| Some(names::keys([(names::ALLOW_ACCESS_FROM, value)]));
        self.observed.kafka.as_mut().unwrap().metadata.annotations = annotations(kafka);
        self.observed.user.as_mut().unwrap().metadata.annotations = annotations(user);
    }
}

#[test]
fn the_secret_has_the_entries_that_strimzi_documents_and_the_timeouts() {
    let mut case = Case::new("streams", "scram-sha-512");
    assert_eq!(case.settle(), "Ready");
    let expected = "bootstrap-servers=scram1 bootstrap.servers=scram1 bootstrapServers=scram1 password=<password> provider=strimzi \
                    request.timeout.ms=10000 \
                    sasl.jaas.config=<sasl.jaas.config> sasl.mechanism=SCRAM-SHA-512 saslMechanism=SCRAM-SHA-512 \
                    security.protocol=SASL_SSL securityProtocol=SASL_SSL socket.timeout.ms=10000 \
                    ssl.truststore.crt=new\\nold\\n type=kafka user=alice username=alice";
    assert_eq!(case.entries(), expected);
    assert_eq!(case.observed.secrets[0].body["type"], "servicebinding.io/kafka");

    let mut case = Case::new("streams", "tls");
    case.settle();
    let middle = "Protocol=SSL socket.timeout.ms=10000 ssl.keystore.crt=<user.crt> ssl.keystore.key=<user.key> ssl.t";
    assert!(case.entries().contains(middle));
    case.access.spec.json_mut()["user"] = Value::Null;
    case.settle();
    let end = "=plain provider=strimzi request.timeout.ms=10000 security.protocol=PLAINTEXT \
               securityProtocol=PLAINTEXT socket.timeout.ms=10000 type=kafka";
    assert!(case.entries().ends_with(end));
}

#[test]
fn listeners_in_the_object_form_are_found() {
    let mut case = Case::new("streams", "tls-external");
    let listeners = json!({"plain": {}, "tls": {"authentication": {"type": "tls"}}});
    case.observed.kafka.as_mut().unwrap().spec.json_mut()["kafka"]["listeners"] = listeners;
    assert_eq!(case.settle(), "Ready");
    let middle = "=tls provider=strimzi request.timeout.ms=10000 security.protocol=SSL securityProtocol=SSL \
                  socket.timeout.ms=10000 ssl.truststore";
    assert!(case.entries().contains(middle));
}

#[test]
fn another_namespace_has_credentials_only_while_their_owner_consents() {
    let mut case = Case::new("shop", "tls");
    for (kafka, user, expected) in [
        ("", "", "spec.kafka: "),
        ("*", "", "spec.user: "),
        ("*", "shopping,sho", "spec.user: "),
        ("*", "billing, shop", "Ready"),
        ("billing", "shop", "spec.kafka: "),
        ("shop", "shop", "Ready"),
        ("shop", "billing", "spec.user: "),
    ] {
        case.allow(kafka, user);
        assert!(case.settle().starts_with(expected), "{kafka:?} {user:?}: {}", case.access.status.json());
        assert_eq!(case.observed.secrets.len(), usize::from(expected == "Ready"));
        assert_eq!(case.access.status.json()["binding"].is_object(), expected == "Ready");
    }
    let (refused, user) = (case.settle(), case.observed.user.take().unwrap());
    assert_eq!(Binding::read(&case.access, Timestamp(0)).unwrap().credentials(&user), None);
    assert_eq!(case.settle(), refused, "a missing user looks the same");
}

#[test]
fn secrets_of_others_are_neither_copied_nor_overwritten_nor_deleted() {
    let mut case = Case::new("streams", "tls");
    case.observed.credentials.as_mut().unwrap().body["metadata"]["ownerReferences"] = Value::Null;
    assert!(case.settle().contains("has no credentials yet") && case.observed.secrets.is_empty());

    let mut case = Case::new("streams", "tls");
    case.observed.secrets.extend(case.observed.credentials.clone());
    case.access.spec.json_mut()["secretName"] = json!("alice");
    assert!(case.settle().starts_with("spec.secretName: Secret alice exists"));
    case.access.spec.json_mut()["secretName"] = Value::Null;
    case.access.status = json!({"binding": {"name": "alice"}}).into();
    assert_eq!(case.settle(), "Ready");
    assert_eq!(case.observed.secrets.first(), case.observed.credentials.as_ref());
}

#[test]
fn a_secret_of_strimzi_stays_until_it_can_be_taken_over() {
    let mut case = Case::new("shop", "tls");
    let metadata = json!({"name": "app", "ownerReferences": [{"kind": "KafkaAccess", "name": "app"}]});
    case.observed.secrets.extend(Object::observed(json!({"kind": "Secret", "metadata": metadata})));
    assert!(case.settle().contains(names::ALLOW_ACCESS_FROM) && case.entries().is_empty());
    case.allow("shop", "shop");
    assert!(case.settle() == "Ready" && case.entries().contains("<user.key>"));
}

#[test]
fn a_secret_that_was_restored_without_its_owner_is_taken_back() {
    let ours = |kind: &str| json!({names::MANAGED_BY: names::OPERATOR, names::KIND: kind});
    for (labels, owners, is_taken) in [
        (ours("KafkaAccess"), Value::Null, true),
        (json!({names::MANAGED_BY: "kafka-access-operator"}), json!([]), true),
        (ours("KafkaAccess"), json!([{"kind": "KafkaAccess", "name": "other"}]), false),
        (ours("Kafka"), Value::Null, false),
        (json!({}), Value::Null, false),
    ] {
        let mut case = Case::new("streams", "tls");
        case.settle();
        let metadata = &mut case.observed.secrets[0].body["metadata"];
        metadata["labels"] = labels;
        metadata["ownerReferences"] = owners;
        let kafka = case.observed.kafka.take();
        case.settle();
        assert_eq!(case.observed.secrets.len(), 1, "the Secret waits for the Kafka");
        case.observed.kafka = kafka;
        assert_eq!(case.settle() == "Ready", is_taken);
        let mut owners = case.observed.secrets[0].body["metadata"]["ownerReferences"].as_array().into_iter().flatten();
        assert_eq!(owners.any(|owner| owner["kind"] == "KafkaAccess" && owner["name"] == "app"), is_taken);
    }
}

#[test]
fn a_renamed_secret_replaces_the_old_one() {
    let mut case = Case::new("streams", "tls");
    case.settle();
    case.access.spec.json_mut()["secretName"] = json!("other");
    case.access.spec.json_mut()["template"] = json!({"secret": {"metadata": {"labels": {"team": "a"}}}});
    assert_eq!(Binding::read(&case.access, Timestamp(0)).unwrap().former_secret.unwrap().name, "app");
    case.settle();
    let [secret] = &case.observed.secrets[..] else { panic!("{:?}", case.observed.secrets) };
    assert_eq!((secret.key.name.as_str(), Meta::of(&secret.body).label("team")), ("other", Some("a")));
    assert_eq!(case.access.status.json()["binding"]["name"], "other");
}

#[test]
fn a_mistake_is_named_and_leaves_the_secret_as_it_is() {
    let check = |change: fn(&mut Value, &mut Kafka, &mut KafkaUser), expected: &str| {
        let mut case = Case::new("streams", "scram-sha-512");
        case.settle();
        let before = case.entries();
        change(
            case.access.spec.json_mut(),
            case.observed.kafka.as_mut().unwrap(),
            case.observed.user.as_mut().unwrap(),
        );
        assert!(case.settle().contains(expected), "{}", case.access.status.json());
        assert_eq!(case.entries(), before);
    };
    check(|spec, _, _| spec["kafka"]["listener"] = json!("plain"), "(got \"plain\"); choose one of scram1, scram2, a");
    check(|spec, _, _| spec["kafka"]["name"] = json!("../c"), "spec.kafka.name must be a name");
    check(|spec, _, _| spec["user"]["name"] = json!(""), "spec.user.name must be a name");
    check(|spec, _, _| spec["user"]["kind"] = json!("Secret"), "spec.user.kind must be KafkaUser");
    check(|spec, _, _| *spec = Value::Null, "spec.kafka is missing");
    check(|_, kafka, _| kafka.status = Value::Null.into(), "listener scram1 is not open");
    check(|_, kafka, _| kafka.spec = Value::Null.into(), "has no listener that authenticates KafkaUser alice");
    check(|_, _, user| user.metadata.labels = None, "is not a user of Kafka streams/c");
    check(|_, _, user| user.spec = Value::Null.into(), "spec.kafka.listener: is required");
}

#[test]
fn a_new_protocol_reaches_applications_only_when_brokers_use_it() {
    let mut case = Case::new("streams", "scram-sha-512");
    case.settle();
    for (generation, phase, expected) in
        [(1, "Ready", "=SASL_SSL"), (2, "Rejected", "=SASL_SSL"), (2, "Ready", "=SASL_PLAINTEXT")]
    {
        let kafka = case.observed.kafka.as_mut().unwrap();
        kafka.spec.json_mut()["kafka"]["listeners"][3]["tls"] = json!(false);
        kafka.metadata.generation = Some(2);
        kafka.status.json_mut()["observedGeneration"] = json!(generation);
        kafka.status.json_mut()["phase"] = json!(phase);
        case.settle();
        assert!(case.entries().contains(expected), "{generation} {phase}: {}", case.entries());
    }
}

#[test]
fn a_copied_password_leaves_its_namespace_only_with_the_consent_of_its_source() {
    for namespace in ["shop", "streams"] {
        let mut case = Case::new(namespace, "scram-sha-512");
        case.allow("*", "*");
        for (has_reference, consent, is_exported) in [
            (true, None, false),
            (true, Some("shop"), true),
            (true, Some("billing"), false),
            (false, Some(""), false),
            (false, None, true),
        ] {
            case.observed.user.as_mut().unwrap().spec.json_mut()["authentication"]["password"] =
                json!(has_reference.then(|| json!({})));
            case.observed.credentials.as_mut().unwrap().body["metadata"]["annotations"][names::PASSWORD_CONSENT] =
                json!(consent);
            let message = case.settle();
            assert_eq!(
                case.observed.secrets.len(),
                usize::from(is_exported || namespace == "streams"),
                "{consent:?}: {message}"
            );
        }
    }
}

#[test]
fn a_custom_listener_with_scram_fits_and_is_the_last_choice() {
    for (mechanisms, fits) in
        [(json!("PLAIN, SCRAM-SHA-512"), true), (json!(["SCRAM-SHA-512"]), true), (json!("SCRAM-SHA-256"), false)]
    {
        let mut case = Case::new("streams", "scram-sha-512");
        case.observed.kafka.as_mut().unwrap().spec.json_mut()["kafka"]["listeners"][3]["authentication"] =
            json!({"type": "custom", "sasl": true, "listenerConfig": {"sasl.enabled.mechanisms": mechanisms}});
        assert!(case.settle() == "Ready" && case.entries().contains("servers=scram2"));
        case.access.spec.json_mut()["kafka"]["listener"] = json!("scram1");
        assert_eq!(case.settle() == "Ready", fits, "{mechanisms}");
    }
}

#[test]
fn a_grant_is_the_consent_of_the_cluster_and_not_of_its_users() {
    let mut case = Case::new("shop", "scram-sha-512");
    let grant = |case: &mut Case, tenants: Value| {
        let spec = case.observed.kafka.as_mut().unwrap().spec.json_mut();
        (spec["tenants"], spec["kafka"]["authorization"]) = (tenants, json!({"type": "simple"}));
        spec["entityOperator"] = json!({"topicOperator": {}, "userOperator": {}});
        case.settle()
    };
    assert!(grant(&mut case, json!([{"namespace": "shop"}])).starts_with("spec.user"));
    let user = &mut case.observed.user.as_mut().unwrap().metadata;
    user.namespace = Some("shop".to_owned());
    user.labels = Some(names::keys([(names::CLUSTER, "c"), (names::CLUSTER_NAMESPACE, "streams")]));
    assert_eq!(case.settle(), "Ready");
    assert!(case.entries().contains("shop/alice"));
    case.observed.tenants = Tenants::of(case.observed.kafka.as_ref().unwrap());
    assert_eq!(grant(&mut case, json!([])), "Ready", "the grant is still in force");
    case.observed.tenants = None;
    for (tenants, secrets) in [(json!([{"namespace": "shop", "maxUser": 1}]), 1), (json!([]), 0)] {
        grant(&mut case, tenants);
        assert_eq!(case.observed.secrets.len(), secrets);
    }
}

#[test]
fn no_secret_is_created_where_cert_manager_may_write_a_key() {
    for (cert_manager, name, is_refused) in [(true, "app-cm", true), (true, "acm", false), (false, "a-b-0-cm", false)] {
        let mut case = Case::new("streams", "tls");
        case.observed.cert_manager = cert_manager;
        case.access.spec.json_mut()["secretName"] = json!(name);
        assert_eq!(case.settle().contains("must not end in -cm"), is_refused, "{name}");
        assert_eq!(case.observed.secrets.is_empty(), is_refused, "{name}");
        // An existing Secret stays in use.
        case.observed.cert_manager = true;
        assert_eq!(case.settle() != "Ready", is_refused, "{name}");
    }
}
