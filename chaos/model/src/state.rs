//! The model's state, its enabled actions and its transitions.

use crate::bookie::ModelBookie;
use crate::client::{Client, Role, StepOutput, StoreRequest};
use crate::fingerprint::Hashed;
use crate::scenario::Scenario;
use base::{EntryId, NodeId};
use ledger::{LedgerMetadata, LedgerState, MetadataOutcome, VersionedMetadata};
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};
use wire::bookie::{BookieRequest, BookieResponse};

/// Index of the writer; the clients after it are recoveries.
const WRITER: usize = 0;

/// A message between a client and a bookie. Once sent, it may be delivered at any time.
#[derive(Clone, Debug, Hash)]
enum Message {
    Request { client: usize, to: NodeId, request: BookieRequest },
    Response { client: usize, from: NodeId, response: BookieResponse },
}

impl Message {
    fn is_of_recovery(&self) -> bool {
        matches!(self, Self::Request { client, .. } if *client != WRITER)
    }
}

/// Whether a recovery receives the bookie's response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ResponseFate {
    Delivered,
    Lost,
}

/// A state transition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// The writer adds the next entry.
    Add,
    /// The writer starts closing the ledger.
    Close,
    /// A recovery starts with the current metadata.
    Start(usize),
    /// Delivers the message with this hash. A recovery receives the response immediately.
    Deliver(u64),
    /// Delivers the message but drops the response. Delivering it again models a late response.
    DeliverDropResponse(u64),
    /// A client's request reaches the metadata store.
    StoreRequest(usize),
    /// The store's response reaches a client.
    StoreResponse(usize),
    /// A client's deadline fires.
    Timeout(usize),
    /// A bookie restarts with an empty disk.
    LoseDisk(usize),
}

/// The global state.
#[derive(Clone, Debug)]
pub struct State {
    store: Hashed<VersionedMetadata>,
    clients: Vec<Hashed<Client>>,
    bookies: Vec<Hashed<ModelBookie>>,
    /// Sorted by hash, without duplicates.
    messages: Vec<Hashed<Message>>,
    disks_lost: u8,
    /// Bitmap of the entries that the writer has confirmed.
    confirmed: u64,
    /// Every last entry id that a client has reported.
    last_entries: BTreeSet<EntryId>,
    /// An invariant violated on the path to this state.
    violation: Option<String>,
}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        crate::fingerprint::fingerprint_of(self) == crate::fingerprint::fingerprint_of(other)
    }
}

impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let parts = self.clients.iter().map(Hashed::hash).chain(self.bookies.iter().map(Hashed::hash));
        parts.chain(self.messages.iter().map(Hashed::hash)).for_each(|part| state.write_u64(part));
        (self.store.hash(), self.messages.len(), self.disks_lost, self.confirmed).hash(state);
        (&self.last_entries, &self.violation).hash(state);
    }
}

impl State {
    /// An open, empty ledger with its writer.
    pub(crate) fn initial(scene: &Scenario) -> Self {
        let ensemble = (1..=u64::from(scene.replication.ensemble())).map(NodeId).collect();
        let metadata = match LedgerMetadata::new(scene.replication, ensemble, 0) {
            Ok(metadata) => metadata,
            Err(error) => panic!("State: the initial ensemble has the configured size: {error}"),
        };
        let store = VersionedMetadata { metadata, version: 1 };
        let writer = Hashed::new(Client::writer(scene, store.clone()));
        let recoveries = (1..=u64::from(scene.recoveries)).map(|number| Hashed::new(Client::recovery(scene, number)));
        let empty = Self {
            store: Hashed::new(store),
            clients: std::iter::once(writer).chain(recoveries).collect(),
            bookies: (0..scene.bookies).map(|_| Hashed::new(ModelBookie::default())).collect(),
            messages: Vec::new(),
            disks_lost: 0,
            confirmed: 0,
            last_entries: BTreeSet::new(),
            violation: None,
        };
        (0..scene.confirmed_before).fold(empty, |state, _| state.with_one_confirmed(scene))
    }

    /// Adds one entry, stored everywhere and confirmed, with no messages left in flight.
    fn with_one_confirmed(mut self, scene: &Scenario) -> Self {
        self.with_client(scene, WRITER, Client::add);
        while let Some(message) = self.messages.pop() {
            self.deliver(scene, &message, ResponseFate::Delivered);
        }
        self
    }

    /// The metadata as the store has it.
    pub fn metadata(&self) -> &LedgerMetadata {
        &self.store.metadata
    }

    /// The state of bookie `node`.
    pub fn bookie(&self, node: NodeId) -> Option<&ModelBookie> {
        let index = usize::try_from(node.0.checked_sub(1)?).ok()?;
        self.bookies.get(index).map(|bookie| &**bookie)
    }

