//! Runs the admin API's commands on the right shards, so that a node with several looks like one broker.
//!
//! A command for a topic or bundle goes to its owner, pages of loaded topics continue from one shard to the next, and a command for
//! the whole node goes to every shard.
//!
//! **Invariants**
//! - I1  a message waits until its receiver has the sender's metadata revision, but at most [`CATCH_UP_MAX`].
//!
//! **Tests**  `chaos/live/python/shard_admin.py`.

mod merge;

use api::admin_command::{AdminCommand, AdminReply};
use api::io::AdminId;
use base::{Mono, NodeId, OwnerId};
use context::BrokerContext;
use membership::Owner;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const CATCH_UP_MAX: Duration = Duration::from_secs(1);
/// From this bit on, a command id holds the requesting shard, and a page cursor the shard that has the page.
const SHARD_SHIFT: u32 = 56;

#[derive(Debug)]
pub(crate) struct CommandMessage {
    revision: u64,
    delivery: Delivery,
}

#[derive(Debug)]
pub(crate) enum Delivery {
    /// For the broker.
    Command(AdminId, AdminCommand),
    /// For the admin API.
    Reply(AdminId, AdminReply),
}

#[derive(Debug, Default)]
pub(crate) struct ShardCommands {
    /// The replies so far to the commands that went to every shard.
    gathering: BTreeMap<u64, BTreeMap<NodeId, AdminReply>>,
    namespaces: merge::NamespaceTotals,
    /// Received messages with their deadlines and senders (I1).
    inbox: VecDeque<(Mono, NodeId, CommandMessage)>,
}

fn tag(value: u64, shard: usize) -> u64 {
    value | (shard as u64) << SHARD_SHIFT
}

fn untag(tagged: u64) -> (u64, usize) {
    (tagged & ((1 << SHARD_SHIFT) - 1), (tagged >> SHARD_SHIFT) as usize)
}

impl ShardCommands {
    /// The messages that run a command. Their receivers may include this shard.
    pub(crate) fn send(
        &mut self,
        id: AdminId,
        mut command: AdminCommand,
        core: &BrokerContext,
    ) -> Vec<(NodeId, CommandMessage)> {
        let me = core.options.node;
        let tagged = AdminId(tag(id.0, me.shard_index()));
        let message =
            |command| CommandMessage { revision: core.known_revision(), delivery: Delivery::Command(tagged, command) };
        if let Some(to) = target(&mut command, core) {
            return vec![(to, message(command))];
        }
        self.gathering.insert(id.0, BTreeMap::new());
        (0..core.options.shard_count()).map(|index| (me.shard(index), message(command.clone()))).collect()
    }

    pub(crate) fn receive(&mut self, now: Mono, from: NodeId, message: CommandMessage) {
        self.inbox.push_back((now + CATCH_UP_MAX, from, message));
    }

    /// The next command or complete reply that need not wait.
    pub(crate) fn poll(&mut self, now: Mono, core: &BrokerContext) -> Option<Delivery> {
        loop {
            self.inbox.front().filter(|(until, _, message)| message.revision <= core.revision() || *until <= now)?; // I1
            let (_, from, CommandMessage { delivery, .. }) = self.inbox.pop_front()?;
            let Delivery::Reply(id, mut reply) = delivery else { return Some(delivery) };
            if let AdminReply::TopicMetrics { list, last } = &mut reply {
                list.iter_mut().for_each(|topic| self.namespaces.apply(from, topic, &core.directory));
                if last.is_none() {
                    self.namespaces.forget_deleted(&core.directory);
                }
            }
            let Some(replies) = self.gathering.get_mut(&id.0) else { return Some(Delivery::Reply(id, reply)) };
            replies.insert(from, reply);
            if replies.len() == core.options.shard_count() {
                let merged = self.gathering.remove(&id.0)?.into_values().reduce(merge::replies)?;
                return Some(Delivery::Reply(id, merged));
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.inbox.front().map(|(until, ..)| *until)
    }
}

/// The message that returns the broker's reply to the requesting shard.
pub(crate) fn reply(id: AdminId, mut reply: AdminReply, core: &BrokerContext) -> (NodeId, CommandMessage) {
    if let AdminReply::Topics { last, .. }
    | AdminReply::TopicMetrics { last, .. }
    | AdminReply::Lags { last, .. }
    | AdminReply::Checked { last } = &mut reply
    {
        let index = core.options.node.shard_index();
        let (slot, shard) = last.map_or((0, index + 1), |slot| (slot.0, index));
        *last = (shard < core.options.shard_count()).then(|| OwnerId(tag(slot, shard)));
    }
    let (id, requester) = untag(id.0);
    let delivery = Delivery::Reply(AdminId(id), reply);
    (core.options.node.shard(requester), CommandMessage { revision: core.known_revision(), delivery })
}

/// The shard that runs a command, or `None` for all. Removes the shard from a page cursor.
fn target(command: &mut AdminCommand, core: &BrokerContext) -> Option<NodeId> {
    let me = core.options.node;
    let owner = match command {
        AdminCommand::Topic { topic, .. } | AdminCommand::Service { topic, .. } | AdminCommand::FindOwner { topic } => {
            core.owner_of(topic)
        }
        AdminCommand::UnloadBundle { namespace, bundle } | AdminCommand::SplitBundle { namespace, bundle, .. } => {
            core.cluster.owner(&(namespace.clone(), *bundle))
        }
        AdminCommand::LoadedTopics { after }
        | AdminCommand::TopicMetrics { after }
        | AdminCommand::TenantMetrics { after, .. }
        | AdminCommand::Lags { after }
        | AdminCommand::CheckBacklogs { after } => {
            let (slot, shard) = untag(after.map_or(0, |cursor| cursor.0));
            *after = (slot > 0).then_some(OwnerId(slot));
            return Some(me.shard(shard));
        }
        AdminCommand::ActiveTopics(request) => Owner::Remote(request.shard),
        AdminCommand::FetchKeys { .. }
        | AdminCommand::CheckPassword { .. }
        | AdminCommand::ChargeRole { .. }
        | AdminCommand::RegisterSchema { .. }
        | AdminCommand::Revision { .. }
        | AdminCommand::TenantView { .. } => {
            return Some(me);
        }
        AdminCommand::UnloadNamespace { .. }
        | AdminCommand::BeginNamespaceDeletion { .. }
        | AdminCommand::CheckHealth
        | AdminCommand::Stop { .. }
        | AdminCommand::Survey { .. }
        | AdminCommand::BrokerStats
        | AdminCommand::Throttling { .. }
        | AdminCommand::HottestBundle { .. }
        | AdminCommand::DamagedTopics
        | AdminCommand::IsCreatingTopics { .. } => return None,
    };
    match owner {
        Owner::Remote(shard) if core.options.is_on_this_node(shard) => Some(shard),
        Owner::Remote(_) | Owner::Local { .. } | Owner::Unowned => Some(me),
    }
}
