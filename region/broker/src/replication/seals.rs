//! Compares the seals of this shard's evicted topics with those in other regions, and loads the topics that differ (ADR 0074).
//!
//! A request has a page of topics, and reaches every shard of the other region. Each responds for the topics that it owns. An empty
//! request shows whether that region has restarted.
//!
//! **Invariants**
//! - I1  a response from an unknown process makes all seals of its region unconfirmed, because it may run on old disks.
//! - I2  at most [`SYNCING_MAX`] topics that were loaded for a region wait for it, so a rebuild does not fill the memory.
//! - I3  while a region is not connected, only a shortage of storage loads the topics that keep entries for it.
//!
//! **Out of scope**  What a confirmed seal means (`topics::comparisons`).
//!
//! **Tests**  `topic_tests/eviction/replicated.rs`.

pub(crate) mod drains;
mod messages;

use crate::maintenance::evicted::OPENING_MAX;
use crate::router::TopicRouter;
use crate::topics::Topics;
use crate::topics::comparisons::Comparison;
use base::{Domain, Mono, NamespaceName, NodeId, OwnerId, RegionName, TopicName, earliest};
use context::BrokerContext;
use membership::Owner;
use messages::{Message, Request, Response};
use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU64;
use std::time::Duration;

const STEP_INTERVAL: Duration = Duration::from_millis(5);
/// While the only work is waiting: for the sweep, an owner, a response or a topic that catches up.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const LISTED_PER_STEP: usize = 2_000;
/// A listing pauses while this many topics wait.
const WAITING_MAX: usize = 8_000;
/// Requests are control frames, which must not delay a lease for long: each takes about 40 KB.
const PAGE_TOPICS: usize = 1_000;
const REQUESTS_MAX: usize = 4;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// A topic is loaded after this many requests without a response. A region of an older version gives none.
const ATTEMPTS_MAX: u32 = 30;
const SYNCING_MAX: usize = 1_024;
/// Longer than a topic needs to give a standby up.
const SYNC_TIMEOUT: Duration = Duration::from_secs(40);
/// Between two empty requests. Unused listings are dropped then.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// Between two checks for a shortage of storage (I3).
const SHORTAGE_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Debug)]
struct Awaited {
    name: TopicName,
    seal: NonZeroU64,
    attempts: u32,
}

#[derive(Debug)]
struct Page {
    /// `None` once a shard has responded for the topic.
    topics: Vec<Option<Awaited>>,
    expires_at: Mono,
}

/// The exchange with one region.
#[derive(Debug, Default)]
struct Exchange {
    pages: BTreeMap<u64, Page>,
    /// The process of each of the region's shards (I1).
    processes: BTreeMap<NodeId, u64>,
    to_load: VecDeque<TopicName>,
    /// Each with its timeout (I2).
    syncing: Vec<(OwnerId, Mono)>,
    probe_at: Mono,
    shortage_check_at: Mono,
}

#[derive(Debug, Default)]
pub(crate) struct Seals {
    exchanges: BTreeMap<RegionName, Exchange>,
    /// Identifies this process; 0 until its first response.
    process: u64,
    due: Option<Mono>,
    paused_until: Mono,
}

impl Seals {
    pub(crate) fn next_deadline(&self, topics: &Topics) -> Option<Mono> {
        earliest(self.due, topics.comparisons.next_deadline()).map(|at| at.max(self.paused_until))
    }

    pub(crate) fn step(&mut self, router: &mut TopicRouter<'_>) {
        self.paused_until = router.now.mono + STEP_INTERVAL;
        self.due = None;
        router.topics.comparisons.has_work = false;
        let regions: Vec<RegionName> = router.topics.comparisons.regions.keys().cloned().collect();
        self.exchanges.retain(|region, _| regions.contains(region));
        for region in regions {
            let exchange = self.exchanges.entry(region.clone()).or_default();
            self.due = earliest(self.due, exchange.step(&region, router));
        }
        if drains::advance_all(router) {
            self.due = earliest(self.due, Some(router.now.mono + POLL_INTERVAL));
        }
    }

