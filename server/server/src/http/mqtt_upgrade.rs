//! The WebSocket handshake of MQTT clients at `/mqtt`.

use super::sessions::read_head;
use super::{ConnState, error_response, text_of};
use crate::task;
use api::client::ConnInfo;
use api::io::ConnId;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper_util::rt::TokioIo;
use node::tasks::service::WebCredentials;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use tokio::runtime::Handle;

pub(super) const PATH: &str = "/mqtt";
const SUBPROTOCOLS: [&str; 2] = ["mqtt", "mqttv3.1"];
/// RFC 6455 §1.3.
const KEY_SUFFIX: &str = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

pub(super) fn respond(state: ConnState, mut request: Request) -> Response {
    let head = read_head(&state, ConnId(0), &request);
    let Some(handler) = state.handler.delegates.mqtt else {
        return error_response(StatusCode::NOT_FOUND, "MQTT is off; start the server with --mqtt-port");
    };
    let headers = request.headers();
    let is_valid =
        head.is_upgrade && request.method() == "GET" && text_of(headers, "sec-websocket-version") == Some("13");
    let key = text_of(headers, "sec-websocket-key").filter(|_| is_valid);
    let offered = headers.get_all(header::SEC_WEBSOCKET_PROTOCOL).iter().filter_map(|value| value.to_str().ok());
    let subprotocol = offered.flat_map(|list| list.split(',')).map(str::trim).find(|name| SUBPROTOCOLS.contains(name));
    let Some((key, subprotocol)) = key.zip(subprotocol) else {
        let reason = "/mqtt needs a WebSocket handshake (version 13) with the subprotocol mqtt";
        return error_response(StatusCode::BAD_REQUEST, reason);
    };
    let accept = STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, format!("{key}{KEY_SUFFIX}").as_bytes()));
    let fields = [
        (header::CONNECTION, "upgrade"),
        (header::UPGRADE, "websocket"),
        (header::SEC_WEBSOCKET_ACCEPT, &accept),
        (header::SEC_WEBSOCKET_PROTOCOL, subprotocol),
    ];
    let response = (StatusCode::SWITCHING_PROTOCOLS, fields).into_response();
    let token = Some(Box::new(head.credentials())).filter(|credentials| credentials.method == "token");
    let web = WebCredentials { token, is_cross_site: head.is_cross_site() };
    let from = state.address;
    let upgrade = hyper::upgrade::on(&mut request);
    let info =
        ConnInfo { peer: from.to_string(), tls_common_name: state.tls_common_name, tls: head.tls, listener: None };
    task::spawn(&Handle::current(), "connection", async move {
        let Ok(upgraded) = upgrade.await else { return };
        handler.serve_websocket(TokioIo::new(upgraded), from, info, web).await;
    });
    response
}
