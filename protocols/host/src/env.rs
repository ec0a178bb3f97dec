//! The [`Env`] of a hosted service.

use crate::clients::Connections;
use crate::context::Context;
use crate::io::Effect;
use crate::operation::Step;
use crate::state::StateLog;
use crate::topics::TopicTasks;
use crate::writer::Publish;
use api::hosted::HostRequest;
use api::io::ConnId;
use api::request::Credentials;
use base::{Mono, NamespaceName, Now, Position, Rng};
use service::{
    Action, AdminResponse, Blocker, Change, ClientId, Clients, ConsumerId, ConsumerSpec, Env, Error, ErrorKind, Event,
    Growth, Message, MessageId, Metadata, ScanStart, State, Ticket, Topics, Version,
};
use std::collections::BTreeMap;
use tenancy::Direction;

/// Above the metadata that the broker accepts, which it refuses with its own error.
const METADATA_BYTES_MAX: usize = 256 << 10;

/// The admin requests to which the service responds later.
#[derive(Default)]
pub(crate) struct DeferredAdmin {
    /// Of the request that the service is handling, if it has deferred that.
    pub current: Option<Ticket>,
    /// The id of each request.
    pub waiting: BTreeMap<Ticket, u64>,
    pub responses: Vec<(Ticket, AdminResponse)>,
}

/// Messages that have bypassed the log, and are yet to be charged.
#[derive(Default)]
pub(crate) struct Unlogged {
    pub messages: u32,
    pub bytes: u64,
    /// A publish rate is used up until then.
    pub throttled_until: Mono,
}

pub(crate) struct HostEnv {
    pub cx: Context,
    pub clients: Connections,
    pub topics: TopicTasks,
    pub state: StateLog,
    pub rng: Rng,
    pub deferred: DeferredAdmin,
    pub unlogged: Unlogged,
}

impl Env for HostEnv {
    fn now(&self) -> Now {
        self.cx.now
    }

    fn namespace(&self) -> &NamespaceName {
        &self.cx.config.namespace
    }

    fn region(&self) -> &str {
        &self.cx.config.region
    }

    fn account(&self) -> &service::Account {
        &self.cx.config.account
    }

    fn is_replicated(&self) -> bool {
        self.cx.config.replication.regions.len() > 1
    }

    fn has_primary(&self) -> bool {
        self.cx.config.replication.primary.is_some()
    }

    fn primary_term(&self) -> u64 {
        self.cx.config.replication.term()
    }

    fn message_bytes_max(&self) -> usize {
        self.cx.config.message_bytes_max as usize
    }

    fn metadata(&self) -> &Metadata {
        &self.cx.config.metadata
    }

    fn random(&mut self) -> u64 {
        self.rng.next_u64()
    }

    fn defer_admin(&mut self) -> Ticket {
        *self.deferred.current.insert(self.topics.next_ticket())
    }

    fn respond_admin(&mut self, ticket: Ticket, response: AdminResponse) {
        self.deferred.responses.push((ticket, response));
    }

    fn warn(&mut self, text: String) {
        self.cx.effects.push(Effect::Warn(text));
    }
}

impl Clients for HostEnv {
    fn write(&mut self, client: ClientId, bytes: &[u8]) {
        self.clients.write(client, bytes);
    }

    fn is_writable(&self, client: ClientId) -> bool {
        self.clients.is_writable(client)
    }

    fn set_paused(&mut self, client: ClientId, is_paused: bool) {
        self.clients.set_paused(client, is_paused);
    }

    fn has_unread_input(&self, client: ClientId) -> bool {
        self.clients.has_unread_input(client)
    }

    fn close(&mut self, client: ClientId, error: Option<&str>) {
        self.clients.close(client, error, &mut self.cx.effects);
    }

    fn renew_credentials(&mut self, client: ClientId, secret: &[u8]) {
        let data = secret.strip_prefix(b"token:").unwrap_or(secret).trim_ascii().to_vec().into();
        let credentials = Box::new(Credentials { data, ..Credentials::default() });
        self.cx.request_node(HostRequest::RenewCredentials(ConnId(client.0), credentials));
    }

    fn audit_change(&mut self, client: ClientId, operation: &'static str, object: &str) {
        // The admin API audits its own requests, with their callers.
        if !client.is_of_admin() {
            self.cx.effects.push(Effect::AuditChange { client, operation, object: object.to_owned() });
        }
    }

