//! Obtains tokens with OAuth's client credentials grant (RFC 6749, section 4.4). Redirects are not followed.

use crate::address::Address;
use crate::error::Error;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use net::http_client::http::{Request, Response, Uri, header};
use net::http_client::{Client, Config, ErrorKind, Proxies, Tls};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;

const TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 256 << 10;
/// For a response without `expires_in`.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(60);

pub struct ClientCredentials {
    pub id: String,
    pub secret: String,
    pub scope: Option<String>,
}

pub struct TokenEndpoint {
    address: Address,
    request: Request<Bytes>,
    client: Client,
    /// With the time of its renewal.
    cached: Mutex<Option<(String, Instant)>>,
}

/// When to replace a token or a session that starts now.
pub(crate) fn renewal_time(lifetime: Duration) -> Option<Instant> {
    Instant::now().checked_add(lifetime / 5 * 4)
}

impl TokenEndpoint {
    /// Sends no request.
    pub fn new(url: &str, credentials: &ClientCredentials, tls: Tls, proxies: Proxies) -> Result<Self, String> {
        let invalid = "the token endpoint must be like https://HOST/PATH, without a user or password";
        let (uri, address) = parse_url(url.trim()).ok_or(invalid)?;
        let ClientCredentials { id, secret, scope } = credentials;
        let mut form = "grant_type=client_credentials".to_owned();
        form.extend(scope.iter().map(|scope| format!("&scope={}", utf8_percent_encode(scope, NON_ALPHANUMERIC))));
        let request = Request::post(uri)
            // Not URL-encoded, which is also the default of Kafka's clients.
            .header(header::AUTHORIZATION, format!("Basic {}", STANDARD.encode(format!("{id}:{secret}"))))
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(header::ACCEPT, "application/json")
            .body(Bytes::from(form))
            .map_err(|_| invalid)?;
        let client = Client::new(Config {
            tls,
            proxies,
            connect_timeout: TIMEOUT,
            response_timeout: TIMEOUT,
            idle_timeout: None,
            response_bytes_max: RESPONSE_BYTES_MAX,
        });
        Ok(Self { address, request, client, cached: Mutex::default() })
    }

    /// The only address that it contacts, unless it has a proxy.
    pub fn address(&self) -> &Address {
        &self.address
    }

    pub(crate) async fn token(&self) -> Result<String, Error> {
        let mut cached = self.cached.lock().await;
        if let Some((token, _)) = cached.as_ref().filter(|(_, renew_at)| Instant::now() < *renew_at) {
            return Ok(token.clone());
        }
        let response = self.client.send(self.request.clone()).await.map_err(|error| {
            let reason = format!("cannot reach the token endpoint at {}: {error}", self.address);
            match error.kind() {
                ErrorKind::Resolve | ErrorKind::Connect | ErrorKind::Timeout | ErrorKind::Interrupted => {
                    Error::Unavailable(reason)
                }
                _ => Error::Failed(reason),
            }
        })?;
        let (token, lifetime) = parse_response(&self.address, &response)?;
        *cached = renewal_time(lifetime).map(|time| (token.clone(), time));
        Ok(token)
    }

    pub(crate) async fn discard_token(&self) {
        *self.cached.lock().await = None;
    }
}

fn parse_url(text: &str) -> Option<(Uri, Address)> {
    let uri: Uri = text.parse().ok()?;
    let authority = uri.authority().filter(|authority| !authority.as_str().contains('@'))?;
    let default_port = match uri.scheme_str()? {
        "https" => 443,
        "http" => 80,
        _ => return None,
    };
    let port = if authority.host() == authority.as_str() { default_port } else { authority.port_u16()? };
    let address = Address::new(authority.host(), port.into()).ok()?;
    Some((uri, address))
}

/// The token and its lifetime.
fn parse_response(address: &Address, response: &Response<Bytes>) -> Result<(String, Duration), Error> {
    let status = response.status();
    let json = serde_json::from_slice::<Value>(response.body()).unwrap_or_default();
    if let Some(token) = json["access_token"].as_str().filter(|_| status.is_success()) {
        let seconds = json["expires_in"].as_u64().or_else(|| json["expires_in"].as_str()?.parse().ok());
        return Ok((token.to_owned(), seconds.map_or(DEFAULT_LIFETIME, Duration::from_secs)));
    }
    let code = json["error"].as_str().unwrap_or("no token");
    let reason = format!("the token endpoint at {address} responds with HTTP {} ({code:.80})", status.as_u16());
    if status.is_server_error() || status.as_u16() == 429 {
        return Err(Error::Unavailable(reason));
    }
    Err(Error::Failed(format!("{reason}; check its URL, the client ID, the secret and the scope")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_one_unambiguous_address() {
        for (url, address) in [("https://a/token?b=c", "a:443"), ("http://a", "a:80"), ("https://[::1]:8/", "[::1]:8")]
        {
            assert_eq!(parse_url(url).unwrap().1.to_string(), address);
        }
        for url in ["a/token", "file:///token", "https://a@b/", "https://a:99999/", "https://a:b/", "ftp://a/"] {
            assert!(parse_url(url).is_none(), "{url}");
        }
    }

    #[test]
    fn only_an_overloaded_endpoint_is_retried() {
        let parse = |status: u16, body: &'static str| {
            parse_response(
                &Address::parse("a").unwrap(),
                &Response::builder().status(status).body(body.into()).unwrap(),
            )
        };
        assert_eq!(parse(200, r#"{"access_token":"t","expires_in":"9"}"#).unwrap().1.as_secs(), 9);
        assert_eq!(parse(200, r#"{"access_token":"t"}"#).unwrap(), ("t".to_owned(), DEFAULT_LIFETIME));
        assert!([429, 503].into_iter().all(|status| matches!(parse(status, ""), Err(Error::Unavailable(_)))));
        assert!([200, 302, 401].into_iter().all(|status| matches!(parse(status, "[]"), Err(Error::Failed(_)))));
    }
}
