//! Detection of the advertised address when none is configured.
//!
//! As in Pulsar, it is the host name, fully qualified if possible. If that name does not resolve locally, the first non-loopback
//! address is used. A server bound to a specific address advertises that address without any lookup.
//!
//! **Invariants**
//! - I1  detection runs once, at startup, for at most [`LOOKUP_TIMEOUT`], so all advertised URLs name the same host.
//! - I2  each name is resolved independently: a lookup that hangs does not block the others.

use super::ServerConfig;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs};
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout_at};

/// An unresponsive resolver must not block startup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// The names and addresses of this host.
#[derive(Clone, Debug, Default)]
struct HostInfo {
    name: String,
    /// The addresses that its name resolves to locally.
    addresses: Vec<IpAddr>,
    /// The reverse lookup of the first address.
    full_name: Option<String>,
    /// The addresses of its network interfaces.
    interfaces: Vec<IpAddr>,
    /// The addresses that the seed nodes' hosts resolve to locally.
    seed_addresses: BTreeMap<String, Vec<IpAddr>>,
}

/// Formats a host for a URL or `host:port`: an IPv6 address gets brackets.
pub(crate) fn url_host(host: &str) -> String {
    if host.parse::<Ipv6Addr>().is_ok() { format!("[{host}]") } else { host.to_owned() }
}

/// Normalizes a node's `host:port` by adding missing IPv6 brackets.
pub(super) fn node_address(text: String) -> String {
    match text.rsplit_once(':') {
        Some((host, port)) => format!("{}:{port}", url_host(host)),
        None => text,
    }
}

/// The host of `host:port`.
fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host)
}

impl ServerConfig {
    /// Whether the advertised host must be detected.
    pub(super) fn needs_host_detection(&self) -> bool {
        self.advertised.is_none() && self.bind.is_unspecified()
    }

    /// The advertised host, in URL form.
    pub(crate) fn host(&self) -> String {
        url_host(&self.advertised.clone().unwrap_or_else(|| self.bind.to_string()))
    }

    /// Detects the host of a server that binds all addresses and has none configured (I1). Returns whether it ran.
    pub(crate) fn detect_host(&mut self, pool: &Runtime) -> bool {
        if !self.needs_host_detection() {
            return false;
        }
        let seeds: Vec<String> = self.node.seed_nodes.iter().map(|address| host_of(address).to_owned()).collect();
        let name = dns_lookup::get_hostname().unwrap_or_default();
        let info = pool.block_on(HostInfo::detect(name, seeds, SystemResolver, LOOKUP_TIMEOUT));
        let (host, warning) = info.host(self.bind);
        match warning {
            Some(warning) => tracing::warn!(
                "{warning}: advertising {host}; set --advertised to an address that clients and nodes can reach"
            ),
            None => tracing::info!("listening on all addresses: advertising {host}"),
        }
        self.node.own_address = info.own_seed_entry(&self.node.seed_nodes, self.node.peer_port, &host, self.bind);
        self.advertised = Some(host);
        true
    }
}

/// Forward and reverse name resolution. Calls may block for a long time.
trait Resolver: Clone + Send + 'static {
    fn addresses(&self, host: &str) -> Vec<IpAddr>;
    fn name(&self, address: IpAddr) -> Option<String>;
}

/// The system resolver, which may query DNS.
#[derive(Clone)]
struct SystemResolver;

impl Resolver for SystemResolver {
    fn addresses(&self, host: &str) -> Vec<IpAddr> {
        let found = (host.trim_matches(['[', ']']), 0).to_socket_addrs();
        found.map(|found| found.map(|address| address.ip()).collect()).unwrap_or_default()
    }

    fn name(&self, address: IpAddr) -> Option<String> {
        dns_lookup::lookup_addr(&address).ok()
    }
}

/// The lookup's result, if it completes before `until`.
async fn result_by<T>(lookup: JoinHandle<T>, until: Instant) -> Option<T> {
    timeout_at(until, lookup).await.ok()?.ok()
}

