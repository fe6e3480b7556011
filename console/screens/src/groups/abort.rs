//! Aborts the open transaction that holds a group back, by fencing its producer.
//!
//! A transaction that no coordinator knows is left to `ottla transactions`, which first proves that it hangs.

use ottla_advice::{count, duration, list};
use ottla_client::admin::transactions::{Transaction, TransactionFilter};
use ottla_client::{Admin, ClientError, Offset};
use ottla_console_cluster::journal::{Change, Subject};
use ottla_console_cluster::{Action, Call, Preview, Problem, Reply, Severity, Tried, command, now};

use super::argument;
use super::page::MessagePlace;

enum Found {
    Ended,
    /// No coordinator has it, or the visitor may not describe its transactional id.
    Unlisted,
    Open(String, Transaction),
}

/// Takes the place at which the transaction begins. That identifies it, so that a later one is not aborted.
pub(super) async fn act(call: &Call) -> Result<Reply, Problem> {
    let action: Action<MessagePlace> = call.json()?;
    let MessagePlace { topic, partition, offset } = &action.input;
    let mut admin = call.visitor.admin().await?;
    let preview = Preview::new(call, format!("Abort the transaction that blocks {topic}-{partition}"));
    let found = find(&mut admin, &action.input).await.tried("find the transaction")?;
    let preview = match &found {
        Found::Ended => preview.refused("The transaction has ended.", "Nothing needs to be aborted."),
        Found::Unlisted => preview
            .command(command(["ottla", "transactions", "find-hanging", &format!("--topic={topic}")]))
            .refused(
                "No coordinator lists the transaction for you. It hangs, or you lack the right Describe on its transactional id.",
                "The command checks whether it hangs, and prints how to abort it.",
            ),
        Found::Open(id, transaction) => describe(preview, id, transaction),
    };
    let (true, Found::Open(id, _)) = (action.is_cleared(&preview)?, found) else { return Ok(preview.reply(())) };
    admin.fence_producer(&id).await.tried(format!("fence the producer of {id}"))?;
    let what = format!("Aborted the transaction at offset {} of {topic}-{partition}.", offset.0);
    let change = Change { command: preview.command.clone(), ..Change::new(Subject::Topic(topic.clone()), &what) };
    let change = change.irreversible("An aborted transaction cannot be committed.");
    call.cluster.journal().record(call.visitor.principal(), change).await;
    Ok(preview.done(what, ()))
}

async fn find(admin: &mut Admin, input: &MessagePlace) -> Result<Found, ClientError> {
    let name = (input.topic.clone(), input.partition);
    let producers = admin.producers(&[name.clone()].into()).await?.remove(&name).unwrap_or_default();
    let Some(producer) = producers.iter().find(|one| one.transaction_start == Some(Offset(input.offset.0))) else {
        return Ok(Found::Ended);
    };
    let listed = admin.transactions(&TransactionFilter { producers: vec![producer.id], ..Default::default() }).await?;
    let Some(id) = listed.into_keys().next() else { return Ok(Found::Unlisted) };
    let open = admin.transaction(&id).await?.filter(|one| one.partitions.contains(&name));
    Ok(open.map_or(Found::Unlisted, |transaction| Found::Open(id, transaction)))
}

fn describe(preview: Preview, id: &str, transaction: &Transaction) -> Preview {
    let line = command(["ottla", "transactions", "force-terminate", &argument("--transactional-id", id)]);
    let topics: std::collections::BTreeSet<&str> = transaction.partitions.iter().map(|name| name.0.as_str()).collect();
    let partitions = count(transaction.partitions.len(), "partition");
    let preview = preview
        .command(line)
        .stands_on((transaction.producer_id, transaction.producer_epoch, transaction.started))
        .consequence(
            Severity::ActNow,
            format!("Its messages in {partitions} of {} are discarded for good.", list(topics)),
        )
        .consequence(Severity::Look, format!("The producer of {id} is fenced. It fails until it is created again."));
    let Some(started) = transaction.started else { return preview };
    let age = now().0.saturating_sub(started.0).max(0) as f64 / 1000.0;
    let left = duration((transaction.timeout.as_secs_f64() - age).max(0.0));
    preview.measurement(Severity::Note, format!("It began {} ago. If you wait, it times out in {left}.", duration(age)))
}
