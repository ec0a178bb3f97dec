//! Signs and authenticates webhooks. All comparisons take constant time.

use crate::framework::Webhook;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use ring::hmac;
use serde::Deserialize;

/// How far a signed timestamp may be from the worker's clock.
const TOLERANCE_S: u64 = 300;

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Scheme {
    StandardWebhooks,
    Github,
    Stripe,
    Token,
}

pub(crate) struct Secret {
    scheme: Scheme,
    text: String,
    key: hmac::Key,
}

impl Secret {
    pub(crate) fn new(scheme: Scheme, text: &str) -> Result<Self, String> {
        let text = text.trim();
        let key = match scheme {
            Scheme::StandardWebhooks => {
                STANDARD_NO_PAD.decode(text.trim_start_matches("whsec_").trim_end_matches('=')).ok()
            }
            _ => Some(text.into()),
        };
        let key = key.ok_or(
            "a Standard Webhooks secret is Base64, optionally after whsec_; make one with `openssl rand -base64 32`",
        )?;
        if key.is_empty() {
            return Err("the secret is empty".to_owned());
        }
        Ok(Self { scheme, text: text.to_owned(), key: hmac::Key::new(hmac::HMAC_SHA256, &key) })
    }

    fn tag(&self, prefix: &str, body: &[u8]) -> hmac::Tag {
        let mut context = hmac::Context::with_key(&self.key);
        context.update(prefix.as_bytes());
        context.update(body);
        context.sign()
    }

    /// The header `webhook-signature` of Standard Webhooks.
    pub(crate) fn sign(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        format!("v1,{}", STANDARD.encode(self.tag(&format!("{id}.{timestamp}."), body)))
    }

    pub(crate) fn verify(&self, webhook: &Webhook, token_header: &str, now_s: u64) -> Result<(), String> {
        let Webhook { headers, body } = webhook;
        let header = |name: &str| {
            headers.get(name).map(|text| text.trim()).ok_or_else(|| format!("the header {name} is missing"))
        };
        let (expected, given, timestamp): (String, Vec<&str>, _) = match self.scheme {
            Scheme::StandardWebhooks => {
                let part = |name| header(&format!("svix-{name}")).or_else(|_| header(&format!("webhook-{name}")));
                let timestamp = part("timestamp")?;
                (self.sign(part("id")?, timestamp, body), part("signature")?.split(' ').collect(), Some(timestamp))
            }
            Scheme::Github => {
                (format!("sha256={}", hex(self.tag("", body).as_ref())), vec![header("x-hub-signature-256")?], None)
            }
            Scheme::Stripe => {
                let parts: Vec<_> = header("stripe-signature")?.split(',').map(str::trim).collect();
                let timestamp = parts.iter().find_map(|part| part.strip_prefix("t=")).unwrap_or_default();
                (format!("v1={}", hex(self.tag(&format!("{timestamp}."), body).as_ref())), parts, Some(timestamp))
            }
            Scheme::Token => {
                let value = header(token_header)?;
                let bearer = value.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
                (self.text.clone(), vec![value, bearer.map_or(value, |(_, token)| token.trim())], None)
            }
        };
        let expected = self.tag(&expected, &[]);
        if !given.iter().take(16).any(|text| hmac::verify(&self.key, text.as_bytes(), expected.as_ref()).is_ok()) {
            return Err("the signature or token is wrong; give the sender and the source the same secret".to_owned());
        }
        if timestamp.is_some_and(|text| !text.parse().is_ok_and(|sent_s| now_s.abs_diff(sent_s) <= TOLERANCE_S)) {
            return Err(format!("the timestamp must be Unix seconds within {TOLERANCE_S} s of now; check the clocks"));
        }
        Ok(())
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// 32 hexadecimal digits that stand for the text.
pub(crate) fn fingerprint(text: &str) -> String {
    hex(&ring::digest::digest(&ring::digest::SHA256, text.as_bytes()).as_ref()[..16])
}
