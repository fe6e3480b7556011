//! Variables and mounted files in, settings and formatted directories out.

use std::path::PathBuf;
use std::sync::Arc;
use std::task::{Context, Poll};

use clap::Parser;
use ottla_config::BrokerConfig;
use ottla_peers::network::{Address, Alone, Exchanged, Link, Lost, Network};
use ottla_vocabulary::SaslMechanism;
use ottla_waiting::BoxFuture;
use tempfile::TempDir;

use super::{credentials, storage, super_users};
use crate::environment::Environment;
use crate::options::Options;
use crate::settings;

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

/// The file system of a container.
struct Container(TempDir);

impl Container {
    fn with(files: &[(&str, &str)]) -> Container {
        let container = Container(tempfile::tempdir().unwrap());
        for (path, text) in files {
            container.write(path, text);
        }
        container
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path.trim_start_matches('/'))
    }

    fn write(&self, path: &str, text: &str) {
        std::fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        std::fs::write(self.path(path), text).unwrap();
    }

    /// Variables are separated by ` | `, or are lines. `~` stands for the container's root.
    fn environment(&self, variables: &str) -> Environment {
        let variables = variables.replace('~', self.0.path().to_str().unwrap());
        let entries =
            variables.lines().flat_map(|line| line.split(" | ")).filter_map(|entry| entry.trim().split_once('='));
        let variables = entries.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Environment { variables, root: self.0.path().to_owned() }
    }

    fn load_with(&self, arguments: &[&str], variables: &str) -> Result<(BrokerConfig, Vec<String>), String> {
        let options = Options::parse_from([&["ottla-broker"], arguments].concat()).serve;
        settings::load_in(&options, &self.environment(variables)).map_err(|error| format!("{error:#}"))
    }

    fn load(&self, variables: &str) -> (BrokerConfig, Vec<String>) {
        self.load_with(&["--from-env"], variables).unwrap()
    }

    /// Checks settings, which are separated like variables. The value `-` stands for a key that is not set.
    fn check(&self, variables: &str, expected: &str) {
        let file = self.load(variables).0.layers.file;
        for (key, value) in self.environment(expected).variables {
            assert_eq!(file.get(&key).unwrap_or("-"), value, "{key} with {variables}");
        }
    }

    fn refuses(&self, variables: &str, expected: &str) {
        let error = self.load_with(&["--from-env"], variables).map(drop).unwrap_err();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
    }

    /// Formats, and returns the number of formatted directories.
    fn format(&self, variables: &str) -> Result<usize, String> {
        let formatted = storage::format(&self.environment(variables), &self.load(variables).0);
        formatted.map(|directories| directories.len()).map_err(|error| format!("{error:#}"))
    }

    async fn check_super_users(&self, variables: &str, network: impl Network) -> anyhow::Result<()> {
        super_users::check(&self.environment(variables), &self.load(variables).0, Arc::new(network)).await
    }

    fn cluster_id(&self) -> String {
        settings::read(&self.path("/var/lib/kafka/data/meta.properties")).unwrap().get("cluster.id").unwrap().to_owned()
    }
}

