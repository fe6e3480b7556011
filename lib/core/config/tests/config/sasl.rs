//! Tests the SASL settings of listeners: who may log in, the node's own account, and which settings prevent startup.

use ottla_config::broker::oauth::{KAFKA_HANDLER, Method, UNSECURED_HANDLER};
use ottla_config::broker::sasl::SaslConfig;
use ottla_config::broker::tls::ClientAuth;
use ottla_config::{BrokerConfig, Properties, Warnings};
use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};

const NODE: &str = "process.roles=broker,controller
node.id=1
listeners=PLAIN://127.0.0.1:9092,SECURE://127.0.0.1:9094,CONTROLLER://127.0.0.1:9093
listener.security.protocol.map=PLAIN:PLAINTEXT,SECURE:SASL_SSL,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAIN
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:9093
ssl.keystore.type=PEM
ssl.keystore.location=/own.pem
ssl.truststore.type=PEM
ssl.truststore.location=/trusted.pem
sasl.enabled.mechanisms=SCRAM-SHA-512
";
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const SHA_512: SaslMechanism = SaslMechanism::Scram(ScramMechanism::Sha512);

fn load(more: &str) -> Result<(BrokerConfig, Warnings), String> {
    let properties = Properties::parse(&format!("{NODE}{more}")).expect("no escapes");
    BrokerConfig::load(&properties).map_err(|errors| errors.to_string())
}

fn sasl(more: &str) -> SaslConfig {
    let (config, warnings) = load(more).expect(more);
    assert!(warnings.is_empty(), "{warnings:?}");
    assert_eq!(config.sasl.keys().collect::<Vec<_>>(), ["SECURE"]);
    config.sasl["SECURE"].clone()
}

#[test]
fn every_listener_and_mechanism_has_settings_of_its_own() {
    let found = sasl("");
    assert_eq!(found.mechanisms.keys().collect::<Vec<_>>(), [&SHA_512]);
    assert_eq!((found.receive_bytes_max, found.login), (65_536, None));
    assert_eq!(found.mechanisms[&SHA_512].session_max, None);

    let found = sasl(&format!(
        "listener.name.secure.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n\
         listener.name.secure.plain.sasl.jaas.config={PLAIN} user_alice=\"p1\" user_bob=\"p2\";\n\
         listener.name.secure.scram-sha-512.sasl.jaas.config={SCRAM};\n\
         connections.max.reauth.ms=1000\nlistener.name.secure.plain.connections.max.reauth.ms=2000"
    ));
    let plain = &found.mechanisms[&SaslMechanism::Plain];
    let passwords: Vec<_> = plain.passwords.iter().map(|(user, password)| (user.as_str(), password.reveal())).collect();
    assert_eq!(passwords, [("alice", "p1"), ("bob", "p2")]);
    let sessions = [plain, &found.mechanisms[&SHA_512]].map(|one| one.session_max.expect("it ends").as_millis());
    assert_eq!(sessions, [2000, 1000]);
}

#[test]
fn a_node_logs_in_where_it_reaches_others() {
    let found = sasl(&format!(
        "inter.broker.listener.name=SECURE\nsasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\n\
         listener.name.secure.scram-sha-512.sasl.jaas.config={SCRAM} username=\"broker\" password=\"secret\";"
    ));
    let expected = Login { mechanism: SHA_512, user: "broker".to_owned(), password: Secret::new("secret") };
    assert_eq!(found.login, Some(expected));
}

#[test]
fn clients_that_log_in_need_no_certificate_unless_their_listener_says_so() {
    let client_auth = |more: &str| {
        let (config, warnings) = load(more).expect(more);
        (config.tls["SECURE"].client_auth, warnings.iter().map(ToString::to_string).collect::<Vec<_>>())
    };
    let (found, warnings) = client_auth("ssl.client.auth=required");
    assert_eq!(found, ClientAuth::None);
    assert!(warnings[0].contains("set listener.name.secure.ssl.client.auth to ask them"), "{warnings:?}");
    assert_eq!(client_auth("listener.name.secure.ssl.client.auth=required"), (ClientAuth::Required, Vec::new()));
}

