//! Gives a worker and its mirrors a marked secret in every place, makes each of them fail, and checks that no refusal, trace or
//! logged error has one. The console and the operator show these texts whole.

use std::collections::BTreeMap;

use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::{Admin, NewRecord, NewTopic, Producer};
use ottla_harness::{OttlaBroker, ports};
use ottla_test_provider::Provider;
use serde_json::{Value, json};

use crate::rig::{Rig, Worker, eventually};

/// Every secret contains this word.
const MARK: &str = "canary";
/// The word in base64, at each of the three alignments and in lower case.
const ENCODED: [&str; 3] = ["y2fuyxj5", "nhbmfye", "jyw5hcn"];
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const STRIMZI: &str = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";
const KAFKA: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler";
const PEM: &str = "-----BEGIN PRIVATE KEY-----\ncanary+key\n-----END PRIVATE KEY-----";

/// One failure on each line: a part of its error, and the settings. `~` stands for `source.cluster.`, and `<name>` for the
/// placeholder of a file in [`FILES`].
const FAILURES: &str = r#"
check the credentials | PLAIN | ~sasl.jaas.config=M required username=reader password=canary-wrong;
check the credentials | PLAIN | ~sasl.jaas.config=M required username="<word>" password="<word>";
check the credentials | PLAIN | ~sasl.jaas.config=<jaas>
check the credentials | PLAIN | ~sasl.mechanism=SCRAM-SHA-512 | ~sasl.jaas.config=<jaas>
check the credentials | PLAIN | ~sasl.mechanism=SCRAM-SHA-512 | ~sasl.jaas.config=M required username=a password=canary tokenauth=true;
has no value | PLAIN | ~sasl.jaas.config=M required username=a password=a canary;
not closed | PLAIN | ~sasl.jaas.config=M required username=a password="canary;
sasl.jaas.config | PLAIN | ~sasl.jaas.config=<word>
sasl.mechanism | PLAIN | ~sasl.mechanism=<word>
this permission | PLAIN | ~sasl.jaas.config=M required username=reader password=canary-right; | topics=large
this permission | PLAIN | ~sasl.jaas.config=M required username=reader password=canary-right; | topics=<topic>
is too large | topics=large
cannot resolve | topics=<absent>
allowed.paths | topics=${dir:/elsewhere:topics}
security.protocol | ~security.protocol=<word>
request.timeout.ms | consumer.request.timeout.ms=<word>
compression.type | topics=large | producer.override.compression.type=<word>
bootstrap servers | ~bootstrap.servers=<address>
bootstrap servers | ~bootstrap.servers=SSL://<address>
bootstrap servers | ~bootstrap.servers=me:canary,canary@127.0.0.1:none
bootstrap servers | target.cluster.bootstrap.servers=<address>
bootstrap servers | topics=large | producer.override.bootstrap.servers=<address>
ssl.truststore | TLS | ~ssl.truststore.location=<word>
ssl.truststore | TLS | ~ssl.truststore.location=FOLDER/word | ~ssl.truststore.password=canary-store
ssl.truststore | TLS | ~ssl.truststore.location=FOLDER/word | ~ssl.truststore.type=<word>
ssl.truststore | TLS | ~ssl.truststore.type=PEM | ~ssl.truststore.certificates=<key>
ssl.keystore | TLS | ~ssl.keystore.type=PEM | ~ssl.keystore.location=<key>
ssl.keystore | TLS | ~ssl.keystore.type=PEM | ~ssl.keystore.location=PASTED
ssl.keystore | TLS | ~ssl.keystore.type=PEM | ~ssl.keystore.location=FOLDER/key | ~ssl.key.password=canary-key
ssl.keystore | TLS | ~ssl.keystore.type=PEM | ~ssl.keystore.key=PASTED | ~ssl.keystore.certificate.chain=PASTED
ssl.keystore | TLS | ~ssl.keystore.location=FOLDER/key | ~ssl.keystore.password=<word>
handler.class | OAUTH | ~sasl.login.callback.handler.class=<word> | ~sasl.jaas.config=M required;
OAUTHBEARER | OAUTH | ~sasl.jaas.config=M required oauth.access.token=canary-token;
401 | OAUTH | ~sasl.jaas.config=M required CLIENT oauth.token.endpoint.uri="SERVICE/401?key=canary";
500 | OAUTH | ~sasl.jaas.config=M required CLIENT oauth.token.endpoint.uri="SERVICE/500" oauth.refresh.token=canary;
access_token | OAUTH | ~sasl.jaas.config=M required CLIENT oauth.token.endpoint.uri="SERVICE/200?key=<word>";
must be a URL | OAUTH | ~sasl.jaas.config=M required CLIENT oauth.token.endpoint.uri="ftp://127.0.0.1/?key=canary";
must not contain | OAUTH | ~sasl.jaas.config=M required CLIENT oauth.token.endpoint.uri="http://me:canary@127.0.0.1:none";
must be a URL | OAUTH | ~sasl.jaas.config=M required CLIENT oauth.token.endpoint.uri="<word>";
does not allow | OAUTH | ~sasl.jaas.config=M required oauth.access.token.location="<word>";
access token | OAUTH | ~sasl.jaas.config=M required oauth.access.token.location="FOLDER/<word>";
http.retries | OAUTH | ~sasl.jaas.config=M required oauth.access.token=canary oauth.http.retries="<word>";
must be a URL | KAFKA | ~sasl.oauthbearer.token.endpoint.url=127.0.0.1/?key=canary
401 | KAFKA | ~sasl.oauthbearer.token.endpoint.url=SERVICE/401?key=canary
AWS_ACCESS_KEY_ID | PLAIN | ~sasl.mechanism=AWS_MSK_IAM | ~sasl.jaas.config=M required awsSecret=canary;
no credentials | MIGRATION=http://me:canary@127.0.0.1:none
no credentials | MIGRATION=SERVICE/401?key=canary
must start with | MIGRATION=<word>
certificates | MIGRATION=SERVICE/401 | ottla.migration.source.registry.certificates=PASTED
401 | MIGRATION=SERVICE/401
schema registry | MIGRATION=SERVICE/422
500 | MIGRATION=SERVICE/500
schema registry | MIGRATION=SERVICE/200
"#;

