//! Causes that hold messages back from a subscription with connected consumers.

use super::Evidence;
use crate::finding::Level::{Note, Problem, Warning};
use crate::finding::{Finding, Level, short_list};
use crate::template::rfc3339;
use api::stats::{ConsumerStats, SubscriptionStats};
use parity::{format_duration, pluralize};

/// A consumer that was active within this time is slow, not stuck.
pub(super) const RECENT_MS: u64 = 10_000;
/// Size of the Key_Shared hash range.
const HASHES: u64 = 1 << 16;

/// A subscription with its evidence.
struct Held<'a> {
    evidence: &'a Evidence<'a>,
    own: &'a SubscriptionStats,
    /// All consumers but those that stand by.
    serving: Vec<&'a ConsumerStats>,
    /// Entries that could be sent.
    dispatchable: u64,
}

/// With a backlog there is always a finding, unless an open transaction holds all of it back.
pub(super) fn find(evidence: &Evidence<'_>, own: &SubscriptionStats) -> Vec<Finding> {
    let active = own.active_consumer_name.as_ref();
    let place = evidence.state.and_then(|state| state.dispatch.active_address.as_deref());
    let is_active = |one: &ConsumerStats| {
        active.is_none_or(|name| *name == one.consumer_name && place.is_none_or(|place| place == address(one)))
    };
    let (serving, standby): (Vec<_>, Vec<_>) = own.consumers.iter().partition(|one| is_active(one));
    let waiting = match evidence.state {
        Some(state) => state.dispatch.unread + own.backlog.msg_in_replay,
        None => own.backlog.msg_backlog_no_delayed.saturating_sub(own.backlog.unacked_messages),
    };
    let held = Held { evidence, own, serving, dispatchable: waiting.min(own.backlog.msg_backlog) };
    let mut found = Vec::new();
    if held.dispatchable > 0 {
        found.extend(
            [held.unacked_limit(), held.held_key(), held.retried_key(), held.unowned_keys()].into_iter().flatten(),
        );
        found.extend([held.no_permits(), held.full_connection(), held.rate()].into_iter().flatten());
    }
    found.extend(held.delayed());
    let is_explained = found.iter().any(|finding| finding.level == Problem);
    if held.dispatchable > 0 && (!is_explained || !own.is_durable) {
        found.push(held.behind(found.is_empty()));
    }
    let unstable = evidence
        .state
        .filter(|state| state.dispatch.open_transaction.is_some())
        .map_or(0, |state| state.dispatch.unstable);
    let delivered = own.backlog.msg_backlog.saturating_sub(own.backlog.msg_delayed + unstable);
    if delivered > 0 && held.dispatchable == 0 {
        found.push(held.all_delivered(delivered));
    }
    if let Some(active) = active.filter(|_| !standby.is_empty()) {
        let cause =
            format!("it is a Failover subscription: {active} gets everything, and nothing goes to {}", names(&standby));
        found.push(
            Note.of("standby", cause)
                .remedy("a standby takes over when the active one leaves; to share the work use Shared or Key_Shared"),
        );
    }
    found
}

fn address(consumer: &ConsumerStats) -> &str {
    consumer.address.trim_start_matches('/')
}

fn names(consumers: &[&ConsumerStats]) -> String {
    short_list(consumers.iter().map(|one| format!("{} ({})", one.consumer_name, address(one))))
}

