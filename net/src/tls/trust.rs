//! The trust store built from a CA file.
//!
//! Chains are verified by Web PKI rules. Two more kinds of certificates are accepted: a self-signed one that is itself in the
//! trust file, and X.509 version 1, which `openssl x509 -req` creates when given no extensions.
//!
//! **Invariants**
//! - I1  a non-CA certificate in the trust file is trusted only for itself: its owner cannot issue others.
//! - I2  a certificate in a revocation list of the trust file is rejected, also as an intermediate.

use crate::tls::cert_file::{CertFile, FileError};
use crate::tls::certificate::Validity;
use crate::tls::explain::{SUPPORTED_SIGNATURES, Unusable};
use crate::tls::revoked::Revoked;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, ProtocolVersion, RootCertStore};
use std::path::Path;
use std::sync::Arc;
use x509_parser::oid_registry::{OID_NIST_EC_P521, OID_SIG_ECDSA_WITH_SHA512};
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};

/// The certificates of a trust file.
#[derive(Clone, Debug)]
pub struct TrustStore {
    /// The CA certificates.
    pub(crate) authorities: Arc<RootCertStore>,
    certificates: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    revoked: Revoked,
    /// The warning about a revocation list that cannot be parsed.
    pub(crate) damaged_crl: Option<String>,
}

impl TrustStore {
    /// Reads a trust file.
    pub(crate) fn read(path: &Path, provider: &CryptoProvider) -> Result<Self, FileError> {
        let held = CertFile::read(path)?;
        held.expect_certificates(path)?;
        let CertFile { mut certificates, revoked, has_damaged_crl, .. } = held;
        certificates.retain(|certificate| !revoked.contains(certificate)); // I2
        let cause = "a revocation list in it cannot be parsed and is not enforced: replace the list";
        let damaged_crl = has_damaged_crl.then(|| format!("{}: {cause}", path.display()));
        Ok(Self { revoked, damaged_crl, ..Self::of(certificates, provider) })
    }

    /// What a server logs about the file at `path`, one line each. A client skips the unsupported CAs: public bundles have
    /// some, and a failed handshake tells its user the cause.
    pub(crate) fn warnings(&self, path: &Path) -> Vec<String> {
        let causes = self.certificates.iter().filter_map(unsupported_ca);
        causes.map(|cause| format!("{}: {cause}", path.display())).chain(self.damaged_crl.clone()).collect()
    }

    pub fn of(certificates: Vec<CertificateDer<'static>>, provider: &CryptoProvider) -> Self {
        let mut authorities = RootCertStore::empty();
        let issuers = certificates.iter().filter(|certificate| {
            X509Certificate::from_der(certificate).is_ok_and(|(_, parsed)| may_issue(&parsed)) // I1
        });
        authorities.add_parsable_certificates(issuers.cloned());
        Self {
            authorities: Arc::new(authorities),
            certificates,
            algorithms: provider.signature_verification_algorithms,
            revoked: Revoked::default(),
            damaged_crl: None,
        }
    }

    /// Verifies a certificate. `standard` checks it by Web PKI rules with the given intermediates; this adds revocation and the
    /// exceptions.
    ///
    /// # Errors
    /// The certificate is not trusted.
    pub fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        standard: impl FnOnce(&[CertificateDer<'_>]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        if self.revoked.contains(leaf) {
            return Err(CertificateError::Revoked.into()); // I2
        }
        let valid: Vec<_> = intermediates.iter().filter(|other| !self.revoked.contains(other)).cloned().collect();
        match standard(&valid) {
            Err(_) if self.accepts_nonstandard(leaf, now) => Ok(()),
            Err(_) if valid.len() < intermediates.len() => Err(CertificateError::Revoked.into()),
            // A self-signed CA certificate or X.509 version 1 that the trust file does not cover.
            Err(Error::InvalidCertificate(CertificateError::Other(_))) => Err(match self.unusable(leaf) {
                Some(cause) => cause.into(),
                None => CertificateError::UnknownIssuer.into(),
            }),
            standard => standard,
        }
    }

    /// Why a certificate is refused even if its issuer is trusted.
    fn unusable(&self, leaf: &CertificateDer<'_>) -> Option<Unusable> {
        let (_, leaf) = X509Certificate::from_der(leaf).ok()?;
        if leaf.is_ca() && leaf.subject().as_raw() != leaf.issuer().as_raw() {
            return Some(Unusable::MarkedAsCa);
        }
        let mut trusted = self.certificates.iter().filter_map(|known| Some(X509Certificate::from_der(known).ok()?.1));
        let issuer = trusted.find(|known| known.subject().as_raw() == leaf.issuer().as_raw())?;
        (is_on_p521(&issuer) || is_signed_by_ecdsa_sha512(&leaf)).then_some(Unusable::Signature)
    }

