//! One TCP connection, in clear or under TLS, that any thread may read and write.
//!
//! **What**  [`Socket`] writes and [`SocketReader`] reads, at the same time and without waiting if the caller wants it so; both
//! move to another runtime with everything that has arrived. A connection that is in clear from the start has no session and
//! no memory of its own: its bytes go from where the caller has them to the system and back.
//!
//! **Bounds**  Each connection says how much it stages and how much it keeps encrypted ([`BufferLimits`]). That memory is the
//! thread's and lent to a connection while something is in it: whoever is silent holds none.
//!
//! **Not here**  Certificates and whom to trust (`identity`, `tls`), what the bytes mean, who may connect.

mod gather;
mod reader;
mod record_buffer;
mod session;
mod socket;
mod stream;

#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

pub use gather::{DIRECT_BYTES_MAX, Gather};
pub use reader::SocketReader;
pub use session::TlsSide;
pub use socket::{BufferLimits, InlineWrite, Socket, WriteStatus, tls_error};
pub use stream::Stream;
