//! The PROXY protocol, versions 1 and 2: a load balancer names its client in a header before the client's first byte.
//!
//! A trusted address may also connect without a header. Probes, workers and other nodes often share a network with the load
//! balancer, and in every client protocol the client speaks first, so its first bytes show whether there is a header.
//!
//! **Invariants**
//! - I1  only a header from a trusted address is used. A connection with any other header is closed.
//! - I2  nothing after the header is read from the socket.
//! - I3  a header has at most [`HEADER_BYTES_MAX`] bytes, and arrives within the acceptor's timeout.
//!
//! **Out of scope**  The header's destination and its TLVs, which are ignored.
//!
//! **Tests**  `proxy_protocol/tests.rs`, `chaos/live/python/proxies/proxy_protocol.py`.

mod header;
#[cfg(test)]
mod tests;

use crate::acceptor::Acceptor;
use crate::metrics::ServerMetrics;
use header::{HEADER_BYTES_MAX, Preamble};
use ipnet::IpNet;
use rustix::net::{RecvFlags, recv};
use std::io;
use std::net::{IpAddr, SocketAddr};
use tokio::io::{AsyncReadExt, Interest};
use tokio::net::TcpStream;

const METRIC: &str = "meridian_proxy_protocol_connections_total";
const METRIC_HELP: &str =
    "Client connections by their PROXY protocol header: proxied, local, absent, untrusted or invalid.";

/// Finds the client addresses of new connections, on all ports.
#[derive(Debug)]
pub(crate) struct ProxyProtocol {
    trusted: Vec<IpNet>,
    metrics: ServerMetrics,
}

/// Why a connection is closed before its protocol starts.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum Rejection {
    #[error("it sent a PROXY protocol header from an untrusted address: add the proxy to [server] trusted_proxies")]
    Untrusted,
    #[error("its PROXY protocol header is malformed or exceeds {HEADER_BYTES_MAX} bytes: check the proxy's settings")]
    Invalid,
    #[error("its PROXY protocol header did not arrive completely: check the proxy's settings")]
    Incomplete,
}

impl ProxyProtocol {
    /// `None` if no address is trusted.
    pub(crate) fn new(trusted: &[IpNet], metrics: &ServerMetrics) -> Option<Self> {
        if trusted.is_empty() {
            return None;
        }
        Some(Self { trusted: trusted.to_vec(), metrics: metrics.clone() })
    }

    pub(crate) fn trusts(&self, peer: IpAddr) -> bool {
        // A socket that listens on `::` reports an IPv4 peer as an IPv6 address.
        let forms = [peer, peer.to_canonical()];
        self.trusted.iter().any(|network| forms.iter().any(|address| network.contains(address)))
    }

    /// Consumes the header, if there is one, and returns the client's address. `None`: close the connection.
    pub(crate) async fn client_address(
        &self,
        stream: &mut TcpStream,
        peer: SocketAddr,
        acceptor: &Acceptor,
    ) -> Option<SocketAddr> {
        let deadline = tokio::time::Instant::now() + acceptor.timeout;
        // Silent connections are neither logged nor counted: they are port checks.
        let first = tokio::time::timeout_at(deadline, stream.peek(&mut [0])).await;
        if !matches!(first, Ok(Ok(1))) {
            return None;
        }
        let preamble = match tokio::time::timeout_at(deadline, read_preamble(stream)).await {
            Ok(Ok(preamble)) => preamble,
            Ok(Err(_)) | Err(_) => Preamble::Incomplete, // I3
        };

        let (label, client) = resolve(preamble, peer, self.trusts(peer.ip()));
        self.metrics.increment(METRIC, METRIC_HELP, &[("header", label)]);
        client.inspect_err(|rejection| acceptor.log_rejection(peer, &rejection.to_string())).ok()
    }
}

/// The metric's label, and the client's address.
fn resolve(preamble: Preamble, peer: SocketAddr, is_trusted: bool) -> (&'static str, Result<SocketAddr, Rejection>) {
    match preamble {
        Preamble::Absent => ("absent", Ok(peer)),
        Preamble::Incomplete => ("invalid", Err(Rejection::Incomplete)),
        _ if !is_trusted => ("untrusted", Err(Rejection::Untrusted)), // I1
        Preamble::Invalid => ("invalid", Err(Rejection::Invalid)),
        Preamble::Header { client: Some(client), .. } => ("proxied", Ok(client)),
        Preamble::Header { client: None, .. } => ("local", Ok(peer)),
    }
}

/// Waits until the first bytes can be classified or the peer stops sending, and consumes them if they are a header (I2).
async fn read_preamble(stream: &mut TcpStream) -> io::Result<Preamble> {
    let mut buffer = vec![0; HEADER_BYTES_MAX];
    let preamble = loop {
        let ready = stream.ready(Interest::READABLE).await?;
        // `WouldBlock` clears the readiness, so the loop waits for further bytes although the first ones remain unread.
        let peeked = stream.try_io(Interest::READABLE, || {
            let (length, _) = recv(&*stream, &mut buffer[..], RecvFlags::PEEK)?;
            match header::parse(&buffer[..length]) {
                Preamble::Incomplete if !ready.is_read_closed() => Err(io::ErrorKind::WouldBlock.into()),
                preamble => Ok(preamble),
            }
        });
        match peeked {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => (),
            result => break result?,
        }
    };
    if let Preamble::Header { length, .. } = preamble {
        stream.read_exact(&mut buffer[..length]).await?;
    }
    Ok(preamble)
}
