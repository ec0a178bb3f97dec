//! The token of Amazon MSK's IAM login: a URL that is presigned with Signature Version 4. The URL is never requested.

use crate::address::Address;
use crate::error::Error;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chrono::{DateTime, Utc};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::{digest, hmac};
use rustls::pki_types::UnixTime;
use std::pin::Pin;

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Clone)]
pub struct AwsKeys {
    pub key_id: String,
    pub secret: String,
    pub session_token: Option<String>,
}

/// Called for each login. This crate never looks for keys in the environment.
pub type KeySource = Box<dyn Fn() -> Pin<Box<dyn Future<Output = Result<AwsKeys, Error>> + Send>> + Send + Sync>;

pub struct MskSigner {
    pub region: String,
    pub keys: KeySource,
}

impl MskSigner {
    /// The region in the name that MSK gives a broker.
    pub fn region_of(broker: &Address) -> Option<String> {
        let host = broker.host.to_ascii_lowercase();
        let (rest, region) = host.trim_end_matches(".cn").strip_suffix(".amazonaws.com")?.rsplit_once('.')?;
        (rest.ends_with(".kafka") || rest.ends_with(".kafka-serverless")).then(|| region.to_owned())
    }

    pub(crate) async fn token(&self) -> Result<String, Error> {
        let keys = (self.keys)().await?;
        let now = DateTime::from_timestamp(UnixTime::now().as_secs().cast_signed(), 0).unwrap_or_default();
        Ok(URL_SAFE_NO_PAD.encode(signed_url(&keys, &self.region, now)))
    }
}

fn signed_url(keys: &AwsKeys, region: &str, now: DateTime<Utc>) -> String {
    let host = format!("kafka.{region}.amazonaws.com");
    let time = now.format("%Y%m%dT%H%M%SZ").to_string();
    let scope = format!("{}/{region}/kafka-cluster/aws4_request", now.format("%Y%m%d"));
    let credential = format!("{}/{scope}", keys.key_id);
    // Sorted by name, as the signature requires.
    let parameters = [
        ("Action", Some("kafka-cluster:Connect")),
        ("X-Amz-Algorithm", Some(ALGORITHM)),
        ("X-Amz-Credential", Some(credential.as_str())),
        ("X-Amz-Date", Some(time.as_str())),
        ("X-Amz-Expires", Some("900")),
        ("X-Amz-Security-Token", keys.session_token.as_deref()),
        ("X-Amz-SignedHeaders", Some("host")),
    ];
    let pairs = parameters
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name}={}", utf8_percent_encode(value?, RESERVED))));
    let query = pairs.collect::<Vec<_>>().join("&");
    let request = format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{}", sha256(""));
    let key = scope.split('/').fold(format!("AWS4{}", keys.secret).into_bytes(), |key, part| sign(&key, part));
    let signature = hex(&sign(&key, &format!("{ALGORITHM}\n{time}\n{scope}\n{}", sha256(&request))));
    format!("https://{host}/?{query}&X-Amz-Signature={signature}&User-Agent=meridian")
}

fn sign(key: &[u8], text: &str) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes()).as_ref().to_vec()
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The signatures are those of `aws-msk-iam-sasl-signer-python` for the same keys and time.
    #[test]
    fn the_signature_is_that_of_amazons_signer() {
        for (token, signature) in [
            (None, "c6d9c08e081544f01ae1b1da7107407920ee2d96f0ab4a681266a67617063ff9"),
            (Some("a/b+c="), "976301a153e869421809e764b650785e402a1c8d7b7fbf1db4da6a44c00f517a"),
        ] {
            let keys =
                AwsKeys { key_id: "id".into(), secret: "secret".into(), session_token: token.map(str::to_owned) };
            let url = signed_url(&keys, "eu-west-1", DateTime::from_timestamp(1_700_000_000, 0).unwrap());
            assert!(url.contains(&format!("&X-Amz-Signature={signature}&")), "{url}");
        }
    }

    #[test]
    fn the_region_is_read_from_a_brokers_name() {
        for (host, region) in [
            ("b-1.shop.ab12.c2.kafka.eu-west-1.amazonaws.com:9098", Some("eu-west-1")),
            ("boot-ab12.c1.kafka-serverless.us-east-2.amazonaws.com", Some("us-east-2")),
            ("b-1.shop.ab12.c2.kafka.cn-north-1.amazonaws.com.cn", Some("cn-north-1")),
            ("shop.eu-west-1.elb.amazonaws.com", None),
            ("kafka.example.com", None),
        ] {
            assert_eq!(MskSigner::region_of(&Address::parse(host).unwrap()).as_deref(), region, "{host}");
        }
    }
}
