//! The HTTP sink. It repeats a failed request itself, because a restart would also repeat the batch's successful ones.

use crate::framework::Presence::{Default, Optional, Required};
use crate::framework::SettingType::{self, Choice, Map, Number, Text};
use crate::framework::tls::{self, TlsSettings};
use crate::framework::{
    BatchLimits, Context, DeadLetters, Definition, Error, Guarantee, Setting, Settings, Sink, SinkWriter,
};
use crate::http::request::{HEADERS_MAX, JsonBodies, add_header, describe, remedy, retry_after};
use crate::http::signature::{Scheme, Secret, fingerprint};
use async_trait::async_trait;
use base::Backoff;
use bytes::Bytes;
use client::clock::wall_ms;
use functions::message::Message;
use functions::placement::stable_hash;
use net::http_client::http::{Request, Response, header};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use url::Url;

const BACKOFF: Backoff = Backoff::from_millis(100, 30_000);
/// After a crash, about this many requests of each connection are repeated.
const BATCH_MESSAGES: usize = 32;
const RESPONSE_BYTES_MAX: usize = 64 << 10;

pub(crate) const DEFINITION: Definition<dyn Sink> = Definition {
    name: "http",
    description: "Sends each message as an HTTP request, with retries and signatures",
    settings: &[
        Setting::new("url", Text, Required, "an http or https URL"),
        Setting::new("method", Choice(&["POST", "PUT", "PATCH"]), Default("POST"), "the HTTP method"),
        Setting::new("headers", Map, Optional, "further headers"),
        Setting::new("authorization", SettingType::Secret, Optional, "the Authorization header"),
        Setting::new("secret", SettingType::Secret, Optional, "signs requests as Standard Webhooks"),
        Setting::new("format", Choice(&["json", "raw"]), Default("json"), "json converts values with a binary schema"),
        Setting::new("contentType", Text, Default("application/json"), "the Content-Type header"),
        Setting::new("concurrency", Number(1, 64), Default("1"), "requests at once; each key stays in order"),
        Setting::new("timeoutMs", Number(100, 600_000), Default("30000"), "how long a response may take"),
        Setting::new("maxRetries", Number(0, 1_000_000), Optional, "retries after status 500; by default without end"),
        tls::TRUST_CERTS,
        tls::CERTIFICATE,
        tls::KEY,
    ],
    configure,
};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Config {
    url: String,
    method: String,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    authorization: Option<String>,
    secret: Option<String>,
    format: String,
    content_type: String,
    concurrency: usize,
    timeout_ms: u64,
    max_retries: Option<u64>,
    #[serde(flatten)]
    tls: TlsSettings,
}

struct Endpoint {
    config: Config,
    host: String,
    port: u16,
    is_https: bool,
    template: Request<Bytes>,
    secret: Option<Secret>,
}

struct HttpSink(Arc<Endpoint>);

fn configure(settings: Settings) -> Result<Box<dyn Sink>, Error> {
    let config: Config = serde_json::from_value(settings.into()).map_err(Error::new)?;
    let url = Url::parse(&config.url).ok().filter(|url| ["http", "https"].contains(&url.scheme()));
    let url = url.ok_or_else(|| Error::new("url must start with http://HOST or https://HOST"))?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err(Error::new("url must have no user or password; use the secret authorization"));
    }
    let mut headers = BTreeMap::from([("content-type".to_owned(), &config.content_type)]);
    headers.extend(config.headers.iter().map(|(name, value)| (name.to_ascii_lowercase(), value)));
    headers.extend(config.authorization.iter().map(|value| ("authorization".to_owned(), value)));
    // Another host would reach a site that the operator has not allowed.
    let reserved = ["host", "content-length", "transfer-encoding", "connection", "upgrade"];
    if config.headers.len() > HEADERS_MAX || reserved.iter().any(|name| headers.contains_key(*name)) {
        return Err(format!("headers has at most {HEADERS_MAX} entries, and none of {}", reserved.join(", ")).into());
    }
    let request = Request::builder().method(config.method.as_str()).uri(url.as_str());
    let request = headers.iter().fold(request, |request, (name, value)| request.header(name, value.trim()));
    Ok(Box::new(HttpSink(Arc::new(Endpoint {
        host: url.host_str().unwrap_or_default().to_owned(),
        port: url.port_or_known_default().unwrap_or_default(),
        is_https: url.scheme() == "https",
        template: request.body(Bytes::new()).map_err(|error| format!("url or headers: {error}"))?,
        secret: config.secret.as_deref().map(|text| Secret::new(Scheme::StandardWebhooks, text)).transpose()?,
        config,
    }))))
}

#[async_trait]
impl Sink for HttpSink {
    fn guarantee(&self) -> Guarantee {
        Guarantee::AtLeastOnce
    }

    fn decodes_values(&self) -> bool {
        self.0.config.format != "raw"
    }