impl Held<'_> {
    fn consumers_where(&self, is: impl Fn(&ConsumerStats) -> bool) -> Vec<&ConsumerStats> {
        self.serving.iter().copied().filter(|consumer| is(consumer)).collect()
    }

    fn is_recent(&self, at_ms: u64) -> bool {
        self.evidence.now_ms.saturating_sub(at_ms) < RECENT_MS
    }

    /// The client library sends the first permits itself, so they say nothing about the application.
    fn is_progressing(&self, one: &ConsumerStats) -> bool {
        let sent_more_permits = one.last_consumed_flow_timestamp > one.first_consumed_flow_timestamp;
        self.is_recent(one.last_acked_timestamp)
            || (sent_more_permits && self.is_recent(one.last_consumed_flow_timestamp))
    }

    fn has_full_connection(&self, one: &ConsumerStats) -> bool {
        self.evidence.is(|state| state.dispatch.full_connections.iter().any(|full| full == address(one)))
    }

    fn can_take(&self, one: &ConsumerStats) -> bool {
        one.available_permits > 0 && !one.blocked_consumer_on_unacked_msgs && !self.has_full_connection(one)
    }

    /// Severity of these consumers being stopped: others take their share, unless keys are bound to them.
    fn level(&self, stopped: &[&ConsumerStats], works: impl Fn(&ConsumerStats) -> bool) -> Level {
        let is_bound = self.own.key_shared_mode.is_some();
        let others_can = !is_bound && self.serving.iter().any(|one| self.can_take(one));
        if others_can || stopped.iter().all(|one| works(one)) { Warning } else { Problem }
    }

    fn unacked_limit(&self) -> Option<Finding> {
        let remedy = |setting: &str| {
            format!(
                "have the application acknowledge or negatively acknowledge its messages; or raise {setting} of the \
                 topic or its namespace"
            )
        };
        let limit = |max: Option<u32>| max.filter(|max| *max > 0).map(|max| format!(" of {max}")).unwrap_or_default();
        let dispatch = self.evidence.state.map(|state| &state.dispatch);
        if self.own.backlog.blocked_subscription_on_ack_holes {
            let holes = self.own.backlog.ack_holes;
            let cause = format!(
                "its acknowledgements have {holes} holes, which is the limit: only older messages are delivered"
            );
            let remedy = "acknowledge the messages that the application passed over, or skip or expire them; a consumer that \
                          reconnects gets them again";
            return Some(Problem.of("ack-holes", cause).remedy(remedy));
        }
        if self.own.backlog.blocked_subscription_on_unacked_msgs {
            let level = if self.is_recent(self.own.times.last_acked_timestamp) { Warning } else { Problem };
            let unacked = self.own.backlog.unacked_messages;
            let max = limit(dispatch.map(|own| own.unacked_max_per_subscription));
            let cause =
                format!("its consumers hold {unacked} unacknowledged messages, at the subscription's limit{max}");
            return Some(level.of("unacked-limit", cause).remedy(remedy("maxUnackedMessagesPerSubscription")));
        }
        let blocked = self.consumers_where(|one| one.blocked_consumer_on_unacked_msgs);
        let max = limit(dispatch.map(|own| own.unacked_max_per_consumer));
        let cause = format!("unacknowledged messages are at their limit{max} with {}", names(&blocked));
        let level = self.level(&blocked, |one| self.is_recent(one.last_acked_timestamp));
        (!blocked.is_empty()).then(|| level.of("unacked-limit", cause).remedy(remedy("maxUnackedMessagesPerConsumer")))
    }

    fn no_permits(&self) -> Option<Finding> {
        let full = self.consumers_where(|one| one.available_permits <= 0 && !one.blocked_consumer_on_unacked_msgs);
        let last_flow = full.iter().map(|one| one.last_consumed_flow_timestamp).max()?;
        let cause = format!(
            "the receiver queue of {} is full; last asked for more: {}",
            names(&full),
            self.evidence.ago(last_flow)
        );
        let remedy = "the application does not take messages, or slowly: look for a blocked listener, a paused consumer, or \
             a receive() that is never called";
        Some(self.level(&full, |one| self.is_progressing(one)).of("no-permits", cause).remedy(remedy))
    }

    fn full_connection(&self) -> Option<Finding> {
        let full = self.consumers_where(|one| one.available_permits > 0 && self.has_full_connection(one));
        let cause = format!("the connection of {} takes nothing more", names(&full));
        let remedy = "its process or its network is stalled or slow, or the client's memory limit is reached";
        (!full.is_empty())
            .then(|| self.level(&full, |one| self.is_progressing(one)).of("connection-full", cause).remedy(remedy))
    }

    fn held_key(&self) -> Option<Finding> {
        let is_awaited = |one: &ConsumerStats| one.draining_hashes.iter().any(|hash| hash.blocked_attempts > 0);
        let holders = self.consumers_where(|one| {
            is_awaited(one) || (one.draining.draining_hashes_count > 0 && self.own.backlog.msg_in_replay > 0)
        });
        let keys = self.own.draining.draining_hashes_count;
        let messages = self.own.draining.draining_hashes_unacked_messages;
        let cause = format!(
            "keys of {keys} hashes belong to another consumer now, and wait for {} that {} got and has not acknowledged",
            pluralize(messages, "message"),
            names(&holders)
        );
        let remedy = "have that consumer acknowledge or negatively acknowledge them, or close it";
        (!holders.is_empty()).then(|| Problem.of("held-key", cause).remedy(remedy))
    }

    fn retried_key(&self) -> Option<Finding> {
        let keys = self.own.retrying.retrying_hashes_count;
        let messages = self.own.retrying.retrying_positions_count;
        let cause =
            format!("keys of {keys} hashes wait behind {} that a consumer failed on", pluralize(messages, "message"));
        let remedy = "have them acknowledged, or give the consumer a dead-letter topic";
        (keys > 0).then(|| Problem.of("held-key", cause).remedy(remedy))
    }

    fn unowned_keys(&self) -> Option<Finding> {
        self.own.key_shared_mode.as_ref().filter(|mode| *mode == "STICKY")?;
        let ranges = self.serving.iter().flat_map(|one| one.key_hash_range_arrays.iter().flatten());
        let unowned = HASHES.saturating_sub(ranges.map(|(start, end)| u64::from(end.saturating_sub(*start)) + 1).sum());
        let cause = format!("no consumer names {unowned} of the {HASHES} key hashes, and their messages wait");
        let remedy = "start consumers whose sticky ranges cover 0 to 65535";
        (unowned > 0 && self.own.backlog.msg_in_replay > 0).then(|| Problem.of("unowned-keys", cause).remedy(remedy))
    }

    fn rate(&self) -> Option<Finding> {
        let state = self.evidence.state.filter(|_| self.serving.iter().any(|one| self.can_take(one)))?;
        match state.rates.last() {
            // The topic's limits may have throttled another subscription; this one would then have nothing unread.
            Some(rate) if state.dispatch.rate_used_up || state.dispatch.unread > 0 => {
                let all = state.rates.iter().map(|rate| format!("{} of {}: {}", rate.limit, rate.owner, rate.value));
                Some(
                    Problem
                        .of("quota", format!("a dispatch rate holds it back: {}", short_list(all)))
                        .remedy(&rate.remedy),
                )
            }
            _ => state.dispatch.rate_used_up.then(|| {
                Problem.of("quota", "a dispatch rate is used up").remedy("`meridian explain throttle TENANT` names it")
            }),
        }
    }

    fn delayed(&self) -> Option<Finding> {
        let delayed = Some(self.own.backlog.msg_delayed).filter(|delayed| *delayed > 0)?;
        let due = self.evidence.state.and_then(|state| state.dispatch.next_due);
        let next = due.map(|at| {
            format!(
                "; the next is due in {}, at {}",
                format_duration(at.saturating_sub(self.evidence.now_ms)),
                rfc3339(at)
            )
        });
        let cause = format!("{} for later{}", pluralize(delayed, "message"), next.unwrap_or_default());
        Some(match self.dispatchable > 0 && self.evidence.is(|state| state.dispatch.delayed_full) {
            true => Problem
                .of("delayed", format!("{cause}. The delay tracker is full, so nothing after them is read until then"))
                .remedy("publish messages with long delays to a topic of their own"),
            false => Note
                .of("delayed", cause)
                .remedy("wait; if that is not meant, look at the producer's delay and at its clock"),
        })
    }

    /// `is_alone`: nothing else was found.
    fn behind(&self, is_alone: bool) -> Finding {
        let joined = self.serving.iter().map(|one| one.first_consumed_flow_timestamp).max().unwrap_or(0);
        let moves = self.is_recent(self.own.times.last_consumed_timestamp.max(joined));
        if is_alone && !moves && self.evidence.state.is_some() {
            let cause = format!(
                "consumers have room, and {} entries are not sent: they cannot be read from the log",
                self.dispatchable
            );
            return Problem
                .of("storage", cause)
                .remedy(match self.evidence.stats.storage.offloaded_storage_size {
                    0 => "`meridian doctor --admin-url URL` reports nodes that are down and lost replicas",
                    _ => "`meridian admin topics peek-messages` names an offloaded object that cannot be read; `meridian doctor \
                          --admin-url URL` reports nodes that are down and lost replicas",
                });
        }
        let out = self.own.traffic.msg_rate_out;
        let came = self.evidence.stats.traffic.msg_rate_in;
        let who = if self.own.is_durable { "it" } else { "this reader" };
        let cause = format!(
            "{who} is {} entries behind; in the last minute it got {out:.0} messages a second, and {came:.0} came",
            self.dispatchable
        );
        let remedy = "new messages arrive behind these: wait, read faster or with more consumers, or seek to the end";
        Warning.of("behind", cause).remedy(remedy)
    }

    fn all_delivered(&self, entries: u64) -> Finding {
        let dispatch = self.evidence.state.map(|state| &state.dispatch);
        if dispatch.is_some_and(|dispatch| dispatch.some_keys_only) {
            return Note
                .of(
                    "unowned-keys",
                    "its consumer reads only some key ranges: messages of the others stay in the backlog",
                )
                .remedy("consume it without key ranges");
        }
        let oldest = dispatch.and_then(|dispatch| dispatch.oldest.as_ref());
        let acked = self.own.times.last_acked_timestamp;
        let level = if self.is_recent(acked) || !self.own.is_durable { Note } else { Warning };
        if let Some((id, txn)) = oldest.and_then(|(id, place)| Some((id, place.acknowledged_in?))) {
            let cause = format!("the oldest entry of the backlog, {id}, is acknowledged in the open transaction {txn}");
            return level.of("open-transaction", cause).remedy(super::end_transaction(txn));
        }
        let oldest = oldest.and_then(|(id, place)| {
            let consumer = place.consumer.as_ref().filter(|name| !name.is_empty())?;
            Some(format!("; the oldest, {id}, was delivered to {consumer}"))
        });
        let cause = format!(
            "everything was delivered, and the backlog of {entries} is not acknowledged{}; last acknowledgement: {}",
            oldest.unwrap_or_default(),
            self.evidence.ago(acked)
        );
        level
            .of("unacked", cause)
            .remedy("they are redelivered only if their consumer negatively acknowledges them or closes")
    }
}
