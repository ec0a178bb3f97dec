//! A log whose standbys are exact copies (ADR 0065): this region's role, and the records that belong to it.
//!
//! **Invariants**
//! - I1  a loaded topic keeps its role. A move closes it, so a new primary opens the log as a new owner does after a crash.
//! - I2  nothing is trimmed before the primary's links have their cursors, or beyond what a standby's primary has removed.
//! - I3  a new primary continues above the offsets that it knows of, and above the gaps of the failovers since the log's last tenure.
//!
//! **Out of scope**  The entries of a standby (`copied_entries`), sending and receiving (`replication::copy`).
//!
//! **Tests**  `region/broker/src/topic_tests/copies.rs` checks I1, I2 and I3.

use crate::TopicEnv;
use crate::log::copied_entries::CopiedEntries;
use crate::log::requests::{Requester, Ticket};
use crate::log::{COMPACTION_CURSOR, TopicLog, origin_offset};
use crate::settings::CopyRole;
use api::properties::REPLICATED;
use base::{EntryData, Mono, Now, Position, RegionId, Tenure};
use bytes::Bytes;
use context::BrokerContext;
use context::primary::{Routing, is_served_everywhere};
use link::copy::ends;
use managed::{CursorError, ProgressRule, ProgressSide, RecordChange, TrimHolder};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use txn::participant::has_open_without_log;
use wire::region::CopyOffer;

/// Durable cursors of links are named by this prefix and the remote region.
pub const LINK_CURSOR_PREFIX: &str = "pulsar.repl.";

const TENURE_KEY: &[u8] = b"g";
const PRIMARY_KEY: &[u8] = b"p";
/// The tenure of the last failover whose transactions are recovered.
const RECOVERED_KEY: &[u8] = b"h";

/// A standby that has missed more failovers may publish a late transaction without its first entries.
const INHERITED_MAX: usize = 64;

/// Everything in the cursor ledger is copied, except what is listed here.
const PROGRESS: ProgressRule = ProgressRule { has_cursor: is_copied_cursor, has_record: is_copied_record };

fn is_copied_cursor(name: &str, properties: &BTreeMap<String, String>) -> bool {
    let is_internal = name.starts_with(LINK_CURSOR_PREFIX) || name == COMPACTION_CURSOR;
    let is_local = properties.get(REPLICATED).is_some_and(|value| value == "0") || is_served_everywhere(properties);
    !is_internal && !is_local
}

/// Each region derives the index of times from its own log.
fn is_copied_record(key: &[u8]) -> bool {
    let local = [
        PRIMARY_KEY,
        super::handed_over::KEY,
        super::tail::LATE_TXN_PREFIX,
        super::time_index::PREFIX,
        super::time_rule::MARK,
    ];
    !local.iter().any(|local| key.starts_with(local))
}

/// The part of a topic's progress that the primary keeps outside its cursor ledger. A standby stores it as an owner record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PrimaryState {
    /// The first entry that may belong to an open transaction.
    pub first_open: Option<Position>,
    pub trimmed: Position,
    /// The last entry that is trimmed or freed.
    pub dropped: Position,
    /// The same for its predecessors, if that is later. A copy never gets a freed ledger, but an older standby may still have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dropped_earlier: Option<Position>,
    /// The last entry that a truncation has deleted.
    pub truncated: Option<Position>,
    /// The end of the compacted log.
    pub horizon: Option<Position>,
    pub is_terminated: bool,
}

/// The primary's state, and where its log ended at that time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PrimaryView {
    pub state: PrimaryState,
    pub end: Position,
    pub end_offset: u64,
}

impl PrimaryView {
    /// No transaction is open at or before this position.
    pub(crate) fn decided(self) -> Position {
        self.state.first_open.map_or(self.end, Position::previous)
    }

    /// Without anything after this position.
    fn limited_to(self, last: Position) -> Self {
        let state = PrimaryState {
            trimmed: self.state.trimmed.min(last),
            dropped: self.state.dropped.min(last),
            dropped_earlier: self.state.dropped_earlier.map(|dropped| dropped.min(last)),
            truncated: self.state.truncated.filter(|truncated| *truncated <= last),
            horizon: self.state.horizon.map(|horizon| horizon.min(last)),
            first_open: self.state.first_open.filter(|first| *first <= last),
            is_terminated: false,
        };
        Self { state, end: self.end.min(last), end_offset: self.end_offset }
    }

