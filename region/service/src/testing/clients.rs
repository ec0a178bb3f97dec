//! The connections of a simulated host.

use super::MemoryEnv;
use crate::{Action, ClientId, Clients, Event};
use std::collections::VecDeque;

#[derive(Default)]
pub struct TestClient {
    pub output: Vec<u8>,
    pub is_paused: bool,
    pub is_closed: bool,
    pub error: Option<String>,
    /// From [`Clients::renew_credentials`].
    pub secret: Vec<u8>,
    pub(super) input: VecDeque<Event>,
}

impl TestClient {
    pub(super) fn is_full(&self) -> bool {
        self.output.len() >= 256 << 10
    }

    pub(super) fn next_input(&mut self) -> Option<Event> {
        self.input.pop_front_if(|event| !self.is_paused || matches!(event, Event::Detached(_)))
    }
}

impl MemoryEnv {
    fn with_client(&mut self, id: ClientId, change: impl FnOnce(&mut TestClient)) {
        if let Some(client) = self.clients.get_mut(&id).filter(|client| !client.is_closed) {
            change(client);
        }
    }
}

impl Clients for MemoryEnv {
    fn write(&mut self, client: ClientId, bytes: &[u8]) {
        self.with_client(client, |client| client.output.extend_from_slice(bytes));
    }

    fn is_writable(&self, client: ClientId) -> bool {
        let has_room = self.clients.get(&client).is_some_and(|client| !client.is_closed && !client.is_full());
        has_room && !self.is_throttled(client)
    }

    fn set_paused(&mut self, client: ClientId, is_paused: bool) {
        self.with_client(client, |client| client.is_paused = is_paused);
    }

    fn has_unread_input(&self, client: ClientId) -> bool {
        self.clients.get(&client).is_some_and(|client| !client.input.is_empty())
    }

    fn close(&mut self, client: ClientId, error: Option<&str>) {
        self.with_client(client, |client| {
            client.is_closed = true;
            client.error = error.map(str::to_owned);
        });
    }

    fn renew_credentials(&mut self, client: ClientId, secret: &[u8]) {
        self.with_client(client, |client| client.secret = secret.to_vec());
        self.events.push_back(Event::CredentialsRenewed(client));
    }

    fn audit_change(&mut self, _: ClientId, operation: &'static str, object: &str) {
        self.audited.push(format!("{operation} {object}"));
    }

    fn audit_denied(&mut self, _: ClientId, _: Action, object: &str, _: &str) {
        self.denied.push(object.to_owned());
    }

    fn charge_unlogged(&mut self, _: ClientId, _: u64) {}

    fn is_throttled(&self, _: ClientId) -> bool {
        self.is_dispatch_throttled()
    }

    fn is_dispatch_throttled(&self) -> bool {
        self.delivery_allowance == 0
    }

    fn charge_delivery(&mut self, _: ClientId, bytes: u64) {
        self.deliveries.push(bytes);
        self.delivery_allowance = self.delivery_allowance.saturating_sub(1);
    }
}
