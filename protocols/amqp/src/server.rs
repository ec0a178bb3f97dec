//! The service: passes events to the virtual host and to the connections of both versions, and notices between them.

mod admin;
mod declarations;
pub(crate) mod definitions;
mod import;
mod message_json;
mod messages;

use crate::queues::{Notice, VirtualHost};
use crate::v091::{Code, Connection, Connections};
use base::{Mono, earliest};
use declarations::Declarations;
use service::{AdminRequest, AdminResponse, ClientId, Env, Event, IdleState, Metric, Service, Table};
use std::collections::BTreeSet;

#[derive(Default)]
pub(crate) struct Server {
    host: VirtualHost,
    v091: Connections,
    v1: crate::v1::Connections,
    /// Connections of 0-9-1 that run after the current notices, so that their confirms are coalesced.
    runnable: BTreeSet<ClientId>,
    declarations: Declarations,
    imports: import::Imports,
    messages: messages::Messages,
}

impl Service for Server {
    fn handle(&mut self, event: Event, env: &mut dyn Env) {
        let Self { host, v091, v1, .. } = self;
        if let Event::Interrupted(id, _) = event {
            host.interrupt(id);
        }
        match event {
            Event::Attached(id, info) if info.hello.first() == Some(&crate::v1::HELLO_TAG) => {
                v1.attach(id, info, host, env)
            }
            Event::Attached(id, info) => v091.attach(id, info, host, env),
            Event::Data(id, bytes) if v1.contains(id) => v1.data(id, bytes, host, env),
            Event::Data(id, bytes) => v091.with(id, host, env, |connection, cx| connection.on_data(&bytes, cx)),
            Event::Detached(id) if v1.contains(id) => v1.detached(id, host, env),
            Event::Detached(id) => v091.with(id, host, env, Connection::on_detached),
            Event::Writable(id) => {
                host.handle(event, env);
                v091.with(id, host, env, Connection::on_writable);
                v1.writable(id, host, env);
            }
            Event::CredentialsRenewed(id) => v091.with(id, host, env, Connection::on_renewed),
            Event::CredentialsExpired(id, text) | Event::Interrupted(id, text) if v1.contains(id) => {
                v1.close(id, &text, host, env)
            }
            Event::CredentialsExpired(id, text) | Event::Interrupted(id, text) => {
                v091.with(id, host, env, |connection, cx| connection.fail(Code::CONNECTION_FORCED.because(text), cx))
            }
            Event::Stopping(reason) => {
                v091.stop(&reason.text, env);
                v1.stop(&reason.text, env);
            }
            _ => host.handle(event, env),
        }
    }

    fn advance(&mut self, env: &mut dyn Env) {
        let Self { host, v091, v1, runnable, declarations, imports, messages } = self;
        host.advance(env);
        v091.advance(host, env);
        // The virtual host ends the loop when the turn's work is used up.
        loop {
            while let Some(notice) = host.poll(env) {
                let id = notice.client();
                if id.is_of_admin() {
                    match id {
                        declarations::CLIENT => declarations.notify(notice, host, env),
                        import::CLIENT => imports.notify(notice, host, env),
                        _ => messages.notify(notice, host, env),
                    }
                    continue;
                }
                if v1.contains(id) {
                    v1.notify(notice, host, env);
                    continue;
                }
                if !matches!(notice, Notice::Deliver { .. } | Notice::Resumed(_)) {
                    runnable.insert(id);
                }
                v091.with(id, host, env, |connection, cx| connection.on_notice(notice, cx));
            }
            if runnable.is_empty() {
                break;
            }
            while let Some(id) = runnable.pop_first() {
                v091.with(id, host, env, Connection::run);
            }
        }
        v1.advance(host, env);
    }

    fn next_deadline(&self) -> Option<Mono> {
        earliest(self.host.next_deadline(), earliest(self.v091.next_deadline(), self.v1.next_deadline()))
    }

    fn handle_admin(&mut self, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
        let Self { host, v091, v1, .. } = self;
        // The user's permission has ended since its request was admitted.
        if request.permissions.as_deref().is_some_and(|own| !own.acls.allows_amqp()) {
            return Err((403, "the user has no permission in this virtual host; an admin sets one".to_owned()));
        }
        match (&Vec::from_iter(request.path.iter().map(String::as_str))[..], request.is_delete) {
            (["policies", ..] | [AdminRequest::DECLARE, "policies", ..], _) => host.handle_admin(request, env),
            (["connections"], false) => admin::list(request, v091, v1),
            ([list @ ("channels" | "consumers")], false) => {
                let is_visible = |id| admin::is_visible(id, request, v091, v1);
                let page = match *list {
                    "channels" => host.list_channels(request, is_visible),
                    _ => host.list_consumers(request, is_visible),
                };
                page.map(|response| admin::with_peers(response, v091, v1))
            }
            (["connections", id], false) => admin::find(id, request, v091, v1).map(|(_, description)| description),
            (["connections", id], true) => admin::close(id, request, v091, v1, host, env),
            ([AdminRequest::DECLARE, ..], _) if !host.is_ready() => Ok(serde_json::json!({ "pending": true })),
            ([AdminRequest::DECLARE, "definitions"], _) => self.imports.start(request, host, env),
            ([AdminRequest::DECLARE, ..], _) if declarations::flag(request, "dryRun")? => {
                Err((400, "only definitions and policies have a dry run".to_owned()))
            }
            ([AdminRequest::DECLARE, "publish"], _) => self.messages.publish(request, host, env),
            ([AdminRequest::DECLARE, "queues", name, "get"], _) => self.messages.get(name, request, host, env),
            ([AdminRequest::DECLARE, path @ ..], _) => self.declarations.start(path, request, host, env),
            ([AdminRequest::OUTCOME, id], false) => {
                self.imports.outcome(id).unwrap_or_else(|| self.declarations.outcome(id))
            }
            _ => host.handle_admin(request, env).map(|response| admin::with_peers(response, v091, v1)),
        }
    }

    fn idle_state(&self, env: &dyn Env) -> Option<IdleState> {
        self.host.idle_state(env).filter(|_| !self.imports.is_running())
    }

    fn merge_state(&self, lost: &Table, current: &mut Table) {
        crate::queues::merge_definitions(lost, current);
    }

    fn memory_bytes(&self) -> usize {
        self.host.memory_bytes()
            + self.v091.memory_bytes()
            + self.v1.memory_bytes()
            + self.imports.memory_bytes()
            + self.messages.memory_bytes()
    }

    fn metrics(&self) -> Vec<Metric> {
        self.host.metrics()
    }
}
