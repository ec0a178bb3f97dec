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
        self.clients.get(&client).is_some_and(|client| !client.is_closed && !client.is_full())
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

    fn charge_unlogged(&mut self, _: ClientId, _: u64) {
        self.charged_messages += 1;
    }

    fn charge_delivery(&mut self, _: ClientId, _: u64, is_prepaid: bool) {
        self.charged_messages += u64::from(!is_prepaid);
    }
}
