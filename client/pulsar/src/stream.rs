//! One TCP connection to a server, plaintext or TLS.

use crate::access::{Caller, Security};
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError};
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// A connection that is read and written by one task.
#[derive(Debug)]
pub enum Stream {
    Plaintext(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Stream {
    /// Connects to `host:port` and, for TLS, verifies the server.
    ///
    /// # Errors
    /// I/O errors; TLS errors include a remedy.
    pub async fn connect(authority: &str, security: Security, caller: &Caller) -> io::Result<Self> {
        // Load the TLS files before connecting, so that a local problem is not blamed on the server.
        let tls = match security {
            Security::Plaintext => None,
            Security::Tls => Some(caller.tls().map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?),
        };
        let stream = TcpStream::connect(authority).await?;
        stream.set_nodelay(true)?;
        let Some(tls) = tls else { return Ok(Self::Plaintext(stream)) };
        let name = ServerName::try_from(host(authority).to_owned()).map_err(|_| {
            io::Error::other(format!("'{}' is not a valid host name for a certificate", host(authority)))
        })?;
        let stream = TlsConnector::from(tls).connect(name, stream).await.map_err(handshake_error)?;
        Ok(Self::Tls(Box::new(stream)))
    }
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
fn explain(error: io::Error) -> io::Error {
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

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plaintext(stream) => Pin::new(stream).poll_read(cx, buffer),
            Self::Tls(stream) => Pin::new(stream).poll_read(cx, buffer).map_err(explain),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plaintext(stream) => Pin::new(stream).poll_write(cx, bytes),
            Self::Tls(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plaintext(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
            Self::Tls(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plaintext(stream) => stream.is_write_vectored(),
            Self::Tls(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plaintext(stream) => Pin::new(stream).poll_flush(cx),
            Self::Tls(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plaintext(stream) => Pin::new(stream).poll_shutdown(cx),
            Self::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
