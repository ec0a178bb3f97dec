//! Publishers that send pipelined bursts. Each connection chooses its protocol, and confirms or transactions.

use super::content::{Content, record_message, record_outcome};
use super::error::{Result, retry, unexpected};
use super::pulsar;
use super::topology::{ENTRY_EXCHANGE, FIRST_QUEUE, TOPIC, Target, Topology};
use super::v1::codec::{Value, code};
use super::v1::{self, in_transaction};
use super::v091::{self, method};
use crate::apps::runtime::App;
use crate::history::apps::amqp::{Message, Outcome};
use crate::queue::{MS, Time};
use std::rc::Rc;

const PAUSE_MAX: Time = 900 * MS;
const BURST_MAX: u64 = 5;

/// Publishes until a message is confirmed after the faults.
pub(super) async fn run(topology: Rc<Topology>) {
    let app = &topology.endpoint.app;
    let attempt = async || loop {
        let region = topology.prepare_region().await?;
        let mut publisher = Publisher {
            app,
            topology: &topology,
            is_transactional: app.percent(30),
            first_message: None,
            is_done: false,
        };
        match (topology.target, app.index(6)) {
            (Target::Topic, _) | (_, 0 | 1) => publisher.run_v1(region).await?,
            (Target::Queue, 2) => publisher.run_pulsar(region).await?,
            _ => publisher.run_v091(region).await?,
        }
        if publisher.is_done {
            return Ok(());
        }
    };
    retry(app, attempt).await;
}

/// The state of one connection.
struct Publisher<'a> {
    app: &'a App,
    topology: &'a Topology,
    is_transactional: bool,
    first_message: Option<usize>,
    is_done: bool,
}

impl Publisher<'_> {
    fn next_burst(&mut self) -> Vec<Content> {
        let outcome = if self.is_transactional { Outcome::Uncommitted } else { Outcome::Unknown };
        let publisher = *self.first_message.get_or_insert_with(|| Content::next(self.app).number);
        let record = |_| {
            let content = Content::next(self.app);
            let is_delayed = self.topology.has_delayed_exchange && content.delay_ms() > 0;
            record_message(
                self.app,
                Message { publisher, queues: self.topology.route(content), is_delayed, outcome, ..Message::default() },
            )
        };
        (0..self.app.range(1, BURST_MAX)).map(record).collect()
    }

    fn record_response(&mut self, content: Content, is_returned: bool) {
        record_outcome(self.app, content, if is_returned { Outcome::Returned } else { Outcome::Confirmed });
        // A wrong return ends the publisher too; the checker reports it.
        self.is_done |= self.app.is_healed() && !self.topology.route(content).is_empty();
    }

    /// Whether to commit the burst, whose messages may be delivered from then on.
    fn decide_commit(&self, burst: &[Content]) -> bool {
        let commits = self.app.percent(70);
        if commits {
            burst.iter().for_each(|content| record_outcome(self.app, *content, Outcome::Unknown));
        }
        commits
    }

    fn stays_connected(&self) -> bool {
        !self.is_done && self.app.percent(90)
    }

    async fn run_v091(&mut self, region: usize) -> Result {
        let mut client = self.topology.endpoint.v091(region).await?;
        client
            .call(if self.is_transactional { method!(Tx, tx::Select) } else { method!(Confirm, confirm::Select) })
            .await?;
        while self.stays_connected() {
            self.send_v091(&mut client).await?;
            client.idle(self.app.range(1, PAUSE_MAX)).await?;
        }
        client.close().await
    }

    async fn send_v091(&mut self, client: &mut v091::Client) -> Result {
        let burst = self.next_burst();
        let mut sequences = Vec::new();
        for content in &burst {
            let (exchange, key) =
                if self.topology.target == Target::Queue { ("", FIRST_QUEUE) } else { (ENTRY_EXCHANGE, content.key()) };
            sequences.push(client.publish(exchange, key, content.properties(), &content.body()));
        }
        if self.is_transactional {
            if !self.decide_commit(&burst) {
                return client.call(method!(Tx, tx::Rollback)).await;
            }
            client.call(method!(Tx, tx::Commit)).await?;
        }
        for (content, sequence) in burst.into_iter().zip(sequences) {
            if self.is_transactional || client.wait(|client| client.confirms.remove(&sequence)).await? {
                self.record_response(content, client.returns.iter().any(|returned| returned.body == content.body()));
            }
        }
        client.returns.clear();
        Ok(())
    }

    async fn run_v1(&mut self, region: usize) -> Result {
        let address = match self.topology.target {
            Target::Queue => format!("/queues/{FIRST_QUEUE}"),
            Target::Exchange => format!("/exchanges/{ENTRY_EXCHANGE}"),
            Target::Topic => TOPIC.to_owned(),
        };
        let mut client = self.topology.endpoint.v1(region).await?;
        let link = client.sender(self.app.percent(70).then_some(&address)).await?;
        while self.stays_connected() {
            self.send_v1(&mut client, link, &address).await?;
            client.idle(self.app.range(1, PAUSE_MAX)).await?;
        }
        client.close().await
    }

    async fn send_v1(&mut self, client: &mut v1::Client, link: u32, address: &str) -> Result {
        let transaction = if self.is_transactional { Some(client.declare().await?) } else { None };
        let burst = self.next_burst();
        let mut ids = Vec::new();
        for content in &burst {
            let state = in_transaction(transaction.as_ref(), Value::Null);
            ids.push(client.transfer(link, &content.sections(address), state).await?);
        }
        let mut uncommitted = Vec::new();
        for (content, id) in burst.into_iter().zip(ids) {
            match client.outcome(id).await?.code() {
                Some(code::ACCEPTED) if self.is_transactional => uncommitted.push(content),
                Some(code::ACCEPTED) => self.record_response(content, false),
                Some(code::RELEASED) => self.record_response(content, true),
                other => return Err(unexpected(other)),
            }
        }
        if let Some(transaction) = transaction {
            let commits = self.decide_commit(&uncommitted);
            client.discharge(transaction, commits).await?;
            if commits {
                uncommitted.into_iter().for_each(|content| self.record_response(content, false));
            }
        }
        Ok(())
    }

    async fn run_pulsar(&mut self, region: usize) -> Result {
        self.is_transactional = false;
        while self.stays_connected() {
            let burst = self.next_burst();
            let bodies = Vec::from_iter(burst.iter().map(|content| content.body()));
            pulsar::publish(self.app, region, FIRST_QUEUE, format!("pulsar-{}", burst[0].number), &bodies).await?;
            burst.into_iter().for_each(|content| self.record_response(content, false));
            self.app.pause(PAUSE_MAX).await;
        }
        Ok(())
    }
}