    /// Called when a region connects, disconnects, or has announced a loss of data.
    pub(crate) fn compare_again(&mut self, region: &RegionName, topics: &mut Topics) {
        topics.comparisons.compare_again(region);
        if let Some(exchange) = self.exchanges.get_mut(region) {
            exchange.pages.clear();
            exchange.to_load.clear();
        }
    }

    pub(crate) fn receive(&mut self, from: &RegionName, message: &[u8], router: &mut TopicRouter<'_>) {
        match Message::decode(message) {
            Some(Message::Request(request)) => {
                if self.process == 0 {
                    self.process = router.topics.random_number("seals") ^ router.now.wall_ms;
                }
                let process = self.process.wrapping_add(router.topics.comparisons.rebuilds);
                let response = request.respond(from, process, router);
                Message::Response(response).send(from, router);
            }
            Some(Message::Response(response)) if response.to == router.core.options.node => {
                self.handle_response(from, &response, router);
            }
            Some(Message::Response(_)) | None => (),
        }
    }

    fn handle_response(&mut self, region: &RegionName, response: &Response, router: &mut TopicRouter<'_>) {
        let Some(exchange) = self.exchanges.get_mut(region) else { return };
        let is_known = exchange.processes.insert(response.from, response.process) == Some(response.process);
        if !is_known {
            return self.compare_again(region, router.topics); // I1
        }
        let Topics { comparisons, evicted, .. } = &mut *router.topics;
        let Some(comparison) = comparisons.regions.get_mut(region) else { return };
        if response.request <= comparisons.last_request {
            comparison.last_response = comparison.last_response.max(response.request);
        }
        let Some(page) = exchange.pages.get_mut(&response.request) else { return };

        let equal = response.equal.iter().map(|index| (*index, true));
        for (index, is_equal) in equal.chain(response.different.iter().map(|index| (*index, false))) {
            let Some(Awaited { name, seal, .. }) = page.topics.get_mut(index).and_then(Option::take) else { continue };
            // The topic may have been loaded and evicted again meanwhile.
            if evicted.get(&name).and_then(|topic| topic.summary.seal_with(&name, region, router.core)) != Some(seal) {
                continue;
            }
            if is_equal {
                comparison.remove_unconfirmed(&name);
            } else if let Some(number) = router.core.region_number(region) {
                evicted.remove_seal(&name, number);
                exchange.to_load.push_back(name);
            }
        }
        if page.topics.iter().all(Option::is_none) {
            exchange.pages.remove(&response.request);
        }
        comparisons.has_work = true;
    }
}

fn comparison_with<'a>(region: &RegionName, topics: &'a mut Topics) -> &'a mut Comparison {
    topics.comparisons.regions.entry(region.clone()).or_default()
}

fn is_short_of_storage(namespace: &NamespaceName, core: &BrokerContext) -> bool {
    core.storage_shortage(namespace.tenant(), true).is_some()
}

impl Exchange {
    /// Returns when to call it again.
    fn step(&mut self, region: &RegionName, router: &mut TopicRouter<'_>) -> Option<Mono> {
        let now = router.now.mono;
        let is_up = router.core.is_region_up(region);
        let is_probe_due = self.probe_at <= now;
        if is_probe_due {
            self.review_listings(region, router);
            if comparison_with(region, router.topics).listings.is_empty() {
                router.topics.comparisons.regions.remove(region);
                return None;
            }
        }
        self.expire_pages(region, router);
        let has_listed = self.list_next(region, router);
        let has_taken = self.take_from_queue(region, router);
        let needs_response = std::mem::take(&mut comparison_with(region, router.topics).needs_response);
        if is_up && (is_probe_due || needs_response) {
            self.send_page(region, Vec::new(), router);
        }
        self.load_next(region, router);

        let comparison = comparison_with(region, router.topics);
        let is_listing = is_up && !comparison.incomplete.is_empty();
        if has_listed || has_taken {
            Some(now)
        } else if is_listing || !self.to_load.is_empty() {
            Some(now + POLL_INTERVAL)
        } else {
            self.pages.values().map(|page| page.expires_at).chain([self.probe_at]).min()
        }
    }

