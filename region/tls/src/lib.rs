//! Certificates and keys as people save them, what TLS settings make of them, when they end.
//!
//! **What**  [`ServerTls`] is what the encrypted ports present and ask, always as the files say now. Whatever cannot be used is
//! named in one line with its file, the cause and the remedy. [`client_config`] is the other side, for the command line.
//!
//! **Not here**  Sockets (`transport`), certificates between nodes and regions (`identity`), who may do what (`auth`).
//!
//! **Tests**  Beside each module; `tests` reads files of every form and shakes hands.

mod authority;
mod certificate;
mod client;
mod clients;
mod ec_key;
mod explain;
mod material;
mod pair;
mod revoked;
mod rules;
mod server;
#[cfg(test)]
mod tests;
mod text;
mod trust;
mod watched;

pub use authority::{OwnCertificates, own_certificates};
pub use certificate::{Validity, common_name, date};
pub use client::{ClientTlsOptions, client_config};
pub use clients::Demand;
pub use explain::{explain_client, explain_server};
pub use material::FileError;
pub use rules::Rules;
pub use server::{Renewed, ServerTls, ServerTlsOptions};
pub use text::plain_text;
pub use watched::{Seen, Watched};
