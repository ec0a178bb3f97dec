//! The tokens by which a connection matches the notices of its virtual host to its requests. The host treats them as numbers.

use crate::queues::Notice;
use crate::v1::codec::performative::TransactionId;

/// What waits for the reply to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplyToken {
    Link,
    /// A consumer's `FlushAcks`.
    Flush,
    /// The `FlushAcks` of a commit.
    Transaction(TransactionId),
}

impl ReplyToken {
    // Transaction ids count from 1, so they reach neither number.
    const LINK: u64 = 0;
    const FLUSH: u64 = u64::MAX;

    pub(crate) fn encode(self) -> u64 {
        match self {
            Self::Link => Self::LINK,
            Self::Flush => Self::FLUSH,
            Self::Transaction(id) => id.0,
        }
    }

    pub(crate) fn decode(token: u64) -> Self {
        match token {
            Self::LINK => Self::Link,
            Self::FLUSH => Self::Flush,
            id => Self::Transaction(TransactionId(id)),
        }
    }
}

/// What waits for the confirmation of a message that was published on a link's channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConfirmToken {
    /// The client has settled the message itself, and gets no disposition.
    Settled,
    Delivery(u32),
}

impl ConfirmToken {
    pub(crate) fn encode(self) -> u64 {
        match self {
            Self::Settled => u64::MAX,
            Self::Delivery(id) => id.into(),
        }
    }

    fn decode(token: u64) -> Self {
        u32::try_from(token).map_or(Self::Settled, Self::Delivery)
    }
}

/// The part of a connection that a notice is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recipient {
    /// The link whose request the connection waits for.
    LinkRequest,
    Transaction(TransactionId),
    /// The session that owes a disposition for this delivery id.
    Delivery(u32),
    /// The link of the notice's channel.
    Link,
}

impl Recipient {
    /// A commit publishes on a channel of its own, with its transaction's id as the token.
    pub(crate) fn of(notice: &Notice, is_commit_channel: bool) -> Self {
        match *notice {
            Notice::Reply { token, .. } => match ReplyToken::decode(token) {
                ReplyToken::Link => Self::LinkRequest,
                ReplyToken::Flush => Self::Link,
                ReplyToken::Transaction(id) => Self::Transaction(id),
            },
            Notice::Confirm { token, .. } if is_commit_channel => Self::Transaction(TransactionId(token)),
            Notice::Confirm { token, .. } => match ConfirmToken::decode(token) {
                ConfirmToken::Settled => Self::Link,
                ConfirmToken::Delivery(id) => Self::Delivery(id),
            },
            _ => Self::Link,
        }
    }
}
