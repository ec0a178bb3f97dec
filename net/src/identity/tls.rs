//! Mutual TLS 1.3 configuration: client and server each verify the other's certificate.
//!
//! Session resumption and early data are disabled: every connection authenticates with a full handshake, and nothing can be
//! replayed.

use crate::identity::Identity;
use crate::identity::trust::{PresentedChain, Trust};
use crate::signature::signature_methods;
use base::RegionName;
use rustls::client::danger::{ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CipherSuite, DistinguishedName};
use std::fmt;
use std::sync::Arc;

/// The crypto provider. Clients prefer AES-128: it is as strong as the key exchange and needs 10 rounds instead of 14. All other
/// suites are offered and accepted too.
pub fn provider() -> Arc<CryptoProvider> {
    let mut provider = crate::crypto::provider();
    provider.cipher_suites.sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    Arc::new(provider)
}

/// Server configuration with the region's certificate, a client verifier and one ALPN protocol.
///
/// # Errors
/// When rustls does not support TLS 1.3.
pub fn server_config(
    identity: &Identity,
    clients: Arc<dyn ClientCertVerifier>,
    protocol: &[u8],
) -> Result<rustls::ServerConfig, String> {
    let mut config = rustls::ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(|error| error.to_string())?
        .with_client_cert_verifier(clients)
        .with_cert_resolver(Arc::new(identity.clone()));
    config.alpn_protocols = vec![protocol.to_vec()];
    config.max_early_data_size = 0;
    config.send_tls13_tickets = 0;
    config.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
    Ok(config)
}

/// Client configuration with the region's certificate, a server verifier and one ALPN protocol.
///
/// # Errors
/// When rustls does not support TLS 1.3.
pub fn client_config(
    identity: &Identity,
    server: Verifier<impl CertificatePolicy + 'static>,
    protocol: &[u8],
) -> Result<rustls::ClientConfig, String> {
    let mut config = rustls::ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(|error| error.to_string())?
        .dangerous() // The verifier is stricter than the default: one CA, one name.
        .with_custom_certificate_verifier(Arc::new(server))
        .with_client_cert_resolver(Arc::new(identity.clone()));
    config.alpn_protocols = vec![protocol.to_vec()];
    config.enable_early_data = false;
    config.resumption = rustls::client::Resumption::disabled();
    Ok(config)
}

/// Decides which peer certificates one side of a handshake accepts.
pub trait CertificatePolicy: fmt::Debug + Send + Sync {
    /// Validates the peer's certificate chain.
    ///
    /// # Errors
    /// The reason why the certificate is rejected.
    fn check(&self, chain: PresentedChain<'_>, provider: &Arc<CryptoProvider>) -> Result<(), rustls::Error>;
}

/// Adapts a [`CertificatePolicy`] to rustls's client and server verifier traits. The policy validates the chain; this type
/// verifies the handshake signature, which proves possession of the key.
#[derive(Clone, Debug)]
pub struct Verifier<A> {
    policy: A,
    provider: Arc<CryptoProvider>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl<A: CertificatePolicy> Verifier<A> {
    pub fn of(policy: A) -> Self {
        let provider = provider();
        Self { policy, algorithms: provider.signature_verification_algorithms, provider }
    }

    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.policy.check(PresentedChain { leaf, intermediates, now }, &self.provider)
    }
}

/// Accepts the certificate of one region, whichever side presents it.
pub type RegionVerifier = Verifier<SingleRegionPolicy>;

/// Accepts exactly one region under its trust anchor.
#[derive(Clone, Debug)]
pub struct SingleRegionPolicy {
    region: RegionName,
    trust: Trust,
}

impl RegionVerifier {
    pub fn new(region: RegionName, trust: Trust) -> Self {
        Self::of(SingleRegionPolicy { region, trust })
    }
}

impl CertificatePolicy for SingleRegionPolicy {
    fn check(&self, chain: PresentedChain<'_>, provider: &Arc<CryptoProvider>) -> Result<(), rustls::Error> {
        self.trust.verify(&self.region, chain, provider)
    }
}

impl<A: CertificatePolicy> ServerCertVerifier for Verifier<A> {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.verify(leaf, intermediates, now)?;
        Ok(ServerCertVerified::assertion())
    }

    signature_methods!();
}

impl<A: CertificatePolicy> ClientCertVerifier for Verifier<A> {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        self.verify(leaf, intermediates, now)?;
        Ok(ClientCertVerified::assertion())
    }

    signature_methods!();
}
