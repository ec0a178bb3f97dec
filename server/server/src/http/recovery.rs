//! The response to an authorized request of `meridian admin cluster recover`.

use super::error_response;
use crate::cluster::recovery::RegionRecovery;
use admin::RecoveryRequest;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use std::sync::Arc;

/// `recovery` is `None` on a standalone node.
pub(super) async fn respond(recovery: Option<&Arc<RegionRecovery>>, request: RecoveryRequest) -> Response {
    let outcome = match recovery {
        Some(recovery) => recovery.run(request).await,
        None => Err("a single node is its own majority, so the region needs no recovery".to_owned()),
    };
    match outcome {
        Ok(report) => {
            let body = serde_json::json!(report).to_string();
            ([(header::CONTENT_TYPE, "application/json")], body).into_response()
        }
        Err(reason) => error_response(StatusCode::PRECONDITION_FAILED, &reason),
    }
}
