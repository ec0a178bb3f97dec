//! The HTTP ports of a node that has started without a majority: they serve `cluster recover`, and refuse all else with the reason.
//!
//! The node's state machines cannot start before it has the current metadata. So a temporary one authorizes the requests, with the
//! configured credentials and the revocations that this disk has.
//!
//! **Tests**  `chaos/live/python/operations/lost_majority.py`.

use super::{HEAD_BYTES_MAX, HEAD_TIME_MAX, ORIGINAL_PRINCIPAL, error_response, method_of, recovery, text_of};
use crate::acceptor::AcceptedConn;
use crate::clock::Clock;
use crate::cluster::handler::{ClusterHandler, list};
use crate::issuers::{self, IssuerClient};
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming};
use admin::{HttpBody, HttpId, HttpRequest, HttpResponse, RECOVERY_PATH, Scheme};
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use hyper_util::service::TowerToHyperService;
use meta::MetaHandle;
use meta_api::MetaEvent;
use net::transport::Stream;
use node::{Input, Node, Output};
use std::net::SocketAddr;
use std::sync::Arc;
use tenancy::keys;
use tokio::sync::{Mutex, Semaphore};

const CONNECTIONS_MAX: usize = 64;
const WAITING: &str = "this node has started, and does not reach the majority of its region: start the other nodes. If \
     their disks are lost, run `meridian admin cluster recover` against a node that still has its disk";

/// Serves the connections of both HTTP ports meanwhile.
#[derive(Clone)]
pub(crate) struct WaitingHandler {
    cluster: Arc<ClusterHandler>,
    authorizer: Arc<Mutex<Authorizer>>,
    free_connections: Arc<Semaphore>,
}

/// The temporary state machine, and what executes its effects.
pub(crate) struct Authorizer {
    pub(crate) node: Node,
    pub(crate) issuers: Option<IssuerClient>,
    pub(crate) clock: Clock,
}

#[derive(Clone)]
struct Connection {
    handler: WaitingHandler,
    client: SocketAddr,
    scheme: Scheme,
    tls_common_name: Option<String>,
}

impl WaitingHandler {
    pub(crate) fn new(cluster: Arc<ClusterHandler>, authorizer: Authorizer) -> Self {
        let free_connections = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        Self { cluster, authorizer: Arc::new(Mutex::new(authorizer)), free_connections }
    }
}

impl ConnectionHandler for WaitingHandler {
    fn serve(&self, incoming: Incoming) -> ConnectionFuture {
        Box::pin(serve_connection(self.clone(), incoming))
    }

    fn connection_slots(&self) -> Option<Arc<Semaphore>> {
        Some(Arc::clone(&self.free_connections))
    }
}

async fn serve_connection(handler: WaitingHandler, Incoming { stream, from, acceptor, .. }: Incoming) {
    let Some(AcceptedConn { reader, tls, tls_common_name }) = acceptor.accept(stream, from).await else { return };
    let scheme = if tls { Scheme::Https } else { Scheme::Http };
    let app = Router::new().fallback(respond).with_state(Connection { handler, client: from, scheme, tls_common_name });
    let mut builder = Builder::new(TokioExecutor::new()).http1_only();
    // Without keep-alive, so that the client's next request reaches the started node.
    let mut http = builder.http1();
    http.keep_alive(false).timer(TokioTimer::new()).header_read_timeout(HEAD_TIME_MAX).max_buf_size(HEAD_BYTES_MAX);
    let served = builder.serve_connection(TokioIo::new(Stream::new(reader)), TowerToHyperService::new(app)).await;
    if let Err(error) = served {
        tracing::debug!("HTTP connection ended: {error}");
    }
}

async fn respond(State(connection): State<Connection>, request: Request) -> Response {
    let (head, _body) = request.into_parts();
    let is_recovery = head.uri.path() == RECOVERY_PATH;
    let recovery = connection.handler.cluster.recovery().filter(|_| is_recovery);
    let (Some(recovery), Some(method)) = (recovery, method_of(&head.method)) else {
        return error_response(StatusCode::SERVICE_UNAVAILABLE, WAITING);
    };
    // Pulsar's proxy appends its header after any that its client forged.
    let original_principal = head.headers.get_all(ORIGINAL_PRINCIPAL).iter().next_back();
    let request = HttpRequest {
        scheme: connection.scheme,
        method,
        path: RECOVERY_PATH.to_owned(),
        query: head.uri.query().unwrap_or_default().to_owned(),
        peer: connection.client.to_string(),
        host: None,
        listener: None,
        authorization: text_of(&head.headers, header::AUTHORIZATION.as_str()).map(str::to_owned),
        original_principal: original_principal.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()),
        tls_common_name: connection.tls_common_name,
        body: Bytes::new(),
    };

    let response = connection.handler.authorizer.lock().await.run(request, recovery.meta()).await;
    match response {
        Some(HttpResponse { body: HttpBody::Recovery(request), .. }) => {
            recovery::respond(Some(&recovery), request).await
        }
        Some(refusal) => {
            let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
            (status, [(header::CONTENT_TYPE, refusal.content_type)], refusal.body.whole().to_vec()).into_response()
        }
        None => error_response(StatusCode::SERVICE_UNAVAILABLE, "the credentials cannot be checked now; try again"),
    }
}

impl Authorizer {
    async fn run(&mut self, request: HttpRequest, meta: &MetaHandle) -> Option<HttpResponse> {
        let mut outputs = Vec::new();
        self.node.handle(self.clock.now(), Input::MetaEvents(revocations(meta).await?), &mut outputs);
        self.node.handle(self.clock.now(), Input::Http { id: HttpId(1), request }, &mut outputs);

        let mut response = None;
        while let Some(output) = outputs.pop() {
            match output {
                Output::Http { response: found, .. } => response = Some(found),
                Output::FetchKeys { issuer } => {
                    let fetched = issuers::fetch(self.issuers.as_ref()?, &issuer).await;
                    self.node.handle(self.clock.now(), Input::Keys { issuer, fetched }, &mut outputs);
                }
                // The audit log is not open yet.
                Output::Audit(event) => tracing::info!("audit: {}", serde_json::json!(event)),
                _ => (),
            }
        }
        response
    }
}

async fn revocations(meta: &MetaHandle) -> Option<Vec<MetaEvent>> {
    let revision = meta.metrics().revision;
    let event = |key: &str, value: &[u8]| {
        Some(MetaEvent { revision, key: key.to_owned(), value: Some(Bytes::copy_from_slice(value)) })
    };
    list(|request| std::future::ready(meta.read_local(&request)), keys::REVOKED_TOKENS, event).await.ok()
}
