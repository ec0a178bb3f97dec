//! Consumers that acknowledge, requeue, reject and abandon messages. Each connection chooses its protocol and its habits.

use super::content::{Content, record_consumer, record_delivery};
use super::error::{Result, expect, retry};
use super::topology::{DEAD_LETTER_QUEUE, Queue, Target, Topology};
use super::v1::codec::{Value, code, composite};
use super::v1::{self, Source, in_transaction};
use super::v091::{self, method};
use crate::apps::runtime::App;
use crate::history::apps::amqp::{Delivery, Settlement};
use crate::queue::{MS, SECOND, Time};
use serde_json::json;
use std::rc::Rc;

const POLL_TIME: Time = SECOND;

/// Starts consumers for every queue, which run until the workload ends.
pub(super) fn spawn(topology: &Rc<Topology>) {
    let app = &topology.endpoint.app;
    for (index, queue) in topology.queues.iter().enumerate() {
        for _ in 0..app.range(1, 2) {
            let topology = Rc::clone(topology);
            app.spawn(
                format!("consumer of {}", queue.name),
                async move { run(&topology, &topology.queues[index]).await },
            );
        }
    }
}

async fn run(topology: &Topology, queue: &Queue) {
    let app = &topology.endpoint.app;
    let attempt = async || loop {
        if !app.is_healed() && app.percent(30) {
            // A backlog builds up.
            app.pause(3 * SECOND).await;
        }
        let region = topology.prepare_region().await?;
        let mut consumer = Consumer {
            app,
            queue,
            number: record_consumer(app, &queue.name, region),
            prefetch: app.range(1, 8) as u16,
            is_transactional: app.percent(25),
            is_polling: app.percent(20),
            leaves_at: app.now() + app.range(SECOND, 12 * SECOND),
            settled: Vec::new(),
        };
        if topology.target == Target::Topic || app.percent(35) {
            let source = Source { settles_second: app.percent(40), ..topology.source(queue) };
            consumer.run_v1(topology.endpoint.v1(region).await?, source).await?;
        } else {
            consumer.run_v091(topology.endpoint.v091(region).await?).await?;
        }
    };
    retry(app, attempt).await;
}

/// The state of one connection.
struct Consumer<'a> {
    app: &'a App,
    queue: &'a Queue,
    number: usize,
    prefetch: u16,
    is_transactional: bool,
    /// It uses `basic.get`, or drains its link.
    is_polling: bool,
    leaves_at: Time,
    /// The deliveries whose settlements are not known to be durable.
    settled: Vec<usize>,
}

/// A delivery that the application has processed.
struct Processed {
    /// Its place in the history.
    index: usize,
    /// The delivery tag or id.
    tag: u64,
    settlement: Settlement,
}

