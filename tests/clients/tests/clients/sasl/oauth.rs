//! Every client library logs in with an access token.

use ottla_harness::separate;
use ottla_test_clients::{Record, client};
use ottla_test_provider::{ISSUER, Provider};

#[test]
fn every_library_logs_in_by_oauthbearer() {
    let (folder, provider) = (tempfile::tempdir().unwrap(), Provider::start(None));
    let mut properties = super::stores(folder.path());
    properties.push(format!(
        "{}\nlistener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT\nsasl.enabled.mechanisms=PLAIN,OAUTHBEARER
         sasl.oauthbearer.jwks.endpoint.url={}\nsasl.oauthbearer.expected.issuer={ISSUER}\nsasl.oauthbearer.expected.audience=kafka
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:olivia;User:ANONYMOUS
         group.initial.rebalance.delay.ms=0",
        super::PROPERTIES,
        provider.url("/keys"),
    ));
    let broker = separate::ottla(folder.path(), &properties).unwrap();
    for who in client::ALL {
        let command = || {
            let mut command = who.command().unwrap();
            command.env("CLIENT_LOGIN", format!("OAUTHBEARER unused {}", provider.token("olivia")));
            command.env("CLIENT_AUTHORITY", folder.path().join("authority.pem"));
            command
        };
        let topic = format!("{who:?}");
        let records = [Record { value: Some(topic.clone()), ..Record::default() }];
        client::produce(command(), &broker.bootstrap, &topic, "none", &records).unwrap();
        let read = client::consume(command(), &broker.bootstrap, &topic, &topic, 1).unwrap();
        assert_eq!(read[0].content(), records[0].content(), "{who:?}");
    }
}
