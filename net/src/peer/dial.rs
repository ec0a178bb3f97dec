//! A single attempt to connect to a node.

use crate::peer::config::Hello;
use crate::peer::frame::Header;
use crate::peer::handshake::{self, ConnectionKind, HandshakeRequest, HandshakeResponse, encode};
use crate::peer::reader::{FrameReader, ReadError};
use crate::peer::shared::Shared;
use crate::transport::{BufferLimits, Socket, SocketReader, TlsSide, tls_error};
use base::NodeId;
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError, ClientConfig};
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// Buffer limits of the dialing side: it receives little, apart from a certificate chain.
const BUFFER_LIMITS: BufferLimits =
    BufferLimits { handshake_bytes_max: 96 * 1024, read_bytes_max: 96 * 1024, ciphertext_bytes_max: 256 * 1024 };
/// Delay before the next address of a name is tried in parallel (RFC 8305 §5).
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);
/// Addresses of one name that are tried.
const ADDRESSES_MAX: usize = 8;

/// A connection whose handshake the peer accepted.
pub(crate) struct Dialled {
    pub(crate) reader: FrameReader,
    pub(crate) hello: Hello,
}

/// A failed connection attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DialError {
    /// The cause and the remedy.
    pub(crate) reason: String,
    /// The remote host refused or reset the TCP connection.
    pub(crate) refused: bool,
    /// The certificates have different CAs or regions.
    pub(crate) untrusted: bool,
}

impl DialError {
    fn new(reason: String) -> Self {
        Self { reason, refused: false, untrusted: false }
    }

    /// A TLS or socket error.
    fn from_socket(error: &io::Error, shared: &Shared) -> Self {
        Self { untrusted: is_untrusted(error), ..Self::new(explain(error, shared)) }
    }
}

/// Connects to `address`. All resolved addresses are tried with a short delay between them, and the first to complete TLS gets
/// the node handshake, so a dead address costs only that delay.
///
/// # Errors
/// The [`DialError`] of the last attempt, or of the first that was refused or untrusted.
pub(crate) async fn dial(shared: &Shared, address: &str, opening: &HandshakeRequest) -> Result<Dialled, DialError> {
    let limit = shared.limits.handshake_timeout;
    let resolved = tokio::time::timeout(limit, tokio::net::lookup_host(address)).await;
    let resolved = resolved.map_err(|_| DialError::new(format!("{address} does not resolve within {limit:?}")))?;
    let resolved = resolved.map_err(|error| DialError::new(format!("{address} does not resolve: {error}")))?;
    let connected = connect_any(shared, interleave_families(resolved.collect()), opening).await;
    connected.map_err(|error| DialError { reason: format!("{address}: {}", error.reason), ..error })
}

/// Alternates address families, starting with the one that the system prefers (RFC 8305 §4).
fn interleave_families(resolved: Vec<SocketAddr>) -> VecDeque<SocketAddr> {
    let first = resolved.first().is_some_and(SocketAddr::is_ipv6);
    let (preferred, others): (Vec<_>, Vec<_>) = resolved.into_iter().partition(|target| target.is_ipv6() == first);
    let mut others = others.into_iter();
    let mut ordered: VecDeque<_> =
        preferred.into_iter().flat_map(|target| [Some(target), others.next()]).flatten().collect();
    ordered.extend(others);
    ordered.truncate(ADDRESSES_MAX);
    ordered
}

async fn connect_any(
    shared: &Shared,
    mut targets: VecDeque<SocketAddr>,
    opening: &HandshakeRequest,
) -> Result<Dialled, DialError> {
    let name = ServerName::try_from(crate::identity::region_host(&shared.region))
        .map_err(|error| DialError::new(format!("the region has no host name: {error}")))?;
    let limit = shared.limits.handshake_timeout;
    let timed_out = || DialError::new(format!("no answer within {limit:?}"));
    let mut attempts = JoinSet::new();
    let mut best_error = DialError::new("the name resolves to nothing".to_owned());
    loop {
        if let Some(target) = targets.pop_front() {
            let client = Arc::clone(&shared.client);
            let name = name.clone();
            let until = Instant::now() + limit;
            attempts
                .spawn(async move { (tokio::time::timeout_at(until, connect_tls(target, client, name)).await, until) });
        }
        let ended = tokio::select! {
            ended = attempts.join_next() => ended,
            () = tokio::time::sleep(NEXT_ADDRESS_AFTER), if !targets.is_empty() => continue,
        };
        let error = match ended {
            None => return Err(best_error),
            Some(Ok((Ok(Ok(socket)), until))) => {
                match tokio::time::timeout_at(until, exchange_hellos(shared, socket, opening)).await {
                    Ok(Ok(dialled)) => return Ok(dialled),
                    Ok(Err(error)) => error,
                    Err(_elapsed) => timed_out(),
                }
            }
            Some(Ok((Ok(Err(failure)), _))) => failure.explain(shared),
            Some(Ok((Err(_elapsed), _))) => timed_out(),
            Some(Err(error)) => DialError::new(format!("the connect task failed: {error}")),
        };
        if !best_error.refused && !best_error.untrusted {
            best_error = error;
        }
    }
}

