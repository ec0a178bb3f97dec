//! One port for clients, as a connection meets it: in clear or under TLS.
//!
//! **What**  Under TLS hands are shaken first. Whoever speaks otherwise than the port is told so in clear, and whoever cannot be
//! let in is named in the log together with the remedy.
//!
//! **Bounds**  A handshake has [`HANDSHAKE_TIME_MAX`] and at most [`BUFFER_LIMITS`] bytes; how many there are at once is bounded by the
//! `entrance`, whose guest the connection is.
//!
//! **Not here**  What the files of certificates say (`tls`), accepting (`boot::listeners`).

#[cfg(test)]
pub(crate) mod tests;

use crate::clock::Clock;
use crate::log_limiter::LogLimiter;
use bytes::Bytes;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tls::ServerTls;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use transport::{BufferLimits, Socket, SocketReader, TlsSide, tls_error};
use wire::commands::unsolicited_error;
use wire::frame::encode_command;
use wire::pulsar::ServerError;

/// Longest that a client may take to show what it speaks, and to shake hands.
pub(crate) const HANDSHAKE_TIME_MAX: Duration = Duration::from_secs(10);
/// Keys that are computed at the same time: the pool has one more thread, for those who are in.
pub(crate) const CONCURRENT_KEY_EXCHANGES: usize = 1;
/// Longest that somebody who is not let in may take to read why.
const REJECTION_TIMEOUT: Duration = Duration::from_secs(2);
/// Java, too, takes 32 KiB of handshake. Four records at once from then on: much less would cost time, and much more would be
/// much for each of ten thousand clients that take nothing.
const BUFFER_LIMITS: BufferLimits =
    BufferLimits { handshake_bytes_max: 40 * 1024, read_bytes_max: 68 * 1024, ciphertext_bytes_max: 68 * 1024 };
/// With this byte TLS begins, and nothing else that belongs on these ports.
const TLS_FIRST_BYTE: u8 = 0x16;

/// What is spoken once a connection is let in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Pulsar,
    Http,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Acceptor {
    pub protocol: Protocol,
    pub port: u16,
    /// `None`: in clear.
    pub tls: Option<ServerTls>,
    /// The port that speaks the same protocol the other way.
    pub other_port: Option<u16>,
    /// Of all ports, [`CONCURRENT_KEY_EXCHANGES`] in number.
    pub handshake_permits: Arc<Semaphore>,
    /// [`HANDSHAKE_TIME_MAX`], but for tests.
    pub timeout: Duration,
    pub log_limiter: LogLimiter,
    pub clock: Clock,
}

/// A connection that was let in.
#[derive(Debug)]
pub(crate) struct AcceptedConn {
    pub reader: SocketReader,
    pub tls: bool,
    /// Of the certificate that the client has proved to own.
    pub tls_common_name: Option<String>,
}

/// Why somebody is not let in.
struct Rejection {
    reason: String,
    /// Where it listens still.
    reader: Option<SocketReader>,
}

impl Rejection {
    fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), reader: None }
    }
}

