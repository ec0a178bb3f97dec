//! Key fetching for OpenID Connect issuers.
//!
//! [`fetch`] queries one issuer. [`Issuers`] runs one task per issuer, which fetches at startup, before the keys expire, after a
//! failure, and when a token has an unknown key id.
//!
//! **Invariants**
//! - F1  a slow issuer delays only the clients that need its keys, not startup or other issuers.
//! - F2  an issuer's responses are limited in size and time, and redirects are not followed.
//! - F3  at most one request per issuer is in flight, however many clients need its keys.
//!
//! **Out of scope**  Parsing the documents, key expiry, rate limits on refreshes (`auth`).

use crate::config::{ConfigError, IssuersConfig, ServerConfig};
use crate::shard_set::ShardSet;
use crate::task;
use auth::{FetchedKeys, IssuerError, IssuerKeys, discovery_url, keys_url};
use base::Backoff;
use bytes::Bytes;
use hyper::header::ACCEPT;
use hyper::{Request, StatusCode};
use net::http_client::{Client, ErrorKind, Proxies, Tls};
use net::tls::{ClientTlsOptions, client_config, explain_server};
use node::Input;
use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// Largest document of an issuer, in bytes: a hundred keys with their certificates.
const DOCUMENT_BYTES_MAX: usize = 1 << 20;
/// Kubernetes serves its keys only as the first type, and most other issuers as the second.
const KEY_SET_TYPES: &str = "application/jwk-set+json, application/json";
const RETRY: Backoff = Backoff::from_millis(5_000, 300_000);

/// The HTTP client for issuers.
pub(crate) struct IssuerClient {
    pub(crate) http: Client,
}

impl IssuerClient {
    /// `None` when OpenID Connect is disabled.
    ///
    /// # Errors
    /// [`ConfigError`] when no CA is available for issuers that use HTTPS.
    pub(crate) fn of(config: &ServerConfig) -> Result<Option<Self>, ConfigError> {
        let wanted = config.auth.authentication_enabled && config.auth.is_open_id_enabled()?;
        wanted.then(|| Self::new(&config.auth.issuers)).transpose()
    }

    fn new(config: &IssuersConfig) -> Result<Self, ConfigError> {
        let options = ClientTlsOptions { trust: config.trust.clone(), ..ClientTlsOptions::default() };
        let mut warnings = Vec::new();
        let tls = match client_config(&options, &mut warnings) {
            Ok(tls) => Ok(tls),
            Err(_) if config.trust.is_none() && !config.rules.require_https => {
                Err("no trusted CA is configured: set openIDTokenIssuerTrustCertsFilePath".to_owned())
            }
            Err(error) => return Err(ConfigError::new("openIDTokenIssuerTrustCertsFilePath", error.to_string())),
        };
        for warning in warnings {
            tracing::warn!("openIDTokenIssuerTrustCertsFilePath: {warning}");
        }
        let mut warnings = Vec::new();
        let proxies = Proxies::from_env(&mut warnings);
        for warning in warnings {
            tracing::warn!("token issuers: {warning}");
        }
        let http = Client::new(net::http_client::Config {
            tls: Tls::loaded(tls, explain_server),
            proxies,
            connect_timeout: Duration::from_millis(config.connect_ms),
            response_timeout: Duration::from_millis(config.read_ms),
            idle_timeout: None,
            response_bytes_max: DOCUMENT_BYTES_MAX,
        });
        Ok(Self { http })
    }

    /// Fetches a document without following redirects (F2).
    pub(crate) async fn get(&self, url: &str, accept: &str) -> Result<Bytes, IssuerError> {
        let failed = |cause: String| IssuerError::Unreachable(format!("{url}: {cause}"));
        let request = Request::get(url).header(ACCEPT, accept).body(Bytes::new());
        let request = request.map_err(|_| failed("invalid URL".to_owned()))?;
        let response = self.http.send(request).await.map_err(|error| match error.kind() {
            ErrorKind::Timeout => {
                failed(format!("no complete response within {} ms", self.http.config().response_timeout.as_millis()))
            }
            _ => failed(error.to_string()),
        })?;
        let status = response.status();
        let remedy = match status {
            _ if status.is_success() => return Ok(response.into_body()),
            _ if status.is_redirection() => ", and redirects are not followed: write the address that it leads to",
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                ", but must serve this without authentication: in Kubernetes, bind the cluster role \
                 system:service-account-issuer-discovery to the group system:unauthenticated"
            }
            _ => "",
        };
        Err(failed(format!("it answers {status}{remedy}")))
    }
}

/// Fetches an issuer's discovery document, then its key set.
pub(crate) async fn fetch(client: &IssuerClient, issuer: &str) -> FetchedKeys {
    let configuration = client.get(&discovery_url(issuer), "application/json").await?;
    let keys = client.get(&keys_url(issuer, &configuration)?, KEY_SET_TYPES).await?;
    IssuerKeys::parse(&keys)
}

