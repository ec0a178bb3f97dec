//! The keys and values of the table.
//!
//! | key | value |
//! |---|---|
//! | `e` | the epoch of member ids, and the term of the primary record that the members belong to, if it is known |
//! | `S`, group | the topics of a share group (`share`) |
//! | `g`, group | its last completed generation, with members and assignments |
//! | `k`, group, … | members with the consumer protocol (`consumer::store`) |
//! | `o`, group, topic, partition | a committed offset; these rows are paged |
//!
//! A later version may append fields to a value.

use crate::Incarnation;
pub(crate) use crate::codec::{key, put, put_count, take, take_text};
use crate::group::Group;
use crate::member::MemberState;
use api::group::{CommittedOffset, GroupState, Partition};
use base::Mono;
use bytes::{Buf, BufMut};

pub(crate) const EPOCH: &[u8] = b"e";
pub(crate) const GROUPS: &[u8] = b"g";
pub(crate) const OFFSETS: &[u8] = b"o";

pub(crate) fn encode_epoch(epoch: u64, term: Option<u64>) -> Vec<u8> {
    std::iter::once(epoch).chain(term).flat_map(u64::to_be_bytes).collect()
}

/// The term in the row of the epoch. An older version drops it when it opens the table.
pub(crate) fn term_of(value: &[u8]) -> Option<u64> {
    value.get(size_of::<u64>()..)?.try_get_u64().ok()
}

/// The prefix of the keys of a group's offsets in one topic.
pub(crate) fn topic_prefix(group: &str, topic: &str) -> Vec<u8> {
    let mut key = key(OFFSETS, group);
    put(&mut key, topic);
    key
}

pub(crate) fn offset_key(group: &str, partition: &Partition) -> Vec<u8> {
    let mut key = topic_prefix(group, &partition.topic);
    key.put_i32(partition.index);
    key
}

/// The first key after all that begin with a group's prefix. A name is UTF-8, so the last byte of that is never 255.
pub(crate) fn key_after(prefix: &[u8]) -> Vec<u8> {
    let mut key = prefix.to_vec();
    if let Some(last) = key.last_mut() {
        *last += 1;
    }
    key
}

pub(crate) fn group_of(key: &[u8]) -> Option<&str> {
    str::from_utf8(take(&mut key.get(1..)?)?).ok()
}

pub(crate) fn partition_of(key: &[u8]) -> Option<Partition> {
    let input = &mut key.get(1..)?;
    take(input)?;
    Some(Partition { topic: take_text(input)?, index: input.try_get_i32().ok()? })
}

#[derive(Debug)]
pub(crate) struct OffsetRow {
    pub committed: CommittedOffset,
    pub incarnation: Incarnation,
    pub committed_ms: u64,
}

impl OffsetRow {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        out.put_i64(self.committed.offset);
        put(&mut out, &self.committed.metadata);
        out.put_u64(self.incarnation.topic);
        out.put_u64(self.incarnation.log);
        out.put_u64(self.committed_ms);
        out.put_i32(self.committed.leader_epoch.unwrap_or(-1));
        out.put_u8(self.committed.region.unwrap_or_default().0);
        if self.committed.retention_ms > 0 {
            out.put_u64(self.committed.retention_ms);
        }
        out
    }

    pub(crate) fn committed_ms(value: &[u8]) -> Option<u64> {
        Some(Self::decode(value)?.committed_ms)
    }

    pub(crate) fn decode(mut input: &[u8]) -> Option<Self> {
        let offset = input.try_get_i64().ok()?;
        let metadata = take_text(&mut input)?;
        Some(Self {
            incarnation: Incarnation { topic: input.try_get_u64().ok()?, log: input.try_get_u64().ok()? },
            committed_ms: input.try_get_u64().ok()?,
            committed: CommittedOffset {
                offset,
                metadata,
                leader_epoch: input.try_get_i32().ok().filter(|epoch| *epoch >= 0),
                region: input.try_get_u8().ok().filter(|region| *region > 0).map(base::RegionId),
                retention_ms: input.try_get_u64().unwrap_or(0),
            },
        })
    }
}

/// The group is empty, stable, or just converted from the consumer protocol.
pub(crate) fn encode_group(group: &Group) -> Vec<u8> {
    let mut out = Vec::new();
    out.put_i32(group.generation);
    out.put_u64(group.used_ms);
    [&group.protocol_type, &group.protocol, &group.leader].into_iter().for_each(|text| put(&mut out, text));
    put_count(&mut out, group.members.len());
    for (id, member) in &group.members {
        put(&mut out, id);
        member.encode(&mut out);
    }
    out
}

/// The members' sessions start at `now`.
pub(crate) fn decode_group(mut input: &[u8], now: Mono) -> Option<Group> {
    let input = &mut input;
    let mut group = Group::default();
    group.generation = input.try_get_i32().ok()?;
    group.used_ms = input.try_get_u64().ok()?;
    group.protocol_type = take_text(input)?;
    group.protocol = take_text(input)?;
    group.leader = take_text(input)?;
    for _ in 0..input.try_get_u32().ok()? {
        let id = take_text(input)?;
        group.insert(id, MemberState::decode(input, now)?);
        group.state = GroupState::Stable;
    }
    group.rebalance_if_leaderless(now);
    Some(group)
}
