//! Diagnosis of why a subscription receives no messages, from the admin API's data for one topic. A *problem* holds messages back
//! until a user acts; transient causes have a lower level.
//!
//! **Invariants**
//! - I1  there is always a finding, and the most severe comes first.
//!
//! **Out of scope**  Requests (`subscription`); causes for subscriptions with connected consumers (`held`).

mod held;
#[cfg(test)]
mod tests;

use crate::finding::Level::{Note, Problem, Warning};
use crate::finding::{Finding, Level, quoted, short_list};
use api::insight::DispatchStatus;
use api::stats::{SubscriptionStats, TopicStats};
use base::TopicName;
use client::cause::Cause;
use parity::{format_bytes, format_duration, pluralize};
use selector::{RULE_PROPERTY, active_selector};
use serde::Deserialize;
use std::cmp::Reverse;

/// Dispatcher state from the topic's owner, beyond the stats.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct DispatchState {
    #[serde(flatten)]
    pub(super) dispatch: DispatchStatus,
    pub(super) rates: Vec<RateLimit>,
    pub(super) suspended: bool,
    pub(super) region: String,
    /// By the node's clock, like all times in the stats.
    pub(super) now: u64,
}

/// A dispatch rate limit that recently throttled the topic.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct RateLimit {
    limit: String,
    owner: String,
    value: String,
    remedy: String,
}

/// The roles that may consume the subscription.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ConsumePermissions {
    enforced: bool,
    roles: Vec<String>,
    /// Why the role given with `--role` is denied, if it is.
    refusal: Option<String>,
}

/// The input of the diagnosis.
#[derive(Debug)]
pub(super) struct Evidence<'a> {
    pub(super) topic: &'a TopicName,
    pub(super) name: &'a str,
    pub(super) stats: &'a TopicStats,
    pub(super) state: Option<&'a DispatchState>,
    pub(super) permissions: &'a ConsumePermissions,
    /// Why the caller may not consume it.
    pub(super) denied: Option<String>,
    pub(super) now_ms: u64,
}

impl Evidence<'_> {
    fn ago(&self, at_ms: u64) -> String {
        if at_ms == 0 {
            "never".to_owned()
        } else {
            format!("{} ago", format_duration(self.now_ms.saturating_sub(at_ms)))
        }
    }

    /// A fully consumed, terminated topic needs no consumer.
    fn lacks_consumer(&self, own: &SubscriptionStats) -> bool {
        own.consumers.is_empty() && !(own.backlog.msg_backlog == 0 && self.is(|state| state.dispatch.terminated))
    }

    fn is(&self, state: impl Fn(&DispatchState) -> bool) -> bool {
        self.state.is_some_and(state)
    }
}

/// The finding for a failed stats request; `None` if the error says nothing about the subscription.
pub(super) fn of_error(topic: &TopicName, status: u16, reason: &str) -> Option<Finding> {
    Some(match status {
        403 if Cause::of_http(status, reason) == Some(Cause::TenantSuspended) => suspended(topic),
        403 => no_permission(Problem, reason),
        404 => Problem.of("no-topic", reason).remedy(format!(
            "see how producers spell it, and in which region: meridian admin topics list {}",
            quoted(topic.namespace())
        )),
        503 => Problem
            .of("unavailable", reason)
            .remedy("`meridian doctor --admin-url URL` shows what is wrong with the region"),
        _ => return None,
    })
}

/// All causes that keep messages from arriving.
pub(super) fn find(evidence: &Evidence<'_>) -> Vec<Finding> {
    let own = evidence.stats.subscriptions.get(evidence.name);
    let mut found = Vec::new();
    if evidence.is(|state| state.suspended) {
        return vec![suspended(evidence.topic)];
    }
    found.extend(permissions(evidence, own.is_some_and(|own| !evidence.lacks_consumer(own))));
    match own {
        None => found.push(no_subscription(evidence)),
        Some(own) => {
            found.extend(availability(evidence, own));
            if !own.consumers.is_empty() && !evidence.is(|state| state.dispatch.paused) {
                found.extend(held::find(evidence, own));
            }
            found.extend(open_transaction(evidence, own));
            found.extend(discarded(evidence, own));
            if own.backlog.msg_backlog == 0 {
                found.extend(idle_causes(evidence));
            }
        }
    }
    found.sort_by_key(|finding| Reverse(finding.level));
    assert!(!found.is_empty(), "causes I1: a backlog or the lack of one is always reported");
    found
}

