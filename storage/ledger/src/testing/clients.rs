//! The simulated clients: the writer, recoveries, and their shared plumbing.

use super::check::check_fenced;
use super::plan::{READER, REPAIRERS, WRITER};
use super::{Bookies, Event, LEDGER, Violation, World};
use crate::{
    AddError, LedgerEffect, LedgerMetadata, LedgerRecovery, LedgerWriter, MetadataOutcome, Placement, RecoveryEvent,
    RequestIds, VersionedMetadata, WriterEvent,
};
use base::{Effects, EntryData, Mono, NodeId, Now, OwnerId, RequestId};
use bytes::Bytes;
use wire::bookie::{BookieRequest, BookieResponse};

/// A client that recovers the ledger, retrying until it succeeds.
#[derive(Debug, Default)]
pub(super) struct Recoverer {
    machine: Option<LedgerRecovery>,
    attempts: u32,
    pub(super) done: bool,
}

impl<B: Bookies> World<B> {
    pub(super) fn add(&mut self) -> Result<(), Violation> {
        if self.added == self.plan.entries {
            if self.recoverers.is_empty() || self.plan.writer_closes {
                return self.with_writer(|writer, now, fx| writer.close(now, fx));
            }
            return Ok(());
        }
        let ctx = 1_000 + self.added;
        let now = self.now();
        let body = vec![u8::try_from(ctx % 251).unwrap(); usize::try_from(self.plan.rng.below(60)).unwrap()];
        let data = EntryData::new(Bytes::from(ctx.to_be_bytes().to_vec()), Bytes::from(body));
        let mut fx = Effects::new();
        match self.writer.add_entry(now, ctx, data.clone(), &mut fx) {
            Ok(entry) => {
                self.added += 1;
                self.checker.record_added(entry, ctx, data)?;
            }
            Err(AddError::Full { .. }) => (),
            Err(AddError::Closed | AddError::Fenced) => return Ok(()),
        }
        let pending = (self.writer.pending_adds(), self.writer.pending_bytes());
        let bounds = (self.plan.writer.pending_adds_max, self.plan.writer.pending_bytes_max);
        if pending.0 > bounds.0 || (pending.1 > bounds.1 && pending.0 > 1) {
            return Err(format!("LedgerWriter I6: {pending:?} pending, bounds {bounds:?}"));
        }
        self.writer_effects(fx)?;
        let gap = 1 + self.plan.rng.below(2 * self.plan.add_gap);
        self.push(self.now + gap, Event::Add);
        Ok(())
    }

    pub(super) fn with_writer(
        &mut self,
        act: impl FnOnce(&mut LedgerWriter, Now, &mut Effects<LedgerEffect<WriterEvent>>),
    ) -> Result<(), Violation> {
        let mut fx = Effects::new();
        let now = self.now();
        let lac = self.writer.last_confirmed();
        act(&mut self.writer, now, &mut fx);
        if self.writer.last_confirmed() < lac {
            return Err(format!("B1: the LAC fell from {lac} to {}", self.writer.last_confirmed()));
        }
        self.writer_effects(fx)
    }

    fn writer_effects(&mut self, fx: Effects<LedgerEffect<WriterEvent>>) -> Result<(), Violation> {
        for event in self.execute(WRITER, fx)? {
            match event {
                WriterEvent::Confirmed { ctx, entry } => {
                    self.checker.check_confirmed(entry, ctx)?;
                    self.check_replicas(self.writer.metadata(), entry.0..=entry.0)?;
                }
                WriterEvent::Fenced { unknown } => {
                    self.checker.check_fenced(&unknown)?;
                    self.writer_ended = true;
                    if self.recoverers.is_empty() {
                        self.reopen(); // A wiped bookie is fenced without a recovery.
                    }
                }
                WriterEvent::Closed { last_entry, .. } => {
                    self.checker.check_recovered(last_entry)?;
                    self.writer_ended = true;
                }
                WriterEvent::EnsembleChanged => (),
            }
        }
        let deadline = self.writer.next_deadline();
        self.schedule_tick(WRITER, deadline)
    }

    fn reopen(&mut self) {
        self.recoverers.push(Recoverer::default());
        self.push(self.now + 1_000, Event::Takeover { client: self.recoverers.len() });
    }

    pub(super) fn start_recovery(&mut self, client: usize, metadata: VersionedMetadata) -> Result<(), Violation> {
        let attempts = self.recoverers[client - 1].attempts;
        let ids = RequestIds::new(OwnerId(u64::try_from(client).unwrap()), attempts);
        // Every second client knows which bookies are up, and replaces the others at once or vacates their slots.
        let known = |node: &NodeId| self.bookies.is_up(*node) || client.is_multiple_of(2);
        let nodes = self.plan.nodes().filter(known).collect();
        let placement = Placement::new(nodes, self.plan.rng.fork("recovery"));
        let mut fx = Effects::new();
        let now = self.now();
        let machine = LedgerRecovery::start(ids, LEDGER, metadata, self.plan.recovery, placement, now, &mut fx);
        self.recoverers[client - 1] = Recoverer { machine: Some(machine), attempts: attempts + 1, done: false };
        self.recovery_effects(client, fx)
    }

