//! The list of the region's nodes.

use crate::session::env::SessionEnv;
use api::event::ErrorCode;
use api::io::ConnId;

pub(crate) fn list(conn: ConnId, request_id: u64, env: &mut SessionEnv<'_>) {
    env.router.out.reject(conn, request_id, (ErrorCode::NotAllowed, "this request is not supported".to_owned()));
}
