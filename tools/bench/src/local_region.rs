//! A temporary region for one round: default settings, free loopback ports, data in the scratch directory.

use super::child::Child;
use super::harness::Harness;
use super::process::wait_until_idle;
use super::sides::Target;
use super::{child, harness};
use client::access::{Caller, ServiceUrl};
use client::clock;
use client::exit::Failure;
use client::http::HttpClient;
use serde_json::json;
use std::net::TcpListener;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

pub(super) const REGION: &str = "bench";
pub(super) const REMOTE_REGION: &str = "far";
/// Seed nodes need each other's ports before they listen. This range is below the system's ephemeral ports.
const PEER_PORTS: Range<u16> = 10_000..21_000;

#[derive(Debug)]
pub(super) struct LocalRegion {
    name: &'static str,
    number: u8,
    binary: PathBuf,
    dir: PathBuf,
    node_dirs: Vec<PathBuf>,
    nodes: Vec<Child>,
    /// `host:port` of each node, for clients.
    addresses: Vec<String>,
    /// The same for the admin API.
    admin_addresses: Vec<String>,
    timeout: Duration,
    /// Further flags, from the next launch on.
    pub(super) flags: Vec<String>,
}

impl LocalRegion {
    /// Starts `count` nodes and waits until they have made their first files.
    pub(super) fn start(harness: &Harness, binary: &Path, count: usize) -> Result<Self, Failure> {
        Self::start_as((REGION, 1), harness, &harness.scratch, binary, count)
    }

    /// Starts a second, single-node region that is not yet peered with this one.
    pub(super) fn start_remote(&self, harness: &Harness, scratch: &Path) -> Result<Self, Failure> {
        Self::start_as((REMOTE_REGION, 2), harness, scratch, &self.binary, 1)
    }

    fn start_as(
        (name, number): (&'static str, u8),
        harness: &Harness,
        scratch: &Path,
        binary: &Path,
        count: usize,
    ) -> Result<Self, Failure> {
        let binary = binary.to_owned();
        let dir = scratch.join(format!("region-{name}"));
        let node_dirs = (0..count).map(|node| dir.join(format!("node-{node}"))).collect();
        let mut region = Self {
            name,
            number,
            binary,
            dir,
            node_dirs,
            nodes: Vec::new(),
            addresses: Vec::new(),
            admin_addresses: Vec::new(),
            timeout: harness.timeout,
            flags: Vec::new(),
        };
        region.configure()?;
        region.launch()?;
        wait_until_idle(&region.target()?.pids)?;
        Ok(region)
    }

    /// `kill -9` of all nodes; their data stays.
    pub(super) fn kill(&mut self) {
        self.nodes.clear();
        self.addresses.clear();
        self.admin_addresses.clear();
    }

    /// Starts all nodes and waits until they are ready.
    pub(super) fn launch(&mut self) -> Result<(), Failure> {
        for node_dir in &self.node_dirs {
            let mut command = Command::new(&self.binary);
            command.args(["server", "--stop-with-stdin", "--config"]).arg(node_dir.join("node.toml"));
            command.args(&self.flags);
            self.nodes.push(Child::launch(&mut command, node_dir)?);
        }
        for node in &self.nodes {
            let ready_line = node.until_ready()?;
            for (name, addresses) in [("pulsar=", &mut self.addresses), ("http=", &mut self.admin_addresses)] {
                let port = ready_line.split_whitespace().find_map(|word| word.strip_prefix(name)?.rsplit(':').next());
                let port =
                    port.ok_or_else(|| Failure::refused(format!("a server is ready and names no port: {ready_line}")))?;
                addresses.push(format!("127.0.0.1:{port}"));
            }
        }
        Ok(())
    }

    pub(super) fn target(&self) -> Result<Target, Failure> {
        Ok(Target {
            url: ServiceUrl::parse(&self.addresses.join(","))?,
            caller: Caller::anonymous().with_timeout(self.timeout),
            pids: self.nodes.iter().map(Child::pid).collect(),
            data: Some(self.dir.clone()),
        })
    }

    pub(super) fn admin(&self) -> Result<HttpClient, Failure> {
        HttpClient::anonymous(&format!("http://{}", self.admin_addresses.join(",")))
    }

    /// A line for each node.
    pub(super) fn last_log_lines(&self) -> String {
        self.nodes.iter().map(Child::last_log_line).collect::<Vec<_>>().join("\n")
    }

    fn configure(&self) -> Result<(), Failure> {
        let _uninterrupted = child::children();
        let sections = if self.node_dirs.len() > 1 { self.seed_sections()? } else { vec![String::new()] };
        let name = self.name;
        let number = self.number;
        for (node_dir, section) in self.node_dirs.iter().zip(sections) {
            let data = json!(node_dir.join("data").to_string_lossy());
            let text = format!(
                "[server]\ndata = {data}\nregion = \"{name}\"\nregion_number = {number}\nbind = \"127.0.0.1\"\n\
                 pulsar_port = 0\nhttp_port = 0\nquic_port = 0\n{section}"
            );
            let written =
                std::fs::create_dir_all(node_dir).and_then(|()| std::fs::write(node_dir.join("node.toml"), text));
            written.map_err(|error| Failure::io(format!("cannot write in {}", node_dir.display()), error))?;
        }
        Ok(())
    }

    /// The `[node]` section of each seed node.
    fn seed_sections(&self) -> Result<Vec<String>, Failure> {
        let identity = self.dir.join("identity");
        let region = base::RegionName::parse(self.name).map_err(Failure::config)?;
        net::identity::Identity::load_or_create(&identity, &region)
            .map_err(|error| Failure::io("cannot make an identity", error))?;
        let first = usize::try_from(clock::wall_us()).unwrap_or(0) % PEER_PORTS.len();
        let ports = PEER_PORTS.cycle().skip(first).take(PEER_PORTS.len());
        let ports: Vec<_> =
            ports.filter(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).take(self.node_dirs.len()).collect();
        if ports.len() < self.node_dirs.len() {
            return Err(Failure::io("cannot start a region", format!("too few of the ports {PEER_PORTS:?} are free")));
        }
        let founders = json!(ports.iter().map(|port| format!("127.0.0.1:{port}")).collect::<Vec<_>>());
        let identity = json!(identity.to_string_lossy());
        let section = |port| format!("[node]\nfounders = {founders}\npeer_port = {port}\nidentity = {identity}\n");
        Ok(ports.iter().map(section).collect())
    }
}

impl Drop for LocalRegion {
    fn drop(&mut self) {
        self.kill();
        harness::remove(&self.dir);
    }
}
