//! The sockets of a fake broker for tests. Each controller's tests supply the state that answers its requests.

use std::sync::{Arc, Mutex, MutexGuard};

use ottla_wire::ApiKey;
use ottla_wire::api_versions_response::{ApiVersion, ApiVersionsResponse};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// The contents of a fake broker.
pub(crate) trait Answers: Default + Send + 'static {
    /// Handles a request, and returns the frame of its response.
    fn answer(&mut self, frame: &[u8]) -> Vec<u8>;
}

/// A running fake broker.
pub(crate) struct FakeBroker<State> {
    state: Arc<Mutex<State>>,
    /// Where it listens.
    pub(crate) address: String,
}

impl<State: Answers> FakeBroker<State> {
    pub(crate) async fn start() -> FakeBroker<State> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let state = Arc::new(Mutex::new(State::default()));
        let shared = Arc::clone(&state);
        tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let state = Arc::clone(&shared);
                tokio::spawn(async move {
                    while let Ok(length) = stream.read_u32().await {
                        let mut frame = vec![0; length as usize];
                        stream.read_exact(&mut frame).await.unwrap();
                        let answer = state.lock().unwrap().answer(&frame);
                        stream.write_all(&answer).await.unwrap();
                    }
                });
            }
        });
        FakeBroker { state, address }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

/// Returns the response of a broker that supports every version of these APIs.
pub(crate) fn api_versions(keys: &[ApiKey]) -> ApiVersionsResponse<'static> {
    let api = |key: &ApiKey| ApiVersion { api_key: key.key(), min_version: 0, max_version: i16::MAX };
    ApiVersionsResponse { api_keys: keys.iter().map(api).collect(), ..Default::default() }
}
