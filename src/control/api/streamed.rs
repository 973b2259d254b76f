//! Response bodies that are produced while the client reads them.
//!
//! The JSON of a large blocklist would take ten times the memory of the list itself. Each body has its own
//! thread, because a stalled client must not occupy the runtime's pool for blocking work.

use std::io::{self, Write};

use axum::body::Body;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use grapevine_io::host::{block_on, spawn_thread};
use tokio::sync::mpsc;

use super::ApiError;

/// The media type of JSON.
pub const JSON: &str = "application/json";
const CHUNK_BYTES: usize = 64 << 10;
/// The number of chunks that wait for the client.
const QUEUE: usize = 4;

struct Chunk {
    bytes: Vec<u8>,
    is_last: bool,
}

/// Writes a body. It blocks while the client is behind, and fails once the client is gone.
pub struct BodyWriter {
    buffer: Vec<u8>,
    chunks: mpsc::Sender<Chunk>,
}

impl BodyWriter {
    fn send(&mut self, is_last: bool) -> io::Result<()> {
        let chunk = Chunk { bytes: std::mem::take(&mut self.buffer), is_last };
        block_on(self.chunks.send(chunk)).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl Write for BodyWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.buffer.len() == CHUNK_BYTES {
            self.send(false)?;
        }
        let taken = bytes.len().min(CHUNK_BYTES - self.buffer.len());
        self.buffer.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The response with the body that `write` produces. A small body has a `Content-Length`. If `write` fails later, the
/// connection is aborted, so that the client cannot mistake a part for the whole.
pub async fn streamed(
    content_type: &'static str,
    write: impl FnOnce(&mut BodyWriter) -> io::Result<()> + Send + 'static,
) -> Result<Response, ApiError> {
    let (sender, mut chunks) = mpsc::channel(QUEUE);
    let mut writer = BodyWriter { buffer: Vec::new(), chunks: sender };
    spawn_thread("response", move || drop(write(&mut writer).and_then(|()| writer.send(true)))).map_err(|error| {
        ApiError::new(StatusCode::SERVICE_UNAVAILABLE, format!("cannot start a thread: {error}; try again later"))
    })?;
    let first = chunks.recv().await.ok_or_else(|| {
        ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, "an error in the program, please report it".to_owned())
    })?;
    let body = if first.is_last {
        Body::from(first.bytes)
    } else {
        let rest = stream::unfold(Some(chunks), |chunks| async {
            let mut chunks = chunks?;
            Some(match chunks.recv().await {
                Some(Chunk { bytes, is_last }) => (Ok(bytes), (!is_last).then_some(chunks)),
                None => (Err(io::Error::from(io::ErrorKind::UnexpectedEof)), None),
            })
        });
        Body::from_stream(stream::iter([Ok(first.bytes)]).chain(rest))
    };
    Ok(([(CONTENT_TYPE, content_type)], body).into_response())
}

#[cfg(test)]
mod tests {
    use axum::body::{HttpBody, to_bytes};

    use super::*;

    async fn body(write: impl FnOnce(&mut BodyWriter) -> io::Result<()> + Send + 'static) -> Body {
        streamed(JSON, write).await.expect("a response").into_body()
    }

    #[tokio::test]
    async fn a_body_arrives_whole_and_a_small_one_has_a_length() {
        for length in [0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, 20 * CHUNK_BYTES] {
            let bytes = Vec::from_iter((0..length).map(|at| (at % 251) as u8));
            let sent = bytes.clone();
            let body = body(move |out| out.write_all(&sent)).await;
            assert_eq!(body.size_hint().exact().is_some(), length <= CHUNK_BYTES);
            assert_eq!(to_bytes(body, usize::MAX).await.expect("a whole body"), bytes);
        }
    }

    #[tokio::test]
    async fn a_failure_is_not_the_end_of_the_body() {
        assert!(streamed(JSON, |_| Err(io::Error::other("early"))).await.is_err());
        let late = body(|out| out.write_all(&vec![0; 3 * CHUNK_BYTES]).and(Err(io::Error::other("late")))).await;
        assert!(to_bytes(late, usize::MAX).await.is_err());
    }

    #[tokio::test]
    async fn the_writer_stops_when_the_client_is_gone() {
        let (report, written) = tokio::sync::oneshot::channel();
        let endless = body(move |out| {
            let count = std::iter::repeat_with(|| out.write_all(&[0; 1024])).take_while(Result::is_ok).count();
            report.send(count * 1024).map_err(|_| io::Error::other("the test has ended"))
        });
        drop(endless.await);
        assert!(written.await.expect("it reports") <= (QUEUE + 2) * CHUNK_BYTES);
    }
}