#[test]
fn unsupported_settings_prevent_startup() {
    let jaas = "listener.name.secure.plain.sasl.jaas.config";
    let reached = "inter.broker.listener.name=SECURE\nsasl.mechanism.inter.broker.protocol";
    for (more, expected) in [
        (
            "sasl.enabled.mechanisms=GSSAPI".to_owned(),
            "listener.name.secure.gssapi.sasl.jaas.config needs the options keyTab and principal",
        ),
        ("sasl.enabled.mechanisms=PLAIN,NTLM".to_owned(), "has NTLM, which is not supported"),
        (
            "listener.name.secure.sasl.enabled.mechanisms=".to_owned(),
            "listener.name.secure.sasl.enabled.mechanisms is empty",
        ),
        (
            "sasl.enabled.mechanisms=PLAIN".to_owned(),
            "listener.name.secure.plain.sasl.jaas.config is not set, and listener SECURE has PLAIN enabled; set it to",
        ),
        (
            format!("sasl.enabled.mechanisms=PLAIN\n{jaas}=com.example.Module required user_a=b;"),
            "names the login module com.example.Module; Java classes cannot be loaded, and PLAIN supports only org",
        ),
        (format!("sasl.enabled.mechanisms=PLAIN\n{jaas}={PLAIN} user_a=b"), "does not end with a semicolon"),
        (
            format!("{jaas}=x\nlistener.name.secure.scram-sha-512.sasl.jaas.config={PLAIN};"),
            "and SCRAM-SHA-512 supports only org",
        ),
        (
            format!("{reached}=GSSAPI"),
            "sasl.mechanism.inter.broker.protocol is GSSAPI, which is not supported; nodes can",
        ),
        (
            format!("{reached}=SCRAM-SHA-256"),
            "sasl.mechanism.inter.broker.protocol must be included in sasl.enabled.mechanisms when SASL is used for \
             inter-broker communication",
        ),
        (
            format!("{reached}=SCRAM-SHA-512"),
            "listener.name.secure.scram-sha-512.sasl.jaas.config needs the options username and password: this node logs",
        ),
        (
            "listener.security.protocol.map=PLAIN:PLAINTEXT,SECURE:SASL_SSL,CONTROLLER:SASL_PLAINTEXT\n\
             sasl.mechanism.controller.protocol=SCRAM-SHA-512\ncontroller.quorum.bootstrap.servers=a:9093,b:9093"
                .to_owned(),
            "several controllers cannot log in to each other by SCRAM",
        ),
        (
            "listener.name.secure.plain.sasl.server.callback.handler.class=com.example.Handler".to_owned(),
            "Class com.example.Handler could not be found",
        ),
    ] {
        let refusal = load(&more).expect_err(&more);
        assert!(refusal.contains(expected) && refusal.lines().count() == 1, "{more}:\n{refusal}");
    }
    let default = NODE.replace("sasl.enabled.mechanisms=SCRAM-SHA-512\n", "");
    let refusal =
        BrokerConfig::load(&Properties::parse(&default).expect("no escapes")).expect_err("GSSAPI").to_string();
    assert!(refusal.contains("has GSSAPI enabled (the default of sasl.enabled.mechanisms)"), "{refusal}");
}

#[test]
fn gssapi_serves_the_principal_of_its_jaas_entry() {
    let gssapi = |principal: &str, more: &str| {
        format!(
            "sasl.enabled.mechanisms=GSSAPI\nlistener.name.secure.gssapi.sasl.jaas.config=\
             com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=k principal=\"{principal}\" {more}"
        )
    };
    for (principal, expected) in [("kafka/a@R", [true, false, false, false]), ("kafka/*@R", [true, true, false, false])]
    {
        let config = sasl(&gssapi(principal, ";")).mechanisms[&SaslMechanism::Gssapi].kerberos.clone().unwrap();
        let names = [("kafka", "a", "R"), ("kafka", "b", "R"), ("http", "a", "R"), ("kafka", "a", "S")];
        assert_eq!(names.map(|(service, host, realm)| config.serves(&[service.into(), host.into()], realm)), expected);
    }
    for (principal, more, expected) in [
        ("kafka/a", ";", "of the form service/host@REALM, got kafka/a"),
        ("kafka/a@R", ";\nsasl.kerberos.principal.to.local.rules=RULE:[1:$2]", "`RULE:[1:$2]` may only use $0 to $1"),
    ] {
        let refusal = load(&gssapi(principal, more)).expect_err(more);
        assert!(refusal.contains(expected), "{refusal}");
    }
    for more in ["serviceName=http;", ";\nsasl.kerberos.service.name=http"] {
        let (config, warnings) = load(&gssapi("kafka/a@R", more)).expect(more);
        assert_eq!(
            config.sasl["SECURE"].mechanisms[&SaslMechanism::Gssapi].kerberos.as_ref().unwrap().service,
            "kafka"
        );
        assert!(warnings[0].to_string().contains("http has no effect: clients must ask for kafka"), "{warnings:?}");
    }
    let (_, warnings) = load(&gssapi("kafka/a@R", "useTicketCache=true;")).unwrap();
    assert!(warnings[0].to_string().contains("the option useTicketCache has no effect"), "{warnings:?}");
}