impl HostInfo {
    /// Resolves all names concurrently and keeps the results that arrive in time (I2).
    async fn detect(name: String, seeds: Vec<String>, resolver: impl Resolver, time: Duration) -> Self {
        let until = Instant::now() + time;
        let resolve = |host: &str| {
            let resolver = resolver.clone();
            let host = host.to_owned();
            spawn_blocking(move || resolver.addresses(&host))
        };
        let own = resolve(&name);
        let lookup = seeds.iter().map(|host| resolve(host)).collect::<Vec<_>>();
        let addresses = result_by(own, until).await.unwrap_or_default();
        let full_name = match addresses.first().copied() {
            Some(address) => result_by(spawn_blocking(move || resolver.name(address)), until).await.flatten(),
            None => None,
        };
        let mut known = BTreeMap::new();
        for (host, lookup) in seeds.into_iter().zip(lookup) {
            known.insert(host, result_by(lookup, until).await.unwrap_or_default());
        }
        Self { name, addresses, full_name, interfaces: interfaces(), seed_addresses: known }
    }

    /// The host to advertise, and a warning if it is a fallback.
    fn host(&self, bind: IpAddr) -> (String, Option<String>) {
        let reached = |address: &&IpAddr| bind.is_ipv6() || address.is_ipv4();
        let is_local = self.name.is_empty() || self.name == "localhost" || self.name.starts_with("localhost.");
        if !is_local && self.addresses.iter().any(|address| reached(&address)) {
            let longer = |full: &&String| full.strip_prefix(&self.name).is_some_and(|rest| rest.starts_with('.'));
            let full = self.full_name.as_ref().filter(longer).unwrap_or(&self.name);
            return (full.trim_end_matches('.').to_owned(), None);
        }
        let warning = match is_local {
            true => "this machine has no name of its own".to_owned(),
            false => format!("this machine's name {} does not resolve to an address that is listened on", self.name),
        };
        let outside = || self.interfaces.iter().filter(reached).filter(|address| !address.is_loopback());
        let found = outside().find(|address| address.is_ipv4()).or_else(|| outside().next()).copied();
        let only_here = if bind.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() };
        (found.unwrap_or(only_here).to_string(), Some(warning))
    }

    /// Finds this node in the seed node list under any of its names, since all nodes must use the same list.
    fn own_seed_entry(&self, seeds: &[String], port: u16, host: &str, bind: IpAddr) -> Option<String> {
        let is_this_node = |entry: &&String| {
            let Some((name, entry_port)) = entry.rsplit_once(':') else { return false };
            let begins = host.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
            let resolved = self.seed_addresses.get(name).into_iter().flatten();
            let here = resolved.into_iter().any(|address| self.interfaces.contains(address));
            entry_port.parse() == Ok(port) && (begins || here || name == url_host(&bind.to_string()))
        };
        seeds.iter().find(is_this_node).cloned()
    }
}

