//! The settings that a native worker supports.

use ottla_mirroring::worker::unsupported;

#[test]
fn only_settings_that_are_honored_or_harmless_are_supported() {
    for (line, is_supported) in [
        ("offset.storage.replication.factor=-1", true),
        ("scheduled.rebalance.max.delay.ms=1000", true),
        ("session.timeout.ms=6000", true),
        ("producer.compression.type=zstd", true),
        ("key.converter=org.apache.kafka.connect.converters.ByteArrayConverter", true),
        ("config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider", true),
        ("config.providers.f.param.allowed.paths=/a", true),
        ("config.providers.v.class=my.Vault", false),
        ("value.converter=org.apache.kafka.connect.json.JsonConverter", false),
        ("exactly.once.source.support=preparing", false),
        ("connector.client.config.override.policy=None", false),
        ("listeners=http://:1,HTTPS://:2", false),
        ("consumer.client.rack=a", true),
        ("access.control.allow.origin=*", false),
    ] {
        let (key, value) = line.split_once('=').unwrap();
        assert_eq!(unsupported(key, value).is_none(), is_supported, "{line}");
    }
}