    pub fn is_confirmed(&self, entry: EntryId) -> bool {
        self.confirmed & (1 << entry.0) != 0
    }

    /// Every last entry id that a client has reported.
    pub fn last_entries(&self) -> &BTreeSet<EntryId> {
        &self.last_entries
    }

    /// Bookies that have lost their disk.
    pub fn disks_lost(&self) -> u8 {
        self.disks_lost
    }

    /// The invariant violated on the path to this state, if any.
    pub fn violation(&self) -> Option<&str> {
        self.violation.as_deref()
    }

    /// Collects the enabled actions.
    pub(crate) fn actions(&self, scene: &Scenario, actions: &mut Vec<Action>) {
        if self.violation.is_some() {
            return;
        }
        for (index, client) in self.clients.iter().enumerate() {
            if client.store_request.is_some() {
                actions.push(Action::StoreRequest(index));
            }
            if client.store_response.is_some() {
                actions.push(Action::StoreResponse(index));
            }
            if client.deadline(scene).is_some() {
                actions.push(Action::Timeout(index));
            }
        }
        if let Some(next) = self.clients[WRITER].next_entry() {
            if next.0 < i64::from(scene.entries) {
                actions.push(Action::Add);
            }
            if scene.writer_closes {
                actions.push(Action::Close);
            }
        }
        // Recoveries are symmetric, so they start in order.
        let waiting = self.clients.iter().position(|client| matches!(client.role, Role::NotStarted));
        actions.extend(waiting.map(Action::Start));
        for message in &self.messages {
            actions.push(Action::Deliver(message.hash()));
            if message.is_of_recovery() {
                actions.push(Action::DeliverDropResponse(message.hash()));
            }
        }
        if self.disks_lost < scene.disks_lost {
            actions.extend((0..self.bookies.len()).map(Action::LoseDisk));
        }
    }

    /// The state after `action`; `None` if nothing changed.
    pub(crate) fn next_state(&self, scene: &Scenario, action: Action) -> Option<Self> {
        let mut next = self.clone();
        match action {
            Action::Add => next.with_client(scene, WRITER, Client::add),
            Action::Close => next.with_client(scene, WRITER, Client::close),
            Action::Start(index) => {
                let metadata = VersionedMetadata::clone(&self.store);
                next.with_client(scene, index, |client| client.start(scene, metadata));
            }
            Action::Deliver(hash) => {
                let index = self.messages.binary_search_by_key(&hash, Hashed::hash).ok()?;
                next.deliver(scene, &self.messages[index], ResponseFate::Delivered);
            }
            Action::DeliverDropResponse(hash) => {
                let index = self.messages.binary_search_by_key(&hash, Hashed::hash).ok()?;
                next.deliver(scene, &self.messages[index], ResponseFate::Lost);
            }
            Action::StoreRequest(index) => next.serve_store(index),
            Action::StoreResponse(index) => next.with_client(scene, index, Client::handle_store),
            Action::Timeout(index) => {
                let at = self.clients[index].deadline(scene)?;
                next.with_client(scene, index, |client| client.on_deadline(at));
            }
            Action::LoseDisk(index) => {
                next.disks_lost += 1;
                let mut bookie = ModelBookie::clone(&self.bookies[index]);
                bookie.lose_disk(!base::seeded::is_active("Ledger(LimboDenies)"));
                next.bookies[index] = Hashed::new(bookie);
            }
        }
        (next != *self).then_some(next)
    }

    /// Describes an action for a counterexample trace.
    pub(crate) fn describe(&self, action: Action) -> String {
        match action {
            Action::Deliver(hash) | Action::DeliverDropResponse(hash) => {
                match self.messages.binary_search_by_key(&hash, Hashed::hash) {
                    Ok(index) if action == Action::Deliver(hash) => format!("{:?}", *self.messages[index]),
                    Ok(index) => format!("response dropped: {:?}", *self.messages[index]),
                    Err(_) => format!("{action:?}"),
                }
            }
            action => format!("{action:?}"),
        }
    }

    fn deliver(&mut self, scene: &Scenario, message: &Message, fate: ResponseFate) {
        match message {
            Message::Request { client, to, request } => {
                let Some(index) = to.0.checked_sub(1).and_then(|index| usize::try_from(index).ok()) else { return };
                let mut bookie = ModelBookie::clone(&self.bookies[index]);
                let response = bookie.handle(request.clone());
                self.bookies[index] = Hashed::new(bookie);
                if *client == WRITER && self.clients[WRITER].awaits(scene, &response) {
                    self.post(Message::Response { client: *client, from: *to, response });
                } else if *client != WRITER && fate == ResponseFate::Delivered {
                    self.with_client(scene, *client, |client| client.handle_bookie(*to, &response));
                }
            }
            Message::Response { client, from, response } => {
                self.with_client(scene, *client, |client| client.handle_bookie(*from, response));
            }
        }
    }

