//! `ottla-operator plan -f FILE`: prints the plan for resources, without a cluster.

use std::fmt::Write as _;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use ottla_connect_plan::model::Connector;
use ottla_connect_plan::{Inputs, plan_workers, validate};
use ottla_crds::manifest::{DEFAULT_NAMESPACE, documents};
use ottla_crds::{Kafka, KafkaConnector, KafkaNodePool, Kind, ServerResource, WorkerResource};
use ottla_http_plan::{kafka_of, plan_servers};
use ottla_pki::PrivateKey;
use ottla_plan::platform::Platform;
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::{Answer, Object, Plan, Settings, World, plan_kafka};
use serde_json::Value;

use crate::context::now;
use crate::owner::Owner;

/// The contents of the files.
#[derive(Default)]
struct Documents {
    kafkas: Vec<Kafka>,
    pools: Vec<KafkaNodePool>,
    workers: Vec<WorkerResource>,
    connectors: Vec<KafkaConnector>,
    servers: Vec<ServerResource>,
    /// Kubernetes objects, which answer the questions of plans.
    objects: Vec<Object>,
}

/// Prints the plan of every cluster of brokers, workers or servers in the files, and the configuration of every connector. The
/// exit code is a failure if any could not be planned.
///
/// # Errors
/// When a file cannot be read, or holds nothing to plan.
pub(crate) fn print(files: &[PathBuf], settings: &Settings) -> Result<ExitCode> {
    let mut documents = Documents::default();
    for file in files {
        text(file).and_then(|text| documents.add(&text)).with_context(|| format!("read {}", file.display()))?;
    }
    let plans = documents.plans(settings)?;
    if plans.is_empty() {
        bail!("there is no Kafka resource in {files:?}, and none of Connect, MirrorMaker, a bridge or a registry");
    }
    let mut output = std::io::stdout().lock();
    plans.iter().try_for_each(|plan| output.write_all(plan.text.as_bytes())).context("write the plan")?;
    Ok(if plans.iter().all(|plan| plan.is_accepted) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// The plan of one resource.
struct Printed {
    text: String,
    is_accepted: bool,
}

impl Documents {
    fn add(&mut self, text: &str) -> Result<()> {
        for mut document in documents(text)? {
            // Default the namespace, as kubectl would.
            if let Some(metadata) = document.get_mut("metadata").and_then(Value::as_object_mut) {
                metadata.entry("namespace").or_insert_with(|| DEFAULT_NAMESPACE.into());
            }
            match document["kind"].as_str().and_then(Kind::from_name) {
                Some(Kind::Kafka) => self.kafkas.push(serde_json::from_value(document)?),
                Some(Kind::KafkaNodePool) => self.pools.push(serde_json::from_value(document)?),
                Some(Kind::KafkaConnector) => self.connectors.push(serde_json::from_value(document)?),
                Some(kind) if Kind::WORKERS.contains(&kind) => self.workers.push(serde_json::from_value(document)?),
                Some(kind) if Kind::SERVERS.contains(&kind) => self.servers.push(serde_json::from_value(document)?),
                // Topics and users are not part of a plan.
                _ => self.objects.extend(Object::observed(document)),
            }
        }
        Ok(())
    }

    fn plans(&self, settings: &Settings) -> Result<Vec<Printed>> {
        let mut plans = Vec::new();
        for kafka in &self.kafkas {
            let pools: Vec<_> =
                self.pools.iter().filter(|pool| pool.namespace() == kafka.namespace()).cloned().collect();
            plans.push(self.plan(kafka.into(), &|world| plan_kafka(kafka, &pools, world, settings, now()))?);
        }
        let others: Vec<&WorkerResource> = self.workers.iter().collect();
        for resource in &self.workers {
            let plan = |world: &World| {
                let password = ottla_pki::random_password;
                plan_workers(&Inputs { resource, others: &others, world, settings, now: now(), password }).plan
            };
            let mut printed = self.plan(resource.into(), &plan)?;
            let (workers, _) = validate::workers(resource, &others, &Platform::default(), settings);
            printed.text.extend(workers.iter().flat_map(|workers| &workers.connectors).map(configuration));
            plans.push(printed);
        }
        let others = &Vec::from_iter(&self.servers);
        for resource in &self.servers {
            let is_named =
                |kafka: &&Kafka| kafka.namespace() == resource.namespace() && Some(kafka.name()) == kafka_of(resource);
            let (kafka, password) = (self.kafkas.iter().find(is_named), ottla_pki::random_password);
            let plan = |world: &World| {
                let inputs = ottla_http_plan::Inputs { resource, others, kafka, world, settings, now: now(), password };
                plan_servers(&inputs).plan
            };
            let printed = self.plan(resource.into(), &plan)?;
            // A registry that waits for its Kafka has no objects yet.
            plans.push(Printed { is_accepted: !printed.text.contains("#   Stalled=True"), ..printed });
        }
        for resource in &self.connectors {
            let (connector, findings) = validate::connector(resource);
            let mut text = format!("# {}\n", Owner::from(resource));
            for (title, findings) in [("Rejected", &findings.refusals), ("Warning", &findings.warnings)] {
                text.extend(findings.iter().map(|one| format!("#   {title} {} {}\n", one.reason.name(), one.message)));
            }
            text.extend(connector.iter().map(configuration));
            plans.push(Printed { text, is_accepted: connector.is_some() });
        }
        Ok(plans)
    }

    /// Plans with the objects from the files, and lists the questions that they do not answer.
    fn plan(&self, owner: Owner<'_>, make: &dyn Fn(&World) -> Plan) -> Result<Printed> {
        let mut world = World::partial();
        let near = self.objects.iter().filter(|object| object.body["metadata"]["namespace"] == owner.namespace());
        near.for_each(|object| world.insert(object.clone()));
        let (mut plan, mut unanswered) = (make(&world), String::new());
        for _ in 0..ROUNDS_MAX {
            if plan.questions.is_empty() {
                break;
            }
            for question in std::mem::take(&mut plan.questions) {
                match question.unanswered() {
                    Some(answer @ Answer::MetricsRules(_)) => world.learn(question, answer),
                    Some(answer) => {
                        writeln!(unanswered, "#   {question}")?;
                        world.learn(question, answer);
                    }
                    // The key is never used, so a cheap one will do.
                    None => world.learn(question, Answer::PrivateKey(PrivateKey::sample()?)),
                }
            }
            plan = make(&world);
        }
        if !unanswered.is_empty() {
            unanswered.insert_str(0, "# Questions that the files do not answer; the plan assumes no for each\n");
        }
        Ok(Printed { text: format!("# {owner}\n{unanswered}{plan}"), is_accepted: !plan.objects.is_empty() })
    }
}

/// Formats the configuration of a connector as comments, so that the output remains a list of Kubernetes objects.
fn configuration(connector: &Connector) -> String {
    let mut text = format!("# Connector {}\n", connector.name);
    text.extend(connector.config.iter().map(|(key, value)| format!("#   {key:?}: {value:?}\n")));
    text
}

fn text(file: &Path) -> Result<String> {
    Ok(if file == Path::new("-") { ottla_text::read_from(std::io::stdin()) } else { ottla_text::read(file) }?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(text: &str) -> String {
        let mut documents = Documents::default();
        documents.add(text).unwrap();
        documents.plans(&Settings::default()).unwrap().into_iter().map(|plan| plan.text).collect()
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
