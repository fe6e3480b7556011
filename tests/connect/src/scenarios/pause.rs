//! Scenario 3: a source and a sink are paused, stay paused while all workers restart, and resume where they were.

use anyhow::{Result, ensure};

use super::{file_sink, values, wait_for_lines};
use crate::mirror::Mirror;
use crate::rest::Transcript;
use crate::{Runtime, Testbed, Workers};

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    testbed.compare("pause", play)
}

fn play(testbed: &mut Testbed, workers: &mut Workers, transcript: &Transcript) -> Result<()> {
    let (topic, mirror) = (&transcript.name, Mirror::new(&transcript.name, &testbed.source, &testbed.target));
    let (remote, file) = (mirror.remote(topic), testbed.file(topic));
    let (source, config) = mirror.source_connector(1);
    // The native mirror has no sinks.
    let sink = (workers.runtime == Runtime::Java).then(|| format!("{topic}-sink"));
    // Sends the call to one worker, and waits until every worker shows its effect.
    let change = |workers: &Workers, call: &str, state: &str| -> Result<()> {
        let rest = workers.rest(workers.count() - 1);
        rest.clone().recording(transcript).send(&format!("PUT /connectors/{source}/{call}"), 202)?;
        sink.iter().try_for_each(|sink| rest.send(&format!("PUT /connectors/{sink}/{call}"), 202).map(drop))?;
        wait_on_every_worker(workers, (&source, sink.as_deref()), state, transcript)
    };
    let wait_for_copies = |testbed: &Testbed, count: usize| -> Result<()> {
        testbed.target.wait_for_values(&remote, &values(0..count))?;
        sink.iter().try_for_each(|_| wait_for_lines(&file, &values(0..count)))
    };

    testbed.source.create(topic, 1, &[])?;
    testbed.target.create(topic, 1, &[])?;
    workers.rest(0).create(&source, &config, 1)?;
    sink.iter().try_for_each(|sink| workers.rest(0).create(sink, &file_sink(topic, &file), 1))?;
    [&testbed.source, &testbed.target].iter().try_for_each(|brokers| brokers.write_values(topic, &values(0..3)))?;
    wait_for_copies(testbed, 3)?;

    change(workers, "pause", "PAUSED")?;
    [&testbed.source, &testbed.target].iter().try_for_each(|brokers| brokers.write_values(topic, &values(3..6)))?;
    workers.stop_all()?;
    workers.start_all()?;
    wait_on_every_worker(workers, (&source, sink.as_deref()), "PAUSED", transcript)?;
    ensure!(testbed.target.read(&remote)?.len() == 3, "the paused source copied records");
    ensure!(sink.is_none() || std::fs::read_to_string(&file)?.lines().count() == 3, "the paused sink copied records");

    change(workers, "resume", "RUNNING")?;
    wait_for_copies(testbed, 6)?;
    sink.iter().chain([&source]).try_for_each(|name| workers.rest(0).delete(name))
}

fn wait_on_every_worker(
    workers: &Workers,
    (source, sink): (&str, Option<&str>),
    state: &str,
    transcript: &Transcript,
) -> Result<()> {
    for rest in (0..workers.count()).map(|index| workers.rest(index)) {
        sink.iter().try_for_each(|sink| rest.wait_for_states(sink, state, &[state]).map(drop))?;
        rest.recording(transcript).wait_for_states(source, state, &[state])?;
    }
    Ok(())
}
