//! The cost of TLS: producing, consuming, and full handshakes.
//!
//! The client offers both servers the same single choice: TLS 1.3 with AES-256-GCM, which Java prefers, and X25519. The
//! certificate has an RSA key of 2,048 bits.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use ottla_harness::certificates::Certificates;
use ottla_wire::ApiVersionsRequest;
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

use crate::connection::frame;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, consumed, produced, settle};
use crate::server::{Server, Whose};
use crate::{batch, load, steady};

const PRODUCE: (Figure, Figure) = (
    Figure { name: "server CPU a MB produced over TLS, 16 KiB batches", unit: "ms", goal: "≤ 0.50 ×" },
    Figure { name: "produced over TLS, 16 KiB batches, 2 connections", unit: "MB/s", goal: "≥ 2 ×" },
);
const CONSUME: (Figure, Figure) = (
    Figure { name: "server CPU a MB consumed over TLS, warm", unit: "ms", goal: "≤ 0.50 ×" },
    Figure { name: "consumed over TLS, warm, 1 connection", unit: "MB/s", goal: "≥ 2 ×" },
);
const HANDSHAKES: (Figure, Figure) = (
    Figure { name: "server CPU a full TLS handshake, RSA 2048", unit: "ms", goal: "" },
    Figure { name: "full TLS handshakes, RSA 2048, 4 clients", unit: "/s", goal: "≥ 5 ×" },
);

/// Runs one round against one server.
///
/// # Errors
/// When the server fails or refuses something.
pub fn measure(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let certificates = Certificates::create(folder)?;
    let mut properties = certificates.broker_properties();
    properties.push("listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT".to_owned());
    properties.push("inter.broker.listener.name=PLAINTEXT".to_owned());
    let server = Server::start(whose, folder, &properties)?.0.with_tls(client(&certificates)?);
    for topic in ["warm-up", "measured"] {
        load::create_topic(&mut server.connect()?, topic, 2)?;
    }
    let batch = batch::of(16, 1000)?;
    produced(whose, &server, "measured", &batch, extent, PRODUCE, report)?;
    consumed(whose, &server, "measured", extent, CONSUME, report)?;

    settle()?;
    let time = Duration::from_secs(extent.seconds);
    let caveat = steady::warm(&[server.process_id()], extent, || Ok(shake_hands(&server, steady::STEP)? as usize))?;
    let (meter, began) = (server.meter(report)?, Instant::now());
    let count = f64::from(shake_hands(&server, time / 2)?);
    report.push_with(HANDSHAKES.1, whose, count / began.elapsed().as_secs_f64(), caveat);
    let cpu = meter.stop(HANDSHAKES.0, report)?;
    report.push_with(HANDSHAKES.0, whose, cpu.as_secs_f64() * 1e3 / count, caveat);
    Ok(())
}

/// Gives the floor the produces of [`measure`].
///
/// # Errors
/// When the floor fails.
pub fn floor(folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let certificates = Certificates::create(folder)?;
    let server = Server::floor(folder, Some(&certificates.broker))?.with_tls(client(&certificates)?);
    let batch = batch::of(16, 1000)?;
    produced(Whose::Floor, &server, "measured", &batch, extent, PRODUCE, report)
}

fn client(certificates: &Certificates) -> Result<ClientConfig> {
    let provider = CryptoProvider {
        cipher_suites: vec![aws_lc_rs::cipher_suite::TLS13_AES_256_GCM_SHA384],
        kx_groups: vec![aws_lc_rs::kx_group::X25519],
        ..aws_lc_rs::default_provider()
    };
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(&certificates.authority)?)?;
    let builder =
        ClientConfig::builder_with_provider(Arc::new(provider)).with_protocol_versions(&[&rustls::version::TLS13])?;
    let mut config = builder.with_root_certificates(roots).with_no_client_auth();
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// Connects over and over, and returns how often. One answered request proves that the server finished each handshake.
fn shake_hands(server: &Server, time: Duration) -> Result<u32> {
    let request = ApiVersionsRequest {
        client_software_name: "bench".into(),
        client_software_version: "1".into(),
        ..Default::default()
    };
    let (request, end) = (frame(&request, 3)?, Instant::now() + time);
    let client = || {
        let mut count = 0;
        while Instant::now() < end {
            let mut connection = server.connect()?;
            connection.send(&request)?;
            connection.receive()?;
            count += 1;
        }
        anyhow::Ok(count)
    };
    std::thread::scope(|scope| {
        let clients = [(); 4].map(|()| scope.spawn(client));
        clients.into_iter().map(|client| client.join().expect("a client does not panic")).sum()
    })
}
