//! JWT signature algorithms (RFC 7518): those of `jsonwebtoken`, plus ES512, which that library lacks.
//!
//! **Out of scope**  Which algorithms a key may verify (`key`, `jwks`).

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{DecodingKey, EncodingKey};
use p521::ecdsa::signature::{Signer, Verifier};
use p521::ecdsa::{Signature, SigningKey, VerifyingKey};
use p521::pkcs8::DecodePrivateKey;

/// A value of the header `alg`. `Debug` prints that value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Algorithm {
    HS256,
    HS384,
    HS512,
    RS256,
    RS384,
    RS512,
    PS256,
    PS384,
    PS512,
    ES256,
    ES384,
    ES512,
    EdDSA,
}

impl Algorithm {
    pub(crate) const HMAC: &[Self] = &[Self::HS256, Self::HS384, Self::HS512];
    pub(crate) const RSA: &[Self] = &[Self::RS256, Self::RS384, Self::RS512, Self::PS256, Self::PS384, Self::PS512];
    const CURVES: &[Self] = &[Self::ES256, Self::ES384, Self::ES512, Self::EdDSA];

    /// `None` for `none` and for unknown names.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        [Self::HMAC, Self::RSA, Self::CURVES].into_iter().flatten().copied().find(|known| format!("{known:?}") == name)
    }

    /// `None` for ES512.
    fn in_library(self) -> Option<jsonwebtoken::Algorithm> {
        format!("{self:?}").parse().ok()
    }

    /// Whether `key` made the signature; `None` when the signature is not base64url.
    pub(crate) fn verify(self, key: &DecodingKey, message: &[u8], signature: &str) -> Option<bool> {
        if let Some(algorithm) = self.in_library() {
            return jsonwebtoken::crypto::verify(signature, message, key, algorithm).ok();
        }
        let signature = Signature::from_slice(&URL_SAFE_NO_PAD.decode(signature).ok()?);
        let key = key.try_get_as_bytes().ok().and_then(|point| VerifyingKey::from_sec1_bytes(point).ok());
        Some(key.zip(signature.ok()).is_some_and(|(key, signature)| key.verify(message, &signature).is_ok()))
    }

    /// The signature in base64url; `None` when the key does not fit the algorithm.
    pub(crate) fn sign(self, key: &EncodingKey, message: &[u8]) -> Option<String> {
        if let Some(algorithm) = self.in_library() {
            return jsonwebtoken::crypto::sign(message, key, algorithm).ok();
        }
        let secret = p521::SecretKey::from_pkcs8_der(key.as_bytes()).ok()?;
        let signature: Signature = SigningKey::from_bytes(&secret.to_bytes()).ok()?.try_sign(message).ok()?;
        Some(URL_SAFE_NO_PAD.encode(signature.to_bytes()))
    }
}
