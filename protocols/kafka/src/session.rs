//! One connection: its frames, its login and its time-outs.
//!
//! **States**  Start → (SASL →) Authenticating → Active → Closed. A client that does not use SASL is authenticated at its first
//! request other than ApiVersions. An active client may repeat the SASL exchange to renew its credentials (KIP-368).
//!
//! **Invariants**
//! - I1  before the login a request has at most [`LOGIN_BYTES_MAX`], and reveals nothing about the region.
//! - I2  no request starts while the client is not reading its responses.
//! - I3  a SASL request waits for the responses to all earlier requests.
//! - I4  a re-authentication keeps the namespace, the producers and the readers. The broker checks that it keeps the role.

#[cfg(test)]
mod tests;

use crate::coalescing::{self, Coalescer};
use crate::dispatch::{Dispatcher, api_versions};
use crate::errors::{self, Error};
use crate::forwarded::ForwardedAck;
use crate::frame::{Header, LENGTH_BYTES, OWN_BUFFER_BYTES, Request, Response};
use crate::login::{Login, MECHANISMS, Mechanism, SaslStep};
use crate::scope::{ListingBytes, Scope};
use crate::task::{AdminReply, Effect, Output, Reply};
use api::event::ClientEvent;
use api::request::ClientRequest;
use auth::{ScramFirst, ScramVerifiers};
use base::{Mono, earliest};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::{
    ApiKey, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

const LOGIN_BYTES_MAX: usize = 64 << 10;
/// The largest request, unless twice the largest message is more.
const REQUEST_BYTES_MAX: usize = 16 << 20;
/// Read beyond the current request, which also notices a disconnect during a long wait.
const READ_AHEAD_BYTES: usize = 64 << 10;
const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Kafka's default for `connections.max.idle.ms`.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// With a shorter lifetime, a client whose token is about to expire would do nothing but re-authenticate.
const SESSION_LIFETIME_MIN: Duration = Duration::from_secs(1);

/// What a session knows of its connection.
#[derive(Clone, Debug)]
pub struct Connection {
    /// The IP address and port that the client connected to.
    pub local: (Arc<str>, u16),
    pub peer_host: Arc<str>,
    pub is_tls: bool,
    /// The client has presented a verified certificate.
    pub has_certificate: bool,
    pub message_bytes_max: u32,
    /// From system entropy, because producer ids come from it.
    pub seed: u64,
    /// From system entropy.
    pub scram_nonce: [u8; 24],
}

/// How the client learns the outcome of its login.
#[derive(Clone, Copy)]
enum LoginReply {
    Implicit,
    /// After SaslHandshake version 0, messages have a length but no header.
    Raw,
    Framed(Header),
}

/// A login that the broker is checking.
struct PendingLogin {
    scope: Scope,
    reply: LoginReply,
    /// The last SASL message, if it succeeds.
    message: String,
    /// `None` if the credentials do not expire.
    lifetime: Option<Duration>,
}

enum Phase {
    Start,
    Sasl { mechanism: Mechanism, is_raw: bool },
    AwaitingVerifiers(Box<ScramFirst>, LoginReply),
    Authenticating(Box<PendingLogin>),
    Active,
    Closed,
}

/// The state of one Kafka connection. Call [`Self::advance`] after one or more inputs.
pub struct Session {
    connection: Connection,
    listener: Option<Arc<str>>,
    phase: Phase,
    /// From the first successful login until the connection closes.
    dispatcher: Option<Box<Dispatcher>>,
    input: BytesMut,
    coalescer: Coalescer,
    out: Output,
    idle_at: Mono,
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("connection", &self.connection).finish_non_exhaustive()
    }
}

impl Session {
    pub fn new(now: Mono, connection: Connection) -> Self {
        let input = BytesMut::new();
        let out = Output::default();
        let idle_at = now + FIRST_REQUEST_TIMEOUT;
        Self {
            connection,
            listener: None,
            phase: Phase::Start,
            dispatcher: None,
            input,
            coalescer: Coalescer::default(),
            out,
            idle_at,
        }
    }

    /// Sets the advertised listener that the connection's port belongs to.
    #[must_use]
    pub fn with_listener(self, listener: Option<Arc<str>>) -> Self {
        Self { listener, ..self }
    }

    pub fn is_authenticated(&self) -> bool {
        self.dispatcher.is_some()
    }