    fn audit_denied(&mut self, client: ClientId, action: Action, object: &str, reason: &str) {
        self.cx.effects.push(Effect::AuditDenied {
            client,
            action,
            object: object.to_owned(),
            reason: reason.to_owned(),
        });
    }

    fn charge_unlogged(&mut self, sender: ClientId, bytes: u64) {
        self.clients.roles.charge(self.cx.now.mono, sender, Direction::Publish, bytes);
        self.unlogged.messages += 1;
        self.unlogged.bytes += bytes;
        if self.cx.now.mono < self.unlogged.throttled_until {
            self.clients.throttled.insert(sender);
        }
    }

    fn set_admin_role(&mut self, client: ClientId, role: Option<&str>) {
        if let Some(role) = role {
            self.clients.roles.add(self.cx.now.mono, client, role);
        } else {
            self.clients.roles.remove(client);
            self.clients.deliveries.remove(client);
        }
    }

    fn throttled_until(&self, client: ClientId, action: Action) -> Option<Mono> {
        let Connections { roles, deliveries, .. } = &self.clients;
        match action {
            Action::Produce => roles.waits_until(client, Direction::Publish),
            Action::Consume => roles.waits_until(client, Direction::Dispatch).max(deliveries.paused_until()),
        }
    }

    fn is_throttled(&self, client: ClientId) -> bool {
        self.clients.is_throttled(client)
    }

    fn is_dispatch_throttled(&self) -> bool {
        self.clients.deliveries.is_throttling()
    }

    fn charge_delivery(&mut self, client: ClientId, bytes: u64) {
        self.clients.roles.charge(self.cx.now.mono, client, Direction::Dispatch, bytes);
        self.clients.deliveries.charge(self.cx.now.mono, client, bytes);
    }
}

impl HostEnv {
    /// Applies the storage quota if the topic leaves that to the host.
    fn publish_within_quota(
        &mut self,
        topic: &str,
        message: Message,
        sender: Option<ClientId>,
        awaits_fsync: bool,
    ) -> Ticket {
        // A dead letter or a due message keeps its whole ledger until it has moved, so it must not wait for free space.
        let is_moved = self.cx.config.kind == service::Kind::Amqp && sender.is_none();
        if self.cx.checks_storage_quota(topic)
            && !is_moved
            && let Err(error) = self.check_growth(Growth::Stored)
        {
            let ticket = self.topics.next_ticket();
            self.cx.events.push_back(Event::Done(ticket, Err(error)));
            return ticket;
        }
        self.start_publish(topic, message, sender, awaits_fsync)
    }

    fn start_publish(&mut self, topic: &str, message: Message, sender: Option<ClientId>, awaits_fsync: bool) -> Ticket {
        let ticket = self.topics.next_ticket();
        let max = self.message_bytes_max();
        if message.payload.len() > max || message.size() > max + METADATA_BYTES_MAX {
            let text = format!(
                "a message for topic {topic} exceeds the limit of {max} bytes; send less, or raise max_message_size"
            );
            self.cx.events.push_back(Event::Done(ticket, Err(Error { kind: ErrorKind::TooLarge, text })));
            return ticket;
        }
        let mut publish = Publish::new(ticket, message, sender, false, &self.cx);
        publish.awaits_fsync = awaits_fsync;
        if let Some(sender) = sender {
            self.clients.start_publish(sender, publish.size());
            self.clients.roles.charge(self.cx.now.mono, sender, Direction::Publish, publish.body.len() as u64);
        }
        self.topics.publish(topic, publish, &mut self.cx);
        ticket
    }
}

impl Topics for HostEnv {
    fn publish(&mut self, topic: &str, message: Message, sender: Option<ClientId>) -> Ticket {
        self.publish_within_quota(topic, message, sender, false)
    }

    fn publish_with_fsync(&mut self, topic: &str, message: Message, sender: Option<ClientId>) -> Ticket {
        self.publish_within_quota(topic, message, sender, true)
    }

    fn publish_deletion(&mut self, topic: &str, message: Message, sender: Option<ClientId>) -> Ticket {
        self.start_publish(topic, message, sender, true)
    }

    fn create_topic(&mut self, topic: &str) -> Ticket {
        self.topics.create_topic(topic, &self.cx)
    }

