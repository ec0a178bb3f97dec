//! The server's part of the console's OpenID Connect login: discovery, and requests to the issuer's token endpoint.
//!
//! The browser keeps the state, the PKCE verifier and the tokens, so any node can serve each step, and the issuer needs no CORS.
//! A token is verified when it is used, like any other.
//!
//! **Tests**  `chaos/live/python/ui/single_sign_on.py`.

use crate::config::{ConfigError, ServerConfig};
use crate::issuers::IssuerClient;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::Request;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::{Value, json};
use std::fmt;
use tokio::sync::{OnceCell, Semaphore, SemaphorePermit};

/// Concurrent requests to the issuer. Their callers are not authenticated.
const REQUESTS_MAX: usize = 16;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// The console as a client of one issuer.
pub struct ConsoleLogin {
    client: IssuerClient,
    issuer: String,
    id: String,
    secret: Option<String>,
    scope: String,
    /// The field of a token response whose audience this server accepts.
    token_field: &'static str,
    endpoints: OnceCell<Endpoints>,
    requests: Semaphore,
}

#[derive(Deserialize)]
struct Endpoints {
    authorization_endpoint: String,
    token_endpoint: String,
}

/// What the browser exchanges for a token. No other grant is passed on: `client_credentials` would lend it the client's secret.
#[derive(Deserialize)]
#[serde(tag = "grant_type", rename_all = "snake_case")]
pub enum Grant {
    AuthorizationCode { code: String, code_verifier: String, redirect_uri: String },
    RefreshToken { refresh_token: String },
}

#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    #[error("the identity provider refused the login: {0:.300}")]
    Refused(String),
    #[error("the identity provider cannot be used: {0}")]
    Unavailable(String),
}

impl fmt::Debug for ConsoleLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConsoleLogin").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

impl ConsoleLogin {
    /// `None` unless it is configured.
    ///
    /// # Errors
    /// The settings are incomplete, or name an issuer whose tokens are not accepted.
    pub fn of(config: &ServerConfig) -> Result<Option<Self>, ConfigError> {
        let own = &config.auth.issuers.console;
        let rules = &config.auth.issuers.rules;
        if *own == Default::default() {
            return Ok(None);
        }
        let invalid = |key: &str, rule: &str| ConfigError::new(&format!("[auth] openid_console_{key}"), rule);
        let id = own.id.clone().ok_or_else(|| invalid("client_id", "the other openid_console settings need it"))?;
        let client = IssuerClient::of(config)?.ok_or_else(|| {
            invalid("client_id", "OpenID Connect is off: set authentication_enabled and openid_allowed_token_issuers")
        })?;
        let only = rules.issuers.first().filter(|_| rules.issuers.len() == 1);
        let issuer = own.issuer.as_ref().or(only).filter(|issuer| rules.issuers.contains(*issuer)).cloned();
        let issuer = issuer.ok_or_else(|| invalid("issuer", "set it to one of openid_allowed_token_issuers"))?;
        let secret = own.secret_file.as_ref().map(std::fs::read_to_string).transpose();
        let secret = secret.map_err(|error| invalid("client_secret_file", &format!("it cannot be read: {error}")))?;
        let scopes = own.scopes.iter().filter(|scope| *scope != "openid");
        let scope = scopes.fold("openid".to_owned(), |all, scope| all + " " + scope);
        let token_field = if rules.audiences.contains(&id) { "id_token" } else { "access_token" };
        let endpoints = OnceCell::new();
        let requests = Semaphore::new(REQUESTS_MAX);
        Ok(Some(Self { client, issuer, id, secret, scope, token_field, endpoints, requests }))
    }

    /// What the browser needs for an authorization request.
    ///
    /// # Errors
    /// Discovery has failed.
    pub async fn authorization(&self) -> Result<Value, LoginError> {
        let _permit = self.permit()?;
        let url = &self.endpoints().await?.authorization_endpoint;
        Ok(json!({ "url": url, "clientId": self.id, "scope": self.scope }))
    }

