//! Fake brokers whose responses are scripted by a test.

use ottla_wire::api_versions_response::{ApiVersion, ApiVersionsResponse};
use ottla_wire::frame::response_frame;
use ottla_wire::{ApiKey, Message, Reader, RequestHeader};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// A request that a scripted broker has received.
pub(crate) struct Asked {
    pub(crate) api: ApiKey,
    version: i16,
    correlation_id: i32,
    body: Vec<u8>,
}

impl Asked {
    /// Reads the request.
    pub(crate) fn read<'a, Request: Message<'a>>(&'a self) -> Request {
        Request::read(&mut Reader::new(&self.body), self.version).unwrap()
    }

    /// Encodes a response to the request.
    pub(crate) fn answer<'a, Response: Message<'a>>(&self, response: &Response) -> Option<Vec<u8>> {
        Some(response_frame(response, self.version, self.correlation_id).unwrap().into_bytes())
    }
}

/// Starts a broker and returns its port. It never answers a request for which the script has no answer.
pub(crate) async fn broker(script: impl Fn(&Asked) -> Option<Vec<u8>> + Clone + Send + 'static) -> u16 {
    broker_up_to(i16::MAX, script).await
}

/// Like [`broker`], with a newest version for all requests. Each connection has its own clone of the script.
pub(crate) async fn broker_up_to(
    max_version: i16,
    script: impl Fn(&Asked) -> Option<Vec<u8>> + Clone + Send + 'static,
) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            tokio::spawn(serve(stream, max_version, script.clone()));
        }
    });
    port
}

/// Ends with an error when the client closes the connection.
async fn serve(
    mut stream: TcpStream,
    max_version: i16,
    script: impl Fn(&Asked) -> Option<Vec<u8>> + Send,
) -> std::io::Result<()> {
    loop {
        let length = stream.read_u32().await?;
        let mut frame = vec![0; length as usize];
        stream.read_exact(&mut frame).await?;
        let mut reader = Reader::new(&frame);
        let (api, header) = RequestHeader::read_frame(&mut reader).unwrap();
        let (version, correlation_id) = (header.request_api_version, header.correlation_id);
        let asked = Asked { api, version, correlation_id, body: reader.rest().to_vec() };
        let answer = match api {
            ApiKey::ApiVersions => {
                let served =
                    ApiKey::ALL.iter().map(|api| ApiVersion { api_key: api.key(), min_version: 0, max_version });
                asked.answer(&ApiVersionsResponse { api_keys: served.collect(), ..Default::default() })
            }
            _ => script(&asked),
        };
        match answer {
            Some(answer) => stream.write_all(&answer).await?,
            None => std::future::pending().await,
        }
    }
}
