//! Counts the entries of one partition that are due and that the service has not received.
//!
//! The consumer's stats are cheap, but their backlog includes delayed messages. The topic's stats are read only if entries that
//! were counted fail to arrive.

use crate::call::Call;
use crate::context::{Context, Reply};
use crate::handle::Handle;
use api::admin_command::Method;
use base::Mono;
use service::{Blocker, ConsumerSpec, Mode};
use std::time::Duration;

const STALL_TIME: Duration = Duration::from_millis(20);

#[derive(Default)]
pub(super) struct Backlog {
    /// `None` until the broker has responded.
    pub unread: Option<u64>,
    /// A count must be requested.
    pub is_wanted: bool,
    progress_at: Mono,
    check_at: Mono,
    stats: Option<Call>,
    dispatch_status: Option<Call>,
    /// A dispatch rate was used up during this count.
    is_throttled: bool,
    /// Delayed messages, and those that other consumers hold.
    excluded: u64,
    is_blocked: bool,
    is_at_quota: bool,
    pub has_open_transaction: bool,
}

impl Backlog {
    pub(super) fn start(now: Mono) -> Self {
        Self { is_wanted: true, progress_at: now, ..Self::default() }
    }

    pub(super) fn record_count(&mut self, entries: u64, now: Mono) {
        if self.unread.is_none() {
            self.progress_at = now;
        }
        self.unread = Some(entries.saturating_sub(self.excluded).min(self.unread.unwrap_or(u64::MAX)));
        self.is_wanted = false;
        self.check_at = now + STALL_TIME.max(now.since(self.progress_at));
    }

    pub(super) fn record_entry(&mut self, is_new: bool, now: Mono) {
        self.unread = self.unread.map(|unread| unread.saturating_sub(is_new.into()));
        self.progress_at = now;
        self.check_at = now + STALL_TIME;
        self.is_blocked = false;
    }

    /// Whether no more of the counted entries are to be expected soon.
    pub(super) fn is_complete(
        &mut self,
        spec: &ConsumerSpec,
        has_acks: bool,
        handle: &mut Handle,
        cx: &mut Context,
    ) -> bool {
        // Acknowledgements end a block by the limit of unacknowledged messages.
        self.is_blocked &= !has_acks;
        if !handle.is_open() {
            self.progress_at = cx.now.mono;
        }
        // They may be behind an open transaction or a quota.
        let timeout = Duration::from_secs(if spec.mode == Mode::Log { 15 } else { 5 });
        if self.unread.is_none_or(|unread| unread == 0 || self.is_blocked || cx.is_due(self.progress_at + timeout)) {
            return self.unread.is_some();
        }
        if self.stats.is_none() && !self.is_wanted && cx.is_due(self.check_at) {
            self.stats = Some(Call::new(Method::Get, &handle.log, "/stats", cx));
            // The first stats usually explain the stall, with delayed messages.
            let is_lasting = cx.now.mono.since(self.progress_at) >= 2 * STALL_TIME;
            if is_lasting && spec.mode == Mode::Queue && !self.is_throttled && self.dispatch_status.is_none() {
                self.dispatch_status = Some(Call::dispatch_status(&handle.log, &spec.subscription, cx));
            }
        }
        for call in self.stats.iter_mut().chain(&mut self.dispatch_status) {
            call.poll(&mut handle.ids, cx);
        }
        false
    }

    /// A transaction explains nothing while a message before it is missing. A delayed one is never received, though.
    pub(super) fn blocker(&self, has_reached_end: bool) -> Option<Blocker> {
        if self.is_blocked || self.is_at_quota {
            return Some(Blocker::UnackedQuota);
        }
        if self.has_open_transaction && (has_reached_end || self.excluded > 0) {
            return Some(Blocker::OpenTransaction);
        }
        self.is_throttled.then_some(Blocker::DispatchRate)
    }

    pub(super) fn handle_reply(&mut self, id: u64, reply: &Reply, spec: &ConsumerSpec, cx: &Context) {
        if let Some(status) = self.dispatch_status.as_mut().and_then(|call| call.handle_reply(id, reply, cx)) {
            self.dispatch_status = None;
            // Other subscriptions may use up a shared rate each time that it has room.
            self.is_throttled |=
                status.is_ok_and(|status| status["rateUsedUp"] == true || status["rates"][0].is_object());
        }
        let Some(stats) = self.stats.as_mut().and_then(|call| call.handle_reply(id, reply, cx)) else { return };
        self.stats = None;
        self.is_wanted = true;
        let stats = stats.ok().filter(|_| spec.mode == Mode::Queue).unwrap_or_default();
        let own = &stats["subscriptions"][&spec.subscription];
        self.excluded = own["msgDelayed"].as_u64().unwrap_or(0);
        self.is_at_quota = own["blockedSubscriptionOnUnackedMsgs"] == true;
        self.has_open_transaction = stats["ongoingTxnCount"].as_u64() > Some(0);
        for consumer in own["consumers"].as_array().into_iter().flatten() {
            match consumer["consumerName"] == cx.producer_name {
                true => self.is_blocked = consumer["blockedConsumerOnUnackedMsgs"] == true,
                false => self.excluded += consumer["unackedMessages"].as_u64().unwrap_or(0),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::Ids;
    use crate::handle::Role;
    use crate::io::{Effect, HostConfig};
    use base::{NamespaceName, Now};
    use service::{Kind, Start};

    #[test]
    fn the_dispatch_status_tells_a_rate_from_a_failing_read() {
        for (status, expected) in [
            (r#"{"rateUsedUp": true, "rates": []}"#, Some(Blocker::DispatchRate)),
            (r#"{"rateUsedUp": false, "rates": [{}]}"#, Some(Blocker::DispatchRate)),
            (r#"{"rateUsedUp": false, "rates": []}"#, None),
        ] {
            let namespace = NamespaceName::parse("a/b").unwrap();
            let (region, replication, metadata) = Default::default();
            let config = HostConfig {
                kind: Kind::Amqp,
                namespace,
                region,
                replication,
                metadata,
                account: Default::default(),
                message_bytes_max: 1,
                seed: 1,
            };
            let cx = &mut Context::new(Now { mono: Mono(0), wall_ms: 0 }, config);
            let topic = "q".to_owned();
            let subscription = "amqp".to_owned();
            let spec =
                ConsumerSpec { topic, subscription, mode: Mode::Queue, start: Start::Earliest, create_topic: false };
            let mut backlog =
                Backlog { dispatch_status: Some(Call::dispatch_status("q", "amqp", cx)), ..Backlog::default() };
            backlog.record_count(1, Mono(0));
            let mut handle = Handle::new(Role::Consumer, "q".to_owned(), Ids::new(1, 0));
            assert!(!backlog.is_complete(&spec, false, &mut handle, cx));
            let Some(Effect::Http { id, .. }) = cx.effects.pop() else { panic!("no request") };
            backlog.handle_reply(
                id,
                &Reply::Http(200, status.into(), api::admin_command::FailureCause::Other),
                &spec,
                cx,
            );
            assert_eq!(backlog.blocker(false), expected, "{status}");
        }
    }
}
