//! Ottla's default image, and the recognition of Strimzi's.

use ottla_plan::Settings;
use ottla_plan::image::Image;

#[test]
fn the_image_is_the_one_that_a_release_is_built_with() {
    assert_eq!(Settings::default().image, format!("localhost/ottla/broker:{}", env!("CARGO_PKG_VERSION")));
}

#[test]
fn copies_of_strimzis_images_are_recognized_and_builds_of_ottla_are_not() {
    for (reference, is_strimzis) in [
        ("registry.test/strimzi/kafka@sha256:abc", true),
        ("harbor.test:5000/streaming/kafka:0.47.0-kafka-4.0.0", true),
        ("harbor.test/broker:1.0.0-rc1-kafka-4.2.0-arm64@sha256:abc", true),
        ("kafka:latest-kafka-3.8.1", true),
        ("harbor.test/strimzi-kafka:7", true),
        ("registry.redhat.io/amq-streams/kafka-38-rhel9:2.8.0", true),
        ("harbor.test/ottla/broker:1.0.0-kafka-4.4.0", false),
        ("harbor.test/kafka:1.0.0", false),
        ("harbor.test/my-kafka-4.4.0:nightly-kafka-4", false),
        ("harbor.test:5000/kafka", false),
    ] {
        assert_eq!(Image::parse(reference).is_strimzis(), is_strimzis, "{reference}");
    }
}
