//! The floor: the least that any broker must do for a produce, as a yardstick for ours.
//!
//! It reads the load generator's requests on one thread per connection, checks each batch's CRC, decompresses the batch
//! if necessary, appends it to a file and answers. It has no offsets, indexes, producer state or authorization. With
//! followers, it passes each request on and waits for their answers before it gives its own.

mod decompress;

use std::fs::File;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use ottla_harness::ports;
use ottla_harness::process::Process;
use ottla_records::BatchView;
use ottla_wire::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_wire::{Message, ProduceRequest, ProduceResponse, Records};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use self::decompress::Decoder;
use crate::connection::{Connection, REQUEST_HEADER_BYTES, Socket};
use crate::load::PRODUCE;

/// The size of a connection's buffer, which holds the largest request of any scenario twice.
const BUFFER_BYTES: usize = 640 << 10;

/// The arguments of the floor's process.
#[derive(clap::Args)]
pub struct Arguments {
    /// The address to listen on.
    #[arg(long)]
    listen: String,
    /// The folder for the files.
    #[arg(long)]
    folder: PathBuf,
    /// A PEM file with a key and its certificate; connections then use TLS.
    #[arg(long)]
    identity: Option<PathBuf>,
    /// The address of a follower; may be given several times.
    #[arg(long = "follower")]
    followers: Vec<String>,
}

/// A running floor. Dropping it kills the process.
pub struct Floor {
    /// The address that it listens on.
    pub address: String,
    /// Its process, whose CPU time is measured.
    pub process: Process,
}

impl Floor {
    /// Starts this program again as a floor that writes into `folder`.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn start(folder: &Path, identity: Option<&Path>, followers: &[Floor]) -> Result<Floor> {
        let [port] = ports::free()?;
        let (address, folder) = (format!("127.0.0.1:{port}"), folder.join(format!("floor-{port}")));
        std::fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
        let mut command = Command::new(std::env::current_exe().context("find this program")?);
        command.args(["floor", "--listen", &address, "--folder"]).arg(&folder);
        if let Some(identity) = identity {
            command.arg("--identity").arg(identity);
        }
        command.args(followers.iter().flat_map(|follower| ["--follower", &follower.address]));
        let mut process = Process::start("the floor", &mut command, &folder.join("floor.log"))?;
        process.wait_for_port(port, Duration::from_secs(20))?;
        Ok(Floor { address, process })
    }
}

/// Serves until the process is killed.
///
/// # Errors
/// When the address is taken, or a file cannot be read or created.
pub fn serve(arguments: &Arguments) -> Result<()> {
    let tls = arguments.identity.as_deref().map(tls_config).transpose()?;
    let listener = TcpListener::bind(&arguments.listen).with_context(|| format!("listen on {}", arguments.listen))?;
    for (number, stream) in listener.incoming().enumerate() {
        let stream = stream.context("accept a connection")?;
        let log = File::create(arguments.folder.join(format!("{number}.log"))).context("create a log")?;
        let followers = arguments.followers.iter().map(|address| Connection::open(address)).collect::<Result<_>>()?;
        let tls = tls.clone();
        std::thread::spawn(move || {
            if let Err(error) = on_connection(stream, tls, log, followers) {
                eprintln!("{error:#}");
            }
        });
    }
    Ok(())
}

fn tls_config(identity: &Path) -> Result<Arc<ServerConfig>> {
    let (certificate, key) = (CertificateDer::from_pem_file(identity)?, PrivateKeyDer::from_pem_file(identity)?);
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(Arc::new(builder.with_no_client_auth().with_single_cert(vec![certificate], key)?))
}

fn on_connection(
    stream: TcpStream,
    tls: Option<Arc<ServerConfig>>,
    log: File,
    followers: Vec<Connection>,
) -> Result<()> {
    stream.set_nodelay(true)?;
    match tls {
        Some(tls) => receive(StreamOwned::new(ServerConnection::new(tls)?, Socket::for_tls(stream)), log, followers),
        None => receive(stream, log, followers),
    }
}

