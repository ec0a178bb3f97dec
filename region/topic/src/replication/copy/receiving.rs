//! A standby's side: it stores the updates of a topic's progress, and keeps a subscription for each copied cursor.

use super::update::Update;
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::own_cursor::is_own_cursor;
use crate::replication::links::send;
use crate::subscriptions::Subscriptions;
use crate::subscriptions::creation::make_subscription;
use api::client::Durability;
use base::{Mono, RegionName, SubscriptionName};
use context::BrokerContext;
use link::copy::channel::{ChannelReceiver, Chunk, MessageEnd};
use managed::{Cursor, CursorError, Imported};
use std::collections::VecDeque;
use std::time::Duration;
use subscription::env::SubId;
use wire::region::RegionFrame;

/// Topics are not told of new schemas.
const SCHEMA_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The attempt then ends, because the primary may have deleted the schema before it was sent.
const SCHEMA_WAIT_MAX: Duration = Duration::from_secs(5);

/// An announced schema that this region's metadata lacks.
#[derive(Clone, Copy, Debug)]
struct AwaitedSchema {
    version: u64,
    poll_at: Mono,
    until: Mono,
}

/// One attempt of the primary's link.
#[derive(Debug)]
struct Attempt {
    primary: RegionName,
    link: u64,
    channel: ChannelReceiver,
    /// The updates that are being written, each with the context of its write.
    storing: VecDeque<(u64, MessageEnd)>,
    /// The last one that the log has stored, until the topic's record and its schema are stored too.
    stored: Option<MessageEnd>,
    schema: Option<AwaitedSchema>,
}

impl Attempt {
    fn confirm(&self, env: &mut TopicEnv<'_>) {
        let payload = self.channel.confirmation().encode().into();
        send(env.out, &self.primary, RegionFrame::AckSyncReply { link: self.link, payload });
    }
}

#[derive(Debug, Default)]
pub(crate) struct Receiving(Option<Attempt>);

/// What the other components must do after an update.
#[derive(Debug, Default)]
pub(crate) struct Followed {
    /// They are new, or their cursors have changed.
    pub subscriptions: Vec<SubId>,
    pub needs_checkpoint: bool,
}

impl Receiving {
    /// Called when the primary has opened an attempt of its link. A repeated request changes nothing.
    pub(crate) fn begin(&mut self, primary: &RegionName, link: u64) {
        if self.0.as_ref().is_none_or(|attempt| attempt.link != link) {
            let channel = ChannelReceiver::default();
            let primary = primary.clone();
            self.0 = Some(Attempt { primary, link, channel, storing: VecDeque::new(), stored: None, schema: None });
        }
    }

    /// Called when the connection to a region has ended. Its next process may use the same numbers for its links.
    pub(crate) fn forget(&mut self, region: &RegionName) {
        self.0.take_if(|attempt| attempt.primary == *region);
    }

