//! Runs a call of `ottla-backup` as the visitor, on a thread of its own. Its futures cannot move between threads, and a
//! restore must not hold up the threads that serve pages.

use ottla_backup::Cluster;
use ottla_client::ClientError;
use ottla_console_cluster::{Call, Connection, Problem, sentence};
use ottla_http::StatusCode;
use tokio::sync::{Semaphore, oneshot};

/// The threads for one cluster. Each connects to all brokers, so further calls wait.
const THREADS_MAX: usize = 4;

struct Threads(Semaphore);

impl Default for Threads {
    fn default() -> Threads {
        Threads(Semaphore::new(THREADS_MAX))
    }
}

/// Returns the result of `work`, which is cancelled if this future is dropped. `attempt` completes "Could not ...".
pub(super) async fn run<T, Work>(
    call: &Call,
    attempt: &str,
    work: impl FnOnce(Cluster) -> Work + Send + 'static,
) -> Result<T, Problem>
where
    T: Send + 'static,
    Work: Future<Output = anyhow::Result<T>> + 'static,
{
    let threads = call.cluster.part::<Threads>();
    let _permit = threads.0.acquire().await;
    let Connection { bootstrap, settings } = call.visitor.connection();
    let (mut sender, receiver) = oneshot::channel::<anyhow::Result<T>>();
    let started = std::thread::Builder::new().name("trash".to_owned()).spawn(move || {
        // The server's runtime may shut down first, and its timers would then panic here.
        let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => runtime,
            Err(error) => return drop(sender.send(Err(error.into()))),
        };
        let working = Box::pin(work(Cluster { bootstrap, settings }));
        let result = runtime.block_on(async {
            tokio::select! {
                result = working => Some(result),
                () = sender.closed() => None,
            }
        });
        if let Some(result) = result {
            drop(sender.send(result));
        }
    });
    let result = match started {
        Ok(_) => receiver.await.unwrap_or_else(|error| Err(error.into())),
        Err(error) => Err(error.into()),
    };
    result.map_err(|error| problem(attempt, &error))
}

fn problem(attempt: &str, error: &anyhow::Error) -> Problem {
    let answer = sentence(&format!("{error:#}"));
    match error.chain().find_map(|cause| cause.downcast_ref::<ClientError>()) {
        Some(cause) => Problem { answer, ..Problem::of_client(attempt, cause) },
        None => Problem::new(StatusCode::CONFLICT, attempt, answer, "Remove the cause, and try again."),
    }
}
