//! The settings of share groups.

use ottla_config::broker::delivery::OffsetReset;
use ottla_vocabulary::Duration;

#[test]
fn durations_are_read_as_java_reads_them() {
    let duration = |text: &str| OffsetReset::parse(&format!("by_duration:{text}"));
    assert_eq!(duration("P1DT2h3M4.5S"), Some(OffsetReset::ByDuration(Duration::from_millis(93_784_500))));
    for invalid in ["P", "PT", "P1DT", "PT1.5H", "PT-1S", "P1M", "PT1S1H", "1H"] {
        assert_eq!(duration(invalid), None, "{invalid}");
    }
}