    fn recovery_effects(&mut self, client: usize, fx: Effects<LedgerEffect<RecoveryEvent>>) -> Result<(), Violation> {
        let reads = |effect: &LedgerEffect<RecoveryEvent>| {
            matches!(effect, LedgerEffect::Bookie { request: BookieRequest::Read { .. }, .. })
        };
        if fx.iter().any(reads) && self.store.closed_at().is_none() {
            check_fenced(&self.store.current.metadata, &self.bookies)?;
        }
        for event in self.execute(client, fx)? {
            match event {
                RecoveryEvent::Recovered { last_entry, .. } => {
                    self.checker.check_recovered(last_entry)?;
                    self.recoverers[client - 1].done = true;
                }
                RecoveryEvent::Failed(_) => self.push(self.now + 50_000, Event::Takeover { client }),
            }
        }
        let deadline = self.recoverers[client - 1].machine.as_ref().and_then(LedgerRecovery::next_deadline);
        self.schedule_tick(client, deadline)
    }

    pub(super) fn deliver(&mut self, client: usize, from: NodeId, response: BookieResponse) -> Result<(), Violation> {
        match client {
            WRITER => self.with_writer(|writer, now, fx| writer.handle_add_response(now, from, &response, fx)),
            READER => self.with_reader(|reader, now, fx| reader.handle_bookie(now, from, response, fx)),
            REPAIRERS.. => self.with_repair(client, |repair, now, fx| repair.handle_bookie(now, from, response, fx)),
            _ => {
                let mut fx = Effects::new();
                let now = self.now();
                let Some(machine) = &mut self.recoverers[client - 1].machine else { return Ok(()) };
                if machine.owns(response.id()) {
                    machine.handle_bookie(now, from, response, &mut fx);
                }
                self.recovery_effects(client, fx)
            }
        }
    }

    pub(super) fn deliver_metadata(
        &mut self,
        client: usize,
        id: RequestId,
        outcome: MetadataOutcome,
    ) -> Result<(), Violation> {
        if client == WRITER {
            return self.with_writer(|writer, now, fx| writer.handle_metadata(now, id, outcome, fx));
        }
        if client >= REPAIRERS {
            return self.with_repair(client, |repair, now, fx| repair.handle_metadata(now, id, outcome, fx));
        }
        let mut fx = Effects::new();
        let now = self.now();
        if let Some(machine) = &mut self.recoverers[client - 1].machine {
            machine.handle_metadata(now, id, outcome, &mut fx);
        }
        self.recovery_effects(client, fx)
    }

    pub(super) fn tick(&mut self, client: usize) -> Result<(), Violation> {
        if self.ticks.get(&client) == Some(&self.now) {
            self.ticks.remove(&client);
        }
        match client {
            WRITER => self.with_writer(|writer, now, fx| writer.on_deadline(now, fx)),
            READER => self.with_reader(|reader, now, fx| reader.on_deadline(now, fx)),
            REPAIRERS.. => self.with_repair(client, |repair, now, fx| repair.on_deadline(now, fx)),
            _ => {
                let mut fx = Effects::new();
                let now = self.now();
                if let Some(machine) = &mut self.recoverers[client - 1].machine {
                    machine.on_deadline(now, &mut fx);
                }
                self.recovery_effects(client, fx)
            }
        }
    }

    pub(super) fn schedule_tick(&mut self, client: usize, deadline: Option<Mono>) -> Result<(), Violation> {
        let Some(deadline) = deadline else { return Ok(()) };
        let at = deadline.0.div_ceil(1_000);
        if self.ticks.get(&client).is_some_and(|scheduled| *scheduled <= at && *scheduled > self.now) {
            return Ok(());
        }
        let at = at.max(self.now + 1);
        self.ticks.insert(client, at);
        self.push(at, Event::Tick { client });
        Ok(())
    }

    /// Sends a state machine's requests and returns its events.
    pub(super) fn execute<E>(&mut self, client: usize, mut fx: Effects<LedgerEffect<E>>) -> Result<Vec<E>, Violation> {
        let mut events = Vec::new();
        for effect in fx.take() {
            match effect {
                LedgerEffect::Bookie { to, request } => {
                    // After bookies are lost, replicas cannot be counted until the repair is done (R3).
                    let counts = self.lost.is_empty();
                    if let (true, BookieRequest::Add { lac, .. }) = (counts, &request) {
                        self.check_replicas(&self.store.current.metadata, lac.0.max(0)..=lac.0)?; // C9
                    }
                    self.send(client, to, Event::ToBookie { client, to, request });
                }
                LedgerEffect::ReadMetadata { id, .. } => {
                    self.send_to_store(client, id, Event::ReadStore { client, id })
                }
                LedgerEffect::CasMetadata { id, version, metadata, .. } => {
                    self.send_to_store(client, id, Event::CasStore { client, id, version, metadata });
                }
                LedgerEffect::Event(event) => events.push(event),
            }
        }
        Ok(events)
    }

    pub(super) fn check_replicas(
        &self,
        metadata: &LedgerMetadata,
        range: std::ops::RangeInclusive<i64>,
    ) -> Result<(), Violation> {
        self.checker.check_replicas(metadata, range, &self.bookies)
    }
}
