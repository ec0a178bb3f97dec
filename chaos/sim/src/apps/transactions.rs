//! Workload of transactions: producers, and a consume-transform-produce loop from the first topic to the others.
//!
//! Transactions commit, abort, race with an abort from another client, or are abandoned and must time out. Ordinary messages
//! share their topics. At the end all nodes restart, and a new client repeats END_TXN for earlier transactions.
//!
//! **Out of scope**  Checking (`check::transactions`, `check::deliveries`).

use super::Layout;
use super::connection::{Failure, retry};
use super::consumer::{Consumer, Delivery, Subscription};
use super::coordinator::TxnClient;
use super::producer::{Draft, Producer};
use super::runtime::App;
use crate::check::{missing_delivery, unconsumed_input};
use crate::history::AUDIT;
use crate::history::apps::{FINAL_READER, Outcome, TxnNumber};
use crate::queue::{MS, SECOND, Time};
use std::collections::{BTreeSet, VecDeque};
use wire::pulsar::TxnAction;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;

/// Transactions of each region whose end is requested again after the last restart.
const REPEATED_ENDS: usize = 12;

pub(super) async fn run(app: App, layout: Layout) {
    for (region, topic) in layout.places() {
        let ack_type = if app.percent(50) { AckType::Cumulative } else { AckType::Individual };
        let audit = Subscription { ack_type, ..Subscription::new(region, topic, AUDIT, SubType::Exclusive) };
        let sub_type = if app.percent(50) { SubType::Shared } else { SubType::KeyShared };
        let shared = Subscription::new(region, topic, "shared", sub_type);
        app.history().complete.extend([audit.key.clone(), shared.key.clone()]);
        app.history().ordered.insert(audit.key.clone());
        audit.follow(&app, !layout.may_cut()).await;
        shared.follow(&app, false).await;
    }
    let input = input_subscription(&app, &layout);
    retry(&app, async || input.subscribe(&app).await).await;
    app.history().input = Some(input.key.clone());
    app.begin_faults().await;

    for number in 0..if input.sub_type == SubType::Shared { 2 } else { 1 } {
        let name = format!("loop-{number}");
        app.spawn(&name, Worker::new(&app, input.key.region, &layout.topics[1..], &name).transform(input.clone()));
    }
    let mut producers = Vec::new();
    for region in 0..layout.regions {
        for name in ["first", "second"].into_iter().take(if region == 0 { 2 } else { 1 }) {
            let worker = Worker::new(&app, region, &layout.topics, name);
            producers.push(app.spawn(format!("{name}-{region}"), worker.produce()));
        }
    }
    app.join(producers).await;
    layout.wait_for_late_messages(&app).await;
    layout.publish_everywhere(&app, "after-faults").await;
    settle(&app, &layout).await;

    app.restart_all().await;
    repeat_ends(&app, &layout).await;
    layout.publish_everywhere(&app, "after-restart").await;
    for (region, topic) in layout.places() {
        let reader = Subscription::reader(region, topic, FINAL_READER);
        app.history().complete.extend(layout.keeps_all.then(|| reader.key.clone()));
        reader.follow(&app, false).await;
    }
    settle(&app, &layout).await;
}

fn input_subscription(app: &App, layout: &Layout) -> Subscription {
    let (sub_type, ack_type) = match app.index(5) {
        0 => (SubType::Failover, AckType::Cumulative),
        1 => (SubType::Exclusive, AckType::Individual),
        _ => (SubType::Shared, AckType::Individual),
    };
    Subscription { ack_type, ..Subscription::new(0, &layout.topics[0], "loop", sub_type) }
}

/// Waits until the loop has consumed its input, every subscription has its messages, and no backlog remains.
async fn settle(app: &App, layout: &Layout) {
    let missing = async || {
        let history = app.history();
        unconsumed_input(&history).or_else(|| missing_delivery(&history))
    };
    app.wait_for(missing).await;
    for admin in layout.admins(app) {
        admin.wait_for_no_backlog().await;
    }
}

/// Ends finished transactions again from a new client, as Flink does after a restart.
async fn repeat_ends(app: &App, layout: &Layout) {
    for region in 0..layout.regions {
        let mut client = TxnClient::new(app, region);
        let txns = app.history().txns.clone();
        let own: Vec<TxnNumber> = (0..txns.len()).filter(|txn| txns[*txn].region == region).collect();
        for _ in 0..REPEATED_ENDS.min(own.len()) {
            let txn = own[app.index(own.len())];
            // An abandoned transaction without messages may still be open.
            let may_commit = !txns[txn].reports.is_empty() && app.percent(80);
            client.end(txn, if may_commit { TxnAction::Commit } else { TxnAction::Abort }).await;
        }
    }
}

/// An application with a producer for each of some topics.
struct Worker {
    app: App,
    region: usize,
    client: TxnClient,
    producers: Vec<Producer>,
}

impl Worker {
    fn new(app: &App, region: usize, topics: &[String], name: &str) -> Self {
        let producers = topics.iter().map(|topic| Producer::new(app, region, topic, name)).collect();
        Self { app: app.clone(), region, client: TxnClient::new(app, region), producers }
    }