    /// Drops the listings that no topic needs, and begins those again that a shortage of storage needs (I3).
    fn review_listings(&mut self, region: &RegionName, router: &mut TopicRouter<'_>) {
        let now = router.now.mono;
        let core = &*router.core;
        let is_first = self.probe_at == Mono::default();
        self.probe_at = now + PROBE_INTERVAL;
        let Topics { comparisons, evicted, .. } = &mut *router.topics;
        let comparison = comparisons.regions.entry(region.clone()).or_default();
        let is_moving = |namespace| core.directory.primary(namespace).is_some_and(|record| record.to.is_some());
        let unused = comparison.listings.keys().filter(|name| evicted.namespace(name).is_none() && !is_moving(name));
        for namespace in unused.filter(|_| !is_first).cloned().collect::<Vec<_>>() {
            comparison.listings.remove(&namespace);
            comparison.incomplete.remove(&namespace);
            comparison.reopened.remove(&namespace);
        }

        if !core.is_region_up(region) && self.shortage_check_at <= now {
            self.shortage_check_at = now + SHORTAGE_INTERVAL;
            let short = comparison.listings.keys().filter(|namespace| is_short_of_storage(namespace, core));
            comparison.incomplete.extend(short.cloned());
        }
    }

    /// Puts the topics without a response at the end of the queue.
    fn expire_pages(&mut self, region: &RegionName, router: &mut TopicRouter<'_>) {
        let now = router.now.mono;
        let comparison = comparison_with(region, router.topics);
        for (request, page) in self.pages.extract_if(.., |_, page| page.expires_at <= now) {
            let is_awaited = page.topics.is_empty() && request > comparison.last_response;
            comparison.needs_response |= is_awaited && comparison.is_awaiting_response();
            comparison.queue.extend(page.topics.into_iter().flatten().map(|topic| (topic.name, topic.attempts + 1)));
        }
    }

    /// Visits the next topics of the directory. True if it has.
    fn list_next(&mut self, region: &RegionName, router: &mut TopicRouter<'_>) -> bool {
        let is_up = router.core.is_region_up(region);
        let waiting = comparison_with(region, router.topics).queue.len() + self.to_load.len();
        if waiting >= WAITING_MAX || !router.topics.sweep.has_read_summaries() {
            return false;
        }
        let mut budget = LISTED_PER_STEP;
        let incomplete = comparison_with(region, router.topics).incomplete.iter().take(budget).cloned();
        for namespace in incomplete.collect::<Vec<_>>() {
            if budget == 0 {
                break;
            }
            if is_up || is_short_of_storage(&namespace, router.core) {
                budget -= list_page(&namespace, region, budget, router);
            } else {
                // No listing counts while the region is away, and all begin again when it is back.
                comparison_with(region, router.topics).incomplete.remove(&namespace);
                budget -= 1;
            }
        }
        budget < LISTED_PER_STEP
    }

    /// Sends the next page, and queues the topics that have no seal for loading. True if it has taken any topic.
    fn take_from_queue(&mut self, region: &RegionName, router: &mut TopicRouter<'_>) -> bool {
        let core = &*router.core;
        let is_up = core.is_region_up(region);
        let pages = self.pages.values().filter(|page| !page.topics.is_empty()).count();
        let Topics { comparisons, evicted, .. } = &mut *router.topics;
        let comparison = comparisons.regions.entry(region.clone()).or_default();
        if pages >= REQUESTS_MAX || comparison.queue.is_empty() {
            return false;
        }

        let mut page = Vec::new();
        for _ in 0..PAGE_TOPICS {
            let Some((name, attempts)) = comparison.queue.pop_front() else { break };
            // The background loader takes the topics that have no summary.
            let Some(topic) = evicted.get(&name).filter(|_| comparison.is_unconfirmed(&name)) else { continue };
            let Some((_, replica)) = topic.summary.replicas(core).find(|(own, _)| *own == region) else { continue };
            match topic.summary.seal_with(&name, region, core).filter(|_| attempts < ATTEMPTS_MAX) {
                _ if !is_up && !replica.keeps_entries() => comparison.remove_unconfirmed(&name),
                Some(seal) if is_up => page.push(Awaited { name, seal, attempts }),
                _ => self.to_load.push_back(name),
            }
        }
        base::release_if_empty(&mut comparison.queue);
        if !page.is_empty() {
            self.send_page(region, page, router);
        }
        true
    }

