//! Tests the TLS settings of listeners: which key takes precedence, and which settings prevent startup.

use ottla_config::broker::tls::{ClientAuth, Store, TlsConfig, TlsVersion};
use ottla_config::{BrokerConfig, Properties, Warnings};

const NODE: &str = "process.roles=broker,controller
node.id=1
listeners=PLAIN://127.0.0.1:9092,TLS://127.0.0.1:9094,CONTROLLER://127.0.0.1:9093
listener.security.protocol.map=PLAIN:PLAINTEXT,TLS:SSL,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAIN
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:9093
";
const STORES: &str = "ssl.keystore.type=PEM
ssl.keystore.location=/own.pem
ssl.truststore.type=PEM
ssl.truststore.location=/trusted.pem
";

fn load(more: &str) -> Result<(BrokerConfig, Warnings), String> {
    let properties = Properties::parse(&format!("{NODE}{more}")).expect("no escapes");
    BrokerConfig::load(&properties).map_err(|errors| errors.to_string())
}

fn tls(more: &str) -> TlsConfig {
    let (config, warnings) = load(&format!("{STORES}{more}")).expect(more);
    assert!(warnings.is_empty(), "{warnings:?}");
    assert_eq!(config.tls.keys().collect::<Vec<_>>(), ["TLS"]);
    config.tls["TLS"].clone()
}

