//! Client TLS configuration, for the command line and outgoing HTTP.
//!
//! **Invariants**
//! - I1  a server is accepted only if its certificate is trusted and names the host, unless the user disabled
//!   these checks.

use crate::signature::signature_methods;
use crate::tls::cert_file::FileError;
use crate::tls::explain::Unusable;
use crate::tls::pair::CertificateAndKey;
use crate::tls::trust::{TrustStore, is_x509_v1, verify_x509_v1_signature};
use rustls::client::danger::{ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::SingleCertAndKey;
use rustls::{CipherSuite, Error};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A client's trust store and certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientTlsOptions {
    /// CA file for servers; `None` uses the system trust store.
    pub trust: Option<PathBuf>,
    /// The client certificate for TLS authentication.
    pub certificate: Option<PathBuf>,
    /// Its key, unless the file of the certificate holds it too.
    pub key: Option<PathBuf>,
    /// Accept any certificate.
    pub allow_insecure: bool,
    /// Skip host name verification.
    pub any_host: bool,
}

/// Builds a client configuration, and appends one-line warnings for the user to `warnings`.
///
/// # Errors
/// [`FileError`] for the first file that cannot be used.
pub fn client_config(
    options: &ClientTlsOptions,
    warnings: &mut Vec<String>,
) -> Result<Arc<rustls::ClientConfig>, FileError> {
    let mut provider = crate::crypto::provider();
    // As between nodes, prefer AES-128: it is as strong as the key exchange and needs fewer rounds.
    provider.cipher_suites.sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    let provider = Arc::new(provider);
    let trust = match &options.trust {
        _ if options.allow_insecure => TrustStore::of(Vec::new(), &provider),
        Some(path) => TrustStore::read(path, &provider)?,
        None => system_trust(&provider)?,
    };
    warnings.extend(trust.damaged_crl.iter().cloned());
    let algorithms = provider.signature_verification_algorithms;
    let verifier =
        ServerVerifier { trust, algorithms, allow_insecure: options.allow_insecure, any_host: options.any_host };
    let builder = rustls::ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(rustls::ALL_VERSIONS)
        .map_err(|error| FileError::new(Path::new("TLS"), error.to_string()))?
        .dangerous() // The verifier applies the standard rules and accepts two more kinds of certificates.
        .with_custom_certificate_verifier(Arc::new(verifier));
    let Some(certificate) = &options.certificate else { return Ok(Arc::new(builder.with_no_client_auth())) };
    let pair = CertificateAndKey::read(certificate, options.key.as_ref().unwrap_or(certificate), &provider)?;
    warnings.extend(pair.warnings);
    Ok(Arc::new(builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(pair.certified)))))
}

fn system_trust(provider: &CryptoProvider) -> Result<TrustStore, FileError> {
    let found = rustls_native_certs::load_native_certs();
    if found.certs.is_empty() {
        let cause = "this machine has no system trust store: install the package ca-certificates, or name the server's CA \
             file";
        return Err(FileError::new(Path::new("/etc/ssl/certs"), cause));
    }
    Ok(TrustStore::of(found.certs, provider))
}

/// Verifies server certificates.
#[derive(Debug)]
struct ServerVerifier {
    trust: TrustStore,
    algorithms: WebPkiSupportedAlgorithms,
    allow_insecure: bool,
    any_host: bool,
}

impl ServerVerifier {
    fn verify_chain(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        self.trust.verify(leaf, intermediates, now, |intermediates| {
            let parsed = ParsedCertificate::try_from(leaf)?;
            let authorities = &self.trust.authorities;
            verify_server_cert_signed_by_trust_anchor(&parsed, authorities, intermediates, now, self.algorithms.all)
        })
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if !self.allow_insecure {
            self.verify_chain(leaf, intermediates, now)?; // I1
        }
        if !self.allow_insecure && !self.any_host {
            if is_x509_v1(leaf) {
                return Err(Unusable::Version1.into());
            }
            verify_server_name(&ParsedCertificate::try_from(leaf)?, host)?; // I1
        }
        Ok(ServerCertVerified::assertion())
    }

    signature_methods!(or_else = verify_x509_v1_signature);
}
