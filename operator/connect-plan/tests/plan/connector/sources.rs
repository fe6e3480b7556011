//! The Secrets and ConfigMaps that a connector's configuration refers to.

use super::*;

#[test]
fn references_are_found_in_placeholders_and_in_paths() {
    let maps = "io.strimzi.kafka.KubernetesConfigMapConfigProvider";
    let spec = json!({
        "config": {"config.providers.secrets.class": SECRET_PROVIDER_CLASS, "config.providers.maps.class": maps},
        "externalConfiguration": {"volumes": [{"name": "db", "secret": {"secretName": "old"}}]},
        "template": {
            "pod": {"volumes": [{"name": "v", "secret": {"secretName": "tls", "items": [{"key": "k", "path": "p"}]}}]},
            "connectContainer": {"volumeMounts": [
                {"name": "v", "mountPath": "/mnt/tls/"},
                {"name": "v", "mountPath": "/mnt/one", "subPath": "p"},
            ]},
        },
    });
    let sources = Sources::of(&WorkerResource::new(Kind::KafkaConnect, "streams", "c", spec));
    for (value, expected) in [
        (
            "${secrets:streams/db:user}:${secrets:db:password}",
            "${secrets:<Secret db>:user}:${secrets:<Secret db>:password}",
        ),
        ("${maps:streams/urls:first}", "${maps:<ConfigMap urls>:first}"),
        ("${file:/opt/kafka/external-configuration/db/a.properties:x}", "${file:<Secret old>/a.properties:x}"),
        ("jdbc:postgresql://db?sslrootcert=/mnt/tls/p", "jdbc:postgresql://db?sslrootcert=<Secret tls>/k"),
        ("${dir:/mnt/tls:k} /mnt/one", "${dir:<Secret tls>:k} <Secret tls>/k"),
    ] {
        assert_eq!(sources.relocate(value, |object| format!("<{object}>")), expected);
    }
    for other in ["${secrets:other/db:user}", "${env:db}", "${secrets:streams/../x:y}", "/mnt/tls2 /x/mnt/tls", "${é"]
    {
        assert_eq!(sources.relocate(other, |_| unreachable!()), other);
    }
}
