//! Geo durability: receipts that wait for confirmation from other regions.
//!
//! Connects [`Receipts`], which decides when a receipt may be sent, to the topic: links supply what each region has confirmed,
//! clients get their responses, and operators get the reason why publishing is blocked.
//!
//! **Invariants**
//! - R1  a closing topic gives its producers up to [`CLOSE_GRACE`] to get their receipts, so that they need not resend. A topic
//!   that is gone, or moves to another node, sends no receipt for an unconfirmed message.
//! - R2  while publishing is blocked, closing a producer does not wait for its receipts. In a switchover it does, because the producer
//!   would send those messages again to a region that has them.
//! - R3  unless they are exact copies, other regions get an entry only after its transaction has ended, so a response that a transaction may wait for waits only
//!   for the stable position. It passes the waiting receipts of other producers.
//! - R4  a primary region without its lease sends no receipt, also none for a message that it accepted before, and confirms no commit.
//! - R5  if receipts wait for all exact copies that may be elected, so do deliveries.
//!
//! **Tests**  `region/broker/src/topic_tests/receipts.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::publishing::queue::{PublishQueue, Source, release};
use crate::publishing::receipts::{BLOCKED_AFTER, BlockReason, Confirmed, REPORT_INTERVAL, Receipt};
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::{ClientEvent, ErrorCode, ProducerReady};
use api::publish::SequenceIds;
use base::{Mono, Now, Position, RegionName, earliest};
use context::outbox::TopicEvent;
use context::primary::Routing;
use entry::EntryView;
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::GeoDurability;

/// How long a closing topic waits for other regions: a few intercontinental round trips.
const CLOSE_GRACE: Duration = Duration::from_secs(1);

/// A queued response to a producer.
#[derive(Debug)]
pub(crate) struct ProducerResponse {
    pub(crate) key: ProducerKey,
    pub(crate) kind: ResponseKind,
    /// The producer's close event, sent after this response.
    pub(crate) on_close: Option<Box<ClientEvent>>,
}

#[derive(Debug)]
pub(crate) enum ResponseKind {
    /// A receipt. `position` is `None` for a duplicate.
    Stored { ids: SequenceIds, position: Option<Position>, is_transactional: bool },
    /// A receipt for a Kafka producer. Both are `None` for a duplicate.
    Offset { position: Option<Position>, offset: Option<u64>, append_ms: Option<u64>, is_transactional: bool },
    /// A send error.
    Rejected(Box<ClientEvent>),
    /// The response to producer creation, with the last sequence id stored under its name.
    Ready(Box<ProducerReady>),
}

impl ProducerResponse {
    fn send(self, env: &mut TopicEnv<'_>) {
        let Self { key: ProducerKey { conn, producer_id }, kind, on_close } = self;
        let event = match kind {
            ResponseKind::Stored { ids, position, .. } => ClientEvent::SendReceipt {
                producer_id,
                sequence_id: ids.first,
                highest_sequence_id: ids.highest,
                position,
            },
            ResponseKind::Offset { offset, append_ms, .. } => {
                ClientEvent::OffsetReceipt { producer_id, offset, append_ms }
            }
            ResponseKind::Rejected(error) => *error,
            ResponseKind::Ready(ready) => ClientEvent::ProducerReady(ready),
        };
        env.out.emit(conn, event);
        if let Some(on_close) = on_close {
            env.out.emit(conn, *on_close);
        }
    }
}

impl PublishQueue {
    /// Like [`PublishQueue::close_after`], for locally durable messages.
    pub(crate) fn close_after_receipts(&mut self, key: ProducerKey, response: ClientEvent) -> Result<(), ClientEvent> {
        match self.receipts.responses_mut().rev().find(|own| own.key == key) {
            Some(last) => {
                last.on_close = Some(Box::new(response));
                Ok(())
            }
            None => Err(response),
        }
    }

    /// Whether the topic closes as soon as its producers have their receipts.
    pub(crate) fn is_closing(&self) -> bool {
        self.close_by.is_some()
    }

