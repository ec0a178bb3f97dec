//! Advertised listeners: the addresses that clients in another network use instead of the ordinary ones (ADR 0045).
//!
//! The broker works with ordinary addresses only, and translates them where a response leaves it.
//!
//! **Invariants**
//! - I1  a client of one of this region's listeners never gets an ordinary address of this region.
//! - I2  the clients of a listener that a region lacks use that region's ordinary addresses.

use crate::BrokerContext;
use api::event::{BrokerUrls, ClientEvent, ErrorCode, LookupResult};
use base::RegionName;
use membership::{ListenerAddresses, NodeRecord, address_of};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Pulsar's usual name for the ordinary addresses.
const INTERNAL: &str = "internal";
/// The error for a redirect that [`Listeners::leads_back`].
pub const MOVING: &str = "another region serves this namespace, and advertises the address that this connection has used. Try again \
    when the load balancer has followed; it can follow only one namespace";
/// Longer names are not quoted whole, and match no listener.
pub const NAME_CHARS_MAX: usize = 64;

/// The listeners of all nodes, in this region and in others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listeners {
    pub own: ListenerAddresses,
    /// The ordinary addresses of this region.
    ordinary: BTreeSet<String>,
    pub remote: BTreeMap<RegionName, ListenerAddresses>,
}

impl Listeners {
    /// Whether clients can choose this name.
    pub fn has(&self, name: &str) -> bool {
        name == INTERNAL || self.is_defined(name)
    }

    fn is_defined(&self, name: &str) -> bool {
        self.own.contains_key(name) || self.remote.values().any(|all| all.contains_key(name))
    }

    /// Whether the name stands for the ordinary addresses.
    pub fn is_ordinary(&self, name: &str) -> bool {
        name == INTERNAL && !self.is_defined(name)
    }

    /// Translates `host:port` (I1, I2).
    fn address<'a>(&'a self, name: &str, address: &'a str) -> Option<&'a str> {
        let find = |all: &'a ListenerAddresses| all.get(name)?.get(address).map(String::as_str);
        if self.ordinary.contains(address) {
            return if self.own.contains_key(name) { find(&self.own) } else { self.has(name).then_some(address) };
        }
        self.remote.values().find_map(find).or(Some(address))
    }