    /// Whether the client has sent batches that are not stored yet. With `acks=0` it may disconnect before they are.
    pub fn is_producing(&self) -> bool {
        match (&self.phase, &self.dispatcher) {
            (Phase::Authenticating(_), _) => true,
            (_, Some(dispatcher)) => {
                dispatcher.is_producing() || self.next_key() == Some(ApiKey::Produce as i16) && self.has_frame()
            }
            _ => false,
        }
    }

    /// The buffer for bytes from the client, and how many more it takes now.
    pub fn input(&mut self) -> (&mut BytesMut, usize) {
        let frame_bytes = self.next_length().filter(|length| *length <= self.request_bytes_max()).unwrap_or(0);
        let extra = if OWN_BUFFER_BYTES.contains(&frame_bytes) { LENGTH_BYTES } else { READ_AHEAD_BYTES };
        let window = if self.is_authenticated() { coalescing::WINDOW_BYTES } else { 0 };
        let room = (frame_bytes + extra).max(window).saturating_sub(self.input.len());
        (&mut self.input, room)
    }

    /// The memory of a list of all topics, from the listing until its response is written.
    pub fn listing_bytes(&self) -> usize {
        self.dispatcher.as_ref().map_or(0, |dispatcher| dispatcher.scope.listing_bytes.get())
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match (&self.phase, &self.dispatcher) {
            (Phase::Closed, _) => None,
            (_, Some(dispatcher)) => {
                earliest(dispatcher.next_deadline(), earliest(self.coalescer.deadline(), Some(self.idle_at)))
            }
            _ => Some(self.idle_at),
        }
    }

    pub fn handle_event(&mut self, now: Mono, event: ClientEvent) {
        if matches!(event, ClientEvent::Ping) {
            self.out.request(ClientRequest::Pong);
        }
        match (&mut self.phase, event) {
            (Phase::Authenticating(login), event @ ClientEvent::SessionLifetime(lifetime)) => {
                login.lifetime = Some(lifetime.max(SESSION_LIFETIME_MIN));
                self.out.effects.push(Effect::Consumed(event.bytes()));
            }
            (Phase::Authenticating(_), event @ ClientEvent::Connected) => {
                self.out.effects.push(Effect::Consumed(event.bytes()));
                self.finish_login();
            }
            (Phase::AwaitingVerifiers(first, reply), ClientEvent::ScramVerifiers(verifiers)) => {
                let first = ScramFirst::clone(first);
                let reply = *reply;
                self.send_challenge(first, verifiers, reply);
            }
            (Phase::Authenticating(login), ClientEvent::ConnectionError { code, text }) => {
                let reply = login.reply;
                self.send_login_response(reply, Err(errors::of_login((code, text))));
            }
            (Phase::AwaitingVerifiers(_, reply), ClientEvent::ConnectionError { code, text }) => {
                let reply = *reply;
                self.send_login_response(reply, Err(errors::of_login((code, text))));
            }
            (_, event) => match (&mut self.dispatcher, event) {
                (Some(_), ClientEvent::ConnectionError { text, .. }) => self.close(text),
                (Some(dispatcher), event) => dispatcher.handle_event(now, event, &mut self.out),
                (None, _) => (),
            },
        }
    }

    pub fn handle_remote_event(&mut self, now: Mono, session: usize, event: ClientEvent) {
        if let Some(dispatcher) = &mut self.dispatcher {
            dispatcher.fetcher.handle_remote_event(now, session, event, &mut self.out);
        }
    }

    pub fn handle_remote_ended(&mut self, session: usize) {
        if let Some(dispatcher) = &mut self.dispatcher {
            dispatcher.fetcher.handle_remote_ended(session, &mut self.out);
        }
    }

    pub fn handle_admin_reply(&mut self, now: Mono, id: u64, reply: AdminReply) {
        self.handle_reply(now, id, Reply::Admin(reply));
    }

    pub fn handle_timer(&mut self, now: Mono, id: u64) {
        self.handle_reply(now, id, Reply::Elapsed);
    }

    /// `None` if no connection has the share session.
    pub fn handle_forwarded_response(&mut self, now: Mono, id: u64, response: Option<Bytes>) {
        self.handle_reply(now, id, Reply::Forwarded(response));
    }

