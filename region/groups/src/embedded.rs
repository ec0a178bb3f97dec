//! The subscriptions and assignments that classic consumers embed in their requests.
//!
//! A client wrote the bytes, so each topic and partition uses up the caller's `room`.

use bytes::Buf;
use std::collections::{BTreeMap, BTreeSet};

/// The protocol type of groups with these formats.
pub(crate) const PROTOCOL_TYPE: &str = "consumer";

/// Partitions by topic.
pub(crate) type Partitions = BTreeMap<String, BTreeSet<i32>>;

pub(crate) struct Subscription {
    pub topics: BTreeSet<String>,
    pub has_user_data: bool,
    /// What a cooperative member keeps reading during the rebalance.
    pub owned: Partitions,
}

pub(crate) fn decode_subscription(mut input: &[u8], room: &mut usize) -> Option<Subscription> {
    let version = input.try_get_i16().ok()?;
    let count = input.try_get_u32().ok()?;
    *room = room.checked_sub(count as usize)?;
    let topics = (0..count).map(|_| take_name(&mut input)).collect::<Option<_>>()?;
    let user_bytes = usize::try_from(input.try_get_i32().ok()?).unwrap_or(0);
    let rest = input.get(user_bytes..)?;
    // Some clients declare version 1 and write version 0.
    let owned = if version < 1 || rest.is_empty() { Partitions::new() } else { decode_partitions(rest, room)? };
    Some(Subscription { topics, has_user_data: user_bytes > 0, owned })
}

/// Every version starts with the partitions.
pub(crate) fn decode_assignment(input: &[u8], room: &mut usize) -> Option<Partitions> {
    decode_partitions(input.get(2..)?, room)
}

fn decode_partitions(mut input: &[u8], room: &mut usize) -> Option<Partitions> {
    let mut topics = Partitions::new();
    for _ in 0..input.try_get_i32().ok()? {
        let indexes = topics.entry(take_name(&mut input)?).or_default();
        let count = input.try_get_u32().ok()?;
        *room = room.checked_sub(count.max(1) as usize)?;
        for _ in 0..count {
            indexes.insert(input.try_get_i32().ok()?);
        }
    }
    Some(topics)
}

fn take_name(input: &mut &[u8]) -> Option<String> {
    let length = input.try_get_u16().ok()?;
    str::from_utf8(input.split_off(..usize::from(length))?).ok().map(str::to_owned)
}