    pub(crate) fn to_record(self) -> RecordChange {
        put(PRIMARY_KEY, &self)
    }
}

/// What a primary stores before the first entry of its tenure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct TenureStart {
    tenure: Tenure,
    primary: RegionId,
    /// The sum of the gaps that the log's offsets have skipped.
    gaps: u64,
    /// Of the earlier tenures. The entries may be trimmed.
    ends: Vec<Position>,
    /// See [`CopyOffer::inherited`].
    inherited: Vec<(Tenure, Position)>,
}

pub(super) fn put(key: &'static [u8], value: &impl Serialize) -> RecordChange {
    // Numbers always serialise.
    RecordChange::Put { key: Bytes::from_static(key), value: serde_json::to_vec(value).unwrap_or_default().into() }
}

#[derive(Debug)]
pub(super) struct LogCopy {
    pub(super) role: CopyRole,
    pub(super) entries: CopiedEntries,
    /// As of the last update that this region has had as a standby.
    pub(super) primary: Option<PrimaryView>,
    /// While late messages are judged: the entries that were added since the last check.
    pub(super) watched_adds: Option<Vec<EntryData>>,
    /// A standby may be reading the compacted log until then.
    compacts_after: Mono,
}

impl TopicLog {
    /// `None` unless the topic's standbys are exact copies (I1).
    pub fn copy_role(&self) -> Option<CopyRole> {
        self.copy.as_ref().map(|copy| copy.role)
    }

    pub(crate) fn is_copy_primary(&self) -> bool {
        self.copy_role().is_some_and(|role| role.is_primary)
    }

    pub(crate) fn is_copy_standby(&self) -> bool {
        self.copy_role().is_some_and(|role| !role.is_primary)
    }

    /// Whether the transactions that are open here may have ended before a failover.
    pub(crate) fn is_recovering(&self) -> bool {
        self.is_copy_primary() && self.awaits_commits()
    }

    /// False while the topic must keep its state, because another region is or may become the primary.
    pub(crate) fn may_change(&self, core: &BrokerContext) -> bool {
        self.copy_role()
            .is_none_or(|role| role.is_primary && core.producer_routing(self.name.namespace()) == Routing::Local)
    }

    /// I1
    pub(crate) fn must_reopen_for_role(&self, env: &TopicEnv<'_>) -> bool {
        let role = CopyRole::of(&self.name, &self.settings.remote_regions, env.core);
        self.copy_role() != role.filter(|role| self.copy.is_some() || !self.must_end_own_txns(*role))
    }

    /// A replica becomes a standby's copy only when this region's coordinators have ended their transactions in it. The committed
    /// entries are then part of its tail.
    fn must_end_own_txns(&self, role: CopyRole) -> bool {
        !role.is_primary && has_open_without_log(&self.ledger) && self.is_replica()
    }

    /// Whether the log has had a role, at any time.
    pub(super) fn was_copied(&self) -> bool {
        let has_record = |key| self.ledger.cursors().owner_record(key).is_some();
        let mut ledgers = self.ledger.store().record().ledgers_after(base::LedgerId(0));
        has_record(TENURE_KEY) || has_record(PRIMARY_KEY) || ledgers.any(|ledger| ledger.first.is_some())
    }

    /// Whether this region has written the log's last entries without a role, at positions that no other region has.
    pub(crate) fn is_replica(&self) -> bool {
        let last = self.ledger.chain().last_stored();
        let begun = self.decode_record::<TenureStart>(TENURE_KEY).map(|start| start.tenure);
        let copied = self.decode_record::<PrimaryView>(PRIMARY_KEY).map(|view| view.end.ledger.tenure());
        let is_own = last.ledger.region() == self.state.origin_index.own();
        match begun.max(copied) {
            Some(tenure) => is_own && last.ledger.tenure() > tenure,
            None => is_own || last == Position::EARLIEST || self.ledger.store().record().restored().is_some(),
        }
    }