/// Handles requests until the client closes. All requests that one read completes are answered by one write.
fn receive(mut stream: impl Read + Write, mut log: impl Write, mut followers: Vec<Connection>) -> Result<()> {
    let (answer, mut decoder) = (answer()?, Decoder::new()?);
    let (mut buffer, mut filled) = (vec![0; BUFFER_BYTES], 0);
    loop {
        match stream.read(&mut buffer[filled..])? {
            0 => return Ok(()),
            read => filled += read,
        }
        let (mut handled, mut count) = (0, 0);
        while let Some(frame) = first_frame(&buffer[handled..filled]) {
            append(frame, &mut decoder, &mut log)?;
            (handled, count) = (handled + frame.len(), count + 1);
        }
        if count == 0 {
            continue;
        }
        followers.iter_mut().try_for_each(|follower| follower.send(&buffer[..handled]))?;
        for follower in &mut followers {
            (0..count).try_for_each(|_| follower.receive().map(drop))?;
        }
        stream.write_all(&answer.repeat(count))?;
        buffer.copy_within(handled..filled, 0);
        filled -= handled;
    }
}

/// Returns the first frame with its length prefix, if it is complete.
fn first_frame(bytes: &[u8]) -> Option<&[u8]> {
    bytes.get(..4 + u32::from_be_bytes(*bytes.first_chunk()?) as usize)
}

fn append(frame: &[u8], decoder: &mut Decoder, log: &mut impl Write) -> Result<()> {
    let body = frame.get(REQUEST_HEADER_BYTES..).context("a request has no body")?;
    for topic in &ProduceRequest::from_bytes(body, PRODUCE)?.topic_data {
        for partition in &topic.partition_data {
            let Some(Records::Bytes(batch)) = partition.records else { bail!("a produce has no records") };
            let view = BatchView::parse(batch)?;
            view.check_crc()?;
            decoder.decompress(view.header().attributes.codec()?, view.records_bytes())?;
            log.write_all(batch)?;
        }
    }
    Ok(())
}

/// Returns the frame that acknowledges one partition.
fn answer() -> Result<Vec<u8>> {
    let partition_responses = vec![PartitionProduceResponse::default()].into();
    let responses = vec![TopicProduceResponse { partition_responses, ..Default::default() }].into();
    let body = ProduceResponse { responses, ..Default::default() }.to_bytes(PRODUCE)?;
    let header = [0, 0, 0, 1, 0]; // the correlation id, and no tagged fields
    Ok([&u32::try_from(header.len() + body.len())?.to_be_bytes()[..], &header, &body].concat())
}

#[cfg(test)]
mod tests {
    use std::net::Shutdown;
    use std::os::unix::net::UnixStream;

    use super::*;
    use crate::{batch, load};

    /// Returns the outcome, the log and the answers of a connection that sends these batches.
    fn received(batches: &[&[u8]]) -> (Result<()>, Vec<u8>, Vec<u8>) {
        let (mut client, server) = UnixStream::pair().unwrap();
        for batch in batches {
            client.write_all(&load::produce("topic", 0, -1, batch).unwrap()).unwrap();
        }
        client.shutdown(Shutdown::Write).unwrap();
        let (mut log, mut answers) = (Vec::new(), Vec::new());
        let outcome = receive(server, &mut log, Vec::new());
        client.read_to_end(&mut answers).unwrap();
        (outcome, log, answers)
    }

    #[test]
    fn batches_are_written_and_answered_unless_they_are_corrupt() {
        let mut batch = batch::of(4, 100).unwrap();
        let (outcome, log, answers) = received(&[&batch, &batch]);
        outcome.unwrap();
        assert_eq!((log, answers), (batch.repeat(2), answer().unwrap().repeat(2)));

        batch[100] ^= 1;
        let (outcome, log, answers) = received(&[&batch]);
        assert!(outcome.is_err() && log.is_empty() && answers.is_empty());
    }
}
