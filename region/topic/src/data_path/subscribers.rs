//! With a largest loss of 0, a subscription is confirmed only once the standbys have it (ADR 0065, section 4).
//!
//! A failover could otherwise lose it, and its consumer would create it again after the messages that were published meanwhile.
//!
//! **Invariants**
//! - I1  no consumer joins a durable subscription, and no request to create one succeeds, while a standby that is not barred lacks it.
//!
//! **Tests**  `region/broker/src/topic_tests/copies.rs`.

use super::DataPath;
use crate::replication::copy::lead::request_bar;
use crate::replication::copy::subscribers::{Subscribers, Waiting};
use crate::subscriptions::creation::CreationWaiter;
use crate::{TopicEnv, WAITERS_MAX};
use api::event::ErrorCode;
use base::RegionName;
use context::BrokerContext;
use managed::CursorId;
use std::time::Duration;

/// How often waiting requests look for a bar, and ask for one once they have waited as long as a receipt would.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl DataPath {
    /// The standbys that a request for this cursor must wait for (I1).
    fn standbys_without(&self, cursor: CursorId, core: &BrokerContext) -> Vec<RegionName> {
        if !self.publishing.queue.withholds_entries(&self.log) {
            return Vec::new();
        }
        let namespace = self.log.name().namespace();
        let lacking = self.replication.links.out.iter().filter(|(_, link)| link.standby.announced <= cursor);
        lacking.map(|(region, _)| region).filter(|region| !core.is_barred(namespace, region)).cloned().collect()
    }

    pub(crate) fn must_await_standbys(&self, cursor: CursorId, core: &BrokerContext) -> bool {
        !self.standbys_without(cursor, core).is_empty()
    }

    /// Keeps a request until [`Self::take_confirmed_subscribers`] returns it.
    pub(crate) fn await_standbys(&mut self, cursor: CursorId, request: CreationWaiter, env: &mut TopicEnv<'_>) {
        let subscribers = &mut self.replication.copies.0.or_default().subscribers;
        if subscribers.waiting.len() >= WAITERS_MAX {
            let topic = self.log.name();
            let reason = format!("{WAITERS_MAX} requests already wait for the standbys of topic {topic}; try again");
            return request.reject(ErrorCode::TooMany, &reason, env.out);
        }
        subscribers.waiting.push(Waiting { cursor, since: env.now.mono, request });
        subscribers.check_at.get_or_insert(env.now.mono + CHECK_INTERVAL);
    }

    /// Returns the requests whose subscriptions the standbys have now.
    pub(crate) fn take_confirmed_subscribers(&mut self, env: &mut TopicEnv<'_>) -> Vec<CreationWaiter> {
        let Some(copies) = self.replication.copies.0.if_used().filter(|used| used.subscribers.check_at.is_some())
        else {
            return Vec::new();
        };
        let Subscribers { waiting, mut check_at } = std::mem::take(&mut copies.subscribers);
        let (waiting, confirmed): (Vec<_>, Vec<_>) =
            waiting.into_iter().partition(|waiting| self.must_await_standbys(waiting.cursor, env.core));

        let now = env.now.mono;
        match waiting.first() {
            None => check_at = None,
            Some(oldest) if check_at.is_some_and(|due| due <= now) => {
                check_at = Some(now + CHECK_INTERVAL);
                self.bar_overdue_standbys(oldest, env);
            }
            Some(_) => (),
        }
        self.replication.copies.0.or_default().subscribers = Subscribers { waiting, check_at };
        confirmed.into_iter().map(|waiting| waiting.request).collect()
    }

    fn bar_overdue_standbys(&self, oldest: &Waiting, env: &mut TopicEnv<'_>) {
        let is_overdue = self.publishing.queue.bar_delay().is_some_and(|delay| oldest.since + delay <= env.now.mono);
        if is_overdue {
            for region in self.standbys_without(oldest.cursor, env.core) {
                request_bar(&region, &self.log, env);
            }
        }
    }
}
