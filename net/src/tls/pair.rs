//! A certificate chain with its private key, as a listener or a client presents them.
//!
//! **Invariants**
//! - I1  the first certificate is the one that the key belongs to, whatever order the file has.

use crate::tls::cert_file::{CertFile, FileError};
use crate::tls::certificate::{Validity, date};
use crate::tls::ec_key::{bare_scalar, with_point_of};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::sign::{CertifiedKey, SigningKey};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use x509_parser::prelude::{FromDer, X509Certificate};
use x509_parser::x509::SubjectPublicKeyInfo;

/// A certificate chain and its key, with warnings for the operator.
#[derive(Clone, Debug)]
pub(crate) struct CertificateAndKey {
    pub(crate) certified: Arc<CertifiedKey>,
    pub(crate) validity: Validity,
    /// One line each.
    pub(crate) warnings: Vec<String>,
}

impl CertificateAndKey {
    /// Reads both files; they may be the same one.
    pub(crate) fn read(certificate: &Path, key: &Path, provider: &CryptoProvider) -> Result<Self, FileError> {
        let held = CertFile::read(certificate)?;
        held.expect_certificates(certificate)?;
        let key_material = if key == certificate { None } else { Some(CertFile::read(key)?) };
        let secret = key_material.as_ref().unwrap_or(&held).expect_key(key)?;
        let load = |secret| provider.key_provider.load_private_key(secret).ok();
        let signer = match bare_scalar(secret) {
            Some(scalar) => {
                let mut candidates = held.certificates.iter().filter_map(|own| with_point_of(scalar, own));
                candidates.find_map(load).ok_or_else(|| key_mismatch(certificate, key))?
            }
            None => load(secret.clone_key()).ok_or_else(|| {
                let cause = "the private key is of a kind that TLS here cannot use: make an RSA key of 2048 to 4096 bits, \
                             or an elliptic one on P-256, P-384 or Ed25519";
                FileError::new(key, cause)
            })?,
        };
        let chain = chain(held.certificates, &*signer).ok_or_else(|| key_mismatch(certificate, key))?;
        let validity = chain.first().and_then(Validity::of).unwrap_or(Validity { not_before_s: 0, not_after_s: 0 });
        let mut warnings = Vec::new();
        warnings.extend(validity_warning(certificate, validity, UnixTime::now().as_secs()));
        warnings.extend(permission_warning(key));
        Ok(Self { certified: Arc::new(CertifiedKey::new(chain, signer)), validity, warnings })
    }
}

fn key_mismatch(certificate: &Path, key: &Path) -> FileError {
    let certificate = certificate.display();
    let name = key.display();
    let cause = format!(
        "this private key does not belong to the certificate in {certificate}: name the key that the certificate was \
         requested with; `openssl pkey -in {name} -pubout` and `openssl x509 -in {certificate} -noout -pubkey` print \
         the same for a pair"
    );
    FileError::new(key, cause)
}

/// Orders the chain: the key's certificate, then each issuer in turn, then any unrelated certificates.
fn chain(mut rest: Vec<CertificateDer<'static>>, key: &dyn SigningKey) -> Option<Vec<CertificateDer<'static>>> {
    let public = key.public_key()?;
    let (_, public) = SubjectPublicKeyInfo::from_der(&public).ok()?;
    let leaf = rest.iter().position(|certificate| {
        X509Certificate::from_der(certificate)
            .is_ok_and(|(_, parsed)| parsed.public_key().subject_public_key.data == public.subject_public_key.data)
    })?;
    let mut chain = vec![rest.remove(leaf)]; // I1
    while let Some(next) = chain.last().and_then(|last| issuer_of(last, &rest)) {
        chain.push(rest.remove(next));
    }
    chain.extend(rest);
    Some(chain)
}

fn issuer_of(certificate: &CertificateDer<'_>, others: &[CertificateDer<'_>]) -> Option<usize> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    others.iter().position(|other| {
        X509Certificate::from_der(other).is_ok_and(|(_, other)| other.subject().as_raw() == parsed.issuer().as_raw())
    })
}

/// A warning if the certificate is expired or not yet valid.
pub(crate) fn validity_warning(file: &Path, validity: Validity, now_s: u64) -> Option<String> {
    let name = file.display();
    if validity.not_after_s < now_s {
        let ended = date(validity.not_after_s);
        Some(format!("{name}: the certificate expired on {ended}, clients refuse it: replace it"))
    } else if validity.not_before_s > now_s {
        let begins = date(validity.not_before_s);
        Some(format!(
            "{name}: the certificate begins to be valid on {begins}, clients refuse it until then: \
             is the clock of this machine right?"
        ))
    } else {
        None
    }
}

fn permission_warning(key: &Path) -> Option<String> {
    let mode = std::fs::metadata(key).ok()?.permissions().mode();
    let name = key.display();
    (mode & 0o004 != 0).then(|| {
        format!("{name}: every user on this machine can read this private key: `chmod o-rwx {name}` keeps it private")
    })
}
