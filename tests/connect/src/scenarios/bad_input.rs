//! An unknown connector class is refused by name, and a mirror of an unreachable cluster does not disturb another mirror.

use anyhow::{Result, ensure};
use ottla_harness::ports;
use serde_json::json;

use super::values;
use crate::mirror::Mirror;
use crate::rest::{Transcript, with};
use crate::{Runtime, Testbed, Workers, until};

const UNKNOWN: &str = "com.example.NoSuchConnector";

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    testbed.compare("bad", play)
}

fn play(testbed: &mut Testbed, workers: &mut Workers, transcript: &Transcript) -> Result<()> {
    let rest = workers.rest(0);
    let (topic, mirror) = (&transcript.name, Mirror::new(&transcript.name, &testbed.source, &testbed.target));
    let (name, config) = mirror.source_connector(1);
    testbed.source.create(topic, 1, &[])?;
    rest.create(&name, &config, 1)?;

    until("an unknown class is refused by name", || {
        let (status, answer) = rest.call("PUT /connectors/unknown/config", &json!({"connector.class": UNKNOWN}))?;
        ensure!(400 <= status && answer["message"].to_string().contains(UNKNOWN), "{status}: {answer}");
        Ok(())
    })?;
    rest.clone().recording(transcript).expect("PUT /connectors/unknown/config", &json!({"topics": "a"}), 400)?;
    rest.wait_for_connectors(&[&name])?;

    let nowhere = format!("127.0.0.1:{}", ports::free::<1>()?[0]);
    let (lost, config) =
        Mirror { name: format!("{topic}-lost"), source: nowhere.clone(), ..mirror.clone() }.source_connector(1);
    // Java's connector waits for each of its first requests while it starts, by default for a minute.
    let impatient = json!({"admin.timeout.ms": "1000", "source.admin.default.api.timeout.ms": "1000", "source.admin.request.timeout.ms": "1000"});
    rest.expect(&format!("PUT /connectors/{lost}/config"), &with(config, &impatient), 201)?;
    // Java's connector only logs the errors.
    let is_native = workers.runtime == Runtime::Native;
    rest.wait_for(&format!("/connectors/{lost}/status"), "that it has tried", |status| {
        let connector = &status["connector"];
        if is_native { connector["trace"].to_string().contains(&nowhere) } else { connector["state"] != "UNASSIGNED" }
    })?;
    testbed.source.write_values(topic, &values(0..3))?;
    testbed.target.wait_for_values(&mirror.remote(topic), &values(0..3))?;
    rest.get("/health")?;
    rest.delete(&lost)?;
    rest.delete(&name)
}