/// Failure to establish a TLS connection.
enum HandshakeError {
    Tcp(io::Error),
    Tls(rustls::Error),
    /// An error during the TLS handshake, or on the underlying socket.
    Socket(io::Error),
}

impl HandshakeError {
    fn explain(self, shared: &Shared) -> DialError {
        match self {
            Self::Tcp(error) => DialError {
                refused: matches!(error.kind(), io::ErrorKind::ConnectionRefused | io::ErrorKind::ConnectionReset),
                untrusted: false,
                reason: format!("no connection ({error}): is the node running?"),
            },
            Self::Tls(error) => DialError::new(format!("cannot start TLS: {error}")),
            Self::Socket(error) => DialError::from_socket(&error, shared),
        }
    }
}

async fn connect_tls(
    target: SocketAddr,
    client: Arc<ClientConfig>,
    name: ServerName<'static>,
) -> Result<SocketReader, HandshakeError> {
    let tcp = TcpStream::connect(target).await.map_err(HandshakeError::Tcp)?;
    let end = TlsSide::client(client, name).map_err(HandshakeError::Tls)?;
    Socket::open(tcp, end, BUFFER_LIMITS).await.map_err(HandshakeError::Socket)
}

/// Sends this node's hello and validates the peer's.
async fn exchange_hellos(
    shared: &Shared,
    socket: SocketReader,
    opening: &HandshakeRequest,
) -> Result<Dialled, DialError> {
    let mut reader = FrameReader::new(socket, shared.limits.frame_bytes_max);
    let written = handshake::write_frame(reader.socket(), Header::Handshake, encode(opening)).await;
    // A peer that rejects the certificate may close before the request is written, so the read error takes precedence.
    let welcome = match (handshake::read_response(&mut reader).await, written) {
        (Ok(welcome), _) => welcome,
        (Err(ReadError::Protocol(reason)), _) => return Err(DialError::new(reason)),
        (Err(ReadError::Socket(error)), Ok(()) | Err(_)) => return Err(DialError::from_socket(&error, shared)),
        (Err(ReadError::Closed), _) => return Err(DialError::new("the other node closed the connection".to_owned())),
    };
    let HandshakeResponse { clear, hello } = welcome;
    if clear {
        if !opening.clear {
            return Err(DialError::new("the other node selected plaintext, which was not offered".to_owned()));
        }
        reader.socket().switch_to_plaintext();
    }
    let checked = shared.validate_hello(&hello).and_then(|()| handshake::check_target(&hello, opening.to));
    if let Err(reason) = checked {
        // Send the reason, so that the peer logs it too.
        let _ = handshake::write_frame(reader.socket(), Header::Rejected, reason.clone().into()).await;
        reader.socket().send_close_notify();
        return Err(DialError::new(reason));
    }
    Ok(Dialled { reader, hello })
}

/// This node's handshake request for one kind of connection.
pub(crate) fn handshake_request(
    shared: &Shared,
    lane: ConnectionKind,
    session: u64,
    to: Option<NodeId>,
) -> HandshakeRequest {
    let clear = lane == ConnectionKind::Bulk && !shared.encrypt_bulk;
    HandshakeRequest { clear, ..HandshakeRequest::new(lane, session, to, Hello::clone(&shared.hello())) }
}

/// Whether either side rejected the other's certificate for its CA or region.
fn is_untrusted(error: &io::Error) -> bool {
    match tls_error(error) {
        Some(rustls::Error::InvalidCertificate(error)) => matches!(
            error,
            CertificateError::UnknownIssuer
                | CertificateError::BadSignature
                | CertificateError::NotValidForName
                | CertificateError::NotValidForNameContext { .. }
        ),
        Some(rustls::Error::AlertReceived(alert)) => {
            matches!(alert, AlertDescription::UnknownCA | AlertDescription::DecryptError)
        }
        Some(_) | None => false,
    }
}

/// Describes a TLS or socket error and its remedy.
pub(crate) fn explain(error: &io::Error, shared: &Shared) -> String {
    let remedy = format!(
        "every node of a region uses the same region certificates: copy the directory of a member (certificate authority \
         here: {})",
        shared.fingerprint
    );
    let region = &shared.region;
    match tls_error(error) {
        // CAs for the same region name have the same subject, so only the signature distinguishes them.
        Some(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature)) => {
            format!("the certificate presented is not signed by the CA of region {region}; {remedy}")
        }
        Some(rustls::Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        )) => format!("the certificate presented is of another region than {region}; {remedy}"),
        Some(rustls::Error::InvalidCertificate(error)) => {
            format!("the certificate presented is refused ({error}); {remedy}")
        }
        Some(rustls::Error::NoCertificatesPresented) => format!("no certificate was presented; {remedy}"),
        Some(rustls::Error::AlertReceived(
            AlertDescription::UnknownCA
            | AlertDescription::BadCertificate
            | AlertDescription::CertificateUnknown
            | AlertDescription::CertificateExpired
            | AlertDescription::DecryptError,
        )) => format!("the other side refused this node's certificate of region {region}; {remedy}"),
        Some(rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol)) => {
            "the other side is not a node-to-node port: correct the address".to_owned()
        }
        Some(error) => format!("TLS failed: {error}"),
        None => format!("the connection was lost during the handshake ({error})"),
    }
}

#[cfg(test)]
mod tests;
