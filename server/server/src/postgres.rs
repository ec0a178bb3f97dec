//! I/O for PostgreSQL clients (ADR 0034). The login and every statement are requests to the admin API, with the client's
//! credentials, so they are authenticated, limited and audited as over HTTP.

mod admission;
mod sessions;

use crate::acceptor::{AcceptedConn, Acceptor};
use crate::http::{Renderer, call_admin};
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming};
use crate::node_handle::NodeHandle;
use admin::{HttpRequest, Method, Scheme};
use admission::Admission;
use api::io::ConnId;
use axum::body::to_bytes;
use axum::http::HeaderValue;
use bytes::{Buf, Bytes, BytesMut};
use net::transport::Stream;
use postgres_wire::startup::{Header, PASSWORD_REQUEST, Startup};
use postgres_wire::{Error, MESSAGE_BYTES_MAX, Session, Step, backend, sql_state};
use rustix::net::sockopt;
use serde_json::Value;
use sessions::{Registered, Sessions};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

const PATH: &str = "/admin/v2/sql";
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// A client that does not read holds the memory of its result.
const WRITE_TIMEOUT: Duration = Duration::from_secs(300);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
const LOGIN_CHECK_INTERVAL: Duration = Duration::from_secs(2);
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);

pub(crate) struct PostgresHandler {
    node: NodeHandle,
    renderer: Renderer,
    needs_password: bool,
    /// The connection id counter of all protocols.
    last_conn_id: Arc<AtomicU64>,
    sessions: Sessions,
}

/// Why a connection ends.
enum End {
    Closed,
    Fatal(Error),
}

impl From<io::Error> for End {
    fn from(_: io::Error) -> Self {
        Self::Closed
    }
}

impl From<Error> for End {
    fn from(error: Error) -> Self {
        Self::Fatal(error)
    }
}

impl ConnectionHandler for Arc<PostgresHandler> {
    fn serve(&self, incoming: Incoming) -> ConnectionFuture {
        let handler = Self::clone(self);
        let evicted = incoming.pending.evicted();
        Box::pin(async move {
            tokio::select! {
                () = handler.serve_connection(incoming) => (),
                () = evicted.notified() => (),
            }
        })
    }
}

impl PostgresHandler {
    pub(crate) fn new(
        node: NodeHandle,
        renderer: Renderer,
        needs_password: bool,
        last_conn_id: Arc<AtomicU64>,
    ) -> Arc<Self> {
        Arc::new(Self { node, renderer, needs_password, last_conn_id, sessions: Sessions::new() })
    }

    async fn serve_connection(&self, Incoming { stream, from, acceptor, pending, .. }: Incoming) {
        let Ok(Some((accepted, header))) = timeout(LOGIN_TIMEOUT, Box::pin(negotiate(stream, from, &acceptor))).await
        else {
            return;
        };
        let mut caller = HttpRequest {
            scheme: if accepted.tls { Scheme::Https } else { Scheme::Http },
            method: Method::Get,
            path: PATH.to_owned(),
            query: String::new(),
            peer: from.to_string(),
            host: None,
            listener: None,
            authorization: None,
            original_principal: None,
            tls_common_name: accepted.tls_common_name,
            body: Bytes::new(),
        };
        let mut client = Client { stream: Stream::new(accepted.reader), input: BytesMut::new() };
        let lacks_tls = acceptor.tls.is_some() && !accepted.tls;
        let outcome = match timeout(LOGIN_TIMEOUT, self.log_in(&mut client, &mut caller, header, lacks_tls)).await {
            Ok(Ok((session, registered, admission))) => {
                drop(pending);
                tokio::select! {
                    outcome = self.run(&mut client, &caller, session, registered) => outcome,
                    error = Box::pin(self.login_ended(&caller)), if self.needs_password => Err(error.into()),
                    error = Box::pin(admission.ended()) => Err(error.into()),
                }
            }
            Ok(Err(end)) => Err(end),
            Err(_) => return,
        };
        let close = async {
            if let Err(End::Fatal(error)) = outcome {
                acceptor.log_rejection(from, &error.reason.escape_debug().to_string());
                client.write(&backend::fatal(&error)).await?;
            }
            client.stream.shutdown().await?;
            // Unread input would reset the connection before the client has the error.
            tokio::io::copy(&mut client.stream, &mut tokio::io::sink()).await
        };
        let _ = timeout(CLOSE_TIMEOUT, close).await;
    }

    async fn log_in(
        &self,
        client: &mut Client,
        caller: &mut HttpRequest,
        header: Option<u64>,
        lacks_tls: bool,
    ) -> Result<(Session, Registered<'_>, Admission), End> {
        let header = match header {
            Some(header) => header,
            None => client.stream.read_u64().await?,
        };
        let startup = match Header::parse(header)? {
            // Many clients cancel without TLS.
            Header::Cancel => {
                self.sessions.cancel(client.stream.read_u64().await?);
                return Err(End::Closed);
            }
            Header::Startup { .. } if lacks_tls => {
                let reason = "this port requires TLS; connect with sslmode=verify-full";
                return Err(Error::new(sql_state::INVALID_AUTHORIZATION, reason).into());
            }
            Header::Startup { minor_version, body_bytes } => {
                let mut body = vec![0; body_bytes];
                client.stream.read_exact(&mut body).await?;
                Startup::parse(minor_version, &body)?
            }
            Header::Tls | Header::GssEncryption => return Err(End::Closed),
        };
        client.write(&startup.response).await?;
        if self.needs_password && caller.tls_common_name.as_ref() != Some(&startup.user) {
            caller.authorization = Some(client.request_password(&startup).await?);
        }
        let check = HttpRequest { query: format!("namespace={}", startup.namespace), ..caller.clone() };
        let identity: Value = serde_json::from_slice(&self.call(check).await?.0).map_err(Error::unavailable)?;
        let registered = self.sessions.register(identity["account"].as_str().unwrap_or_default())?;
        let conn = ConnId(self.last_conn_id.fetch_add(1, Ordering::Relaxed) + 1);
        let admission = Admission::request(&self.node, conn, caller, startup.namespace.clone()).await?;
        Ok((Session::new(startup, registered.key)?, registered, admission))
    }

