//! Opens a connection: TCP to the server or a proxy, a CONNECT tunnel, TLS.

use crate::http_client::connection::Connection;
use crate::http_client::error::{is_failed_lookup, root_cause, tls_error};
use crate::http_client::{Config, Error, ErrorKind, Tls};
use hyper::Uri;
use hyper::http::uri::Scheme;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::proxy::matcher::Intercept;
use rustls::pki_types::ServerName;
use std::future::poll_fn;
use std::io;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tower_service::Service;

pub(crate) async fn open(config: &Config, origin: &Uri, proxy: Option<&Intercept>) -> Result<Connection, Error> {
    let is_https = origin.scheme() == Some(&Scheme::HTTPS);
    let tls = is_https.then(|| (config.tls.config)()).transpose();
    let tls = tls.map_err(|reason| Error::new(ErrorKind::Config, reason))?;
    let connecting = async {
        let stream = tcp(config, origin, proxy).await?;
        let Some(tls) = tls else { return Connection::over(stream, config).await };
        let host = origin.host().unwrap_or_default().trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(|_| {
            Error::new(ErrorKind::Handshake, format!("'{host}' is not a valid host name for a certificate"))
        })?;
        let stream = TlsConnector::from(tls).connect(name, stream).await;
        Connection::over(stream.map_err(|error| handshake_error(&error, &config.tls))?, config).await
    };
    let connected = tokio::time::timeout(config.connect_timeout, connecting).await;
    connected.map_err(|_| Error::timeout(ErrorKind::Connect, "connection", config.connect_timeout))?
}

async fn tcp(config: &Config, origin: &Uri, proxy: Option<&Intercept>) -> Result<TcpStream, Error> {
    let mut connector = HttpConnector::new();
    connector.enforce_http(false);
    connector.set_nodelay(true);
    // The connector divides this among the addresses of a host, so that a dead one does not hide the others.
    connector.set_connect_timeout(Some(config.connect_timeout));
    let stream = match proxy {
        None => call(connector, origin, config).await,
        Some(proxy) if origin.scheme() == Some(&Scheme::HTTP) => call(connector, proxy.uri(), config).await,
        Some(proxy) => {
            let mut tunnel = Tunnel::new(proxy.uri().clone(), connector);
            if let Some(login) = proxy.basic_auth() {
                tunnel = tunnel.with_auth(login.clone());
            }
            call(tunnel, origin, config).await
        }
    };
    Ok(stream?.into_inner())
}

async fn call<S>(mut connector: S, target: &Uri, config: &Config) -> Result<S::Response, Error>
where
    S: Service<Uri, Error: std::error::Error + 'static>,
{
    let failed = |error: S::Error| match crate::http_client::error::io_error(&error).map(io::Error::kind) {
        Some(io::ErrorKind::TimedOut) => Error::timeout(ErrorKind::Connect, "connection", config.connect_timeout),
        _ if is_failed_lookup(&error) => {
            let remedy = "check the host name and this machine's DNS settings, or use an IP address";
            Error::new(ErrorKind::Resolve, format!("{}; {remedy}", root_cause(&error)))
        }
        _ => Error::new(ErrorKind::Connect, root_cause(&error)),
    };
    poll_fn(|cx| connector.poll_ready(cx)).await.map_err(failed)?;
    connector.call(target.clone()).await.map_err(failed)
}

fn handshake_error(error: &io::Error, tls: &Tls) -> Error {
    match tls_error(error) {
        Some(cause) => Error::new(ErrorKind::Handshake, (tls.explain)(cause)),
        None if error.kind() == io::ErrorKind::UnexpectedEof => {
            Error::new(ErrorKind::Connect, "the server hung up during the handshake: is this its port for TLS?")
        }
        None => Error::new(ErrorKind::Connect, error.to_string()),
    }
}
