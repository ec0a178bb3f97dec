//! The webhook source. A request is answered once its message is committed, together with its ID.

use crate::framework::Presence::{Default, Optional, Required};
use crate::framework::SettingType::{self, Choice, List, Number, Text};
use crate::framework::{
    Batch, Context, Definition, Error, Guarantee, Positions, Rejection, Setting, Settings, Source, SourceWriter,
    Webhook,
};
use crate::http::recent::RecentIds;
use crate::http::signature::{Scheme, Secret, fingerprint};
use async_trait::async_trait;
use functions::message::Output;
use serde::Deserialize;
use std::convert::Infallible;
use std::sync::{Arc, OnceLock};
use tokio::sync::{mpsc, oneshot, watch};

const WAITING_MAX: usize = 16;

pub(crate) const DEFINITION: Definition<dyn Source> = Definition {
    name: "http",
    description: "Receives webhooks at /webhooks/TENANT/NAMESPACE/NAME",
    settings: &[
        Setting::new(
            "authentication",
            Choice(&["standard-webhooks", "github", "stripe", "token"]),
            Default("standard-webhooks"),
            "how senders authenticate",
        ),
        Setting::new("secret", SettingType::Secret, Required, "the signing secret, or the token"),
        Setting::new(
            "previousSecret",
            SettingType::Secret,
            Optional,
            "also accepted, while senders change to a new secret",
        ),
        Setting::new("tokenHeader", Text, Default("authorization"), "the header with the token"),
        Setting::new("idHeader", Text, Optional, "the header by which repeated deliveries are dropped"),
        Setting::new("deduplicationWindow", Number(1, 100_000), Default("10000"), "how many IDs are remembered"),
        Setting::new("keyHeader", Text, Optional, "the header that becomes the message's key"),
        Setting::new(
            "propertyHeaders",
            List,
            Default("content-type,content-encoding,x-github-event"),
            "the headers that become properties",
        ),
    ],
    configure,
};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Config {
    authentication: Scheme,
    secret: String,
    previous_secret: Option<String>,
    token_header: String,
    id_header: Option<String>,
    deduplication_window: u64,
    key_header: Option<String>,
    property_headers: Vec<String>,
}

struct Delivery {
    message: Output,
    id: Option<String>,
    /// The number of the batch to wait for, and that of the last committed one.
    reply: oneshot::Sender<(u64, watch::Receiver<u64>)>,
}

struct WebhookSource {
    config: Config,
    secret: Secret,
    previous_secret: Option<Secret>,
    /// Set when it runs.
    deliveries: OnceLock<mpsc::Sender<Delivery>>,
}

fn configure(settings: Settings) -> Result<Box<dyn Source>, Error> {
    let mut config: Config = serde_json::from_value(settings.into()).map_err(Error::new)?;
    config.token_header.make_ascii_lowercase();
    for name in config.property_headers.iter_mut().chain(&mut config.id_header).chain(&mut config.key_header) {
        name.make_ascii_lowercase();
        if *name == config.token_header {
            return Err(format!("the header {name} has credentials, and cannot be part of a message").into());
        }
    }
    config.property_headers.sort();
    config.property_headers.dedup();
    let read = |text: &str| Secret::new(config.authentication, text);
    let secret = read(&config.secret)?;
    let previous_secret = config.previous_secret.as_deref().map(read).transpose()?;
    Ok(Box::new(WebhookSource { config, secret, previous_secret, deliveries: OnceLock::new() }))
}

impl WebhookSource {
    fn id_of(&self, Webhook { headers, body }: &Webhook) -> Option<String> {
        #[derive(Deserialize)]
        struct Event {
            id: String,
        }
        let id = match (&self.config.id_header, self.config.authentication) {
            (Some(name), _) => headers.get(name).cloned(),
            (None, Scheme::StandardWebhooks) => headers.get("svix-id").or_else(|| headers.get("webhook-id")).cloned(),
            (None, Scheme::Github) => headers.get("x-github-delivery").cloned(),
            (None, Scheme::Stripe) => serde_json::from_slice(body).ok().map(|Event { id }| id),
            (None, Scheme::Token) => headers.get("idempotency-key").cloned(),
        };
        id.filter(|id| !id.is_empty())
    }
}

#[async_trait]
impl Source for WebhookSource {
    fn guarantee(&self) -> Guarantee {
        // The senders of the other schemes always give an ID.
        match (self.config.authentication, &self.config.id_header) {
            (Scheme::Token, None) => Guarantee::AtLeastOnce,
            _ => Guarantee::ExactlyOnce,
        }
    }

    async fn check(&self, _: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }

    async fn run(
        &self,
        context: Arc<dyn Context>,
        positions: Positions,
        writer: &dyn SourceWriter,
    ) -> Result<Infallible, Error> {
        let mut recent = RecentIds::load(&positions, self.config.deduplication_window);
        let mut last_batch = 0;
        let (sender, mut deliveries) = mpsc::channel(WAITING_MAX);
        drop((positions, self.deliveries.set(sender)));
        context.set_activity(&format!("receiving at /webhooks/{}", context.name()));
        while let Some(Delivery { message, id, reply }) = deliveries.recv().await {
            let position = id.as_ref().and_then(|id| recent.add(&fingerprint(id)));
            if id.is_none() || position.is_some() {
                let positions = position.into_iter().map(|(key, value)| (key, Some(value))).collect();
                last_batch = writer.write(Batch { messages: vec![message], positions, ..Batch::default() }).await?;
            }
            // A duplicate waits too, because its first delivery may not be committed yet.
            drop(reply.send((last_batch, writer.committed())));
        }
        Err(Error::new("the source was started twice"))
    }

    async fn receive(&self, webhook: Webhook) -> Result<(), Rejection> {
        let verify =
            |secret: &Secret| secret.verify(&webhook, &self.config.token_header, client::clock::wall_ms() / 1000);
        if self.previous_secret.as_ref().is_none_or(|previous| verify(previous).is_err()) {
            verify(&self.secret).map_err(Rejection::Unauthenticated)?;
        }
        let id = self.id_of(&webhook);
        let Webhook { headers, body } = webhook;
        let mut message = Output {
            key: self.config.key_header.as_ref().and_then(|name| headers.get(name).cloned()),
            value: Some(body),
            properties: headers
                .into_iter()
                .filter(|(name, _)| self.config.property_headers.binary_search(name).is_ok())
                .collect(),
            ..Output::default()
        };
        id.iter().for_each(|id| message.set_property("webhook-id", id.clone()));
        let (reply, queued) = oneshot::channel();
        let commit = async {
            self.deliveries.get()?.send(Delivery { message, id, reply }).await.ok()?;
            let (batch, mut committed) = queued.await.ok()?;
            committed.wait_for(|last| *last >= batch).await.ok().map(drop)
        };
        commit.await.ok_or(Rejection::Unavailable)
    }
}
