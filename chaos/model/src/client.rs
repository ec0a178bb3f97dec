//! Model clients: the real writer and recovery state machines, each with its pending metadata request.

use crate::fingerprint::MACHINE;
use crate::scenario::Scenario;
use base::{Effects, EntryData, EntryId, Mono, NodeId, Now, OwnerId, RequestId};
use bytes::Bytes;
use ledger::{
    LedgerEffect, LedgerMetadata, LedgerRecovery, LedgerWriter, MetadataOutcome, Placement, RecoveryEvent,
    RecoveryOptions, RequestIds, VersionedMetadata, WriterEvent, WriterOptions,
};
use std::time::Duration;
use wire::bookie::{BookieRequest, BookieResponse};

/// The one ledger.
pub(crate) const LEDGER: base::LedgerId = base::LedgerId(1);

/// A request to the metadata store.
#[derive(Clone, Debug, Hash)]
pub(crate) enum StoreRequest {
    Read { id: RequestId },
    Cas { id: RequestId, version: u64, metadata: LedgerMetadata },
}

#[derive(Clone, Debug, Hash)]
pub(crate) enum Role {
    /// A recovery that has not begun.
    NotStarted,
    Writer(LedgerWriter),
    Recovery(LedgerRecovery),
    /// Finished: sends and receives nothing.
    Done,
}

/// One state machine and its link to the metadata store.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Client {
    number: u64,
    pub(crate) role: Role,
    pub(crate) timeouts_left: u8,
    /// In flight to the store.
    pub(crate) store_request: Option<StoreRequest>,
    /// In flight from the store.
    pub(crate) store_response: Option<(RequestId, MetadataOutcome)>,
}

/// The externally visible results of one client step.
#[derive(Debug, Default)]
pub(crate) struct StepOutput {
    pub(crate) requests: Vec<(NodeId, BookieRequest)>,
    pub(crate) confirmed: Vec<EntryId>,
    /// Last entry ids that the client reported for the closed ledger.
    pub(crate) ends: Vec<EntryId>,
}

fn now_at(mono: Mono) -> Now {
    Now { mono, wall_ms: 0 }
}

/// Time is frozen.
const NOW: Now = Now { mono: Mono(0), wall_ms: 0 };

/// The content of an entry, unique per entry id.
pub(crate) fn content(entry: EntryId) -> EntryData {
    EntryData::new(Bytes::new(), Bytes::copy_from_slice(&entry.0.to_le_bytes()[..1]))
}

fn placement(scene: &Scenario) -> Placement {
    Placement::new((1..=scene.bookies).map(NodeId).collect(), base::Rng::new(1))
}

impl Client {
    fn new(number: u64, role: Role, timeouts_left: u8) -> Self {
        Self { number, role, timeouts_left, store_request: None, store_response: None }
    }

    pub(crate) fn writer(scene: &Scenario, metadata: VersionedMetadata) -> Self {
        let options = WriterOptions { pending_adds_max: 8, pending_bytes_max: 1 << 10, add_timeout: Duration::ZERO };
        let ids = RequestIds::new(OwnerId(0), MACHINE);
        let writer = LedgerWriter::new(ids, LEDGER, metadata, options, placement(scene));
        Self::new(0, Role::Writer(writer), scene.writer_timeouts)
    }

    pub(crate) fn recovery(scene: &Scenario, number: u64) -> Self {
        Self::new(number, Role::NotStarted, scene.recovery_timeouts)
    }

    pub(crate) fn start(&mut self, scene: &Scenario, metadata: VersionedMetadata) -> StepOutput {
        let options = RecoveryOptions {
            request_timeout: Duration::ZERO,
            attempts_max: 100,
            window_entries: u32::from(scene.read_window),
            read_bytes_max: 1 << 10,
        };
        let mut fx = Effects::new();
        let ids = RequestIds::new(OwnerId(self.number), MACHINE);
        let recovery = LedgerRecovery::start(ids, LEDGER, metadata, options, placement(scene), NOW, &mut fx);
        self.role = Role::Recovery(recovery);
        self.take_recovery(fx)
    }

    /// The entry id that the writer would assign next.
    pub(crate) fn next_entry(&self) -> Option<EntryId> {
        match &self.role {
            Role::Writer(writer) if writer.check_add(1).is_ok() => Some(writer.last_added().next()),
            Role::Writer(_) | Role::Recovery(_) | Role::NotStarted | Role::Done => None,
        }
    }

    pub(crate) fn add(&mut self) -> StepOutput {
        self.with_writer(|writer, fx| {
            let entry = writer.last_added().next();
            let _ = writer.add_entry(NOW, 0, content(entry), fx); // The action is not offered if the add would fail.
        })
    }

    pub(crate) fn close(&mut self) -> StepOutput {
        self.with_writer(|writer, fx| writer.close(NOW, fx))
    }

