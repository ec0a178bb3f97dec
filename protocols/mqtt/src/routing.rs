//! Takes each message from the log to the retained messages and to the queues of its subscribers.

use crate::limits::{Budget, QUEUE_BYTES_MAX, QUEUE_BYTES_MAX_QOS_0, THROTTLED_QUEUE_BYTES_MAX};
use crate::mapping::{self, Publication};
use crate::namespace::Namespace;
use crate::queues::{Entry, Options};
use crate::receipts::Origin;
use crate::retained::{self, Provenance};
use crate::subscriptions::Subscription;
use crate::trie::Search;
use crate::{input, paging, presences};
use base::Mono;
use bytes::Bytes;
use service::{Env, Growth, Received};
use std::collections::BTreeMap;
use std::sync::Arc;

/// How many properties of a message are converted in one step of a [`Budget`].
const PROPERTIES_PER_STEP: usize = 8;

/// A holder gets one copy, however many of its subscriptions match.
struct Target {
    subscription: Arc<Subscription>,
    options: Options,
}

enum Stage {
    Matching { publication: Publication, publisher: Option<u64> },
    Queueing { body: u64 },
}

/// One message can take many slices.
#[derive(Default)]
pub(crate) struct Router {
    stage: Option<Stage>,
    /// The current message is from `system`, and not from the log.
    is_system: bool,
    /// Of the current message from the log, in Unix milliseconds.
    publish_time_ms: u64,
    search: Search,
    /// By holder.
    targets: BTreeMap<u64, Target>,
}

impl Router {
    pub(crate) fn is_between_messages(&self) -> bool {
        self.stage.is_none()
    }

    /// The number of messages that are completely routed.
    pub(crate) fn routed(&self, ns: &Namespace) -> u64 {
        ns.log.received - ns.log.unrouted() as u64 - u64::from(self.stage.is_some() && !self.is_system)
    }

    pub(crate) fn has_work(&self, ns: &Namespace, now: Mono) -> bool {
        let waits_for_state = ns.checkpoints.is_writing
            || ns.checkpoints.is_stalled(now)
            || ns.receipts.needs_checkpoint()
            || paging::holds_back_routing(ns);
        self.stage.is_some()
            || ns.system.queue_bytes > 0
            || (ns.log.unrouted() > 0 && !waits_for_state && !ns.log.is_held_back() && !ns.log.is_searching())
    }

    pub(crate) fn advance(&mut self, ns: &mut Namespace, budget: &mut Budget, env: &mut dyn Env) {
        let now = env.now().mono;
        ns.log.awaits_memory = false;
        ns.log.awaits_dispatch = false;
        // A slice that continues a message ends with it, so that a checkpoint can start.
        let continues = self.stage.is_some();
        let end = ns.barrier.position().filter(|_| !continues);
        while budget.remains() && self.has_work(ns, now) && end.is_none_or(|end| self.routed(ns) < end) {
            if continues && self.stage.is_none() {
                break;
            }
            if ns.wills.remove_outdated(budget, env) {
                continue;
            }
            if ns.queues.holders.is_over_limit() {
                ns.queues.trim(env.now().wall_ms, budget);
                continue;
            }
            self.stage = match self.stage.take() {
                None => self.start(ns, budget, env),
                Some(Stage::Matching { publication, publisher }) => {
                    self.find_targets(ns, publication, publisher, budget)
                }
                Some(Stage::Queueing { body }) => {
                    if let Some((holder, target)) = self.targets.pop_first() {
                        enqueue(ns, holder, target, body, budget, now);
                    }
                    if self.targets.is_empty() {
                        ns.queues.release_body(body);
                    }
                    (!self.targets.is_empty()).then_some(Stage::Queueing { body })
                }
            };
        }
    }

    fn start(&mut self, ns: &mut Namespace, budget: &mut Budget, env: &mut dyn Env) -> Option<Stage> {
        budget.spend(1);
        self.is_system = ns.system.queue_bytes > 0;
        if let Some(publication) = ns.system.pop() {
            if ns.lacks_queue_memory(env) {
                return None;
            }
            self.search.start();
            return Some(Stage::Matching { publication, publisher: None });
        }
        if let Some(client) = ns.barrier.preceding(&ns.log) {
            input::end_hold(ns, client);
            input::process(ns, client, budget, env);
            return None;
        }
        ns.log.awaits_memory = lacks_memory(ns, env);
        ns.log.awaits_dispatch = is_ahead_of_dispatch_rate(ns, env);
        if ns.log.is_held_back() {
            return None;
        }
        let received = ns.log.take(ns.queues.next_id())?;
        budget.spend_on_bytes(received.message.size());
        budget.spend(received.message.properties.len() / PROPERTIES_PER_STEP);
        let origin = mapping::origin(&received.message);
        if origin.is_some_and(|origin| !record_receipt(ns, origin, &received)) {
            return None;
        }
        let publish_time_ms = received.publish_time_ms;
        self.publish_time_ms = publish_time_ms;
        let may_be_late = received.is_replicated || (ns.log.predates_state(&received) && env.has_primary());
        let publisher = mapping::publisher(&received.message);
        let status_time_ms = mapping::status_time_ms(&received.message, publish_time_ms);
        let late_will = mapping::late_will(&received.message);
        if late_will.is_some_and(|will| presences::is_outdated(&received.message, will.connected_at_ms, env)) {
            return None;
        }
        if ns.presences.record(&received.message, budget, env) {
            ns.log.keep_last();
        }
        let statuses = ns.wills.statuses_of(&received.message, publish_time_ms);
        let Some(publication) = Publication::new(received) else {
            ns.counters.skipped += 1;
            return None;
        };
        if publication.retain {
            budget.spend_on_indexed_row(&publication.topic);
            ns.log.keep_last();
            let mut provenance = Provenance { publish_time_ms, may_be_late, publisher, status_time_ms };
            if let Some(will) = late_will {
                provenance.publish_time_ms = retained::place_late_will(&publication.topic, will, env)?;
            }
            ns.retained.set(ns.queues.new_id(), &publication, provenance, env);
        }
        ns.wills.on_routed(statuses);
        self.search.start();
        Some(Stage::Matching { publication, publisher: origin.map(|origin| origin.session) })
    }

