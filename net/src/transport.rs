//! A TCP connection, plaintext or TLS, that any thread may read and write.
//!
//! [`Socket`] writes and [`SocketReader`] reads, concurrently and optionally without blocking; both can move to another runtime
//! with their buffered data. A plaintext connection has no session and no buffers: bytes go directly between the caller's memory
//! and the kernel.
//!
//! **Bounds**  Each connection limits its buffered ciphertext in both directions ([`BufferLimits`]). The buffers come from a
//! thread-local pool and are held only while they contain data, so an idle connection holds none.
//!
//! **Out of scope**  Certificates and trust (`identity`, `tls`), the application protocol, admission.

mod gather;
mod record_buffer;
mod session;
mod socket;
mod stream;

#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

pub use gather::{DIRECT_BYTES_MAX, Gather};
pub use session::TlsSide;
pub use socket::reader::SocketReader;
pub use socket::{BufferLimits, InlineWrite, Socket, WriteStatus, tls_error};
pub use stream::Stream;