#[test]
fn what_is_unsafe_or_without_effect_is_warned_of() {
    let jaas = "listener.name.secure.plain.sasl.jaas.config";
    for (more, expected) in [
        (
            format!(
                "listener.security.protocol.map=PLAIN:PLAINTEXT,SECURE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
                 sasl.enabled.mechanisms=PLAIN\n{jaas}={PLAIN} user_a=hunter2;"
            ),
            "PLAIN is enabled on listener SECURE, which is not encrypted",
        ),
        (format!("sasl.enabled.mechanisms=PLAIN\n{jaas}={PLAIN};"), "so nobody can log in by PLAIN"),
        (format!("{jaas}={PLAIN} user_a=hunter2;"), "listener secure does not use the mechanism plain"),
        (format!("sasl.jaas.config={PLAIN} user_a=hunter2;"), "a broker's logins are set for a listener and mechanism"),
        (
            format!("listener.name.plain.plain.sasl.jaas.config={PLAIN} user_a=hunter2;"),
            "there is no listener plain with SASL",
        ),
    ] {
        let (config, warnings) = load(&more).expect(&more);
        let said: Vec<String> = warnings.iter().map(ToString::to_string).collect();
        assert!(said.len() == 1 && said[0].contains(expected), "{more}:\n{said:?}");
        assert!(!format!("{config:?}{said:?}").contains("hunter2"));
    }
}

#[test]
fn the_listeners_that_others_rely_on_do_not_change_while_a_broker_runs() {
    let file = "process.roles=broker\nnode.id=1\nlisteners=A://h:1,B://h:2\ninter.broker.listener.name=A\n\
                listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,C:SSL\ncontroller.listener.names=C\n\
                controller.quorum.bootstrap.servers=h:3\nssl.truststore.type=PEM\nssl.truststore.location=/trusted.pem";
    let (config, _) = BrokerConfig::load(&Properties::parse(file).expect("properties")).expect("a good file");
    for (change, why) in [
        ("listeners=A://h:1", "Listener B cannot be removed"),
        ("listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,C:PLAINTEXT", "for controller listener C"),
    ] {
        let refusal = config.with_dynamic(Properties::new(), Properties::parse(change).expect("properties"));
        assert!(refusal.expect_err(change).to_string().contains(why), "{change}");
    }
}

#[test]
fn passwords_and_mechanisms_change_while_a_broker_runs() {
    let (config, _) = load("").expect("a good file");
    let jaas = format!("{PLAIN} user_alice=\"p1\";");
    let own = [
        ("listener.name.secure.sasl.enabled.mechanisms", "PLAIN"),
        ("listener.name.secure.plain.sasl.jaas.config", jaas.as_str()),
    ];
    let (changed, _) = config.with_dynamic(Properties::new(), own.into_iter().collect()).expect("it can change");
    assert!(changed.sasl["SECURE"].mechanisms[&SaslMechanism::Plain].passwords.contains_key("alice"));
}

#[test]
fn unsigned_tokens_are_accepted_only_if_the_file_asks_for_them() {
    let jaas = |options: &str| {
        format!(
            "listener.name.secure.oauthbearer.sasl.jaas.config=\
             org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required {options};\n"
        )
    };
    let handler =
        |class: &str| format!("listener.name.secure.oauthbearer.sasl.server.callback.handler.class={class}\n");
    let (login, keys) =
        (jaas("unsecuredLoginStringClaim_sub=a"), "sasl.oauthbearer.jwks.endpoint.url=https://a/keys\n");
    let claims = "sasl.oauthbearer.expected.issuer=a\nsasl.oauthbearer.expected.audience=a\n";
    for (more, is_unsigned) in [
        (login.clone(), Some(true)),
        (jaas("unsecuredValidatorRequiredScope=a"), Some(true)),
        (handler(UNSECURED_HANDLER), Some(true)),
        (format!("{login}{keys}{claims}"), Some(false)),
        (format!("{login}listener.name.secure.oauthbearer.{keys}{claims}"), Some(false)),
        (format!("{login}{claims}"), None),
        (format!("{login}sasl.oauthbearer.jwks.endpoint.url="), None),
        (
            jaas("unsecuredLoginStringClaim_sub=a oauth.jwks.endpoint.uri='https://a' oauth.check.issuer=false"),
            Some(false),
        ),
        (format!("{login}{}", handler(KAFKA_HANDLER)), None),
        (jaas("unsecuredValidatorRequiredScopes=a"), None),
        (jaas(""), None),
    ] {
        let found = load(&format!("sasl.enabled.mechanisms=OAUTHBEARER\n{more}")).ok().map(|(config, warnings)| {
            let is_unsigned = matches!(config.oauth().next().unwrap().2.method, Method::Unsigned(_));
            assert_eq!(warnings.iter().any(|one| one.to_string().contains("ANYONE CAN LOG IN")), is_unsigned);
            is_unsigned
        });
        assert_eq!(found, is_unsigned, "{more}");
    }
    let dynamic = Properties::parse("listener.name.secure.sasl.enabled.mechanisms=OAUTHBEARER").unwrap();
    let refusal = load(&login).unwrap().0.with_dynamic(Properties::new(), dynamic).unwrap_err().to_string();
    assert!(refusal.contains("may accept unsigned tokens only as the node's file enables them"), "{refusal}");
}