    /// Translates a URL, which may list several addresses. `None` if none of them is left.
    pub fn url(&self, name: &str, url: &str) -> Option<String> {
        let Some((scheme, rest)) = url.split_once("://") else { return Some(url.to_owned()) };
        let (addresses, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let addresses: Vec<_> = addresses.split(',').filter_map(|address| self.address(name, address)).collect();
        (!addresses.is_empty()).then(|| format!("{scheme}://{}{path}", addresses.join(",")))
    }

    /// Whether a URL of another region has the same counterpart as one of this region: a load balancer in front of both, which has not
    /// followed the primary yet.
    pub fn leads_back(&self, name: &str, url: &str) -> bool {
        let address = address_of(url).split(['/', '?']).next().unwrap_or_default();
        let theirs = self.address(name, address).filter(|_| !self.ordinary.contains(address));
        theirs.zip(self.own.get(name)).is_some_and(|(theirs, own)| own.values().any(|one| one == theirs))
    }

    fn translate_urls<const N: usize>(&self, name: &str, urls: [&mut Option<String>; N]) {
        urls.into_iter().for_each(|url| *url = url.as_deref().and_then(|url| self.url(name, url)));
    }

    pub fn translate_lookup(&self, name: &str, owner: &mut LookupResult) {
        let LookupResult { urls: BrokerUrls { plain, tls }, http_url, https_url, keep_address, .. } = owner;
        self.translate_urls(name, [plain, tls, http_url, https_url]);
        *keep_address = false;
    }

    /// Translates the addresses in an event. `is_tls` is set for a Pulsar client; others compare its URLs, and never connect to them.
    pub(crate) fn translate(&self, name: &str, is_tls: Option<bool>, is_proxied: bool, event: &mut ClientEvent) {
        match (event, is_tls) {
            _ if self.is_ordinary(name) => (),
            (ClientEvent::Lookup { outcome, .. }, Some(is_tls)) => {
                let Ok(owner) = outcome else { return };
                if owner.urls.plain.iter().chain(&owner.urls.tls).any(|url| self.leads_back(name, url)) {
                    *outcome = Err((ErrorCode::NotReady, MOVING.to_owned()));
                    return;
                }
                self.translate_lookup(name, owner);
                owner.keep_address = is_proxied;
                if !self.has(name) || if is_tls { &owner.urls.tls } else { &owner.urls.plain }.is_none() {
                    *outcome = Err((ErrorCode::NodeUnavailable, missing(name)));
                }
            }
            (ClientEvent::Lookup { outcome: Ok(owner), .. }, None) => {
                for url in [&mut owner.http_url, &mut owner.https_url] {
                    *url = url.as_deref().filter(|url| !self.leads_back(name, url)).and_then(|url| self.url(name, url));
                }
            }
            (ClientEvent::Redirect { urls, .. }, _) => self.translate_urls(name, [&mut urls.plain, &mut urls.tls]),
            (ClientEvent::Nodes(list), _) => {
                list.keep_address = false;
                let nodes = list.nodes.iter_mut().chain(list.extra.iter_mut().map(|(_, node)| node));
                for address in nodes.flat_map(|node| [&mut node.kafka, &mut node.kafka_tls]) {
                    *address = address.as_deref().and_then(|address| self.address(name, address)).map(str::to_owned);
                }
            }
            _ => (),
        }
    }
}

/// Pulsar's clients do not retry an error with its first words.
pub fn missing(name: &str) -> String {
    let name: String = name.chars().take(NAME_CHARS_MAX).collect();
    format!(
        "the broker do not have {name} listener for this protocol: add it to --advertised-listeners on every node, or connect \
         without a listener name"
    )
}

/// The listeners that a connection has chosen.
#[derive(Debug, Default)]
pub(crate) struct Choice {
    pub of_port: Option<Arc<str>>,
    /// Of the lookups that have named one and await their response, by request id.
    of_lookups: BTreeMap<u64, Arc<str>>,
    /// The last name, which also applies to redirects.
    last_named: Option<Arc<str>>,
}

impl Choice {
    pub(crate) fn name_for_lookup(&mut self, request_id: u64, name: &str) {
        let name: Arc<str> = name.chars().take(NAME_CHARS_MAX + 1).collect::<String>().into();
        self.of_lookups.insert(request_id, Arc::clone(&name));
        self.last_named = Some(name);
    }

    pub(crate) fn take_for(&mut self, event: &ClientEvent) -> Option<Arc<str>> {
        let named = match event {
            ClientEvent::Lookup { request_id, .. } => self.of_lookups.remove(request_id),
            ClientEvent::Redirect { .. } | ClientEvent::Nodes(_) => self.last_named.clone(),
            _ => return None,
        };
        named.or_else(|| self.of_port.clone())
    }
}

impl BrokerContext {
    /// Reads this region's listeners from its nodes' records. The view may still hold this node's previous one.
    pub fn refresh_listeners(&mut self) -> Arc<Listeners> {
        let options = &self.options;
        let own = self.options.own_record();
        let nodes = self.cluster.view().into_iter().flat_map(|view| view.nodes());
        let others = nodes.filter(|(id, ..)| *id != options.node.node()).map(|(_, record, _)| record);
        let mut listeners = Listeners { remote: self.listeners.remote.clone(), ..Listeners::default() };
        for record @ NodeRecord { listeners: named, .. } in others.chain([&own]) {
            listeners.ordinary.extend(record.client_addresses().map(str::to_owned));
            for (name, addresses) in named {
                listeners.own.entry(name.clone()).or_default().extend(addresses.clone());
            }
        }
        self.listeners = Arc::new(listeners);
        Arc::clone(&self.listeners)
    }
}
