//! Commits with mistakes, and one whose restarts are forecast.

use std::net::TcpListener;

use anyhow::{Context, Result, ensure};
use ottla_test_end_to_end::load::{TOPIC, pods, uids};
use ottla_test_end_to_end::namespace::condition;

use crate::site::{DEPENDENTS, KAFKA, Site, edit, until, with_setting};

pub(crate) fn wrong_port(site: &mut Site) -> Result<()> {
    let refusal = site.namespace.apply(&edit(&site.manifest, "port: 9093", "port: abc")?).err();
    let refusal = format!("{:#}", refusal.context("the API server has accepted it")?);
    ensure!(refusal.contains("spec.kafka.listeners[0].port"), "{refusal}");
    site.await_status("the status has its figures", |status| {
        status["offlinePartitions"] == 0 && status["quorumLeader"].is_number() && status["clusterCaExpiry"].is_string()
    })?;
    until("the plugin can check everything", || {
        let status = site.kubectl("ottla status --output json")?;
        ensure!(!status.contains("unchecked"), "{status}");
        Ok(())
    })
}

pub(crate) fn prune_most_topics(site: &mut Site) -> Result<()> {
    let names = Vec::from_iter((1..=24).map(|number| format!("shop-{number}")));
    let topics = create_topics(site, &names)?;
    let forecast = forecast_prune(site, &topics)?;
    ensure!(forecast.len() == 24 && forecast.iter().all(|line| line.contains("the prune waits")), "{forecast:?}");
    site.kubectl(&format!("delete kafkatopic {}", names.join(" ")))?;
    let message = site.await_reason(KAFKA, "True", "PruneWaiting", "24 topics")?;
    site.await_event("PruneWaiting", "24 topics")?;
    site.await_line("status", &["24 topics", "approval"])?;
    let listed = site.follow(&message, "kubectl get")?;
    ensure!(names.iter().all(|name| listed.contains(name)), "{listed}");

    site.namespace.apply(&topics)?;
    site.await_end_of("PruneWaiting")?;
    let deleted = site.kubectl("ottla topics list --deleted")?;
    ensure!(!deleted.contains("shop-"), "{deleted}");
    check_record(site, "shop-24")
}

pub(crate) fn prune_one_topic(site: &mut Site) -> Result<()> {
    let topic = create_topics(site, &["orders".to_owned()])?;
    let forecast = forecast_prune(site, &topic)?;
    site.kubectl("delete kafkatopic orders")?;
    let message = site.await_event("TopicsDeleted", "orders")?;
    ensure!(forecast == ["delete topic orders its KafkaTopic is pruned, and it has records"], "{forecast:?}");
    let author = format!("KafkaTopic {}/orders", site.namespace.name());
    site.await_line("audit --topic orders", &["Deleted topic", &author])?;
    site.await_line("topics restore orders --dry-run", &["can be restored"])?;
    site.follow(&message, "topics restore")?;
    site.namespace.apply(&topic)?;
    site.namespace.wait_ready("kafkatopic/orders")?;
    check_record(site, "orders")
}

pub(crate) fn restart_as_forecast(site: &mut Site) -> Result<()> {
    let (commit, before) = (with_setting(&site.manifest, "num.partitions: 4")?, pods(&site.namespace));
    std::fs::write(site.folder.path().join("commit.yaml"), &commit)?;
    let forecast = site.kubectl("ottla diff commit.yaml")?;
    ensure!(site.namespace.get(KAFKA)?["spec"]["kafka"]["config"]["num.partitions"].is_null(), "diff has applied it");

    site.namespace.apply(&commit)?;
    site.manifest = commit;
    site.await_reason(KAFKA, "True", "ConfigChangeRequiresRestart", "num.partitions")?;
    let mut alarm = None;
    until("the roll has ended", || {
        let kafka = site.namespace.get(KAFKA)?;
        alarm = alarm.take().or(condition(&kafka, "Ready").filter(|ready| ready["status"] != "True").cloned());
        ensure!(kafka["status"]["observedGeneration"] == kafka["metadata"]["generation"], "{}", kafka["status"]);
        Ok(())
    })?;
    ensure!(alarm.is_none(), "an ordinary roll has made the Kafka unready: {alarm:?}");
    for (name, pod) in pods(&site.namespace) {
        let is_forecast = forecast.lines().any(|line| line.contains(&name) && line.contains("num.partitions"));
        let is_new = pod["metadata"]["uid"] != before[&name]["metadata"]["uid"];
        ensure!(is_forecast && is_new, "{name} is new: {is_new}, and the forecast was:\n{forecast}");
    }
    Ok(())
}