    fn find_targets(
        &mut self,
        ns: &mut Namespace,
        mut publication: Publication,
        publisher: Option<u64>,
        budget: &mut Budget,
    ) -> Option<Stage> {
        let Publication { qos, retain, .. } = publication;
        ns.subscriptions.trie.search(&mut self.search, &publication.topic, budget, |holder, subscription| {
            if subscription.no_local && publisher == Some(holder) {
                return;
            }
            let new = || Target { subscription: subscription.clone(), options: Options::default() };
            let options = &mut self.targets.entry(holder).or_insert_with(new).options;
            if subscription.group.is_some() {
                // The subscription of the member that gets the message applies later.
                options.qos = qos;
                options.retain = retain;
                return;
            }
            options.qos = options.qos.max(qos.min(subscription.qos));
            options.retain |= retain && subscription.retain_as_published;
            options.subscription_ids.extend(subscription.id);
        });
        if !self.search.is_done() {
            return Some(Stage::Matching { publication, publisher });
        }
        if self.targets.is_empty() {
            ns.counters.unmatched += u64::from(!self.is_system);
            return None;
        }
        if self.is_system {
            return Some(Stage::Queueing { body: ns.queues.add_body(publication, None) });
        }
        // A slice would keep its whole batch in memory.
        publication.payload = Bytes::copy_from_slice(&publication.payload);
        Some(Stage::Queueing { body: ns.queues.add_logged_body(publication, self.publish_time_ms) })
    }
}

/// A retained message of this service's own clients has been admitted already.
fn lacks_memory(ns: &Namespace, env: &dyn Env) -> bool {
    let adds_retained = |Received { is_own, message, .. }: &Received| {
        !is_own
            && mapping::is_retained(message)
            && retained::grows(message.key.as_deref().unwrap_or_default(), &message.payload, env)
    };
    (ns.queues.holders.has_backlog() || ns.log.peek().is_some_and(adds_retained))
        && !ns.log.peek().is_some_and(|next| retained::deletes(&next.message, env))
        && env.check_growth(Growth::Traffic).is_err()
}

/// Messages that a dispatch rate holds back wait in the log, because a full queue would drop them.
fn is_ahead_of_dispatch_rate(ns: &Namespace, env: &dyn Env) -> bool {
    ns.queues.holders.connected_bytes() > THROTTLED_QUEUE_BYTES_MAX && env.is_dispatch_throttled()
}

/// Returns false for a further copy of a QoS 2 message.
fn record_receipt(ns: &mut Namespace, origin: Origin, received: &Received) -> bool {
    let is_numbered = origin.packet_id != 0 && received.is_from_service;
    // A single shard has all receipts. It records the sequence ids for the shards that may be added.
    if is_numbered && !ns.receipts.sequences.record(received) && !ns.peers.shard.is_alone() {
        return false;
    }
    // In the other cases, no PUBREL separates two uses of a packet identifier.
    let session = ns.sessions.get(origin.session).filter(|session| session.is_persistent() || session.client.is_some());
    let Some(session) = session.filter(|_| origin.packet_id != 0 && !received.is_replicated) else { return true };
    ns.log.keep_last();
    if ns.receipts.contains(origin, &received.message) {
        // The session may be gone in a replay.
        ns.checkpoints.request();
        return false;
    }
    ns.receipts.insert(origin, &received.message, session.is_persistent());
    true
}

fn enqueue(ns: &mut Namespace, holder: u64, target: Target, body: u64, budget: &mut Budget, now: Mono) {
    budget.spend(2);
    let (is_connected, is_persistent) = if let Some(session) = ns.sessions.get(holder) {
        session.client.into_iter().for_each(|client| ns.connections.wake(client));
        (session.client.is_some(), session.is_persistent())
    } else {
        ns.groups.wake(holder);
        let Some(group) = ns.groups.get(holder) else { return };
        (!group.connected.is_empty(), !group.persistent.is_empty())
    };
    let is_qos_0 = target.options.qos == 0;
    if is_connected && let Some(queue) = ns.queues.queue(holder) {
        let limit = if is_qos_0 { QUEUE_BYTES_MAX_QOS_0 } else { QUEUE_BYTES_MAX };
        ns.congestion.observe(holder, &target.subscription, queue, limit, now);
        if is_qos_0 && queue.bytes >= limit {
            return ns.queues.count_drops(holder, 1);
        }
    }
    if is_connected || !is_qos_0 {
        let is_durable = is_persistent && !is_qos_0;
        ns.queues.push(Entry { holder, body, options: target.options, slot: None, is_durable }, budget);
    }
}
