//! Runs some of Kubernetes' own controllers against the control plane. They act on every namespace, so a test that uses
//! them needs a test binary of its own.

use std::process::{Child, Stdio};

use crate::Kubectl;

/// A running controller manager. Dropping this stops it.
#[derive(Debug)]
pub struct Controllers(Child);

impl Controllers {
    /// Starts the controllers in a comma-separated list.
    ///
    /// # Panics
    /// When the controller manager does not start.
    #[must_use]
    pub fn start(server: &Kubectl, controllers: &str) -> Controllers {
        let mut command = server.program("kube-controller-manager");
        let config = command.get_envs().find(|(name, _)| *name == "KUBECONFIG").and_then(|(_, value)| value);
        let config = config.expect("the environment names a configuration").to_string_lossy().into_owned();
        command.args([format!("--kubeconfig={config}"), format!("--controllers={controllers}")]);
        command.args(["--leader-elect=false", "--secure-port=0"]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        Controllers(command.spawn().expect("the controllers start"))
    }
}

impl Drop for Controllers {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
