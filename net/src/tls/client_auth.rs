//! Client certificate verification, and the role that a certificate grants.
//!
//! **Invariants**
//! - I1  only a certificate trusted by the trust file yields a name, even where untrusted ones are accepted.

use crate::signature::signature_methods;
use crate::tls::certificate::{Validity, common_name};
use crate::tls::trust::{TrustStore, verify_x509_v1_signature};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DistinguishedName, Error};
use std::sync::Arc;

/// The requirements for client certificates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClientAuth {
    /// Reject clients without a certificate.
    pub required: bool,
    /// Accept certificates from unknown issuers; they yield no name.
    pub allow_untrusted: bool,
}

/// Verifies client certificates.
#[derive(Debug)]
pub(crate) struct ClientVerifier {
    client_auth: ClientAuth,
    trust: TrustStore,
    /// `None` when the trust file has no CA.
    authorities: Option<Arc<dyn ClientCertVerifier>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientVerifier {
    pub(crate) fn new(trust: TrustStore, client_auth: ClientAuth, provider: &Arc<CryptoProvider>) -> Self {
        let roots = Arc::clone(&trust.authorities);
        // This fails only if there is no CA.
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
        // A resumed session reuses its original certificate, which may have expired since.
        if !Validity::of(leaf)?.contains(now.as_secs()) {
            return None;
        }
        // I1: in all other cases the handshake has verified the chain.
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
        // Some clients withhold their certificate if its issuer is not listed, so send no list when untrusted ones are allowed.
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

    signature_methods!(or_else = verify_x509_v1_signature);
}
