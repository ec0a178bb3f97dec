//! Descriptions of the credentials that a node accepts, by which regions are compared.

use crate::{Authenticator, TlsAuth};
use sha2::{Digest, Sha256};

const ANONYMOUS: &str = "clients without credentials";

pub(crate) fn fingerprint(content: &[u8]) -> String {
    Sha256::digest(content).iter().take(4).map(|byte| format!("{byte:02x}")).collect()
}

impl Authenticator {
    /// One phrase for each kind of credentials, without secrets or names of users.
    pub fn accepted_credentials(&self) -> Vec<String> {
        let Self::On(providers) = self else { return vec![ANONYMOUS.to_owned()] };
        let keys = providers.token.iter().flat_map(|verifier| &verifier.fingerprints);
        let issuers = providers.open_id.iter().flat_map(|verifier| verifier.issuer_urls());
        let mut all: Vec<String> = keys.map(|key| format!("tokens of the key with fingerprint {key}")).collect();
        all.extend(issuers.map(|issuer| format!("tokens of the issuer {issuer}")));
        all.extend(
            providers.basic.iter().map(|users| format!("the password users with fingerprint {}", users.fingerprint())),
        );
        all.extend((providers.tls == TlsAuth::Enabled).then(|| "client certificates".to_owned()));
        all.extend(providers.anonymous_role.iter().map(|_| ANONYMOUS.to_owned()));
        all
    }
}

#[cfg(test)]
mod tests {
    use crate::TokenKey;

    #[test]
    fn a_line_break_after_a_key_does_not_change_its_fingerprint() {
        let of = |content: &[u8]| TokenKey::Hmac(content.to_vec()).fingerprint();
        assert_eq!(of(b"c2VjcmV0"), of(b"c2VjcmV0\r\n"));
        assert_ne!(of(b"c2VjcmV0"), of(b"b3RoZXI="));
    }
}
