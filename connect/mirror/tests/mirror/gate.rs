//! A proxy that a broker advertises, and that can swallow requests, so that they stay unanswered.

use std::sync::Arc;

use ottla_client::wire::ApiKey;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::pair::until;

#[derive(Clone, Default)]
pub(crate) struct Gate(Arc<Mutex<Order>>);

/// The requests to swallow.
#[derive(Default)]
struct Order {
    key: i16,
    /// Bytes that the first of them has, until it has come.
    first: Option<&'static [u8]>,
    count: usize,
}

impl Gate {
    pub(crate) fn open(listener: TcpListener, broker: String) -> Gate {
        let gate = Gate::default();
        let shared = gate.clone();
        tokio::spawn(async move {
            loop {
                let (client, _) = listener.accept().await.unwrap();
                tokio::spawn(shared.clone().forward(client, broker.clone()));
            }
        });
        gate
    }

    /// Swallows requests of one kind, starting with the next one that has the bytes `first`.
    pub(crate) fn swallow(&self, request: ApiKey, first: &'static [u8], count: usize) {
        *self.0.lock() = Order { key: request.key(), first: Some(first), count };
    }

    pub(crate) async fn wait_until_swallowed(&self) {
        until("the requests", async || (self.0.lock().count == 0).then_some(())).await;
    }

    fn swallows(&self, request: &[u8]) -> bool {
        let mut order = self.0.lock();
        let has_begun = order.first.is_none_or(|first| request.windows(first.len()).any(|bytes| bytes == first));
        let is_swallowed = 0 < order.count && has_begun && request.starts_with(&order.key.to_be_bytes());
        if is_swallowed {
            (order.first, order.count) = (None, order.count - 1);
        }
        is_swallowed
    }

    async fn forward(self, mut client: TcpStream, broker: String) -> std::io::Result<u64> {
        let mut broker = TcpStream::connect(broker).await?;
        let ((mut from_client, mut to_client), (mut from_broker, mut to_broker)) = (client.split(), broker.split());
        let requests = async {
            loop {
                let length = from_client.read_u32().await?;
                let mut request = vec![0; length as usize];
                from_client.read_exact(&mut request).await?;
                if !self.swallows(&request) {
                    to_broker.write_all(&[&length.to_be_bytes()[..], &request].concat()).await?;
                }
            }
        };
        tokio::select! {
            ended = requests => ended,
            ended = tokio::io::copy(&mut from_broker, &mut to_client) => ended,
        }
    }
}
