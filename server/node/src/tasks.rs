//! The tasks that run beside the shards: Kafka, MQTT, AMQP and HTTP connections, and the hosts of MQTT and AMQP.
//!
//! Each is a synchronous state machine that routes the effects of its protocol. It sends [`ShardCall`]s to a shard, and receives
//! the shard's events in an [`Inbox`]. The server runs the tasks on its thread pools, and the simulator in its event queue.
//!
//! | module | job |
//! |---|---|
//! | `calls` | from a task to its shard |
//! | `inbox`, `inboxes` | from a shard to its tasks |
//! | `kafka` | a Kafka connection |
//! | `service` | an MQTT or AMQP connection, and a host |
//! | `http` | an HTTP request or WebSocket that publishes or consumes |
//!
//! **Out of scope**  Sockets, TLS, the syntax of HTTP and WebSocket, and threads (`server`).

mod calls;
pub mod http;
mod inbox;
mod inboxes;
pub mod kafka;
pub mod service;

pub use calls::ShardCall;
pub use inbox::{Inbox, InboxItem, LOCAL, QUEUED_BYTES_MAX, TaskCpu};
pub use inboxes::Inboxes;
