//! `ottla-operator plan -f FILE`: prints the plan for resources, without a cluster. `ottla_local::check` makes the plans,
//! as it does for `ottla check`.

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use ottla_connect_plan::model::Connector;
use ottla_connect_plan::validate;
use ottla_crds::raw::KafkaConnector;
use ottla_crds::{CommonStatus, Kind, Part, Status};
use ottla_local::check::{Planned, check};
use ottla_local::manifests::{Level, Manifests, Sources, escaped, survey};
use ottla_model::condition;
use ottla_plan::Settings;

use crate::owner::Owner;

/// The plan of one resource.
struct Printed {
    text: String,
    is_accepted: bool,
}

/// Prints the plan of every cluster of brokers, workers or servers in the files, and the configuration of every connector. The
/// exit code is a failure if a document is invalid, or a resource could not be planned.
///
/// # Errors
/// When the files hold nothing to plan.
pub(crate) fn print(files: &[PathBuf], namespace: Option<&str>, settings: &Settings) -> Result<ExitCode> {
    let manifests = survey(&Sources::new(files, namespace));
    manifests.remarks.iter().for_each(|remark| eprintln!("{remark}"));
    let is_valid = manifests.remarks.iter().all(|remark| remark.level < Level::Error);
    let plans = plans(&manifests, settings)?;
    if plans.is_empty() && is_valid {
        bail!("there is no Kafka resource in {files:?}, and none of Connect, MirrorMaker, a bridge or a registry");
    }
    let mut output = std::io::stdout().lock();
    plans.iter().try_for_each(|plan| output.write_all(plan.text.as_bytes())).context("write the plan")?;
    Ok(if is_valid && plans.iter().all(|plan| plan.is_accepted) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn plans(manifests: &Manifests, settings: &Settings) -> Result<Vec<Printed>> {
    let plans = check(manifests, settings)?.plans.into_iter().map(of_plan);
    Ok(plans.chain(manifests.connectors.iter().map(of_connector)).collect())
}

fn of_plan(Planned { kind, resource, mut plan, unanswered, connectors }: Planned) -> Printed {
    let mut text = format!("# {resource}\n");
    if !unanswered.is_empty() {
        text += "# Questions that the files do not answer; the plan assumes no for each\n";
    }
    text.extend(unanswered.iter().map(|question| format!("#   {}\n", escaped(&question.to_string()))));
    // The messages quote the manifest, and must stay comments.
    CommonStatus::edit(&mut plan.status, |status| {
        for condition in status.conditions.iter_mut().flatten() {
            condition.message = condition.message().map(escaped);
        }
    });
    plan.notes.iter_mut().for_each(|note| *note = escaped(note));
    text += &plan.to_string();
    text.extend(connectors.iter().map(configuration));
    // A registry that waits for its Kafka has no objects yet.
    let is_accepted = match Kind::SERVERS.contains(&kind) {
        true => CommonStatus::decode(&plan.status).condition(condition::STALLED).is_none(),
        false => !plan.objects.is_empty(),
    };
    Printed { text, is_accepted }
}

fn of_connector(resource: &KafkaConnector) -> Printed {
    let (connector, findings) = validate::connector(resource);
    let mut text = format!("# {}\n", Owner::from(resource));
    for (title, findings) in [("Rejected", &findings.refusals), ("Warning", &findings.warnings)] {
        text.extend(
            findings.iter().map(|one| format!("#   {title} {} {}\n", one.reason.name(), escaped(&one.message))),
        );
    }
    text.extend(connector.iter().map(configuration));
    Printed { text, is_accepted: connector.is_some() }
}

/// Formats the configuration of a connector as comments, so that the output remains a list of Kubernetes objects.
fn configuration(connector: &Connector) -> String {
    let mut text = format!("# Connector {}\n", escaped(&connector.name));
    text.extend(connector.config.iter().map(|(key, value)| format!("#   {key:?}: {value:?}\n")));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(text: &str) -> String {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text.replace("{kind: Kafka", "{apiVersion: kafka.strimzi.io/v1, kind: Kafka")).unwrap();
        let plans = plans(&survey(&Sources::new(&[file.path().to_owned()], None)), &Settings::default());
        plans.unwrap().into_iter().map(|plan| plan.text).collect()
    }

    #[test]
    fn objects_in_the_files_answer_questions_and_open_ones_are_listed() {
        let kafka = "{kind: Kafka, metadata: {name: my-cluster}, spec: {kafka: {replicas: 1, storage: {type: ephemeral}, \
                     listeners: [{name: plain, port: 9092, type: internal, tls: false}]}}}";
        let (question, action) = ("is there a Service my-cluster-kafka-bootstrap?", "#   apply ");
        let alone = plan(kafka);
        assert!(alone.contains(question) && alone.contains(action), "{alone}");

        let refused = plan(&format!("{kafka}\n---\n{{kind: Service, metadata: {{name: my-cluster-kafka-bootstrap}}}}"));
        assert!(!refused.contains(question) && !refused.contains(action), "{refused}");
        assert!(refused.contains("NotReady=True ForeignObject"), "{refused}");
    }

    #[test]
    fn workers_and_connectors_are_planned() {
        let text = plan(
            "{kind: KafkaMirrorMaker2, metadata: {name: m}, spec: {replicas: 1, connectCluster: b, \
             clusters: [{alias: a, bootstrapServers: 'a:1'}, {alias: b, bootstrapServers: 'b:1'}], \
             mirrors: [{sourceCluster: a, targetCluster: b, sourceConnector: {}}]}}\n---\n\
             {kind: KafkaConnector, metadata: {name: c}, spec: {class: Sink, config: {topics: t}}}",
        );
        for line in [
            "# KafkaMirrorMaker2 default/m",
            "#   apply    StatefulSet m-mirrormaker2",
            "# Connector a->b.MirrorSourceConnector",
            "# KafkaConnector default/c",
            "#   \"topics\": \"t\"",
        ] {
            assert!(text.lines().any(|present| present == line), "{line} is missing:\n{text}");
        }
    }
}
