//! Scenario 4: lines go from a file through a topic into another file, with each group protocol of Connect, in plaintext and over TLS.

use std::io::Write;

use anyhow::{Result, ensure};

use super::{file_sink, file_source, values, wait_for_lines};
use crate::workers::Setup;
use crate::{Runtime, Size, Testbed, Workers, until};

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    if testbed.size == Size::Small {
        testbed.with_workers(Runtime::Java, |testbed, workers| copy(testbed, workers))?;
        return Ok("two batches were copied".to_owned());
    }
    let tls = testbed.target.tls_properties();
    let of_clients = |prefix| tls.iter().map(move |line| format!("{prefix}{line}"));
    let tls: Vec<String> = ["", "producer.", "consumer.", "admin."].into_iter().flat_map(of_clients).collect();
    for (setting, protocol) in [("sessioned", "sessioned"), ("compatible", "compatible"), ("eager", "default")] {
        for security in [&[][..], &tls] {
            let group = testbed.name("workers");
            let properties = [&[format!("connect.protocol={setting}")], security].concat();
            let workers =
                Workers::start(&testbed.target, &group, &Setup { properties, ..Setup::new(Runtime::Java, 1) })?;
            copy(testbed, &workers)?;
            until(&format!("the group uses the protocol {protocol}"), || {
                let described =
                    testbed.target.admin("the group is described", async |admin| admin.group(&group).await)?;
                ensure!(described.as_ref().is_some_and(|group| group.assignor == protocol), "it is {described:?}");
                Ok(())
            })?;
        }
    }
    Ok("two batches were copied with each of 3 protocols, in plaintext and over TLS".to_owned())
}

fn copy(testbed: &mut Testbed, workers: &Workers) -> Result<()> {
    let topic = testbed.name("files");
    let [source, sink] = ["source", "sink"].map(|side| format!("{topic}-{side}"));
    let (mut input, output) = (std::fs::File::create(testbed.file(&source))?, testbed.file(&sink));
    testbed.target.create(&topic, 1, &[])?;
    let rest = workers.rest(0);
    rest.create(&source, &file_source(&testbed.file(&source), &topic), 1)?;
    rest.create(&sink, &file_sink(&topic, &output), 1)?;
    for batch in [0..3, 3..6] {
        input.write_all((values(batch.clone()).join("\n") + "\n").as_bytes())?;
        wait_for_lines(&output, &values(0..batch.end))?;
    }
    rest.delete(&source)?;
    rest.delete(&sink)
}
