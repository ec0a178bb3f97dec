//! A real managed ledger on in-memory storage, which a test can run one effect at a time and crash at any point.

use super::{Executed, Storage};
use crate::{
    AttachmentError, AttachmentRequest, AttachmentResponse, ManagedEffect, ManagedEvent, ManagedLedger, ManagedOptions,
    OpenMode,
};
use base::{Effects, EntryData, Mono, Now, OwnerId, Position, RegionId};
use ledger::ReplicationConfig;
use std::collections::VecDeque;
use std::time::Duration;

const KEY: &str = "/ml/fixture";
/// The context of the fixture's own requests.
const OWN_CTX: u64 = u64::MAX;

/// One open log and its storage.
#[derive(Debug)]
pub struct Fixture {
    pub storage: Storage,
    pub log: ManagedLedger,
    /// Pass this to the log's methods.
    pub fx: Effects<ManagedEffect>,
    pub now: Now,
    owner: u64,
    queued: VecDeque<ManagedEffect>,
    events: Vec<ManagedEvent>,
}

impl Default for Fixture {
    fn default() -> Self {
        Self::new()
    }
}

impl Fixture {
    /// A log with the default options and one replica.
    pub fn new() -> Self {
        Self::with_options(ManagedOptions::new(RegionId(1), ReplicationConfig::SINGLE))
    }

    pub fn with_options(options: ManagedOptions) -> Self {
        let storage = Storage::new(3);
        let mut fx = Effects::new();
        let now = Now { mono: Mono(0), wall_ms: 1_000_000 };
        let mode = OpenMode::CreateIfAbsent;
        let log = ManagedLedger::open(OwnerId(1), KEY.into(), mode, options, storage.nodes(), now, &mut fx);
        let mut fixture = Self { storage, log, fx, now, owner: 1, queued: VecDeque::new(), events: Vec::new() };
        fixture.finish_open();
        fixture
    }

    fn finish_open(&mut self) {
        self.drive();
        let events = self.take_events();
        assert!(matches!(events.first(), Some(ManagedEvent::Opened { .. })), "the log opens: {events:?}");
    }

    /// Drops all effects and events that are pending, and opens the log with a new owner, which has the same keys.
    pub fn crash(&mut self) {
        self.owner += 1;
        self.fx = Effects::new();
        self.queued = VecDeque::new();
        self.events = Vec::new();
        let options = self.log.options().clone();
        let keys = self.log.context_mut().keys.clone();
        let owner = OwnerId(self.owner);
        let nodes = self.storage.nodes();
        self.log = ManagedLedger::open(owner, KEY.into(), OpenMode::MustExist, options, nodes, self.now, &mut self.fx);
        self.log.set_keys(self.now, keys, &mut self.fx);
        self.finish_open();
    }

    /// Executes one effect and delivers its response; false if none is left.
    pub fn step(&mut self) -> bool {
        self.queued.extend(self.fx.drain());
        let Some(effect) = self.queued.pop_front() else { return false };
        match self.storage.execute(effect) {
            Executed::Response(response) => response.deliver(self.now, &mut self.log, &mut self.fx),
            Executed::Event(event) => self.events.push(event),
        }
        true
    }

    /// Executes effects until none is left.
    pub fn drive(&mut self) {
        while self.step() {}
    }

    /// Advances the clock and runs what is due.
    pub fn advance(&mut self, time: Duration) {
        self.now.mono = self.now.mono + time;
        self.now.wall_ms += u64::try_from(time.as_millis()).unwrap_or(0);
        self.drive();
        while self.log.next_deadline().is_some_and(|due| due <= self.now.mono) {
            self.log.on_deadline(self.now, &mut self.fx);
            self.drive();
        }
    }

    /// Takes the events of the effects that were executed so far.
    pub fn take_events(&mut self) -> Vec<ManagedEvent> {
        std::mem::take(&mut self.events)
    }

    /// Executes all effects and takes the results of attachment requests, with their contexts.
    pub fn take_attachments(&mut self) -> Vec<(u64, Result<AttachmentResponse, AttachmentError>)> {
        self.drive();
        let mut results = Vec::new();
        for event in self.take_events() {
            if let ManagedEvent::Attachment { ctx, result } = event {
                results.push((ctx, result));
            } else {
                self.events.push(event);
            }
        }
        results
    }

    /// Starts a request without executing its effects.
    pub fn submit(&mut self, ctx: u64, request: AttachmentRequest) {
        self.log.attachment(self.now, ctx, request, &mut self.fx);
    }

    /// Runs one request to completion.
    ///
    /// # Errors
    /// The error of the request.
    pub fn request(&mut self, request: AttachmentRequest) -> Result<AttachmentResponse, AttachmentError> {
        self.submit(OWN_CTX, request);
        self.drive();
        let index = self.events.iter().position(|event| matches!(event, ManagedEvent::Attachment { ctx: OWN_CTX, .. }));
        let Some(ManagedEvent::Attachment { result, .. }) = index.map(|index| self.events.remove(index)) else {
            panic!("the request completes without a timeout")
        };
        result
    }

    /// Appends an entry to the chain.
    pub fn append(&mut self, data: EntryData) -> Position {
        let added = self.log.add(self.now, OWN_CTX, data, &mut self.fx);
        assert!(added.is_ok(), "the log accepts the entry: {added:?}");
        self.drive();
        let index = self.events.iter().position(|event| matches!(event, ManagedEvent::Persisted { ctx: OWN_CTX, .. }));
        let Some(ManagedEvent::Persisted { position, .. }) = index.map(|index| self.events.remove(index)) else {
            panic!("the entry is persisted without a timeout")
        };
        position
    }
}
