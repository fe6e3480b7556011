//! UpdateFeatures on a cluster that an older version has formatted.

use ottla_metadata::image::features::{FEATURES, Feature, KRAFT_VERSION, METADATA_VERSION};
use ottla_wire::update_features_request::FeatureUpdateKey;
use ottla_wire::*;

use crate::controller::Other;
use crate::world::{World, read};

const UPGRADE: i8 = 1;
const DOWNGRADE: i8 = 2;

/// The features that an older version did not serve.
fn optional() -> impl Iterator<Item = &'static Feature> {
    FEATURES.iter().filter(|feature| 0 < feature.served && ![KRAFT_VERSION, METADATA_VERSION].contains(&feature.name))
}

fn update(world: &mut World, feature: &Feature, max_version_level: i16, upgrade_type: i8) -> Result<(), String> {
    let update =
        FeatureUpdateKey { feature: feature.name.into(), max_version_level, upgrade_type, ..Default::default() };
    let request =
        UpdateFeaturesRequest { timeout_ms: 1000, feature_updates: vec![update].into(), validate_only: false };
    let bytes = world.ask(&request, 2);
    let response = read::<UpdateFeaturesResponse<'_>>(&bytes, 2);
    if response.error_code == 0 { Ok(()) } else { Err(response.error_message.unwrap().into_owned()) }
}

/// Replaces the node's registrations by ones without the optional features.
fn register_as_older_version(world: &mut World) {
    Other::begin(world, 1); // switches to the controller listener
    let image = world.node.image();
    let own = image.cluster.brokers.values().next().unwrap();
    let features = [KRAFT_VERSION, METADATA_VERSION].map(|name| broker_registration_request::Feature {
        name: name.into(),
        min_supported_version: own.features[name].min,
        max_supported_version: own.features[name].max,
    });
    let request = BrokerRegistrationRequest {
        broker_id: 1,
        cluster_id: world.node.identity().cluster_id.clone().into(),
        incarnation_id: own.incarnation,
        features: features.to_vec().into(),
        log_dirs: own.directories.iter().copied().collect(),
        ..Default::default()
    };
    assert_eq!(read::<BrokerRegistrationResponse>(&world.ask(&request, 4), 4).error_code, 0);
    let request = ControllerRegistrationRequest { controller_id: 1, ..Default::default() };
    assert_eq!(read::<ControllerRegistrationResponse<'_>>(&world.ask(&request, 0), 0).error_code, 0);
}

#[test]
fn every_served_feature_can_be_raised_once_the_nodes_run_this_version() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    optional().for_each(|feature| update(&mut world, feature, 0, DOWNGRADE).unwrap());
    register_as_older_version(&mut world);
    for feature in optional() {
        let refusal = update(&mut world, feature, 1, UPGRADE).unwrap_err();
        assert!(refusal.ends_with("Broker 1 does not support this feature."), "{refusal}");
    }
    drop(world);

    let mut world = World::new(folder.path(), "");
    let image = world.node.image();
    assert_eq!(image.cluster.controllers.values().next().unwrap().features, image.features.supported());
    for feature in optional() {
        for level in 1..=feature.served {
            update(&mut world, feature, level, UPGRADE).unwrap();
            let (client_software_name, client_software_version) = ("a".into(), "1".into());
            let bytes = world
                .ask(&ApiVersionsRequest { client_software_name, client_software_version, ..Default::default() }, 4);
            let finalized = read::<ApiVersionsResponse<'_>>(&bytes, 4).finalized_features;
            assert!(finalized.iter().any(|one| one.name == feature.name && one.max_version_level == level));
        }
        assert!(update(&mut world, feature, feature.served + 1, UPGRADE).is_err());
    }
}

#[test]
fn the_epoch_of_the_finalized_features_is_the_offset_of_the_last_metadata_record() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let (client_software_name, client_software_version) = ("a".into(), "1".into());
    let bytes =
        world.ask(&ApiVersionsRequest { client_software_name, client_software_version, ..Default::default() }, 4);
    let epoch = read::<ApiVersionsResponse<'_>>(&bytes, 4).finalized_features_epoch;
    assert_eq!(epoch, world.node.image().end.0 - 1);
}
