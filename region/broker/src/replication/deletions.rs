//! Deletes this region's replicas of the topics that the primary region has deleted (`tenancy::Generation`).
//!
//! A pending generation record is the durable request. The topic's owner deletes the topic; the gateway then deletes the other
//! records of the name and ends the request, in one transaction. Both repeat their step until the directory shows it done.
//!
//! No client or link reaches the topic while its deletion is pending (`BrokerContext::require_current`), so the deletion removes
//! nothing of its successor.
//!
//! **Tests**  `topic_tests/mirror.rs`.

use crate::router::TopicRouter;
use api::admin_command::{Force, TopicOp};
use api::io::AdminId;
use base::{Mono, TopicName};
use context::BrokerContext;
use membership::Owner;
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{Generation, keys};
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;

const RETRY_DELAY: Duration = Duration::from_secs(1);
const NAMES_PER_STEP: usize = 32;
const STEP_INTERVAL: Duration = Duration::from_millis(10);

/// When each pending name is looked at next.
#[derive(Debug, Default)]
pub(crate) struct PendingDeletions {
    timers: base::timers::Timers<u64>,
    names: BTreeMap<u64, TopicName>,
    paused_until: Mono,
}

impl PendingDeletions {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.timers.next().map(|due| due.max(self.paused_until))
    }

    /// Called when the name's topic or generation has changed.
    pub(crate) fn handle_change(&mut self, now: Mono, name: &TopicName, core: &BrokerContext) {
        if core.directory.generations().pending().contains(name) {
            let key = tenancy::digest_of(name);
            self.names.insert(key, name.clone());
            self.timers.set(key, Some(now));
        }
    }

    pub(crate) fn on_deadline(&mut self, router: &mut TopicRouter<'_>) {
        let now = router.now.mono;
        if self.next_deadline().is_none_or(|due| due > now) {
            return;
        }
        self.paused_until = now + STEP_INTERVAL;
        for _ in 0..NAMES_PER_STEP {
            let Some(key) = self.timers.pop_due(now) else { return };
            let is_pending = |name: &TopicName| router.core.directory.generations().pending().contains(name);
            if let Some(name) = self.names.remove(&key).filter(is_pending) {
                advance(&name, router);
                self.names.insert(key, name);
                self.timers.set(key, Some(now + RETRY_DELAY));
            }
        }
    }
}

fn advance(name: &TopicName, router: &mut TopicRouter<'_>) {
    if !router.core.directory.has_topic(name) {
        if let Some(request) = completion(name, router.core).filter(|_| router.core.is_gateway) {
            router.out.send_unawaited(request);
        }
        return;
    }
    match router.core.owner_of(name) {
        Owner::Local { .. } => {
            let call = TopicCall::Admin { id: AdminId(0), op: TopicOp::Delete { force: Force::Yes } };
            router.call(name, CreateTopic::Never, call);
        }
        Owner::Unowned => _ = router.load_or_assign(name),
        Owner::Remote(_) => (),
    }
}

fn completion(name: &TopicName, core: &BrokerContext) -> Option<MetaRequest> {
    let key = keys::generation_key(name);
    let compare =
        vec![Compare::Version { version: core.version_of(&key)?, key }, Compare::Absent { key: keys::topic_key(name) }];
    let mut writes =
        vec![Write::Delete { key: keys::partitioned_key(name) }, Write::Delete { key: keys::topic_policies_key(name) }];
    writes
        .extend(core.store_generation(name, Generation { is_pending: false, ..core.directory.generations().of(name) }));
    Some(MetaRequest::Txn { compare, writes })
}