    /// Takes another connection's request for this one's share session. The next may follow its [`Effect::ForwardedResponse`].
    pub fn handle_forwarded(&mut self, request: Box<ForwardedAck>) {
        if let Some(dispatcher) = &mut self.dispatcher {
            dispatcher.share.handle_forwarded(request);
        }
    }

    /// The client reads no more responses.
    pub fn handle_disconnect(&mut self) {
        self.coalescer.disable();
        if let Some(dispatcher) = &mut self.dispatcher {
            dispatcher.share.end_fetch();
        }
    }

    /// Whether the share session has records that the client has yet to acknowledge.
    pub fn has_locked_records(&self) -> bool {
        self.dispatcher.as_ref().is_some_and(|dispatcher| dispatcher.share.locked_records() > 0)
    }

    fn handle_reply(&mut self, now: Mono, id: u64, reply: Reply) {
        if let Some(dispatcher) = &mut self.dispatcher {
            dispatcher.handle_reply(now, id, reply, &mut self.out);
        }
    }

    /// Sends the responses that are ready and starts the next requests. `may_start` is false while earlier responses are unwritten
    /// (I2), or the node has paused the connection. Returns the effects, and whether another call would do more.
    pub fn advance(&mut self, now: Mono, may_start: bool) -> (Vec<Effect>, bool) {
        self.coalescer.expire(now);
        if let Some(dispatcher) = self.dispatcher.as_ref().filter(|dispatcher| may_start && dispatcher.is_ready()) {
            dispatcher.scope.listing_bytes.clear();
        }
        let mut has_started = may_start && self.start_request(now);
        if let Some(dispatcher) = &mut self.dispatcher {
            has_started |= dispatcher.publish_next(&mut self.out);
        }
        while let Some(dispatcher) = &mut self.dispatcher
            && let Some(response) = dispatcher.take_response(now, &mut self.out)
        {
            self.idle_at = now + IDLE_TIMEOUT;
            self.coalescer.record_response(now);
            self.send(response);
        }
        if self.input.is_empty() {
            // An idle connection holds no buffer.
            self.input = BytesMut::new();
        }
        if self.idle_at <= now {
            self.idle_at = now + IDLE_TIMEOUT;
            if self.dispatcher.as_ref().is_none_or(|dispatcher| dispatcher.is_idle()) {
                self.end(None);
            }
        }
        let is_ready = self.coalescer.deadline().is_none() && self.is_authenticated() && self.is_ready();
        (self.out.effects.take(), has_started || (may_start && is_ready && self.has_frame()))
    }

    /// Closes the connection after the responses so far.
    pub fn close(&mut self, reason: String) {
        self.end(Some(reason));
    }

    fn end(&mut self, reason: Option<String>) {
        if let Some(mut dispatcher) = self.dispatcher.take() {
            dispatcher.share.close(&mut self.out);
        }
        if !matches!(std::mem::replace(&mut self.phase, Phase::Closed), Phase::Closed) {
            self.out.effects.push(Effect::Close(reason));
        }
    }

    fn send(&mut self, response: Response) {
        match response {
            Ok(frame) if frame.is_empty() => (),
            Ok(frame) => self.out.effects.push(Effect::Write(frame)),
            Err(reason) => self.close(reason),
        }
    }

    fn next_length(&self) -> Option<usize> {
        Some((&self.input[..]).try_get_u32().ok()? as usize)
    }

    fn next_key(&self) -> Option<i16> {
        self.input.get(LENGTH_BYTES..)?.try_get_i16().ok()
    }

    fn has_frame(&self) -> bool {
        self.next_length().is_some_and(|length| self.input.len() - LENGTH_BYTES >= length)
    }

    fn request_bytes_max(&self) -> usize {
        match self.dispatcher {
            Some(_) if !self.is_next_sasl() => REQUEST_BYTES_MAX.max(2 * self.connection.message_bytes_max as usize),
            _ => LOGIN_BYTES_MAX, // I1
        }
    }

    fn is_next_sasl(&self) -> bool {
        [ApiKey::SaslHandshake, ApiKey::SaslAuthenticate].iter().any(|key| self.next_key() == Some(*key as i16))
    }

    /// Whether the next request may start.
    fn is_ready(&self) -> bool {
        match (&self.phase, &self.dispatcher) {
            (Phase::AwaitingVerifiers(..) | Phase::Authenticating(_) | Phase::Closed, _) => false,
            (_, Some(dispatcher)) if self.is_next_sasl() => dispatcher.is_idle(), // I3
            (_, Some(dispatcher)) => dispatcher.is_ready(),
            (_, None) => true,
        }
    }

