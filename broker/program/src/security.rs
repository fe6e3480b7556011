//! Secures the connections of a listener. Every accepted connection goes through [`Security::admit`] before its first
//! request, which determines its principal.
//!
//! There are two layers: TLS or plaintext, and on top of it a SASL login if the listener requires one. A login consists
//! of Kafka requests (`login`).

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_api::{Peer, Session};
use ottla_config::broker::listeners::Listener;
use ottla_config::ottla::RESERVED_PRINCIPALS;
use ottla_vocabulary::Principal;
use rustls::pki_types::CertificateDer;
use tokio_rustls::{TlsAcceptor, TlsStream};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;

use crate::connection::End;
use crate::host;
use crate::login::log_in;
use crate::shell::Shell;
use crate::socket::Socket;
use crate::stream::Stream;
use crate::threads::processors;
use crate::tls::{ActiveTls, Stores, Tls, Turns, distinguished_name, explain, is_departure, node_ids};

/// The time limit for a TLS handshake. An unfinished handshake counts against the connection limits.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);

/// How the connections of a listener are secured.
#[derive(Debug)]
pub(crate) struct Security {
    /// Encrypts connections; `None` for plaintext.
    tls: Option<(Arc<Tls>, Turns)>,
    /// Whether clients log in by SASL. Without it, the principal is the subject of the client's certificate, or
    /// `User:ANONYMOUS`.
    has_logins: bool,
}

/// A connection that may send requests.
#[derive(Debug)]
pub(crate) struct Admitted {
    /// The stream that requests are read from.
    pub(crate) stream: Stream,
    /// The identity that requests are authorized as.
    pub(crate) peer: Peer,
    /// The client's SASL login.
    pub(crate) session: Option<Session>,
}

impl Security {
    /// Returns the security that a listener is configured with.
    ///
    /// # Errors
    /// If the listener uses TLS and has no usable certificate.
    pub(crate) fn of(listener: &Listener, stores: &Stores) -> Result<Security> {
        let (name, has_logins) = (&listener.endpoint.name, listener.protocol.uses_sasl());
        if !listener.protocol.uses_tls() {
            return Ok(Security { tls: None, has_logins });
        }
        let tls = stores.of(name).with_context(|| format!("listener {name} has no certificates"))?;
        let in_force = tls.in_force();
        in_force.server.as_ref().with_context(|| format!("listener {name} has no certificate of its own"))?;
        in_force.check_suites(host::is_pod()).with_context(|| format!("listener {name}"))?;
        Ok(Security { tls: Some((tls, Turns::new(processors()))), has_logins })
    }

    /// Authenticates the peer of a new connection.
    ///
    /// # Errors
    /// The reason why the peer is rejected, or `None` if it closes the connection first.
    pub(crate) async fn admit(
        &self,
        shell: &Shell,
        stream: Socket,
        address: SocketAddr,
        listener: &Arc<ottla_api::Listener>,
    ) -> Result<Admitted, End> {
        let (mut stream, principal) = self.secure(stream).await?.ok_or(None)?;
        let mut peer = Peer::new(principal, address, Arc::clone(listener));
        peer.node_ids = node_ids(&stream)?;
        let mut session = None;
        if self.has_logins {
            // Boxed, so that connections do not reserve memory for a login.
            let begun = match Box::pin(log_in(shell, &mut stream, &peer)).await {
                Ok(begun) => begun,
                Err(why) => {
                    if why.is_some() {
                        stream.close().await;
                    }
                    return Err(why);
                }
            };
            peer.principal = begun.principal().clone();
            peer.proof = begun.proof();
            session = Some(begun);
        }
        check_unreserved(shell, &peer)?;
        shell.apis.on_login(shell.clocks.now(), &peer, session.as_ref().map(Session::mechanism));
        Ok(Admitted { stream, peer, session })
    }

    /// Performs the TLS handshake, if the listener uses TLS. Returns the stream and the principal of the client's
    /// certificate.
    pub(crate) async fn secure(&self, stream: Socket) -> Result<Option<(Stream, Principal)>, String> {
        match &self.tls {
            None => Ok(Some((Stream::Plain(stream), Principal::anonymous()))),
            // Boxed, so that connections in plaintext do not reserve memory for a handshake.
            Some((tls, turns)) => Box::pin(shake_hands(stream, &tls.in_force(), turns, self.has_logins)).await,
        }
    }
}

/// Rejects a client that has the principal of a node. The authorizer sees only names, and nodes are super users.
fn check_unreserved(shell: &Shell, peer: &Peer) -> Result<(), String> {
    let config = shell.node.config();
    if !peer.listener.is_between_nodes(&config) && config.ottla.reserved_principals.contains(&peer.principal) {
        return Err(format!("{} is in {RESERVED_PRINCIPALS}, and this listener is for clients", peer.principal));
    }
    Ok(())
}

async fn shake_hands(
    stream: Socket,
    tls: &ActiveTls,
    turns: &Turns,
    has_logins: bool,
) -> Result<Option<(Stream, Principal)>, String> {
    let server = tls.server.clone().ok_or("the listener has no certificate of its own")?;
    let accepting = async {
        stream.tcp().readable().await?;
        turns.run(TlsAcceptor::from(server).accept(stream)).await
    };
    let stream = match tokio::time::timeout(HANDSHAKE_MAX, accepting).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(error)) if is_departure(&error) => return Ok(None),
        Ok(Err(error)) => return Err(explain(&error)),
        Err(_elapsed) => return Err("the TLS handshake did not end within 10 seconds".to_owned()),
    };
    // With SASL, the login determines the principal, regardless of the certificate.
    let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first).filter(|_| !has_logins);
    let principal = certificate.map_or(Ok(Principal::anonymous()), |certificate| owner(certificate, tls))?;
    Ok(Some((Stream::Tls(Box::new(TlsStream::Server(stream))), principal)))
}

/// Returns the principal of a client's certificate.
fn owner(certificate: &CertificateDer<'_>, tls: &ActiveTls) -> Result<Principal, String> {
    let parsed = X509Certificate::from_der(certificate);
    let (_, certificate) = parsed.map_err(|error| format!("the peer's certificate cannot be read: {error}"))?;
    let name = distinguished_name(certificate.subject());
    let principal = tls.principals.apply(&name).map(|name| Principal::new("User", &name));
    principal.ok_or_else(|| format!("no rule of ssl.principal.mapping.rules matches the peer's certificate, {name}"))
}

#[cfg(test)]
mod tests {
    use ottla_config::SecurityProtocol;
    use tokio::net::TcpStream;

    use super::*;

    #[test]
    fn a_listener_with_tls_needs_certificates() {
        let listener = |protocol| {
            let endpoint = ottla_config::Endpoint { name: "A".to_owned(), host: "h".to_owned(), port: 1 };
            Listener { endpoint, protocol }
        };
        for protocol in SecurityProtocol::ALL {
            match Security::of(&listener(protocol), &Stores::default()) {
                Ok(security) => assert!(!protocol.uses_tls() && security.has_logins == protocol.uses_sasl()),
                Err(refusal) => assert!(protocol.uses_tls() && refusal.to_string().contains("no certificates")),
            }
        }
    }

    #[tokio::test]
    async fn a_plaintext_client_is_anonymous() {
        let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(socket.local_addr().unwrap()).await.unwrap();
        let address = stream.local_addr().unwrap();
        let security = Security { tls: None, has_logins: false };
        let (stream, principal) = security.secure(stream.into()).await.unwrap().unwrap();
        assert_eq!((principal, stream.socket().local_addr().unwrap()), (Principal::anonymous(), address));
    }
}
