//! A client's connection over TLS, with the socket buffers and timeout of Kafka's Java client. Thousands share one thread.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::exchange::Exchange;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use crate::topics::MODEST;

pub(crate) const PASSWORD: &str = "pencil";
const TIMEOUT: Duration = Duration::from_secs(30);
/// A slow link moves one piece for each pause, which is 100 kB/s.
const PIECE_BYTES: usize = 16_000;
pub(crate) const SLOW: Option<Duration> = Some(Duration::from_millis(160));

/// The client listeners of the brokers.
#[derive(Clone)]
pub(crate) struct Listeners {
    addresses: Vec<SocketAddr>,
    tls: TlsConnector,
}

pub(crate) struct Client(TlsStream<TcpStream>);

impl Listeners {
    pub(crate) fn new(addresses: Vec<SocketAddr>, authority: &Path) -> Result<Listeners> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(authority)?)?;
        let tls = Arc::new(ClientConfig::builder().with_root_certificates(roots).with_no_client_auth()).into();
        Ok(Listeners { addresses, tls })
    }

    pub(crate) async fn log_in(&self, broker: usize, user: &str) -> Result<Client> {
        let address = self.addresses[broker];
        let socket = TcpSocket::new_v4()?;
        socket.set_send_buffer_size(128 << 10)?;
        socket.set_recv_buffer_size(64 << 10)?;
        socket.set_nodelay(true)?;
        if user == "modest" {
            socket.bind(([127, 0, 0, 100], 0).into())?;
        }
        let connected = async { self.tls.connect(address.ip().into(), socket.connect(address).await?).await };
        let mut client = Client(timeout(TIMEOUT, connected).await??);
        client.ask(&frame(&SaslHandshakeRequest { mechanism: "PLAIN".into() }, 1)?).await?;
        let login = format!("\0{user}\0{PASSWORD}");
        let answer = client.ask(&frame(&SaslAuthenticateRequest { auth_bytes: login.as_bytes().into() }, 2)?).await?;
        ensure!(read::<SaslAuthenticateResponse<'_>>(&answer, 2)?.error_code == 0, "{user} was refused");
        Ok(client)
    }
}

impl Client {
    pub(crate) async fn ask(&mut self, frame: &[u8]) -> Result<Vec<u8>> {
        self.send(frame, None).await?;
        self.receive().await
    }

    pub(crate) async fn send(&mut self, frame: &[u8], pause: Option<Duration>) -> Result<()> {
        for piece in frame.chunks(PIECE_BYTES) {
            timeout(TIMEOUT, self.0.write_all(piece)).await??;
            if let Some(pause) = pause {
                sleep(pause).await;
            }
        }
        Ok(timeout(TIMEOUT, self.0.flush()).await??)
    }

    pub(crate) async fn receive(&mut self) -> Result<Vec<u8>> {
        let mut answer = vec![0; timeout(TIMEOUT, self.0.read_u32()).await?? as usize];
        timeout(TIMEOUT, self.0.read_exact(&mut answer)).await??;
        Ok(answer)
    }

    /// Reads and discards a response. Calls `on_piece` for each piece of it.
    pub(crate) async fn drain(&mut self, pause: Option<Duration>, on_piece: impl Fn()) -> Result<()> {
        let length = timeout(TIMEOUT, self.0.read_u32()).await?? as usize;
        let mut piece = vec![0; PIECE_BYTES];
        for start in (0..length).step_by(PIECE_BYTES) {
            timeout(TIMEOUT, self.0.read_exact(&mut piece[..PIECE_BYTES.min(length - start)])).await??;
            on_piece();
            if let Some(pause) = pause {
                sleep(pause).await;
            }
        }
        Ok(())
    }

    /// Commits an offset for a group, and returns the error code.
    pub(crate) async fn commit(&mut self, group: &str) -> Result<ErrorCode> {
        let partitions = vec![OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() }].into();
        let topics = vec![OffsetCommitRequestTopic { name: MODEST.into(), partitions, ..Default::default() }].into();
        let request = frame(&OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() }, 8)?;
        let answer = self.ask(&request).await?;
        let topic = read::<OffsetCommitResponse<'_>>(&answer, 8)?.topics.iter().next().context("find the topic")?;
        Ok(ErrorCode::from_code(topic.partitions.iter().next().context("find the partition")?.error_code))
    }
}

pub(crate) fn frame<'a>(request: &impl Message<'a>, version: i16) -> Result<Vec<u8>> {
    Ok(Exchange::new("overload").frame(request, version)?.0)
}

/// Decodes a response of a flexible version.
fn read<'a, M: Message<'a>>(answer: &'a [u8], version: i16) -> Result<M> {
    Ok(M::from_bytes(&answer[5..], version)?)
}

/// Returns a batch in which all keys have the same value.
pub(crate) fn batch(options: BatchOptions, keys: impl IntoIterator<Item = u64>, value: &[u8]) -> Result<Vec<u8>> {
    let now = Timestamp(std::time::UNIX_EPOCH.elapsed()?.as_millis() as i64);
    let mut builder = BatchBuilder::new(options);
    for key in keys {
        builder.push(now, Some(&key.to_be_bytes()), Some(value), &[]);
    }
    Ok(builder.finish()?)
}

pub(crate) fn idempotent(producer: u64, sequence: u64) -> BatchOptions {
    BatchOptions {
        producer_id: ProducerId(producer as i64),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(sequence as i32),
        ..BatchOptions::default()
    }
}

/// Returns the request that appends a batch to each partition, with acks=all.
pub(crate) fn produce(topic: &str, partitions: impl IntoIterator<Item = usize>, batch: &[u8]) -> Result<Vec<u8>> {
    let data = |index| PartitionProduceData { index: index as i32, records: Some(Records::Bytes(batch)) };
    let partition_data = partitions.into_iter().map(data).collect();
    let topic_data = vec![TopicProduceData { name: topic.into(), partition_data, ..Default::default() }].into();
    frame(&ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data, ..Default::default() }, 9)
}

/// Returns the partition, error code and offset of each batch.
pub(crate) fn produced(answer: &[u8]) -> Result<Vec<(usize, ErrorCode, i64)>> {
    let topic = read::<ProduceResponse<'_>>(answer, 9)?.responses.iter().next().context("find the topic")?;
    let batches = topic.partition_responses.iter();
    Ok(batches.map(|one| (one.index as usize, ErrorCode::from_code(one.error_code), one.base_offset)).collect())
}

/// Returns a fetch of up to 50 MB that waits for five seconds.
pub(crate) fn fetch(topic: &str, partitions: impl IntoIterator<Item = usize>, fetch_offset: i64) -> Result<Vec<u8>> {
    let wanted = |index| FetchPartition {
        partition: index as i32,
        fetch_offset,
        partition_max_bytes: 50_000_000,
        ..Default::default()
    };
    let partitions = partitions.into_iter().map(wanted).collect();
    let topics = vec![FetchTopic { topic: topic.into(), partitions, ..Default::default() }].into();
    frame(&FetchRequest { topics, max_wait_ms: 5000, min_bytes: 1, ..Default::default() }, 12)
}
