//! Exchanges cancellations and reschedules with the other regions of a replicated topic.
//!
//! **Invariants**
//! - I1  another region's edits are confirmed only once they are saved here.
//! - I2  an edited entry is not trimmed, which would drop its edit, before every region has applied the edit.
//!
//! **Out of scope**  Paging and retries (`storage/index/src/delay/sync.rs`).

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::delayed::admin::acknowledge;
use crate::log::TopicLog;
use crate::replication::replicated::{send_sync, send_sync_reply};
use base::{Mono, Position, RegionName};
use link::cursors::OriginLookup;
use managed::{SetName, TrimHolder};
use std::collections::BTreeMap;
use storage_index::delay::{DelayStore, Edit, EditFrame, EditSender};

/// The state of the exchange with each region.
#[derive(Debug, Default)]
pub(super) struct EditExchange {
    senders: BTreeMap<RegionName, EditSender>,
    /// The confirmations that wait for a save of this count of changes, with their links (I1).
    unsaved: BTreeMap<RegionName, (u64, u64, EditFrame)>,
    /// The first position that is kept from trimming (I2).
    kept_from: Option<Position>,
    /// Edits that could not be passed on or applied, because the entry's position in the other region is no longer known.
    pub(super) unmapped: u64,
}

fn find(origin: Position, log: &TopicLog) -> OriginLookup {
    match log.copy_role() {
        None => log.state().origin_index.find(origin),
        Some(role) if !role.is_primary && origin > log.chain().last_stored() => OriginLookup::Before(None),
        Some(_) => OriginLookup::At(origin),
    }
}

impl EditExchange {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.senders.values().filter_map(EditSender::next_deadline).min()
    }

    /// Whether a region has all edits that were made here until this time.
    pub(super) fn has_confirmed(&self, region: &RegionName, until: Mono) -> bool {
        self.senders.get(region).is_none_or(|sender| sender.has_confirmed(until))
    }

    /// Sends the edits that are due.
    pub(super) fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let log = &mut path.log;
        let links = &path.replication.links;
        let edited = log.with_delays(|index, _| index.take_edited());
        let is_loading = log.delays().is_loading();
        let has_edits =
            log.delays().has_edits() || (is_loading && log.ledger().store().attached(SetName::DelayEdits).is_some());
        let is_served = |region: &RegionName| has_edits && !links.declined.contains(region);
        self.senders.retain(|region, _| is_served(region) && log.settings().remote_regions.contains(region));
        for region in log.settings().remote_regions.iter().filter(|region| is_served(region)) {
            let sender = self.senders.entry(region.clone()).or_default();
            edited.iter().for_each(|position| sender.queue(*position));
            let link = links.out.get(region).and_then(|link| link.sender.as_ref()?.streaming_link());
            let origin_of = |local| {
                let origin =
                    if log.copy_role().is_some() { Some(local) } else { log.state().origin_index.origin_of(local) };
                self.unmapped += u64::from(origin.is_none());
                origin
            };
            if let Some((frame, link)) =
                sender.poll(link.filter(|_| !is_loading), log.delays(), origin_of, env.now.mono).zip(link)
            {
                send_sync(env.out, region, link, frame.encode());
            }
        }
        let first = self.senders.values().filter_map(EditSender::first_unconfirmed).min();
        if std::mem::replace(&mut self.kept_from, first) != first {
            let after = first.map_or(Position::LATEST, Position::previous);
            log.hold_trim(env.now, TrimHolder::Delay, after); // I2
        }
    }

    /// Handles a frame on either link with a region. The sender repeats edits that get no response.
    pub(super) fn handle_frame(
        &mut self,
        from: &RegionName,
        link: u64,
        frame: EditFrame,
        store: &mut DelayStore,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        match frame {
            EditFrame::Confirmed { request, missing } => {
                if let Some(sender) = self.senders.get_mut(from) {
                    sender.handle_confirmed(request, &missing, env.now.mono);
                }
            }
            EditFrame::Edits { .. } if path.log.delays().is_loading() || !env.core.is_format_6_enabled() => (),
            EditFrame::Edits { request, edits } => {
                let confirmed = EditFrame::Confirmed { request, missing: self.apply(edits, path, env) };
                if path.log.delays().has_unsaved_edits() {
                    store.request_save();
                    self.unsaved.insert(from.clone(), (path.log.delays().changes(), link, confirmed)); // I1
                } else {
                    send_sync_reply(env.out, from, link, confirmed.encode());
                }
            }
        }
    }

    /// Applies edits, and returns the origin positions of those whose entries may still arrive.
    fn apply(&mut self, edits: Vec<(Position, Edit)>, path: &mut DataPath, env: &mut TopicEnv<'_>) -> Vec<Position> {
        let log = &mut path.log;
        let mut missing = Vec::new();
        let mut cancelled = Vec::new();
        env.out.work.add(edits.len() as u64);
        for (origin, edit) in edits {
            match find(origin, log) {
                OriginLookup::At(local) if log.chain().contains(local) => {
                    let is_new = log.with_delays(|index, _| index.merge(local, edit));
                    cancelled.extend((is_new && edit == Edit::Cancelled).then_some(local));
                }
                OriginLookup::Before(None) => missing.push(origin),
                OriginLookup::Within(..) => self.unmapped += 1,
                OriginLookup::At(_) | OriginLookup::Before(Some(_)) => (),
            }
        }
        // An exact copy gets the primary's acknowledgements.
        if !path.log.is_copy_standby() {
            acknowledge(&cancelled, path, env);
        }
        missing
    }

    /// The index is durable as of this count of changes.
    pub(super) fn handle_saved(&mut self, changes: u64, env: &mut TopicEnv<'_>) {
        for (to, (_, link, confirmed)) in self.unsaved.extract_if(.., |_, (included, ..)| *included <= changes) {
            send_sync_reply(env.out, &to, link, confirmed.encode());
        }
    }
}
