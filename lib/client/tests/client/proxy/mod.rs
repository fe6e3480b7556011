//! A proxy in front of a broker that can drop a response.

use std::sync::Arc;
use std::sync::atomic::{AtomicI16, Ordering};

use ottla_wire::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// A value that is no API key.
const NONE: i16 = -1;

/// Forwards requests and answers, one at a time for each connection.
pub(crate) struct Proxy {
    address: String,
    listener: std::sync::Mutex<Option<TcpListener>>,
    loses: Arc<AtomicI16>,
}

impl Proxy {
    /// Binds a port for the broker to advertise.
    pub(crate) async fn bind() -> Proxy {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        Proxy { address, listener: std::sync::Mutex::new(Some(listener)), loses: Arc::new(AtomicI16::new(NONE)) }
    }

    /// Returns the proxy's `host:port`.
    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Starts forwarding.
    pub(crate) fn forward_to(&self, broker: &str) {
        let listener = self.listener.lock().unwrap().take().expect("it forwards to one broker");
        let (broker, loses) = (broker.to_owned(), Arc::clone(&self.loses));
        tokio::spawn(async move {
            loop {
                let (client, _) = listener.accept().await.unwrap();
                let broker = TcpStream::connect(&broker).await.unwrap();
                tokio::spawn(forward(client, broker, Arc::clone(&loses)));
            }
        });
    }

    /// Closes the connection once the broker has answered the next request of this kind.
    pub(crate) fn lose_next_answer(&self, request: ApiKey) {
        self.loses.store(request.key(), Ordering::Relaxed);
    }

    /// Returns whether that response has been dropped.
    pub(crate) fn has_lost_it(&self) -> bool {
        self.loses.load(Ordering::Relaxed) == NONE
    }
}

/// Ends with an error when either side closes its connection.
async fn forward(mut client: TcpStream, mut broker: TcpStream, loses: Arc<AtomicI16>) -> std::io::Result<()> {
    loop {
        let request = frame(&mut client).await?;
        broker.write_all(&request).await?;
        let answer = frame(&mut broker).await?;
        let key = i16::from_be_bytes([request[4], request[5]]);
        if loses.compare_exchange(key, NONE, Ordering::Relaxed, Ordering::Relaxed).is_ok() {
            return Ok(());
        }
        client.write_all(&answer).await?;
    }
}

/// Reads a frame, including its length prefix.
async fn frame(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let length = stream.read_u32().await?;
    let mut frame = length.to_be_bytes().to_vec();
    frame.resize(4 + length as usize, 0);
    stream.read_exact(&mut frame[4..]).await?;
    Ok(frame)
}
