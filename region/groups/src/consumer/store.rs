//! The rows of a group. Each key is `k`, the group, a kind and a name, so a heartbeat writes only what it has changed.
//!
//! | kind | name | value |
//! |---|---|---|
//! | `e` | | the group's epoch |
//! | `m` | member id | its settings, epochs and partitions; for a classic member, also its last Join |
//! | `r` | regular expression | the topics that it matches |
//! | `t` | topic | its id and number of partitions |
//!
//! The target is not stored. The assignors are sticky, so they derive it again from the members' partitions.

use super::member::{Consumer, settings_bytes};
use super::{ConsumerGroup, Row};
use crate::codec::{key, put, put_count, take_text};
use crate::member::MemberState;
use api::group::consumer::{Assignment, Assignor, ConsumerSettings, RegexMatch};
use api::topic_id::{TopicId, TopicInfo};
use base::Mono;
use bytes::{Buf, BufMut};
use std::collections::{BTreeMap, BTreeSet};
use table::Table;

pub(crate) const PREFIX: &[u8] = b"k";

/// The rows that have changed, which must be written atomically. A removed row has no value.
pub(crate) fn take_unsaved(name: &str, group: &mut ConsumerGroup) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
    let rows = std::mem::take(&mut group.unsaved).into_iter().map(|row| {
        let mut out = Vec::new();
        let (kind, own_name, found) = match &row {
            Row::Epoch => {
                out.put_i32(group.epoch);
                (b'e', "", Some(()))
            }
            Row::Member(id) => (b'm', id.as_str(), group.members.get(id).map(|member| put_member(&mut out, member))),
            Row::Regex(text) => {
                (b'r', text.as_str(), group.topics.regexes.get(text).map(|one| put_names(&mut out, &one.names)))
            }
            Row::Topic(topic) => {
                (b't', topic.as_str(), group.topics.known.get(topic).map(|info| put_topic(&mut out, *info)))
            }
        };
        let mut key = key(PREFIX, name);
        key.put_u8(kind);
        put(&mut key, own_name);
        (key, found.map(|()| out))
    });
    rows.collect()
}

/// The members' sessions start at `now`. `None` if a row cannot be read.
pub(crate) fn load(table: &Table, now: Mono) -> Option<BTreeMap<String, Box<ConsumerGroup>>> {
    let mut groups: BTreeMap<String, Box<ConsumerGroup>> = BTreeMap::new();
    for (key, mut value) in table.rows(PREFIX) {
        let key = &mut key.strip_prefix(PREFIX)?;
        let input = &mut value;
        let group = groups.entry(take_text(key)?).or_default();
        match (key.try_get_u8().ok()?, take_text(key)?) {
            (b'e', _) => group.epoch = input.try_get_i32().ok()?,
            (b'm', id) => {
                let member = take_member(input, now)?;
                group.held.extend(member.assigned.iter().chain(&member.revoking));
                group.instances.extend(member.settings.instance_id.clone().map(|instance| (instance, id.clone())));
                group.members.insert(id, member);
                group.needs_target = true;
            }
            (b'r', regex) => _ = group.topics.set_matches(RegexMatch { regex, topics: take_names(input)? }, now),
            (b't', name) => {
                let info = TopicInfo { id: TopicId(input.try_get_u128().ok()?), partitions: input.try_get_u32().ok()? };
                group.topics.set(&name, Some(info));
            }
            _ => return None,
        }
    }
    Some(groups)
}

fn put_topic(out: &mut Vec<u8>, info: TopicInfo) {
    out.put_u128(info.id.0);
    out.put_u32(info.partitions);
}

fn put_names(out: &mut Vec<u8>, names: &BTreeSet<String>) {
    put_count(out, names.len());
    names.iter().for_each(|name| put(out, name));
}

fn take_names(input: &mut &[u8]) -> Option<BTreeSet<String>> {
    (0..input.try_get_u32().ok()?).map(|_| take_text(input)).collect()
}

fn take_partitions(input: &mut &[u8]) -> Option<Assignment> {
    (0..input.try_get_u32().ok()?)
        .map(|_| Some((TopicId(input.try_get_u128().ok()?), input.try_get_i32().ok()?)))
        .collect()
}

fn put_member(out: &mut Vec<u8>, member: &Consumer) {
    let ConsumerSettings { instance_id, client_id, client_host, rack, rebalance_timeout_ms, topics, regex, assignor } =
        &member.settings;
    out.put_u8(instance_id.is_some().into());
    instance_id.iter().chain([client_id, client_host, rack, regex]).for_each(|text| put(out, text));
    put(out, assignor.map_or("", Assignor::name));
    out.put_u32(*rebalance_timeout_ms);
    put_names(out, topics);
    for epoch in [member.epoch, member.confirmed_epoch, member.commit_epoch_min.unwrap_or(0)] {
        out.put_i32(epoch);
    }
    for partitions in [&member.assigned, &member.revoking] {
        put_count(out, partitions.len());
        for (topic, index) in partitions {
            out.put_u128(topic.0);
            out.put_i32(*index);
        }
    }
    if let Some(classic) = &member.classic {
        classic.encode(out);
    }
}

fn take_member(input: &mut &[u8], now: Mono) -> Option<Consumer> {
    let settings = ConsumerSettings {
        instance_id: if input.try_get_u8().ok()? == 0 { None } else { Some(take_text(input)?) },
        client_id: take_text(input)?,
        client_host: take_text(input)?,
        rack: take_text(input)?,
        regex: take_text(input)?,
        assignor: Assignor::parse(&take_text(input)?),
        rebalance_timeout_ms: input.try_get_u32().ok()?,
        topics: take_names(input)?,
    };
    let mut member = Consumer {
        bytes: settings_bytes(&settings),
        settings,
        epoch: input.try_get_i32().ok()?,
        confirmed_epoch: input.try_get_i32().ok()?,
        commit_epoch_min: Some(input.try_get_i32().ok()?).filter(|epoch| *epoch != 0),
        assigned: take_partitions(input)?,
        revoking: take_partitions(input)?,
        classic: if input.is_empty() { None } else { Some(Box::new(MemberState::decode(input, now)?)) },
        ..Consumer::default()
    };
    member.target.clone_from(&member.assigned);
    member.renew_session(now);
    member.start_revocation_timer(now);
    Some(member)
}
