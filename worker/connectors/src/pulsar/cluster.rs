//! The connection to the other cluster. Every address, also one from a lookup, is checked against the tenant's grants.

use crate::framework::tls::{self, TlsSettings};
use crate::framework::{Context, Error, Presence, Setting, SettingType};
use base::TopicName;
use client::access::{Caller, Credentials, Security, ServiceUrl};
use client::error::ClientError;
use client::pulsar::Client;
use client::stream::Stream;
use functions::message::{Message, Output};
use serde::Deserialize;
use std::sync::Arc;

pub(crate) const SERVICE_URL: Setting =
    Setting::new("serviceUrl", SettingType::Text, Presence::Required, "pulsar://HOST:PORT or pulsar+ssl://HOST:PORT");
pub(crate) const TOKEN: Setting =
    Setting::new("token", SettingType::Secret, Presence::Optional, "a token of the other cluster");

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Cluster {
    service_url: String,
    token: Option<String>,
    #[serde(flatten)]
    tls: Arc<TlsSettings>,
}

impl Cluster {
    pub(crate) fn url(&self) -> Result<ServiceUrl, Error> {
        let url =
            ServiceUrl::parse(&self.service_url).ok().filter(|url| url.each().all(|node| address(&node).is_some()));
        url.ok_or_else(|| Error::new(format!("serviceUrl must be {}", SERVICE_URL.help)))
    }

    pub(crate) fn client(&self, context: &Arc<dyn Context>) -> Result<Client, Error> {
        let mut caller = Caller::anonymous();
        if let Some(token) = &self.token {
            caller.auth = Credentials::token(token.trim().trim_start_matches("token:"));
        } else if self.tls.certificate.is_some() {
            caller.auth = Credentials::Certificate;
        }
        let context = Arc::clone(context);
        let settings = Arc::clone(&self.tls);
        Ok(Client::with_dialer(
            self.url()?,
            caller,
            Arc::new(move |node| {
                let context = Arc::clone(&context);
                let settings = Arc::clone(&settings);
                Box::pin(async move { dial(&*context, &settings, &node).await.map_err(std::io::Error::other) })
            }),
        ))
    }
}

fn address(node: &ServiceUrl) -> Option<(String, u16)> {
    let authority = node.authority();
    let (host, port) = authority.rsplit_once(':').filter(|(host, _)| !host.contains('@'))?;
    Some((host.to_owned(), port.parse().ok()?))
}

async fn dial(context: &dyn Context, settings: &TlsSettings, node: &ServiceUrl) -> Result<Stream, Error> {
    let (host, port) = address(node).ok_or_else(|| Error::new("the address is not HOST:PORT"))?;
    let stream = context.connect(&host, port).await?;
    Ok(match node.security {
        Security::Plaintext => Box::new(stream),
        Security::Tls => Box::new(tls::handshake(settings.load(context)?, &host, stream).await?),
    })
}

pub(crate) fn persistent_topic(name: &str) -> Result<TopicName, Error> {
    let topic = TopicName::parse(name.trim()).map_err(Error::new)?;
    if topic.is_persistent() { Ok(topic) } else { Err(format!("topic {topic} must be persistent").into()) }
}

pub(crate) fn failed(error: ClientError) -> Error {
    Error::new(format!("the other cluster: {error}"))
}

pub(crate) fn copy(message: Message) -> Output {
    let Message { key, key_is_binary, ordering_key, value, properties, event_time_ms, .. } = message;
    Output { key, key_is_binary, ordering_key, value, properties, event_time_ms, ..Output::default() }
}
