//! schemathesis sends requests that it derives from the OpenAPI document.

use ottla_test_clients::schemathesis;

use crate::rig::Rig;

#[tokio::test]
#[ignore = "run it with `cargo xtask long http`"]
async fn schemathesis_finds_nothing() {
    let rig = Rig::start("");
    let registry = rig.registry("").await;
    // The document's examples then name something that exists.
    registry.client.id("orders-value", 1).await;
    println!("result: registry: {}", schemathesis::run(&registry.client.origin.to_string(), &[]).unwrap());
}
