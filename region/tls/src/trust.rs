//! Whom a trust file vouches for.
//!
//! **What**  Authorities vouch for what they signed, by the rules of the web's public keys. Two kinds of certificates that people
//! do make are judged here besides: one that stands in the trust file itself (signed by its own key), and one of the first
//! version of X.509, which `openssl x509 -req` makes when it is given no extensions.
//!
//! **Invariants**
//! - I1  a certificate that is no authority vouches for itself only: its owner cannot issue others.
//! - I2  a certificate in a revocation list of the trust file is refused, and is no link of a chain.

use crate::cert_file::{CertFile, FileError};
use crate::certificate::Validity;
use crate::explain::{SUPPORTED_SIGNATURES, Unusable};
use crate::revoked::Revoked;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
    verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, ProtocolVersion, RootCertStore};
use std::path::Path;
use std::sync::Arc;
use x509_parser::oid_registry::{OID_NIST_EC_P521, OID_SIG_ECDSA_WITH_SHA512};
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};

/// The certificates of a trust file.
#[derive(Clone, Debug)]
pub(crate) struct TrustStore {
    /// Those that may issue others.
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

    pub(crate) fn of(certificates: Vec<CertificateDer<'static>>, provider: &CryptoProvider) -> Self {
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

    /// The last word on a certificate, after `usual`, which checks it with the given intermediates by the rules of the web.
    pub(crate) fn verify(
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
            // An authority that speaks for itself, or the first version of X.509: nobody here knows them.
            Err(Error::InvalidCertificate(CertificateError::Other(_))) => Err(match self.unusable(leaf) {
                Some(cause) => CertificateError::Other(OtherError(Arc::new(cause))).into(),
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

    /// Whether a certificate is one of the two kinds that the rules of the web do not know, and good.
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
        // Whichever algorithm it was: a signature that fits by one of them was made by the issuer's key.
        let signature = &certificate.signature_value.data;
        self.algorithms.all.iter().any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
    }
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

/// An authority by its own words. The first version of X.509 has none for it: there it is whoever signed itself, as everywhere.
fn may_issue(certificate: &X509Certificate<'_>) -> bool {
    match certificate.version() {
        X509Version::V1 => certificate.subject().as_raw() == certificate.issuer().as_raw(),
        _ => certificate.is_ca(),
    }
}

/// Whether the owner of a certificate signed this handshake: as rustls checks it, but for every version of X.509.
pub(crate) fn verify_handshake_signature(
    version: ProtocolVersion,
    message: &[u8],
    certificate: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    let standard = match version {
        ProtocolVersion::TLSv1_2 => verify_tls12_signature(message, certificate, signed, algorithms),
        _ => verify_tls13_signature(message, certificate, signed, algorithms),
    };
    let Err(error) = standard else { return standard };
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