    /// Called when the log begins to open.
    pub(super) fn take_copy_role(&mut self, env: &TopicEnv<'_>) {
        if let Some(former) = env.core.former_copies(self.name.namespace()) {
            self.ledger.context_mut().set_tenure(former.copies.tenure);
        }
        let Some(role) = CopyRole::of(&self.name, &self.settings.remote_regions, env.core) else { return };
        self.copy = Some(Box::new(LogCopy {
            role,
            entries: CopiedEntries::default(),
            primary: None,
            watched_adds: None,
            compacts_after: Mono(0),
        }));
        self.ledger.context_mut().set_tenure(role.tenure);
        self.ledger.share_progress(if role.is_primary { ProgressSide::Source } else { ProgressSide::Copy }, PROGRESS);
        self.hold_trim(env.now, TrimHolder::Mirror, Position::EARLIEST); // I2
    }

    /// Called when the managed ledger has opened.
    pub(super) fn load_copy_state(&mut self, env: &TopicEnv<'_>) {
        self.load_conversions();
        if self.copy_role().is_some_and(|role| self.must_end_own_txns(role)) {
            self.copy = None;
            self.ledger.stop_sharing_progress();
        }
        let primary = self.decode_record(PRIMARY_KEY);
        self.mark_skipped();
        let Some(copy) = &mut self.copy else { return self.load_common_part(env) };
        copy.primary = primary;
        if !copy.role.is_primary {
            copy.entries.resume(copy.role.primary, self.ledger.chain().last_stored());
        }
    }

    pub(crate) fn primary_view(&self) -> Option<PrimaryView> {
        self.copy.as_ref()?.primary
    }

    /// Whether this standby has none of the progress that a primary has stored since the copies began.
    pub(super) fn lacks_first_update(&self) -> bool {
        let Some(role) = self.copy_role().filter(|role| !role.is_primary) else { return false };
        self.decode_record::<TenureStart>(TENURE_KEY).is_none_or(|start| start.tenure < role.first_tenure)
    }

    /// In a standby, also a former one: no entry up to here belongs to a transaction whose outcome the log lacks.
    pub(super) fn decided_in_copy(&self) -> Position {
        let view = self.decode_record::<PrimaryView>(PRIMARY_KEY);
        self.written_end().max(view.map_or(Position::EARLIEST, PrimaryView::decided))
    }

    /// In a standby: takes the view that an update has brought, or the stored one (I2).
    pub(crate) fn follow_primary_view(&mut self, now: Now, view: PrimaryView) {
        let Some(copy) = &mut self.copy else { return };
        copy.primary = Some(view);
        self.mark_skipped();
        if self.undecided().is_some_and(|(first, _)| first <= view.decided()) {
            self.decide_up_to(view.decided());
        }
        self.hold_for_first_compaction(now);
        self.hold_trim(now, TrimHolder::Mirror, view.state.dropped);
        let deleted = subscription::log_start::LogStart::of(&self.ledger).map(|start| start.after);
        self.ledger.end_retention(
            now,
            deleted.unwrap_or(Position::EARLIEST).max(view.state.trimmed),
            &mut self.ledger_fx,
        );
    }

    /// Marks the entries that a primary had deleted before this copy began. Readers then look for them in the compacted log.
    pub(super) fn mark_skipped(&mut self) {
        let view = self.primary_view().or_else(|| self.decode_record(PRIMARY_KEY));
        let Some(view) = view else { return self.ledger.set_skipped(Position::EARLIEST) };
        // A later primary may have deleted less than the one that this log was copied from.
        let trimmed = self.ledger.store().trimmed_up_to();
        let was_never_stored = |first: Position| first > trimmed && !self.ledger.chain().contains(first);
        let copied_values = self.compacted.summary().filter(|summary| summary.first.is_some_and(was_never_stored));
        let horizon = copied_values.map_or(Position::EARLIEST, |summary| summary.horizon);
        self.ledger.set_skipped(view.state.dropped.max(horizon));
    }

