//! Opens a TCP connection to a name whose address may be outdated, or which a [`Resolver`] knows.
//!
//! After a pod's restart, DNS caches keep its old address for a while, and packets to that address vanish. So a silent address
//! stays in the race, while the name's other and newer addresses join it.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::time::Duration;

use futures::future::{self, Either};
use futures::stream::{FuturesUnordered, StreamExt};
use tokio::net::{TcpStream, lookup_host};

/// The time for which the attempts may stay silent before another one is made.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// The address that a [`Resolver`] is looking for. `None` leaves the name to the system.
pub type PendingAddress<'a> = Pin<Box<dyn Future<Output = io::Result<Option<SocketAddr>>> + Send + 'a>>;

/// Leads connections to another place than the brokers advertise, such as the entrance of a tunnel.
pub trait Resolver: std::fmt::Debug + Send + Sync {
    /// Returns the address to dial for `host:port`. It is asked for each connection, within the timeout for connecting.
    /// TLS still verifies `host`.
    fn resolve<'a>(&'a self, address: &'a str) -> PendingAddress<'a>;
}

/// Connects to `host:port`. The caller limits the time.
pub(crate) async fn dial(address: &str, resolver: Option<&dyn Resolver>) -> io::Result<TcpStream> {
    if let Some(resolver) = resolver
        && let Some(found) = resolver.resolve(address).await?
    {
        return TcpStream::connect(found).await;
    }
    race(|| async move { Ok(lookup_host(address).await?.collect()) }).await
}

/// Connects to the first address that answers, and calls `resolve` again while all are silent.
pub async fn race<F>(mut resolve: impl FnMut() -> F) -> io::Result<TcpStream>
where
    F: Future<Output = io::Result<VecDeque<SocketAddr>>>,
{
    let mut untried = resolve().await?;
    let (mut attempts, mut pending, mut failure) = (FuturesUnordered::new(), BTreeSet::new(), None);
    loop {
        if let Some(address) = untried.pop_front() {
            pending.insert(address);
            attempts.push(async move { (address, TcpStream::connect(address).await) });
        }
        let more = async {
            tokio::time::sleep(SILENCE_MAX).await;
            if untried.is_empty() { resolve().await.unwrap_or_default() } else { VecDeque::new() }
        };
        // A slow lookup must not hold up an attempt that succeeds meanwhile.
        let outcome = match future::select(attempts.next(), pin!(more)).await {
            Either::Left((attempt, _)) => Either::Left(attempt),
            Either::Right((addresses, _)) => Either::Right(addresses),
        };
        match outcome {
            Either::Left(Some((_, Ok(stream)))) => return Ok(stream),
            Either::Left(Some((address, Err(error)))) => {
                pending.remove(&address);
                failure = Some(error);
            }
            Either::Left(None) => return Err(failure.unwrap_or_else(|| io::Error::other("the name has no address"))),
            Either::Right(addresses) => untried.extend(addresses.into_iter().filter(|it| !pending.contains(it))),
        }
    }
}