impl Consumer<'_> {
    fn process(&self, tag: u64, body: &str, is_redelivered: bool, credit: Option<usize>) -> Result<Processed> {
        let delivery = Delivery { consumer: self.number, is_redelivered, credit, ..Delivery::default() };
        let settlement = match self.app.index(10) {
            0 => Settlement::Requeue,
            1..=3 if self.queue.rules.dead_letter_queue.is_some() => Settlement::DeadLetter,
            _ => Settlement::Ack,
        };
        Ok(Processed { index: record_delivery(self.app, body, delivery)?, tag, settlement })
    }

    fn processing_time(&self) -> Time {
        self.app.range(1, if self.app.is_healed() { 10 * MS } else { 200 * MS })
    }

    fn record_settlements(&mut self, batch: &[Processed]) {
        for processed in batch {
            self.app.history().amqp.deliveries[processed.index].settlement = Some(processed.settlement);
            self.settled.push(processed.index);
        }
    }

    fn record_durable(&mut self) {
        let step = self.app.step();
        for index in self.settled.drain(..) {
            self.app.history().amqp.deliveries[index].durable_step = Some(step);
        }
    }

    async fn run_v091(&mut self, mut client: v091::Client) -> Result {
        let app = self.app;
        if self.is_transactional {
            client.call(method!(Tx, tx::Select)).await?;
        }
        if !self.is_polling {
            client.call(method!(Basic, basic::Qos, prefetch_count = self.prefetch, global = app.percent(30))).await?;
            client.consume(&self.queue.name, "", &json!({ "x-priority": app.index(2) })).await?;
        }
        loop {
            let batch = self.receive_v091(&mut client).await?;
            if app.now() >= self.leaves_at {
                break;
            }
            if !batch.is_empty() {
                self.settle_v091(&mut client, &batch).await?;
            }
        }
        match app.index(3) {
            0 => client.close().await?,
            1 => client.replace_channel().await?,
            _ => return Ok(()),
        }
        self.record_durable();
        Ok(())
    }

    async fn receive_v091(&self, client: &mut v091::Client) -> Result<Vec<Processed>> {
        if self.is_polling {
            let received = client.get(&self.queue.name, false).await?;
            let processed =
                received.map(|own| self.process(own.tag, &own.body, own.is_redelivered, None)).transpose()?;
            client.idle(if processed.is_some() { self.processing_time() } else { POLL_TIME }).await?;
            return Ok(Vec::from_iter(processed));
        }
        client.wait_until(self.leaves_at, |client| client.deliveries.front().map(drop)).await?;
        let status = client.idle(self.processing_time()).await;
        expect(client.cancelled.first(), None)?;
        let mut batch = Vec::new();
        for received in client.deliveries.drain(..) {
            let credit = usize::from(self.prefetch).saturating_sub(batch.len());
            batch.push(self.process(received.tag, &received.body, received.is_redelivered, Some(credit))?);
        }
        status.map(|()| batch)
    }

    async fn settle_v091(&mut self, client: &mut v091::Client, batch: &[Processed]) -> Result {
        if self.is_transactional && self.app.percent(20) {
            // The deliveries stay unacknowledged.
            batch.iter().for_each(|processed| client.ack(processed.tag));
            client.call(method!(Tx, tx::Rollback)).await?;
        }
        for same in batch.chunk_by(|one, next| one.settlement == next.settlement) {
            let Processed { tag, settlement, .. } = same[same.len() - 1];
            let multiple = same.len() > 1;
            let requeue = settlement == Settlement::Requeue;
            let republishes = self.is_transactional && settlement == Settlement::DeadLetter && self.app.percent(70);
            for processed in same.iter().filter(|_| republishes) {
                let content = Content { number: self.app.history().amqp.deliveries[processed.index].message };
                client.publish("", DEAD_LETTER_QUEUE, content.properties(), &content.body());
            }
            if republishes || settlement == Settlement::Ack {
                client.send(method!(Basic, basic::Ack, delivery_tag = tag, multiple = multiple));
            } else if multiple {
                client.send(method!(Basic, basic::Nack, delivery_tag = tag, multiple = true, requeue = requeue));
            } else {
                client.reject(tag, requeue);
            }
        }
        self.record_settlements(batch);
        if self.is_transactional {
            client.call(method!(Tx, tx::Commit)).await?;
            self.record_durable();
        }
        Ok(())
    }

    async fn run_v1(&mut self, mut client: v1::Client, source: Source<'_>) -> Result {
        let link = client.receiver(source).await?;
        loop {
            let mut batch = Vec::new();
            for received in self.receive_v1(&mut client, link).await? {
                let credit = Some(received.credit as usize);
                batch.push(self.process(received.id.into(), received.body(), !received.is_first_acquirer(), credit)?);
            }
            if self.app.now() >= self.leaves_at {
                break;
            }
            // It does not read meanwhile, so its next flow frame may cross transfers.
            self.app.sleep(self.processing_time()).await;
            if !batch.is_empty() {
                self.settle_v1(&mut client, &batch, source.settles_second).await?;
            } else if self.is_polling {
                client.idle(POLL_TIME).await?;
            }
        }
        match self.app.index(3) {
            0 => client.close().await,
            1 => client.detach(link, false).await,
            _ => Ok(()),
        }
    }

    async fn receive_v1(&self, client: &mut v1::Client, link: u32) -> Result<Vec<v1::Received>> {
        if self.is_polling {
            return client.drain(link, self.prefetch.into()).await;
        }
        client.grant(link, self.prefetch.into(), false);
        let mut batch = Vec::from_iter(client.poll(link, self.leaves_at.saturating_sub(self.app.now())).await?);
        while self.app.percent(85)
            && let Some(received) = client.poll(link, 20 * MS).await?
        {
            batch.push(received);
        }
        Ok(batch)
    }

    async fn settle_v1(&mut self, client: &mut v1::Client, batch: &[Processed], settles_second: bool) -> Result {
        let transaction = if self.is_transactional { Some(client.declare().await?) } else { None };
        for processed in batch {
            let modified =
                |is_undeliverable| composite(code::MODIFIED, &[Value::Bool(true), Value::Bool(is_undeliverable)]);
            let outcome = match processed.settlement {
                Settlement::Ack => composite(code::ACCEPTED, &[]),
                settlement if self.app.percent(50) => modified(settlement == Settlement::DeadLetter),
                Settlement::Requeue => composite(code::RELEASED, &[]),
                Settlement::DeadLetter => composite(code::REJECTED, &[]),
            };
            client.dispose(processed.tag as u32, in_transaction(transaction.as_ref(), outcome), !settles_second);
        }
        if let Some(transaction) = transaction {
            let commits = self.app.percent(80);
            if commits {
                self.record_settlements(batch);
            }
            client.discharge(transaction, commits).await?;
            self.record_durable();
            return Ok(());
        }
        self.record_settlements(batch);
        if settles_second {
            for processed in batch {
                client.wait_until_settled(processed.tag as u32).await?;
            }
            self.record_durable();
        }
        Ok(())
    }
}
