//! Kafka's protocol for one connection, as a state machine on the internal client API.
//!
//! | module | job |
//! |---|---|
//! | `session` | the connection: frames, the order of responses, time-outs |
//! | `dispatch` | passes each request to its handler |
//! | `login` | SASL, and the namespace that a login selects |
//! | `produce`, `fetch` | the data path, with one producer or reader for each partition |
//! | `throttle` | the throttle time of their responses |
//! | `metadata`, `all_topics`, `topic_pages`, `topics`, `replicas`, `configs`, `acls` | stateless handlers for nodes and topics |
//! | `placement`, `reassignments`, `log_dirs`, `quorum` | stateless handlers for operators' tools |
//! | `offsets`, `epochs`, `records` | stateless handlers for the offsets of a partition |
//! | `groups`, `consumer_groups`, `commits` | stateless handlers for classic and KIP-848 groups, and their offsets |
//! | `client_quotas` | the quotas of the tenant's roles |
//! | `transactions` | the requests of transactional producers |
//! | `share`, `forwarded` | share groups, with one consumer for each partition; requests between connections |
//! | `scope` | a connection's namespace, and the calls that handlers make to the node |
//! | `task` | work that waits for replies, as continuations |
//! | `apis`, `layout`, `frame`, `errors` | supported versions, bounds of a request, headers, error codes |
//!
//! **Out of scope**  Record batches (`entry::kafka`), group membership (`groups`), permissions and quotas (`broker`), sockets
//! (`server`).
//!
//! **Tests**  `session/tests.rs`, and stock clients in `chaos/live/python/kafka`.

mod acls;
mod all_topics;
mod apis;
mod client_quotas;
mod coalescing;
mod commits;
mod configs;
mod consumer_groups;
mod dispatch;
mod epochs;
mod errors;
mod fetch;
mod forwarded;
mod frame;
mod groups;
mod layout;
mod log_dirs;
mod login;
mod metadata;
mod offsets;
mod placement;
mod produce;
mod quorum;
mod reassignments;
mod records;
mod replicas;
mod scope;
mod scram_users;
mod session;
mod share;
mod task;
mod throttle;
mod topic_pages;
mod topics;
mod transactions;

pub use forwarded::{ForwardedAck, ShareSessionKey};
pub use login::{DEFAULT_NAMESPACE, Login};
pub use session::{Connection, Session};
pub use task::{AdminMethod, AdminReply, AdminRequest, Effect, LOCAL};
