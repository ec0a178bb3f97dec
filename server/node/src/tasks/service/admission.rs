//! The start of a connection: runs its protocol's handshake, authenticates it, and attaches it to its service's host.
//!
//! **States**  reading ⇄ authenticating → attaching ⇄ backing off. A session that moves to its host's shard authenticates again.
//! The last effect is [`AdmissionEffect::Attached`] or [`SessionEffect::Close`].

#[cfg(test)]
mod tests;

use super::login::{self, WebCredentials};
use super::session::{CHUNK_BYTES, Session, SessionEffect};
use crate::tasks::inbox::{Inbox, InboxItem};
use api::client::ConnInfo;
use api::event::{ClientEvent, ErrorCode, Limit};
use api::hosted::{ServiceEvent, ServiceId, ServiceInput, ServiceRequest};
use api::io::ConnId;
use api::remote::SessionEnd;
use api::request::ClientRequest;
use base::{Backoff, Mono, NamespaceName, NodeId};
use bytes::{Bytes, BytesMut};
use service::{ClientInfo, HANDSHAKE_BYTES_MAX, Handshake, Kind, Login, Refusal, Step};
use std::collections::VecDeque;
use std::time::Duration;

/// A handshake that buffers more needs a permit.
const SMALL_HANDSHAKE_BYTES: usize = 8 << 10;
const HANDSHAKE_TIME_MAX: Duration = Duration::from_secs(10);
/// How long a client waits for its service. It covers a switchover, and the takeover of a failed node's topics.
const ATTACH_TIME_MAX: Duration = Duration::from_secs(12);
const BACKOFF: Backoff = Backoff::from_millis(20, 500);

#[derive(Debug)]
pub enum AdmissionEffect {
    Session(SessionEffect),
    /// Output of the handshake. It must be written before the next effect, because a host may write to the socket itself.
    Reply(Bytes),
    Authenticated,
    /// Joins the host that has this connection id on the session's shard. The connection closes if that host has stopped.
    Join {
        service: ServiceId,
        host: ConnId,
        info: Box<ClientInfo>,
    },
    /// The connection continues with [`Admission::into_session`].
    Attached,
}

enum State {
    Reading,
    /// With the step of the handshake that waits for an implicit login.
    Authenticating(Option<Step>),
    /// With the owner, if the request is forwarded.
    Attaching(Option<NodeId>),
    BackingOff {
        until: Mono,
    },
}

/// The result of the handshake.
#[derive(Clone)]
struct Target {
    service: ServiceId,
    hello: Bytes,
}

pub struct Admission {
    kind: Kind,
    handshake: Box<dyn Handshake>,
    session: Session,
    /// The ids of this node's shards.
    shards: Vec<NodeId>,
    info: ConnInfo,
    web: WebCredentials,
    input: BytesMut,
    state: State,
    /// Kept until the session has moved to another shard, which it does at most once.
    login: Option<Login>,
    login_namespace: Option<NamespaceName>,
    target: Option<Target>,
    /// First for the handshake, then for all attempts to attach.
    deadline: Mono,
    failures: u32,
    effects: VecDeque<AdmissionEffect>,
}

impl Admission {
    pub fn new(
        now: Mono,
        kind: Kind,
        session: Session,
        shards: Vec<NodeId>,
        info: ConnInfo,
        web: WebCredentials,
    ) -> Self {
        let handshake = match kind {
            Kind::Mqtt => mqtt::handshake(),
            Kind::Amqp => amqp::handshake(info.tls_common_name.is_some()),
        };
        Self {
            kind,
            handshake,
            session,
            shards,
            info,
            web,
            input: BytesMut::new(),
            state: State::Reading,
            login: None,
            login_namespace: None,
            target: None,
            deadline: now + HANDSHAKE_TIME_MAX,
            failures: 0,
            effects: VecDeque::new(),
        }
    }

    pub fn session(&self) -> &Session {
        &self.session
    }

    pub fn into_session(self) -> Session {
        self.session
    }

    /// All effects must be executed before the next input.
    pub fn next_effect(&mut self) -> Option<AdmissionEffect> {
        self.effects.pop_front()
    }

    /// The inbox, while a response is expected in it.
    pub fn awaited_inbox(&self) -> Option<&Inbox> {
        matches!(self.state, State::Authenticating(_) | State::Attaching(_)).then(|| &**self.session.inbox())
    }

    pub fn is_in_handshake(&self) -> bool {
        self.target.is_none()
    }

    /// Whether the handshake needs one of the node's permits for large buffers before it reads more.
    pub fn is_large(&self) -> bool {
        self.is_in_handshake() && self.input.len() >= SMALL_HANDSHAKE_BYTES
    }

