//! Messages between the brokers of one region, and their encoding. Any may be lost.
//!
//! All share one kind of frame, as JSON without a tag: the shape selects the message. A node drops a shape that it does not know,
//! so a new message must have a required field that the others lack.

pub(crate) mod barrier;
pub(crate) mod failover;
#[cfg(test)]
mod tests;

use api::group_admin::HoldMessage;
use api::io::BrokerEffect;
use api::txn::TxnMessage;
use barrier::{BarrierMessage, BarrierRound, Scope};
use base::{NodeId, RegionId, TopicName};
use bytes::Bytes;
use failover::FailoverMessage;
use serde::{Deserialize, Serialize};

#[derive(Debug)]
pub(crate) enum BrokerMessage {
    Transactions(Vec<TxnMessage>),
    Barrier(BarrierMessage),
    Failover(FailoverMessage),
    GroupHold(HoldMessage),
}

#[derive(Serialize, Deserialize)]
struct BarrierJson {
    scope: Scope,
    round: u64,
    owners: u64,
    from: NodeId,
    is_passed: bool,
}

#[derive(Serialize, Deserialize)]
struct HoldJson {
    log: TopicName,
    request_id: u64,
    /// Only a response has it.
    lowest: Option<Vec<(Option<RegionId>, u64)>>,
}

impl BrokerMessage {
    /// The effect that sends the message to a shard.
    pub(crate) fn into_effect(self, to: NodeId) -> BrokerEffect {
        BrokerEffect::BrokerMessage { to, content: self.encode() }
    }

    fn encode(self) -> Bytes {
        let json = match self {
            Self::Transactions(messages) => serde_json::to_vec(&messages),
            Self::Barrier(message) => {
                let is_passed = matches!(message, BarrierMessage::Passed(_));
                let (BarrierMessage::Request(round) | BarrierMessage::Passed(round)) = message;
                let BarrierRound { scope, round, owners, from } = round;
                serde_json::to_vec(&BarrierJson { scope, round, owners, from, is_passed })
            }
            Self::Failover(message) => return message.encode(),
            Self::GroupHold(HoldMessage::Request { log, request_id }) => {
                serde_json::to_vec(&HoldJson { log, request_id, lowest: None })
            }
            Self::GroupHold(HoldMessage::Response { log, request_id, lowest }) => {
                serde_json::to_vec(&HoldJson { log, request_id, lowest: Some(lowest) })
            }
        };
        // Names and numbers always serialise.
        json.unwrap_or_default().into()
    }

    /// `None` for a message of a newer version.
    pub(crate) fn decode(content: &[u8]) -> Option<Self> {
        if let Ok(messages) = serde_json::from_slice(content) {
            return Some(Self::Transactions(messages));
        }
        if let Ok(BarrierJson { scope, round, owners, from, is_passed }) = serde_json::from_slice(content) {
            let round = BarrierRound { scope, round, owners, from };
            let message = if is_passed { BarrierMessage::Passed(round) } else { BarrierMessage::Request(round) };
            return Some(Self::Barrier(message));
        }
        if let Some(message) = FailoverMessage::decode(content) {
            return Some(Self::Failover(message));
        }
        let HoldJson { log, request_id, lowest } = serde_json::from_slice(content).ok()?;
        Some(Self::GroupHold(match lowest {
            None => HoldMessage::Request { log, request_id },
            Some(lowest) => HoldMessage::Response { log, request_id, lowest },
        }))
    }
}