    /// Whether a producer may still get its receipt.
    fn has_pending_receipts(&self) -> bool {
        self.receipts.len() > 0 || !self.pending.is_empty()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.receipts.next_deadline(), self.close_by)
    }

    /// Applies the geo durability policy immediately, after the policies were reloaded.
    pub(crate) fn apply_durability(&mut self, log: &TopicLog, env: &TopicEnv<'_>) {
        let last = log.last_position();
        let policy =
            if log.name().is_persistent() { log.settings().policies.geo_durability } else { GeoDurability::Async };
        let failover = env.core.own_failover(log.name().namespace()).filter(|_| log.name().is_persistent());
        let (stricter, grace) = failover.map(|auto| auto.settings.durability(policy)).unzip();
        self.receipts.set_grace(grace);
        self.receipts.set_policy(env.now.mono, stricter.unwrap_or(policy), &log.settings().remote_regions, last);
    }

    /// Drops the responses to all messages that were accepted so far (R4).
    pub(crate) fn drop_responses(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        self.forget_receipts(|_| true, log, env);
        for pending in &mut self.pending {
            let Some(key) = pending.source.producer() else { continue };
            release(&pending.source, pending.charged, env);
            pending.source = Source::Abandoned;
            if let Some(then) = pending.on_close.take() {
                env.out.emit(key.conn, *then);
            }
        }
    }

    /// The target regions of a message, if its producer named them and receipts wait for regions.
    pub(crate) fn named_regions(&self, view: &EntryView, log: &TopicLog) -> Option<Box<[RegionName]>> {
        if view.replicate_to.is_empty() || self.receipts.policy() == GeoDurability::Async {
            return None;
        }
        let named = |region: &&RegionName| view.replicate_to.iter().any(|name| name == region.as_str().as_bytes());
        Some(log.settings().remote_regions.iter().filter(named).cloned().collect())
    }

    /// Confirms a new producer. Its last sequence id acts as a receipt, so it waits for other regions like one.
    pub(crate) fn send_producer_ready(
        &mut self,
        key: ProducerKey,
        ready: Box<ProducerReady>,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        env.debug(log.name(), format_args!("producer '{}' joined ({key:?})", ready.name));
        if ready.last_sequence_id.is_none() {
            return env.out.emit(key.conn, ClientEvent::ProducerReady(ready));
        }
        let response = ProducerResponse { key, kind: ResponseKind::Ready(ready), on_close: None };
        self.respond_when_confirmed(response, None, log, env);
    }

    pub(crate) fn respond_when_confirmed(
        &mut self,
        response: ProducerResponse,
        only: Option<Box<[RegionName]>>,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if self.receipts.is_pass_through() {
            return response.send(env);
        }
        let position = match response.kind {
            // A previously stored message is at or before the last entry.
            ResponseKind::Stored { position, is_transactional: false, .. }
            | ResponseKind::Offset { position, is_transactional: false, .. } => {
                position.unwrap_or_else(|| log.last_position())
            }
            ResponseKind::Stored { position, .. } | ResponseKind::Offset { position, .. } if log.is_copy_primary() => {
                position.unwrap_or_else(|| log.last_position())
            }
            ResponseKind::Rejected(_) | ResponseKind::Ready(_) if log.is_copy_primary() => log.last_position(),
            ResponseKind::Stored { .. }
            | ResponseKind::Offset { .. }
            | ResponseKind::Rejected(_)
            | ResponseKind::Ready(_) => {
                log.last_position().min(log.last_stable_entry()) // R3
            }
        };
        let key = response.key;
        env.ingress.hold_receipt(key.conn, env.out);
        let follows = |earlier: &ProducerResponse| earlier.key == key || log.txns().as_used().is_none();
        self.receipts.insert(env.now.mono, Receipt { response, position, only }, follows);
    }

    /// A transaction has ended. Its entries count towards the largest loss of an automatic failover from now on.
    pub(crate) fn record_stable(&mut self, position: Position, now: Mono) {
        if self.receipts.has_failover() && self.receipts.is_after_stored(position) {
            self.receipts.record_stored(now, position);
        }
    }

    /// Whether this region is the primary of a running automatic failover.
    pub(crate) fn has_failover(&self) -> bool {
        self.receipts.has_failover()
    }

    /// Whether every standby that may be elected must have all that is confirmed.
    pub(crate) fn promises_no_loss(&self) -> bool {
        self.receipts.has_failover() && matches!(self.receipts.policy(), GeoDurability::Sync { .. })
    }

    /// R5
    pub(crate) fn withholds_entries(&self, log: &TopicLog) -> bool {
        self.promises_no_loss() && log.is_copy_primary()
    }

    /// Called after [`Self::settle_receipts`] (R5).
    pub(crate) fn withhold_unconfirmed(&self, log: &mut TopicLog) {
        if log.is_copy_primary() {
            log.withhold_after(self.receipts.confirmed_by_all().filter(|_| self.withholds_entries(log)));
        }
    }

    /// Whether a commit may be confirmed, for which other regions should have the log up to `position` (R4).
    pub(crate) fn may_confirm(&self, position: Position, log: &TopicLog, env: &TopicEnv<'_>) -> bool {
        let waits = self.receipts.has_failover() || matches!(self.receipts.policy(), GeoDurability::Sync { .. });
        let receipt = Receipt { response: (), position, only: None };
        !waits || (self.receipts.may_send(&receipt, env.now) && !env.core.is_fenced(log.name().namespace()))
    }

    /// How long a request waits for a standby before its bar is requested; `None` without an automatic failover.
    pub(crate) fn bar_delay(&self) -> Option<Duration> {
        Some(self.receipts.grace()?.max(BLOCKED_AFTER))
    }

    /// Reports the standbys that have blocked a commit for too long. Returns when to call it again.
    pub(crate) fn report_blocked_commit(
        &self,
        (position, since): (Position, Mono),
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Option<Mono> {
        let due = since + self.bar_delay()?;
        if env.now.mono < due {
            return Some(due);
        }
        for region in self.receipts.lacking(position) {
            report_overdue(region.clone(), log, env);
        }
        Some(env.now.mono + REPORT_INTERVAL)
    }

    /// Sends the receipts that are confirmed; true if the topic waited for them and must close its log now.
    pub(crate) fn settle_receipts(&mut self, log: &TopicLog, links: &Links, env: &mut TopicEnv<'_>) -> bool {
        if self.receipts.has_failover() {
            links.report_incomplete(log, env);
        }
        if self.receipts.is_pass_through() && !self.is_closing() {
            return false;
        }
        if log.is_ready() {
            let has_failover = self.receipts.has_failover();
            self.receipts.update_confirmed(|region| match links.confirmed(region) {
                confirmed if has_failover => {
                    Confirmed { is_exempt: env.core.is_barred(log.name().namespace(), region), ..confirmed }
                }
                confirmed => confirmed,
            });
        }
        while let Some(response) = self.receipts.pop(env.now) {
            env.ingress.release_receipt(response.key.conn, env.out);
            response.send(env);
        }
        let is_moving = || matches!(env.core.producer_routing(log.name().namespace()), Routing::Switchover(..));
        if self.receipts.is_alarmed() && self.has_closing_producers && !is_moving() {
            self.has_closing_producers = false;
            self.release_closing_producers(log, env);
        }

        let Some(close_by) = self.close_by else { return false };
        let is_waiting = env.now.mono < close_by && self.has_pending_receipts(); // R1
        if is_waiting || !log.is_ready() {
            return false;
        }
        self.close_by = None;
        true
    }

    /// Drops the receipts of closing producers, so that they close at once (R2).
    fn release_closing_producers(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let waiting = self.receipts.responses_mut().filter(|response| response.on_close.is_some());
        let closing: BTreeSet<ProducerKey> = waiting.map(|response| response.key).collect();
        self.forget_receipts(|own| closing.contains(&own), log, env);
    }

    /// Drops a producer's receipts if its connection is closed.
    pub(crate) fn forget_receipts_of(&mut self, key: ProducerKey, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if !env.out.is_open(key.conn) {
            self.forget_receipts(|own| own == key, log, env);
        }
    }

    /// Drops the matching receipts. Their messages are locally durable, but not confirmed by other regions.
    pub(crate) fn forget_receipts(
        &mut self,
        target: impl Fn(ProducerKey) -> bool,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if self.receipts.len() == 0 {
            return;
        }
        for response in self.receipts.take_if(|response| target(response.key)) {
            env.ingress.release_receipt(response.key.conn, env.out);
            if let ResponseKind::Ready(ready) = response.kind {
                let text = format!("topic {} is closing; look it up again", log.name());
                env.out.reject(response.key.conn, ready.request_id, (ErrorCode::NotReady, text));
            }
            if let Some(then) = response.on_close {
                env.out.emit(response.key.conn, *then);
            }
        }
    }

    /// Whether the topic waits for pending receipts before it closes (R1).
    pub(crate) fn wait_for_receipts(&mut self, env: &TopicEnv<'_>) -> bool {
        if self.close_by.is_none() {
            let wanted = self.receipts.policy() != GeoDurability::Async || self.receipts.len() > 0;
            if !wanted || !self.has_pending_receipts() || self.receipts.block_reason(env.now).is_some() {
                return false;
            }
            self.close_by = Some(env.now.mono + CLOSE_GRACE);
        }
        true
    }

    pub(crate) fn on_receipts_deadline(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        self.receipts.take_overdue(env.now).into_iter().for_each(|region| report_overdue(region, log, env));
        if let Some(block) = self.receipts.on_deadline(env.now)
            && env.core.may_raise_hold_alarm(env.now.mono)
        {
            let text =
                format!("{}; `meridian geo status` counts all topics that wait", self.describe_block(&block, log, env));
            env.out.alarm(text);
        }
    }

    /// Why publishing is blocked by other regions, and the remedy.
    pub(crate) fn blocked_reason(&self, log: &TopicLog, env: &TopicEnv<'_>) -> Option<String> {
        self.receipts.block_reason(env.now).map(|block| self.describe_block(&block, log, env))
    }

    /// Whether this region blocks publishing.
    pub(crate) fn is_blocked_by(&self, region: &RegionName, now: Now) -> bool {
        self.receipts.is_blocked_by(region, now)
    }

    fn describe_block(&self, block: &BlockReason, log: &TopicLog, env: &TopicEnv<'_>) -> String {
        let seconds = |time: &Duration| format!("{:.1} s", time.as_secs_f64());
        let cause = match block {
            BlockReason::Behind { region, waited: Some(waited) } => {
                format!("region {region} has lacked a message for {}", seconds(waited))
            }
            BlockReason::Behind { region, waited: None } => {
                format!("region {region} has not reported its position yet")
            }
            BlockReason::Unconfirmed { by, waited } => {
                let names: Vec<&str> = by.iter().map(RegionName::as_str).collect();
                format!("a message has not been confirmed by {} for {}", names.join(", "), seconds(waited))
            }
            BlockReason::TooFew { regions } => format!("it is replicated to {regions} other regions"),
        };
        if self.receipts.has_failover() {
            let topic = log.name();
            return format!(
                "publishing to {topic} waits for other regions: {cause}. It resumes when they confirm, or the voters bar them"
            );
        }
        let own = env.core.directory.topic_policies(log.name());
        let (noun, target) = match own.is_some_and(|own| own.policies.geo_durability.is_some()) {
            true => ("topics", log.name().partitioned().to_string()),
            false => ("namespaces", log.name().namespace().to_string()),
        };
        format!(
            "publishing to {} waits for other regions: {cause}, and geoDurability is {}. Publishing resumes when \
             they have confirmed; to continue without them: meridian admin {noun} set-geo-durability {target} --mode \
             async",
            log.name(),
            self.receipts.policy()
        )
    }
}

