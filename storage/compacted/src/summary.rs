//! The summary of a compacted log, which the log's metadata record stores, so that it is known without a read.
//!
//! Layout, big-endian: u8 version, the horizon, four u64 counts, then the last message if there is one. Further bytes are ignored.

use crate::index::{put_position, take_position};
use base::Position;
use bytes::{Buf, BufMut, Bytes};

const VERSION: u8 = 1;

/// The extent and size of a compacted log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The last position of the topic's log that the run has covered.
    pub horizon: Position,
    pub entries: u64,
    /// Live messages.
    pub messages: u64,
    /// Stored bytes of the blocks.
    pub bytes: u64,
    pub blocks: u64,
    /// The position and batch index of the last live message.
    pub last: Option<(Position, i32)>,
}

impl Summary {
    pub(crate) const EMPTY: Self =
        Self { horizon: Position::EARLIEST, entries: 0, messages: 0, bytes: 0, blocks: 0, last: None };

    pub(crate) fn encode(&self) -> Bytes {
        let mut out = vec![VERSION];
        put_position(&mut out, self.horizon);
        [self.entries, self.messages, self.bytes, self.blocks].into_iter().for_each(|count| out.put_u64(count));
        if let Some((position, index)) = self.last {
            put_position(&mut out, position);
            out.put_i32(index);
        }
        out.into()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut bytes = bytes.strip_prefix(&[VERSION])?;
        let horizon = take_position(&mut bytes)?;
        let mut count = || bytes.try_get_u64().ok();
        let (entries, messages, stored, blocks) = (count()?, count()?, count()?, count()?);
        let last = if blocks > 0 { Some((take_position(&mut bytes)?, bytes.try_get_i32().ok()?)) } else { None };
        Some(Self { horizon, entries, messages, bytes: stored, blocks, last })
    }
}
