//! A certificate authority with one certificate for a broker on loopback and one for a client, made by OpenSSL.
//!
//! The keys are RSA, like the operator's by default.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// The PEM files. The subjects are `CN=authority`, `CN=broker` and `CN=client`.
#[derive(Clone, Debug)]
pub struct Certificates {
    /// The authority's certificate.
    pub authority: PathBuf,
    /// The broker's key and certificate.
    pub broker: PathBuf,
    /// The client's key and certificate.
    pub client: PathBuf,
}

impl Certificates {
    /// Writes the files into an existing folder.
    ///
    /// # Errors
    /// When OpenSSL is missing or fails.
    pub fn create(folder: &Path) -> Result<Certificates> {
        Certificates::valid_for(folder, 365)
    }

    /// Like [`Certificates::create`], with the days for which the broker's and the client's certificates are valid.
    ///
    /// # Errors
    /// When OpenSSL is missing or fails.
    pub fn valid_for(folder: &Path, days: u32) -> Result<Certificates> {
        const SIGNED: &str = "-CA authority.crt -CAkey authority.key -addext basicConstraints=critical,CA:FALSE \
             -addext subjectAltName=IP:127.0.0.1,DNS:localhost -addext extendedKeyUsage=serverAuth,clientAuth";
        issue(folder, "authority", 365, "-addext keyUsage=critical,keyCertSign,cRLSign")?;
        let (broker, client) = (issue(folder, "broker", days, SIGNED)?, issue(folder, "client", days, SIGNED)?);
        Ok(Certificates { authority: folder.join("authority.crt"), broker, client })
    }

    /// Returns the lines of `server.properties` that name the broker's stores.
    pub fn broker_properties(&self) -> Vec<String> {
        vec![
            "ssl.truststore.type=PEM".to_owned(),
            format!("ssl.truststore.location={}", self.authority.display()),
            "ssl.keystore.type=PEM".to_owned(),
            format!("ssl.keystore.location={}", self.broker.display()),
        ]
    }
}

/// Creates a key and its certificate, and returns a file with both.
fn issue(folder: &Path, name: &str, days: u32, options: &str) -> Result<PathBuf> {
    let arguments = format!(
        "req -x509 -newkey rsa:2048 -nodes -days {days} -subj /CN={name} -keyout {name}.key -out {name}.crt {options}"
    );
    let output = Command::new("openssl").args(arguments.split_whitespace()).current_dir(folder).output();
    let output = output.context("run openssl; install it with: apt-get install openssl")?;
    ensure!(output.status.success(), "openssl {arguments}: {}", String::from_utf8_lossy(&output.stderr));
    let file = |extension| folder.join(name).with_extension(extension);
    std::fs::write(file("pem"), [std::fs::read(file("key"))?, std::fs::read(file("crt"))?].concat())?;
    Ok(file("pem"))
}