    fn batch_limits(&self) -> BatchLimits {
        BatchLimits { messages: BATCH_MESSAGES * self.0.config.concurrency, bytes: 8 << 20, linger: Duration::ZERO }
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let stream = context.connect(&self.0.host, self.0.port).await?;
        if self.0.is_https {
            tls::handshake(self.0.config.tls.load(&*context)?, &self.0.host, stream).await?;
        }
        Ok(Vec::new())
    }

    async fn open(&self, context: Arc<dyn Context>) -> Result<Box<dyn SinkWriter>, Error> {
        let Endpoint { config, host, port, is_https, .. } = &*self.0;
        context.check_host(host, *port)?;
        let trust = is_https.then(|| config.tls.load(&*context)).transpose()?;
        let client = net::http_client::Client::new(net::http_client::Config {
            tls: net::http_client::Tls::loaded(trust.ok_or_else(String::new), tls::explain),
            proxies: net::http_client::Proxies::default(),
            connect_timeout: Duration::from_secs(10),
            response_timeout: Duration::from_millis(config.timeout_ms),
            idle_timeout: Some(Duration::from_secs(4)),
            response_bytes_max: RESPONSE_BYTES_MAX,
        });
        Ok(Box::new(Writer { endpoint: Arc::clone(&self.0), context, client }))
    }
}

struct Writer {
    endpoint: Arc<Endpoint>,
    context: Arc<dyn Context>,
    client: net::http_client::Client,
}

#[async_trait]
impl SinkWriter for Writer {
    async fn write(&mut self, messages: &[Message], dead_letters: &mut dyn DeadLetters) -> Result<(), Error> {
        let concurrency = self.endpoint.config.concurrency;
        let mut queues = vec![Vec::new(); concurrency];
        for (index, message) in messages.iter().enumerate() {
            queues[message.key.as_ref().map_or(index, |key| stable_hash(key) as usize) % concurrency].push(message);
        }
        let sending: Vec<_> = queues.into_iter().map(|queue| self.send_in_order(queue)).collect();
        dead_letters.send(futures_util::future::join_all(sending).await.concat()).await
    }
}

impl Writer {
    /// Returns the dead letters.
    async fn send_in_order<'a>(&self, messages: Vec<&'a Message>) -> Vec<(&'a Message, String)> {
        let mut bodies = JsonBodies::default();
        let mut rejected = Vec::new();
        for message in messages {
            let is_raw = self.endpoint.config.format == "raw";
            let body = if is_raw { Ok(message.value.clone().unwrap_or_default()) } else { bodies.of(message) };
            if let Err(cause) = async { self.deliver(message, body?).await }.await {
                rejected.push((message, cause));
            }
        }
        rejected
    }

    async fn deliver(&self, message: &Message, body: Bytes) -> Result<(), String> {
        let Endpoint { config, host, port, .. } = &*self.endpoint;
        let mut failures = 0;
        let mut server_errors = 0;
        loop {
            let (problem, wanted_delay) = match self.attempt(message, &body).await {
                Ok(response) if response.status().is_success() => return Ok(()),
                Ok(response) => {
                    let status = response.status();
                    let text = String::from_utf8_lossy(response.body());
                    server_errors += u64::from(status == 500);
                    let remedy = remedy(status).filter(|_| config.max_retries.is_none_or(|max| server_errors <= max));
                    let remedy = remedy.ok_or_else(|| format!("{host}:{port} responded {status}: {text}"))?;
                    let wanted = response
                        .headers()
                        .get(header::RETRY_AFTER)
                        .and_then(|value| retry_after(value.to_str().ok()?, wall_ms()));
                    (format!("{host}:{port} responded {status}; {remedy}"), wanted)
                }
                Err(error) => (format!("no response from {host}:{port}: {error}; trying again"), None),
            };
            self.context.warn(&problem);
            self.context.set_error(Some(&problem));
            tokio::time::sleep(BACKOFF.record_failure(&mut failures).max(wanted_delay.unwrap_or_default())).await;
        }
    }

    async fn attempt(&self, message: &Message, body: &Bytes) -> Result<Response<Bytes>, net::http_client::Error> {
        let id =
            fingerprint(&format!("{} {} {} {}", self.context.id(), message.topic, message.id, message.publish_time_ms));
        let mut request = self.endpoint.template.clone().map(|_| body.clone());
        let timestamp = (wall_ms() / 1000).to_string();
        let headers = request.headers_mut();
        describe(message, headers);
        for (name, value) in [("idempotency-key", &id), ("webhook-id", &id), ("webhook-timestamp", &timestamp)] {
            add_header(headers, name, value);
        }
        if let Some(secret) = &self.endpoint.secret {
            add_header(headers, "webhook-signature", &secret.sign(&id, &timestamp, body));
        }
        // The status counts even if the body is too long or cut off.
        self.client.send(request).await.or_else(|error| {
            error.status().and_then(|status| Response::builder().status(status).body(Bytes::new()).ok()).ok_or(error)
        })
    }
}
