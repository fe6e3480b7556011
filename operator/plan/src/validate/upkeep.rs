//! Reads `spec.cruiseControl.autoRebalance` and the annotations that control healing.

use std::collections::BTreeMap;

use ottla_crds::Kind;
use ottla_crds::raw::Kafka;
use ottla_model::document::{Place, plain_text};
use ottla_model::finding::{Findings, Reason, Subject};

use crate::upkeep::{Graces, HEALING, HEALING_GRACES, Healing, Mode, Upkeep};

/// The bounds of the interval between observations. Each costs a few requests to every broker.
const INTERVAL_MS_MIN: i64 = 1_000;
const INTERVAL_MS_MAX: i64 = 30_000;
/// The longest grace period, a year. It keeps sums of times from overflowing.
const GRACE_MS_MAX: i64 = 365 * 24 * 3_600_000;

/// Reads the settings. The facts about brokers are added later.
pub(super) fn read(kafka: &Kafka, spec: &Place<'_>, findings: &mut Findings) -> Upkeep {
    let mut graces = Graces::default();
    read_graces(kafka.annotation(HEALING_GRACES).unwrap_or_default(), &mut graces, findings);
    let shortest = named(&mut graces).into_iter().map(|(_, grace)| *grace).min().unwrap_or(INTERVAL_MS_MAX);
    let leaders = kafka.spec.cluster().setting("auto.leader.rebalance.enable").and_then(plain_text);
    Upkeep {
        cluster: kafka.name().to_owned(),
        namespace: kafka.namespace().to_owned(),
        owner: super::owner(&kafka.metadata, Kind::Kafka),
        modes: modes(&spec.field("cruiseControl").field("autoRebalance"), findings),
        healing: healing(kafka.annotation(HEALING), findings),
        graces,
        evens_leaders: !leaders.is_some_and(|text| text.trim().eq_ignore_ascii_case("false")),
        interval_ms: (shortest / 2).clamp(INTERVAL_MS_MIN, INTERVAL_MS_MAX),
        ..Upkeep::default()
    }
}

fn modes(list: &Place<'_>, findings: &mut Findings) -> BTreeMap<Mode, Option<String>> {
    let mut modes = BTreeMap::new();
    for element in list.enter().elements() {
        let (place, template) = (element.field("mode"), element.field("template").enter().field("name").text());
        let name = place.text();
        let Some(mode) = Mode::ALL.into_iter().find(|mode| Some(mode.name()) == name) else { continue };
        if modes.contains_key(&mode) {
            let message = format!(
                "{}: each mode may be listed once (got {} again); the first entry is used, so remove this one",
                place.path(),
                mode.name()
            );
            findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
        }
        modes.entry(mode).or_insert_with(|| template.map(str::to_owned));
    }
    modes
}

fn healing(annotation: Option<&str>, findings: &mut Findings) -> Healing {
    match annotation {
        None | Some("automatic") => Healing::Automatic,
        Some("propose") => Healing::Propose,
        Some("off") => Healing::Off,
        // Whoever sets the annotation most likely wants less than the default.
        Some(other) => {
            let message = format!(
                "the annotation {HEALING} must be automatic, propose or off (got \"{other}\"); propose applies until it is corrected"
            );
            findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
            Healing::Propose
        }
    }
}

fn read_graces(text: &str, graces: &mut Graces, findings: &mut Findings) {
    for entry in text.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
        let (name, value) = entry.split_once('=').unwrap_or((entry, ""));
        let names = named(graces).map(|(name, _)| name).join(", ");
        let grace = named(graces).into_iter().find(|(known, _)| *known == name.trim());
        match grace.zip(duration_ms(value.trim())) {
            Some(((_, grace), value)) => *grace = value,
            None => {
                let message = format!(
                    "the annotation {HEALING_GRACES} must list entries such as broker=90m, with one of the names {names}, the unit \
                     s, m, h or d, and at most a year (got \"{entry}\"); this entry is ignored"
                );
                findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
            }
        }
    }
}

/// Returns the grace periods with their names in the annotation.
fn named(graces: &mut Graces) -> [(&'static str, &mut i64); 8] {
    [
        ("volume", &mut graces.volume_ms),
        ("replacement", &mut graces.replacement_ms),
        ("broker", &mut graces.broker_ms),
        ("directory", &mut graces.directory_ms),
        ("full", &mut graces.full_ms),
        ("racks", &mut graces.racks_ms),
        ("imbalance", &mut graces.imbalance_ms),
        ("rest", &mut graces.rest_ms),
    ]
}

fn duration_ms(text: &str) -> Option<i64> {
    let units = [('s', 1_000), ('m', 60_000), ('h', 3_600_000), ('d', 86_400_000)];
    let (number, unit_ms) = units.into_iter().find_map(|(unit, ms)| Some((text.strip_suffix(unit)?, ms)))?;
    Some(i64::from(number.parse::<u32>().ok()?) * unit_ms).filter(|ms| *ms <= GRACE_MS_MAX)
}