    /// How many bytes may be read from the socket now.
    pub fn room(&self) -> usize {
        match self.state {
            State::Reading if self.is_large() => HANDSHAKE_BYTES_MAX.saturating_sub(self.input.len()),
            State::Reading => SMALL_HANDSHAKE_BYTES.saturating_sub(self.input.len()),
            _ => 0,
        }
    }

    pub fn handle_data(&mut self, now: Mono, bytes: &[u8]) {
        self.input.extend_from_slice(bytes);
        self.advance_handshake(now);
    }

    pub fn handle_item(&mut self, now: Mono, item: InboxItem) {
        let Some(event) = self.session.event_of(item) else { return };
        match (event, &mut self.state) {
            (Err(reason), _) => self.handle_session_end(now, reason),
            (Ok(ClientEvent::ConnectionError { code, text }), _) => self.fail(now, refusal_of(code), text),
            (Ok(ClientEvent::Connected), State::Authenticating(step)) => {
                self.effects.push_back(AdmissionEffect::Authenticated);
                match step.take() {
                    Some(step) => self.handle_step(now, step),
                    None if self.target.is_some() => self.attach(None),
                    None => self.advance_handshake(now),
                }
            }
            (Ok(ClientEvent::Service(response)), State::Attaching(_)) => self.handle_attach_response(now, response),
            // A ping needs no response: each attempt to attach counts as one, and an attached client is not pinged.
            _ => (),
        }
    }

    pub fn next_deadline(&self) -> Mono {
        if let State::BackingOff { until } = self.state { until } else { self.deadline }
    }

    pub fn on_deadline(&mut self) {
        match (&self.state, &self.target) {
            (State::BackingOff { .. }, _) => self.attach(None),
            (_, Some(Target { service, .. })) => {
                self.refuse(Refusal::Unavailable, format!("{service} does not respond; try again"))
            }
            (_, None) => self.close(format!("the handshake took more than {HANDSHAKE_TIME_MAX:?}")),
        }
    }

    fn advance_handshake(&mut self, now: Mono) {
        let mut output = Vec::new();
        let step = self.handshake.advance(&mut self.input, &mut output);
        self.effects.push_back(AdmissionEffect::Reply(output.into()));
        self.handle_step(now, step);
    }

    fn handle_step(&mut self, now: Mono, step: Step) {
        match (step, self.login_namespace.clone()) {
            (Step::NeedMore, _) if self.input.len() < HANDSHAKE_BYTES_MAX => self.state = State::Reading,
            (Step::NeedMore, _) => self.close(format!("the handshake has more than {HANDSHAKE_BYTES_MAX} bytes")),
            (Step::Authenticate(login), _) => self.authenticate(login, None),
            (step @ Step::Attach { .. }, None) => self.authenticate(Login::Implicit, Some(step)),
            (Step::Attach { namespace, hello }, Some(of_login)) => {
                let namespace = match namespace.map_or(Ok(of_login), |name| NamespaceName::parse(&name)) {
                    Ok(namespace) => namespace,
                    Err(error) => return self.refuse(Refusal::UnknownNamespace, error.to_string()),
                };
                self.target = Some(Target { service: ServiceId { namespace, kind: self.kind }, hello });
                self.deadline = now + ATTACH_TIME_MAX;
                self.attach(None);
            }
            (Step::Close(reason), _) => self.close(reason),
        }
    }

    fn authenticate(&mut self, login: Login, next_step: Option<Step>) {
        let (credentials, namespace) = match login::resolve(&login, self.info.tls_common_name.is_some(), &self.web) {
            Ok(resolved) => resolved,
            Err(reason) => return self.refuse(Refusal::Unauthenticated, reason),
        };
        self.login = self.target.is_none().then_some(login);
        self.login_namespace = Some(namespace);
        self.state = State::Authenticating(next_step);
        let open = self.session.open(self.info.clone());
        self.emit(open);
        self.emit([self.session.request(ClientRequest::Authenticate(Box::new(credentials)))]);
    }

    /// Asks this node, or the owner that it has named.
    fn attach(&mut self, owner: Option<NodeId>) {
        let Some(Target { service, hello }) = self.target.clone() else { return };
        self.state = State::Attaching(owner);
        let open = self.session.select_node(owner);
        self.emit(open);
        let client_id = self.handshake.client_id().map(str::to_owned);
        let request = ServiceRequest::Attach { service, hello, is_forwarded: owner.is_some(), client_id };
        self.emit([self.session.request(ClientRequest::Service(Box::new(request)))]);
    }