impl Acceptor {
    /// Lets a connection in, unless it leaves, stalls or speaks otherwise.
    pub(crate) async fn accept(&self, tcp: TcpStream, from: SocketAddr) -> Option<AcceptedConn> {
        if self.tls.is_none() && self.protocol == Protocol::Pulsar {
            // Here the first frame shows what is spoken.
            return plain(tcp).ok();
        }
        // Whoever says nothing is no news: a check of the port, a browser that prepares itself.
        let is_tls = tokio::time::timeout(self.timeout, begins_with_tls(&tcp)).await.ok()??;
        let negotiated = tokio::time::timeout(self.timeout, self.negotiate(tcp, is_tls)).await;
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

    /// Says in the log why a connection is of no use.
    pub(crate) fn log_rejection(&self, from: SocketAddr, reason: &str) {
        if let Some(suppressed) = self.log_limiter.should_log(self.clock.now().mono, from.ip(), reason) {
            tracing::warn!(client = %from, port = self.port, suppressed, "a connection was refused: {reason}");
        }
    }

    async fn negotiate(&self, tcp: TcpStream, is_tls: bool) -> Result<AcceptedConn, Rejection> {
        match (&self.tls, is_tls) {
            (Some(tls), true) => self.tls_handshake(tcp, tls).await,
            (Some(_), false) => Err(self.reject_wrong_port(tcp, self.tls_required_message()).await),
            (None, true) => Err(self.reject_wrong_port(tcp, self.tls_unexpected_message()).await),
            (None, false) => plain(tcp).map_err(connection_lost),
        }
    }

    async fn tls_handshake(&self, tcp: TcpStream, tls: &ServerTls) -> Result<AcceptedConn, Rejection> {
        let end =
            TlsSide::server(tls.config()).map_err(|error| Rejection::new(format!("TLS cannot begin: {error}")))?;
        let mut reader = Socket::secure(tcp, end, BUFFER_LIMITS).map_err(connection_lost)?;
        match reader.handshake(BUFFER_LIMITS.read_bytes_max, &self.handshake_permits).await {
            Ok(()) => {
                let tls_common_name = tls.client_name(Some(&reader.socket().certificates()));
                Ok(AcceptedConn { reader, tls: true, tls_common_name })
            }
            Err(error) => Err(Rejection { reason: explain(&error), reader: Some(reader) }),
        }
    }

    /// Says in clear, in the words of the protocol, that this is the wrong port.
    async fn reject_wrong_port(&self, tcp: TcpStream, reason: String) -> Rejection {
        let response = match self.protocol {
            Protocol::Pulsar => encode_command(&unsolicited_error(ServerError::NotAllowedError, &reason)),
            Protocol::Http => Bytes::from(format!(
                "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: {}\r\n\
                 Connection: close\r\n\r\n{reason}\n",
                reason.len() + 1
            )),
        };
        let reader = Socket::plain(tcp).ok();
        if let Some(reader) = &reader {
            let _ = reader.socket().write(&mut VecDeque::from([response])).await;
        }
        Rejection { reason, reader }
    }

    /// For a client that came in clear to a port for TLS.
    fn tls_required_message(&self) -> String {
        let (plain, secure, _) = self.schemes();
        let other = self.other_port.map_or_else(String::new, |port| format!(", or with {plain} to port {port}"));
        format!("port {} speaks TLS and the client does not: connect with {secure}{other}", self.port)
    }

    /// For a client that came with TLS to a port in clear.
    pub(crate) fn tls_unexpected_message(&self) -> String {
        let (plain, secure, setting) = self.schemes();
        let remedy = match self.other_port {
            Some(port) => format!("connect with {secure} to port {port}"),
            None => format!("connect with {plain}, or turn TLS on with {setting}"),
        };
        format!("the client speaks TLS and port {} does not: {remedy}", self.port)
    }

    /// The beginnings of URLs, and what turns TLS on.
    fn schemes(&self) -> (&'static str, &'static str, &'static str) {
        match self.protocol {
            Protocol::Pulsar => ("pulsar://", "pulsar+ssl://", "brokerServicePortTls"),
            Protocol::Http => ("http://", "https://", "webServicePortTls"),
        }
    }
}

fn plain(tcp: TcpStream) -> io::Result<AcceptedConn> {
    Ok(AcceptedConn { reader: Socket::plain(tcp)?, tls: false, tls_common_name: None })
}

fn connection_lost(error: io::Error) -> Rejection {
    Rejection::new(format!("the connection was lost ({error})"))
}

/// Waits for the first byte, without reading it; `None` when there is none.
async fn begins_with_tls(tcp: &TcpStream) -> Option<bool> {
    let mut first = [0];
    let seen = tcp.peek(&mut first).await.ok()?;
    (seen > 0).then_some(first[0] == TLS_FIRST_BYTE)
}

/// Whether a connection begins as TLS does.
pub(crate) fn is_tls(first: &[u8]) -> bool {
    first.starts_with(&[TLS_FIRST_BYTE, 3])
}

/// Why hands were not shaken, with the remedy.
fn explain(error: &io::Error) -> String {
    match tls_error(error) {
        Some(error) => tls::explain_client(error),
        // Some clients say nothing when they refuse a certificate.
        None => {
            format!("it left in the middle of its TLS handshake ({error}): does it trust this server's certificate?")
        }
    }
}
