//! SASL OAUTHBEARER (RFC 7628). Each new connection logs in with a current token.

use crate::error::Error;
use crate::msk::MskSigner;
use crate::oauth::TokenEndpoint;
use serde_json::Value;

const SEPARATOR: char = '\x01';

pub enum TokenSource {
    /// Called for each login, since another program may renew the token.
    Given(Box<dyn Fn() -> Result<String, String> + Send + Sync>),
    Endpoint(Box<TokenEndpoint>),
    Msk(MskSigner),
}

pub struct Bearer {
    source: TokenSource,
    /// As they are sent.
    extensions: String,
}

impl Bearer {
    /// Each extension is `NAME=VALUE`.
    pub fn new(source: TokenSource, extensions: &[String]) -> Result<Self, String> {
        let mut encoded = String::new();
        for extension in extensions {
            let (name, value) = extension.split_once('=').unwrap_or_default();
            let name = name.trim();
            let value = value.trim();
            let is_name = !matches!(name, "" | "auth") && name.chars().all(|c| c.is_ascii_alphabetic());
            if !is_name || value.is_empty() || value.contains(char::is_control) {
                return Err("a SASL extension must be NAME=VALUE, with a name of letters other than 'auth'".to_owned());
            }
            encoded += &format!("{name}={value}{SEPARATOR}");
        }
        Ok(Self { source, extensions: encoded })
    }

    pub(crate) async fn message(&self) -> Result<String, Error> {
        let token = match &self.source {
            TokenSource::Given(read) => read().map_err(Error::Failed)?,
            TokenSource::Endpoint(endpoint) => endpoint.token().await?,
            TokenSource::Msk(signer) => signer.token().await?,
        };
        self.encode(token.trim())
    }

    fn encode(&self, token: &str) -> Result<String, Error> {
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Error::Failed(
                "the token for Kafka must be one word of ASCII characters, without 'Bearer'".into(),
            ));
        }
        Ok(format!("n,,{SEPARATOR}auth=Bearer {token}{SEPARATOR}{}{SEPARATOR}", self.extensions))
    }

    /// After a failed login, the next one requests a new token.
    pub(crate) async fn discard_token(&self) {
        if let TokenSource::Endpoint(endpoint) = &self.source {
            endpoint.discard_token().await;
        }
    }

    pub(crate) fn remedy(&self) -> &'static str {
        match self.source {
            TokenSource::Msk(_) => "check the AWS keys and region, and the permission kafka-cluster:Connect",
            _ => "check the token's expiry, audience and scope, and the SASL extensions",
        }
    }
}

/// Kafka rejects a token with a JSON object that has a status, and without an error code.
pub(crate) fn is_error_challenge(challenge: &str) -> bool {
    serde_json::from_str::<Value>(challenge).is_ok_and(|json| json.get("status").is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_token_nor_an_extension_can_add_fields() {
        let with =
            |extension: &str| Bearer::new(TokenSource::Given(Box::new(|| Ok(String::new()))), &[extension.into()]);
        let bearer = with(" logicalCluster = lkc-1").unwrap();
        assert_eq!(bearer.encode("a.b").unwrap(), "n,,\x01auth=Bearer a.b\x01logicalCluster=lkc-1\x01\x01");
        assert!(["", "Bearer a", "a\x01b=c"].iter().all(|token| bearer.encode(token).is_err()));
        assert!(["a", "a=", "=b", "auth=b", "a.b=c", "a=b\x01c=d"].iter().all(|text| with(text).is_err()));
    }
}
