//! What the shards of a namespace tell each other, in postcard's format. A later version may only append variants and fields.

use crate::mapping::Publication;
use crate::queues::LoanId;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use service::MessageId;
use std::sync::Arc;
use std::time::Duration;

/// A message of the topic is the sender's index, and then this.
#[derive(Serialize, Deserialize)]
pub(super) enum Frame<'a> {
    Hello,
    /// The next bytes of a link.
    Data {
        to: u8,
        link: MessageId,
        sequence: u64,
        #[serde(serialize_with = "copy_at_once")]
        bytes: &'a [u8],
    },
    Notice(Notice),
}

fn copy_at_once<S: serde::Serializer>(bytes: &&[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

/// Of one shard. Totals count from its start.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Figures {
    pub(crate) connections: u64,
    pub(crate) sessions: u64,
    pub(crate) subscriptions: u64,
    pub(crate) queued: u64,
    pub(crate) retained: u64,
    pub(crate) received: u64,
    pub(crate) received_bytes: u64,
    pub(crate) sent: u64,
    pub(crate) sent_bytes: u64,
    pub(crate) dropped: u64,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Notice {
    Figures(Figures),
    /// The filters of slow subscribers, each with the pause for its publishers.
    Congestion(Vec<(String, Duration)>),
    ClientEvent(Publication),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum PeerMessage {
    /// A new shard asks its parent for its rows from this key on.
    CopyRows(Vec<u8>),
    /// Keys and values, and the next key unless these are the last.
    Rows(Vec<(Bytes, Bytes)>, Option<Vec<u8>>),
    /// A shard tells its parent that it has stored its rows, and has subscribed to the log.
    Running,
    ToLender(ToLender),
    ToBorrower(ToBorrower),
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct MemberState {
    /// The [`service::Shard::hash`] of its client id.
    pub(crate) hash: u8,
    pub(crate) qos: u8,
    /// The most loans that it takes: none unless it is connected and permitted.
    pub(crate) loans_max: u16,
    pub(crate) packet_bytes_max: usize,
    /// See [`crate::sessions::Session::counts_as_connected`].
    pub(crate) counts_as_connected: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum ToLender {
    /// The following changes apply only to later messages of the log.
    Barrier,
    /// Without a state, the session has left the group.
    Member { session: u64, group: Arc<str>, state: Option<MemberState> },
    /// The sender has no members but those that it has reported on this link.
    MembersListed,
    /// Asks for [`ToBorrower::Committed`] with this number, once the earlier changes are durable.
    Commit(usize),
    /// The message was acknowledged or discarded.
    Settle(LoanId),
    /// The message goes to another member.
    Return(LoanId),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum ToBorrower {
    /// The publication has the QoS of the delivery.
    Lend {
        id: LoanId,
        group: Arc<str>,
        publication: Publication,
    },
    /// No QoS 2 loan is open but those that were sent on this link.
    LoansListed,
    Committed(usize),
    /// This QoS 2 loan will not be repeated.
    Forget(LoanId),
    /// The group has ended, so the message now belongs to the session.
    Keep(LoanId),
}
