//! Finds the node or shard behind an advertised address, for a client that reaches it through another node.

use base::NodeId;
use context::BrokerContext;
use context::zone_proxy::is_same_address;
use membership::NodeRecord;

/// The node that advertises an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AddressOwner {
    Local,
    /// Another node of the region, by its peer address.
    Peer(String),
}

/// The node that advertises this HTTP or HTTPS address.
pub fn owner_of_web_address(core: &BrokerContext, address: &str) -> Option<AddressOwner> {
    let has_address = |record: &NodeRecord| {
        let mut urls = record.https_url.iter().chain([&record.http_url]);
        urls.any(|url| is_advertised_as(core, url, address))
    };
    if has_address(&core.options.own_record()) {
        return Some(AddressOwner::Local);
    }
    let (_, record, _) = core.cluster.view()?.nodes().find(|(_, record, _)| has_address(record))?;
    Some(AddressOwner::Peer(record.peer_address.clone()))
}

/// The shard that advertises this Pulsar address. A plaintext client cannot name a TLS port.
pub(crate) fn shard_at(core: &BrokerContext, address: &str, is_tls: bool) -> Option<NodeId> {
    let view = core.cluster.view()?;
    let has_address = |shard: &NodeId| {
        let urls = core.urls_of(*shard);
        let url = if is_tls { urls.tls } else { urls.plain };
        url.is_some_and(|url| is_advertised_as(core, &url, address))
    };
    // A replaced node may still be registered with the same address. Its successor has the higher id.
    view.nodes().flat_map(|(node, ..)| view.shards_of(node)).filter(has_address).max_by_key(|shard| shard.node())
}

/// Whether `address` is that of an ordinary URL of this region, or its counterpart in an advertised listener.
pub(crate) fn is_advertised_as(core: &BrokerContext, url: &str, address: &str) -> bool {
    let mut counterparts = core.listeners.own.keys().filter_map(|name| core.listeners.url(name, url));
    is_same_address(url, address) || counterparts.any(|counterpart| is_same_address(&counterpart, address))
}
