//! The SASL mechanisms, and the client's messages in PLAIN (RFC 4616) and SCRAM (RFC 5802).

use crate::bearer::Bearer;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use std::sync::Arc;

/// What Kafka allows. Fewer would expose the password, and more would block the thread.
const ITERATIONS: std::ops::RangeInclusive<u32> = 4096..=16_384;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    Plain,
    ScramSha256,
    ScramSha512,
    OAuthBearer,
    /// On the wire it is OAUTHBEARER, with a signed URL as the token.
    AwsMskIam,
}

impl Mechanism {
    pub const NAMES: &[&str] = &["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM"];

    pub fn parse(text: &str) -> Result<Self, String> {
        let mut all =
            [Self::Plain, Self::ScramSha256, Self::ScramSha512, Self::OAuthBearer, Self::AwsMskIam].into_iter();
        all.find(|one| one.name().eq_ignore_ascii_case(text.trim()))
            .ok_or_else(|| format!("the SASL mechanism must be one of {}", Self::NAMES.join(", ")))
    }

    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }
}

#[derive(Clone)]
pub enum Login {
    Password(Password),
    Bearer(Arc<Bearer>),
}

#[derive(Clone)]
pub struct Password {
    /// PLAIN or SCRAM.
    pub mechanism: Mechanism,
    pub user: String,
    pub password: String,
}

impl Password {
    pub(crate) fn first_message(&self, nonce: &str) -> String {
        match self.mechanism {
            Mechanism::Plain => format!("\0{}\0{}", self.user, self.password),
            _ => format!("n,,n={},r={nonce}", self.user.replace('=', "=3D").replace(',', "=2C")),
        }
    }

    /// SCRAM's final message, and the response by which the server proves that it knows the password.
    pub(crate) fn final_messages(&self, nonce: &str, challenge: &str) -> Option<(String, String)> {
        let field = |name| challenge.split(',').find_map(|part| part.strip_prefix(name));
        let combined = field("r=").filter(|combined| combined.starts_with(nonce))?;
        let iterations =
            field("i=")?.parse().ok().filter(|count| ITERATIONS.contains(count)).and_then(NonZeroU32::new)?;
        let (derivation, mac) = match self.mechanism {
            Mechanism::ScramSha512 => (pbkdf2::PBKDF2_HMAC_SHA512, hmac::HMAC_SHA512),
            _ => (pbkdf2::PBKDF2_HMAC_SHA256, hmac::HMAC_SHA256),
        };
        let salt = STANDARD.decode(field("s=")?).ok()?;
        let mut salted = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(derivation, iterations, &salt, self.password.as_bytes(), &mut salted);
        let sign = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(mac, key), text.as_bytes()).as_ref().to_vec();
        let start = format!("c=biws,r={combined}");
        let transcript = format!("{},{challenge},{start}", self.first_message(nonce).strip_prefix("n,,")?);
        let key = sign(&salted, "Client Key");
        let signature = sign(digest::digest(mac.digest_algorithm(), &key).as_ref(), &transcript);
        let proof: Vec<u8> = key.iter().zip(signature).map(|(one, other)| one ^ other).collect();
        let verifier = sign(&sign(&salted, "Server Key"), &transcript);
        Some((format!("{start},p={}", STANDARD.encode(proof)), format!("v={}", STANDARD.encode(verifier))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scram_refuses_a_foreign_nonce_and_extreme_iteration_counts() {
        let login = Password { mechanism: Mechanism::ScramSha256, user: "a,b=".into(), password: "secret".into() };
        assert_eq!(login.first_message("abc"), "n,,n=a=2Cb=3D,r=abc");
        assert!(login.final_messages("abc", "r=abcd,s=AAAA,i=4096").is_some());
        for challenge in ["r=xbcd,s=AAAA,i=4096", "r=abcd,s=AAAA,i=1", "r=abcd,s=AAAA,i=4000000000", ""] {
            assert_eq!(login.final_messages("abc", challenge), None);
        }
    }
}
