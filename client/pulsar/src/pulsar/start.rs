//! Where a reader starts.

use crate::Position;
use crate::error::Error;
use base::TopicName;
use client::http::{HttpClient, encode};
use wire::pulsar::MessageIdData;

/// The protocol takes a time relative to the server's clock.
const CLOCK_SKEW_S: u64 = 30;

/// A position may be one of another region. The reader then gets at least the entries that followed it there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    Earliest,
    At(Position),
    After(Position),
    /// Somewhat before the first entry that was stored at this Unix time in milliseconds.
    Time(u64),
}

impl Start {
    /// At or before the entry with this offset.
    pub async fn at_offset(http: &HttpClient, partition: &TopicName, offset: u64) -> Result<Self, Error> {
        let (namespace, local) = (partition.namespace(), encode(partition.local()));
        let path = format!("/admin/v2/persistent/{namespace}/{local}/getMessageIdByIndex?index={offset}");
        let id = Box::pin(http.send("GET", &path, None)).await.map_err(|error| Error::failed(error.reason()))?.json();
        Ok(id["ledgerId"].as_u64().zip(id["entryId"].as_u64()).map_or(Self::Earliest, Self::At))
    }

    pub(crate) fn message_id(self) -> Option<MessageIdData> {
        let (ledger_id, entry_id) = match self {
            Self::At(position) => position,
            Self::After((ledger, entry)) => (ledger, entry.wrapping_add(1)),
            Self::Earliest | Self::Time(_) => return None,
        };
        Some(MessageIdData { ledger_id, entry_id, ..MessageIdData::default() })
    }

    pub(crate) fn rollback_seconds(self) -> Option<u64> {
        let Self::Time(time_ms) = self else { return None };
        Some(client::clock::wall_ms().saturating_sub(time_ms) / 1000 + CLOCK_SKEW_S)
    }
}
