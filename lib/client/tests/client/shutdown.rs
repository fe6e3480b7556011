//! Clients whose runtime has cancelled their tasks.

use ottla_client::{Consumer, GroupConsumer};
use tokio::runtime::Builder;

#[test]
fn consumers_report_that_their_runtime_is_gone() {
    let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
    let dropped = runtime();
    let entered = dropped.enter();
    let mut consumer = Consumer::start(&[], &Default::default(), Default::default());
    let mut member = GroupConsumer::join(&[], Default::default(), "group", &["topic"]);
    drop(entered);
    drop(dropped);
    runtime().block_on(async {
        member.rewind().await;
        for result in [consumer.next().await.map(drop), member.next().await.map(drop), member.leave().await] {
            assert!(result.unwrap_err().to_string().ends_with("the runtime is shutting down"));
        }
    });
}