/// Handle to the refresh tasks of all issuers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Issuers {
    triggers: Arc<BTreeMap<String, Arc<Notify>>>,
}

impl Issuers {
    /// Starts a refresh task for each configured issuer; the results go to every shard.
    pub(crate) fn start(client: Option<IssuerClient>, config: &ServerConfig, pool: &Handle, shards: &ShardSet) -> Self {
        let Some(client) = client else { return Self::default() };
        let shards = shards.clone();
        Self::spawn_all(pool, client, &config.auth.issuers, move |issuer, fetched| {
            let shards = shards.clone();
            async move {
                // An error means that the process is exiting.
                let _ = shards.broadcast((issuer, fetched), |(issuer, fetched)| Input::Keys { issuer, fetched }).await;
            }
        })
    }

    /// Starts a task for each issuer and returns immediately (F1). `deliver` receives the result of every fetch.
    fn spawn_all<D, F>(pool: &Handle, client: IssuerClient, config: &IssuersConfig, deliver: D) -> Self
    where
        D: Fn(String, FetchedKeys) -> F + Clone + Send + Sync + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let client = Arc::new(client);
        // Refresh before the keys expire.
        let refresh_s = config.refresh_s.min(config.rules.keys_ttl_s / 4 * 3).max(1);
        let mut wanted = BTreeMap::new();
        for issuer in &config.rules.issuers {
            let trigger = Arc::new(Notify::new());
            let refresher = KeyRefresher {
                issuer: issuer.clone(),
                client: Arc::clone(&client),
                refresh: Duration::from_secs(refresh_s),
                key_ttl: Duration::from_secs(config.rules.keys_ttl_s),
                trigger: Arc::clone(&trigger),
            };
            task::spawn(pool, "issuer", refresher.run(deliver.clone()));
            wanted.insert(issuer.clone(), trigger);
        }
        Self { triggers: Arc::new(wanted) }
    }

    /// Triggers an immediate refresh. Concurrent calls are coalesced into one request (F3).
    pub(crate) fn refresh(&self, issuer: &str) {
        if let Some(trigger) = self.triggers.get(issuer) {
            trigger.notify_one();
        }
    }
}

/// The refresh task of one issuer.
struct KeyRefresher {
    issuer: String,
    client: Arc<IssuerClient>,
    refresh: Duration,
    key_ttl: Duration,
    trigger: Arc<Notify>,
}

/// An issuer's health; each change is logged once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum IssuerHealth {
    Healthy,
    /// Fetches fail, but the cached keys are still valid.
    Stale,
    /// Fetches fail, and there are no valid keys.
    NoKeys,
}

impl KeyRefresher {
    async fn run<D, F>(self, deliver: D)
    where
        D: Fn(String, FetchedKeys) -> F + Send + Sync,
        F: Future<Output = ()> + Send,
    {
        let mut failures = 0u32;
        let mut good_until = None;
        let mut logged = IssuerHealth::Healthy;
        loop {
            let fetched = fetch(&self.client, &self.issuer).await;
            let now = Instant::now();
            failures = if fetched.is_ok() { 0 } else { failures.saturating_add(1) };
            if fetched.is_ok() {
                good_until = Some(now + self.key_ttl);
            }
            let health = match &fetched {
                Ok(_) => IssuerHealth::Healthy,
                Err(_) if good_until.is_some_and(|until| until > now) => IssuerHealth::Stale,
                Err(_) => IssuerHealth::NoKeys,
            };
            if health != logged {
                self.log_health(health, &fetched);
            }
            logged = health;
            // This result also serves the triggers that arrived meanwhile.
            let _ = timeout(Duration::ZERO, self.trigger.notified()).await;
            deliver(self.issuer.clone(), fetched).await;
            let pause = match failures {
                0 => self.refresh,
                _ => RETRY.delay(failures - 1),
            };
            let _ = timeout(pause, self.trigger.notified()).await;
        }
    }

    fn log_health(&self, health: IssuerHealth, fetched: &FetchedKeys) {
        let cause = fetched.as_ref().map_or_else(ToString::to_string, |keys| format!("{} keys", keys.count()));
        let until = match health {
            IssuerHealth::Healthy => return tracing::info!("the issuer {} answers again: {cause}", self.issuer),
            IssuerHealth::Stale => "the cached keys stay valid until they expire",
            IssuerHealth::NoKeys => "its tokens are rejected until it responds",
        };
        tracing::warn!(
            "the keys of the issuer {} cannot be fetched: {cause}; {until}. Check openIDAllowedTokenIssuers, \
             openIDTokenIssuerTrustCertsFilePath and the network path to the issuer",
            self.issuer
        );
    }
}

#[cfg(test)]
mod tests;
