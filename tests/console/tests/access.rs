//! Generates rules, users and addresses, and compares the console's verdicts with what happens to real clients.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use ottla_client::admin::acls::ALL;
use ottla_client::authorization::Operation::{
    All, Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs, Read, Write,
};
use ottla_client::authorization::ResourceType::{Cluster, Group, Topic, TransactionalId};
use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::{
    Admin, ClientError, ConfigChange, Consumer, ConsumerSettings, Edge, GroupConsumer, GroupProtocol, GroupSettings,
    Login, NewRecord, NewTopic, PendingAddress, Producer, ProducerSettings, Resolver, SaslMechanism, Secret, Settings,
    TransactionSettings, TransactionalProducer,
};
use ottla_harness::{OttlaBroker, ports};
use ottla_test_console::{Console, seeds};
use serde_json::json;
use tokio::net::{TcpListener, TcpSocket};

/// The test itself and the first console are anonymous. The other users log in on a second listener.
const PROPERTIES: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:root
auto.create.topics.enable=false
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
inter.broker.listener.name=PLAINTEXT
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.users.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
user_root=pencil user_carol=pencil user_bob=pencil user_viewer=pencil;";
/// The second console may read the rules, but the brokers hide their super users and their default from it.
const VIEWER: [&str; 3] = [
    "kafka.security.protocol=SASL_PLAINTEXT",
    "kafka.sasl.mechanism=PLAIN",
    "kafka.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
     username=viewer password=pencil;",
];
/// The topic exists until it is deleted, and the last task changes the rules.
const TASKS: [&str; 8] = ["consume", "read", "produce", "transact", "configure", "delete", "create", "change-rules"];
/// Only ends a test that hangs.
const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread")]
async fn verdicts_match_real_clients_where_resources_are_closed_by_default() {
    Box::pin(compare(false)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn verdicts_match_real_clients_where_resources_are_open_by_default() {
    Box::pin(compare(true)).await;
}

#[test]
fn a_quota_or_a_rule_is_not_applied_after_its_preview_has_changed() {
    let folder = tempfile::tempdir().unwrap();
    let properties = Vec::from_iter(PROPERTIES.lines().take(2).map(str::to_owned));
    let broker = OttlaBroker::start_configured(folder.path(), &properties).unwrap();
    let console = Console::start(&broker.bootstrap, &[]).unwrap();
    let quota = |rate: &str| json!({"entity": {"user": "bob"}, "limits": {"producer_byte_rate": rate}});
    let rule = |operations: &[&str]| {
        json!({"add": {"principal": "bob", "isDenial": false, "operations": operations, "kind": "topic",
            "name": "orders", "isPrefix": false, "host": ""}})
    };
    for (route, mine, other) in [
        ("access/quotas", quota("1 MiB/s"), quota("2 MiB/s")),
        ("access/rules", rule(&["Read", "Write"]), rule(&["Read"])),
    ] {
        let seen = console.preview(route, &mine).unwrap();
        console.apply(route, &other, &console.preview(route, &other).unwrap()).unwrap();
        let refusal = console.apply(route, &mine, &seen).unwrap_err().to_string();
        assert!(refusal.contains("with 409") && refusal.contains("PREVIEW_CHANGED"), "{refusal}");
        console.apply(route, &mine, &console.preview(route, &mine).unwrap()).unwrap();
    }
}

async fn compare(is_open: bool) {
    let (folder, [port]) = (tempfile::tempdir().unwrap(), ports::free().unwrap());
    let users = format!("127.0.0.1:{port}");
    let own = [format!("listeners+=USERS://{users}"), format!("allow.everyone.if.no.acl.found={is_open}")];
    let properties = Vec::from_iter(PROPERTIES.lines().map(str::to_owned).chain(own));
    let broker = OttlaBroker::start_configured(folder.path(), &properties).unwrap();
    let bootstrap = [broker.bootstrap.clone()];
    let mut admin = Admin::connect(&bootstrap, Settings::default()).await.unwrap();
    let (console, viewer) = (Console::start(&broker.bootstrap, &[]).unwrap(), Console::start(&users, &VIEWER).unwrap());
    let (mut wrong, mut seen) = (Vec::new(), BTreeSet::new());
    for seed in seeds(24) {
        let (mut random, name) = (Rng::with_seed(2 * seed + u64::from(is_open)), format!("shop-{seed}"));
        admin.create_topic(&NewTopic { name: name.clone(), ..NewTopic::default() }).await.unwrap();
        let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
        producer.send(&name, &[NewRecord::default()]).await.unwrap();
        let mut rules = generate(&mut random, &name);
        // The viewer's rules cover the cluster, which must also occur without any rule.
        let has_viewer = random.bool();
        if has_viewer {
            rules.extend([Describe, DescribeConfigs].map(|operation| allow("viewer", operation, Cluster, &name)));
        }
        install(&mut admin, &rules).await;
        for task in TASKS {
            let user = pick(&mut random, &["carol", "carol", "carol", "carol", "carol", "carol", "bob", "root"]);
            let from = Ipv4Addr::new(127, 0, 0, pick(&mut random, &[2, 3, 9]));
            let anywhere = format!("access/answer?task={task}&user={user}&topic={name}&group={name}&id={name}");
            let here = format!("{anywhere}&from={from}");
            // Each answer comes with the permission to say that it is not known.
            let mut answers = vec![(console.get(&here).unwrap(), false)];
            answers.push((console.get(&anywhere).unwrap(), rules.iter().any(|rule| rule.host != "*")));
            if has_viewer
                && !rules.iter().any(|rule| rule.principal == "User:*" && rule.pattern.resource_type == Cluster)
            {
                answers.push((viewer.get(&here).unwrap(), true));
            }
            if task == "create" {
                // The user may have been refused the deletion.
                drop(admin.delete_topic(&name).await);
            }
            let is_allowed = is_allowed(task, &name, &users, client(user, from), &mut random).await;
            seen.insert((task, is_allowed));
            for (answer, may_doubt) in answers {
                if answer["isAllowed"].as_bool().map_or(!may_doubt, |said| said != is_allowed) {
                    let summary = &answer["summary"];
                    wrong.push(format!("seed {seed}: {task} as {user} from {from} gave {is_allowed}, but {summary}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{} wrong verdicts:\n{}", wrong.len(), wrong.join("\n"));
    assert_eq!(seen.len(), 2 * TASKS.len(), "each task must be both allowed and refused: {seen:?}");
}

fn pick<T: Copy>(random: &mut Rng, choices: &[T]) -> T {
    choices[random.usize(..choices.len())]
}

fn allow(user: &str, operation: Operation, resource_type: ResourceType, name: &str) -> Rule {
    let name = if resource_type == Cluster { "kafka-cluster" } else { name }.to_owned();
    let pattern = Pattern { resource_type, pattern_type: PatternType::Literal, name };
    Rule { pattern, principal: format!("User:{user}"), host: "*".to_owned(), operation, permission: Permission::Allow }
}

/// Returns rules for the topic, the group and the transactional id of this name, and for the cluster.
fn generate(random: &mut Rng, name: &str) -> BTreeSet<Rule> {
    let kinds: [(ResourceType, &[Operation]); 4] = [
        (Topic, &[All, All, Read, Write, Describe, Create, Delete, AlterConfigs]),
        (Group, &[All, Read, Describe]),
        (TransactionalId, &[All, Write, Describe]),
        (Cluster, &[All, Create, Alter]),
    ];
    let mut rules = BTreeSet::new();
    for (kind, operations) in kinds {
        for _ in 0..random.usize(..=operations.len()) {
            let user = pick(random, &["carol", "carol", "carol", "bob", "*"]);
            let mut rule = allow(user, pick(random, operations), kind, name);
            if random.u8(..5) == 0 {
                rule.permission = Permission::Deny;
                rule.operation = pick(random, &[rule.operation, Describe]);
            }
            pick(random, &["*", "*", "*", "*", "127.0.0.2", "127.0.0.3"]).clone_into(&mut rule.host);
            match random.u8(..5) {
                _ if kind == Cluster => {}
                0 => "*".clone_into(&mut rule.pattern.name),
                1 => (rule.pattern.pattern_type, rule.pattern.name) = (PatternType::Prefixed, "shop-".to_owned()),
                _ => {}
            }
            rules.insert(rule);
        }
    }
    rules
}

/// Replaces all rules, and waits until the broker has the new ones.
async fn install(admin: &mut Admin, rules: &BTreeSet<Rule>) {
    admin.delete_acls(&[ALL]).await.unwrap().into_iter().for_each(Result::unwrap);
    admin.create_acls(&Vec::from_iter(rules.iter().cloned())).await.unwrap().into_iter().for_each(Result::unwrap);
    let arrival = async { while BTreeSet::from_iter(admin.acls(&ALL).await.unwrap()) != *rules {} };
    tokio::time::timeout(TIMEOUT, arrival).await.expect("the broker gets the rules");
}

fn client(user: &str, from: Ipv4Addr) -> Settings {
    let login = Login { mechanism: SaslMechanism::Plain, user: user.to_owned(), password: Secret::new("pencil") };
    Settings { login: Some(login), resolver: Some(Arc::new(Source(from))), timeout: TIMEOUT, ..Settings::default() }
}

/// Returns true if a client gets its task done, and false if the broker refuses it for lack of a right.
async fn is_allowed(task: &str, name: &str, address: &str, settings: Settings, random: &mut Rng) -> bool {
    let (bootstrap, protocol) =
        ([address.to_owned()], pick(random, &[GroupProtocol::Classic, GroupProtocol::Consumer]));
    let attempt = Box::pin(attempt(task, name, &bootstrap, settings, protocol));
    match tokio::time::timeout(TIMEOUT, attempt).await.unwrap_or_else(|_| panic!("{task} hangs on {name}")) {
        Ok(()) => true,
        Err(error) if format!("{:?}", error.code()).contains("AuthorizationFailed") => false,
        Err(error) => panic!("{task} on {name} failed for another reason: {error:?}"),
    }
}

async fn attempt(
    task: &str,
    name: &str,
    bootstrap: &[String],
    connection: Settings,
    protocol: GroupProtocol,
) -> Result<(), ClientError> {
    let consumer = ConsumerSettings { connection: connection.clone(), ..ConsumerSettings::default() };
    let producer = ProducerSettings { connection: connection.clone(), ..ProducerSettings::default() };
    let (admin, records) = (Admin::connect(bootstrap, connection), [NewRecord::default()]);
    match task {
        "consume" => {
            let settings = GroupSettings { consumer, protocol, ..GroupSettings::default() };
            let mut member = GroupConsumer::join(bootstrap, settings, name, &[name]);
            while member.next().await?.is_empty() {}
            member.commit().await
        }
        "read" => {
            let mut reader = Consumer::read_topic(bootstrap, consumer, name, Edge::Beginning).await?;
            while reader.next().await?.is_empty() {}
            Ok(())
        }
        "produce" => Producer::connect(bootstrap, producer).await?.send(name, &records).await.map(drop),
        "transact" => {
            let settings = TransactionSettings { producer, ..TransactionSettings::default() };
            let mut writer = TransactionalProducer::connect(bootstrap, settings, name).await?;
            writer.send(name, &records).await?;
            writer.commit().await
        }
        "configure" => {
            admin.await?.alter_topic_config(name, &[("segment.ms".into(), ConfigChange::Delete)].into()).await
        }
        "delete" => admin.await?.delete_topic(name).await,
        "create" => admin.await?.create_topic(&NewTopic { name: name.to_owned(), ..NewTopic::default() }).await,
        _ => admin.await?.create_acls(&[allow("nobody", Read, Topic, "other")]).await?.remove(0),
    }
}

/// Forwards each connection of a client, so that the broker sees it come from this address.
#[derive(Debug)]
struct Source(Ipv4Addr);

impl Resolver for Source {
    fn resolve<'a>(&'a self, address: &'a str) -> PendingAddress<'a> {
        Box::pin(async move {
            let (entrance, socket) = (TcpListener::bind("127.0.0.1:0").await?, TcpSocket::new_v4()?);
            socket.bind((self.0, 0).into())?;
            let mut broker = socket.connect(address.parse::<SocketAddr>().unwrap()).await?;
            let found = entrance.local_addr()?;
            tokio::spawn(async move {
                let (mut client, _) = entrance.accept().await?;
                client.set_nodelay(true)?;
                broker.set_nodelay(true)?;
                tokio::io::copy_bidirectional(&mut client, &mut broker).await
            });
            Ok(Some(found))
        })
    }
}
