//! Requests for offsets.

use crate::session::env::SessionEnv;
use api::event::ErrorCode;
use api::io::ConnId;
use api::offsets::OffsetsRequest;

pub(crate) fn handle(conn: ConnId, request: OffsetsRequest, env: &mut SessionEnv<'_>) {
    env.router.out.reject(conn, request.request_id, (ErrorCode::NotAllowed, "this request is not supported".to_owned()));
}
