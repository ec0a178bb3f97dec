//! Encoding of node-to-node calls: metadata messages, join status and node id requests.
//!
//! A call is a tag byte followed by a metadata message as `meta` encodes it, JSON, or an admin request of `http::forwarding`.

use super::bootstrap::JoinStatus;
use super::removal::Removal;
use admin::{RecoveryReport, RecoveryRequest};
use base::error_text::NOT_UNDERSTOOD;
use base::{NodeId, RegionName};
use bytes::{BufMut, Bytes, BytesMut};
use membership::NodeRole;
use meta::LogEnd;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// First byte of a call.
const META: u8 = 1;
const CLUSTER: u8 = 2;
pub(crate) const ADMIN: u8 = 3;

/// A decoded call.
#[derive(Debug)]
pub(crate) enum Call {
    /// For the metadata store.
    Meta(Bytes),
    Cluster(ClusterCall),
    /// A client's admin request that another node forwards.
    Admin(Bytes),
}

/// A request from a node that is bootstrapping, joining, restarting or comparing clocks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ClusterCall {
    Standing,
    Join(JoinRequest),
    /// The same for a broker or a storage node. An older node responds with an error instead of ignoring the role.
    JoinWithRole(JoinRequest),
    /// Looks up a node id. Sent before a node participates, so that a stale disk never votes.
    Known(NodeId),
    /// Reads the clocks. An older node responds with an error.
    Time,
    /// Asks why the region no longer has this node. An older node responds with an error, also to the following calls.
    Removal {
        node: NodeId,
        cookie: u64,
    },
    /// Asks whether the node could take part in a recovery of the region.
    Survey,
    /// An operator's request, for the survivor with the newest metadata.
    Recover(RecoveryRequest),
}

/// A request for a node id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct JoinRequest {
    /// Chosen randomly by the joining node; the same cookie always gets the same id.
    pub(crate) cookie: u64,
    /// Where the other nodes reach it.
    pub(crate) peer_address: String,
    pub(crate) zone: Option<String>,
    #[serde(default)]
    pub(crate) role: NodeRole,
    /// As in the node's record, so that the region's formats stay enabled while it joins. Older versions send neither.
    pub(crate) newest_format: Option<u32>,
    pub(crate) data_format: Option<u32>,
}

/// The response to the corresponding [`ClusterCall`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ClusterResponse {
    Standing {
        region: RegionName,
        standing: JoinStatus,
        /// Older versions do not say.
        #[serde(default)]
        role: NodeRole,
    },
    Joined {
        node: NodeId,
        members: BTreeMap<NodeId, String>,
    },
    /// The node may not join with its role, for this reason.
    Refused(String),
    /// `None`: there is no such node.
    Known(Option<RegisteredNode>),
    /// Unix times: of the system clock, and the one in use if the node has compared clocks.
    Time {
        system_ms: i64,
        region_ms: Option<i64>,
    },
    /// `None`: it is a member, or an operator has removed it.
    Removal(Option<Removal>),
    Survey(NodeSurvey),
    /// The report, or why the region is not recovered.
    Recovered(Result<RecoveryReport, String>),
}

/// What a node tells the one that prepares a recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeSurvey {
    pub(crate) has_majority: bool,
    pub(crate) log_end: LogEnd,
}

/// The region's record for a node id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RegisteredNode {
    pub(crate) cookie: u64,
    pub(crate) incarnation: u64,
    pub(crate) stamp: u64,
    /// Whether a process with this id counts as alive.
    pub(crate) alive: bool,
}

pub(crate) fn encode_meta(message: &[u8]) -> Bytes {
    with_tag(META, message)
}

pub(crate) fn encode(call: &ClusterCall) -> Bytes {
    // Serializing these types cannot fail.
    with_tag(CLUSTER, &serde_json::to_vec(call).unwrap_or_default())
}

fn with_tag(tag: u8, content: &[u8]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(1 + content.len());
    bytes.put_u8(tag);
    bytes.put_slice(content);
    bytes.freeze()
}

/// Decodes a call.
///
/// # Errors
/// A message for the caller.
pub(crate) fn decode(mut bytes: Bytes) -> Result<Call, String> {
    let content = bytes.split_off(bytes.len().min(1));
    match bytes.first() {
        Some(&META) => Ok(Call::Meta(content)),
        Some(&ADMIN) => Ok(Call::Admin(content)),
        Some(&CLUSTER) => {
            serde_json::from_slice(&content).map(Call::Cluster).map_err(|error| format!("{NOT_UNDERSTOOD}: {error}"))
        }
        _ => Err("this node does not support the call; check that all nodes run the same version".to_owned()),
    }
}

pub(crate) fn encode_response(response: &ClusterResponse) -> Bytes {
    serde_json::to_vec(response).unwrap_or_default().into()
}

/// Decodes a response.
///
/// # Errors
/// A message for the log.
pub(crate) fn decode_response(bytes: &[u8]) -> Result<ClusterResponse, String> {
    serde_json::from_slice(bytes).map_err(|error| format!("cannot parse its response: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_and_responses_round_trip() {
        let join =
            ClusterCall::Join(JoinRequest { cookie: 5, peer_address: "a:1".to_owned(), ..JoinRequest::default() });
        for call in [ClusterCall::Standing, join, ClusterCall::Known(NodeId(3))] {
            let Ok(Call::Cluster(read)) = decode(encode(&call)) else { panic!("{call:?} is lost") };
            assert_eq!(read, call);
        }
        let Ok(Call::Meta(message)) = decode(encode_meta(b"raft")) else { panic!("the message is lost") };
        assert_eq!(message, "raft");
        let response =
            ClusterResponse::Joined { node: NodeId(3), members: BTreeMap::from([(NodeId(1), "a:1".to_owned())]) };
        assert_eq!(decode_response(&encode_response(&response)).unwrap(), response);
    }

    #[test]
    fn an_invalid_call_is_rejected_with_a_reason() {
        for bytes in [&b""[..], &b"\x02{"[..], &b"\x09x"[..]] {
            assert!(decode(Bytes::from_static(bytes)).unwrap_err().contains("this node does not"));
        }
    }
}
