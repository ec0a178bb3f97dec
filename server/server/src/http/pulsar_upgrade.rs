//! Pulsar's binary protocol on the HTTP ports, after an HTTP upgrade. It lets the tools work through the admin port alone.
//!
//! The upgrade needs no credentials. The connection then authenticates, and is limited, like one on the Pulsar port.

use super::deferred_eof::DeferredEof;
use super::{ConnState, error_response, text_of};
use crate::acceptor::AcceptedConn;
use crate::task;
use admin::Scheme;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyper_util::rt::TokioIo;
use hyper_util::server::conn::auto::upgrade::downcast;
use net::transport::Stream;
use std::sync::PoisonError;
use tokio::runtime::Handle;

pub(super) const PATH: &str = "/admin/v2/meridian/pulsar";
const PROTOCOL: &str = "pulsar";

pub(super) fn respond(state: ConnState, mut request: Request) -> Response {
    let ConnState { handler, address, pending, scheme, tls_common_name, acceptor, .. } = state;
    let tls = scheme == Scheme::Https;
    let (pulsar, flag) = match scheme {
        Scheme::Http => (handler.delegates.pulsar, "--pulsar-port"),
        Scheme::Https => (handler.delegates.pulsar_tls, "--pulsar-tls-port"),
    };
    let Some(pulsar) = pulsar else {
        return error_response(
            StatusCode::NOT_FOUND,
            &format!("the Pulsar port that corresponds to this port is off; start the server with {flag}"),
        );
    };

    let is_upgrade =
        request.method() == "GET" && text_of(request.headers(), header::UPGRADE.as_str()) == Some(PROTOCOL);
    // Only the first request still has the connection's place among the unauthenticated ones.
    let pending = pending.lock().unwrap_or_else(PoisonError::into_inner).take();
    let Some(pending) = pending.filter(|_| is_upgrade) else {
        let reason =
            format!("{PATH} needs a GET with the header 'Upgrade: {PROTOCOL}' as a connection's first request");
        return error_response(StatusCode::BAD_REQUEST, &reason);
    };

    let upgrade = hyper::upgrade::on(&mut request);
    task::spawn(&Handle::current(), "connection", async move {
        let Ok(upgraded) = upgrade.await else { return };
        let Ok(parts) = downcast::<TokioIo<DeferredEof<Stream>>>(upgraded) else { return };
        let reader = parts.io.into_inner().into_inner().into_reader();
        let accepted = AcceptedConn { reader, tls, tls_common_name };
        if !parts.read_buf.is_empty() {
            return acceptor.log_rejection(address, "it sent Pulsar frames before the response to its upgrade");
        }
        pulsar.serve_upgraded(accepted, address, acceptor, pending).await;
    });
    (StatusCode::SWITCHING_PROTOCOLS, [(header::CONNECTION, "upgrade"), (header::UPGRADE, PROTOCOL)]).into_response()
}
