//! Certificate revocation lists (CRLs) in a trust file.
//!
//! A list is as trusted as the CAs beside it, so its signature and dates are not checked: an outdated list still revokes what it
//! names, and nothing else. The CRL support of rustls is not used, because it rejects version 1 lists and would not cover version
//! 1 certificates. OpenSSL makes both by default.

use std::collections::{BTreeMap, BTreeSet};
use x509_parser::prelude::{CertificateRevocationList, FromDer, ReasonCode, X509Certificate};

/// Revoked serial numbers by the DER name of their issuer.
#[derive(Clone, Debug, Default)]
pub(crate) struct Revoked(BTreeMap<Vec<u8>, BTreeSet<Vec<u8>>>);

impl Revoked {
    /// Adds the entries of a list; false when it cannot be parsed.
    pub(crate) fn add(&mut self, der: &[u8]) -> bool {
        let Ok((_, list)) = CertificateRevocationList::from_der(der) else { return false };
        let entries = list.iter_revoked_certificates();
        let revoked = entries.filter(|entry| !matches!(entry.reason_code(), Some((_, ReasonCode::RemoveFromCRL))));
        let serials = self.0.entry(list.issuer().as_raw().to_vec()).or_default();
        serials.extend(revoked.map(|entry| entry.raw_serial().to_vec()));
        true
    }

    pub(crate) fn contains(&self, certificate: &[u8]) -> bool {
        !self.0.is_empty()
            && X509Certificate::from_der(certificate).is_ok_and(|(_, parsed)| {
                self.0.get(parsed.issuer().as_raw()).is_some_and(|serials| serials.contains(parsed.raw_serial()))
            })
    }
}