    /// Publishes inside and outside transactions while the faults last.
    async fn produce(mut self) {
        let pause_max = self.app.range(200 * MS, 2 * SECOND);
        while !self.app.is_healed() {
            if self.app.percent(30) {
                let index = self.app.index(self.producers.len());
                self.publish(index, None).await;
            } else {
                let txn = self.begin().await;
                let is_complete = self.publish_in(txn).await;
                self.end(txn, is_complete).await;
            }
            self.app.pause(pause_max).await;
        }
    }

    /// The consume-transform-produce loop.
    async fn transform(mut self, input: Subscription) {
        let app = self.app.clone();
        let attempt = async || {
            let mut consumer = input.subscribe(&app).await?;
            let mut queue = VecDeque::new();
            loop {
                queue.extend(consumer.receive(if queue.is_empty() { Time::MAX } else { 0 }).await?);
                let count = queue.len().min(1 + app.index(if app.is_healed() { 20 } else { 6 }));
                let mut seen = BTreeSet::new();
                let taken: Vec<Delivery> = queue.drain(..count).filter(|one| seen.insert(one.message)).collect();
                self.transform_some(&input, &mut consumer, &taken).await?;
            }
        };
        retry(&app, attempt).await
    }

    /// One round of the loop. After a failure the consumer reconnects, so that its messages are redelivered.
    async fn transform_some(
        &mut self,
        input: &Subscription,
        consumer: &mut Consumer,
        taken: &[Delivery],
    ) -> Result<(), Failure> {
        let is_cumulative = input.ack_type == AckType::Cumulative;
        let txn = self.begin().await;
        self.app.history().txns[txn].consumed = taken.iter().map(|delivery| delivery.message).collect();
        let acknowledge = async {
            if !self.client.add_subscription(txn, &input.key).await {
                return Err(format!("transaction {txn} ended before its acknowledgements"));
            }
            for delivery in if is_cumulative { &taken[taken.len() - 1..] } else { taken } {
                consumer.acknowledge_in(txn, *delivery).await?;
            }
            Ok(())
        };
        let acknowledged = acknowledge.await;
        let is_complete = acknowledged.is_ok() && self.publish_in(txn).await;
        // As in Pulsar, an abort redelivers the messages of individual acknowledgements only.
        let outcome = self.end(txn, is_complete).await;
        let is_stuck = outcome == Outcome::Aborted && is_cumulative;
        if outcome == Outcome::Committed {
            self.supersede_earlier(txn);
        }
        acknowledged?;
        if is_stuck { Err(format!("transaction {txn} was aborted")) } else { Ok(()) }
    }

    /// Marks the transactions that have consumed the same input before a failover, which may have cut them off.
    fn supersede_earlier(&self, txn: TxnNumber) {
        let step = self.app.step();
        let mut history = self.app.history();
        let consumed = history.txns[txn].consumed.clone();
        for earlier in &mut history.txns[..txn] {
            let may_be_cut = earlier.commit_step.is_some_and(|from| self.app.operations().may_cut_between(from, step));
            earlier.is_superseded |= may_be_cut && earlier.consumed.iter().any(|input| consumed.contains(input));
        }
    }

    async fn begin(&mut self) -> TxnNumber {
        let is_short = !self.app.is_healed() && self.app.percent(10);
        let timeout = if is_short { self.app.range(20 * MS, SECOND) } else { self.app.range(3 * SECOND, 12 * SECOND) };
        let txn = self.client.begin(timeout).await;
        if !self.app.is_healed() && self.app.percent(15) {
            let app = self.app.clone();
            let mut rival = TxnClient::new(&self.app, self.region);
            self.app.spawn(format!("abort of transaction {txn}"), async move {
                app.pause(600 * MS).await;
                rival.end(txn, TxnAction::Abort).await;
            });
        }
        txn
    }

    /// Publishes to some topics; false if anything was refused.
    async fn publish_in(&mut self, txn: TxnNumber) -> bool {
        let mut added = BTreeSet::new();
        for _ in 0..self.app.range(1, 3) {
            let index = self.app.index(self.producers.len());
            let is_added = !added.insert(index) || self.client.add_partition(txn, self.producers[index].topic()).await;
            if !is_added || !self.publish(index, Some(txn)).await {
                return false;
            }
        }
        true
    }

    async fn publish(&mut self, index: usize, txn: Option<TxnNumber>) -> bool {
        for _ in 0..self.app.range(1, 2) {
            let draft = Draft { key: Some(format!("key-{}", self.app.index(6))), ..Draft::default() };
            self.producers[index].push(&vec![draft; 1 + self.app.index(3)], txn);
        }
        self.producers[index].flush().await
    }

    /// Commits, aborts or abandons a transaction. It commits only if all its operations succeeded.
    async fn end(&mut self, txn: TxnNumber, is_complete: bool) -> Outcome {
        let choice = if self.app.is_healed() { 100 } else { self.app.index(100) };
        if choice < 7 {
            return Outcome::Aborted;
        }
        if choice < 25 || !is_complete {
            self.client.end(txn, TxnAction::Abort).await;
            if self.app.percent(30) {
                // A publish that was delayed until after the abort.
                let index = self.app.index(self.producers.len());
                self.publish(index, Some(txn)).await;
            }
            return Outcome::Aborted;
        }
        if choice < 40 {
            let mut other = TxnClient::new(&self.app, self.region);
            self.app.spawn(format!("commit of transaction {txn}"), async move {
                other.end(txn, TxnAction::Commit).await;
            });
        }
        self.client.end(txn, TxnAction::Commit).await
    }
}
