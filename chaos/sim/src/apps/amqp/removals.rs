//! A client that fills a queue, purges or deletes it, and uses it again. Each step has a connection of its own.

use super::content::{Content, record_consumer, record_delivery, record_message, record_outcome};
use super::endpoint::Endpoint;
use super::error::{Result, retry};
use super::v091::Client;
use crate::apps::runtime::App;
use crate::history::apps::amqp::{Delivery, Message, Outcome, QueueRules, Removal, Settlement};
use crate::queue::SECOND;
use admin::Method;
use serde_json::{Value, json};

pub(super) async fn run(endpoint: Endpoint) {
    let mut client = Remover { app: endpoint.app.clone(), endpoint, generation: 0 };
    let app = client.app.clone();
    while !app.is_healed() {
        retry(&app, async || client.fill().await).await;
        retry(&app, async || client.remove().await).await;
        app.pause([1, 3 * SECOND][app.index(2)]).await;
        retry(&app, async || client.fill().await).await;
        app.pause(3 * SECOND).await;
        retry(&app, async || client.consume().await).await;
    }
    // The messages of a region that has failed may arrive later.
    app.clone().spawn("AMQP consumer after removals", async move {
        loop {
            retry(&app, async || client.consume().await).await;
            app.sleep(2 * SECOND).await;
        }
    });
}

struct Remover {
    app: App,
    endpoint: Endpoint,
    /// A removal without a response may take effect at any later time, so the client then moves on to a new queue.
    generation: usize,
}

impl Remover {
    fn queue(&self) -> String {
        format!("amqp-removed-{}", self.generation)
    }

    async fn connect(&self, region: usize) -> Result<Client> {
        self.app.history().amqp.queues.insert(self.queue(), QueueRules::default());
        let mut client = self.endpoint.v091(region).await?;
        client.declare_queue(&self.queue(), &json!({})).await?;
        Ok(client)
    }

    async fn fill(&self) -> Result {
        let mut client = self.connect(self.endpoint.region()).await?;
        let publisher = Content::next(&self.app).number;
        for _ in 0..self.app.range(1, 3) {
            let content =
                record_message(&self.app, Message { publisher, queues: vec![self.queue()], ..Message::default() });
            client.fill(&self.queue(), &[&content.body()]).await?;
            record_outcome(&self.app, content, Outcome::Confirmed);
        }
        client.close().await
    }

    async fn remove(&mut self) -> Result {
        let queue = self.queue();
        let region = self.endpoint.region();
        let mut client = self.connect(region).await?;
        let next_message = Content::next(&self.app).number;
        let result = match self.app.index(6) {
            0 | 1 => client.purge(&queue).await.map(drop),
            2 | 3 => client.delete(&queue).await.map(drop),
            4 => self
                .endpoint
                .admin(region, Method::Delete, &format!("/queues/{queue}/messages"), Value::Null)
                .await
                .map(drop),
            _ => self.endpoint.admin(region, Method::Delete, &format!("/queues/{queue}"), Value::Null).await.map(drop),
        };
        let response_step = result.is_ok().then(|| self.app.step());
        self.app.history().amqp.removals.push(Removal { queue, next_message, response_step });
        self.generation += usize::from(result.is_err());
        result
    }

    async fn consume(&self) -> Result {
        let region = self.endpoint.region();
        let mut client = self.connect(region).await?;
        let consumer = record_consumer(&self.app, &self.queue(), region);
        while let Some(received) = client.get(&self.queue(), false).await? {
            let settlement = Some(Settlement::Ack);
            let delivery =
                Delivery { consumer, is_redelivered: received.is_redelivered, settlement, ..Delivery::default() };
            record_delivery(&self.app, &received.body, delivery)?;
            client.ack(received.tag);
        }
        client.close().await
    }
}