    /// Whether this is a valid certificate of one of the two kinds that Web PKI rules reject.
    fn accepts_nonstandard(&self, leaf: &CertificateDer<'_>, now: UnixTime) -> bool {
        let Ok((_, parsed)) = X509Certificate::from_der(leaf) else { return false };
        if !Validity::read(&parsed).contains(now.as_secs()) {
            return false;
        }
        if self.certificates.iter().any(|known| known.as_ref() == leaf.as_ref()) {
            return true;
        }
        parsed.version() == X509Version::V1
            && self.certificates.iter().any(|issuer| {
                X509Certificate::from_der(issuer).is_ok_and(|(_, issuer)| {
                    may_issue(&issuer)
                        && issuer.subject().as_raw() == parsed.issuer().as_raw()
                        && self.is_signed_by(&issuer, &parsed)
                })
            })
    }

    fn is_signed_by(&self, issuer: &X509Certificate<'_>, certificate: &X509Certificate<'_>) -> bool {
        let key = &issuer.public_key().subject_public_key.data;
        let message = certificate.tbs_certificate.as_ref();
        // A signature that verifies under any algorithm was made by the issuer's key.
        let signature = &certificate.signature_value.data;
        self.algorithms.all.iter().any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
    }
}

pub(crate) fn is_x509_v1(certificate: &CertificateDer<'_>) -> bool {
    X509Certificate::from_der(certificate).is_ok_and(|(_, parsed)| parsed.version() == X509Version::V1)
}

fn is_on_p521(certificate: &X509Certificate<'_>) -> bool {
    let curve = certificate.public_key().algorithm.parameters.as_ref();
    curve.is_some_and(|curve| curve.as_oid().is_ok_and(|oid| oid == OID_NIST_EC_P521))
}

fn is_signed_by_ecdsa_sha512(certificate: &X509Certificate<'_>) -> bool {
    certificate.signature_algorithm.algorithm == OID_SIG_ECDSA_WITH_SHA512
}

/// A warning about a CA whose signatures `ring` cannot verify.
fn unsupported_ca(certificate: &CertificateDer<'_>) -> Option<String> {
    let (_, ca) = X509Certificate::from_der(certificate).ok().filter(|(_, parsed)| may_issue(parsed))?;
    let problem = if is_on_p521(&ca) {
        "has a P-521 key, so the certificates that it issues are refused"
    } else if is_signed_by_ecdsa_sha512(&ca) {
        "is signed with ECDSA and SHA-512, and certificates that it signs in the same way are refused"
    } else {
        return None;
    };
    Some(format!("the CA '{}' {problem}: use {SUPPORTED_SIGNATURES}", ca.subject()))
}

/// Whether a certificate is a CA. X.509 version 1 has no CA flag, so by convention a self-signed one counts.
fn may_issue(certificate: &X509Certificate<'_>) -> bool {
    match certificate.version() {
        X509Version::V1 => certificate.subject().as_raw() == certificate.issuer().as_raw(),
        _ => certificate.is_ca(),
    }
}

/// Verifies a handshake signature that rustls refused with `error`, if the certificate is of X.509 version 1.
///
/// # Errors
/// The signature is wrong, or the certificate is of another version.
pub fn verify_x509_v1_signature(
    error: Error,
    version: ProtocolVersion,
    message: &[u8],
    certificate: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    let (_, parsed) = X509Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding)?;
    if parsed.version() != X509Version::V1 {
        return Err(error);
    }
    if version != ProtocolVersion::TLSv1_2 {
        let key = SubjectPublicKeyInfoDer::from(parsed.public_key().raw);
        return verify_tls13_signature_with_raw_key(message, &key, signed, algorithms);
    }
    let key = &parsed.public_key().subject_public_key.data;
    let candidates = algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
    let fits = candidates
        .flat_map(|(_, known)| known.iter())
        .any(|algorithm| algorithm.verify_signature(key, message, signed.signature()).is_ok());
    if fits { Ok(HandshakeSignatureValid::assertion()) } else { Err(CertificateError::BadSignature.into()) }
}
