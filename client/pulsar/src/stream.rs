//! One TCP connection to a server, plaintext or TLS.

use crate::access::{Caller, Security};
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError};
use std::io;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

/// A plaintext or TLS connection. Pass its read errors to [`explain`].
pub type Stream = Box<dyn ReadWrite>;

pub trait ReadWrite: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> ReadWrite for T {}

/// Connects to `host:port` and, for TLS, verifies the server.
///
/// # Errors
/// I/O errors; TLS errors include a remedy.
pub async fn connect(authority: &str, security: Security, caller: &Caller) -> io::Result<Stream> {
    // Load the TLS files before connecting, so that a local problem is not blamed on the server.
    let tls = match security {
        Security::Plaintext => None,
        Security::Tls => Some(caller.tls().map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?),
    };
    let stream = TcpStream::connect(authority).await?;
    stream.set_nodelay(true)?;
    let Some(tls) = tls else { return Ok(Box::new(stream)) };
    let name = ServerName::try_from(host(authority).to_owned())
        .map_err(|_| io::Error::other(format!("'{}' is not a valid host name for a certificate", host(authority))))?;
    let stream = TlsConnector::from(tls).connect(name, stream).await.map_err(handshake_error)?;
    Ok(Box::new(stream))
}

/// A name or an address without port and brackets.
fn host(authority: &str) -> &str {
    let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host);
    host.trim_start_matches('[').trim_end_matches(']')
}

/// Explains a failed handshake.
fn handshake_error(error: io::Error) -> io::Error {
    if error.get_ref().is_none() && error.kind() == io::ErrorKind::UnexpectedEof {
        return io::Error::new(error.kind(), "the server hung up during the handshake: is this its TLS port?");
    }
    explain(error)
}

/// Replaces a TLS error code with an explanation. A server may reject a certificate after the client's handshake is done.
pub fn explain(error: io::Error) -> io::Error {
    let Some(found) = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) else { return error };
    io::Error::other(explain_tls(found))
}

/// Explains a TLS error, with the flags that fix it.
pub fn explain_tls(error: &rustls::Error) -> String {
    let flags = match error {
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer) => " (--tls-trust-certs)",
        rustls::Error::AlertReceived(AlertDescription::CertificateRequired) => " (--tls-cert, --tls-key)",
        _ => "",
    };
    net::tls::explain_server(error) + flags
}
