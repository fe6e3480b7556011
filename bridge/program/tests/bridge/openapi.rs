//! schemathesis sends requests that it derives from the OpenAPI document.

use ottla_test_clients::schemathesis;

use crate::rig::Rig;

#[test]
#[ignore = "run it with `cargo xtask long http`"]
fn schemathesis_finds_nothing() {
    let rig = Rig::start("");
    // By default, the bridge answers 500 wherever Strimzi's does, for example to an invalid topic name.
    let bridge = rig.bridge("bridge.http.precise.errors=true");
    println!("result: bridge: {}", schemathesis::run(&format!("http://127.0.0.1:{}", bridge.port), &[]).unwrap());
}