/// The files behind the placeholders. No address has a valid port, so none is looked up.
const FILES: [(&str, &str); 5] = [
    ("word", "canary-word"),
    ("topic", "canary-topic"),
    ("address", "127.0.0.1:canary, 127.0.0.1:canary2"),
    ("jaas", "M required username=\"reader\" password=\"canary-provided\";"),
    ("key", PEM),
];

/// The servers that the mirrors fail on.
struct Scene {
    rig: Rig,
    source: OttlaBroker,
    /// The source's listener with a login.
    guarded: String,
    /// An identity provider and a registry that repeat the credentials in their answers.
    service: Provider,
}

impl Scene {
    fn start() -> Scene {
        let (rig, [port]) = (Rig::with_properties(&["message.max.bytes=50000".to_owned()]), ports::free().unwrap());
        let properties = [
            format!("listeners+=GUARDED://127.0.0.1:{port}"),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,GUARDED:SASL_PLAINTEXT".to_owned(),
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512".to_owned(),
            format!("listener.name.guarded.plain.sasl.jaas.config={PLAIN} user_reader=\"canary-right\";"),
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned(),
            "super.users=User:ANONYMOUS".to_owned(),
        ];
        let source = OttlaBroker::start_configured(&rig.folder.path().join("source"), &properties).unwrap();
        rig.runtime.block_on(fill(std::slice::from_ref(&source.bootstrap)));
        FILES.iter().for_each(|(name, text)| std::fs::write(rig.folder.path().join(name), text).unwrap());
        let service = Provider::start(None);
        for status in [200, 401, 422, 500] {
            for path in [format!("/{status}"), format!("/{status}/subjects")] {
                service.serve(&path, move |request| {
                    let echo = format!("{} {}", request.authorization, request.field("refresh_token"));
                    (status, json!({"message": echo, "error": echo, "error_description": echo}))
                });
            }
        }
        Scene { rig, source, guarded: format!("127.0.0.1:{port}"), service }
    }

    /// Returns the settings of a mirror with a line of [`FAILURES`].
    fn config(&self, number: usize, settings: &str) -> Value {
        let folder = self.rig.folder.path().display().to_string();
        let login = |mechanism| {
            format!(
                "~bootstrap.servers={} | ~security.protocol=SASL_PLAINTEXT | ~sasl.mechanism={mechanism}",
                self.guarded
            )
        };
        let oauth = |handler| format!("{} | ~sasl.login.callback.handler.class={handler}", login("OAUTHBEARER"));
        let expand = |setting: &str| match setting.split_once('=').unwrap_or((setting, "")) {
            ("PLAIN", _) => login("PLAIN"),
            ("TLS", _) => "~security.protocol=SSL".to_owned(),
            ("OAUTH", _) => oauth(STRIMZI),
            ("KAFKA", _) => oauth(KAFKA) + " | ~sasl.jaas.config=M required clientId=a clientSecret=canary;",
            ("MIGRATION", url) => format!(
                "ottla.migration=true | groups=none | ottla.migration.source.registry.url={url} | \
                 ottla.migration.source.registry.user.info=me:canary | ottla.migration.target.registry.url={url}/new"
            ),
            _ => setting.to_owned(),
        };
        let mut config = self.rig.config(1);
        config["source.cluster.bootstrap.servers"] = json!(self.source.bootstrap);
        config["source.cluster.alias"] = json!(format!("a{number}"));
        config["offset-syncs.topic.location"] = json!("target");
        for setting in Vec::from_iter(settings.split(" | ").map(expand)).iter().flat_map(|all| all.split(" | ")) {
            let (key, value) = setting.split_once('=').unwrap();
            let value = value.replace('<', &format!("${{dir:{folder}:")).replace('>', "}").replace("PASTED", PEM);
            let value = value.replace("CLIENT", "oauth.client.id=a oauth.client.secret=canary-client");
            let value = value.replace("SERVICE", &self.service.url("")).replace("FOLDER", &folder);
            config[key.replace('~', "source.cluster.")] = json!(value);
        }
        config
    }
}

