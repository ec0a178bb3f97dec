//! TLS configuration for client-facing ports: certificate and key files, protocol settings and expiry.
//!
//! [`ServerTls`] is the server configuration, reloaded when its files change. Each error is one line with the file, the cause and
//! the remedy. [`client_config`] is the client side, for the command line.
//!
//! **Out of scope**  Sockets (`transport`), certificates between nodes and regions (`identity`), authorization (`auth`).
//!
//! **Tests**  Beside each module; `tests` covers all file formats and handshakes.

mod cert_file;
mod certificate;
mod client;
mod client_auth;
mod ec_key;
mod explain;
mod file_watcher;
mod pair;
mod private_ca;
mod protocols;
mod revoked;
mod server;
#[cfg(test)]
mod tests;
mod text;
mod trust;

pub use cert_file::FileError;
pub use certificate::{Validity, common_name, date};
pub use client::{ClientTlsOptions, client_config};
pub use client_auth::ClientAuth;
pub use explain::{explain_client, explain_server};
pub use file_watcher::{FileWatcher, ReloadOutcome};
pub use private_ca::{GeneratedCertificates, ensure_certificates};
pub use protocols::ProtocolSettings;
pub use server::{Reloaded, ServerTls, ServerTlsOptions};
pub use text::plain_text;
pub use trust::{TrustStore, verify_x509_v1_signature};