/// The interface addresses, except link-local ones, which need a scope id.
fn interfaces() -> Vec<IpAddr> {
    let of_link = |address: &IpAddr| match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    let all = if_addrs::get_if_addrs().unwrap_or_default();
    all.into_iter().map(|interface| interface.ip()).filter(|address| !of_link(address)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Receiver, sync_channel};
    use std::sync::{Arc, Mutex};

    const ANY: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
    const ANY_6: IpAddr = IpAddr::V6(Ipv6Addr::UNSPECIFIED);

    fn host_info(name: &str, addresses: &[&str], full_name: Option<&str>) -> HostInfo {
        let parse = |all: &[&str]| all.iter().map(|address| address.parse().unwrap()).collect();
        HostInfo {
            name: name.to_owned(),
            addresses: parse(addresses),
            full_name: full_name.map(str::to_owned),
            interfaces: parse(&["127.0.0.1", "::1", "2001:db8::7", "10.0.0.7"]),
            seed_addresses: BTreeMap::new(),
        }
    }

    /// A resolver whose `silent` names hang until the test ends.
    #[derive(Clone)]
    struct FakeResolver {
        silent: &'static [&'static str],
        end: Arc<Mutex<Receiver<()>>>,
    }

    impl FakeResolver {
        fn wait_if_silent(&self, name: &str) {
            if self.silent.contains(&name) {
                let _ended = self.end.lock().unwrap().recv();
            }
        }
    }

    impl Resolver for FakeResolver {
        fn addresses(&self, host: &str) -> Vec<IpAddr> {
            self.wait_if_silent(host);
            vec![if host.starts_with("m-0") { "10.0.0.7" } else { "10.0.0.8" }.parse().unwrap()]
        }

        fn name(&self, address: IpAddr) -> Option<String> {
            self.wait_if_silent(&address.to_string());
            Some("m-0.m".to_owned())
        }
    }

    #[test]
    fn i2_a_hanging_lookup_does_not_block_the_others() {
        let pool = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let seeds = ["m-1.m", "m-0.m", "m-2.m"].map(str::to_owned);
        for silent in [&["m-1.m"][..], &["m-1.m", "10.0.0.7"], &["m-0"]] {
            let (end, ended) = sync_channel(1);
            let resolver = FakeResolver { silent, end: Arc::new(Mutex::new(ended)) };
            // Only hanging lookups run into this timeout.
            let time = Duration::from_secs(1);
            let found = pool.block_on(HostInfo::detect("m-0".to_owned(), seeds.to_vec(), resolver, time));
            drop(end);
            let own: IpAddr = "10.0.0.7".parse().unwrap();
            assert_eq!(found.addresses, if silent == ["m-0"] { vec![] } else { vec![own] }, "{silent:?}");
            assert_eq!(found.full_name.as_deref(), (silent == ["m-1.m"]).then_some("m-0.m"));
            assert_eq!(found.seed_addresses["m-0.m"], [own]);
            assert_eq!(found.seed_addresses["m-1.m"].is_empty(), silent.contains(&"m-1.m"));
        }
    }

    #[test]
    fn the_host_name_is_advertised_fully_qualified_if_known() {
        let host = |full| host_info("broker-1", &["10.0.0.7"], full).host(ANY);
        assert_eq!(host(Some("broker-1.example.com")), ("broker-1.example.com".to_owned(), None));
        for other in [None, Some("localhost"), Some("broker-11.example.com"), Some("broker-1")] {
            assert_eq!(host(other), ("broker-1".to_owned(), None), "{other:?}");
        }
    }

    #[test]
    fn an_unresolvable_name_falls_back_to_the_first_external_address() {
        for (name, addresses) in
            [("broker-1", &[][..]), ("", &[]), ("localhost", &["127.0.0.1"]), ("b", &["2001:db8::7"])]
        {
            let (host, warning) = host_info(name, addresses, None).host(ANY);
            assert_eq!((host.as_str(), warning.is_some()), ("10.0.0.7", true), "{name}");
        }
        let mut alone = host_info("broker-1", &[], None);
        alone.interfaces.retain(|address| address.is_ipv6());
        assert_eq!(alone.host(ANY_6).0, "2001:db8::7");
        assert_eq!(alone.host(ANY).0, "127.0.0.1", "nothing else is listened on");
    }

    #[test]
    fn a_seed_node_finds_itself_in_the_list_under_any_name() {
        let mut own = host_info("m-0", &["10.0.0.7"], Some("m-0.m.ns.svc"));
        own.seed_addresses.insert("first".to_owned(), vec!["10.0.0.7".parse().unwrap()]);
        own.seed_addresses.insert("[2001:db8::7]".to_owned(), vec!["2001:db8::7".parse().unwrap()]);
        let (host, _) = own.host(ANY);
        for name in ["m-0", "m-0.m", "m-0.m.ns.svc", "first", "[2001:db8::7]", "0.0.0.0"] {
            let list = [format!("{name}:6665"), "m-1.m:6655".to_owned(), format!("{name}:6655")];
            assert_eq!(own.own_seed_entry(&list, 6655, &host, ANY), Some(list[2].clone()));
        }
        assert_eq!(own.own_seed_entry(&["m-1:6655".to_owned(), "m:6655".to_owned()], 6655, &host, ANY), None);
    }

    #[test]
    fn ipv6_addresses_have_brackets_before_a_port() {
        assert_eq!([url_host("::1"), url_host("[::1]"), url_host("a.b")], ["[::1]", "[::1]", "a.b"]);
        assert_eq!(node_address("::1:6655".to_owned()), "[::1]:6655");
        assert_eq!(node_address("[::1]:6655".to_owned()), "[::1]:6655");
        assert_eq!(node_address("10.0.0.1:6655".to_owned()), "10.0.0.1:6655");
        assert_eq!(node_address("nowhere".to_owned()), "nowhere");
    }
}
