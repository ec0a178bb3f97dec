//! libpq's TLS modes.

use crate::framework::{Context, Error};
use net::tls::{TrustStore, verify_x509_v1_signature};
use rustls::client::danger::{ServerCertVerified, ServerCertVerifier};
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, RootCertStore};
use serde::Deserialize;
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SslMode {
    Disable,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TlsSettings {
    pub(crate) ssl_mode: SslMode,
    ssl_root_cert: Option<String>,
    ssl_cert: Option<String>,
    ssl_key: Option<String>,
}

impl TlsSettings {
    pub(crate) fn validate(&self) -> Result<(), Error> {
        if self.ssl_cert.is_some() != self.ssl_key.is_some() {
            return Err(Error::new("a client certificate needs both sslCert and sslKey"));
        }
        if self.ssl_mode == SslMode::VerifyCa && self.ssl_root_cert.is_none() {
            return Err(Error::new("sslMode verify-ca needs sslRootCert; use verify-full with a public CA"));
        }
        Ok(())
    }

    pub(crate) fn config(&self, context: &dyn Context) -> Result<Arc<ClientConfig>, Error> {
        let identity = self.ssl_cert.as_deref().zip(self.ssl_key.as_deref());
        let mut config = context.tls(self.ssl_root_cert.as_deref(), identity)?;
        if self.ssl_mode != SslMode::VerifyFull {
            let roots = self.ssl_root_cert.as_ref().map(|pem| {
                let certificates: Vec<_> =
                    CertificateDer::pem_slice_iter(pem.as_bytes()).map_while(Result::ok).collect();
                let mut roots = RootCertStore::empty();
                roots.add_parsable_certificates(certificates.iter().cloned());
                (roots, TrustStore::of(certificates, config.crypto_provider()))
            });
            let algorithms = config.crypto_provider().signature_verification_algorithms;
            Arc::make_mut(&mut config).dangerous().set_certificate_verifier(Arc::new(AnyHost { roots, algorithms }));
        }
        Ok(config)
    }
}

pub(crate) fn handshake_error(error: &std::io::Error) -> Error {
    let cause = error.get_ref().and_then(|inner| inner.downcast_ref());
    let cause = cause.map_or_else(|| error.to_string(), net::tls::explain_server);
    Error::new(format!("TLS with PostgreSQL failed: {cause}; check sslRootCert and sslMode"))
}

/// Ignores the host's name, and verifies the chain only if there are roots.
#[derive(Debug)]
struct AnyHost {
    /// The trust store adds the self-signed and version 1 certificates that libpq accepts.
    roots: Option<(RootCertStore, TrustStore)>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for AnyHost {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if let Some((roots, trust)) = &self.roots {
            trust.verify(certificate, chain, now, |chain| {
                let parsed = ParsedCertificate::try_from(certificate)?;
                rustls::client::verify_server_cert_signed_by_trust_anchor(
                    &parsed,
                    roots,
                    chain,
                    now,
                    self.algorithms.all,
                )
            })?;
        }
        Ok(ServerCertVerified::assertion())
    }

    net::signature_methods!(or_else = verify_x509_v1_signature);
}