pub(crate) fn missing_image(site: &mut Site) -> Result<()> {
    // A registry that closes every connection.
    let registry = TcpListener::bind("127.0.0.1:0")?;
    let image = format!("\n  kafka:\n    image: {}/ottla/broker:missing\n", registry.local_addr()?);
    std::thread::spawn(move || registry.incoming().for_each(drop));
    let before = uids(&site.namespace);
    site.namespace.apply(&edit(&site.manifest, "\n  kafka:\n", &image)?)?;
    // Kubernetes alternates between `ErrImagePull` and `ImagePullBackOff`.
    site.await_reason(KAFKA, "False", "PodStuck", "ImagePull")?;
    site.await_event("PodStuck", "ImagePull")?;
    site.await_line("status", &["ImagePull"])?;
    site.load.await_progress()?;
    ensure!(uids(&site.namespace).intersection(&before).count() == 2, "more than one pod was replaced");

    site.namespace.apply(&site.manifest)?;
    site.await_event("Recovered", "").map(drop)
}

pub(crate) fn exceeded_quota(site: &mut Site) -> Result<()> {
    site.kubectl("create quota tight --hard pods=2")?;
    site.kubectl("annotate pod my-cluster-dual-role-0 strimzi.io/manual-rolling-update=true")?;
    site.await_reason(KAFKA, "False", "PodStuck", "exceeded quota: tight")?;
    site.await_line("status", &["exceeded quota: tight"])?;
    site.load.await_progress()?;
    site.kubectl("delete quota tight").map(drop)
}

/// The application keeps its certificate, although the Secrets of the CAs go with the Kafka.
pub(crate) fn recreate_with_renamed_pool(site: &mut Site) -> Result<()> {
    let cluster_id = site.namespace.get(KAFKA)?["status"]["clusterId"].clone();
    site.kubectl(&format!("delete {KAFKA}"))?;
    for resource in DEPENDENTS {
        site.await_reason(resource, "False", "NotServed", "")?;
    }
    site.kubectl("delete kafkanodepool dual-role")?;
    until("the pods are gone", || pods(&site.namespace).is_empty().then_some(()).context("some are left"))?;

    site.namespace.apply(&edit(&site.manifest, "dual-role", "renamed")?)?;
    site.await_reason(KAFKA, "False", "EarlierVolumes", "the pool dual-role")?;
    site.await_reason("kafkanodepool/renamed", "False", "EarlierVolumes", "")?;
    site.await_line("status", &["data-my-cluster-dual-role-0"])?;
    let founded = site.kubectl("get statefulsets,pods,persistentvolumeclaims --output name")?;
    ensure!(!founded.contains("renamed"), "{founded}");

    site.kubectl("delete kafkanodepool renamed")?;
    site.namespace.apply(&site.manifest)?;
    site.await_status("the cluster is back", |status| status["phase"] == "Ready" && status["clusterId"] == cluster_id)?;
    site.await_line("topics", &["my-topic"])
}

/// Creates KafkaTopics whose topics have one record each, and returns their manifest.
fn create_topics(site: &Site, names: &[String]) -> Result<String> {
    let manifest = String::from_iter(names.iter().map(|name| {
        let metadata = format!("{{name: {name}, labels: {{strimzi.io/cluster: my-cluster}}}}");
        format!(
            "---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {metadata}\nspec: {{partitions: 1}}\n"
        )
    }));
    site.namespace.apply(&manifest)?;
    for name in names {
        site.namespace.wait_ready(&format!("kafkatopic/{name}"))?;
        site.load.fill(name)?;
    }
    Ok(manifest)
}

/// Returns the deletions that are forecast for a commit that removes these manifests, with single spaces.
fn forecast_prune(site: &Site, manifests: &str) -> Result<Vec<String>> {
    std::fs::write(site.folder.path().join("before.yaml"), format!("{TOPIC}{manifests}"))?;
    std::fs::write(site.folder.path().join("after.yaml"), TOPIC)?;
    let diff = format!("kubectl ottla diff after.yaml --before before.yaml --namespace {}", site.namespace.name());
    let printed = until("the forecast is destructive", || site.shell(&format!("{diff}; test $? = 3")))?;
    let lines = printed.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" "));
    Ok(lines.filter(|line| line.starts_with("delete ")).collect())
}

fn check_record(site: &Site, topic: &str) -> Result<()> {
    let read = site.kubectl(&format!("ottla consume {topic} --end"))?;
    ensure!(read == "0\n", "{topic} has {read:?}");
    Ok(())
}