    /// Returns once the credentials are refused. A node that is merely busy ends no session.
    async fn login_ended(&self, caller: &HttpRequest) -> Error {
        loop {
            tokio::time::sleep(LOGIN_CHECK_INTERVAL).await;
            match self.call(caller.clone()).await {
                Err(error) if error.sql_state == sql_state::INVALID_PASSWORD => return error,
                Ok(_) | Err(_) => (),
            }
        }
    }

    async fn run(
        &self,
        client: &mut Client,
        caller: &HttpRequest,
        mut session: Session,
        registered: Registered<'_>,
    ) -> Result<(), End> {
        loop {
            tokio::task::yield_now().await;
            match session.step(&mut client.input)? {
                Step::Close => return Ok(()),
                Step::Read if session.holds_rows() => timeout(WRITE_TIMEOUT, client.read()).await.map_err(|_| {
                    Error::new(
                        sql_state::QUERY_CANCELED,
                        "a result or cursor was left open for 5 minutes; close it sooner",
                    )
                })??,
                Step::Read => client.read().await?,
                Step::Write(bytes) => client.write(&bytes).await?,
                Step::Call(request) => {
                    let body = serde_json::to_vec(&request).map_err(Error::unavailable)?.into();
                    // Dropping the call withdraws the request, and the worker kills the query.
                    let response = tokio::select! {
                        response = self.call(HttpRequest { method: Method::Post, body, ..caller.clone() }) => response,
                        () = registered.canceled.notified() => Err(Error::new(sql_state::QUERY_CANCELED, "the client canceled the query")),
                        () = client.closed() => return Ok(()),
                    };
                    response.iter().flat_map(|(_, warnings)| warnings).for_each(|text| session.warn(text));
                    session.complete(response.map(|(body, _)| body));
                }
            }
        }
    }

    /// Returns the body and the warnings.
    async fn call(&self, request: HttpRequest) -> Result<(Bytes, Vec<String>), Error> {
        let relayed = axum::http::Request::post(PATH).header("content-type", "application/json");
        let mut relayed = relayed.body(request.body.clone().into()).map_err(Error::unavailable)?;
        let response = Box::pin(call_admin(&self.node, &self.renderer, request, &mut relayed)).await;
        let status = response.status();
        let text = |header: &HeaderValue| Some(header.to_str().ok()?.split('"').nth(1)?.to_owned());
        let warnings: Vec<String> = response.headers().get_all("warning").iter().filter_map(text).collect();
        // The relay has bounded it.
        let body = to_bytes(response.into_body(), usize::MAX).await.map_err(Error::unavailable)?;
        if status.is_success() {
            return Ok((body, warnings));
        }
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let reason = body["reason"].as_str().map_or_else(|| status.to_string(), str::to_owned);
        Err(serde_json::from_value(body).unwrap_or_else(|_| Error::from_http(status.as_u16(), reason)))
    }
}

/// Responds to requests for encryption. Without TLS, it also returns the header of the next message. It reads no further, so
/// that no plaintext is taken for a part of the encrypted stream.
async fn negotiate(mut tcp: TcpStream, from: SocketAddr, acceptor: &Acceptor) -> Option<(AcceptedConn, Option<u64>)> {
    sockopt::set_tcp_keepidle(&tcp, KEEPALIVE_IDLE).and_then(|()| sockopt::set_socket_keepalive(&tcp, true)).ok()?;
    loop {
        let header = tcp.read_u64().await.ok()?;
        match (Header::parse(header), &acceptor.negotiable_tls) {
            (Ok(Header::Tls), Some(tls)) => {
                tcp.write_all(b"S").await.ok()?;
                return Some((acceptor.accept_with(tcp, from, Some(tls)).await?, None));
            }
            (Ok(Header::Tls | Header::GssEncryption), _) => tcp.write_all(b"N").await.ok()?,
            _ => return Some((acceptor.accept_with(tcp, from, None).await?, Some(header))),
        }
    }
}

struct Client {
    stream: Stream,
    input: BytesMut,
}

impl Client {
    async fn read(&mut self) -> io::Result<()> {
        self.input.reserve(4096);
        match self.stream.read_buf(&mut self.input).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }

    async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        timeout(WRITE_TIMEOUT, self.stream.write_all(bytes)).await??;
        timeout(WRITE_TIMEOUT, self.stream.flush()).await?
    }

    async fn request_password(&mut self, startup: &Startup) -> Result<String, End> {
        self.write(PASSWORD_REQUEST).await?;
        loop {
            if let Some((authorization, size)) = startup.authorization(&self.input)? {
                self.input.advance(size);
                return Ok(authorization);
            }
            self.read().await?;
        }
    }

    /// Buffers pipelined messages meanwhile. Cancel-safe.
    async fn closed(&mut self) {
        while self.input.len() <= MESSAGE_BYTES_MAX {
            if self.read().await.is_err() {
                return;
            }
        }
        std::future::pending().await
    }
}