    /// Whether a primary has compacted the topic, and this log has never been compacted.
    pub(crate) fn lacks_first_compaction(&self) -> bool {
        let Some(horizon) = self.primary_view().and_then(|view| view.state.horizon) else { return false };
        let first = self.ledger.chain().first();
        let has_compacted_entries = self.ledger.chain().contains(first) && first <= horizon;
        // Without Kafka's configs, it is the first compaction that makes a topic keep its values, even if that found none.
        self.compacted.horizon().is_none() && (has_compacted_entries || !self.settings.is_kafka_compacted())
    }

    /// The update that tells of a compaction may also allow the trim that has followed it.
    pub(crate) fn hold_for_first_compaction(&mut self, now: Now) {
        if self.lacks_first_compaction() {
            self.hold_trim(now, TrimHolder::Compaction, Position::EARLIEST);
        }
    }

    /// Called when the compacted log is deleted, so that a primary does not follow its predecessor's compaction again.
    pub(crate) fn forget_inherited_horizon(&mut self, now: Now) {
        let Some(copy) = self.copy.as_mut().filter(|copy| copy.role.is_primary) else { return };
        let Some(view) = copy.primary.as_mut().filter(|view| view.state.horizon.is_some()) else { return };
        view.state.horizon = None;
        let record = view.to_record();
        // After a failure, the next owner compacts the log once more.
        let _ = self.write_owner_records(Requester::Log, now, vec![record]);
    }

    /// In the primary: what its standbys need to know now.
    pub(crate) fn own_view(&self) -> PrimaryView {
        let chain = self.ledger.chain();
        let state = PrimaryState {
            first_open: self.txns.as_used().and_then(txn::participant::Participant::first_open),
            trimmed: self.ledger.store().trimmed_up_to(),
            dropped: chain.dropped_up_to(),
            dropped_earlier: self.dropped_by_earlier_primaries(),
            truncated: self.last_truncated(),
            horizon: self.compacted.horizon().or_else(|| self.primary_view()?.state.horizon),
            is_terminated: self.is_terminated_durably(),
        };
        PrimaryView { state, end: chain.last_confirmed(), end_offset: self.state.next_index }
    }

    /// In the primary: its [`PrimaryState::dropped_earlier`].
    pub(super) fn dropped_by_earlier_primaries(&self) -> Option<Position> {
        let inherited = self.primary_view()?.state;
        let last = inherited.dropped.max(inherited.dropped_earlier.unwrap_or(Position::EARLIEST));
        (last > self.ledger.chain().dropped_up_to()).then_some(last)
    }

    pub(crate) fn last_truncated(&self) -> Option<Position> {
        let floors = self.record().truncated.as_ref()?.iter().copied();
        floors.filter(|floor| !self.is_of_other_replica(*floor)).max()
    }

    /// Called when the topic becomes ready. Returns false if the start of the tenure cannot be stored.
    pub(crate) fn begin_tenure(&mut self, env: &TopicEnv<'_>) -> bool {
        let Some(role) = self.copy_role().filter(|role| role.is_primary) else { return true };
        // The inherited transactions come first, because the next open no longer looks for them.
        if self.txns.as_used().is_some() {
            self.write_txn_records(env.now);
        }
        if !self.txns.is_written() {
            return false;
        }

        let known = self.primary_view().map_or(0, |view| view.end_offset).max(origin_offset::stored_end(self));
        let mut end = self.state.next_index.max(known).max(origin_offset::lowest_own(self, env.core));
        let before: Option<TenureStart> = self.decode_record(TENURE_KEY);
        if before.as_ref().is_none_or(|start| (start.tenure, start.primary) != (role.tenure, role.primary)) {
            let copies = env.core.log_copies(self.name.namespace()).unwrap_or_default();
            let is_new = end == 0 && self.ledger.chain().last_stored() == Position::EARLIEST;
            let skipped = match &before {
                Some(start) => start.gaps,
                None if is_new && env.core.starts_topics_at_zero(self.name.namespace()) => copies.gaps,
                None => copies.closed_gaps,
            };
            let gap = end..end + copies.gaps.saturating_sub(skipped); // I3
            end = gap.end;
            // A log that has stored nothing since an earlier protection is no replica, but its consumers have had claimed IDs.
            let is_converted =
                self.is_replica() || before.as_ref().is_some_and(|start| start.tenure < copies.first_tenure);
            let start = self.next_tenure(role, before, copies);
            let mut changes = vec![put(TENURE_KEY, &start), origin_offset::store_end(end)];
            changes.extend(subscription::log_start::add_gap(&self.ledger, gap));
            if is_converted {
                changes.extend(self.conversion_record(env));
            }
            if self.is_replica() && self.ledger.chain().last_stored() > Position::EARLIEST {
                changes.push(self.with_rejoining(&self.settings.remote_regions, end));
            }
            if self.write_owner_records(Requester::Log, env.now, changes).is_err() {
                return false;
            }
            self.load_conversions();
        }
        self.state.offsets = None; // Only a conversion's map is used from now on.
        if end > self.state.next_index {
            self.skip_to_offset(end);
        }
        true
    }

