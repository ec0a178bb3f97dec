//! The messages that compare seals, and a shard's response to a request.

use crate::router::TopicRouter;
use base::{Domain, NamespaceName, NodeId, RegionName, TopicName};
use membership::Owner;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;
use wire::region::RegionMessage;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Message {
    Request(Request),
    Response(Response),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Request {
    from: NodeId,
    number: u64,
    /// Runs of topics of one namespace, each with its local name and its seal.
    topics: Vec<(NamespaceName, Vec<(String, NonZeroU64)>)>,
}

/// It leaves out the topics that other shards own, and those whose summaries are not read yet.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Response {
    pub from: NodeId,
    /// Changes whenever the shard may have lost a replica.
    pub process: u64,
    pub to: NodeId,
    pub request: u64,
    /// Indexes of the request's topics.
    pub equal: Vec<usize>,
    pub different: Vec<usize>,
}

impl Message {
    /// `None` for a message of a newer version.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes).ok()
    }

    pub(super) fn send(&self, to: &RegionName, router: &mut TopicRouter<'_>) {
        // Names and numbers always serialise.
        let message = serde_json::to_vec(self).unwrap_or_default().into();
        router.out.send_message(to.clone(), router.core.options.region, RegionMessage::Seals { message });
    }
}

impl Request {
    pub(super) fn new<'a>(from: NodeId, number: u64, seals: impl Iterator<Item = (&'a TopicName, NonZeroU64)>) -> Self {
        let mut topics: Vec<(NamespaceName, Vec<_>)> = Vec::new();
        for (name, seal) in seals {
            let entry = (name.local().to_owned(), seal);
            match topics.last_mut() {
                Some((namespace, run)) if namespace == name.namespace() => run.push(entry),
                _ => topics.push((name.namespace().clone(), vec![entry])),
            }
        }
        Self { from, number, topics }
    }

    pub(super) fn respond(&self, region: &RegionName, process: u64, router: &mut TopicRouter<'_>) -> Response {
        let mut equal = Vec::new();
        let mut different = Vec::new();
        let all = self.topics.iter().flat_map(|(namespace, run)| run.iter().map(move |entry| (namespace, entry)));
        for (index, (namespace, (local, seal))) in all.enumerate() {
            let Ok(name) = TopicName::new(Domain::Persistent, namespace.clone(), local) else { continue };
            match has_seal(&name, region, *seal, router) {
                Some(true) => equal.push(index),
                Some(false) => different.push(index),
                None => (),
            }
        }
        Response { from: router.core.options.node, process, to: self.from, request: self.number, equal, different }
    }
}

/// Whether this region's replica has this seal with `region`; `None` if this shard does not know.
fn has_seal(name: &TopicName, region: &RegionName, seal: NonZeroU64, router: &mut TopicRouter<'_>) -> Option<bool> {
    let core = &*router.core;
    let topics = &*router.topics;
    if let Some(topic) = topics.evicted.get(name) {
        return Some(topic.summary.seal_with(name, region, core) == Some(seal));
    }
    if let Some(topic) = topics.slot_of(name).and_then(|slot| topics.by_slot.get(&slot)) {
        let own = match topic.closing_summary() {
            Some(summary) => summary.seal_with(name, region, core),
            None if topic.is_ready() => topic.path.replication.links.seal_with(region, &topic.path.log, core),
            None => None,
        };
        return Some(own == Some(seal));
    }
    match core.owner_of(name) {
        Owner::Remote(_) => None,
        _ if !core.directory.has_topic(name) => Some(false),
        Owner::Local { .. } => topics.sweep.has_read_summaries().then_some(false),
        Owner::Unowned => {
            router.load_or_assign(name);
            None
        }
    }
}
