//! Explains errors of TLS connections: which side is at fault, and why.

use std::io::{Error, ErrorKind};

use ottla_keystores::store::VERSION_1;
use rustls::{AlertDescription, CertificateError};

/// Returns whether the peer just closed the connection, as health checks of load balancers do.
pub(crate) fn is_departure(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe)
}

/// Explains why a handshake or a connection failed.
pub(crate) fn explain(error: &Error) -> String {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>());
    match cause {
        Some(rustls::Error::NoCertificatesPresented) => {
            "the peer has no certificate, and ssl.client.auth demands one".to_owned()
        }
        Some(rustls::Error::InvalidCertificate(why)) => format!("the peer's certificate {}", refusal(why)),
        Some(rustls::Error::InvalidMessage(_)) => "the peer does not speak TLS".to_owned(),
        Some(rustls::Error::AlertReceived(alert)) => {
            format!("the peer refused the connection: {}", describe_alert(*alert))
        }
        Some(rustls::Error::PeerIncompatible(why)) => {
            format!("the peer has no version of TLS or cipher suite in common with us ({why:?})")
        }
        _ => error.to_string(),
    }
}

fn refusal(why: &CertificateError) -> String {
    match why {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "was not issued by a CA in the trust store".to_owned()
        }
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => "has expired".to_owned(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => "is not valid yet".to_owned(),
        CertificateError::NotValidForNameContext { expected, presented } if presented.is_empty() => {
            format!("is not for the host {}: it has no alternative names", expected.to_str())
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            let names: Vec<&str> = presented.iter().map(|name| bare(name)).collect();
            format!("is not for the host {}, but for {}", expected.to_str(), names.join(", "))
        }
        // rustls passes this error of webpki on without a variant of its own.
        CertificateError::Other(cause) if format!("{cause:?}").contains("UnsupportedCertVersion") => {
            VERSION_1.to_owned()
        }
        other => format!("is refused: {other}"),
    }
}

/// Returns the `a.b` of `DnsName("a.b")`, which is how the library lists alternative names.
fn bare(name: &str) -> &str {
    name.split_once('(').map_or(name, |(_, rest)| rest.trim_end_matches(')').trim_matches('"'))
}

fn describe_alert(alert: AlertDescription) -> String {
    let why = match alert {
        AlertDescription::CertificateRequired => "it demands a certificate, and we have none",
        AlertDescription::UnknownCA => "it does not trust the authority of our certificate",
        AlertDescription::CertificateExpired => "it considers our certificate expired",
        AlertDescription::BadCertificate | AlertDescription::CertificateUnknown => "it does not accept our certificate",
        AlertDescription::HandshakeFailure | AlertDescription::ProtocolVersion => {
            "it has no version of TLS or cipher suite in common with us, or requires a certificate"
        }
        other => return format!("{other:?}"),
    };
    why.to_owned()
}
