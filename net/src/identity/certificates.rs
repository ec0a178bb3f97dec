//! The certificate that a running node presents, and the certificate authorities (CAs) that it trusts for its own region.
//!
//! A node that can read the CA's key issues its own certificate before the one in the files expires. It keeps that in memory, so
//! the directory can be read-only or shared, and the nodes need no coordination (ADR 0069).
//!
//! **Invariants**
//! - I1  all clones use the result of the last reload or renewal, so holders need no notification.
//! - I2  a reload is refused if the new files have nothing in common with the CAs in use, because no peer would accept them.

use crate::identity::authority::{Authority, LIFETIME_S, validity_from};
use crate::identity::directory::{CA, CA_KEY, CERT, IdentityError, KEY, create, read};
use crate::identity::tls::{CertificatePolicy, provider};
use crate::identity::trust::{PresentedChain, Trust, certificates, fingerprint, hex};
use crate::tls::Validity;
use base::RegionName;
use rustls::client::ResolvesClientCert;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, SignatureScheme};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The region's CA certificates, its own certificate and its private key.
#[derive(Clone)]
pub struct Identity {
    region: RegionName,
    /// I1
    current: watch::Sender<Credentials>,
}

#[derive(Clone)]
struct Credentials {
    ca_pem: Arc<str>,
    /// The leaf, the intermediates, and then the CAs, so that a peer that knows only a CA's fingerprint finds it.
    certified_key: Arc<CertifiedKey>,
    /// Of the certificate whose expiry ends the chain.
    validity: Validity,
    /// `None` without the key of a trusted CA.
    authority: Option<Arc<Authority>>,
}

impl std::fmt::Debug for Identity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Identity").field("fingerprint", &self.fingerprint()).finish_non_exhaustive()
    }
}

impl Identity {
    /// Loads the identity of `region` from `dir`, or makes one there on first use: a CA and a leaf under it, valid ten
    /// years, files readable by the owner only.
    ///
    /// # Errors
    /// [`IdentityError`] when a file cannot be read or written, is damaged, or belongs to another region.
    pub fn load_or_create(dir: &Path, region: &RegionName) -> Result<Self, IdentityError> {
        let key = dir.join(KEY);
        if !key.try_exists().map_err(|source| IdentityError::File { path: key, source })? {
            create(dir, region)?;
        }
        Ok(Self { region: region.clone(), current: watch::Sender::new(Credentials::load(dir, region)?) })
    }

    /// Reloads the files in `dir` for later handshakes (I1). Invalid files change nothing.
    ///
    /// # Errors
    /// [`IdentityError`] as at startup, and for the files of an unrelated CA (I2).
    pub fn reload(&self, dir: &Path) -> Result<(), IdentityError> {
        let fresh = Credentials::load(dir, &self.region)?;
        let trust = Trust::Pem(self.ca_pem());
        let is_trusted = verify(&trust, &self.region, &fresh.certified_key.cert, UnixTime::now().as_secs()).is_ok();
        if !is_trusted && !trust.shares_authority_with(&Trust::Pem(fresh.ca_pem.to_string())) {
            let rule = format!(
                "{CA} has none of the CAs in use, so other nodes and regions would refuse {CERT}: keep the former CA in {CA} until \
                 every node has the new one, or use `meridian identity renew --new-ca`"
            );
            return Err(IdentityError::invalid(dir, rule));
        }
        self.current.send_replace(fresh);
        Ok(())
    }

    /// The files that [`Self::reload`] reads.
    pub fn files(dir: &Path) -> [PathBuf; 4] {
        [CA, CA_KEY, CERT, KEY].map(|name| dir.join(name))
    }

    /// Issues a new certificate if this node has the CA's key, and the current one is in the last third of its validity. Returns
    /// whether it did.
    ///
    /// # Errors
    /// Why the certificate cannot be issued.
    pub fn renew_if_due(&self, now_s: u64) -> Result<bool, String> {
        let current = self.current.borrow().clone();
        let Some(renewed) = current.renewed(&self.region, now_s)? else { return Ok(false) };
        self.current.send_replace(renewed);
        Ok(true)
    }

    /// PEM of the CA certificates: what peers put into `replicatorTrust`.
    pub fn ca_pem(&self) -> String {
        self.current.borrow().ca_pem.to_string()
    }

    /// Waits until [`Self::ca_pem`] differs from `known`.
    pub async fn wait_for_other_ca(&self, known: &str) {
        // It fails only without a sender, and `self` is one.
        let _ = self.current.subscribe().wait_for(|current| *current.ca_pem != *known).await;
    }

    /// SHA-256 of the first CA certificate (DER), 64 lower-case hexadecimal digits: the short form of `replicatorTrust`.
    pub fn fingerprint(&self) -> String {
        hex(&certificates(&self.ca_pem()).and_then(|list| list.first().map(fingerprint)).unwrap_or_default())
    }

    /// The time in which peers accept the presented certificate. An intermediate may end it before the certificate's own expiry.
    pub fn validity(&self) -> Validity {
        self.current.borrow().validity
    }

    fn certified_key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.current.borrow().certified_key)
    }
}

