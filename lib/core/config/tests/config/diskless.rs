//! The settings of diskless topics.

use ottla_config::Properties;
use ottla_config::diskless::{DisklessConfig, KEYS};
use ottla_vocabulary::Duration;

#[test]
fn each_key_sets_its_own_field() {
    let read = |text| DisklessConfig::read(&Properties::parse(text).unwrap(), &mut Vec::new());
    let config = |window, parcel_bytes_min, timeout| DisklessConfig {
        window: Duration::from_millis(window),
        parcel_bytes_min,
        timeout: Duration::from_millis(timeout),
    };
    assert_eq!(read(""), config(200, 131_072, 900));
    assert_eq!(read("ottla.diskless.window.ms=7"), config(7, 131_072, 900));
    assert_eq!(read("ottla.diskless.parcel.min.bytes=7"), config(200, 7, 900));
    assert_eq!(read("ottla.diskless.timeout.ms=7"), config(200, 131_072, 7));
}

#[test]
fn values_beyond_the_documented_bounds_are_refused() {
    for key in KEYS {
        let (_, allowed, default, _) = ottla_config::ottla::KEYS.iter().find(|(name, ..)| *name == key.name).unwrap();
        assert_eq!(Some(*default), key.default.text());
        let (least, most) = allowed.split_once(" to ").unwrap();
        let [least, most] = [least, most].map(|bound| bound.parse::<i64>().unwrap());
        let is_valid = |number: i64| {
            let mut problems = Vec::new();
            DisklessConfig::read(&Properties::parse(&format!("{}={number}", key.name)).unwrap(), &mut problems);
            problems.is_empty()
        };
        assert_eq!([least - 1, least, most, most + 1].map(is_valid), [false, true, true, false], "{}", key.name);
    }
}
