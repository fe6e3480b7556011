//! Forwards a remote broker to loopback. `kubectl port-forward` exits with its pod, so it is restarted until dropped.

use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{JoinHandle, sleep};
use std::time::Duration;

use crate::kubernetes::Access;

/// The pause before a restart, because the pod may still be starting.
const PAUSE: Duration = Duration::from_millis(300);

/// A local port that is forwarded to a pod until this is dropped.
pub struct Forward {
    ended: Arc<AtomicBool>,
    current: Arc<Mutex<Option<Child>>>,
    worker: Option<JoinHandle<()>>,
}

impl Forward {
    /// Forwards 127.0.0.1:`port` to the same port of `pod`.
    pub fn start(access: Access, namespace: &'static str, pod: String, port: u16) -> Self {
        let ended = Arc::new(AtomicBool::new(false));
        let current = Arc::new(Mutex::new(None));
        let worker = std::thread::spawn({
            let (ended, current) = (Arc::clone(&ended), Arc::clone(&current));
            move || {
                while !ended.load(Ordering::SeqCst) {
                    let mut command = access.kubectl();
                    command.args(["--namespace", namespace, "port-forward", &format!("pod/{pod}"), &port.to_string()]);
                    let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
                    *current.lock().expect("nobody panics with it") = child.ok();
                    while !ended.load(Ordering::SeqCst) && is_running(&current) {
                        sleep(PAUSE);
                    }
                }
            }
        });
        Self { ended, current, worker: Some(worker) }
    }
}

fn is_running(current: &Mutex<Option<Child>>) -> bool {
    current.lock().expect("nobody panics with it").as_mut().is_some_and(|child| matches!(child.try_wait(), Ok(None)))
}

impl Drop for Forward {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::SeqCst);
        if let Some(worker) = self.worker.take() {
            let _ = worker.join();
        }
        if let Some(mut child) = self.current.lock().expect("nobody panics with it").take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