    /// Returns whether it did anything.
    fn start_request(&mut self, now: Mono) -> bool {
        let Some(length) = self.next_length() else { return false };
        let is_for_login = |key| [ApiKey::ApiVersions, ApiKey::SaslHandshake].iter().any(|own| *own as i16 == key);
        match (&self.phase, self.next_key()) {
            _ if !self.is_ready() => return false,
            (Phase::Start, None) if length >= size_of::<i16>() => return false,
            (Phase::Start, Some(key)) if !is_for_login(key) => {
                self.log_in(Login::implicit(self.connection.has_certificate), LoginReply::Implicit);
                return true;
            }
            _ => (),
        }
        let max = self.request_bytes_max();
        if length > max {
            self.close(format!("a request has {length} bytes, and the limit is {max}"));
        } else if self.has_frame() {
            if let Some(dispatcher) = &self.dispatcher
                && !self.coalescer.admit(now, &self.input, dispatcher.produce_requests())
            {
                return false;
            }
            let frame = self.input.split_to(LENGTH_BYTES + length).freeze().slice(LENGTH_BYTES..);
            if length >= OWN_BUFFER_BYTES.start {
                // Otherwise a smaller request could reuse the allocation, and its batch would keep all of it.
                self.input = BytesMut::from(&self.input[..]);
            }
            self.idle_at = now + IDLE_TIMEOUT;
            self.handle_frame(now, frame).unwrap_or_else(|reason| self.close(reason));
        } else {
            return false;
        }
        true
    }

    fn handle_frame(&mut self, now: Mono, frame: Bytes) -> Result<(), String> {
        if let Phase::Sasl { is_raw: true, .. } = self.phase {
            self.handle_sasl(&frame, LoginReply::Raw);
            return Ok(());
        }
        let request = Request::parse(frame)?;
        match (&self.phase, &mut self.dispatcher, request.header.key) {
            (Phase::Start, _, ApiKey::SaslHandshake) => self.choose_mechanism(request.header, &request.decode()?),
            // After version 0, SASL messages could not be told from requests.
            (Phase::Active, _, ApiKey::SaslHandshake) if request.header.version > 0 => {
                self.choose_mechanism(request.header, &request.decode()?)
            }
            (Phase::Sasl { .. }, _, ApiKey::SaslAuthenticate) => {
                let message = request.decode::<SaslAuthenticateRequest>()?.auth_bytes;
                self.handle_sasl(&message, LoginReply::Framed(request.header));
            }
            (_, Some(dispatcher), _) => dispatcher.handle(now, &request, &mut self.out)?,
            (_, None, ApiKey::ApiVersions) => self.send(api_versions(&request)),
            (_, None, key) => return Err(format!("{key:?} is not valid during the login")),
        }
        Ok(())
    }

    fn choose_mechanism(&mut self, header: Header, request: &SaslHandshakeRequest) {
        let found = MECHANISMS.iter().find(|(name, _)| name.eq_ignore_ascii_case(&request.mechanism));
        let code = if found.is_some() { 0 } else { Code::UnsupportedSaslMechanism.code() };
        let names = MECHANISMS.iter().map(|(name, _)| (*name).into()).collect();
        self.send(header.respond(&SaslHandshakeResponse::default().with_error_code(code).with_mechanisms(names)));
        match found {
            Some((_, mechanism)) => {
                self.phase = Phase::Sasl { mechanism: mechanism.clone(), is_raw: header.version == 0 }
            }
            None => self.close("the SASL mechanism is not supported; use PLAIN, SCRAM or OAUTHBEARER".to_owned()),
        }
    }

    fn handle_sasl(&mut self, message: &[u8], reply: LoginReply) {
        let Phase::Sasl { mechanism, .. } = &self.phase else { return };
        match mechanism.step(message) {
            Ok(SaslStep::Scram(first, request)) => {
                self.phase = Phase::AwaitingVerifiers(first, reply);
                if !self.is_authenticated() {
                    self.out.effects.push(Effect::Open);
                }
                self.out.request(request);
            }
            Ok(SaslStep::Done(login)) => self.log_in(Ok(*login), reply),
            Err(reason) => self.answer_login(reply, Err(reason)),
        }
    }

