//! TLS version and cipher suite selection by name.

use rustls::crypto::CryptoProvider;
use rustls::{CipherSuite, SupportedProtocolVersion};
use std::sync::Arc;

/// Every supported suite with its IANA name, which Java uses, and its OpenSSL name.
const SUITES: [(CipherSuite, &str, &str); 9] = [
    (CipherSuite::TLS13_AES_128_GCM_SHA256, "TLS_AES_128_GCM_SHA256", "TLS_AES_128_GCM_SHA256"),
    (CipherSuite::TLS13_AES_256_GCM_SHA384, "TLS_AES_256_GCM_SHA384", "TLS_AES_256_GCM_SHA384"),
    (CipherSuite::TLS13_CHACHA20_POLY1305_SHA256, "TLS_CHACHA20_POLY1305_SHA256", "TLS_CHACHA20_POLY1305_SHA256"),
    (
        CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
        "ECDHE-ECDSA-AES128-GCM-SHA256",
    ),
    (
        CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
        "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
        "ECDHE-ECDSA-AES256-GCM-SHA384",
    ),
    (
        CipherSuite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        "ECDHE-ECDSA-CHACHA20-POLY1305",
    ),
    (
        CipherSuite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
        "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        "ECDHE-RSA-AES128-GCM-SHA256",
    ),
    (
        CipherSuite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
        "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
        "ECDHE-RSA-AES256-GCM-SHA384",
    ),
    (
        CipherSuite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
        "ECDHE-RSA-CHACHA20-POLY1305",
    ),
];

/// The versions and cipher suites of one listener; empty lists mean all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProtocolSettings {
    versions: Vec<rustls::ProtocolVersion>,
    suites: Vec<CipherSuite>,
}

impl ProtocolSettings {
    /// Sets the versions (`TLSv1.3`) and appends unsupported ones to `ignored`.
    ///
    /// # Errors
    /// When none of them is supported.
    pub fn set_versions(&mut self, names: &[String], ignored: &mut Vec<String>) -> Result<(), String> {
        let known = |name: &str| match name.to_lowercase().trim_start_matches("tls").trim_start_matches(['v', ' ']) {
            "1.3" => Some(rustls::ProtocolVersion::TLSv1_3),
            "1.2" => Some(rustls::ProtocolVersion::TLSv1_2),
            _ => None,
        };
        self.versions = pick(names, known, ignored).ok_or_else(|| {
            format!("none of {} is supported: use TLSv1.2 and TLSv1.3, or leave the setting out", names.join(", "))
        })?;
        Ok(())
    }

    /// Sets the cipher suites by IANA or OpenSSL name and appends unsupported ones to `ignored`.
    ///
    /// # Errors
    /// When none of them is supported.
    pub fn set_suites(&mut self, names: &[String], ignored: &mut Vec<String>) -> Result<(), String> {
        let known = |name: &str| {
            let is_name = |known: &str| known.eq_ignore_ascii_case(name);
            SUITES.iter().find(|(_, iana, openssl)| is_name(iana) || is_name(openssl)).map(|(suite, _, _)| *suite)
        };
        self.suites = pick(names, known, ignored).ok_or_else(|| {
            let all: Vec<&str> = SUITES.iter().map(|(_, iana, _)| *iana).collect();
            format!(
                "none of {} is supported: use some of {}, or leave the setting out",
                names.join(", "),
                all.join(", ")
            )
        })?;
        Ok(())
    }

    pub(crate) fn provider(&self) -> Arc<CryptoProvider> {
        let mut provider = crate::crypto::provider();
        if !self.suites.is_empty() {
            provider.cipher_suites.retain(|suite| self.suites.contains(&suite.suite()));
            let rank = |suite: CipherSuite| self.suites.iter().position(|wanted| *wanted == suite);
            provider.cipher_suites.sort_by_key(|suite| rank(suite.suite()));
        }
        Arc::new(provider)
    }

    pub(crate) fn versions(&self) -> Vec<&'static SupportedProtocolVersion> {
        let all = rustls::ALL_VERSIONS.iter().copied();
        all.filter(|version| self.versions.is_empty() || self.versions.contains(&version.version)).collect()
    }
}

/// Resolves the known names; `None` when there are names and all are unknown.
fn pick<T>(names: &[String], known: impl Fn(&str) -> Option<T>, ignored: &mut Vec<String>) -> Option<Vec<T>> {
    let mut picked = Vec::new();
    let mut unknown = Vec::new();
    for name in names {
        match known(name) {
            Some(found) => picked.push(found),
            None => unknown.push(name.clone()),
        }
    }
    let none = picked.is_empty() && !unknown.is_empty();
    ignored.extend(unknown);
    if none { None } else { Some(picked) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(list: &[&str]) -> Vec<String> {
        list.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn versions_are_taken_in_any_spelling_and_old_ones_are_ignored() {
        let mut rules = ProtocolSettings::default();
        let mut ignored = Vec::new();
        rules.set_versions(&names(&["TLSv1.3", "tlsv1.2", "TLSv1.1", "SSLv3"]), &mut ignored).unwrap();
        assert_eq!(rules.versions().len(), 2);
        assert_eq!(ignored, ["TLSv1.1", "SSLv3"]);
        rules.set_versions(&names(&["TLSv1.2"]), &mut ignored).unwrap();
        assert_eq!(rules.versions(), [&rustls::version::TLS12]);
        let refused = rules.set_versions(&names(&["TLSv1"]), &mut ignored).unwrap_err();
        assert_eq!(refused, "none of TLSv1 is supported: use TLSv1.2 and TLSv1.3, or leave the setting out");
        rules.set_versions(&[], &mut ignored).unwrap();
        assert_eq!(rules.versions().len(), 2, "all");
    }

    #[test]
    fn every_suite_of_the_library_has_its_names_and_the_order_is_kept() {
        for suite in &crate::crypto::provider().cipher_suites {
            assert!(SUITES.iter().any(|(known, _, _)| *known == suite.suite()), "{:?}", suite.suite());
        }
        let mut rules = ProtocolSettings::default();
        let mut ignored = Vec::new();
        let list = ["ECDHE-RSA-AES256-GCM-SHA384", "TLS_RSA_WITH_AES_128_CBC_SHA", "tls_aes_128_gcm_sha256"];
        rules.set_suites(&names(&list), &mut ignored).unwrap();
        let offered: Vec<CipherSuite> = rules.provider().cipher_suites.iter().map(|suite| suite.suite()).collect();
        let expected = [CipherSuite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, CipherSuite::TLS13_AES_128_GCM_SHA256];
        assert_eq!(offered, expected);
        assert_eq!(ignored, ["TLS_RSA_WITH_AES_128_CBC_SHA"]);
        let refused = rules.set_suites(&names(&["RC4"]), &mut ignored).unwrap_err();
        assert!(refused.starts_with("none of RC4 is supported: use some of TLS_AES_128_GCM_SHA256, "), "{refused}");
    }
}