fn suspended(topic: &TopicName) -> Finding {
    let tenant = topic.tenant();
    Problem
        .of(
            "suspended",
            format!("tenant {tenant} is suspended: clients cannot produce or consume, and its data is kept"),
        )
        .remedy(format!("a super user ends that: meridian admin tenants resume {}", quoted(tenant)))
}

/// The error text has its remedy after the last semicolon.
fn no_permission(level: Level, error: &str) -> Finding {
    match error.rsplit_once("; ") {
        Some((cause, remedy)) => level.of("no-right", cause).remedy(remedy.trim_end_matches(" (HTTP 403)")),
        None => level.of("no-right", error),
    }
}

fn permissions(evidence: &Evidence<'_>, is_served: bool) -> Option<Finding> {
    let ConsumePermissions { enforced, roles, refusal: error } = evidence.permissions;
    match (error, &evidence.denied) {
        (Some(error), _) => Some(no_permission(Problem, error)),
        // If consumers are connected, other roles have the permission.
        (None, Some(denied)) => Some(no_permission(if is_served { Note } else { Problem }, denied)),
        _ if is_served || !enforced => None,
        _ if roles.is_empty() => {
            let namespace = quoted(evidence.topic.namespace());
            let grant = format!("meridian admin namespaces grant-permission {namespace} --role ROLE --actions consume");
            Some(Warning.of("no-right", "no role has a grant to consume it: only admins can").remedy(grant))
        }
        _ => Some(Note.of("rights", format!("beside admins, only {} may consume it", short_list(roles)))),
    }
}

fn no_subscription(evidence: &Evidence<'_>) -> Finding {
    let mut others: Vec<&String> = evidence.stats.subscriptions.keys().collect();
    others.sort_by_key(|other| strsim::levenshtein(other, evidence.name));
    let has = if others.is_empty() { "none".to_owned() } else { short_list(others) };
    let remedy = match evidence.topic.is_persistent() {
        true => format!(
            "start its consumer, and check the subscription name that it uses. A new subscription begins at the \
             end, unless it is created like this: meridian admin topics create-subscription {} -s {} -m earliest",
            quoted(evidence.topic),
            quoted(&evidence.name)
        ),
        false => "start its consumer: a non-persistent topic has a subscription only while one is connected".to_owned(),
    };
    Problem
        .of("no-subscription", format!("the topic has no subscription {}; it has {has}", evidence.name))
        .remedy(remedy)
}

/// Whether it is served in this region and has a consumer.
fn availability(evidence: &Evidence<'_>, own: &SubscriptionStats) -> Option<Finding> {
    let primary = evidence.stats.home.as_ref().filter(|primary| evidence.is(|state| state.region != **primary));
    if evidence.is(|state| state.dispatch.paused) || (own.is_replicated && primary.is_some()) {
        let location = primary.map_or_else(
            || "is moving to another region".to_owned(),
            |primary| format!("has the primary region {primary}"),
        );
        let cause = format!("its namespace {location}, so no messages are delivered here");
        return Some(
            Problem
                .of("elsewhere", cause)
                .remedy("query that region; `meridian geo status` shows primary regions and switchovers"),
        );
    }
    if evidence.is(|state| state.dispatch.resetting) {
        return Some(
            Warning.of("seeking", "its cursor is being moved").remedy("wait: consumers connect again by themselves"),
        );
    }
    evidence.lacks_consumer(own).then(|| {
        let last = match own.times.last_consumed_timestamp {
            0 => "nothing was delivered since the topic was loaded".to_owned(),
            at_ms => format!("the last delivery was {}", evidence.ago(at_ms)),
        };
        Problem.of("no-consumer", format!("no consumer is connected; {last}")).remedy(
            "start one. If one runs, see which region, topic and subscription it names, and whether its role is \
             authorized (--role ROLE; the audit log has failed authentications)",
        )
    })
}

/// The transaction at whose first message delivery stops. One that holds back a busy subscription only briefly is normal.
fn open_transaction(evidence: &Evidence<'_>, own: &SubscriptionStats) -> Option<Finding> {
    let dispatch = &evidence.state?.dispatch;
    let open = dispatch.open_transaction.as_ref()?;
    let is_stalled = evidence.now_ms.saturating_sub(own.times.last_consumed_timestamp) >= held::RECENT_MS;
    let level = if is_stalled && dispatch.unread == 0 { Problem } else { Note };
    let owner = open.owner.as_ref().map(|role| format!(" of role {role}")).unwrap_or_default();
    let first = open.first.map(|first| format!(" from {first} on")).unwrap_or_default();
    let end = match open.deadline_ms.checked_sub(evidence.now_ms) {
        Some(left) => format!("it times out in {}", format_duration(left)),
        None => "it has timed out, and its coordinator has not ended it yet".to_owned(),
    };
    let held = if dispatch.unstable == 1 { "1 entry".to_owned() } else { format!("{} entries", dispatch.unstable) };
    let cause = format!("the open transaction {}{owner} holds back {held}{first}; {end}", open.txn);
    Some(level.of("open-transaction", cause).remedy(end_transaction(open.txn)))
}