    fn subscribe(&mut self, spec: ConsumerSpec) -> ConsumerId {
        self.topics.subscribe(spec, &self.cx)
    }

    fn topic_id(&mut self, consumer: ConsumerId) -> Option<u128> {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.layout.topic_id)?
    }

    fn set_reading(&mut self, consumer: ConsumerId, is_reading: bool) {
        self.topics.set_reading(consumer, is_reading, &self.cx);
    }

    fn set_read_limit(&mut self, consumer: ConsumerId, entries: u64) {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.read_limit = entries);
    }

    fn cancel_reads(&mut self, consumer: ConsumerId) {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.cancel_reads(self.cx.now.mono));
    }

    fn release(&mut self, consumer: ConsumerId, id: MessageId, messages: u32) -> bool {
        // A later message that is about to reach the service would overtake this one.
        let is_arriving =
            self.cx.events.iter().any(|event| matches!(event, Event::Message(own, _) if *own == consumer));
        let now = self.cx.now.mono;
        !is_arriving
            && self.topics.with_reader(consumer, &self.cx, |reader| reader.release(id, messages, now)) == Some(true)
    }

    fn ack(&mut self, consumer: ConsumerId, id: MessageId) {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.ack(id, false));
    }

    fn ack_through(&mut self, consumer: ConsumerId, id: MessageId) {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.ack(id, true));
    }

    fn flush_acks(&mut self, consumer: ConsumerId) -> Ticket {
        let ticket = self.topics.next_ticket();
        if self.topics.with_reader(consumer, &self.cx, |reader| reader.flush_acks(ticket)).is_none() {
            self.cx.events.push_back(Event::Done(ticket, Ok(())));
        }
        ticket
    }

    fn reload(&mut self, consumer: ConsumerId, id: MessageId) {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.reload(id));
    }

    fn sync(&mut self, consumer: ConsumerId) -> Ticket {
        let ticket = self.topics.next_ticket();
        if self.topics.with_reader(consumer, &self.cx, |reader| reader.sync(ticket)).is_none() {
            self.cx.events.push_back(Event::Synced { ticket, unread: 0 });
        }
        ticket
    }

    fn blocker(&mut self, consumer: ConsumerId) -> Option<Blocker> {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.blocker)?
    }

    fn find_ends(&mut self, consumer: ConsumerId) -> Ticket {
        let ticket = self.topics.next_ticket();
        if self.topics.with_reader(consumer, &self.cx, |reader| reader.find_ends(ticket)).is_none() {
            self.cx.events.push_back(Event::Done(ticket, Ok(())));
        }
        ticket
    }

    fn ends(&mut self, consumer: ConsumerId) -> Vec<Position> {
        self.topics.with_reader(consumer, &self.cx, |reader| reader.ends()).unwrap_or_default()
    }

    fn scan(&mut self, of: ConsumerId, start: ScanStart) -> Option<ConsumerId> {
        self.topics.scan(of, start, &self.cx)
    }

    fn end_scan(&mut self, scan: ConsumerId) {
        self.topics.finish(scan.0, Ok(()), &mut self.cx);
    }

    fn unsubscribe(&mut self, consumer: ConsumerId, delete_topic: bool) -> Ticket {
        self.topics.unsubscribe(consumer, delete_topic, &mut self.cx).unwrap_or_else(|| self.flush_acks(consumer))
    }
}

impl State for HostEnv {
    fn check_replication(&mut self) -> Ticket {
        self.topics.run(&self.cx.state_topic, &self.cx, |_| Step::CheckReplication(0))
    }

    fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.state.table.get(key)
    }

    fn rows<'a>(&'a self, prefix: &'a [u8], from: &[u8]) -> Box<dyn Iterator<Item = (&'a [u8], &'a [u8])> + 'a> {
        Box::new(self.state.table.rows_from(prefix, from))
    }

    fn update(&mut self, changes: &[Change<'_>]) -> Version {
        self.state.update(changes)
    }

    fn write_page(&mut self, page: u64, bytes: &[u8]) {
        self.state.write_page(page, bytes, &mut self.topics, &mut self.cx);
    }

    fn read_page(&mut self, page: u64) {
        self.state.pages.read(page, &mut self.topics, &mut self.cx);
    }
}