/// Returns the users of PLAIN at a listener, as `name:password`.
fn plain_users(config: &BrokerConfig, listener: &str) -> String {
    let passwords = &config.sasl[listener].mechanisms[&SaslMechanism::Plain].passwords;
    passwords.iter().map(|(name, password)| format!("{name}:{}", password.reveal())).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_container_without_variables_is_a_cluster_of_one() {
    let container = Container::with(&[]);
    container.check(
        "",
        "process.roles=broker,controller | node.id=1 | advertised.listeners=PLAINTEXT://localhost:9092
         listeners=PLAINTEXT://:9092,CONTROLLER://127.0.0.1:29093 | controller.quorum.voters=1@127.0.0.1:29093
         offsets.topic.replication.factor=1 | log.dirs=~/var/lib/kafka/data",
    );
    assert_eq!(container.load("").1, [""; 0]);
}

#[test]
fn only_a_setting_makes_a_program_without_options_read_variables() {
    let container = Container::with(&[]);
    let others = "KAFKA_HOME=/opt | KAFKA_OPTS=-Da=b | KAFKA_BROKERS=a:1 | KAFKA_PORT=tcp://10.0.0.1:9092";
    assert!(container.load_with(&[], others).unwrap_err().contains("--from-env is required"));
    assert_eq!(container.load_with(&[], "KAFKA_NUM_PARTITIONS=7").unwrap().0.topics.partitions, 7);
}

#[test]
fn a_file_and_the_development_node_ignore_variables_and_say_so() {
    let node = "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=0@c:1";
    let container = Container::with(&[("/node", node)]);
    let file = container.path("/node");
    for arguments in [&["--config", file.to_str().unwrap()][..], &["--dev"]] {
        let variables = "KAFKA_NUM_PARTITIONS=7 | KAFKA_HEAP_OPTS=-Xmx1g | KAFKA_SERVICE_PORT=9092";
        let (config, warnings) = container.load_with(arguments, variables).unwrap();
        assert_eq!(config.topics.partitions, 1);
        assert_eq!(
            warnings,
            [format!("KAFKA_NUM_PARTITIONS: no effect, because variables are not read with {}", arguments[0])]
        );
    }
}

#[test]
fn names_and_values_are_read_as_the_images_read_them() {
    let container = Container::with(&[("/mnt/shared/config/server.properties", "num.partitions=2\nbroker.rack=a")]);
    for (variables, expected) in [
        ("KAFKA_NUM_PARTITIONS=3", "num.partitions=3 | broker.rack=a"),
        (
            "KAFKA_CFG_NUM_PARTITIONS=4 | KAFKA_BROKER_RACK=b | KAFKA_CFG_BROKER_RACK=c",
            "num.partitions=4 | broker.rack=b",
        ),
        ("KAFKA_A_B__C___D=1", "a.b_c-d=1"),
        ("KAFKA_CFG_LISTENER_NAME_SASL_SSL_MAX_CONNECTIONS=5", "listener.name.sasl_ssl.max.connections=5"),
        ("KAFKA_LISTENER_NAME_SASL_SSL_CLIENT_AUTH=none", "listener.name.sasl.ssl.client.auth=none"),
        ("KAFKA_MAX_MESSAGE_BYTES=9000", "message.max.bytes=9000"),
        (r"KAFKA_BROKER_RACK=a\\b\u0063", r"broker.rack=a\bc"),
        ("KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM= | KAFKA_LISTENERS=", "ssl.endpoint.identification.algorithm="),
        (
            "KAFKA_LOG4J_ROOT_LOGLEVEL=WARN | KAFKA_LOG4J_LOGGERS=kafka=ERROR,x=INFO",
            "ottla.log.levels=warn,ottla=error",
        ),
    ] {
        container.check(variables, expected);
    }
    container.refuses("KAFKA_LOG4J_ROOT_LOGLEVEL=LOUD", "KAFKA_LOG4J_ROOT_LOGLEVEL: a level must be");
    let warnings = container.load("KAFKA_JMX_PORT=9101 | KAFKA_NUM_PARTITONS=3").1;
    assert_eq!(
        warnings,
        ["KAFKA_JMX_PORT: no effect, because there is no JVM", "num.partitons: is unknown and has no effect"]
    );
}

#[test]
fn the_variables_that_kubernetes_injects_change_nothing() {
    let container = Container::with(&[]);
    let injected = "KAFKA_PORT=tcp://10.0.0.1:9092 | KAFKA_SERVICE_HOST=10.0.0.1 | KAFKA_SERVICE_PORT=9092
        KAFKA_SERVICE_PORT_CLIENT=9092 | KAFKA_PORT_9092_TCP=tcp://10.0.0.1:9092 | KAFKA_PORT_9092_TCP_ADDR=10.0.0.1
        KAFKA_PORT_9092_TCP_PORT=9092 | KAFKA_UI_PORT=tcp://10.0.0.2:80 | KAFKA_JMX_PORT=tcp://10.0.0.3:5555";
    let (config, warnings) = container.load(injected);
    assert_eq!((config.layers.file, warnings), (container.load("").0.layers.file, Vec::new()));
}

#[test]
fn listeners_and_the_quorum_are_completed() {
    let container = Container::with(&[]);
    let two = "KAFKA_ADVERTISED_LISTENERS=IN://k:29093,OUT://localhost:9092 | KAFKA_INTER_BROKER_LISTENER_NAME=IN
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT,OUT:PLAINTEXT | KAFKA_ZOOKEEPER_CONNECT=z:2181";
    let voters = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:7000,2@b:7001";
    for (variables, expected) in [
        (two.to_owned(), "listeners=IN://:29093,OUT://:9092,CONTROLLER://127.0.0.1:29094 | zookeeper.connect=-"),
        (
            format!("{two} | {voters} | KAFKA_BROKER_ID=2"),
            "process.roles=broker,controller | listeners=IN://:29093,OUT://:9092,CONTROLLER://:7001
             offsets.topic.replication.factor=- | broker.session.timeout.ms=-",
        ),
        (format!("{two} | {voters} | KAFKA_BROKER_ID=3"), "process.roles=broker | listeners=IN://:29093,OUT://:9092"),
        (
            "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092 | KAFKA_BROKER_ID=-1".to_owned(),
            "listeners=PLAINTEXT://:9092,CONTROLLER://127.0.0.1:29093 | node.id=1",
        ),
        (
            format!("{voters} | KAFKA_CFG_NODE_ID=1 | KAFKA_CFG_LISTENERS=PLAINTEXT://:1,CONTROLLER://:7000"),
            "offsets.topic.replication.factor=1 | advertised.listeners=-",
        ),
        (
            format!("{voters},3@c:7002 | KAFKA_CFG_NODE_ID=1"),
            "offsets.topic.replication.factor=- | transaction.state.log.min.isr=-",
        ),
        (
            "KAFKA_LISTENERS=PLAINTEXT://:1,CONTROLLER://:2 | KAFKA_NODE_ID=0".to_owned(),
            "controller.quorum.voters=0@localhost:2",
        ),
        ("KAFKA_ADVERTISED_HOST_NAME=k".to_owned(), "advertised.listeners=PLAINTEXT://k:9092"),
    ] {
        container.check(&variables, expected);
    }
}

#[test]
fn an_added_controller_is_as_protected_as_the_brokers_if_that_matters() {
    let node = format!(
        "KAFKA_LISTENERS=IN://:1 | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:SASL_PLAINTEXT | KAFKA_BROKER_ID=1
         KAFKA_INTER_BROKER_LISTENER_NAME=IN | KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN
         KAFKA_LISTENER_NAME_IN_SASL_ENABLED_MECHANISMS=PLAIN
         KAFKA_LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG={PLAIN} required username=n password=p user_n=p;"
    );
    let load = |more: &str| Container::with(&[]).load(&format!("{node} | {more}")).0;
    assert!(!load("").sasl.contains_key("CONTROLLER"));
    assert_eq!(plain_users(&load("KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:2,2@b:2"), "CONTROLLER"), "n:p");
    let authorized = load("KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer");
    assert_eq!((plain_users(&authorized, "CONTROLLER").as_str(), authorized.authorization.is_some()), ("n:p", true));
}

#[test]
fn one_of_several_brokers_with_zookeeper_does_not_found_a_cluster() {
    let container = Container::with(&[]);
    for (more, sign) in [("KAFKA_BROKER_ID=2", "its id is 2"), ("KAFKA_DEFAULT_REPLICATION_FACTOR=3", "factor is 3")] {
        let variables = format!("KAFKA_ZOOKEEPER_CONNECT=z:2181 | {more}");
        container.refuses(&variables, sign);
        let warnings = container.load(&format!("{variables} | KAFKA_PROCESS_ROLES=broker,controller")).1;
        assert_eq!(warnings, ["the settings for ZooKeeper have no effect: this node is a cluster of its own"]);
    }
}

#[test]
fn stores_and_passwords_come_from_the_folder_of_secrets() {
    let container = Container::with(&[("/etc/kafka/secrets/own.jks", ""), ("/etc/kafka/secrets/word", "s3cret\r\n")]);
    let files = "KAFKA_SSL_KEYSTORE_FILENAME=own.jks | KAFKA_SSL_KEYSTORE_CREDENTIALS=word | KAFKA_SSL_KEYSTORE_PASSWORD=given
        KAFKA_SSL_TRUSTSTORE_CREDENTIALS=missing | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,SSL:SSL,OUT:SSL";
    let with = |name: &str| format!("{files} | KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k:1,{name}://k:2");
    container.check(&with("SSL"), "ssl.keystore.location=~/etc/kafka/secrets/own.jks | ssl.keystore.password=s3cret");
    container.check(&with("OUT"), "ssl.keystore.location=~/etc/kafka/secrets/own.jks | ssl.keystore.password=given");
    container.refuses(
        &format!("{} | KAFKA_SSL_KEY_CREDENTIALS=hunter2", with("SSL")),
        "KAFKA_SSL_KEY_CREDENTIALS: must name",
    );
}

#[test]
fn bitnamis_stores_are_found_and_ask_for_client_certificates() {
    let names = ["keystore.jks", "truststore.jks", "keystore.pem", "keystore.key", "truststore.pem"];
    let container = Container::with(&[("/run/word", "s3cret\n")]);
    for name in names {
        container.write(&format!("/bitnami/kafka/config/certs/kafka.{name}"), name);
    }
    let node = "KAFKA_CFG_LISTENERS=PLAINTEXT://:1,SSL://:2";
    container.check(
        &format!("{node} | KAFKA_CERTIFICATE_PASSWORD_FILE=/run/word"),
        "ssl.keystore.location=~/bitnami/kafka/config/certs/kafka.keystore.jks | ssl.truststore.password=s3cret
         ssl.client.auth=required",
    );
    container.check(
        &format!("{node} | KAFKA_TLS_TYPE=PEM | KAFKA_TLS_SSL_CLIENT_AUTH=none"),
        "ssl.keystore.key=keystore.key | ssl.truststore.type=PEM | listener.name.ssl.ssl.client.auth=none",
    );
    Container::with(&[]).check(
        &format!(
            "{node} | KAFKA_CFG_SSL_KEYSTORE_LOCATION=/k.jks | KAFKA_CFG_SSL_KEYSTORE_PASSWORD=p
                  KAFKA_CFG_SSL_TRUSTSTORE_LOCATION=/t.jks | KAFKA_TLS_CLIENT_AUTH=required"
        ),
        "ssl.client.auth=required",
    );
}

#[test]
fn bitnamis_users_get_logins_and_no_password_has_a_default() {
    let container = Container::with(&[]);
    let node =
        "KAFKA_CFG_LISTENERS=INTERNAL://:1,OUT://:2 | KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-256
        KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT";
    container.refuses(node, "KAFKA_INTER_BROKER_PASSWORD: must be set");
    let node = format!("{node} | KAFKA_INTER_BROKER_PASSWORD=n");
    container.refuses(&node, "KAFKA_CLIENT_PASSWORDS: must be set");
    container.refuses(&format!("{node} | KAFKA_CLIENT_PASSWORDS=hunter2,b"), "(got 2 for 1)");
    let variables = format!("{node} | KAFKA_CLIENT_USERS=a@x,b | KAFKA_CLIENT_PASSWORDS=p\"1;p2");
    let config = container.load(&variables).0;
    assert_eq!(plain_users(&config, "OUT"), "a@x:p\"1 b:p2");
    assert_eq!(plain_users(&config, "INTERNAL"), "a@x:p\"1 b:p2 user:n");
    let users = credentials::scram_users(&container.environment(&variables), &config).unwrap();
    let users: Vec<String> = users.iter().map(|user| format!("{:?}:{}", user.mechanism, user.name)).collect();
    assert_eq!(users, ["Sha256:a@x", "Sha256:b", "Sha256:user", "Sha512:a@x", "Sha512:b"]);
}

const WITH_JAAS: &str = "KAFKA_LISTENERS=IN://:1,OUT://:2 | KAFKA_INTER_BROKER_LISTENER_NAME=IN
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT
    KAFKA_SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-512 | KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512
    KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config=/jaas -Dword=w";

#[test]
fn a_setting_wins_over_a_listeners_section_and_that_over_the_general_one() {
    let file = format!(
        "// It's the brokers'.\nKafkaServer {{\n  {PLAIN} required /* ; }} */ username=node password=\"a//b;}}\"\n  \
         user_all=\"${{word}}\";\n}};\nout.KafkaServer {{ {SCRAM} required; {PLAIN} required user_out='o'; }};\n\
         Client {{ any.Module required x=!; }}"
    );
    let container = Container::with(&[("/jaas", &file)]);
    let config = container.load(WITH_JAAS).0;
    assert_eq!([plain_users(&config, "IN"), plain_users(&config, "OUT")], ["all:w", "out:o"]);
    assert_eq!(config.sasl["IN"].login.as_ref().unwrap().password.reveal(), "a//b;}");
    let own = format!("{WITH_JAAS} | KAFKA_LISTENER_NAME_OUT_PLAIN_SASL_JAAS_CONFIG={PLAIN} required user_own=x;");
    assert_eq!(plain_users(&container.load(&own).0, "OUT"), "own:x");
}

#[test]
fn a_mistake_in_a_jaas_file_is_named_by_its_line() {
    for (file, expected) in [
        ("KafkaServer {\n a.B required\n x=\"hunter2\"\n};", "line 2: the login module does not end with a semicolon"),
        ("\nKafkaServer { a.B required x=\"hunter2; };", "line 2: a quote or a comment is not closed"),
        (
            "KafkaServer {\n\n a.B required x=hunter2!; };",
            "line 3: the login module has a character that must be quoted",
        ),
        ("KafkaServer { a.B required x=\"${hunter2}\"; };", "that no -D option in KAFKA_OPTS sets"),
        ("KafkaServer { a.B required;", "its last section does not end"),
        ("a.B required x=hunter2;", "line 1: expected a section"),
        ("KafkaClient { a.B required; };", "has no section KafkaServer or in.KafkaServer"),
        ("KafkaServer { a.B required; };", "names the login module a.B"),
    ] {
        Container::with(&[("/jaas", file)]).refuses(WITH_JAAS, expected);
    }
    let container = Container::with(&[]);
    container.refuses(WITH_JAAS, "the JAAS file: read ");
    container.refuses(&WITH_JAAS.replace("KAFKA_OPTS", "OTHER"), "KAFKA_OPTS=-Djava.security.auth.login.config=FILE");
    let complete = "KAFKA_LISTENERS=PLAINTEXT://:1,SASL_PLAINTEXT://:2 | KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512
        KAFKA_OPTS=-Djava.security.auth.login.config=/jaas";
    assert!(container.load(complete).1[0].ends_with("the file has no effect"));
    container.write("/jaas", "KafkaServer { a.B required; };");
    assert!(container.load(complete).1[0].ends_with("the file has no effect"));
}

#[test]
fn the_log_directory_is_the_one_that_an_earlier_image_used() {
    for directory in ["/bitnami/kafka/data", "/tmp/kraft-combined-logs", "/tmp/kafka-logs"] {
        Container::with(&[(&format!("{directory}/meta.properties"), "")]).check("", &format!("log.dirs=~{directory}"));
    }
    Container::with(&[("/bitnami/kafka/data/.gitkeep", "")]).check("", "log.dirs=~/var/lib/kafka/data");
}

#[test]
fn a_disk_is_formatted_once_and_keeps_its_cluster() {
    let container = Container::with(&[("/var/lib/kafka/data/.gitkeep", "")]);
    assert_eq!(container.format("CLUSTER_ID=first"), Ok(1));
    for same in ["CLUSTER_ID=first", "", "KAFKA_KRAFT_CLUSTER_ID=second"] {
        assert_eq!(container.format(same), Ok(0));
    }
    assert!(container.format("CLUSTER_ID=second").unwrap_err().contains("belongs to cluster first"));
    let two = "KAFKA_LOG_DIRS=~/var/lib/kafka/data,~/more";
    assert!(container.format(&format!("{two} | KAFKA_NODE_ID=2")).unwrap_err().contains("belongs to node 1"));
    assert!(
        container.format("KAFKA_LOG_DIRS=~/new,~/var/lib/kafka/data").unwrap_err().contains("mount the missing volume")
    );
    assert_eq!((container.format(two), container.cluster_id().as_str()), (Ok(1), "first"));
}

#[test]
fn a_disk_with_other_data_is_left_alone() {
    for (file, text, expected) in [
        ("orders-0/00000000000000000000.log", "records", "has files but no meta.properties"),
        ("meta.properties", "version=0\nbroker.id=1\ncluster.id=old\n", "was written by a broker with ZooKeeper"),
    ] {
        let container = Container::with(&[(&format!("/var/lib/kafka/data/{file}"), text)]);
        assert!(container.format("").unwrap_err().contains(expected), "{file}");
        assert_eq!(std::fs::read_dir(container.path("/var/lib/kafka/data")).unwrap().count(), 1);
    }
}

#[test]
fn nodes_of_a_quorum_agree_on_an_id_and_single_nodes_do_not() {
    let id = |variables: &str| {
        let container = Container::with(&[]);
        assert_eq!(container.format(variables), Ok(1));
        container.cluster_id()
    };
    let member = |node: u8| id(&format!("KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093 | KAFKA_NODE_ID={node}"));
    assert_eq!(member(1), member(2));
    assert_ne!(id(""), id(""));
}

#[test]
fn a_broker_for_zookeeper_founds_the_cluster_that_the_others_join_later() {
    let first = Container::with(&[]);
    assert_eq!(first.format("KAFKA_ZOOKEEPER_CONNECT=z:2181 | KAFKA_BROKER_ID=1"), Ok(1));
    let advised = "KAFKA_ZOOKEEPER_CONNECT=z:2181 | KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:29093";
    assert_eq!(first.format(&format!("{advised} | KAFKA_BROKER_ID=1")), Ok(0));
    let second = Container::with(&[]);
    assert_eq!(second.format(&format!("{advised} | KAFKA_BROKER_ID=2")), Ok(1));
    assert_eq!(first.cluster_id(), second.cluster_id());
}

/// A network on which all hosts accept connections, but only this one responds.
#[derive(Debug)]
struct Responding(&'static str);

struct Connection {
    responds: bool,
}

impl Network for Responding {
    fn connect(&self, to: &Address) -> BoxFuture<Result<Box<dyn Link>, Lost>> {
        let link: Box<dyn Link> = Box::new(Connection { responds: to.host == self.0 });
        Box::pin(async move { Ok(link) })
    }
}

impl Link for Connection {
    fn exchange(self: Box<Self>, frame: Vec<u8>) -> BoxFuture<Result<Exchanged, Lost>> {
        if !self.responds {
            return Box::pin(std::future::pending());
        }
        Box::pin(async move { Ok((frame, self as Box<dyn Link>)) })
    }

    fn poll_closed(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Pending
    }
}

#[tokio::test(start_paused = true)]
async fn new_voters_that_would_deny_each_other_name_the_missing_super_user() {
    let node = "KAFKA_BROKER_ID=1 | KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer
        KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true | KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:2";
    Container::with(&[]).check_super_users(&format!("KAFKA_ZOOKEEPER_CONNECT=z:2181 | {node}"), Alone).await.unwrap();
    let login = format!(
        "KAFKA_LISTENERS=IN://:1 | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:SASL_PLAINTEXT
         KAFKA_INTER_BROKER_LISTENER_NAME=IN | KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN
         KAFKA_LISTENER_NAME_IN_SASL_ENABLED_MECHANISMS=PLAIN
         KAFKA_LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG={PLAIN} required username=n password=p user_n=p;"
    );
    for (more, principal) in [("", "User:ANONYMOUS"), (login.as_str(), "User:n")] {
        let container = Container::with(&[]);
        let variables = format!("{node},2@b:2 | {more} | KAFKA_SUPER_USERS=User:admin");
        container.check_super_users(&variables, Alone).await.unwrap();
        let variables = format!("KAFKA_ZOOKEEPER_CONNECT=z:2181 | {variables}");
        let error = container.check_super_users(&variables, Responding("none")).await.unwrap_err().to_string();
        assert!(error.contains(&format!("KAFKA_SUPER_USERS on all nodes with {principal}")), "{error}");
        container.check_super_users(&variables, Alone).await.unwrap_err();
        container.check_super_users(&format!("{variables};{principal}"), Alone).await.unwrap();
        // The voter replaces a disk in a quorum that may have ACLs, and later restarts before the others.
        container.check_super_users(&variables, Responding("b")).await.unwrap();
        assert_eq!(container.format(&variables), Ok(1));
        container.check_super_users(&variables, Alone).await.unwrap();
    }
}