    fn send_challenge(&mut self, first: ScramFirst, verifiers: Option<ScramVerifiers>, reply: LoginReply) {
        self.out.effects.push(Effect::Consumed(ClientEvent::ScramVerifiers(None).bytes()));
        let Some(verifiers) = verifiers else {
            let reason = "the server has no such SCRAM user: log in as ROLE@TENANT/NAMESPACE, with the role that `meridian user \
                          create` prints, or add a user with `meridian password`";
            return self.answer_login(reply, Err(reason.to_owned()));
        };
        let exchange = Box::new(first.challenge(verifiers, &BASE64_STANDARD.encode(self.connection.scram_nonce)));
        let challenge = exchange.challenge.clone();
        self.phase =
            Phase::Sasl { mechanism: Mechanism::ScramFinal(exchange), is_raw: matches!(reply, LoginReply::Raw) };
        self.answer_login(reply, Ok((challenge, None)));
    }

    fn log_in(&mut self, login: Result<Login, String>, reply: LoginReply) {
        let Login { namespace, mut credentials, authorization, server_final } = match login {
            Ok(login) => login,
            Err(reason) => return self.answer_login(reply, Err(reason)),
        };
        credentials.namespace = Some(namespace.clone());
        let Connection { local, peer_host, is_tls, message_bytes_max, .. } = self.connection.clone();
        let authorization = authorization.map(Into::into);
        let listener = self.listener.clone();
        let listing_bytes = ListingBytes::default();
        let scope =
            Scope { namespace, authorization, local, peer_host, is_tls, listener, message_bytes_max, listing_bytes };
        let request = match &self.dispatcher {
            Some(dispatcher) if !dispatcher.scope.is_renewed_by(&scope) => {
                let reason =
                    "a re-authentication must keep the namespace and the kind of credentials; open a new connection";
                return self.answer_login(reply, Err(reason.to_owned())); // I4
            }
            Some(_) => ClientRequest::RenewCredentials(Box::new(credentials)),
            None => {
                if !matches!(self.phase, Phase::Sasl { mechanism: Mechanism::ScramFinal(_), .. }) {
                    self.out.effects.push(Effect::Open);
                }
                ClientRequest::Authenticate(Box::new(credentials))
            }
        };
        self.phase =
            Phase::Authenticating(Box::new(PendingLogin { scope, reply, message: server_final, lifetime: None }));
        self.out.request(request);
    }

    fn finish_login(&mut self) {
        let Phase::Authenticating(login) = std::mem::replace(&mut self.phase, Phase::Active) else { return };
        let PendingLogin { scope, reply, message, lifetime } = *login;
        match &mut self.dispatcher {
            Some(dispatcher) => dispatcher.scope = scope,
            None => self.dispatcher = Some(Box::new(Dispatcher::new(scope, self.connection.seed))),
        }
        self.answer_login(reply, Ok((message, lifetime)));
    }

    /// A success has the next SASL message and, at the end, the lifetime of the credentials.
    fn answer_login(&mut self, reply: LoginReply, outcome: Result<(String, Option<Duration>), String>) {
        self.send_login_response(reply, outcome.map_err(|text| Error::new(Code::SaslAuthenticationFailed, text)));
    }

    fn send_login_response(&mut self, reply: LoginReply, outcome: Result<(String, Option<Duration>), Error>) {
        let (message, lifetime) = outcome.as_ref().ok().cloned().unwrap_or_default();
        let message = Bytes::from(message);
        let outcome = outcome.map(drop);
        match reply {
            LoginReply::Framed(header) => {
                let (code, text) = errors::fields(&outcome);
                let response = SaslAuthenticateResponse::default().with_error_code(code).with_error_message(text);
                let lifetime_ms = lifetime.map_or(0, |lifetime| i64::try_from(lifetime.as_millis()).unwrap_or(0));
                self.send(header.respond(&response.with_auth_bytes(message).with_session_lifetime_ms(lifetime_ms)));
            }
            LoginReply::Raw if outcome.is_ok() => {
                self.send(Ok([&(message.len() as u32).to_be_bytes(), &message[..]].concat().into()))
            }
            LoginReply::Raw | LoginReply::Implicit => (),
        }
        if let Err(error) = outcome {
            self.close(error.text);
        }
    }
}
