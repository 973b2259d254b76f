//! Streams a backup while it is written.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyper::body::{Bytes, Frame};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::state::Ctx;
use crate::admin::ApiError;

/// The maximum number of backup chunks buffered for a slow reader.
const WAITING: usize = 4;
/// How long a backup waits for a node that is starting.
const START_TIME: Duration = Duration::from_secs(3);

pub(crate) async fn backup(State(shared): Ctx) -> Result<Response, ApiError> {
    // An empty backup could replace the last good one.
    if timeout(START_TIME, shared.cluster.status_handle.wait_for(|node_status| node_status.initialised)).await.is_err()
        && !shared.cluster.node_status().await.initialised
    {
        let message =
            "this node has not received its cluster's zones yet, so the backup would be empty; use another node";
        return Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message));
    }
    let (pieces, body) = mpsc::channel(WAITING);
    shared.backups.send(pieces).await.map_err(|_| ApiError::stopping())?;
    let content_type = (header::CONTENT_TYPE, "application/octet-stream");
    Ok(([content_type], Body::new(BodyStream(body))).into_response())
}

/// A response body from a channel.
struct BodyStream(mpsc::Receiver<io::Result<Bytes>>);

impl hyper::body::Body for BodyStream {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        self.0.poll_recv(context).map(|piece| piece.map(|piece| piece.map(Frame::data)))
    }
}