    /// The earliest deadline, when one may fire.
    pub(crate) fn deadline(&self, scene: &Scenario) -> Option<Mono> {
        let deadline = match &self.role {
            Role::Writer(writer) => writer.next_deadline(),
            Role::Recovery(recovery) => recovery.next_deadline(),
            Role::NotStarted | Role::Done => None,
        };
        // Only metadata store timeouts are non-zero.
        deadline.filter(|at| self.timeouts_left > 0 && (scene.store_is_lossy || *at == Mono(0)))
    }

    pub(crate) fn on_deadline(&mut self, at: Mono) -> StepOutput {
        self.timeouts_left -= 1;
        self.act(|writer, fx| writer.on_deadline(now_at(at), fx), |recovery, fx| recovery.on_deadline(now_at(at), fx))
    }

    pub(crate) fn handle_bookie(&mut self, from: NodeId, response: &BookieResponse) -> StepOutput {
        self.act(
            |writer, fx| writer.handle_add_response(NOW, from, response, fx),
            |recovery, fx| recovery.handle_bookie(NOW, from, response.clone(), fx),
        )
    }

    pub(crate) fn handle_store(&mut self) -> StepOutput {
        let Some((id, outcome)) = self.store_response.take() else { return StepOutput::default() };
        let for_recovery = outcome.clone();
        self.act(
            |writer, fx| writer.handle_metadata(NOW, id, outcome, fx),
            |recovery, fx| recovery.handle_metadata(NOW, id, for_recovery, fx),
        )
    }

    /// Whether the response can still affect this client.
    pub(crate) fn awaits(&self, scene: &Scenario, response: &BookieResponse) -> bool {
        match (&self.role, response) {
            (Role::NotStarted | Role::Done, _) => false,
            // Acks beyond the quorum matter only to the detection of unresponsive bookies, which needs timeouts.
            (Role::Writer(writer), BookieResponse::Added { entry, outcome, .. }) => {
                *outcome != wire::bookie::AddOutcome::Stored
                    || scene.writer_timeouts > 0
                    || *entry > writer.last_confirmed()
            }
            (Role::Writer(_), _) => false,
            (Role::Recovery(_), _) => true,
        }
    }

    fn act(
        &mut self,
        on_writer: impl FnOnce(&mut LedgerWriter, &mut Effects<LedgerEffect<WriterEvent>>),
        on_recovery: impl FnOnce(&mut LedgerRecovery, &mut Effects<LedgerEffect<RecoveryEvent>>),
    ) -> StepOutput {
        match &mut self.role {
            Role::Writer(_) => self.with_writer(on_writer),
            Role::Recovery(recovery) => {
                let mut fx = Effects::new();
                on_recovery(recovery, &mut fx);
                self.take_recovery(fx)
            }
            Role::NotStarted | Role::Done => StepOutput::default(),
        }
    }

    fn with_writer(
        &mut self,
        act: impl FnOnce(&mut LedgerWriter, &mut Effects<LedgerEffect<WriterEvent>>),
    ) -> StepOutput {
        let mut fx = Effects::new();
        let mut outcome = StepOutput::default();
        let Role::Writer(writer) = &mut self.role else { return outcome };
        act(writer, &mut fx);
        for effect in fx.take() {
            match self.execute(effect, &mut outcome) {
                Some(WriterEvent::Confirmed { entry, .. }) => outcome.confirmed.push(entry),
                Some(WriterEvent::Closed { last_entry, .. }) => {
                    outcome.ends.push(last_entry);
                    self.end();
                }
                Some(WriterEvent::Fenced { .. }) => self.end(),
                Some(WriterEvent::EnsembleChanged) | None => (),
            }
        }
        outcome
    }

    fn take_recovery(&mut self, mut fx: Effects<LedgerEffect<RecoveryEvent>>) -> StepOutput {
        let mut outcome = StepOutput::default();
        for effect in fx.take() {
            match self.execute(effect, &mut outcome) {
                Some(RecoveryEvent::Recovered { last_entry, .. }) => {
                    outcome.ends.push(last_entry);
                    self.end();
                }
                Some(RecoveryEvent::Failed(_)) => self.end(),
                None => (),
            }
        }
        outcome
    }

    /// A finished client's store request may still be applied, but the response is dropped.
    fn end(&mut self) {
        self.role = Role::Done;
        self.store_response = None;
        self.timeouts_left = 0;
    }

    fn execute<E>(&mut self, effect: LedgerEffect<E>, outcome: &mut StepOutput) -> Option<E> {
        match effect {
            LedgerEffect::Bookie { to, request } => outcome.requests.push((to, request)),
            LedgerEffect::ReadMetadata { id, .. } => self.send_to_store(StoreRequest::Read { id }),
            LedgerEffect::CasMetadata { id, version, metadata, .. } => {
                self.send_to_store(StoreRequest::Cas { id, version, metadata });
            }
            LedgerEffect::Event(event) => return Some(event),
        }
        None
    }

    /// A new request supersedes any request or response still in flight.
    fn send_to_store(&mut self, request: StoreRequest) {
        self.store_request = Some(request);
        self.store_response = None;
    }
}
