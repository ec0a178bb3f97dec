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
pub(crate) mod members;
mod messages;
pub(crate) mod offsets;
mod session;
#[cfg(test)]
mod tests;

pub(crate) use session::ShareSession;
