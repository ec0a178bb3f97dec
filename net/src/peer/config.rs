//! Endpoint configuration: address, region identity, limits and the node's hello.

use crate::identity::Identity;
use base::{NodeId, RegionName};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::time::Duration;

/// Configuration of the process's single endpoint.
#[derive(Clone, Debug)]
pub struct PeerConfig {
    /// TCP address to listen on.
    pub bind: SocketAddr,
    pub region: RegionName,
    /// The region's certificates, the same on all its nodes.
    pub identity: Identity,
    /// Whether data frames are encrypted. If both nodes of a connection disable it, the connection is opened with mutual TLS and
    /// continues in plaintext. Pings and calls are always encrypted.
    pub encrypt_bulk: bool,
    pub limits: PeerLimits,
    /// The initial hello; [`crate::peer::PeerEndpoint::set_hello`] replaces it.
    pub hello: Hello,
}

/// A node's self-description, sent in the connection handshake.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    pub region: RegionName,
    /// `None`: the node has not joined yet and may only make single calls.
    pub node: Option<NodeId>,
    /// Incremented at each start of the node.
    pub incarnation: u64,
    /// The secret that identifies the node's disk; see [`crate::peer::PeerEndpoint::expect_cookie`].
    pub cookie: u64,
    /// The advertised `host:port`.
    pub address: String,
    /// The version of [`crate::peer::FrameKind::Relay`] frames that the node reads; 0 if it does not know that kind.
    #[serde(default)]
    pub relay_version: u32,
    /// Whether the node reads frames from and to shards other than 0.
    #[serde(default)]
    pub supports_shards: bool,
}

/// Limits and timeouts of an endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerLimits {
    /// Maximum size of a frame, call or response.
    pub frame_bytes_max: u32,
    /// Send queue limit per connection; one frame may exceed it.
    pub queue_bytes_max: u64,
    /// Bytes of one node's bookie frames that are delivered but not yet released (at least 1 KiB per frame).
    pub inbound_bytes_max: u32,
    /// The same limit for calls. A node that releases none of them for `silence_max` appears unresponsive.
    pub control_inbound_bytes_max: u32,
    /// In-flight outbound calls per node.
    pub calls_max: usize,
    /// Concurrent inbound calls per node; further callers are told to retry.
    pub inbound_calls_max: usize,
    /// Connections whose certificate or hello is not yet verified.
    pub handshakes_max: usize,
    /// Single-call connections, used by nodes that have no id yet.
    pub single_calls_max: usize,
    /// Nodes that may be connected.
    pub nodes_max: usize,
    /// Timeout for TCP connect, TLS and hello of one attempt.
    pub handshake_timeout: Duration,
    pub ping_interval: Duration,
    /// A node is down when nothing was received from it for this long.
    pub silence_max: Duration,
    /// Initial reconnect backoff, at most 250 ms; doubles up to `backoff_max`, at most 1 s.
    pub backoff_min: Duration,
    pub backoff_max: Duration,
}

impl PeerLimits {
    /// For nodes in one data centre or in neighbouring ones.
    pub fn standard() -> Self {
        Self {
            frame_bytes_max: 16 << 20,
            queue_bytes_max: 64 << 20,
            inbound_bytes_max: 64 << 20,
            control_inbound_bytes_max: 32 << 20,
            calls_max: 1024,
            inbound_calls_max: 256,
            handshakes_max: 64,
            single_calls_max: 64,
            nodes_max: 256,
            handshake_timeout: Duration::from_secs(3),
            ping_interval: Duration::from_millis(200),
            silence_max: Duration::from_secs(1),
            backoff_min: Duration::from_millis(100),
            backoff_max: Duration::from_secs(1),
        }
    }

    /// Rejects invalid limits.
    pub(crate) fn check(&self) -> Result<(), OpenError> {
        let frame = self.frame_bytes_max;
        let rules = [
            ((1..=16 << 20).contains(&frame), "a frame has 1 byte to 16 MiB"),
            (self.queue_bytes_max > 0, "queue_bytes_max is above 0"),
            (self.inbound_bytes_max >= frame, "inbound_bytes_max holds one frame"),
            (self.control_inbound_bytes_max >= frame, "control_inbound_bytes_max holds one frame"),
            (self.inbound_bytes_max <= 1 << 30, "inbound_bytes_max is at most 1 GiB"),
            (self.control_inbound_bytes_max <= 1 << 30, "control_inbound_bytes_max is at most 1 GiB"),
            (
                self.handshakes_max > 0 && self.single_calls_max > 0 && self.nodes_max > 0,
                "connection limits are above 0",
            ),
            (self.calls_max > 0 && self.inbound_calls_max > 0, "at least one call is allowed"),
            (self.ping_interval > Duration::ZERO, "ping_interval is above 0"),
            (self.ping_interval < self.silence_max, "ping_interval is below silence_max"),
            (self.backoff_min <= Duration::from_millis(250), "backoff_min is at most 250 ms"),
            (self.backoff_max <= Duration::from_secs(1), "backoff_max is at most 1 s"),
        ];
        match rules.into_iter().find(|(holds, _)| !holds) {
            Some((_, rule)) => Err(OpenError::Limits { rule }),
            None => Ok(()),
        }
    }
}

/// Why the endpoint could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("cannot listen on {bind} (TCP)")]
    Bind {
        bind: SocketAddr,
        #[source]
        source: std::io::Error,
    },
    #[error("region identity: {rule}")]
    Identity { rule: String },
    #[error("peer limits: {rule}")]
    Limits { rule: &'static str },
    #[error("the endpoint is of region {region} and its hello says {hello_region}")]
    Region { region: RegionName, hello_region: RegionName },
    #[error("no tokio runtime to run in")]
    NoRuntime,
}
