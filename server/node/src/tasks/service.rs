//! The connections and hosts of MQTT and AMQP (ADR 0031).
//!
//! | module | job |
//! |---|---|
//! | `admission`, `login` | the handshake, authentication and the search for the host |
//! | `session` | a client's session on this node, and its path to the host |
//! | `host`, `host_clients` | the routing of a host's inputs and effects |
//!
//! **Out of scope**  Who may connect, and where a host runs (`broker::session::services`).

mod admission;
mod host;
mod host_clients;
mod login;
mod session;

pub use admission::{Admission, AdmissionEffect};
pub use host::{HostOptions, HostReport, HostTask};
pub use host_clients::{FromClient, LocalClient};
pub use login::WebCredentials;
pub use session::{CHUNK_BYTES, Session, SessionEffect, WINDOW_BYTES};