    fn next_tenure(&self, role: CopyRole, before: Option<TenureStart>, copies: tenancy::LogCopies) -> TenureStart {
        let mut inherited = before.map(|start| start.inherited).unwrap_or_default();
        if self.recovered_failover() < copies.failover {
            inherited.extend(self.own_view().state.first_open.map(|first| (copies.failover, first.previous())));
            inherited.drain(..inherited.len().saturating_sub(INHERITED_MAX));
        }
        let ends = self.earlier_ends(role);
        TenureStart { tenure: role.tenure, primary: role.primary, gaps: copies.gaps, ends, inherited }
    }

    /// After a cut: removes what the log's records say about the entries that it lacks.
    pub(crate) fn limit_to_end(&mut self, now: Now) -> Result<Ticket, CursorError> {
        let last = self.ledger.chain().last_stored();
        let is_emptied = last == Position::EARLIEST;
        let view = self.primary_view().filter(|_| !is_emptied).map(|view| view.limited_to(last));
        let start = self.decode_record::<TenureStart>(TENURE_KEY).filter(|_| !is_emptied);
        let start = start.map(|start| TenureStart { ends: self.tenure_ends(), ..start });
        self.copy.iter_mut().for_each(|copy| copy.primary = view);

        let remove = |key| RecordChange::Remove { prefix: Bytes::from_static(key) };
        let changes = vec![
            view.map_or_else(|| remove(PRIMARY_KEY), PrimaryView::to_record),
            start.map_or_else(|| remove(TENURE_KEY), |start| put(TENURE_KEY, &start)),
        ];
        let ticket = self.write_owner_records(Requester::Rejoin, now, changes)?;
        self.mark_skipped();
        Ok(ticket)
    }

    pub(crate) fn delay_compaction(&mut self, until: Mono) {
        self.copy.iter_mut().for_each(|copy| copy.compacts_after = until);
    }

    pub(crate) fn compaction_delayed_until(&self, now: Mono) -> Option<Mono> {
        Some(self.copy.as_ref()?.compacts_after).filter(|until| *until > now)
    }

    pub(crate) fn watch_adds(&mut self, is_watched: bool) {
        self.copy.iter_mut().for_each(|copy| copy.watched_adds = is_watched.then(Vec::new));
    }

    pub(crate) fn take_watched_adds(&mut self) -> Vec<EntryData> {
        self.copy.as_mut().and_then(|copy| copy.watched_adds.as_mut()).map(std::mem::take).unwrap_or_default()
    }

    pub(crate) fn recovered_failover(&self) -> Tenure {
        self.decode_record(RECOVERED_KEY).unwrap_or_default()
    }

    /// False if that cannot be stored now.
    pub(crate) fn mark_recovered(&mut self, failover: Tenure, now: Now) -> bool {
        self.write_owner_records(Requester::Log, now, vec![put(RECOVERED_KEY, &failover)]).is_ok()
    }

    /// The log's progress has the registration of every transaction with an entry up to here.
    pub(super) fn covered_end(&self) -> Position {
        self.written_end().max(self.primary_view().map_or(Position::EARLIEST, |view| view.end))
    }

