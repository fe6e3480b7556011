//! Scenario 7, first half: log levels are changed on one worker, and on all workers through the config topic.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::rest::Transcript;
use crate::{Testbed, Workers};

const LOGGER: &str = "org.apache.kafka.connect.mirror";

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    testbed.compare("loggers", play)
}

fn play(_: &mut Testbed, workers: &mut Workers, transcript: &Transcript) -> Result<()> {
    let path = format!("/admin/loggers/{LOGGER}");
    let (unrecorded, rest) = (workers.rest(0), workers.rest(0).recording(transcript));
    // Only the Java worker has a logger for each class, so the lists are not compared.
    ensure!(unrecorded.get("/admin/loggers")?["root"]["level"].is_string(), "the root logger is not listed");
    let touched = unrecorded.expect(&format!("PUT {path}"), &json!({"level": "TRACE"}), 200)?;
    ensure!(touched.as_array().is_some_and(|names| names.contains(&json!(LOGGER))), "it changed the loggers {touched}");
    ensure!(rest.get(&path)?["level"] == "TRACE", "the level has not changed");
    for other in 1..workers.count() {
        ensure!(
            workers.rest(other).get("/admin/loggers")?[LOGGER]["level"] != "TRACE",
            "another worker's level changed"
        );
    }

    for level in ["ERROR", "INFO"] {
        rest.expect(&format!("PUT {path}?scope=cluster"), &json!({"level": level}), 204)?;
        for index in 0..workers.count() {
            workers.rest(index).recording(transcript).wait_for(&path, level, |logger| logger["level"] == level)?;
        }
    }
    rest.expect(&format!("PUT {path}"), &json!({"level": "LOUD"}), 404)?;
    rest.expect(&format!("PUT {path}"), &json!({}), 400)?;
    rest.send("GET /admin/loggers/no.such.logger", 404).map(drop)
}
