//! Share groups (KIP-932), on durable Shared subscriptions.
//!
//! | module | job |
//! |---|---|
//! | `session` | a connection's share session: its partitions, and the request in progress |
//! | `consumer` | the session's consumer of one partition |
//! | `locks` | the records that the client has acquired, and its acknowledgements |
//! | `messages` | ShareFetch and ShareAcknowledge in one form |
//! | `members`, `offsets` | handlers without state, for membership and administration |
//!
//! **Tests**  `share/tests.rs`, `session/tests/share.rs`, and stock clients in `chaos/live/python/kafka`.

mod consumer;
mod forward;
mod locks;
mod members;
mod messages;
pub(crate) mod offsets;
mod session;
#[cfg(test)]
mod tests;

pub(crate) use session::ShareSession;

use crate::frame::{Request, Response};
use crate::scope::Scope;
use crate::task::Task;
use kafka_protocol::messages::ApiKey;

/// Handles a request about share groups that needs no share session; `None` for any other.
pub(crate) fn task_for(request: &Request, scope: &Scope) -> Result<Option<Task<Response>>, String> {
    let Request { header, ref client_id, .. } = *request;
    Ok(Some(match header.key {
        ApiKey::ShareGroupHeartbeat => {
            members::heartbeat(scope, request.decode()?, client_id).map(move |body| header.respond(&body))
        }
        ApiKey::ShareGroupDescribe => {
            members::describe(scope, request.decode()?).map(move |body| header.respond(&body))
        }
        ApiKey::DescribeShareGroupOffsets => {
            offsets::describe(scope, request.decode()?).map(move |body| header.respond(&body))
        }
        ApiKey::AlterShareGroupOffsets => {
            offsets::alter(scope, request.decode()?).map(move |body| header.respond(&body))
        }
        ApiKey::DeleteShareGroupOffsets => {
            offsets::delete(scope, request.decode()?).map(move |body| header.respond(&body))
        }
        _ => return Ok(None),
    }))
}
