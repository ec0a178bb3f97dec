//! TLS from settings, which hold PEM text: a tenant may not name the worker's files.

use crate::framework::{Context, Error, Presence, Setting, SettingType};
use client::access::{AuthSettings, ClientSettings};
use rustix::fs::{MemfdFlags, memfd_create};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use serde::Deserialize;
use std::fs::File;
use std::io::Write;
use std::os::fd::AsRawFd;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};

pub const TRUST_CERTS: Setting = Setting::new(
    "tlsTrustCerts",
    SettingType::Text,
    Presence::Optional,
    "CA certificates as PEM; by default the system's",
);
pub const CERTIFICATE: Setting =
    Setting::new("tlsCertificate", SettingType::Text, Presence::Optional, "client certificate as PEM");
pub const KEY: Setting =
    Setting::new("tlsKey", SettingType::Secret, Presence::Optional, "key of the client certificate as PEM");

/// The three settings of this module.
#[derive(Deserialize)]
pub struct TlsSettings {
    #[serde(rename = "tlsTrustCerts")]
    trusted: Option<String>,
    #[serde(rename = "tlsCertificate")]
    pub certificate: Option<String>,
    #[serde(rename = "tlsKey")]
    key: Option<String>,
}

impl TlsSettings {
    pub fn load(&self, context: &dyn Context) -> Result<Arc<ClientConfig>, Error> {
        if self.certificate.is_some() != self.key.is_some() {
            return Err(Error::new("set both tlsCertificate and tlsKey, or neither"));
        }
        context.tls(self.trusted.as_deref(), self.certificate.as_deref().zip(self.key.as_deref()))
    }
}

/// Implements [`Context::tls`]. It reads the texts as anonymous files, to share the command line's parser and verifier.
pub fn config(trusted: Option<&str>, identity: Option<(&str, &str)>) -> Result<Arc<ClientConfig>, Error> {
    let mut files = Vec::new();
    let mut path_of = |title: &'static str, text: Option<&str>| {
        let Some(text) = text else { return Ok(None) };
        if !text.contains("-----BEGIN ") {
            return Err(Error::new(format!("{title} must be PEM text: give the content of the file, not its name")));
        }
        let mut file = File::from(memfd_create("pem", MemfdFlags::CLOEXEC).map_err(Error::new)?);
        file.write_all(text.as_bytes()).map_err(Error::new)?;
        let path = format!("/proc/self/fd/{}", file.as_raw_fd());
        files.push((title, path.clone(), file));
        Ok(Some(path))
    };
    let (certificate, key) = identity.unzip();
    let auth = AuthSettings {
        tls_trust_certs: path_of("the CA certificate", trusted)?,
        tls_cert: path_of("the client certificate", certificate)?,
        tls_key: path_of("the client's key", key)?,
        ..AuthSettings::default()
    };
    let access = client::access::ClientConfig::of(vec![ClientSettings { auth, ..ClientSettings::default() }]);
    let loaded = access.map_err(|failure| Error::new(failure.reason()))?.caller.tls();
    loaded.map_err(|reason| {
        Error::new(files.iter().rfold(reason, |reason, (title, path, _)| reason.replace(path, title)))
    })
}

/// Names the settings that fix an error.
pub fn explain(error: &rustls::Error) -> String {
    client::stream::explain_tls(error)
        .replace("--tls-trust-certs", TRUST_CERTS.name)
        .replace("--tls-cert, --tls-key", "tlsCertificate, tlsKey")
}

pub async fn handshake(
    config: Arc<ClientConfig>,
    host: &str,
    stream: TcpStream,
) -> Result<TlsStream<TcpStream>, Error> {
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(Error::new)?;
    Box::pin(TlsConnector::from(config).connect(name, stream)).await.map_err(|error| {
        let cause = error.get_ref().and_then(|inner| inner.downcast_ref()).map_or_else(|| error.to_string(), explain);
        Error::new(format!("TLS with {host} failed: {cause}"))
    })
}
