//! The node's side of its cooperation with `meridian-worker` (docs/internals/worker.md).
//!
//! **Out of scope**  Authorization (`admin`), HTTP (`http::worker_calls`), the child process (`boot::supervisor`).

pub(crate) mod bodies;
pub(crate) mod hub;
pub(crate) mod refusals;

use axum::http::StatusCode;

/// Why a request is not relayed: the status and the reason for its client.
pub(crate) type RelayError = (StatusCode, String);
