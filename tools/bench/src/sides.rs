//! Servers under test: running servers, including peers, and binaries that are started for each round.

use super::args::{Common, Compared};
use super::child::this_binary;
use super::harness::Harness;
use super::process::Usage;
use client::access::{Caller, ClientConfig, ServiceUrl};
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::Client;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

/// One column of the table.
#[derive(Debug)]
pub(super) struct Side {
    pub(super) name: String,
    pub(super) servers: Servers,
}

#[derive(Debug)]
pub(super) enum Servers {
    Running(Target),
    /// Started from this binary.
    Own(PathBuf),
}

/// A running server, or the nodes of a running region.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) url: ServiceUrl,
    pub(super) caller: Caller,
    pub(super) pids: Vec<u32>,
    pub(super) data: Option<PathBuf>,
}

impl Side {
    /// The server selected by `--service-url` or its equivalents.
    pub(super) fn from_args(servers: &Compared) -> Result<Self, Failure> {
        let target = Target { data: servers.server_data.clone(), ..Target::from_args(&servers.common)? };
        Ok(Self { name: "server".to_owned(), servers: Servers::Running(target) })
    }

    pub(super) fn of_this_binary() -> Result<Self, Failure> {
        Ok(Self { name: "meridian".to_owned(), servers: Servers::Own(this_binary()?) })
    }

    /// Parses `[NAME=]FILE`.
    pub(super) fn of_binary(arg: &str) -> Result<Self, Failure> {
        let (name, file) = named(arg);
        let binary = std::fs::canonicalize(file).map_err(|error| {
            Failure::usage(format!("--program {file}: {error}; name the file of a meridian binary"))
        })?;
        Ok(Self { name: name.unwrap_or(file).to_owned(), servers: Servers::Own(binary) })
    }
}

impl Target {
    pub(super) fn from_args(common: &Common) -> Result<Self, Failure> {
        let ClientConfig { service, caller, .. } = common.service.access()?;
        let caller = caller.with_timeout(common.timeout);
        Ok(Self { url: service, caller, pids: common.server_pid.clone(), data: None })
    }

    /// A client with connections of its own.
    pub(super) fn client(&self) -> Client {
        Client::new(&self.url, &self.caller)
    }

    /// The first connection, and the only one whose failure counts as unreachable.
    ///
    /// # Errors
    /// If the server rejects the connection, or its processes or data directory do not exist.
    pub(super) async fn reach(&self) -> Result<(), Failure> {
        match self.client().connect().await {
            Ok(_) => (),
            Err(error @ ClientError::Unreachable { .. }) => return Err(error.into()),
            Err(error) => return Err(self.failed("while connecting", error)),
        }
        if let Some(data) = self.data.as_ref().filter(|data| !data.is_dir()) {
            return Err(Failure::usage(format!(
                "{} is not a directory: give the data directory of {}",
                data.display(),
                self.url
            )));
        }
        let remedy = |failure| Failure::usage(format!("{failure}: name processes of {} on this machine", self.url));
        Usage::of(&self.pids).map(drop).map_err(remedy)
    }

    /// Checked after a run: results of a server that did not survive it are discarded.
    pub(super) async fn check_alive(&self) -> Result<(), Failure> {
        self.client().connect().await.map(drop).map_err(|error| self.failed("after the load", error))
    }

    /// The failure for a server that rejected a request, stalled or died.
    pub(super) fn failed(&self, when: &str, error: ClientError) -> Failure {
        match error {
            ClientError::Config(_) => error.into(),
            _ => Failure::refused(format!("{} failed {when}: {}", self.url, error.describe())),
        }
    }
}

/// Adds the peers and connects to every running server.
///
/// # Errors
/// If the flags conflict or a server is unreachable.
pub(super) fn with_peers(mut sides: Vec<Side>, servers: &Compared, harness: &Harness) -> Result<Vec<Side>, Failure> {
    let peers = peers(servers, harness.timeout)?;
    sides.extend(peers.into_iter().map(|(name, target)| Side { name, servers: Servers::Running(target) }));
    let mut names = BTreeSet::new();
    if let Some(twice) = sides.iter().find(|side| !names.insert(&side.name)) {
        return Err(Failure::usage(format!("two servers are called '{}': give each its own NAME=", twice.name)));
    }
    for side in &sides {
        if let Servers::Running(target) = &side.servers {
            harness.block_on(target.reach())?;
        }
    }
    Ok(sides)
}

/// A peer may belong to a third party, so it never receives the first server's credentials.
fn peers(servers: &Compared, timeout: Duration) -> Result<Vec<(String, Target)>, Failure> {
    let mut peers = Vec::new();
    for arg in &servers.peer {
        let (name, text) = named(arg);
        let url = ServiceUrl::parse(text).ok().filter(|_| text.contains("://") && !text.ends_with("://"));
        let url = url.ok_or_else(|| {
            Failure::usage(format!("--peer {arg}: write [NAME=]pulsar://HOST:PORT or pulsar+ssl://…"))
        })?;
        let name = name.map_or_else(|| url.authority(), str::to_owned);
        peers.push((
            name,
            Target { url, caller: Caller::anonymous().with_timeout(timeout), pids: Vec::new(), data: None },
        ));
    }
    for arg in &servers.peer_pid {
        let (peer, pids) = select_peer(&mut peers, "--peer-pid", arg)?;
        let pids: Result<Vec<u32>, _> = pids.split(',').map(str::parse).collect();
        peer.pids.extend(pids.map_err(|_| Failure::usage(format!("--peer-pid {arg}: write [NAME=]PID,PID")))?);
    }
    for arg in &servers.peer_data {
        let (peer, dir) = select_peer(&mut peers, "--peer-data", arg)?;
        peer.data = Some(dir.into());
    }
    for arg in &servers.peer_context {
        let (peer, context) = select_peer(&mut peers, "--peer-context", arg)?;
        peer.caller = ClientConfig::of_context(context)?.caller.with_timeout(timeout);
    }
    Ok(peers)
}

/// Splits `[NAME=]VALUE` into the peer and the value. With a single peer, the name is optional.
fn select_peer<'a>(
    peers: &'a mut [(String, Target)],
    flag: &str,
    arg: &'a str,
) -> Result<(&'a mut Target, &'a str), Failure> {
    let (name, value) = named(arg);
    let alone = peers.len() == 1;
    let found = peers.iter_mut().find(|(peer, _)| name.map_or(alone, |name| name == peer));
    let (_, peer) =
        found.ok_or_else(|| Failure::usage(format!("{flag} {arg} names no peer: begin with the NAME= of a --peer")))?;
    Ok((peer, value))
}

fn named(arg: &str) -> (Option<&str>, &str) {
    match arg.split_once('=') {
        Some((name, value)) if !name.is_empty() && !name.contains('/') => (Some(name), value),
        _ => (None, arg),
    }
}
