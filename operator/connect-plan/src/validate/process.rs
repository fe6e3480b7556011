//! Reads the sections about a worker's process: its image, JVM, logging, metrics, tracing and external configuration.

use k8s_openapi::api::core::v1 as core;
use ottla_config::log4j::Log4j;
use ottla_crds::Kind;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason};
use ottla_plan::image::Image;
use ottla_plan::validate::template;
use serde_json::Value;

use super::{WORKERS, optional, required};
use crate::model::{ConfigMapEntry, Jmx, JvmOptions, Logging, Metrics, Properties};

/// The first Strimzi release whose images read the worker's settings from a file rather than from variables.
const STRIMZI_MIN: [u32; 2] = [0, 46];
/// The oldest Kafka release in the images of that Strimzi release.
const KAFKA_MIN: [u32; 2] = [3, 9];

/// The keys with which manifests for Log4j 1 set the root logger's level.
const ROOT_LOGGERS: [&str; 3] = ["connect.root.logger.level", "mirrormaker.root.logger", "log4j.rootLogger"];

/// Reads the user's image. The images of the two older kinds hold other programs, and stay unread.
pub(super) fn image(kind: Kind, spec: &Place<'_>, findings: &mut Findings) -> Option<String> {
    if matches!(kind, Kind::KafkaMirrorMaker | Kind::KafkaConnectS2I) {
        return None;
    }
    let place = spec.field("image");
    let image = place.text().filter(|image| !image.is_empty())?;
    let parsed = Image::parse(image);
    if is_replaced(image) {
        let message = format!(
            "{} has no effect: images of Strimzi before 0.46 cannot read the configuration (got {image}); the operator's \
             image is used",
            place.path()
        );
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
        return None;
    }
    let version = spec.field("version");
    let old_version =
        version.peek().and_then(Value::as_str).filter(|text| release(text).is_some_and(|release| release < KAFKA_MIN));
    let sign = old_version.map(|text| format!("{} is {text}", version.path()));
    if let Some(sign) =
        sign.or_else(|| (is_old(parsed) && parsed.has_strimzis_tag()).then(|| format!("the tag is {}", parsed.tag)))
    {
        let message = format!(
            "{sign}, so {} may be based on Strimzi before 0.46, whose images cannot read the configuration; if the \
             workers do not start, rebuild the image on Ottla's connect image, or list its plugins in spec.build",
            place.path()
        );
        findings.warn(WORKERS, Reason::KafkaVersion, message);
    }
    Some(image.to_owned())
}

/// Returns whether the operator's image replaces this one. A custom image stays, since it may have been rebuilt.
pub(crate) fn is_replaced(image: &str) -> bool {
    is_old(Image::parse(image)) && is_plain(image)
}

fn is_old(image: Image<'_>) -> bool {
    image.is_strimzis() && release(image.tag).is_some_and(|release| release < STRIMZI_MIN)
}

/// Returns whether an image is Strimzi's own, or a copy under the same name. Any other may have plugins.
pub(crate) fn is_plain(image: &str) -> bool {
    let parsed = Image::parse(image);
    parsed.is_strimzis()
        && match parsed.name {
            "kafka" | "strimzi-kafka" => true,
            name => name == "kafka-connect" && image.contains("strimzi/"),
        }
}

/// Parses the first two numbers of a version or an image tag.
fn release(text: &str) -> Option<[u32; 2]> {
    let mut numbers = text.split(['.', '-']).map(|part| part.parse().ok());
    Some([numbers.next()??, numbers.next()??])
}

/// Reads whether records are traced.
pub fn tracing(place: &Place<'_>, findings: &mut Findings) -> bool {
    let kind = place.field("type");
    if kind.text() == Some("jaeger") {
        let message = format!(
            "{} has no effect: Jaeger's client library is discontinued; use opentelemetry, which Jaeger accepts",
            kind.path()
        );
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
    }
    kind.text() == Some("opentelemetry")
}

/// Reads `jvmOptions`.
pub(super) fn jvm(place: &Place<'_>, findings: &mut Findings) -> JvmOptions {
    let place = place.enter();
    let mut heap = |name: &str| {
        let place = place.field(name);
        let text = place.text()?;
        let bytes = heap_bytes(text);
        if bytes.is_none() {
            findings.refuse(
                WORKERS,
                place.path(),
                format!("must be a size in Java's notation, such as 512m or 2g (got {text:?})"),
            );
        }
        Some((text.to_owned(), bytes?))
    };
    let (initial, max) = (heap("-Xms"), heap("-Xmx"));
    if let (Some((initial, initial_bytes)), Some((max, max_bytes))) = (&initial, &max)
        && max_bytes < initial_bytes
    {
        findings.refuse(
            WORKERS,
            place.field("-Xms").path(),
            format!("must not exceed -Xmx, which is {max} (got {initial})"),
        );
    }
    let property = |property: &Place<'_>| {
        let name = required(&property.field("name"), "a system property needs a name", WORKERS, findings);
        (name, optional(&property.field("value")).unwrap_or_default())
    };
    JvmOptions {
        heap_initial: initial.map(|(text, _)| text),
        heap_max: max.map(|(text, _)| text),
        advanced: place.field("-XX").keys(),
        logs_collections: place.field("gcLoggingEnabled").flag().unwrap_or(false),
        system_properties: place.field("javaSystemProperties").enter().elements().iter().map(property).collect(),
    }
}

