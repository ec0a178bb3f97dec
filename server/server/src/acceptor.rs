//! Acceptor for one client port: protocol detection and the TLS handshake.
//!
//! A client that uses TLS on a plaintext port, or the reverse, gets a plaintext error. Every rejected connection is logged with
//! the remedy.
//!
//! **Bounds**  A handshake is limited to [`HANDSHAKE_TIME_MAX`] and [`BUFFER_LIMITS`]; `handshake_limiter` limits the number of
//! concurrent handshakes.
//!
//! **Out of scope**  Certificate files (`tls`), the accept loop (`listener`).

#[cfg(test)]
pub(crate) mod tests;

use crate::clock::Clock;
use crate::config::ServerConfig;
use crate::log_limiter::LogLimiter;
use bytes::Bytes;
use net::tls::ServerTls;
use net::transport::{BufferLimits, Socket, SocketReader, TlsSide, tls_error};
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// Timeout for a client's first byte, and again for its TLS handshake.
pub(crate) const HANDSHAKE_TIME_MAX: Duration = Duration::from_secs(10);
/// How long a rejected client may take to read the error.
const REJECTION_TIMEOUT: Duration = Duration::from_secs(2);
/// Java also allows 32 KiB of handshake. After it, four TLS records are buffered: much less would be slow, and much more would be
/// costly with ten thousand stalled clients.
const BUFFER_LIMITS: BufferLimits =
    BufferLimits { handshake_bytes_max: 40 * 1024, read_bytes_max: 68 * 1024, ciphertext_bytes_max: 68 * 1024 };
/// The first byte of a TLS handshake; no other protocol on these ports starts with it.
const TLS_FIRST_BYTE: u8 = 0x16;

/// An application protocol and its two ports.
#[derive(Debug)]
pub(crate) struct Protocol {
    pub plain: PortSpec,
    pub tls: PortSpec,
    /// The handler itself rejects TLS on the plaintext port, so the acceptor does not wait for a first byte there.
    pub handler_detects_tls: bool,
    /// Encodes a plaintext error for a client on the wrong port.
    pub encode_error: fn(&str) -> Bytes,
}

/// The names and the configuration of one port.
#[derive(Debug)]
pub(crate) struct PortSpec {
    /// For logs.
    pub name: &'static str,
    pub ready_key: &'static str,
    /// The URL scheme.
    pub scheme: &'static str,
    /// What it serves, for errors.
    pub purpose: &'static str,
    pub flag: &'static str,
    /// The setting's name in a `broker.conf`.
    pub setting: &'static str,
    /// The port number; `None` if it is off.
    pub configured: fn(&ServerConfig) -> Option<u16>,
}

/// Prepares the new connections of one port.
#[derive(Debug)]
pub(crate) struct Acceptor {
    pub protocol: &'static Protocol,
    pub port: u16,
    /// The advertised listener that the port belongs to.
    pub listener: Option<Arc<str>>,
    /// `None`: plaintext.
    pub tls: Option<ServerTls>,
    /// Set on both ports, for a protocol in which the client requests TLS.
    pub negotiable_tls: Option<ServerTls>,
    /// The TLS port of the same protocol if this one is plaintext, and vice versa.
    pub other_port: Option<u16>,
    /// Limits concurrent key exchanges; shared by all ports.
    pub handshake_permits: Arc<Semaphore>,
    /// [`HANDSHAKE_TIME_MAX`], except in tests.
    pub timeout: Duration,
    pub log_limiter: LogLimiter,
    pub clock: Clock,
}

/// A connection that is ready for its application protocol.
#[derive(Debug)]
pub(crate) struct AcceptedConn {
    pub reader: SocketReader,
    pub tls: bool,
    /// The common name of the verified client certificate.
    pub tls_common_name: Option<String>,
}

/// The reason why a connection is rejected.
struct Rejection {
    reason: String,
    /// The connection, if it is still open.
    reader: Option<SocketReader>,
}

impl Rejection {
    fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), reader: None }
    }
}

impl Acceptor {
    /// Returns `None` if the client disconnects, stalls or uses the wrong protocol.
    pub(crate) async fn accept(&self, tcp: TcpStream, from: SocketAddr) -> Option<AcceptedConn> {
        self.accept_with(tcp, from, self.tls.as_ref()).await
    }