    /// Where the log ended when this region last was its primary, unless it has had another primary's progress since.
    pub(super) fn written_end(&self) -> Position {
        let written = match self.decode_record::<TenureStart>(TENURE_KEY) {
            Some(start) if start.primary == self.state.origin_index.own_region() => {
                self.tenure_ends().into_iter().rfind(|end| end.ledger.tenure() <= start.tenure)
            }
            Some(_) => None,
            // The ledgers of a copy have other addresses than positions.
            None => {
                let stored = self.ledger.store().record().ledgers_after(base::LedgerId(0));
                stored.take_while(|ledger| ledger.first.is_none()).last().map(managed::LedgerRecord::last_position)
            }
        };
        written.unwrap_or(Position::EARLIEST)
    }

    /// What this region says when it opens a link. A primary that has lost its data offers nothing, or the standbys would cut their logs.
    pub(crate) fn copy_offer(&self) -> Option<Box<CopyOffer>> {
        let own = self.state.origin_index.own_region();
        let role = self.copy_role().filter(|role| role.is_primary || role.primary != own)?;
        let start = self.decode_record::<TenureStart>(TENURE_KEY).filter(|_| role.is_primary);
        let (ends, inherited) = start.map(|start| (start.ends, start.inherited)).unwrap_or_default();
        let horizon = self.compacted.horizon().filter(|_| role.is_primary).unwrap_or(Position::EARLIEST);
        let values_end = horizon.min(self.ledger.chain().dropped_up_to());
        Some(Box::new(CopyOffer { tenure: role.tenure, primary: role.primary, ends, inherited, values_end }))
    }

    /// Whether the log passes over this position within one tenure, and has never had its entry. A primary on old disks that reached no
    /// standby has continued its tenure in a new ledger, so the copies of that tenure differ although their ends do not show it.
    pub(crate) fn passes_over(&self, position: Position) -> bool {
        let chain = self.ledger.chain();
        let next = chain.next(position);
        let is_between_entries = chain.contains(chain.clamp(position)) && chain.contains(next);
        is_between_entries
            && ends::has_same_writer(position, next)
            && !chain.contains(position)
            && !chain.is_dropped(position)
    }

    /// The offer for a standby whose last entry this log [passes over](Self::passes_over). It ends that tenure where the logs part.
    pub(crate) fn copy_offer_before(&self, passed: Position) -> Option<Box<CopyOffer>> {
        let mut offer = self.copy_offer()?;
        let others = offer.ends.iter().copied().filter(|end| !ends::has_same_writer(*end, passed));
        offer.ends = ends::of_positions(others.chain([self.ledger.chain().clamp(passed)]));
        Some(offer)
    }

    /// The last position of each tenure, up to the log's end.
    pub(crate) fn tenure_ends(&self) -> Vec<Position> {
        let last = self.ledger.chain().last_stored();
        ends::of_positions(self.known_positions().filter(|position| *position <= last))
    }

    /// Also of the entries that the former primary had trimmed before this copy began.
    fn earlier_ends(&self, role: CopyRole) -> Vec<Position> {
        let is_own = |end: &Position| end.ledger.region() == role.primary && end.ledger.tenure() >= role.tenure;
        let positions = self.known_positions().chain(self.primary_view().map(|view| view.end));
        ends::of_positions(positions.filter(|position| !is_own(position)))
    }

    fn known_positions(&self) -> impl Iterator<Item = Position> + '_ {
        let chain = self.ledger.chain();
        let stored = self.decode_record::<TenureStart>(TENURE_KEY).map(|start| start.ends).unwrap_or_default();
        let written = chain.ledgers().filter(|info| info.entries > 0);
        let in_chain = written.map(|info| Position::new(info.ledger, info.entries.cast_signed() - 1));
        stored.into_iter().chain(in_chain).chain([chain.deleted_up_to(), chain.last_stored()])
    }

    pub(super) fn decode_record<T: DeserializeOwned>(&self, key: &[u8]) -> Option<T> {
        serde_json::from_slice(self.ledger.cursors().owner_record(key)?).ok()
    }
}
