//! Diagnostics: the trace of one message, and the dispatch state of one subscription.
//!
//! **Out of scope**  Reading the entry (`admin_reads`), its replicas in this region, which come from the metadata (`admin`).

use crate::TopicEnv;
use crate::admin::{Admin, EntryQuery, no_such_subscription};
use crate::call::reply::{fail, reply};
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::replication::links::{CURSOR_PREFIX, Links};
use api::admin_command::{AdminReply, FailureKind};
use api::insight::{MessageTrace, PublishInfo, ReplicationStatus};
use api::io::AdminId;
use base::{Position, RegionName, SubscriptionName};
use entry::EntryView;
use link::Forward;
use link::cursors::OriginLookup;
use managed::Entry;
use std::collections::BTreeMap;
use subscription::outflow::forward_to;
use wire::stored::StoredHead;

const TRIMMED_HINT: &str = "all its entries are newer; if the id belongs to this topic, every subscription acknowledged the message and \
     retention deleted it";
const FOREIGN_ID_HINT: &str = "another region issued this id, and the message is not replicated here yet, was deleted, or is too old to be \
     found by that id: ask that region";

impl Admin {
    /// `message_id` is an id that a client got, in this or another region.
    pub(crate) fn trace_message(
        &mut self,
        id: AdminId,
        message_id: Position,
        index: Option<u32>,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let first = path.log.chain().first();
        let last = path.log.chain().last_confirmed();
        let hint = match path.log.find_by_id(message_id) {
            OriginLookup::At(position)
                if let Some(reason) = path.log.hidden_reason(position)
                    && position <= last =>
            {
                return fail(env.out, id, FailureKind::NotFound, reason);
            }
            OriginLookup::At(position) if path.log.chain().contains(position) => {
                return self.start_query(id, EntryQuery::Trace { position, index }, position, 1, path, env);
            }
            _ if link::cursors::IdRange::of(message_id).is_none() => "no region issues such an id".to_owned(),
            // Ledger ids are shared by all topics, so the topic of a deleted ledger is unknown.
            OriginLookup::At(position) if position < first && position <= last => TRIMMED_HINT.to_owned(),
            OriginLookup::At(_) if path.log.chain().entries() == 0 => "it is empty".to_owned(),
            OriginLookup::At(_) => {
                format!("it has {first} to {last}; name the topic or the partition that issued this id")
            }
            OriginLookup::Before(_) | OriginLookup::Within(..) => FOREIGN_ID_HINT.to_owned(),
        };
        let reason = format!("Message not found: topic {} holds no entry {message_id}: {hint}", path.log.name());
        fail(env.out, id, FailureKind::NotFound, reason);
    }
}

pub(crate) fn respond_dispatch_state(
    id: AdminId,
    name: &SubscriptionName,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
) {
    match path.with_named(name, env, |sub, sub_env| sub.dispatch_status(sub_env)) {
        Some(found) => reply(env.out, id, AdminReply::Dispatching(Box::new(found))),
        None => no_such_subscription(id, name, &path.log, env),
    }
}

pub(crate) fn respond_trace(
    id: AdminId,
    position: Position,
    index: Option<u32>,
    entry: Option<&Entry>,
    path: &DataPath,
    env: &mut TopicEnv<'_>,
) {
    let DataPath { log, subs, replication, .. } = path;
    let Some((entry, publication)) = entry.and_then(|entry| Some((entry, publication(entry, log, env)?))) else {
        return fail(
            env.out,
            id,
            FailureKind::NotFound,
            format!("Message not found: entry {position} was just deleted"),
        );
    };
    let messages = publication.messages;
    if let Some(index) = index.filter(|index| *index >= messages) {
        let reason = format!("Message not found: entry {position} has {messages} messages, none of index {index}");
        return fail(env.out, id, FailureKind::NotFound, reason);
    }
    let regions = replication_states(entry, &publication, log, &replication.links);
    let ids = subs.by_id.values();
    let subscriptions =
        ids.map(|sub| (sub.name().to_string(), sub.entry_status(position, index, log.ledger(), log.txns()))).collect();
    let journey = MessageTrace { position, publication, regions, subscriptions };
    reply(env.out, id, AdminReply::Journey(Box::new(journey)));
}

fn replication_states(
    entry: &Entry,
    publication: &PublishInfo,
    log: &TopicLog,
    links: &Links,
) -> BTreeMap<String, ReplicationStatus> {
    let state = |region: &RegionName| match forward_to(entry, region) {
        Forward::Yes if publication.origin_position.is_some() => ReplicationStatus::Unknown,
        Forward::Yes if is_confirmed_by(region, entry.position, log, links) => ReplicationStatus::Confirmed,
        Forward::Yes => ReplicationStatus::Waiting,
        Forward::Skip => ReplicationStatus::Excluded,
    };
    let others = links.out.keys().map(|region| (region.to_string(), state(region)));
    others.chain(publication.origin_region.clone().map(|region| (region, ReplicationStatus::Origin))).collect()
}

/// The sender is ahead of its cursor; a suspended link has only the cursor.
fn is_confirmed_by(region: &RegionName, position: Position, log: &TopicLog, links: &Links) -> bool {
    let sender = links.out.get(region).and_then(|link| link.sender.as_ref());
    let is_link_cursor = |name: &str| name.strip_prefix(CURSOR_PREFIX) == Some(region.as_str());
    sender.is_some_and(|sender| position <= sender.resume().mark_delete)
        || log.ledger().cursors().iter().any(|(_, cursor)| is_link_cursor(cursor.name()) && cursor.is_acked(position))
}

fn publication(entry: &Entry, log: &TopicLog, env: &TopicEnv<'_>) -> Option<PublishInfo> {
    let head = StoredHead::decode(&entry.data.head).ok()?;
    let view = EntryView::of(&entry.data).unwrap_or_default();
    let region = head.origin.and_then(|origin| env.core.region_names.get(&origin.region));
    Some(PublishInfo {
        producer: String::from_utf8_lossy(&view.producer_name).into_owned(),
        sequence_id: view.sequence_id,
        published_at: view.publish_time_ms,
        stored_at: head.broker_timestamp_ms,
        deliver_at: view.deliver_at_ms.filter(|at| *at >= 0).map(|at| log.delays().due_ms(entry.position, Some(at))),
        messages: head.messages,
        bytes: entry.data.body.len() as u64,
        origin_position: head.origin.map(|origin| origin.position),
        origin_region: region.map(ToString::to_string),
    })
}
