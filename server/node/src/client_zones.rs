//! The zones that clients have named, and the bytes that they have exchanged with this shard (ADR 0057).
//!
//! A client names its zone by the port of a listener with that name, or by [`CLIENT_ZONE`] in a consumer's metadata.
//!
//! **Invariants**
//! - I1  only zones of the region's nodes are kept, so clients cannot create metric labels.

use api::client::CLIENT_ZONE;
use api::io::{ClientEffect, ClientInput, ConnId};
use api::request::ClientRequest;
use std::collections::BTreeMap;

/// Bytes to and from one zone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ZoneTraffic {
    pub sent_bytes: u64,
    pub received_bytes: u64,
}

#[derive(Debug, Default)]
pub(crate) struct ClientZones {
    /// Indexes of `traffic`.
    by_conn: BTreeMap<ConnId, usize>,
    traffic: Vec<(String, ZoneTraffic)>,
}

impl ClientZones {
    pub(crate) fn traffic(&self) -> &[(String, ZoneTraffic)] {
        &self.traffic
    }

    pub(crate) fn zone_of(&self, conn: ConnId) -> Option<&str> {
        self.by_conn.get(&conn).map(|index| self.traffic[*index].0.as_str())
    }

    pub(crate) fn record_input(&mut self, input: &ClientInput, is_zone: impl Fn(&str) -> bool) {
        match input {
            ClientInput::Opened { conn, info } | ClientInput::ApiClientOpened { conn, info } => {
                self.set_zone(*conn, info.listener.as_deref().filter(|name| is_zone(name)));
            }
            ClientInput::Request { conn, request: ClientRequest::Subscribe(request) } => {
                self.set_zone(
                    *conn,
                    request.metadata.get(CLIENT_ZONE).map(String::as_str).filter(|name| is_zone(name)),
                );
            }
            ClientInput::Request { conn, request } => self.count_received(*conn, || published_bytes(request)),
            ClientInput::Requests { conn, requests } => {
                self.count_received(*conn, || requests.iter().map(published_bytes).sum());
            }
            ClientInput::Frames { conn, frames } => self.count_received(*conn, || {
                frames.iter().filter_map(|frame| frame.payload.as_ref()).map(|payload| payload.len()).sum()
            }),
            ClientInput::Closed { conn } => _ = self.by_conn.remove(conn),
            _ => (),
        }
    }

    pub(crate) fn record_effect(&mut self, effect: &ClientEffect) {
        let Some(&index) = self.by_conn.get(&effect.conn()) else { return };
        self.traffic[index].1.sent_bytes += match effect {
            ClientEffect::Send { bytes, .. } => bytes.len() as u64,
            ClientEffect::Emit { event, .. } => event.body().map_or(0, |body| body.len() as u64),
            _ => 0,
        };
    }

    fn set_zone(&mut self, conn: ConnId, zone: Option<&str>) {
        let Some(zone) = zone else { return };
        let index = self.traffic.iter().position(|(known, _)| known == zone).unwrap_or(self.traffic.len());
        if index == self.traffic.len() {
            self.traffic.push((zone.to_owned(), ZoneTraffic::default()));
        }
        self.by_conn.insert(conn, index);
    }

    fn count_received(&mut self, conn: ConnId, bytes: impl FnOnce() -> usize) {
        if let Some(&index) = self.by_conn.get(&conn) {
            self.traffic[index].1.received_bytes += bytes() as u64;
        }
    }
}

fn published_bytes(request: &ClientRequest) -> usize {
    if let ClientRequest::Publish(publish) = request { publish.body.len() } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::client::ConnInfo;
    use api::io::Outgoing;
    use wire::frame::RawFrame;

    #[test]
    fn only_clients_of_a_zones_listener_are_counted() {
        let mut zones = ClientZones::default();
        for (conn, listener) in (1..).map(ConnId).zip([Some("a"), Some("outside"), None, Some("a")]) {
            let listener = listener.map(Into::into);
            let info = ConnInfo { peer: String::new(), tls_common_name: None, tls: false, listener };
            let frames = vec![RawFrame { command: "send".into(), payload: Some("abc".into()) }];
            zones.record_input(&ClientInput::Opened { conn, info }, |name| name == "a");
            zones.record_input(&ClientInput::Frames { conn, frames }, |_| true);
            zones.record_effect(&ClientEffect::Send { conn, bytes: Outgoing::One("12345".into()) });
            zones.record_input(&ClientInput::Closed { conn }, |_| true);
        }
        assert_eq!(zones.traffic(), [("a".to_owned(), ZoneTraffic { sent_bytes: 10, received_bytes: 6 })], "I1");
        assert!(zones.by_conn.is_empty());
    }
}