fn end_transaction(base::TxnId { coordinator, sequence }: base::TxnId) -> String {
    format!(
        "have its client commit or abort it, or a super user: meridian admin transactions abort-transaction \
         -m {coordinator} -l {sequence}"
    )
}

/// Messages that were filtered, expired or dropped without delivery.
fn discarded(evidence: &Evidence<'_>, own: &SubscriptionStats) -> Vec<Finding> {
    let mut found = Vec::new();
    if let Some(rule) = active_selector(&own.subscription_properties) {
        let passed = own.filters.filter_accepted_msg_count;
        let rejected = own.filters.filter_rejected_msg_count;
        let level = if rejected > 0 && passed == 0 { Problem } else { Note };
        let cause =
            format!("its filter `{rule}` has rejected {} and let {passed} pass", pluralize(rejected, "message"));
        found.push(level.of("filter", cause).remedy(format!(
            "compare the rule in the subscription property {RULE_PROPERTY} with the properties of the messages; what it \
             rejects counts as acknowledged"
        )));
    }
    if own.traffic.total_msg_expired > 0 {
        let expired = pluralize(own.traffic.total_msg_expired, "message");
        let last = evidence.ago(own.times.last_expire_timestamp);
        let remedy = "consume sooner, or raise the message TTL of the topic or its namespace";
        found.push(Warning.of("expired", format!("{expired} expired unacknowledged, the last {last}")).remedy(remedy));
    }
    if let Some(dropped) = own.dropped.as_ref().filter(|dropped| dropped.msg_drop_counter > 0) {
        let reasons =
            short_list(dropped.msg_drop_reasons.iter().map(|(reason, messages)| format!("{reason} {messages}")));
        let cause = format!("it missed {} ({reasons})", pluralize(dropped.msg_drop_counter, "message"));
        found.push(
            Warning.of("dropped", cause).remedy("read faster, with a larger receiver queue, or use a persistent topic"),
        );
    }
    found
}

/// With an empty backlog: why no new messages arrive.
fn idle_causes(evidence: &Evidence<'_>) -> Vec<Finding> {
    let stats = evidence.stats;
    let mut found = Vec::new();
    let last = evidence.ago(stats.last_publish_time_stamp);
    if evidence.is(|state| state.dispatch.terminated) {
        found.push(
            Note.of("terminated", "the topic is terminated: it takes no more messages").remedy("use another topic"),
        );
    } else if stats.publishers.is_empty() && stats.replication.is_empty() {
        let cause = format!("nothing waits, and no producer is connected; last message: {last}");
        found.push(Note.of("no-producer", cause).remedy("start the producer, and see which topic and region it names"));
    } else {
        found.push(Level::Ok.of("caught-up", format!("nothing waits; last message: {last}")));
    }
    let held = stats.storage.backlog_size;
    let limit = u64::try_from(stats.storage.backlog_quota_limit_size).ok();
    let slowest = stats.subscriptions.iter().max_by_key(|(_, other)| other.backlog.backlog_size);
    if let (Some(limit), Some((slowest, _))) = (limit.filter(|limit| held > 0 && held >= *limit), slowest) {
        let cause = format!(
            "subscription {slowest} fills the backlog quota of {}: producers may be stopped",
            format_bytes(limit)
        );
        found.push(
            Problem.of("backlog-quota", cause).remedy("consume, skip or delete that subscription, or raise the quota"),
        );
    }
    found.extend(
        stats
            .publishing_held
            .iter()
            .map(|reason| Warning.of("publishing-held", reason).remedy("see `meridian geo status`")),
    );
    let cut: Vec<&String> =
        stats.replication.iter().filter(|(_, link)| is_down(link)).map(|(region, _)| region).collect();
    if !cut.is_empty() {
        let cause = format!("the link with {} is down: messages published there do not arrive", short_list(cut));
        found.push(Warning.of("region-cut", cause).remedy("`meridian geo status` says what to do"));
    }
    found
}

/// An idle link has no state and is not down.
fn is_down(link: &api::stats::ReplicatorStats) -> bool {
    !link.connected
        && link.watch.as_ref().is_some_and(|watch| watch.replicator_state.as_deref() == Some("DISCONNECTED"))
}
