//! Certificates and keys as people save them, what TLS settings make of them, when they end.
//!
//! **What**  [`ServerTls`] is what the encrypted ports present and ask, always as the files say now. Whatever cannot be used is
//! named in one line with its file, the cause and the remedy. [`client_config`] is the other side, for the command line.
//!
//! **Not here**  Sockets (`transport`), certificates between nodes and regions (`identity`), who may do what (`auth`).
//!
//! **Tests**  Beside each module; `tests` reads files of every form and shakes hands.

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