    /// Returns `token`, and `refreshToken` if the issuer gives one.
    ///
    /// # Errors
    /// The issuer refuses the grant, or gives no token.
    pub async fn exchange(&self, grant: &Grant) -> Result<Value, LoginError> {
        let _permit = self.permit()?;
        let mut request = Request::post(&self.endpoints().await?.token_endpoint)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(ACCEPT, "application/json");
        let mut form = match grant {
            Grant::AuthorizationCode { code, code_verifier, redirect_uri } => {
                let [code, verifier, uri] = [code, code_verifier, redirect_uri].map(|text| encode(text));
                format!("grant_type=authorization_code&code={code}&code_verifier={verifier}&redirect_uri={uri}")
            }
            Grant::RefreshToken { refresh_token } => {
                format!("grant_type=refresh_token&refresh_token={}", encode(refresh_token))
            }
        };
        match &self.secret {
            Some(secret) => {
                let login = STANDARD.encode(format!("{}:{}", encode(&self.id), encode(secret.trim())));
                request = request.header(AUTHORIZATION, format!("Basic {login}"));
            }
            None => form += &format!("&client_id={}", encode(&self.id)),
        }
        let request = request.body(Bytes::from(form)).map_err(unavailable)?;
        let response = Box::pin(self.client.http.send(request)).await.map_err(unavailable)?;
        let status = response.status();
        let body = serde_json::from_slice::<Value>(response.body()).unwrap_or_default();
        match (body[self.token_field].as_str(), body["error"].as_str()) {
            (Some(token), _) if status.is_success() => {
                Ok(json!({ "token": token, "refreshToken": body["refresh_token"] }))
            }
            (_, Some(code)) if matches!(status.as_u16(), 400..=403) => {
                Err(LoginError::Refused(body["error_description"].as_str().unwrap_or(code).to_owned()))
            }
            _ => Err(unavailable(format!("its token endpoint responds with {status} and no {}", self.token_field))),
        }
    }

    fn permit(&self) -> Result<SemaphorePermit<'_>, LoginError> {
        self.requests
            .try_acquire()
            .map_err(|_| unavailable(format!("{REQUESTS_MAX} logins are waiting for it; try again")))
    }

    async fn endpoints(&self) -> Result<&Endpoints, LoginError> {
        self.endpoints.get_or_try_init(|| Box::pin(self.discover())).await
    }

    async fn discover(&self) -> Result<Endpoints, LoginError> {
        let document = self.client.get(&auth::discovery_url(&self.issuer), "application/json").await;
        Endpoints::parse(&self.issuer, &document.map_err(unavailable)?)
    }
}

impl Endpoints {
    fn parse(issuer: &str, document: &[u8]) -> Result<Self, LoginError> {
        // Checks that the document is this issuer's.
        auth::keys_url(issuer, document).map_err(unavailable)?;
        let found: Self =
            serde_json::from_slice(document).map_err(|error| unavailable(format!("discovery: {error}")))?;
        let is_safe =
            |url: &str| url.starts_with("https://") || (url.starts_with("http://") && issuer.starts_with("http://"));
        if !is_safe(&found.authorization_endpoint) || !is_safe(&found.token_endpoint) {
            return Err(unavailable("its authorization and token endpoints must use HTTPS"));
        }
        Ok(found)
    }
}

fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

fn unavailable(cause: impl fmt::Display) -> LoginError {
    LoginError::Unavailable(cause.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_belong_to_the_issuer_and_use_https() {
        let own = "https://id.invalid";
        let valid = json!({ "issuer": own, "jwks_uri": own, "authorization_endpoint": own, "token_endpoint": own });
        assert!(Endpoints::parse(own, valid.to_string().as_bytes()).is_ok());
        for (field, value) in [
            ("issuer", "https://other.invalid"),
            ("token_endpoint", "http://id.invalid"),
            ("authorization_endpoint", "javascript:1"),
        ] {
            let mut document = valid.clone();
            document[field] = value.into();
            assert!(Endpoints::parse(own, document.to_string().as_bytes()).is_err(), "{field}");
        }
    }
}
