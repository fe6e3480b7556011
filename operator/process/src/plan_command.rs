//! `ottla-operator plan -f FILE`: prints the plan for resources, without a cluster.

use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use ottla_crds::manifest::{DEFAULT_NAMESPACE, documents};
use ottla_crds::{Kafka, KafkaNodePool};
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::{Answer, Object, Plan, Question, Settings, World, plan_kafka};

use ottla_pki::PrivateKey;

use crate::context::now;

/// Prints the plan of every Kafka resource in the files. The exit code is a failure if any could not be planned.
///
/// # Errors
/// When a file cannot be read, or holds no Kafka resource.
pub(crate) fn print(files: &[PathBuf], settings: &Settings) -> Result<ExitCode> {
    let (mut kafkas, mut pools, mut others) = (Vec::<Kafka>::new(), Vec::<KafkaNodePool>::new(), Vec::new());
    for file in files {
        let what = || format!("read {}", file.display());
        for document in documents(&text(file).with_context(what)?).with_context(what)? {
            match document["kind"].as_str() {
                Some("Kafka") => kafkas.push(serde_json::from_value(document).with_context(what)?),
                Some("KafkaNodePool") => pools.push(serde_json::from_value(document).with_context(what)?),
                // Topics and users are not part of a cluster's plan. Kubernetes objects are kept to answer its
                // questions.
                _ => others.extend(Object::observed(document)),
            }
        }
    }
    if kafkas.is_empty() {
        bail!("there is no Kafka resource in {files:?}");
    }
    let mut code = ExitCode::SUCCESS;
    let mut output = std::io::stdout().lock();
    // Default the namespace, as kubectl would.
    let metadata = kafkas.iter_mut().map(|kafka| &mut kafka.metadata);
    for metadata in metadata.chain(pools.iter_mut().map(|pool| &mut pool.metadata)) {
        metadata.namespace.get_or_insert_with(|| DEFAULT_NAMESPACE.to_owned());
    }
    for kafka in &kafkas {
        let namespace = kafka.namespace();
        let near: Vec<KafkaNodePool> = pools.iter().filter(|pool| pool.namespace() == namespace).cloned().collect();
        let mut world = World::partial();
        let is_near =
            |object: &&Object| object.body["metadata"]["namespace"].as_str().unwrap_or(DEFAULT_NAMESPACE) == namespace;
        others.iter().filter(is_near).for_each(|object| world.insert(object.clone()));
        let (plan, unanswered) = plan(kafka, &near, &mut world, settings)?;
        if plan.objects.is_empty() {
            code = ExitCode::FAILURE;
        }
        let mut text = format!("# Kafka {namespace}/{}\n", kafka.name());
        if !unanswered.is_empty() {
            text.push_str("# Questions that the files do not answer; the plan assumes no for each\n");
        }
        unanswered.iter().for_each(|question| text.push_str(&format!("#   {question}\n")));
        write!(output, "{text}{plan}").context("write the plan")?;
    }
    Ok(code)
}

/// Plans with the objects from the files. Also returns the questions that the files do not answer.
fn plan(
    kafka: &Kafka,
    pools: &[KafkaNodePool],
    world: &mut World,
    settings: &Settings,
) -> Result<(Plan, Vec<Question>)> {
    let mut plan = plan_kafka(kafka, pools, world, settings, now());
    let mut unanswered = Vec::new();
    for _ in 0..ROUNDS_MAX {
        if plan.questions.is_empty() {
            break;
        }
        for question in std::mem::take(&mut plan.questions) {
            match question.unanswered() {
                Some(answer) => {
                    world.learn(question.clone(), answer);
                    unanswered.push(question);
                }
                // The key is never used, so a cheap one will do.
                None => world.learn(question, Answer::PrivateKey(PrivateKey::sample()?)),
            }
        }
        plan = plan_kafka(kafka, pools, world, settings, now());
    }
    Ok((plan, unanswered))
}

fn text(file: &Path) -> Result<String> {
    if file == Path::new("-") {
        let mut text = String::new();
        std::io::stdin().read_to_string(&mut text)?;
        return Ok(text);
    }
    Ok(std::fs::read_to_string(file)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn objects_in_the_files_answer_questions_and_open_ones_are_listed() {
        let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
        let spec = json!({"kafka": {"replicas": 1, "listeners": [listener], "storage": {"type": "ephemeral"}}});
        let kafka = Kafka::new(DEFAULT_NAMESPACE, "my-cluster", spec);
        let (answered, unanswered) = plan(&kafka, &[], &mut World::partial(), &Settings::default()).unwrap();
        let service = "is there a Service my-cluster-kafka-bootstrap?";
        assert!(!answered.actions.is_empty() && unanswered.iter().any(|question| question.to_string() == service));

        let stranger = json!({"kind": "Service", "metadata": {"name": "my-cluster-kafka-bootstrap"}});
        let mut world = World::partial();
        world.insert(Object::observed(stranger).unwrap());
        let (answered, unanswered) = plan(&kafka, &[], &mut world, &Settings::default()).unwrap();
        assert!(answered.actions.is_empty() && !unanswered.iter().any(|question| question.to_string() == service));
        assert_eq!(answered.status["conditions"][0]["reason"], "ForeignObject");
    }
}
