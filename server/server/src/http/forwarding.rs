//! Forwards an admin request to another node of the region, for a client that cannot reach that node's advertised address.
//!
//! `/admin/v2/meridian/forward/HOST:PORT/PATH` runs `/PATH` on the node that advertises `HOST:PORT`. That node authorizes and audits
//! the request with the client's credentials and address.
//!
//! **Invariants**
//! - I1  a request goes only to the peer address of a node of this region, never to an address that the client has chosen.
//! - I2  only the requests of authenticated clients are forwarded.
//! - I3  each request has a connection of its own, so that a large response delays no metadata message. Forwarded requests take at
//!   most half of a node's single-call connections, which joining nodes also need.
//!
//! **Tests**  `chaos/live/python/proxies/one_port.py`.

mod codec;

use super::{RESPONSE_TIMEOUT, Renderer, call_admin, error_response};
use crate::cluster::calls;
use crate::node_handle::{NodeHandle, ShardInput};
use crate::view_sync::ViewSync;
use admin::{HttpRequest, Method};
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use base::NodeId;
use broker::AddressOwner;
use bytes::Bytes;
use net::peer::{CallFuture, CallHandler, PeerEndpoint};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};

pub(super) const PREFIX: &str = "/admin/v2/meridian/forward/";
/// Marks a response of the node that the client has named, as opposed to an error of the forwarding node.
const FORWARDED: &str = "x-meridian-forwarded";
/// A route that every role may read.
const CALLER_PATH: &str = "/admin/v2/meridian/console/caller";
/// Requests that this node forwards at once; further ones wait.
const OUTBOUND_MAX: usize = 16;
/// Forwarded requests that this node runs at once; further ones get 503 (I3).
const INBOUND_MAX: usize = 32;
/// Longer than the other node's own timeout, so that the client gets that node's error.
const CALL_TIMEOUT: Duration = RESPONSE_TIMEOUT.saturating_add(Duration::from_secs(3));
/// A call between nodes carries 16 MiB, including the response's headers.
const BODY_BYTES_MAX: usize = 15 << 20;

/// Both ends of forwarding on one node.
pub(crate) struct Forwarder {
    node: NodeHandle,
    renderer: Renderer,
    view: ViewSync,
    /// `None` in a region of one node.
    peers: Option<Arc<PeerEndpoint>>,
    outbound: Semaphore,
    inbound: Semaphore,
}

impl Forwarder {
    pub(crate) fn new(node: NodeHandle, renderer: Renderer, view: ViewSync, peers: Option<Arc<PeerEndpoint>>) -> Self {
        let outbound = Semaphore::new(OUTBOUND_MAX);
        let inbound = Semaphore::new(INBOUND_MAX);
        Self { node, renderer, view, peers, outbound, inbound }
    }

    /// Serves a client's request whose path starts with [`PREFIX`].
    pub(super) async fn forward(&self, mut request: HttpRequest) -> Response {
        let Some((address, path)) = request.path.strip_prefix(PREFIX).and_then(|rest| rest.split_once('/')) else {
            return error_response(StatusCode::BAD_REQUEST, &format!("write {PREFIX}HOST:PORT/PATH"));
        };
        let address = percent_encoding::percent_decode_str(address).decode_utf8_lossy().into_owned();
        request.path = format!("/{path}");

        let login = self.run(login_check(&request)).await;
        if !login.status().is_success() {
            return login; // I2
        }

        let response = match (self.owner_of(&address).await, &self.peers) {
            (Some(AddressOwner::Local), _) => Ok(self.run(request).await),
            (Some(AddressOwner::Peer(peer_address)), Some(peers)) => self.call(peers, &peer_address, request).await, // I1
            _ => {
                let reason =
                    format!("no node of this region advertises {address}: see `meridian admin cluster status`");
                return error_response(StatusCode::NOT_FOUND, &reason);
            }
        };
        match response {
            Ok(mut response) => {
                response.headers_mut().insert(FORWARDED, HeaderValue::from_static("true"));
                response
            }
            Err(reason) => {
                error_response(StatusCode::BAD_GATEWAY, &format!("cannot forward the request to {address}: {reason}"))
            }
        }
    }

    /// Serves a request that another node has forwarded.
    ///
    /// # Errors
    /// A message for the client.
    async fn run_forwarded(&self, call: Bytes) -> Result<Bytes, String> {
        let request = codec::decode_request(call)?;
        let response = match self.inbound.try_acquire() {
            Ok(_permit) => {
                self.view.wait().await;
                self.run(request).await
            }
            Err(_) => {
                let reason = format!("{INBOUND_MAX} forwarded requests are in progress: try again in a moment");
                error_response(StatusCode::SERVICE_UNAVAILABLE, &reason)
            }
        };
        let (head, body) = response.into_parts();
        let too_large = |_| format!("its response exceeds {} MiB; connect to that node directly", BODY_BYTES_MAX >> 20);
        let body = to_bytes(body, BODY_BYTES_MAX).await.map_err(too_large)?;
        Ok(codec::encode_response(&head, &body))
    }

    async fn owner_of(&self, address: &str) -> Option<AddressOwner> {
        let (reply, owner) = oneshot::channel();
        self.node.send(ShardInput::FindAddress { address: address.to_owned(), reply }).await.ok()?;
        owner.await.ok()?
    }

    async fn call(&self, peers: &PeerEndpoint, peer_address: &str, request: HttpRequest) -> Result<Response, String> {
        // The semaphore is never closed.
        let _permit = self.outbound.acquire().await;
        let call = [&[calls::ADMIN][..], &codec::encode_request(request)].concat().into();
        let result = peers.call_address(peer_address, call, CALL_TIMEOUT).await; // I3
        let (_, response) = result.map_err(|error| error.to_string())?;
        codec::decode_response(response)
    }

    /// Runs a request on this node.
    async fn run(&self, request: HttpRequest) -> Response {
        let mut original = Request::new(Body::from(request.body.clone()));
        if let Ok(client) = request.peer.parse::<SocketAddr>() {
            original.extensions_mut().insert(client.ip());
        }
        Box::pin(call_admin(&self.node, &self.renderer, request, &mut original)).await
    }
}

impl CallHandler for Forwarder {
    fn handle_call(&self, _from: Option<NodeId>, call: Bytes) -> CallFuture<'_> {
        Box::pin(self.run_forwarded(call))
    }
}

/// A request that succeeds if the credentials of this one are valid.
fn login_check(request: &HttpRequest) -> HttpRequest {
    let path = CALLER_PATH.to_owned();
    HttpRequest { method: Method::Get, path, query: String::new(), body: Bytes::new(), ..request.clone() }
}
