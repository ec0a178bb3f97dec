//! The start of a connection: runs its protocol's handshake, authenticates it, and attaches it to its service's host.

use super::channel::{Channel, Progress};
use super::host_clients::{FromClient, LocalClient};
use super::hosts::Hosts;
use super::login::{self, WebCredentials};
use super::session::Session;
use crate::acceptor::HANDSHAKE_TIME_MAX;
use crate::handshake_limiter::UnauthenticatedConn;
use api::client::ConnInfo;
use api::event::{ClientEvent, ErrorCode};
use api::hosted::{ServiceEvent, ServiceId, ServiceRequest};
use api::request::ClientRequest;
use base::NamespaceName;
use bytes::{Bytes, BytesMut};
use service::{HANDSHAKE_BYTES_MAX, Handshake, Kind, Login, Refusal, Step};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// A handshake that buffers more needs a permit.
const SMALL_HANDSHAKE_BYTES: usize = 8 << 10;
/// How long a client waits for its service. It covers a switchover, and the takeover of a failed node's topics.
const ATTACH_TIME_MAX: Duration = Duration::from_secs(12);
const RETRY_DELAY_MIN: Duration = Duration::from_millis(20);
const RETRY_DELAY_MAX: Duration = Duration::from_millis(500);

enum Failure {
    Refused(Refusal, String),
    /// With the error, if there is one.
    Closed(Option<String>),
}

fn unavailable(reason: String) -> Failure {
    Failure::Refused(Refusal::Unavailable, reason)
}

pub(super) struct Admission<'a> {
    kind: Kind,
    handshake: Box<dyn Handshake>,
    channel: &'a mut Channel,
    session: &'a mut Session,
    info: ConnInfo,
    web: WebCredentials,
    input: BytesMut,
    /// Kept until the session has moved to another shard, which it does at most once.
    login: Option<Login>,
    /// Held until the client has authenticated.
    pending: &'a mut Option<UnauthenticatedConn>,
}

impl<'a> Admission<'a> {
    pub(super) fn new(
        kind: Kind,
        channel: &'a mut Channel,
        session: &'a mut Session,
        (info, web): (ConnInfo, WebCredentials),
        pending: &'a mut Option<UnauthenticatedConn>,
    ) -> Self {
        let handshake = match kind {
            Kind::Mqtt => mqtt::handshake(),
            Kind::Amqp if info.tls_common_name.is_some() => amqp::handshake_with_certificate(),
            Kind::Amqp => amqp::handshake(),
        };

        Self {
            kind,
            handshake,
            channel,
            session,
            info,
            web,
            input: BytesMut::new(),
            login: Some(Login::Implicit),
            pending,
        }
    }

    /// Returns the input after the handshake, or else the error to log, if there is one.
    pub(super) async fn run(mut self, hosts: &Hosts, large: &Semaphore) -> Result<Bytes, Option<String>> {
        let admit = async {
            let late = |_| Failure::Closed(Some(format!("the handshake took more than {HANDSHAKE_TIME_MAX:?}")));
            let (service, hello) = timeout(HANDSHAKE_TIME_MAX, self.negotiate(large)).await.map_err(late)??;
            self.attach(&service, &hello, hosts).await
        };
        match admit.await {
            Ok(()) => Ok(Bytes::copy_from_slice(&self.input)),
            Err(Failure::Closed(error)) => Err(error),
            Err(Failure::Refused(refusal, reason)) => {
                let mut output = Vec::new();
                self.handshake.refuse(refusal, &reason, &mut output);
                self.channel.queue(&output);
                Err(Some(reason))
            }
        }
    }

    /// Returns the service that the client wants, and the `hello` for it.
    async fn negotiate(&mut self, large: &Semaphore) -> Result<(ServiceId, Bytes), Failure> {
        let (mut of_login, mut permit) = (None, None);
        loop {
            let mut output = Vec::new();
            let step = self.handshake.advance(&mut self.input, &mut output);
            self.channel.queue(&output);
            // A client that has closed its socket may have sent everything already.
            let _ = self.channel.flush().await;
            match step {
                Step::NeedMore => {
                    if self.input.len() >= SMALL_HANDSHAKE_BYTES && permit.is_none() {
                        permit = large.acquire().await.ok();
                    }
                    self.read(if permit.is_some() { HANDSHAKE_BYTES_MAX } else { SMALL_HANDSHAKE_BYTES }).await?;
                }
                Step::Authenticate(login) => {
                    (of_login, self.login) = (Some(self.authenticate(&login).await?), Some(login))
                }
                Step::Attach { namespace, hello } => {
                    let of_login = match of_login {
                        Some(namespace) => namespace,
                        None => self.authenticate(&Login::Implicit).await?,
                    };
                    let namespace = namespace
                        .map_or(Ok(of_login), |name| NamespaceName::parse(&name))
                        .map_err(|error| Failure::Refused(Refusal::UnknownNamespace, error.to_string()))?;
                    return Ok((ServiceId { namespace, kind: self.kind }, hello));
                }
                Step::Close(reason) => return Err(Failure::Closed(Some(reason))),
            }
        }
    }