fn report_overdue(region: RegionName, log: &TopicLog, env: &mut TopicEnv<'_>) {
    env.out.notify(TopicEvent::StandbyOverdue { topic: log.name().clone(), region, blocks_receipts: true });
}

impl Links {
    /// Reports the eligible standbys that lack older messages, for which no receipt waits.
    fn report_incomplete(&self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let active = self.out.iter().filter(|(_, link)| !link.is_suspended);
        for (region, _) in active.filter(|(region, link)| link.is_catching_up || self.waits_for_operator(region)) {
            let is_eligible =
                env.core.own_failover(log.name().namespace()).is_some_and(|auto| auto.is_eligible(region));
            // A standby that is ahead of a restored primary must replace it.
            if is_eligible && !self.is_ahead(region, log, env.core) {
                let topic = log.name().clone();
                let region = region.clone();
                env.out.notify(TopicEvent::StandbyOverdue { topic, region, blocks_receipts: false });
            }
        }
    }

    /// What a region has confirmed for this topic, according to its link.
    fn confirmed(&self, region: &RegionName) -> Confirmed {
        let Some(link) = self.out.get(region) else {
            return Confirmed { is_exempt: self.declined.contains(region), ..Confirmed::default() };
        };
        let known = Confirmed { is_exempt: link.is_catching_up, ..Confirmed::default() };
        let Some(sender) = link.sender.as_ref().filter(|_| !link.standby.is_given_up) else { return known };
        Confirmed { up_to: sender.resume().mark_delete, waiting_since_ms: sender.waiting_since_ms(), ..known }
    }
}