    /// Like [`Self::accept`], after the handler has negotiated whether to use TLS.
    pub(crate) async fn accept_with(
        &self,
        tcp: TcpStream,
        from: SocketAddr,
        tls: Option<&ServerTls>,
    ) -> Option<AcceptedConn> {
        if tls.is_none() && self.protocol.handler_detects_tls {
            return plain(tcp).ok();
        }
        // Silent connections are not logged: they are port checks or browser preconnects.
        let is_tls = tokio::time::timeout(self.timeout, begins_with_tls(&tcp)).await.ok()??;
        let negotiated = tokio::time::timeout(self.timeout, self.negotiate(tcp, tls, is_tls)).await;
        let stalled = |_| Err(Rejection::new(format!("it did not finish its handshake within {:?}", self.timeout)));
        let Rejection { reason, reader } = match negotiated.unwrap_or_else(stalled) {
            Ok(accepted) => return Some(accepted),
            Err(rejection) => rejection,
        };
        self.log_rejection(from, &reason);
        if let Some(reader) = reader {
            let _ = tokio::time::timeout(REJECTION_TIMEOUT, reader.lingering_close()).await;
        }
        None
    }

    /// Logs a rejected connection, rate-limited.
    pub(crate) fn log_rejection(&self, from: SocketAddr, reason: &str) {
        if let Some(suppressed) = self.log_limiter.should_log(self.clock.now().mono, from.ip(), reason) {
            tracing::warn!(client = %from, port = self.port, suppressed, "a connection was refused: {reason}");
        }
    }

    async fn negotiate(
        &self,
        tcp: TcpStream,
        tls: Option<&ServerTls>,
        is_tls: bool,
    ) -> Result<AcceptedConn, Rejection> {
        match (tls, is_tls) {
            (Some(tls), true) => self.tls_handshake(tcp, tls).await,
            (Some(_), false) => Err(self.reject_wrong_port(tcp, self.tls_required_message()).await),
            (None, true) => Err(self.reject_wrong_port(tcp, self.tls_unexpected_message()).await),
            (None, false) => plain(tcp).map_err(connection_lost),
        }
    }

    async fn tls_handshake(&self, tcp: TcpStream, tls: &ServerTls) -> Result<AcceptedConn, Rejection> {
        let end =
            TlsSide::server(tls.config()).map_err(|error| Rejection::new(format!("cannot start TLS: {error}")))?;
        let mut reader = Socket::secure(tcp, end, BUFFER_LIMITS).map_err(connection_lost)?;
        match reader.handshake(BUFFER_LIMITS.read_bytes_max, &self.handshake_permits).await {
            Ok(()) => {
                let tls_common_name = tls.client_name(Some(&reader.socket().certificates()));
                Ok(AcceptedConn { reader, tls: true, tls_common_name })
            }
            Err(error) => Err(Rejection { reason: explain(&error), reader: Some(reader) }),
        }
    }

    /// Sends a plaintext error in the port's protocol.
    async fn reject_wrong_port(&self, tcp: TcpStream, reason: String) -> Rejection {
        let response = (self.protocol.encode_error)(&reason);
        let reader = Socket::plain(tcp).ok();
        if let Some(reader) = &reader {
            let _ = reader.socket().write(&mut VecDeque::from([response])).await;
        }
        Rejection { reason, reader }
    }

    /// The message for a plaintext client on a TLS port.
    fn tls_required_message(&self) -> String {
        let plain = self.protocol.plain.scheme;
        let secure = self.protocol.tls.scheme;
        let other = self.other_port.map_or_else(String::new, |port| format!(", or with {plain}:// to port {port}"));
        format!("port {} speaks TLS and the client does not: connect with {secure}://{other}", self.port)
    }

    /// The message for a TLS client on a plaintext port.
    pub(crate) fn tls_unexpected_message(&self) -> String {
        let plain = self.protocol.plain.scheme;
        let PortSpec { scheme: secure, setting, .. } = &self.protocol.tls;
        let remedy = match self.other_port {
            Some(port) => format!("connect with {secure}:// to port {port}"),
            None => format!("connect with {plain}://, or turn TLS on with {setting}"),
        };
        format!("the client speaks TLS and port {} does not: {remedy}", self.port)
    }
}

fn plain(tcp: TcpStream) -> io::Result<AcceptedConn> {
    Ok(AcceptedConn { reader: Socket::plain(tcp)?, tls: false, tls_common_name: None })
}

fn connection_lost(error: io::Error) -> Rejection {
    Rejection::new(format!("the connection was lost ({error})"))
}

/// Peeks at the first byte; `None` if the connection closes before it.
async fn begins_with_tls(tcp: &TcpStream) -> Option<bool> {
    let mut first = [0];
    let seen = tcp.peek(&mut first).await.ok()?;
    (seen > 0).then_some(first[0] == TLS_FIRST_BYTE)
}

/// Whether these bytes start a TLS handshake.
pub(crate) fn is_tls(first: &[u8]) -> bool {
    first.starts_with(&[TLS_FIRST_BYTE, 3])
}

/// Describes a failed TLS handshake and its remedy.
fn explain(error: &io::Error) -> String {
    match tls_error(error) {
        Some(error) => net::tls::explain_client(error),
        // Some clients close without an alert when they reject a certificate.
        None => {
            format!("it left in the middle of its TLS handshake ({error}): does it trust this server's certificate?")
        }
    }
}
