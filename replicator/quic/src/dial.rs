//! One outgoing connection attempt to a peer.

use crate::close::{CloseCode, close, explain};
use crate::handshake::{self, Candidate, HandshakeError, PeerHello};
use crate::shared::Shared;
use crate::tie_break::{ConnectionKey, DialledBy};
use crate::{Peer, PeerAddress, tls};
use quinn::ClientConfig;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use wire::region::Lane;

/// Delay before the next address is tried in parallel: a region that has moved leaves a dead address behind.
const STAGGER: Duration = Duration::from_secs(1);
/// Addresses that one attempt tries. Only the gateway accepts, so this covers every node of a large region.
const ADDRESSES_MAX: usize = 128;

/// Waits, then tries the peer's addresses, beginning with URL number `attempt` modulo their count. Resolves names each time.
///
/// # Errors
/// A message with the cause and the remedy.
pub(crate) async fn dial(
    shared: Arc<Shared>,
    peer: Peer,
    lane: Lane,
    pause: Duration,
    attempt: usize,
) -> Result<Candidate, String> {
    tokio::time::sleep(pause).await;
    let (addresses, mut reason) = resolve(&peer, attempt).await;
    let mut waiting = addresses.into_iter();
    let mut tries = JoinSet::new();
    loop {
        let next = waiting.next();
        let is_last = next.is_none();
        if let Some((url, address)) = next {
            tries.spawn(dial_address(Arc::clone(&shared), peer.clone(), lane, url, address));
        }
        tokio::select! {
            done = tries.join_next() => match done {
                Some(Ok(Ok(candidate))) => return Ok(candidate),
                Some(Ok(Err(text))) => reason = text,
                Some(Err(error)) => reason = error.to_string(),
                None if is_last => return Err(reason),
                None => (),
            },
            () = tokio::time::sleep(STAGGER), if !is_last => (),
        }
    }
}

/// All addresses of the peer, and the error to report if there are none.
async fn resolve(peer: &Peer, attempt: usize) -> (Vec<(PeerAddress, SocketAddr)>, String) {
    let mut addresses = Vec::new();
    let mut reason = format!("region {} has no address", peer.region);
    for offset in 0..peer.urls.len() {
        let url = &peer.urls[(attempt + offset) % peer.urls.len()];
        match tokio::net::lookup_host(url.as_str()).await {
            Ok(found) => addresses.extend(found.map(|address| (url.clone(), address))),
            Err(error) => reason = format!("{url}: the name does not resolve: {error}"),
        }
    }
    addresses.truncate(ADDRESSES_MAX);
    (addresses, reason)
}

async fn dial_address(
    shared: Arc<Shared>,
    peer: Peer,
    lane: Lane,
    url: PeerAddress,
    address: SocketAddr,
) -> Result<Candidate, String> {
    match tokio::time::timeout(shared.config.limits.handshake_timeout, connect(&shared, &peer, lane, address)).await {
        Ok(result) => result.map_err(|text| format!("{url}: {text}")),
        Err(_) => Err(format!("{url}: region {} does not answer", peer.region)),
    }
}

async fn connect(shared: &Shared, peer: &Peer, lane: Lane, address: SocketAddr) -> Result<Candidate, String> {
    let config = &shared.config;
    let describe = |error: &quinn::ConnectionError| explain(error, &peer.region, &config.identity.fingerprint());
    let mut client =
        ClientConfig::new(Arc::new(tls::client_config(&config.identity, &peer.region, &peer.trust, lane)?));
    client.transport_config(Arc::clone(&shared.transport));
    let connecting = shared
        .endpoint
        .connect_with(client, address, &net::identity::region_host(&peer.region))
        .map_err(|error| error.to_string())?;
    let connection = connecting.await.map_err(|error| describe(&error))?;
    let own = PeerHello { instance: config.instance, region: config.region.clone(), number: config.number };
    let control_send = handshake::send(&connection, own).await.map_err(|error| match error {
        quinn::WriteError::ConnectionLost(error) => describe(&error),
        other => other.to_string(),
    })?;
    let (hello, control_recv, leftover) = match handshake::receive(&connection).await {
        Ok(received) => received,
        Err(HandshakeError::Connection(error)) => return Err(describe(&error)),
        Err(HandshakeError::Protocol(reason)) => {
            close(&connection, CloseCode::WrongHello, &reason);
            return Err(reason);
        }
    };
    if (&hello.region, hello.number) != (&peer.region, peer.number) {
        let reason = format!(
            "region {} number {} was dialled, and {} number {} answered",
            peer.region, peer.number, hello.region, hello.number
        );
        close(&connection, CloseCode::WrongHello, &reason);
        return Err(reason);
    }
    let key = ConnectionKey { dialled_by: DialledBy::Us, peer_instance: hello.instance };
    Ok(Candidate { connection, key, control_send: Some(control_send), control_recv, leftover })
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{RegionId, RegionName};

    #[tokio::test]
    async fn one_attempt_covers_every_node_of_a_large_region() {
        let urls = (1..=50).map(|port| SocketAddr::from(([127, 0, 0, 1], port)).into()).collect();
        let region = RegionName::parse("west").unwrap();
        let trust = net::identity::Trust::Sha256([0; 32]);
        let (addresses, _) = resolve(&Peer { region, number: RegionId(2), urls, trust }, 7).await;
        assert!(addresses.iter().map(|(_, address)| address.port()).eq((8..=50).chain(1..8)));
    }
}