/// Accepts the other nodes of this region.
impl CertificatePolicy for Identity {
    fn check(&self, chain: PresentedChain<'_>, provider: &Arc<CryptoProvider>) -> Result<(), rustls::Error> {
        Trust::Pem(self.ca_pem()).verify(&self.region, chain, provider)
    }
}

impl ResolvesServerCert for Identity {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.certified_key())
    }
}

impl ResolvesClientCert for Identity {
    fn resolve(&self, _hints: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.certified_key())
    }

    fn has_certs(&self) -> bool {
        true
    }
}

impl Credentials {
    fn load(dir: &Path, region: &RegionName) -> Result<Self, IdentityError> {
        let invalid = |rule: String| IdentityError::invalid(dir, rule);
        let parse = |name: &str, text: &str| {
            let list = certificates(text).filter(|list| !list.is_empty());
            list.ok_or_else(|| invalid(format!("{name} holds no certificate")))
        };
        let ca_pem = read(dir, CA)?;
        let authorities = parse(CA, &ca_pem)?;
        let mut chain = parse(CERT, &read(dir, CERT)?)?;
        let key = PrivateKeyDer::from_pem_slice(read(dir, KEY)?.as_bytes());
        let key = key.map_err(|error| invalid(format!("{KEY}: {error}")))?;
        let authority = read(dir, CA_KEY).ok().and_then(|key| Authority::find(&authorities, &key)).map(Arc::new);
        for certificate in authorities {
            if !chain.contains(&certificate) {
                chain.push(certificate);
            }
        }

        // A node that can replace an expired certificate only checks that it was one of this region.
        let now_s = UnixTime::now().as_secs();
        let replaceable = Validity::of(&chain[0]).filter(|_| authority.is_some());
        let checked_at_s = replaceable.map_or(now_s, |leaf| leaf.not_after_s.min(now_s));
        let loaded = Self::new(region, ca_pem.into(), (chain, key), authority, checked_at_s).map_err(invalid)?;
        Ok(loaded.renewed(region, now_s).map_err(invalid)?.unwrap_or(loaded))
    }

    /// Checks that the parts fit together, and name the region.
    fn new(
        region: &RegionName,
        ca_pem: Arc<str>,
        (chain, key): (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>),
        authority: Option<Arc<Authority>>,
        now_s: u64,
    ) -> Result<Self, String> {
        let trust = Trust::Pem(ca_pem.to_string());
        verify(&trust, region, &chain, now_s).map_err(|error| match error {
            rustls::Error::InvalidCertificate(CertificateError::Expired | CertificateError::ExpiredContext { .. }) => {
                format!(
                    "{CERT} has expired: let the server read {CA_KEY}, or make a new one with `meridian identity renew --region \
                     {region} --out DIR`"
                )
            }
            _ => format!(
                "{CERT} is not a certificate of region {region} issued by {CA} ({error}); was the region renamed?"
            ),
        })?;

        // The dates of a trusted CA are not checked, and a cross-certificate may not be needed.
        let ends_chain = |validity: &Validity| {
            validity.not_after_s >= now_s && verify(&trust, region, &chain, validity.not_after_s + 1).is_err()
        };
        let ending = chain.iter().filter_map(Validity::of).filter(ends_chain);
        let validity = ending.min_by_key(|validity| validity.not_after_s);
        let validity = validity.ok_or_else(|| format!("the dates of {CERT} cannot be read"))?;

        let certified_key = CertifiedKey::from_der(chain, key, &provider());
        let certified_key = certified_key.map_err(|error| format!("{KEY} does not fit {CERT}: {error}"))?;
        Ok(Self { ca_pem, certified_key: Arc::new(certified_key), validity, authority })
    }

    /// `None` if no renewal is due or possible.
    fn renewed(&self, region: &RegionName, now_s: u64) -> Result<Option<Self>, String> {
        let Validity { not_before_s, not_after_s } = self.validity;
        let lifetime_s = not_after_s.saturating_sub(not_before_s).min(LIFETIME_S);
        let is_due = now_s + lifetime_s / 3 >= not_after_s;
        let Some(authority) = self.authority.as_ref().filter(|_| is_due) else { return Ok(None) };

        // The start stays, so that the certificate is still valid after a clock that was far ahead has been corrected.
        let validity = Validity { not_before_s, ..validity_from(now_s) };
        let leaf = authority.issue(region, validity);
        let leaf = leaf.map_err(|error| format!("{CA_KEY} cannot issue a certificate: {error}"))?;
        let mut chain = self.certified_key.cert.clone();
        chain[0] = leaf.certificate;
        Self::new(region, Arc::clone(&self.ca_pem), (chain, leaf.key.into()), self.authority.clone(), now_s).map(Some)
    }
}

/// `chain` is not empty.
fn verify(trust: &Trust, region: &RegionName, chain: &[CertificateDer<'_>], at_s: u64) -> Result<(), rustls::Error> {
    let now = UnixTime::since_unix_epoch(Duration::from_secs(at_s));
    trust.verify(region, PresentedChain { leaf: &chain[0], intermediates: &chain[1..], now }, &provider())
}

#[cfg(test)]
mod tests;