fn heap_bytes(text: &str) -> Option<u64> {
    let text = text.to_ascii_lowercase();
    let units = [("k", 10), ("m", 20), ("g", 30), ("", 0)];
    let (digits, shift) = units.into_iter().find_map(|(unit, shift)| Some((text.strip_suffix(unit)?, shift)))?;
    digits.parse::<u64>().ok()?.checked_mul(1 << shift)
}

/// Reads `jmxOptions`. An empty section opens the port without a password.
pub(super) fn jmx(place: &Place<'_>) -> Option<Jmx> {
    let has_password = place.enter().field("authentication").field("type").text().is_some();
    place.is_present().then_some(Jmx { has_password })
}

/// Reads `logging`.
pub fn logging(place: &Place<'_>, findings: &mut Findings) -> Logging {
    if place.field("type").text() != Some("external") {
        return Logging::Inline(loggers(&place.field("loggers"), findings));
    }
    let older = place.field("name");
    if older.is_present() && !place.field("valueFrom").is_present() {
        let config_map = super::object_name(&older, "ConfigMap", WORKERS, findings);
        return Logging::External(ConfigMapEntry { config_map, key: "log4j.properties".to_owned() });
    }
    Logging::External(config_map_entry(place, findings))
}

/// Reads inline loggers, and converts the levels of Log4j 1 to Log4j 2.
fn loggers(place: &Place<'_>, findings: &mut Findings) -> Properties {
    let (mut converted, mut current) = (Properties::new(), Properties::new());
    for (key, value) in place.keys() {
        let is_root = ROOT_LOGGERS.contains(&key.as_str());
        if !is_root && !key.starts_with("log4j.") {
            current.insert(key, value);
            continue;
        }
        let setting = (if is_root { "log4j.rootLogger" } else { key.as_str() }, value.as_str());
        let mut read = Log4j::read(&[setting].into_iter().collect(), &|_| None);
        match read.levels.0.pop_first().map(|(logger, level)| (logger, level.name().to_owned())) {
            Some((_, level)) if is_root => drop(converted.insert("rootLogger.level".to_owned(), level)),
            Some((logger, level)) => {
                let id = logger.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
                converted.extend([(format!("logger.{id}.name"), logger), (format!("logger.{id}.level"), level)]);
            }
            None => {
                let other = "only plain levels are converted from Log4j 1; use the keys of Log4j 2";
                let why = read.invalid.pop().map_or_else(|| other.to_owned(), |(_, why)| format!("it {why}"));
                let message = format!("{} has no effect: {why}", place.path().field(&key));
                findings.warn(WORKERS, Reason::UnsupportedFields, message);
            }
        }
    }
    converted.append(&mut current);
    converted
}

/// Reads `metricsConfig`, or else the older `metrics`.
pub fn metrics(spec: &Place<'_>, findings: &mut Findings) -> Option<Metrics> {
    let place = spec.field("metricsConfig");
    match place.field("type").text() {
        None => spec.field("metrics").take().cloned().map(Metrics::InlineExporter),
        Some("strimziMetricsReporter") => {
            let patterns = place.field("values").field("allowList").enter().elements();
            Some(Metrics::Reporter { allow_list: patterns.iter().filter_map(optional).collect() })
        }
        Some(_) => Some(Metrics::Exporter(config_map_entry(&place, findings))),
    }
}

/// Reads the `valueFrom` of a section.
pub fn config_map_entry(section: &Place<'_>, findings: &mut Findings) -> ConfigMapEntry {
    let place = section.field("valueFrom").field("configMapKeyRef");
    if !place.is_present() {
        findings.refuse(WORKERS, place.path(), "is missing: this type reads its configuration from a ConfigMap");
        return ConfigMapEntry { config_map: String::new(), key: String::new() };
    }
    // The default is accepted without a word. `optional: true` stays unread, and is reported.
    if place.field("optional").peek().is_some_and(|optional| optional == false) {
        place.field("optional").take();
    }
    ConfigMapEntry {
        config_map: super::object_name(&place.field("name"), "ConfigMap", WORKERS, findings),
        key: required(&place.field("key"), "name the entry of the ConfigMap", WORKERS, findings),
    }
}

/// Reads the variables and volumes of `externalConfiguration`.
pub(super) fn external(
    kind: Kind,
    spec: &Place<'_>,
    findings: &mut Findings,
) -> (Vec<core::EnvVar>, Vec<core::Volume>) {
    if kind == Kind::KafkaMirrorMaker {
        return Default::default();
    }
    let place = spec.field("externalConfiguration").enter();
    let (variables, volumes) = (place.field("env"), place.field("volumes"));
    let mut check_one_of = |place: &Place<'_>, [one, other]: [&str; 2]| {
        if place.field(one).is_present() == place.field(other).is_present() {
            findings.refuse(WORKERS, place.path(), format!("must have either {one} or {other}"));
        }
    };
    for variable in variables.elements() {
        check_one_of(&variable.field("valueFrom"), ["secretKeyRef", "configMapKeyRef"]);
    }
    volumes.elements().iter().for_each(|volume| check_one_of(volume, ["secret", "configMap"]));
    let mut names = Vec::new();
    for volume in volumes.elements() {
        super::plugins::directory(&volume.field("name"), &mut names, findings);
    }
    let variables = template::taken(&variables, WORKERS, findings).unwrap_or_default();
    (variables, template::taken(&volumes, WORKERS, findings).unwrap_or_default())
}
