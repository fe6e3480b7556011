//! `ottla console --kubernetes`: reaches the console that the chart has installed, through `kubectl port-forward`.
//!
//! kubectl is used rather than a client of our own, because it has the user's login plugins.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use anyhow::{Context, Result, bail, ensure};

use crate::print::{print_error, print_line};

/// Forwards a port until Ctrl-C, which also ends kubectl. Calls `on_ready` with the address.
///
/// # Errors
/// If there is not exactly one console, or kubectl fails.
pub(super) fn run(namespace: Option<&str>, port: u16, on_ready: impl FnOnce(&str)) -> Result<()> {
    let (namespace, scheme) = find(namespace)?;
    let mut kubectl = crate::kubectl::command();
    kubectl.args(["port-forward", "--namespace", &namespace, "--address=127.0.0.1", "service/ottla-console"]);
    let mut kubectl = kubectl.arg(format!("{port}:8080")).stdout(Stdio::piped()).spawn().context("run kubectl")?;
    let lines = BufReader::new(kubectl.stdout.take().expect("standard output is piped")).lines();
    let mut on_ready = Some(on_ready);
    // kubectl also writes a line for each connection, and would block if nobody read them.
    for line in lines.map_while(Result::ok) {
        let address = line.strip_prefix("Forwarding from ").and_then(|rest| rest.split(' ').next());
        if let Some((address, on_ready)) = address.and_then(|address| Some((address, on_ready.take()?))) {
            let address = format!("{scheme}://{address}/");
            print_line(&address);
            print_error(&format!("This address leads to the console in {namespace} until you press Ctrl-C."));
            on_ready(&address);
        }
    }
    let status = kubectl.wait().context("wait for kubectl")?;
    ensure!(status.success(), "kubectl port-forward has ended with {status}; if the pod was replaced, run this again");
    Ok(())
}

/// Returns the namespace of the console, and the scheme of its port.
fn find(namespace: Option<&str>) -> Result<(String, String)> {
    let scope = namespace.map_or("--all-namespaces".to_owned(), |namespace| format!("--namespace={namespace}"));
    let format = r#"--output=jsonpath={range .items[*]}{.metadata.namespace} {.spec.ports[0].name}{"\n"}{end}"#;
    let mut kubectl = crate::kubectl::command();
    kubectl.args(["get", "services", "--field-selector=metadata.name=ottla-console", &scope, format]);
    let output = kubectl.stdin(Stdio::inherit()).stderr(Stdio::inherit()).output().context("run kubectl")?;
    ensure!(
        output.status.success(),
        "kubectl cannot list the Services; name the operator's namespace: --kubernetes NAMESPACE"
    );
    let text = String::from_utf8_lossy(&output.stdout);
    match text.lines().filter_map(|line| line.split_once(' ')).collect::<Vec<_>>()[..] {
        [] => bail!("there is no Service ottla-console; set console.enabled=true in the operator's chart"),
        [(namespace, scheme)] => Ok((namespace.to_owned(), if scheme == "https" { scheme } else { "http" }.to_owned())),
        ref several => {
            let namespaces: Vec<&str> = several.iter().map(|(namespace, _)| *namespace).collect();
            bail!("there are several consoles, so say which one: --kubernetes {}", namespaces.join(" or --kubernetes "))
        }
    }
}
