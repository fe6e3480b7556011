//! The levels of `metadata.version`.

use ottla_config::features::MetadataVersion;

#[test]
fn levels_have_kafkas_names() {
    assert_eq!(MetadataVersion::LATEST.name(), Some("4.4-IV2"));
    assert_eq!(MetadataVersion::MINIMUM.name(), Some("3.3-IV3"));
    assert_eq!(MetadataVersion(34).name(), None);
    assert_eq!(MetadataVersion::named("3.9-IV0"), Some(MetadataVersion(21)));
    assert_eq!(MetadataVersion::named("4.0"), Some(MetadataVersion(25)));
    assert_eq!(MetadataVersion::named("4"), None);
}

#[test]
fn a_downgrade_is_safe_only_across_levels_that_changed_nothing() {
    let loses = |from, to| MetadataVersion(from).loses_metadata_at(MetadataVersion(to));
    assert!(loses(33, 32) && loses(33, 7) && loses(23, 22));
    assert!(!loses(29, 23) && !loses(31, 30) && !loses(33, 33));
}
