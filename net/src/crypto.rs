//! The cryptography of every TLS connection.

use rcgen::KeyPair;
use rustls::crypto::CryptoProvider;

/// The provider that is backed by `ring`.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but needs no further C library in the build")]
pub fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// A P-256 key for a certificate, as earlier versions generate. The default of `rcgen` is P-384.
pub(crate) fn generate_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}
