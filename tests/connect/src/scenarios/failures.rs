//! Scenario 2: a connector and a task fail, and each restart call brings them back.
//!
//! Their failures come from a file that a config provider reads at each start. So they last until the scenario repairs the file.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::rest::Rest;
use crate::{Runtime, Testbed};

const WITH_TASKS: &str = "restart?includeTasks=true";
const ONLY_FAILED: &str = "restart?includeTasks=true&onlyFailed=true";

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    let cases = [
        ("connector", "restart", 204),
        ("connector", ONLY_FAILED, 202),
        ("task", "tasks/0/restart", 204),
        ("task", WITH_TASKS, 202),
        ("task", ONLY_FAILED, 202),
    ];
    testbed.with_workers(Runtime::Java, |testbed, workers| {
        let topic = testbed.name("failures");
        testbed.target.create(&topic, 1, &[])?;
        for (index, case) in cases.into_iter().enumerate() {
            fail_and_restart(testbed, &workers.rest(index % workers.count()), &topic, case)?;
        }
        Ok(format!("{} failures were reported and repaired by a restart", cases.len()))
    })
}

fn fail_and_restart(
    testbed: &mut Testbed,
    rest: &Rest<'_>,
    topic: &str,
    (part, call, code): (&str, &str, u16),
) -> Result<()> {
    let name = testbed.name("failing");
    let file = testbed.file(&name);
    std::fs::write(&file, format!("mode={part}-failure\n"))?;
    let config = json!({
        "connector.class": "org.apache.kafka.connect.tools.MockSinkConnector",
        "topics": topic,
        "mock_mode": format!("${{file:{}:mode}}", file.display()),
        // The part that is to fail cannot parse this, so it fails while it starts.
        "delay_ms": "soon",
    });
    rest.expect(&format!("PUT /connectors/{name}/config"), &config, 201)?;
    let trace = if part == "connector" {
        rest.wait_for_states(&name, "FAILED", &[])?["connector"]["trace"].take()
    } else {
        rest.wait_for_states(&name, "RUNNING", &["FAILED"])?["tasks"][0]["trace"].take()
    };
    ensure!(trace.to_string().contains("soon"), "the trace of the {part} does not name the cause: {trace}");

    std::fs::write(&file, "mode=none\n")?;
    rest.send(&format!("POST /connectors/{name}/{call}"), code)?;
    rest.wait_for_states(&name, "RUNNING", &["RUNNING"])?;
    rest.delete(&name)
}