    /// Runs one client step; a failed assertion is recorded as a violation.
    fn with_client(&mut self, scene: &Scenario, index: usize, act: impl FnOnce(&mut Client) -> StepOutput) {
        let mut client = Client::clone(&self.clients[index]);
        let outcome = match catch_unwind(AssertUnwindSafe(|| act(&mut client))) {
            Ok(outcome) => outcome,
            Err(panic) => {
                let text = panic.downcast_ref::<String>().cloned();
                let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
                self.violation = Some(text.unwrap_or_else(|| "an assertion failed".to_owned()));
                return;
            }
        };
        self.clients[index] = Hashed::new(client);
        for (to, request) in outcome.requests {
            if matches!(request, BookieRequest::Read { .. }) {
                self.forget_read(index, to);
            }
            self.post(Message::Request { client: index, to, request });
        }
        for entry in outcome.confirmed {
            self.confirm(scene, entry);
        }
        self.last_entries.extend(outcome.ends);
        let clients = &self.clients;
        let closed = self.store.metadata.closed().is_some();
        self.messages.retain(|message| match &**message {
            // Once the ledger is closed, a finished recovery's requests can only add replicas and fences.
            Message::Request { client, .. } => {
                *client == WRITER || !closed || !matches!(clients[*client].role, Role::Done)
            }
            Message::Response { client, response, .. } => clients[*client].awaits(scene, response),
        });
    }

    /// A client awaits only its newest read from each bookie.
    fn forget_read(&mut self, of: usize, node: NodeId) {
        self.messages.retain(|message| match &**message {
            Message::Request { client, to, request } => {
                (*client, *to) != (of, node) || !matches!(request, BookieRequest::Read { .. })
            }
            Message::Response { client, from, response } => {
                (*client, *from) != (of, node) || !matches!(response, BookieResponse::Read { .. })
            }
        });
    }

    fn post(&mut self, message: Message) {
        let message = Hashed::new(message);
        match self.messages.binary_search_by_key(&message.hash(), Hashed::hash) {
            Ok(index) => self.messages[index] = message, // Same message, newer id.
            Err(index) => self.messages.insert(index, message),
        }
    }

    fn confirm(&mut self, scene: &Scenario, entry: EntryId) {
        // Only replicas on the entry's ensemble in the metadata count: readers look nowhere else.
        let named = &self.store.metadata.fragment_of(entry).bookies;
        let holds = |node: &&NodeId| self.bookie(**node).is_some_and(|bookie| bookie.entry_data(entry).is_some());
        let held = u32::try_from(named.iter().filter(holds).count()).unwrap_or(u32::MAX) + u32::from(self.disks_lost);
        if held < scene.replication.ack_quorum() {
            self.violation = Some(format!("entry {entry:?} is confirmed and {held} of its bookies hold it"));
        }
        if entry != EntryId(i64::from(self.confirmed.trailing_ones())) {
            self.violation = Some(format!("entry {entry:?} is confirmed before one below it"));
        }
        self.confirmed |= 1 << entry.0;
    }

    fn serve_store(&mut self, index: usize) {
        let mut client = Client::clone(&self.clients[index]);
        let response = match client.store_request.take() {
            Some(StoreRequest::Read { id }) => {
                Some((id, MetadataOutcome::Current(Some(VersionedMetadata::clone(&self.store)))))
            }
            Some(StoreRequest::Cas { id, version, metadata }) => Some((id, self.compare_and_put(version, metadata))),
            None => None,
        };
        client.store_response = response.filter(|_| !matches!(client.role, Role::Done));
        self.clients[index] = Hashed::new(client);
    }

    fn compare_and_put(&mut self, version: u64, metadata: LedgerMetadata) -> MetadataOutcome {
        if version != self.store.version {
            return MetadataOutcome::Conflict { actual: Some(VersionedMetadata::clone(&self.store)) };
        }
        if let Err(error) = metadata.check() {
            self.violation = Some(error.to_string());
        }
        let before = self.store.metadata.state;
        let forward = match before {
            LedgerState::Open => true,
            LedgerState::InRecovery => metadata.state != LedgerState::Open,
            LedgerState::Closed { .. } => metadata.state == before,
        };
        if !forward {
            self.violation = Some(format!("a ledger goes back from {before:?} to {:?}", metadata.state));
        }
        let version = version + 1;
        self.store = Hashed::new(VersionedMetadata { metadata, version });
        MetadataOutcome::Committed { version }
    }
}
