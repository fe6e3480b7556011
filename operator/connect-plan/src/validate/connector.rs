//! Reads a KafkaConnector, and the fields that the connectors of a mirror share with it.

use ottla_crds::Kind;
use ottla_crds::raw::KafkaConnector;
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_plan::validate::{check_spec, unread};

use super::{required, settings};
use crate::model::{AutoRestart, Connector, Properties, State};

/// Validates a KafkaConnector. Returns no connector if the resource is refused. Only a worker knows the settings of a
/// class, so they are not checked here.
pub fn connector(resource: &KafkaConnector) -> (Option<Connector>, Findings) {
    let (subject, mut findings) = (&Subject::Connector, Findings::default());
    check_spec(resource.spec.json(), Kind::KafkaConnector, subject, &mut findings);
    if !findings.refusals.is_empty() {
        return (None, findings);
    }
    let document = Document::new("spec", resource.spec.json());
    let spec = document.place();
    let why = "name one of the classes in status.connectorPlugins of the KafkaConnect";
    let class = required(&spec.field("class"), why, subject, &mut findings);
    let connector = read(&spec, resource.name(), class.trim(), subject, &mut findings);
    if !findings.refusals.is_empty() {
        return (None, findings);
    }
    unread::report_with(&document, &[], &[], subject, &mut findings);
    (Some(connector), findings)
}

/// Reads the section of a connector whose name and class are known.
pub(super) fn read(
    place: &Place<'_>,
    name: &str,
    class: &str,
    subject: &Subject,
    findings: &mut Findings,
) -> Connector {
    let place = place.enter();
    let mut config_map = |section: &str, field: &str| {
        let reference = place.field(section).field(field);
        reference.is_present().then(|| super::object_name(&reference.field("name"), "ConfigMap", subject, findings))
    };
    Connector {
        name: name.to_owned(),
        list_offsets_to: config_map("listOffsets", "toConfigMap"),
        alter_offsets_from: config_map("alterOffsets", "fromConfigMap"),
        config: config(&place, name, class, subject, findings),
        state: state(&place, subject, findings),
        auto_restart: auto_restart(&place.field("autoRestart"), subject, findings),
    }
}

/// Returns the complete configuration. The fields take precedence over the same settings in `config`, which are often
/// left over from a REST request.
fn config(place: &Place<'_>, name: &str, class: &str, subject: &Subject, findings: &mut Findings) -> Properties {
    let mut config = settings::read(&place.field("config"), |_| None, subject, findings);
    let tasks_max = place.field("tasksMax").whole();
    if let Some(number) = tasks_max.filter(|number| i32::try_from(*number).is_err()) {
        findings.refuse(
            subject,
            place.field("tasksMax").path(),
            format!("must be at most {} (got {number})", i32::MAX),
        );
    }
    let fields = [
        ("name", "the name of the connector is", Some(name.to_owned())),
        ("connector.class", "the class of the connector is", Some(class.to_owned())),
        ("tasks.max", "the field tasksMax is", tasks_max.map(|number| number.to_string())),
        ("connector.plugin.version", "the field version is", super::optional(&place.field("version"))),
    ];
    for (key, source, value) in fields {
        let Some(value) = value else { continue };
        if config.insert(key.to_owned(), value.clone()).is_some_and(|replaced| replaced != value) {
            let message = format!("{} has no effect: {source} {value}", place.field("config").field(key).path());
            findings.warn(subject, Reason::ForbiddenConfiguration, message);
        }
    }
    config
}

fn state(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> State {
    let (field, older) = (place.field("state"), place.field("pause"));
    let is_paused = older.flag();
    let state = match field.text() {
        Some("paused") => State::Paused,
        Some("stopped") => State::Stopped,
        None if is_paused == Some(true) => State::Paused,
        _ => State::Running,
    };
    if is_paused.is_some_and(|is_paused| is_paused != (state == State::Paused)) {
        let message = format!("{} has no effect: {} takes precedence", older.path(), field.path());
        findings.warn(subject, Reason::UnsupportedFields, message);
    }
    state
}

/// Reads `autoRestart`. As in Strimzi, an empty section enables restarts.
fn auto_restart(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Option<AutoRestart> {
    let limit = place.enter().field("maxRestarts");
    let restarts_max = limit.whole().map(|number| {
        if number < 0 {
            let message =
                format!("{} is {number}, which allows no restart; leave it out for unlimited restarts", limit.path());
            findings.warn(subject, Reason::Configuration, message);
        }
        u32::try_from(number.max(0)).unwrap_or(u32::MAX)
    });
    let is_enabled = place.field("enabled").flag().unwrap_or(place.is_present());
    is_enabled.then_some(AutoRestart { restarts_max })
}
