//! Who is measured: servers that run, peers among them, and programs whose servers are started for each round.

use super::args::{Common, Compared};
use super::child::this_program;
use super::process::Usage;
use super::rig::Rig;
use crate::access::{Access, Caller, ServiceUrl};
use crate::client::{ClientError, Connection};
use crate::exit::Failure;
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
    /// Started from this program.
    Own(PathBuf),
}

/// A server, or the nodes of a region, while it runs.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) url: ServiceUrl,
    pub(super) caller: Caller,
    pub(super) pids: Vec<u32>,
    pub(super) data: Option<PathBuf>,
}

impl Side {
    /// The server of `--service-url` and its like.
    pub(super) fn named_by(servers: &Compared) -> Result<Self, Failure> {
        let target = Target { data: servers.server_data.clone(), ..Target::named_by(&servers.common)? };
        Ok(Self { name: "server".to_owned(), servers: Servers::Running(target) })
    }

    pub(super) fn of_this_program() -> Result<Self, Failure> {
        Ok(Self { name: "meridian".to_owned(), servers: Servers::Own(this_program()?) })
    }

    /// Of `[NAME=]FILE`.
    pub(super) fn of_program(words: &str) -> Result<Self, Failure> {
        let (name, file) = named(words);
        let program = std::fs::canonicalize(file).map_err(|error| {
            Failure::usage(format!("--program {file}: {error}; name the file of a meridian program"))
        })?;
        Ok(Self { name: name.unwrap_or(file).to_owned(), servers: Servers::Own(program) })
    }
}

impl Target {
    pub(super) fn named_by(common: &Common) -> Result<Self, Failure> {
        let Access { service, caller, .. } = common.service.access()?;
        let caller = caller.with_patience(Duration::from_secs(common.timeout));
        Ok(Self { url: service, caller, pids: common.server_pid.clone(), data: None })
    }

    /// The first contact, and the only one at which a server counts as unreachable.
    ///
    /// # Errors
    /// When it lets nobody in, or its processes or its folder are not there.
    pub(super) async fn reach(&self) -> Result<(), Failure> {
        match Connection::open(&self.url, &self.caller).await {
            Ok(_) => (),
            Err(error @ ClientError::Unreachable { .. }) => return Err(error.into()),
            Err(error) => return Err(self.failed("while connecting", error)),
        }
        if let Some(data) = self.data.as_ref().filter(|data| !data.is_dir()) {
            return Err(Failure::usage(format!(
                "{} is no folder: name that of the data of {}",
                data.display(),
                self.url
            )));
        }
        let remedy = |failure| Failure::usage(format!("{failure}: name processes of {} on this machine", self.url));
        Usage::of(&self.pids).map(drop).map_err(remedy)
    }

    /// After a leg: a server that has not lived through it has no figure.
    pub(super) async fn still_answers(&self) -> Result<(), Failure> {
        Connection::open(&self.url, &self.caller).await.map(drop).map_err(|error| self.failed("after the load", error))
    }

    /// What was seen of a server that refused, stalled or died.
    pub(super) fn failed(&self, when: &str, error: ClientError) -> Failure {
        match error {
            ClientError::Unusable(_) => error.into(),
            _ => Failure::refused(format!("{} failed {when}: {error}", self.url)),
        }
    }
}

/// Adds the peers, and reaches everybody who runs.
///
/// # Errors
/// When the flags contradict each other, or a server is not there.
pub(super) fn with_peers(mut sides: Vec<Side>, servers: &Compared, rig: &Rig) -> Result<Vec<Side>, Failure> {
    let peers = peers(servers, rig.patience)?;
    sides.extend(peers.into_iter().map(|(name, target)| Side { name, servers: Servers::Running(target) }));
    let mut names = BTreeSet::new();
    if let Some(twice) = sides.iter().find(|side| !names.insert(&side.name)) {
        return Err(Failure::usage(format!("two servers are called '{}': give each its own NAME=", twice.name)));
    }
    for side in &sides {
        if let Servers::Running(target) = &side.servers {
            rig.block_on(target.reach())?;
        }
    }
    Ok(sides)
}

/// A peer is somebody else's server: it is never shown the login of the first one.
fn peers(servers: &Compared, patience: Duration) -> Result<Vec<(String, Target)>, Failure> {
    let mut peers = Vec::new();
    for words in &servers.peer {
        let (name, text) = named(words);
        let url = ServiceUrl::parse(text).ok().filter(|_| text.contains("://") && !text.ends_with("://"));
        let url = url.ok_or_else(|| {
            Failure::usage(format!("--peer {words}: write [NAME=]pulsar://HOST:PORT or pulsar+ssl://…"))
        })?;
        let name = name.map_or_else(|| url.authority(), str::to_owned);
        peers.push((
            name,
            Target { url, caller: Caller::nobody().with_patience(patience), pids: Vec::new(), data: None },
        ));
    }
    for words in &servers.peer_pid {
        let (peer, pids) = meant(&mut peers, "--peer-pid", words)?;
        let pids: Result<Vec<u32>, _> = pids.split(',').map(str::parse).collect();
        peer.pids.extend(pids.map_err(|_| Failure::usage(format!("--peer-pid {words}: write [NAME=]PID,PID")))?);
    }
    for words in &servers.peer_data {
        let (peer, folder) = meant(&mut peers, "--peer-data", words)?;
        peer.data = Some(folder.into());
    }
    for words in &servers.peer_context {
        let (peer, context) = meant(&mut peers, "--peer-context", words)?;
        peer.caller = Access::of_context(context)?.caller.with_patience(patience);
    }
    Ok(peers)
}

/// The peer that `[NAME=]VALUE` speaks of, and the value. The only peer needs no name.
fn meant<'a>(
    peers: &'a mut [(String, Target)],
    flag: &str,
    words: &'a str,
) -> Result<(&'a mut Target, &'a str), Failure> {
    let ((name, value), alone) = (named(words), peers.len() == 1);
    let found = peers.iter_mut().find(|(peer, _)| name.map_or(alone, |name| name == peer));
    let (_, peer) = found
        .ok_or_else(|| Failure::usage(format!("{flag} {words} names no peer: begin with the NAME= of a --peer")))?;
    Ok((peer, value))
}

fn named(words: &str) -> (Option<&str>, &str) {
    match words.split_once('=') {
        Some((name, value)) if !name.is_empty() && !name.contains('/') => (Some(name), value),
        _ => (None, words),
    }
}
