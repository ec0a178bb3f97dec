//! One attempt to reach a node.

use crate::config::Hello;
use crate::frame::Header;
use crate::handshake::{self, ConnectionKind, HandshakeRequest, HandshakeResponse, encode};
use crate::reader::{FrameReader, ReadError};
use crate::shared::Shared;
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
use transport::{BufferLimits, Socket, SocketReader, TlsSide, tls_error};

/// What a dialler asks the system for at once: few and small things come back, but for a chain of certificates.
const BUFFER_LIMITS: BufferLimits =
    BufferLimits { handshake_bytes_max: 96 * 1024, read_bytes_max: 96 * 1024, ciphertext_bytes_max: 256 * 1024 };
/// After so long without a connection the next address of a name is tried as well (RFC 8305 §5).
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);
/// Addresses of one name that are tried.
const ADDRESSES_MAX: usize = 8;

/// A connection that has been welcomed.
pub(crate) struct Dialled {
    pub(crate) reader: FrameReader,
    pub(crate) hello: Hello,
}

/// Why there is none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DialError {
    /// What failed and how to mend it.
    pub(crate) reason: String,
    /// The system there says that nobody listens.
    pub(crate) refused: bool,
    /// The certificates do not fit.
    pub(crate) untrusted: bool,
}

impl DialError {
    fn new(reason: String) -> Self {
        Self { reason, refused: false, untrusted: false }
    }

    /// TLS, or what is below it, failed.
    fn from_socket(error: &io::Error, shared: &Shared) -> Self {
        Self { untrusted: is_untrusted(error), ..Self::new(explain(error, shared)) }
    }
}

/// Reaches whoever listens at `address`. All that a name resolves to are tried, each a moment after the one before, and the
/// first that shakes hands is greeted: one that leads nowhere costs that moment.
///
/// # Errors
/// [`DialError`] of the last one, or of the one that says more than silence.
pub(crate) async fn dial(shared: &Shared, address: &str, opening: &HandshakeRequest) -> Result<Dialled, DialError> {
    let limit = shared.limits.handshake_timeout;
    let resolved = tokio::time::timeout(limit, tokio::net::lookup_host(address)).await;
    let resolved = resolved.map_err(|_| DialError::new(format!("{address} does not resolve within {limit:?}")))?;
    let resolved = resolved.map_err(|error| DialError::new(format!("{address} does not resolve: {error}")))?;
    let connected = connect_any(shared, interleave_families(resolved.collect()), opening).await;
    connected.map_err(|error| DialError { reason: format!("{address}: {}", error.reason), ..error })
}

/// The families of addresses one after the other, beginning with the one that the system prefers (RFC 8305 §4).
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
    let name = ServerName::try_from(identity::region_host(&shared.region))
        .map_err(|error| DialError::new(format!("the region has no host name: {error}")))?;
    let limit = shared.limits.handshake_timeout;
    let timed_out = || DialError::new(format!("no answer within {limit:?}"));
    let mut attempts = JoinSet::new();
    let mut best_error = DialError::new("the name resolves to nothing".to_owned());
    loop {
        if let Some(target) = targets.pop_front() {
            let (client, name, until) = (Arc::clone(&shared.client), name.clone(), Instant::now() + limit);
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
            Some(Err(error)) => DialError::new(format!("the attempt itself failed: {error}")),
        };
        if !best_error.refused && !best_error.untrusted {
            best_error = error;
        }
    }
}

/// Why there is no secured connection.
enum HandshakeError {
    Tcp(io::Error),
    Tls(rustls::Error),
    /// TLS as it went on, or the socket below it.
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
            Self::Tls(error) => DialError::new(format!("TLS cannot begin: {error}")),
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

/// Says who this node is, and checks who answers.
async fn exchange_hellos(
    shared: &Shared,
    socket: SocketReader,
    opening: &HandshakeRequest,
) -> Result<Dialled, DialError> {
    let mut reader = FrameReader::new(socket, shared.limits.frame_bytes_max);
    let written = handshake::write_frame(reader.socket(), Header::Handshake, encode(opening)).await;
    // A listener that refuses the certificate may have gone before the opening was written: its words come first.
    let welcome = match (handshake::read_response(&mut reader).await, written) {
        (Ok(welcome), _) => welcome,
        (Err(ReadError::Protocol(reason)), _) => return Err(DialError::new(reason)),
        (Err(ReadError::Socket(error)), Ok(()) | Err(_)) => return Err(DialError::from_socket(&error, shared)),
        (Err(ReadError::Closed), _) => return Err(DialError::new("the other node closed the connection".to_owned())),
    };
    let HandshakeResponse { clear, hello } = welcome;
    if clear {
        if !opening.clear {
            return Err(DialError::new("the other node wants to go on in clear, which was not offered".to_owned()));
        }
        reader.socket().switch_to_plaintext();
    }
    let checked = shared.validate_hello(&hello).and_then(|()| handshake::check_target(&hello, opening.to));
    if let Err(reason) = checked {
        // Whoever listens learns why in its own log.
        let _ = handshake::write_frame(reader.socket(), Header::Rejected, reason.clone().into()).await;
        reader.socket().send_close_notify();
        return Err(DialError::new(reason));
    }
    Ok(Dialled { reader, hello })
}

/// The opening of this node for one lane.
pub(crate) fn handshake_request(
    shared: &Shared,
    lane: ConnectionKind,
    session: u64,
    to: Option<NodeId>,
) -> HandshakeRequest {
    let clear = lane == ConnectionKind::Bulk && !shared.encrypt_bulk;
    HandshakeRequest { clear, ..HandshakeRequest::new(lane, session, to, Hello::clone(&shared.hello())) }
}

/// Whether the two certificates are of different authorities or regions, whichever side says so.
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

/// What went wrong with TLS or below, with its remedy.
pub(crate) fn explain(error: &io::Error, shared: &Shared) -> String {
    let remedy = format!(
        "every node of a region uses the same region certificates: copy the directory of a member (certificate authority \
         here: {})",
        shared.fingerprint
    );
    let region = &shared.region;
    match tls_error(error) {
        // Authorities of one region name have one name: then only the signature tells them apart.
        Some(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature)) => {
            format!("the certificate presented comes from another authority than that of region {region}; {remedy}")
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
            "the other side is no node-to-node port: correct the address".to_owned()
        }
        Some(error) => format!("TLS failed: {error}"),
        None => format!("the connection was lost while it opened ({error})"),
    }
}

#[cfg(test)]
mod tests;
