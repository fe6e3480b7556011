//! The clients for Azure and Google Cloud Storage. `cargo xtask long stores` runs these tests.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_harness::process::Process;
use ottla_harness::{cache, ports};

use crate::{check_contract, check_store, settings};

/// A release of Microsoft's emulator that runs on Node.js 20, and the library that creates the container.
const PACKAGES: [&str; 2] = ["azurite@3.35.0", "@azure/storage-blob@12.27.0"];
const GCS_MODULE: &str = "module gcs\n\nrequire github.com/fsouza/fake-gcs-server v1.56.1\n";
const KEY: &str = "bm90LWEtc2VjcmV0";

/// Creates the container, and prints a shared access signature for it.
const CREATE: &str = "const { ContainerClient, ContainerSASPermissions } = require('@azure/storage-blob');
    const container = new ContainerClient(process.argv[1], 'records');
    const rights = { permissions: ContainerSASPermissions.parse('rwdl'), expiresOn: new Date(Date.now() + 3600000) };
    container.create().then(() => container.generateSasUrl(rights)).then(url => console.log(url.split('?')[1]));";

fn output_of(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

fn install_azurite() -> Result<PathBuf> {
    let folder = cache::folder("programs/azurite")?;
    let _lock = cache::fill(&folder)?;
    let arguments = ["install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline", "--prefix"];
    output_of(Command::new("npm").args(arguments).arg(&folder).args(PACKAGES))?;
    Ok(folder)
}

#[test]
#[ignore = "part of `cargo xtask long stores`"]
fn azurite_is_a_store_with_each_kind_of_credentials() -> Result<()> {
    let (installed, folder, [port]) = (install_azurite()?, tempfile::tempdir()?, ports::free()?);
    let mut command = Command::new(installed.join("node_modules/.bin/azurite-blob"));
    command.args([
        "--inMemoryPersistence",
        "--disableTelemetry",
        "--blobHost",
        "127.0.0.1",
        "--blobPort",
        &port.to_string(),
    ]);
    command.env("AZURITE_ACCOUNTS", format!("ottla:{KEY}")).current_dir(&folder);
    let mut server = Process::start("Azurite", &mut command, &folder.path().join("azurite.log"))?;
    server.wait_for_port(port, Duration::from_secs(120))?;
    let endpoint = format!("http://127.0.0.1:{port}/ottla");
    let connection =
        format!("DefaultEndpointsProtocol=http;AccountName=ottla;AccountKey={KEY};BlobEndpoint={endpoint}");
    let signature = output_of(Command::new("node").args(["-e", CREATE, &connection]).current_dir(&installed))?;
    let with = |lines: &str| {
        settings(&format!("storage.backend.class=AzureBlobStorage\nstorage.azure.container.name=records\n{lines}"))
    };
    let account = format!("storage.azure.account.name=ottla\nstorage.azure.endpoint.url={endpoint}\n");
    let refused = check_contract(&with(&format!("{account}storage.azure.account.key=d3Jvbmch"))).unwrap_err();
    assert!(refused.to_string().contains("403"), "{refused}");
    check_contract(&with(&format!("{account}storage.azure.account.key={KEY}")))?;
    check_store(folder.path(), &with(&format!("storage.azure.connection.string={connection}")))?;
    check_contract(&with(&format!(
        "storage.azure.connection.string=BlobEndpoint={endpoint};SharedAccessSignature={signature}"
    )))?;
    check_contract(&with(&format!("{account}storage.azure.sas.token={signature}")))
}

#[test]
#[ignore = "part of `cargo xtask long stores`"]
fn fake_gcs_server_is_a_store() -> Result<()> {
    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("go.mod"), GCS_MODULE)?;
    std::fs::write(folder.path().join("gcs.go"), include_str!("gcs.go"))?;
    output_of(Command::new("go").args(["build", "-mod=mod"]).current_dir(&folder))?;
    let ([port], mut command) = (ports::free()?, Command::new(folder.path().join("gcs")));
    let mut server =
        Process::start("fake-gcs-server", command.arg(format!("127.0.0.1:{port}")), &folder.path().join("gcs.log"))?;
    server.wait_for_port(port, Duration::from_secs(120))?;
    let lines = format!(
        "storage.backend.class=GcsStorage\nstorage.gcs.bucket.name=records\n\
         storage.gcs.credentials.default=false\nstorage.gcs.endpoint.url=http://127.0.0.1:{port}"
    );
    check_store(folder.path(), &settings(&lines))
}