    async fn read(&mut self, bytes_max: usize) -> Result<(), Failure> {
        let room = bytes_max.saturating_sub(self.input.len());
        if room == 0 {
            return Err(Failure::Closed(Some(format!("the handshake has more than {bytes_max} bytes"))));
        }
        match self.channel.transfer(room).await {
            Progress::Read(bytes) => self.input.extend_from_slice(&bytes),
            Progress::Written(_) => (),
            Progress::Ended(error) => return Err(Failure::Closed(error)),
        }
        Ok(())
    }

    /// Returns the namespace of the login.
    async fn authenticate(&mut self, login: &Login) -> Result<NamespaceName, Failure> {
        let (credentials, namespace) = login::resolve(login, self.info.tls_common_name.is_some(), &self.web)
            .map_err(|reason| Failure::Refused(Refusal::Unauthenticated, reason))?;
        self.session.open(self.info.clone()).await;
        self.session.request(ClientRequest::Authenticate(Box::new(credentials))).await;
        while self.next_event().await? != ClientEvent::Connected {}
        *self.pending = None;
        Ok(namespace)
    }

    async fn next_event(&mut self) -> Result<ClientEvent, Failure> {
        let event = self.session.next().await.map_err(unavailable)?;
        let ClientEvent::ConnectionError { code, text } = event else { return Ok(event) };
        let refusal = match code {
            ErrorCode::Unauthenticated => Refusal::Unauthenticated,
            ErrorCode::Unauthorized => Refusal::Unauthorized,
            ErrorCode::TooMany => Refusal::QuotaExceeded,
            _ => Refusal::Unavailable,
        };
        Err(Failure::Refused(refusal, text))
    }

    async fn attach(&mut self, service: &ServiceId, hello: &Bytes, hosts: &Hosts) -> Result<(), Failure> {
        let (deadline, mut delay) = (Instant::now() + ATTACH_TIME_MAX, RETRY_DELAY_MIN);
        loop {
            let late = |_| unavailable(format!("{service} does not respond; try again"));
            match timeout_at(deadline, self.try_attach(service, hello, hosts)).await.map_err(late)? {
                Err(Failure::Refused(Refusal::Unavailable, _)) if Instant::now() + 2 * delay < deadline => {
                    sleep(delay).await;
                }
                outcome => return outcome,
            }
            delay = RETRY_DELAY_MAX.min(2 * delay);
        }
    }

    /// Asks this node, and then the node that it names.
    async fn try_attach(&mut self, service: &ServiceId, hello: &Bytes, hosts: &Hosts) -> Result<(), Failure> {
        let mut owner = None;
        loop {
            self.session.select_node(owner).await;
            let (is_forwarded, client_id) = (owner.is_some(), self.handshake.client_id().map(str::to_owned));
            let request =
                ServiceRequest::Attach { service: service.clone(), hello: hello.clone(), is_forwarded, client_id };
            self.session.request(ClientRequest::Service(Box::new(request))).await;
            let response = loop {
                if let ClientEvent::Service(response) = self.next_event().await? {
                    break response;
                }
            };
            match response {
                ServiceEvent::HostedBy(node) if !is_forwarded => {
                    // On the host's shard, the client's bytes reach the host without the relay.
                    if let Some(shard) = hosts.local_shard(node)
                        && let Some(login) = self.login.take()
                    {
                        self.session.close().await;
                        *self.session = Session::new(self.session.conn, shard);
                        self.authenticate(&login).await?;
                    } else {
                        owner = Some(node);
                    }
                }
                ServiceEvent::Attached => return Ok(()),
                ServiceEvent::Admitted { host, info } => {
                    let stopped = || Failure::Closed(Some(format!("{service} has stopped")));
                    let host = hosts.get(self.session.shard, host).ok_or_else(stopped)?;
                    let local = LocalClient::new(Arc::clone(&self.session.inbox), self.channel.socket.clone());
                    host.send(FromClient::Join(self.session.conn, info, local)).await.map_err(|_| stopped())?;
                    self.session.local_host = Some(host);
                    return Ok(());
                }
                ServiceEvent::Refused { refusal, reason } => return Err(Failure::Refused(refusal, reason)),
                _ => return Err(unavailable(format!("{service} is moving to another node; try again"))),
            }
        }
    }
}
