//! An MQTT client library: it keeps a session across connections, repeats unconfirmed requests, and acknowledges messages.

use super::codec::{self, PUBACK, PUBCOMP, PUBREC, PUBREL, Packet, Property, Publish, SUBACK, UNSUBACK};
use super::content;
use super::link::{Link, QUOTA_EXCEEDED, Settings};
use super::site::Site;
use crate::apps::connection::Failure;
use crate::history::apps::mqtt::{Delivery, Message, MqttHistory, Request, Session, Subscription};
use crate::history::scale::Path;
use crate::queue::Time;
use std::collections::{BTreeSet, VecDeque};

const SUBSCRIBE_FAILED_V3: u8 = 0x80;

/// A request, with the index of its message or subscription.
#[derive(Clone, Copy, Debug)]
enum Operation {
    Publish(usize),
    Release(usize),
    Subscribe(usize),
    Unsubscribe(usize),
}

impl Operation {
    fn record(self, history: &mut MqttHistory) -> Option<&mut Request> {
        match self {
            Self::Publish(number) => Some(&mut history.messages[number].publish),
            Self::Release(_) => None,
            Self::Subscribe(number) => Some(&mut history.subscriptions[number].subscribe),
            Self::Unsubscribe(number) => history.subscriptions[number].unsubscribe.as_mut(),
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Pending {
    packet_id: u16,
    operation: Operation,
}

struct DelayedAck {
    due: Time,
    kind: u8,
    packet_id: u16,
}

pub(super) struct Client {
    site: Site,
    pub(super) settings: Settings,
    /// How long the application takes to acknowledge a message.
    pub(super) ack_delay: Time,
    session: Option<usize>,
    /// In the order in which they were sent.
    pending: Vec<Pending>,
    /// The identifiers of received QoS 2 messages that have no PUBREL yet.
    unreleased: BTreeSet<u16>,
    /// The identifiers that count against the Receive Maximum of this connection.
    in_flight: BTreeSet<u16>,
    acks: VecDeque<DelayedAck>,
}

impl Client {
    pub(super) fn new(site: &Site, settings: Settings) -> Self {
        Self {
            site: site.clone(),
            settings,
            ack_delay: 0,
            session: None,
            pending: Vec::new(),
            unreleased: BTreeSet::new(),
            in_flight: BTreeSet::new(),
            acks: VecDeque::new(),
        }
    }

    pub(super) fn session(&self) -> usize {
        self.session.expect("the client has connected")
    }

    pub(super) fn pending_requests(&self) -> usize {
        self.pending.len()
    }

    pub(super) async fn connect(&mut self) -> Result<Link, Failure> {
        let mut link = Link::dial(&self.site, &self.settings).await?;
        let session_present = link.accepted().await?;
        self.in_flight.clear();
        self.acks.clear();
        if !session_present || self.session.is_none() {
            self.start_session(link.confirmation().region);
        }
        for pending in &self.pending {
            if let Some(request) = pending.operation.record(&mut self.site.history()) {
                request.was_repeated = true;
            }
            self.transmit(&mut link, *pending);
        }
        Ok(link)
    }

    fn start_session(&mut self, region: usize) {
        self.end_session();
        let sessions = &mut self.site.history().sessions;
        self.session = Some(sessions.len());
        sessions.push(Session {
            client_id: self.settings.client_id.clone(),
            region,
            is_persistent: self.settings.expiry_s > 0,
            has_ended: false,
        });
    }

    pub(super) fn end_session(&mut self) {
        if let Some(session) = self.session.take() {
            self.site.history().sessions[session].has_ended = true;
        }
        self.pending.clear();
        self.unreleased.clear();
    }

    pub(super) fn publish(&mut self, link: &mut Link, message: Message) -> usize {
        let qos = message.qos;
        let number = self.site.add_message(Message { session: self.session, ..message });
        if qos == 0 {
            self.transmit(link, Pending { packet_id: 0, operation: Operation::Publish(number) });
        } else {
            self.request(link, Operation::Publish(number));
        }
        number
    }

    pub(super) fn subscribe(&mut self, link: &mut Link, subscription: Subscription) -> usize {
        let number = self.site.history().subscriptions.len();
        let id = self.settings.is_v5().then_some(number as u32 + 1);
        let record = Subscription { session: self.session(), id, subscribe: self.site.new_request(), ..subscription };
        self.site.history().subscriptions.push(record);
        self.request(link, Operation::Subscribe(number));
        number
    }

    pub(super) fn unsubscribe(&mut self, link: &mut Link, number: usize) {
        self.site.history().subscriptions[number].unsubscribe = Some(self.site.new_request());
        self.request(link, Operation::Unsubscribe(number));
    }

    /// Takes the lowest free packet identifier, so that identifiers are reused as early as MQTT allows.
    fn request(&mut self, link: &mut Link, operation: Operation) {
        let is_free = |id: &u16| self.pending.iter().all(|pending| pending.packet_id != *id);
        let pending = Pending { packet_id: (1..u16::MAX).find(is_free).expect("few requests are pending"), operation };
        self.pending.push(pending);
        self.transmit(link, pending);
    }

    fn transmit(&self, link: &mut Link, Pending { packet_id, operation }: Pending) {
        let history = self.site.history();
        let version = self.settings.version;
        match operation {
            Operation::Publish(number) => {
                let message = &history.messages[number];
                let is_duplicate = message.publish.was_repeated;
                link.publish(Publish { packet_id, is_duplicate, ..content::packet(number, message) });
            }
            Operation::Release(_) => link.send(codec::ack(PUBREL, packet_id)),
            Operation::Subscribe(number) => link.send(version.subscribe(packet_id, &history.subscriptions[number])),
            Operation::Unsubscribe(number) => link.send(version.unsubscribe(packet_id, &history.subscriptions[number])),
        }
    }

    pub(super) async fn serve_for(&mut self, link: &mut Link, time: Time) -> Result<(), Failure> {
        let deadline = self.site.app.now() + time;
        while self.site.app.now() < deadline {
            self.serve_once(link, deadline).await?;
        }
        Ok(())
    }

    /// Waits until every request has its response.
    pub(super) async fn flush(&mut self, link: &mut Link) -> Result<(), Failure> {
        while let Some(oldest) = self.pending.first() {
            self.site.app.set_status(format!("{} waits for the response to {oldest:?}", self.settings.client_id));
            self.serve_once(link, Time::MAX).await?;
        }
        Ok(())
    }

    /// Handles at most one packet, and sends the acknowledgements that are due.
    pub(super) async fn serve_once(&mut self, link: &mut Link, deadline: Time) -> Result<(), Failure> {
        match link.receive(self.acks.front().map_or(deadline, |ack| ack.due.min(deadline))).await? {
            Some(Packet::Publish(publish)) => self.on_publish(publish).map_err(|text| link.violation(text))?,
            Some(Packet::Ack { kind: PUBREL, packet_id, .. }) => {
                self.unreleased.remove(&packet_id);
                self.acknowledge(PUBCOMP, packet_id);
            }
            Some(Packet::Ack { kind, packet_id, code: QUOTA_EXCEEDED | SUBSCRIBE_FAILED_V3 })
                if self.site.app.accept_refusal(Path::MqttRefused) =>
            {
                // The next connection repeats a subscription, whereas the refusal of a message is final.
                if kind == SUBACK {
                    return Err(format!("{} was refused a subscription", self.settings.client_id));
                }
                self.pending.retain(|pending| pending.packet_id != packet_id);
            }
            Some(Packet::Ack { kind, packet_id, code }) => {
                self.on_response(link, kind, packet_id, code).map_err(|text| link.violation(text))?;
            }
            Some(Packet::Pingresp) | None => {}
            Some(other) => return Err(link.violation(format!("unexpected {other:?}"))),
        }
        while let Some(ack) = self.acks.pop_front_if(|ack| ack.due <= self.site.app.now()) {
            if ack.kind != PUBREC {
                self.in_flight.remove(&ack.packet_id);
            }
            link.send(codec::ack(ack.kind, ack.packet_id));
        }
        Ok(())
    }

    fn acknowledge(&mut self, kind: u8, packet_id: u16) {
        self.acks.push_back(DelayedAck { due: self.site.app.now() + self.ack_delay, kind, packet_id });
    }

    fn on_response(&mut self, link: &Link, kind: u8, packet_id: u16, code: u8) -> Result<(), String> {
        const NO_SUBSCRIPTION_EXISTED: u8 = 0x11;
        let index = self.pending.iter().position(|pending| pending.packet_id == packet_id);
        let index = index.ok_or_else(|| format!("response {kind:#x} has the unused identifier {packet_id}"))?;
        let operation = self.pending.remove(index).operation;
        self.site.app.history().confirmed += u64::from(matches!(kind, PUBACK | PUBREC));
        let mut history = self.site.history();
        match (operation, kind, code) {
            (Operation::Publish(number), PUBACK, 0) if history.messages[number].qos == 1 => {}
            (Operation::Publish(number), PUBREC, 0) if history.messages[number].qos == 2 => {
                self.pending.insert(index, Pending { packet_id, operation: Operation::Release(number) });
                link.send(codec::ack(PUBREL, packet_id));
            }
            (Operation::Release(number), PUBCOMP, 0) => history.messages[number].completed = Some(self.site.now()),
            (Operation::Subscribe(number), SUBACK, qos) if history.subscriptions[number].qos == qos => {}
            (Operation::Unsubscribe(_), UNSUBACK, 0 | NO_SUBSCRIPTION_EXISTED) => {}
            _ => return Err(format!("{operation:?} got response {kind:#x} with code {code:#x}")),
        }
        if let Some(request) = operation.record(&mut history) {
            request.confirmed = Some(link.confirmation());
        }
        Ok(())
    }

    fn on_publish(&mut self, publish: Publish) -> Result<(), String> {
        let Publish { qos, packet_id, .. } = publish;
        if qos > 0 {
            if !self.in_flight.insert(packet_id) {
                return Err(format!("packet identifier {packet_id} is in use"));
            }
            if self.in_flight.len() > usize::from(self.settings.receive_max) {
                return Err(format!("{} messages in flight exceed the Receive Maximum", self.in_flight.len()));
            }
            self.acknowledge(if qos == 1 { PUBACK } else { PUBREC }, packet_id);
        }
        let is_repeated = qos == 2 && !self.unreleased.insert(packet_id);
        // The deletion of a retained message has no number. Its effect shows in snapshots.
        let is_deletion = |message: &Message| message.payload_bytes == 0 && message.topic == publish.topic;
        if is_repeated || (publish.payload.is_empty() && self.site.history().messages.iter().any(is_deletion)) {
            return Ok(());
        }
        self.record_delivery(publish)
    }

    fn record_delivery(&self, publish: Publish) -> Result<(), String> {
        let mut history = self.site.history();
        let number = content::identify(&history.messages, &publish.topic, &publish.payload);
        let number = number.ok_or_else(|| format!("a message on '{}' was never sent", publish.topic))?;
        let message = &history.messages[number];
        let mut subscription_ids = Vec::new();
        let mut forwarded = Vec::new();
        for property in publish.properties {
            match property {
                Property::SubscriptionId(id) => subscription_ids.push(id),
                Property::MessageExpiry(left) if Some(left) <= message.expiry_s => {}
                Property::User(name, _) if name == "meridian.late" && self.site.app.operations().has_failover() => {}
                other => forwarded.push(other),
            }
        }
        forwarded.sort();
        if self.settings.is_v5() && forwarded != content::properties(number, message) {
            return Err(format!("message {number} has the wrong properties {forwarded:?}"));
        }
        history.deliveries.push(Delivery {
            session: self.session(),
            message: number,
            qos: publish.qos,
            retain: publish.retain,
            subscription_ids,
            at: self.site.now(),
        });
        Ok(())
    }
}