    fn send_page(&mut self, region: &RegionName, topics: Vec<Awaited>, router: &mut TopicRouter<'_>) {
        let number = router.topics.comparisons.next_request(router.now);
        let request = Request::new(router.core.options.node, number, topics.iter().map(|one| (&one.name, one.seal)));
        Message::Request(request).send(region, router);
        let expires_at = router.now.mono + RESPONSE_TIMEOUT;
        self.pages.insert(number, Page { topics: topics.into_iter().map(Some).collect(), expires_at });
    }

    /// I2
    fn load_next(&mut self, region: &RegionName, router: &mut TopicRouter<'_>) {
        if self.to_load.is_empty() {
            return base::release_if_empty(&mut self.to_load);
        }
        let now = router.now.mono;
        let mut opening = 0;
        router.with_table(|topics, env| {
            self.syncing.retain(|(slot, until)| {
                let Some(topic) = topics.by_slot.get(slot).filter(|_| now < *until) else { return false };
                opening += usize::from(topic.is_loading());
                topic.is_loading() || !topic.is_replicated_to(region, env)
            });
        });
        let room = OPENING_MAX.saturating_sub(opening).min(SYNCING_MAX.saturating_sub(self.syncing.len()));
        for _ in 0..room {
            let Some(name) = self.to_load.pop_front() else { return };
            let is_needed = comparison_with(region, router.topics).is_unconfirmed(&name);
            if !is_needed || router.topics.evicted.get(&name).is_none() {
                continue;
            }
            match router.load_or_assign(&name) {
                Some(slot) => self.syncing.push((slot, now + SYNC_TIMEOUT)),
                None => self.to_load.push_back(name),
            }
        }
        router.topics.comparisons.has_work |= room > 0 && !self.syncing.is_empty();
    }
}

/// Continues a listing with at most `budget` topics, and returns how many it has visited.
fn list_page(namespace: &NamespaceName, region: &RegionName, budget: usize, router: &mut TopicRouter<'_>) -> usize {
    let Some(listing) = comparison_with(region, router.topics).listings.get_mut(namespace) else { return 0 };
    let mut after = listing.after.take();
    if after.is_none() {
        listing.digest = router.core.listing_digest(namespace);
    }
    let page = router.core.directory.topics_of(namespace, Domain::Persistent, after.as_deref(), budget);

    let mut visited: usize = 0;
    for name in &page {
        match router.core.owner_of(name) {
            // The listing begins again when the topic has an owner.
            Owner::Unowned if router.core.is_replicated(name) => {
                router.load_or_assign(name);
                break;
            }
            Owner::Local { .. } if !router.topics.has(name) => {
                comparison_with(region, router.topics).add_unconfirmed(name);
            }
            Owner::Local { .. } | Owner::Remote(_) | Owner::Unowned => (),
        }
        visited += 1;
    }
    if let Some(last) = visited.checked_sub(1).and_then(|index| page.get(index)) {
        after = Some(last.local().to_owned());
    }

    let comparison = comparison_with(region, router.topics);
    let is_complete = visited == page.len() && page.len() < budget;
    if is_complete {
        comparison.incomplete.remove(namespace);
    } else if let Some(listing) = comparison.listings.get_mut(namespace) {
        listing.after = after;
    }
    if is_complete { visited.max(1) } else { visited }
}