    /// # Errors
    /// The reason why the link must begin again.
    pub(crate) fn handle_chunk(
        &mut self,
        (from, link): (&RegionName, u64),
        chunk: &Chunk,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> Result<Followed, String> {
        let attempt = self.0.as_mut().filter(|attempt| attempt.primary == *from && attempt.link == link);
        let attempt = attempt.ok_or("this attempt has no receiver any more")?;
        if let Some(schema) = attempt.schema.filter(|schema| schema.until <= env.now.mono) {
            return Err(format!("schema version {} has not arrived", schema.version));
        }
        let Some(message) = attempt.channel.handle_chunk(chunk) else {
            attempt.confirm(env);
            return Ok(Followed::default());
        };

        let Update { header, cursors, producers } = Update::decode(message).ok_or("an update cannot be read")?;
        // A new copy never gets the entries that the primary had removed.
        let last = log.chain().last_stored();
        if let Some(view) = header.view.filter(|view| view.end > last.max(view.state.dropped)) {
            return Err(format!("an update refers to entry {}, but the log ends at {last}", view.end));
        }
        let required = header.announced.into_iter().map(super::update::Announcement::into_cursor).collect();
        let changes = Some(&cursors[..]).filter(|changes| !changes.is_empty());
        let (ctx, imported) = match log.import_progress(env.now, header.view, changes, required, &header.other_logs) {
            Ok(started) => started,
            Err(CursorError::Busy { .. }) => return Ok(Followed::default()), // The primary repeats the chunk.
            Err(error) => return Err(error.to_string()),
        };
        attempt.storing.push_back((ctx, attempt.channel.accept()));

        if let Some(version) = header.schema.filter(|version| !has_schema(*version, log, env.core)) {
            let now = env.now.mono;
            attempt.schema =
                Some(AwaitedSchema { version, poll_at: now + SCHEMA_POLL_INTERVAL, until: now + SCHEMA_WAIT_MAX });
        }
        if header.identity.is_some_and(|identity| identity.get() != log.record().identity()) {
            log.update_record(env, |record| record.identity = header.identity);
        }

        // A failover has lost the termination.
        if header.view.is_some_and(|view| !view.state.is_terminated) && log.is_terminated_durably() {
            log.undo_termination(env);
        }

        let mut needs_checkpoint = !producers.is_empty() && log.adopt_producer_state(&producers);
        for name in imported.deleted.values() {
            needs_checkpoint |= log.record_deleted_in_tenure(name);
        }
        Ok(Followed { subscriptions: follow_cursors(&imported, log, subs, env), needs_checkpoint })
    }

    /// The write with this context is durable.
    pub(crate) fn handle_stored(&mut self, ctx: u64, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(attempt) = &mut self.0 else { return };
        if let Some((_, message)) = attempt.storing.pop_front_if(|(awaited, _)| *awaited == ctx) {
            attempt.stored = Some(message);
            self.confirm_stored(log, env);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let schema = self.0.as_ref()?.schema?;
        Some(schema.poll_at).filter(|at| *at <= schema.until)
    }

    pub(crate) fn confirm_stored(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(attempt) = &mut self.0 else { return };
        attempt.schema.take_if(|schema| has_schema(schema.version, log, env.core));
        if let Some(schema) = &mut attempt.schema {
            schema.poll_at = env.now.mono + SCHEMA_POLL_INTERVAL;
        } else if let Some(message) = attempt.stored.take_if(|_| log.is_record_stored()) {
            attempt.channel.record_stored(message);
            attempt.confirm(env);
        }
    }
}

/// A later erasure keeps the version from being stored.
fn has_schema(version: u64, log: &TopicLog, core: &BrokerContext) -> bool {
    let mut later = core.schemas.versions(log.name()).into_iter().flat_map(|versions| versions.range(version..));
    later.any(|(own, stored)| *own == version || stored.is_erasure())
}

/// Creates and removes subscriptions. Returns those whose cursors are new or have changed.
fn follow_cursors(
    imported: &Imported,
    log: &mut TopicLog,
    subs: &mut Subscriptions,
    env: &mut TopicEnv<'_>,
) -> Vec<SubId> {
    for name in imported.deleted.values() {
        if let Some(id) = subs.sub_named(name) {
            subs.end_subscription(id, log, env);
        }
    }

    let mut followed = Vec::new();
    for cursor in &imported.created {
        let name = log.ledger().cursor(*cursor).map(Cursor::name).filter(|name| !is_own_cursor(log.name(), name));
        let name = name.and_then(|name| SubscriptionName::parse(name).ok());
        let Some(name) = name else { continue };
        // A reader's subscription may have that name.
        if let Some(id) = subs.by_name.get(&name).copied() {
            subs.end_subscription(id, log, env).inspect(|volatile| log.delete_own_cursor(env.now, *volatile));
        }
        let id = subs.fresh_id();
        subs.insert(make_subscription(id, name, *cursor, Durability::Durable, log), log, env.core);
        followed.push(id);
    }
    let changed = imported.changed.iter().filter_map(|cursor| subs.of_cursor(log.ledger(), *cursor));
    followed.extend(changed.map(subscription::Subscription::id));
    followed
}
