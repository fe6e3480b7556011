//! Measures how a stalled log directory affects a healthy one. One of a broker's two volumes is frozen while clients
//! write to it.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_harness::volume::Volume;

use crate::batch;
use crate::connection::Connection;
use crate::latency::Probe;
use crate::load;
use crate::report::{Figure, Report};
use crate::scenario::Extent;
use crate::server::{Server, Whose};

const STALLED: Figure = Figure {
    name: "p99 of a 1 KiB produce while another log directory is stalled, by its calm value",
    unit: "×",
    goal: "≤ 1.2",
};
/// Clients that write to the stalled directory: more than either server has threads for requests.
const CLIENTS: usize = 16;
const PARTITIONS: i32 = 8;

/// Measures produces to the healthy directory twice: without and with the stall.
///
/// # Errors
/// When the server fails or refuses something.
pub fn measure(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let Some(mut volume) = report.require(STALLED, Volume::mount(folder, 512)) else { return Ok(()) };
    // A subdirectory, because Kafka rejects lost+found in a log directory.
    let (healthy, stalled) = (folder.join("data"), volume.path().join("data"));
    let (server, _) = Server::start(whose, folder, &[format!("log.dirs={},{}", healthy.display(), stalled.display())])?;
    let mut connection = Connection::open(server.bootstrap())?;
    load::create_topic(&mut connection, "stalled", PARTITIONS)?;
    let is_stalled = |partition: &i32| stalled.join(format!("stalled-{partition}")).exists();
    let (there, here): (Vec<i32>, Vec<i32>) = (0..PARTITIONS).partition(is_stalled);
    ensure!(!there.is_empty() && !here.is_empty(), "all partitions lie in one directory");
    let seconds = (extent.seconds / 3).max(1);
    let mut probe = Probe::warm(server.bootstrap(), "stalled", here[0], &[server.process_id()], extent)?;
    let calm = probe.tail("calm", seconds)?;

    let batch = batch::of(0, 1024)?;
    let mut clients = (0..CLIENTS).map(|_| Connection::open(server.bootstrap())).collect::<Result<Vec<_>>>()?;
    let troubled = volume.while_stalled(|| {
        for (client, partition) in clients.iter_mut().zip(there.iter().cycle()) {
            client.send(&load::produce("stalled", *partition, -1, &batch)?)?;
        }
        std::thread::sleep(Duration::from_millis(100)); // until all of them are stuck
        probe.tail("beside a stalled directory", seconds)
    })?;
    for client in &mut clients {
        load::produced(client).context("a produce goes on with its directory")?;
    }
    report.push_with(STALLED, whose, troubled.p99_ms / calm.p99_ms, troubled.caveat.or(calm.caveat));
    Ok(())
}
