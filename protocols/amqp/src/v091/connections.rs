//! The AMQP 0-9-1 connections of a namespace, with their deadlines.

use crate::queues::VirtualHost;
use crate::v091::connection::Connection;
use crate::v091::context::{Context, Peer};
use crate::v091::exception::Code;
use crate::v091::frame;
use crate::v091::handshake::Hello;
use crate::v091::memory::{Budget, MemoryLimits};
use base::Mono;
use base::timers::Timers;
use service::{ClientId, ClientInfo, Env};
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

#[derive(Default)]
pub(crate) struct Connections {
    by_id: BTreeMap<ClientId, Box<(Peer, Connection)>>,
    deadlines: Timers<ClientId>,
    budget: Budget,
    buffer: Vec<u8>,
}

impl Connections {
    pub(crate) fn attach(&mut self, id: ClientId, info: ClientInfo, host: &mut VirtualHost, env: &mut dyn Env) {
        let Some(hello) = Hello::decode(&info.hello) else {
            return env.close(id, Some("the handshake comes from a node of an unknown version; finish the upgrade"));
        };
        host.attach(id, info.permissions);
        let peer = Peer { id, address: info.peer, is_tls: info.is_tls, role: info.role, hello };
        let budget = self
            .budget
            .for_connection(MemoryLimits { message_bytes_max: env.message_bytes_max() }, env.account().clone());
        let connection = Connection::open(budget, &mut Context { host, env, peer: &peer, buffer: &mut self.buffer });
        self.deadlines.set(id, connection.deadline());
        self.by_id.insert(id, Box::new((peer, connection)));
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.budget.namespace_bytes()
    }

    /// Applies an event to a connection, if it exists.
    pub(crate) fn with(
        &mut self,
        id: ClientId,
        host: &mut VirtualHost,
        env: &mut dyn Env,
        apply: impl FnOnce(&mut Connection, &mut Context<'_>),
    ) {
        let Some((peer, connection)) = self.by_id.get_mut(&id).map(Box::as_mut) else { return };
        let before = connection.deadline();
        apply(connection, &mut Context { host, env, peer, buffer: &mut self.buffer });
        if connection.deadline() != before {
            self.deadlines.set(id, connection.deadline());
        }
        if connection.is_closed() {
            self.by_id.remove(&id);
        }
    }

    pub(crate) fn advance(&mut self, host: &mut VirtualHost, env: &mut dyn Env) {
        const DEADLINES_PER_TURN: usize = 1000;
        for _ in 0..DEADLINES_PER_TURN {
            let Some(id) = self.deadlines.due(env.now().mono).next() else { break };
            self.with(id, host, env, Connection::on_deadline);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.deadlines.next()
    }

    /// Only tells the clients: cancelling their consumers would delete auto-delete queues.
    pub(crate) fn stop(&self, reason: &str, env: &mut dyn Env) {
        let mut close = Vec::new();
        frame::put_close(&mut close, 0, &Code::CONNECTION_FORCED.because(reason));
        self.ids(None).for_each(|id| env.write(id, &close));
    }

    /// An open connection.
    pub(crate) fn get(&self, id: ClientId) -> Option<&(Peer, Connection)> {
        self.by_id.get(&id).map(Box::as_ref).filter(|(_, connection)| connection.is_open())
    }

    /// The open connections, in order.
    pub(crate) fn ids(&self, after: Option<ClientId>) -> impl Iterator<Item = ClientId> {
        let range = self.by_id.range((after.map_or(Unbounded, Excluded), Unbounded));
        range.filter(|(_, entry)| entry.1.is_open()).map(|(id, _)| *id)
    }
}