/// Writes a record that is too large for the target, and lets the user `reader` see the topics without reading them.
async fn fill(bootstrap: &[String]) {
    let mut admin = Admin::connect(bootstrap, Default::default()).await.unwrap();
    let rules = [Operation::Describe, Operation::DescribeConfigs].map(|operation| Rule {
        pattern: Pattern { resource_type: ResourceType::Topic, pattern_type: PatternType::Literal, name: "*".into() },
        principal: "User:reader".to_owned(),
        host: "*".to_owned(),
        operation,
        permission: Permission::Allow,
    });
    admin.create_acls(&rules).await.unwrap().into_iter().for_each(Result::unwrap);
    for topic in ["large", "canary-topic"] {
        admin.create_topic(&NewTopic { name: topic.to_owned(), ..NewTopic::default() }).await.unwrap();
        let record =
            NewRecord { key: Some(MARK.into()), value: Some(MARK.repeat(20_000).into()), ..Default::default() };
        Producer::connect(bootstrap, Default::default()).await.unwrap().send(topic, &[record]).await.unwrap();
    }
}

/// Returns the traces of each connector that has failed, each with its origin.
fn traces(worker: &Worker) -> BTreeMap<String, String> {
    let all = worker.call("GET", "/connectors?expand=status", &Value::Null).1;
    let of = |status: &Value| {
        let jobs = status["tasks"].as_array().into_iter().flatten().chain([&status["connector"]]);
        String::from_iter(jobs.filter(|job| job["state"] == "FAILED").map(Value::to_string))
    };
    all.as_object().into_iter().flatten().map(|(name, one)| (name.clone(), of(&one["status"]))).collect()
}

fn has_secret(text: &str) -> bool {
    ENCODED.iter().chain([&MARK]).any(|form| text.to_lowercase().contains(form))
}

#[test]
fn no_error_of_a_worker_or_a_mirror_has_a_secret() {
    let scene = Scene::start();
    let worker = scene.rig.worker("");
    let lines = Vec::from_iter(FAILURES.trim().lines().map(|line| line.split_once(" | ").unwrap()));
    let mut refusals = BTreeMap::new();
    for (number, (_, settings)) in lines.iter().enumerate() {
        let (status, body) =
            worker.call("PUT", &format!("/connectors/{number}/config"), &scene.config(number, settings));
        refusals.extend((status != 201).then(|| (number.to_string(), body.to_string())));
    }
    let mut errors = Vec::new();
    // Any setting may be given a secret by mistake.
    let keys = worker.call("GET", "/connector-plugins/MirrorSource/config", &Value::Null).1;
    for key in keys.as_array().unwrap().iter().map(|key| key["name"].as_str().unwrap()) {
        let config = scene.config(0, &format!("{key}=(<word>"));
        errors.push(worker.call("PUT", "/connector-plugins/MirrorSource/config/validate", &config).1.to_string());
    }
    let listed = json!({"source.cluster.sasl.jaas.config": [MARK]});
    errors.push(worker.expect(400, "PUT", "/config", &listed).to_string());
    let folder = scene.rig.folder.path().display();
    let lost = scene.rig.spawn(&format!("bootstrap.servers=${{dir:{folder}:address}},me:canary@127.0.0.1:none"));
    lost.await_health(503, "cannot reach the brokers");
    errors.extend(["/health", "/connectors"].map(|path| lost.call("GET", path, &Value::Null).1.to_string()));

    let failures = || BTreeMap::from_iter(traces(&worker).into_iter().chain(refusals.clone()));
    let pending = || {
        let all = failures();
        let found = lines.iter().enumerate().map(|(number, line)| (line, all.get(&number.to_string()).cloned()));
        Vec::from_iter(found.filter(|((expected, _), text)| !text.as_ref().is_some_and(|text| text.contains(expected))))
    };
    eventually(pending, Vec::is_empty);
    let (failures, logs) = (failures(), worker.process.output() + &lost.process.output());
    // The log also names the topics that are created.
    let logged = logs.lines().filter(|line| !line.contains(" INFO "));
    let shown = errors.iter().chain(failures.values()).map(String::as_str).chain(logged);
    let leaks = Vec::from_iter(shown.filter(|text| has_secret(text)));
    assert!(leaks.is_empty(), "{}", leaks.join("\n"));
    assert!(failures.values().all(|text| text.contains(r#""origin":"ottla""#)), "{failures:?}");
}