#[test]
fn a_listeners_own_key_wins_over_the_one_for_all() {
    let found = tls("");
    assert_eq!(found.keystore, Some(Store::File("/own.pem".to_owned())));
    assert_eq!(found.truststore, Some(Store::File("/trusted.pem".to_owned())));
    assert_eq!(found.versions, [TlsVersion::V1_2, TlsVersion::V1_3]);
    assert!(found.client_auth == ClientAuth::None && found.host_verification && !found.mutual_trust);

    let found = tls("ssl.client.auth=requested
        listener.name.tls.ssl.client.auth=required
        listener.name.plain.ssl.client.auth=none
        listener.name.tls.ssl.keystore.location=/tls.pem
        listener.name.tls.ssl.endpoint.identification.algorithm=
        ssl.enabled.protocols=TLSv1.3
        ssl.cipher.suites=TLS_AES_256_GCM_SHA384");
    assert_eq!(found.keystore, Some(Store::File("/tls.pem".to_owned())));
    assert!(found.client_auth == ClientAuth::Required && !found.host_verification);
    assert_eq!(found.versions, [TlsVersion::V1_3]);
    assert_eq!(found.cipher_suites.iter().map(|suite| suite.code).collect::<Vec<_>>(), [0x1302]);
}

#[test]
fn a_node_without_tls_asks_nothing_of_its_keys() {
    let map = "listener.security.protocol.map=PLAIN:PLAINTEXT,TLS:PLAINTEXT,CONTROLLER:PLAINTEXT";
    let (config, _) = load(&format!("{map}\nssl.keystore.location=/own.jks\nssl.keystore.password=x")).expect("unused");
    assert!(config.tls.is_empty());
}

#[test]
fn unsupported_versions_and_suites_are_ignored_with_a_warning() {
    let more = "ssl.enabled.protocols=TLSv1.1,TLSv1.2\nssl.cipher.suites=TLS_RSA_WITH_AES_128_CBC_SHA,TLS_AES_256_GCM_SHA384,\
                TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384";
    let (config, warnings) = load(&format!("{STORES}{more}")).expect("something is left");
    assert_eq!(config.tls["TLS"].versions, [TlsVersion::V1_2]);
    assert_eq!(config.tls["TLS"].cipher_suites.len(), 2);
    let said: Vec<String> = warnings.iter().map(ToString::to_string).collect();
    assert_eq!(said.len(), 2, "{said:?}");
    assert!(said[0].starts_with("ssl.cipher.suites: TLS_RSA_WITH_AES_128_CBC_SHA is not supported and is ignored"));
    assert_eq!(said[1], "ssl.enabled.protocols: TLSv1.1 is not supported and is ignored; choose from TLSv1.2, TLSv1.3");
}

#[test]
fn what_cannot_be_served_safely_is_refused() {
    for (more, expected) in [
        ("ssl.keystore.type=JKS", "ssl.keystore.password is not set, and a key store of type JKS needs it"),
        (
            "listener.name.tls.ssl.truststore.type=PKCS11",
            "listener.name.tls.ssl.truststore.type is PKCS11, and only PEM",
        ),
        ("ssl.keystore.location=", "ssl.keystore.location is not set, and listener TLS uses TLS, which needs a cert"),
        ("ssl.truststore.location=\nssl.client.auth=required", "a trust store is needed at listener TLS"),
        ("ssl.truststore.location=\ninter.broker.listener.name=TLS", "by which other nodes are reached"),
        ("ssl.keystore.password=x", "ssl.keystore.password is set, and PEM stores have no password"),
        (
            "ssl.truststore.location=\nssl.truststore.certificates=x\nssl.truststore.type=JKS",
            "are PEM text; set it to PEM",
        ),
        ("ssl.keystore.key=x", "ssl.keystore.location is set together with ssl.keystore.key"),
        ("ssl.keystore.location=\nssl.keystore.key=x", "ssl.keystore.key is set without a certificate"),
        ("ssl.keystore.location=\nssl.keystore.certificate.chain=x", "is set without a private key"),
        ("ssl.truststore.certificates=x", "ssl.truststore.location is set together with ssl.truststore.certificates"),
        ("ssl.enabled.protocols=TLSv1.1", "is TLSv1.1, none of which is supported; choose from TLSv1.2, TLSv1.3"),
        ("ssl.cipher.suites=NONE", "is NONE, none of which is supported; choose from TLS_AES_128"),
        (
            "ssl.enabled.protocols=TLSv1.2\nssl.cipher.suites=TLS_AES_256_GCM_SHA384",
            "ssl.cipher.suites names no cipher suite of TLSv1.2",
        ),
        ("ssl.protocol=TLSv1.1", "ssl.protocol is TLSv1.1, which is not supported"),
        (
            "ssl.protocol=TLSv1.2\nssl.enabled.protocols=TLSv1.3\ninter.broker.listener.name=TLS",
            "ssl.protocol is TLSv1.2, and ssl.enabled.protocols allows only TLSv1.3",
        ),
        ("ssl.endpoint.identification.algorithm=ldaps", "is ldaps, which is not supported; choose https"),
        ("ssl.principal.mapping.rules=RULE:x", "ssl.principal.mapping.rules is invalid: `RULE:x` is neither"),
        ("ssl.provider=BCFIPS", "ssl.provider is BCFIPS, and listener TLS uses TLS"),
        ("security.providers=com.example.Fips", "security.providers is com.example.Fips, and listener TLS uses TLS"),
        ("ssl.engine.factory.class=com.example.Engines", "Class com.example.Engines could not be found"),
    ] {
        let refusal = load(&format!("{STORES}{more}")).expect_err(more);
        assert!(refusal.contains(expected) && refusal.lines().count() == 1, "{more}:\n{refusal}");
    }
}

#[test]
fn a_broker_needs_trust_for_controllers_that_are_other_processes() {
    let broker = |more: &str| {
        let text = format!(
            "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.bootstrap.servers=127.0.0.1:9093\n{more}"
        );
        BrokerConfig::load(&Properties::parse(&text).expect("no escapes")).map_err(|errors| errors.to_string())
    };
    let map = |protocol: &str| format!("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:{protocol}\n");
    let trust = "ssl.truststore.type=PEM\nssl.truststore.location=/trusted.pem";
    let (config, _) = broker(&format!("{}{trust}", map("SSL"))).expect("it can do without a certificate of its own");
    assert!(config.tls["CONTROLLER"].keystore.is_none());
    assert!(broker(&map("SSL")).expect_err("whom to trust?").contains("at listener CONTROLLER"));
    assert!(broker(&map("SASL_SSL")).expect_err("whom to trust?").contains("at listener CONTROLLER"));
}

#[test]
fn certificates_change_while_a_broker_runs() {
    let (config, _) = load(STORES).expect("a good file");
    let own = [("listener.name.tls.ssl.keystore.location", "/new.pem")].into_iter().collect();
    let (changed, _) = config.with_dynamic(Properties::new(), own).expect("it can change");
    assert_eq!(changed.tls["TLS"].keystore, Some(Store::File("/new.pem".to_owned())));
}

#[test]
fn texts_of_stores_are_secret() {
    let more = "ssl.keystore.location=\nssl.keystore.key=hunter2\nssl.keystore.certificate.chain=chain";
    let (config, _) = load(&format!("{STORES}{more}")).expect("texts will do");
    assert!(matches!(config.tls["TLS"].keystore, Some(Store::Text(_))));
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn a_restriction_that_would_be_ignored_warns() {
    for (line, expected) in [
        ("listener.name.tsl.ssl.client.auth=required", "has no listener tsl"),
        ("listener.name.plain.ssl.client.auth=required", "listener plain does not use TLS"),
        ("listener.name.tls.max.connections.per.ip=5", "max.connections.per.ip cannot be set for one listener"),
        ("max.connections.per.ip.overrides=localhost:1,::1:2,10.0.0.1:3,batch.example:0", "for batch.example"),
    ] {
        let (_, warnings) = load(&format!("{STORES}listener.name.TLS.max.connections=5\n{line}")).expect(line);
        assert!(matches!(&warnings[..], [only] if only.message.contains(expected)), "{line}: {warnings:?}");
    }
}
