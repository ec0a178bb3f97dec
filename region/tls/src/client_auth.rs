//! Which client certificates a listener takes, and which of them say who their owner is.
//!
//! **Invariants**
//! - I1  a name comes only from a certificate that the trust file vouches for, also where strangers are let in.

use crate::certificate::{Validity, common_name};
use crate::trust::{TrustStore, verify_handshake_signature};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, ProtocolVersion, SignatureScheme};
use std::sync::Arc;

/// How much is asked of clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClientAuth {
    /// Without a certificate nobody comes in.
    pub required: bool,
    /// Certificates of unknown issuers are let in, without a name.
    pub allow_untrusted: bool,
}

/// Judges client certificates.
#[derive(Debug)]
pub(crate) struct ClientVerifier {
    client_auth: ClientAuth,
    trust: TrustStore,
    /// Absent when the trust file names no authority.
    authorities: Option<Arc<dyn ClientCertVerifier>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientVerifier {
    pub(crate) fn new(trust: TrustStore, client_auth: ClientAuth, provider: &Arc<CryptoProvider>) -> Self {
        let roots = Arc::clone(&trust.authorities);
        // It fails only for want of authorities.
        let authorities = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(provider)).build().ok();
        Self { client_auth, trust, authorities, algorithms: provider.signature_verification_algorithms }
    }

    fn verify_chain(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        self.trust.verify(leaf, intermediates, now, |intermediates| match &self.authorities {
            Some(authorities) => authorities.verify_client_cert(leaf, intermediates, now).map(|_| ()),
            None => Err(rustls::CertificateError::UnknownIssuer.into()),
        })
    }

    /// The name of a client that has finished its handshake.
    pub(crate) fn name(&self, presented: &[CertificateDer<'_>]) -> Option<String> {
        let (leaf, intermediates) = presented.split_first()?;
        let now = UnixTime::now();
        // A resumed session brings the certificate that it began with.
        if !Validity::of(leaf)?.contains(now.as_secs()) {
            return None;
        }
        // I1: the handshake has checked everybody else.
        if self.client_auth.allow_untrusted {
            self.verify_chain(leaf, intermediates, now).ok()?;
        }
        common_name(leaf)
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.client_auth.required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // Some clients keep their certificate to themselves when the list lacks its issuer, and strangers are welcome.
        match &self.authorities {
            Some(authorities) if !self.client_auth.allow_untrusted => authorities.root_hint_subjects(),
            _ => &[],
        }
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if !self.client_auth.allow_untrusted {
            self.verify_chain(leaf, intermediates, now)?;
        }
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_handshake_signature(ProtocolVersion::TLSv1_2, message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_handshake_signature(ProtocolVersion::TLSv1_3, message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
