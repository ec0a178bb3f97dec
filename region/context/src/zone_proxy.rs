//! Pulsar clients of a zone's listener use a node of that zone as their proxy to owners in other zones (ADR 0057).

use crate::BrokerContext;
use api::client_library::ClientLibrary;
use base::{NamespaceName, NodeId};
use membership::address_of;

/// Whether two URLs or `host:port` pairs are the same address. Some clients leave the brackets of an IPv6 address out.
pub fn is_same_address(one: &str, other: &str) -> bool {
    let bare = |url: &str| address_of(url).replace(['[', ']'], "");
    bare(one).eq_ignore_ascii_case(&bare(other))
}

impl BrokerContext {
    /// The listener whose clients are to reach this owner through their service URL: the one named after this node's zone.
    pub fn proxied_listener(&self, owner: NodeId, namespace: &NamespaceName, library: ClientLibrary) -> Option<&str> {
        if !self.zone_peers.contains(&owner.node()) {
            return None;
        }
        // The Go client dials any host of its service URL, which may be in another region.
        let may_leave_region = library == ClientLibrary::Go && self.primary_record(namespace).is_some();
        // Other libraries may lack the proxy handshake, as Meridian's tools do.
        let zone = self.zone_of(self.options.node)?;
        let can_use_proxy = library != ClientLibrary::Other;
        let crosses_zones = self.zone_of(owner)? != zone;
        (can_use_proxy && !may_leave_region && crosses_zones && self.listeners.own.contains_key(zone)).then_some(zone)
    }
}
