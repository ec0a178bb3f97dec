//! A certificate authority (CA) with its private key, which issues the region's certificates.
//!
//! The CA may come from another tool: the Helm chart makes one with an RSA key in PKCS #1 format.

use crate::identity::tls::provider;
use crate::identity::trust::{hex, region_host};
use crate::tls::Validity;
use base::RegionName;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    PublicKeyData, SignatureAlgorithm,
};
use rustls::SignatureScheme;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::Signer;
use std::time::Duration;
use x509_parser::prelude::{FromDer, X509Certificate};

const DAY_S: u64 = 24 * 3600;
/// Ten years.
pub(super) const LIFETIME_S: u64 = 3653 * DAY_S;

/// The signature algorithm for each supported type of key.
static ALGORITHMS: [(SignatureScheme, &SignatureAlgorithm); 4] = [
    (SignatureScheme::ECDSA_NISTP256_SHA256, &rcgen::PKCS_ECDSA_P256_SHA256),
    (SignatureScheme::ECDSA_NISTP384_SHA384, &rcgen::PKCS_ECDSA_P384_SHA384),
    (SignatureScheme::ED25519, &rcgen::PKCS_ED25519),
    (SignatureScheme::RSA_PKCS1_SHA256, &rcgen::PKCS_RSA_SHA256),
];

pub(super) struct Authority {
    pub(super) certificate: CertificateDer<'static>,
    issuer: Issuer<'static, CaKey>,
}

/// A new certificate and its private key.
pub(super) struct Issued {
    pub(super) certificate: CertificateDer<'static>,
    pub(super) key: KeyPair,
}

/// The validity of a new certificate. It starts one day ago, to tolerate clock skew.
pub(super) fn validity_from(now_s: u64) -> Validity {
    Validity { not_before_s: now_s.saturating_sub(DAY_S), not_after_s: now_s + LIFETIME_S }
}

impl Authority {
    /// Makes a self-signed CA certificate.
    pub(super) fn generate(region: &RegionName, validity: Validity) -> Result<Issued, rcgen::Error> {
        let key = crate::crypto::generate_key()?;
        // Earlier versions derive this name to renew a certificate.
        let params = ca_params(&format!("Meridian region CA {region}"), validity);
        Ok(Issued { certificate: params.self_signed(&key)?.into(), key })
    }

    /// The one of `candidates` that has this key; `None` if there is none, or the key is unusable.
    pub(super) fn find(candidates: &[CertificateDer<'static>], key_pem: &str) -> Option<Self> {
        let key = PrivateKeyDer::from_pem_slice(key_pem.as_bytes()).ok()?;
        let key = provider().key_provider.load_private_key(key).ok()?;
        let key_info = key.public_key()?;
        let (certificate, public_key) = candidates.iter().find_map(|certificate| {
            let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
            let public = parsed.public_key();
            (public.raw == key_info.as_ref()).then(|| (certificate, public.subject_public_key.data.to_vec()))
        })?;
        let (signer, algorithm) =
            ALGORITHMS.iter().find_map(|(scheme, algorithm)| Some((key.choose_scheme(&[*scheme])?, *algorithm)))?;
        let issuer = Issuer::from_ca_cert_der(certificate, CaKey { signer, algorithm, public_key }).ok()?;
        Some(Self { certificate: certificate.clone(), issuer })
    }

    /// Issues the certificate that the region's nodes present.
    pub(super) fn issue(&self, region: &RegionName, validity: Validity) -> Result<Issued, rcgen::Error> {
        let mut params = CertificateParams::new(vec![region_host(region)])?;
        set_name_and_dates(&mut params, &format!("Meridian region {region}"), validity);
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = crate::crypto::generate_key()?;
        Ok(Issued { certificate: params.signed_by(&key, &self.issuer)?.into(), key })
    }

    /// Makes the next CA, and the cross-certificate with which a peer that trusts only this CA accepts it.
    pub(super) fn successor(
        &self,
        region: &RegionName,
        validity: Validity,
    ) -> Result<(Issued, CertificateDer<'static>), rcgen::Error> {
        let key = crate::crypto::generate_key()?;
        // Chains are built by name, so each CA has its own.
        let number = hex(&key.public_key_raw()[1..5]);
        let mut params = ca_params(&format!("Meridian region CA {number} {region}"), validity);
        let certificate = params.self_signed(&key)?.into();
        // The cross-certificate of a further successor may follow this one in a chain.
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.use_authority_key_identifier_extension = true;
        let cross_certificate = params.signed_by(&key, &self.issuer)?.into();
        Ok((Issued { certificate, key }, cross_certificate))
    }
}

fn ca_params(name: &str, validity: Validity) -> CertificateParams {
    let mut params = CertificateParams::default();
    set_name_and_dates(&mut params, name, validity);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn set_name_and_dates(params: &mut CertificateParams, name: &str, validity: Validity) {
    // X.509 limits a common name to 64 characters.
    params.distinguished_name.push(DnType::CommonName, name.chars().take(64).collect::<String>());
    let epoch = rcgen::date_time_ymd(1970, 1, 1);
    params.not_before = epoch + Duration::from_secs(validity.not_before_s);
    params.not_after = epoch + Duration::from_secs(validity.not_after_s);
}

/// Lets rcgen sign with a key that rustls has loaded, because rcgen itself reads only PKCS #8.
struct CaKey {
    signer: Box<dyn Signer>,
    algorithm: &'static SignatureAlgorithm,
    public_key: Vec<u8>,
}

impl PublicKeyData for CaKey {
    fn der_bytes(&self) -> &[u8] {
        &self.public_key
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        self.algorithm
    }
}

impl rcgen::SigningKey for CaKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        self.signer.sign(message).map_err(|_| rcgen::Error::RemoteKeyError)
    }
}
