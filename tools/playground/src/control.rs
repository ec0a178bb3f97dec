//! The control port: `GET /status`, `POST /link`, `POST /node/ID`.

use super::world::{LinkChange, NodeAction, World};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use bytes::Bytes;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::net::TcpListener;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NodeChange {
    action: NodeAction,
}

/// Serves until the playground ends.
pub(super) async fn serve(listener: TcpListener, world: Arc<World>) {
    let app = Router::new()
        .route("/status", get(status))
        .route("/link", post(link))
        .route("/node/{id}", post(node))
        .fallback(unknown)
        .with_state(world);
    if let Err(error) = axum::serve(listener, app).await {
        tracing::error!("the control port ended: {error}");
    }
}

async fn status(State(world): State<Arc<World>>) -> Response {
    match serde_json::to_value(world.status()) {
        Ok(status) => respond(StatusCode::OK, &status),
        Err(error) => reject(&error.to_string()),
    }
}

async fn link(State(world): State<Arc<World>>, body: Bytes) -> Response {
    match read::<LinkChange>(&body).and_then(|change| world.change_link(&change).map_err(|f| f.to_string())) {
        Ok(()) => respond(StatusCode::OK, &json!({ "done": true })),
        Err(reason) => reject(&reason),
    }
}

async fn node(State(world): State<Arc<World>>, Path(id): Path<String>, body: Bytes) -> Response {
    let change = match read::<NodeChange>(&body) {
        Ok(change) => change,
        Err(reason) => return reject(&reason),
    };
    // A separate task, so that a client disconnect cannot leave a start or stop half done.
    let work = tokio::runtime::Handle::current().spawn(async move { world.act(&id, change.action).await });
    match work.await {
        Ok(Ok(())) => respond(StatusCode::OK, &json!({ "done": true })),
        Ok(Err(failure)) => reject(failure.reason()),
        Err(error) => reject(&error.to_string()),
    }
}

async fn unknown() -> Response {
    reject("the control port has GET /status, POST /link and POST /node/ID")
}

fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    serde_json::from_slice(body).map_err(|error| format!("the body cannot be read: {error}"))
}

fn reject(reason: &str) -> Response {
    respond(StatusCode::BAD_REQUEST, &json!({ "reason": reason }))
}

fn respond(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}