    fn handle_attach_response(&mut self, now: Mono, response: ServiceEvent) {
        let Some(Target { service, .. }) = self.target.clone() else { return };
        match response {
            ServiceEvent::HostedBy(owner) if !self.session.is_forwarded() => {
                let Some(login) = self.login.take_if(|_| self.shards.contains(&owner)) else {
                    return self.attach(Some(owner));
                };
                // On the host's shard, the client's bytes reach the host without the relay.
                self.emit(self.session.close());
                self.session = Session::new(self.session.conn(), owner.shard_index());
                self.authenticate(login, None);
            }
            ServiceEvent::Attached => self.finish(),
            ServiceEvent::Admitted { host, info } => {
                self.effects.push_back(AdmissionEffect::Join { service, host, info });
                self.finish();
            }
            ServiceEvent::Refused { refusal, reason } => self.fail(now, refusal, reason),
            _ => self.fail(now, Refusal::Unavailable, format!("{service} is moving to another node; try again")),
        }
    }

    /// A forwarded request without a response may have reached the service, so it is repeated only if that is harmless.
    fn handle_session_end(&mut self, now: Mono, end: SessionEnd) {
        let is_forwarded = matches!(self.state, State::Attaching(Some(_)));
        let may_have_arrived = is_forwarded && !matches!(end, SessionEnd::NotConnected(_));
        let reason = end.to_string();
        let is_repeatable = |target: &Target| match self.kind {
            Kind::Mqtt => mqtt::is_connect_repeatable(&target.hello),
            Kind::Amqp => true,
        };
        if may_have_arrived && !self.target.as_ref().is_some_and(is_repeatable) {
            self.refuse(Refusal::Unavailable, reason);
        } else {
            self.fail(now, Refusal::Unavailable, reason);
        }
    }

    /// Passes on the input that followed the handshake.
    fn finish(&mut self) {
        for chunk in std::mem::take(&mut self.input).chunks(CHUNK_BYTES) {
            let data = self.session.send_to_host(ServiceInput::Data(Bytes::copy_from_slice(chunk)));
            self.emit(data);
        }
        self.effects.push_back(AdmissionEffect::Attached);
    }

    /// Retries an unavailable service while there is time, and otherwise refuses the client.
    fn fail(&mut self, now: Mono, refusal: Refusal, reason: String) {
        let delay = BACKOFF.record_failure(&mut self.failures);
        // A failed login on the host's shard has closed the session, so a retry would get no response.
        let can_attach = self.target.is_some() && !matches!(self.state, State::Authenticating(_));
        if refusal == Refusal::Unavailable && can_attach && now + 2 * delay < self.deadline {
            self.state = State::BackingOff { until: now + delay };
        } else {
            self.refuse(refusal, reason);
        }
    }

    fn refuse(&mut self, refusal: Refusal, reason: String) {
        let mut output = Vec::new();
        self.handshake.refuse(refusal, &reason, &mut output);
        self.emit([SessionEffect::Write(output.into())]);
        self.close(reason);
    }

    fn close(&mut self, reason: String) {
        self.emit([SessionEffect::Close(Some(reason))]);
    }

    fn emit(&mut self, effects: impl IntoIterator<Item = SessionEffect>) {
        self.effects.extend(effects.into_iter().map(AdmissionEffect::Session));
    }
}

fn refusal_of(code: ErrorCode) -> Refusal {
    match code {
        ErrorCode::Unauthenticated => Refusal::Unauthenticated,
        ErrorCode::Unauthorized => Refusal::Unauthorized,
        ErrorCode::TooMany => Refusal::QuotaExceeded,
        ErrorCode::NotReady
        | ErrorCode::NodeUnavailable
        | ErrorCode::Storage
        | ErrorCode::NotAllowed
        | ErrorCode::Invalid
        | ErrorCode::InvalidName
        | ErrorCode::Checksum
        | ErrorCode::TopicNotFound
        | ErrorCode::SubscriptionNotFound
        | ErrorCode::ConsumerNotFound
        | ErrorCode::ProducerBusy
        | ErrorCode::ProducerFenced
        | ErrorCode::BacklogQuotaHold
        | ErrorCode::BacklogQuotaExceeded
        | ErrorCode::ConsumerBusy
        | ErrorCode::HashRangeConflict
        | ErrorCode::Terminated
        | ErrorCode::IncompatibleSchema
        | ErrorCode::CoordinatorNotFound
        | ErrorCode::TxnNotFound
        | ErrorCode::InvalidTxnStatus
        | ErrorCode::TxnConflict
        | ErrorCode::OutOfOrderSequence
        | ErrorCode::TooLarge
        | ErrorCode::InvalidTimestamp
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::Failed
        | ErrorCode::NotOwned
        | ErrorCode::LookupThrottled
        | ErrorCode::StorageSlow
        | ErrorCode::LimitReached(Limit::MessageSize | Limit::Subscriptions | Limit::Producers | Limit::Consumers) => {
            Refusal::Unavailable
        }
    }
}
