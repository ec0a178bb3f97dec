//! Runs a namespace's coordinator of consumer groups in its system topic: loads its table, and passes requests and responses.
//!
//! **States**  Loading (requests wait) → Running; or Corrupt (requests fail).
//!
//! A request also waits while its group's offsets are read from the log, and so do the later requests for that group.
//!
//! An exact copy in a standby only describes groups. It stores nothing, and loads the table again when the log has grown.

mod eviction;
mod regions;

pub use regions::peer_regions;

use crate::TopicEnv;
use crate::call::group::{GroupCall, respond};
use crate::data_path::DataPath;
use crate::group_migration::{self, GroupsLoad};
use crate::log::TopicLog;
use crate::log::requests::{Completion, ReadResult, Requester};
use crate::table_log::{Pager, TableWriter};
use api::admin_command::TopicDrain;
use api::group::{GroupError, GroupOp, GroupRequest, Isolation, Partition, coordinator_topic};
use api::group_admin::HoldMessage;
use api::share_group::ShareConfigs;
use api::topic_id::TopicInfo;
use api::txn::{Access, Outcome};
use api::txn_log::{Committed, Encoded};
use base::{Mono, NamespaceName, Position, RegionId, SubscriptionName, TopicName, TxnId, earliest};
use context::BrokerContext;
use context::outbox::TopicEvent;
use groups::{Catalog, Coordinator, GroupReplication, Incarnation, RegionRole, TxnOffsets};
use managed::ReadId;
use std::collections::BTreeMap;
use table::{CorruptEntry, Version};
use tenancy::{Authorization, Caller, Object, Operation, OwnedCaller};

/// Requests that wait for the table. They are handled in one step.
const LOADING_WAITERS_MAX: usize = 256;
/// The memory for offsets that have changed: about 200,000 of them.
const BUDGET_BYTES: usize = 32 << 20;

/// The requests that wait for pages, by group.
#[derive(Debug, Default)]
struct HeldCalls {
    by_group: BTreeMap<String, Vec<GroupCall>>,
    count: usize,
}

impl HeldCalls {
    fn add(&mut self, call: GroupCall, env: &mut TopicEnv<'_>) {
        if self.count >= Pager::WAITERS_MAX {
            return call.fail(GroupError::Unavailable, env.out);
        }
        self.count += 1;
        self.by_group.entry(call.request.group.clone()).or_default().push(call);
    }

    fn take(&mut self) -> impl Iterator<Item = GroupCall> + use<> {
        std::mem::take(self).by_group.into_values().flatten()
    }
}

#[derive(Debug)]
enum State {
    Loading {
        load: GroupsLoad,
        waiting: Vec<GroupCall>,
    },
    Running {
        coordinator: Box<Coordinator>,
        txns: TxnOffsets,
        writer: TableWriter,
        pager: Box<Pager>,
        held: HeldCalls,
        replication: GroupReplication,
        loaded: Position,
        loaded_at: Mono,
    },
    Corrupt,
}

/// Empty in every topic but a coordinator's.
#[derive(Debug, Default)]
pub(crate) struct GroupHost(Option<Box<State>>);

impl GroupHost {
    pub(crate) fn open(&mut self, path: &DataPath, env: &TopicEnv<'_>) {
        let loading = || Box::new(State::Loading { load: GroupsLoad::new(env), waiting: Vec::new() });
        self.0 = path.log.name().is_group_coordinator().then(loading);
    }

    pub(crate) fn handle(&mut self, call: GroupCall, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let end = log.chain().last_confirmed();
        // A load that is repeated while requests wait for pages might never respond to them.
        let is_outdated =
            |state: &State| matches!(state, State::Running { loaded, held, .. } if *loaded < end && held.count == 0);
        if log.is_copy_standby() && is_served(&call, log, env) && self.0.as_deref().is_some_and(is_outdated) {
            self.load_again(env);
        }
        self.dispatch(call, log, env);
    }

    /// The requests that have waited for pages wait for the new table.
    fn load_again(&mut self, env: &TopicEnv<'_>) {
        let Some(State::Running { held, .. }) = self.0.as_deref_mut() else { return };
        let waiting = held.take().collect();
        self.0 = Some(Box::new(State::Loading { load: GroupsLoad::new(env), waiting }));
    }

    fn dispatch(&mut self, call: GroupCall, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if !is_served(&call, log, env) {
            return call.fail(GroupError::NotCoordinator, env.out);
        }
        if matches!(call.request.op, GroupOp::FetchOffsets { .. }) && self.lacks_offsets(log, env) {
            // librdkafka retries unstable offsets without a limit, but soon reports an unavailable coordinator to the application.
            let is_stable = matches!(call.request.isolation, Isolation::Stable);
            return call.fail(if is_stable { GroupError::UnstableOffsets } else { GroupError::Unavailable }, env.out);
        }
        // The request does not name its transaction, and the one that is open here may have committed in the former primary.
        if matches!(call.request.isolation, Isolation::InTransaction(_)) && log.is_recovering() {
            return call.fail(GroupError::Unavailable, env.out);
        }
        match self.0.as_deref_mut() {
            Some(State::Running { coordinator, txns, held, .. }) => {
                let GroupRequest { namespace, group, op, .. } = &call.request;
                regions::apply_term(coordinator, namespace, env);
                let all_topics = Namespace { name: namespace, caller: None, core: env.core };
                if held.by_group.contains_key(group) || !coordinator.fetch(group, op, &all_topics, env.now) {
                    return held.add(call, env);
                }
                let to = call.requester;
                let GroupRequest { namespace, group, op, isolation, .. } = call.request;
                let caller = call.caller.as_ref().map(OwnedCaller::as_caller);
                env.out.work.add(1 + op.items() as u64);
                let catalog = Namespace { name: &namespace, caller: caller.zip(Some(permission(&op))), core: env.core };
                match (isolation, &op) {
                    (Isolation::InTransaction(producer), _) => {
                        let owner = caller.filter(|_| env.core.authorization != Authorization::Off);
                        let role = owner.map(|caller| caller.original.unwrap_or(caller.principal).owner_name());
                        let txn = log.txns().check_producer(producer, Access::Acknowledge, role.as_deref()).ok();
                        txns.add(txn, (to, group, op), coordinator, &catalog, env.now);
                    }
                    (Isolation::Stable, GroupOp::FetchOffsets { partitions: wanted, .. })
                        if !coordinator.are_stable(&group, wanted.as_deref()) =>
                    {
                        respond(to, Err(GroupError::UnstableOffsets), env.out);
                    }
                    _ => coordinator.handle(to, group, op, &catalog, env.now),
                }
            }
            Some(State::Loading { waiting, .. }) if waiting.len() < LOADING_WAITERS_MAX => waiting.push(call),
            Some(State::Loading { .. } | State::Corrupt) => call.fail(GroupError::Unavailable, env.out),
            None => call.fail(GroupError::NotCoordinator, env.out),
        }
    }

    /// Whether committed offsets are still arriving after a failover: from the commit log, or from other standbys.
    fn lacks_offsets(&self, log: &TopicLog, env: &TopicEnv<'_>) -> bool {
        let awaits_standbys = match self.0.as_deref() {
            Some(State::Running { replication, .. }) => {
                regions::awaits_offsets(replication, log.name().namespace(), env)
            }
            // A request that waits for the table is checked again.
            Some(State::Loading { .. } | State::Corrupt) | None => false,
        };
        awaits_standbys || log.awaits_commits()
    }

    /// Responds with the lowest offsets of a log. Until they are known the request is dropped, and its sender repeats it.
    pub(crate) fn handle_hold(&mut self, log: &TopicName, request_id: u64, env: &mut TopicEnv<'_>) {
        let Some(State::Running { coordinator, .. }) = self.0.as_deref_mut() else { return };
        let core = env.core;
        // The view of this node may still lack a new topic.
        if !core.directory.has_topic(log) {
            return;
        }
        let (topic, index) = match log.partition().filter(|_| core.is_existing_partition(log)) {
            Some(index) => (log.partitioned(), index.cast_signed()),
            None => (log.clone(), 0),
        };
        let catalog = Namespace { name: log.namespace(), caller: None, core };
        let partition = Partition { topic: topic.local().to_owned(), index };
        let Some((lowest, searched)) = coordinator.lowest_offsets(&partition, &catalog, env.now.mono) else { return };
        env.out.work.add(searched as u64);
        let response = HoldMessage::Response { log: log.clone(), request_id, lowest };
        env.out.notify(TopicEvent::GroupHold(Box::new(response)));
    }

    /// Applies a transaction's outcome to its offsets. While the table loads it is dropped, and its sender repeats it.
    pub(crate) fn end_txn(&mut self, txn: TxnId, outcome: Outcome, log: &TopicLog, env: &TopicEnv<'_>) {
        if let Some(State::Running { coordinator, txns, .. }) = self.0.as_deref_mut() {
            let catalog = Namespace { name: log.name().namespace(), caller: None, core: env.core };
            txns.end(txn, outcome, coordinator, &catalog, env.now);
        }
    }

    pub(crate) fn is_writing(&self) -> bool {
        matches!(self.0.as_deref(), Some(State::Running { writer, .. }) if writer.is_writing())
    }

    pub(crate) fn is_loading(&self) -> bool {
        matches!(self.0.as_deref(), Some(State::Loading { .. } | State::Corrupt))
    }

    /// Whether every outcome so far is applied and durable.
    pub(crate) fn has_ended_txns(&self) -> bool {
        !self.is_loading() && !matches!(self.0.as_deref(), Some(State::Running { txns, .. }) if txns.is_ending())
    }

    pub(crate) fn pending_txns(&self) -> Vec<TxnId> {
        let Some(State::Running { coordinator, .. }) = self.0.as_deref() else { return Vec::new() };
        TxnOffsets::transactions(coordinator)
    }

    /// A transaction's offsets, for its redo record. `None` while the table loads.
    pub(crate) fn pending_offsets(&self, txn: TxnId) -> Option<Vec<(Encoded, Encoded)>> {
        match self.0.as_deref() {
            Some(State::Running { coordinator, .. }) => Some(TxnOffsets::rows_of(txn, coordinator)),
            Some(State::Loading { .. } | State::Corrupt) => None,
            None => Some(Vec::new()),
        }
    }

    /// Makes the offsets of a redo record pending.
    pub(crate) fn restore_offsets(&mut self, committed: &Committed) {
        if let Some(State::Running { coordinator, txns, .. }) = self.0.as_deref_mut() {
            txns.restore(committed.txn, &committed.part.offsets, coordinator);
        }
    }

    /// A transaction's offsets, for the commit log. `None` while the table loads.
    pub(crate) fn describe_txn(&self, txn: TxnId, env: &TopicEnv<'_>) -> Option<Vec<Vec<u8>>> {
        let State::Running { coordinator, replication, .. } = self.0.as_deref()? else { return None };
        Some(replication.describe(txn, coordinator, env.now).into_iter().collect())
    }

    /// Stores the offsets of another region's transactions, in this version of the table. `None` if that is not possible yet.
    pub(crate) fn apply_described(&mut self, all: &[Vec<u8>], log: &TopicLog, env: &TopicEnv<'_>) -> Option<Version> {
        let State::Running { coordinator, replication, .. } = self.0.as_deref_mut()? else { return None };
        let catalog = Namespace { name: log.name().namespace(), caller: None, core: env.core };
        replication.apply_described(all, coordinator, &catalog, env.now)
    }

    /// Whether the result of [`Self::apply_described`] is durable.
    pub(crate) fn is_durable(&self, version: Version) -> bool {
        let Some(State::Running { coordinator, replication, .. }) = self.0.as_deref() else { return false };
        replication.is_described_durable(version, coordinator)
    }

    pub(crate) fn handle_frame(&mut self, frame: (RegionId, &[u8]), log: &TopicLog, env: &mut TopicEnv<'_>) {
        if let Some(State::Running { coordinator, replication, .. }) = self.0.as_deref_mut() {
            regions::exchange(replication, coordinator, log.name(), Some(frame), env);
        }
    }

    pub(crate) fn handle_barrier(&mut self, region: RegionId, ticket: u64, now: Mono) {
        if let Some(State::Running { replication, .. }) = self.0.as_deref_mut() {
            replication.handle_barrier(region, ticket, now);
        }
    }

    /// What a switchover waits for; `None` in other topics, and if the log is copied. Members count as a producer until this node has seen it begin.
    pub(crate) fn drain_status(&self, log: &TopicLog, env: &TopicEnv<'_>) -> Option<TopicDrain> {
        if log.copy_role().is_some() {
            return None;
        }
        let target = regions::switchover_target(log.name().namespace(), env.core);
        let (has_members, is_behind, missing_in) = match self.0.as_deref()? {
            State::Running { coordinator, replication, .. } => (
                replication.serves_members(coordinator),
                regions::has_unsent_offsets(replication, log.name().namespace(), env.core),
                regions::missing_offsets(replication, log.name().namespace(), env),
            ),
            State::Loading { .. } | State::Corrupt => (false, target.is_some(), Vec::new()),
        };
        Some(TopicDrain {
            producers: has_members.into(),
            untold: is_behind.into(),
            unacked: log.txns().open().len() as u64,
            missing_in,
            ..TopicDrain::default()
        })
    }

    /// Confirms the entries that have become durable. [`Self::settle`] follows.
    pub(crate) fn confirm(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let Some(State::Running { coordinator, txns, writer, .. }) = self.0.as_deref_mut() else { return };
        writer.confirm(coordinator.table_mut(), log, env);
        // Only now may the topic tell the transaction's coordinator that it has ended.
        txns.take_ended(coordinator).into_iter().for_each(|(txn, outcome)| log.participant().end(txn, outcome));
    }

    /// Continues what has waited for pages.
    fn resume(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(State::Running { coordinator, txns, replication, pager, held, loaded, .. }) = self.0.as_deref_mut()
        else {
            return;
        };
        if pager.take_failure().is_some() {
            // The primary may have trimmed the page.
            if log.is_copy_standby() && *loaded < log.chain().last_confirmed() {
                return self.load_again(env);
            }
            held.take().for_each(|call| call.fail(GroupError::Unavailable, env.out));
        }
        if !coordinator.advance(env.now) {
            return;
        }
        let catalog = Namespace { name: log.name().namespace(), caller: None, core: env.core };
        txns.resume(coordinator, &catalog, env.now);
        replication.resume_described(coordinator, &catalog, env.now);
        for (from, frame) in replication.take_held_frames() {
            regions::exchange(replication, coordinator, log.name(), Some((from, &frame)), env);
        }
        for call in held.take() {
            self.dispatch(call, log, env);
        }
    }

    pub(crate) fn handle_persisted(&mut self, position: Position, log: &TopicLog) {
        if let Some(State::Running { coordinator, writer, .. }) = self.0.as_deref_mut() {
            writer.handle_persisted(position, coordinator.table_mut(), log);
        }
    }

    pub(crate) fn handle_page(&mut self, done: (ReadId, ReadResult), log: &TopicLog, env: &mut TopicEnv<'_>) {
        if let Some(State::Running { coordinator, pager, .. }) = self.0.as_deref_mut() {
            pager.handle_read(done, coordinator.table_mut(), log, env);
        }
    }

    /// Appends the new entries, reads pages, and sends the responses.
    pub(crate) fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        self.resume(&path.log, env);
        let Some(State::Running { coordinator, writer, replication, pager, .. }) = self.0.as_deref_mut() else {
            return;
        };
        regions::exchange(replication, coordinator, path.log.name(), None, env);
        let table = coordinator.table_mut();
        pager.apply_budget(table, env);
        if path.log.is_copy_standby() {
            table.discard_writes();
        } else {
            writer.append(table, path, env);
        }
        pager.settle(table, &mut path.log, env);
        coordinator.charge_memory();
        for (to, outcome) in coordinator.take_responses() {
            let is_fenced = env.core.is_fenced(path.log.name().namespace());
            respond(to, if is_fenced { Err(GroupError::NotCoordinator) } else { outcome }, env.out);
        }
    }

    pub(crate) fn complete(&mut self, done: Completion, path: &DataPath, env: &mut TopicEnv<'_>) {
        if let Some(State::Loading { load, .. }) = self.0.as_deref_mut()
            && let Err(error) = load.complete(done, env.now.mono)
        {
            self.finish_loading(Err(error), path, env);
        }
    }

    /// Takes the rows of format 8, whose sender repeats them until they are durable here.
    pub(crate) fn import(&mut self, rows: &[(Vec<u8>, Vec<u8>)], name: &TopicName, env: &mut TopicEnv<'_>) {
        match self.0.as_deref_mut() {
            Some(State::Loading { load, .. }) => load.import(rows, env.now.mono),
            Some(State::Running { coordinator, .. }) if coordinator.is_established() => {
                group_migration::confirm(name, env)
            }
            _ => (),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        match self.0.as_deref()? {
            State::Loading { load, .. } => load.next_deadline(),
            State::Running { coordinator, replication, pager, .. } => {
                earliest(earliest(coordinator.next_deadline(), replication.next_deadline()), pager.next_deadline())
            }
            State::Corrupt => None,
        }
    }

    pub(crate) fn on_deadline(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        match self.0.as_deref_mut() {
            Some(State::Loading { load, .. }) => {
                let Some(table) = load.advance(&mut path.log, env).transpose() else { return };
                self.finish_loading(table.and_then(|table| Coordinator::open(table, env.now)), path, env);
            }
            Some(State::Running { coordinator, .. }) => coordinator.on_deadline(env.now),
            Some(State::Corrupt) | None => (),
        }
    }

    fn finish_loading(&mut self, opened: Result<Coordinator, CorruptEntry>, path: &DataPath, env: &mut TopicEnv<'_>) {
        let state = match opened {
            Ok(mut coordinator) => {
                let account = env.core.accounts.of(path.log.name().tenant());
                coordinator.set_account(&account, path.log.name().namespace());
                eviction::bound_ledgers(&mut coordinator, &path.log, env.core);
                regions::apply_term(&mut coordinator, path.log.name().namespace(), env);
                State::Running {
                    replication: GroupReplication::new(env.core.options.region, &mut coordinator),
                    txns: TxnOffsets::open(&coordinator),
                    coordinator: Box::new(coordinator),
                    writer: TableWriter::default(),
                    pager: Box::new(Pager::new(Requester::GroupPage, BUDGET_BYTES, account, &path.log)),
                    held: HeldCalls::default(),
                    loaded: path.log.chain().last_confirmed(),
                    loaded_at: env.now.mono,
                }
            }
            Err(error) => {
                let namespace = path.log.name().namespace();
                let text = format!(
                    "the consumer groups of namespace {namespace} cannot be loaded: {error}; run the newest version on \
                     every node"
                );
                env.out.alarm(text);
                State::Corrupt
            }
        };
        if let Some(State::Loading { waiting, .. }) = self.0.replace(Box::new(state)).map(|old| *old) {
            waiting.into_iter().for_each(|call| self.handle(call, &path.log, env));
        }
    }

    /// The topic is gone: the requests that wait must go to the next owner.
    pub(crate) fn end(&mut self, env: &mut TopicEnv<'_>) {
        match self.0.take().map(|state| *state) {
            Some(State::Loading { waiting, .. }) => {
                waiting.iter().for_each(|call| call.fail(GroupError::NotCoordinator, env.out));
            }
            Some(State::Running { coordinator, mut held, .. }) => {
                held.take().for_each(|call| call.fail(GroupError::NotCoordinator, env.out));
                coordinator.close().into_iter().for_each(|(to, outcome)| respond(to, outcome, env.out));
            }
            Some(State::Corrupt) | None => (),
        }
    }
}

/// A region that does not serve the namespace's clients only describes its groups to operators.
fn is_served(call: &GroupCall, log: &TopicLog, env: &TopicEnv<'_>) -> bool {
    matches!(call.request.op, GroupOp::Inspect(_))
        || regions::role(log.name().namespace(), env.core) == RegionRole::Serving
}

/// A namespace as one caller sees it.
struct Namespace<'a> {
    name: &'a NamespaceName,
    /// With the permission that its request needs for each topic.
    caller: Option<(Caller<'a>, Operation)>,
    core: &'a BrokerContext,
}

impl Namespace<'_> {
    fn may_subscribe(&self, topic: &TopicName, group: &str) -> bool {
        // The admin API authorizes its own requests, and a session admits a client without a role only if none is needed.
        let Some((caller, operation)) = self.caller else { return true };
        SubscriptionName::parse(group).is_ok_and(|group| {
            let core = self.core;
            let on = Object::Subscription(topic, &group);
            tenancy::authorize(&core.directory, Some(caller), &core.authorization, operation, on).is_ok()
        })
    }
}

impl Catalog for Namespace<'_> {
    fn topic(&self, name: &str) -> Option<TopicInfo> {
        self.core.directory.topic_info(&TopicName::new(base::Domain::Persistent, self.name.clone(), name).ok()?)
    }

    fn incarnation(&self, partition: &Partition) -> Option<Incarnation> {
        let directory = &self.core.directory;
        let log = log_of(self.name, partition, self.core)?;
        if self.core.is_existing_partition(&log) {
            let created_ms = directory.partitioned(&log.partitioned())?.created_ms;
            return Some(Incarnation { topic: created_ms.unwrap_or(1), log: directory.incarnation(&log).unwrap_or(0) });
        }
        let is_whole_topic = partition.index == 0 && log.local() == partition.topic && !log.is_system();
        Some(Incarnation { topic: 0, log: directory.incarnation(&log).filter(|_| is_whole_topic)? })
    }

    fn allows_mixed_groups(&self) -> bool {
        self.core.knows_mixed_groups(self.name)
    }

    fn share_configs(&self, group: &str) -> ShareConfigs {
        share_configs(self.name, group, self.core)
    }

    /// An invalid name is no topic's, so it needs no permission.
    fn may_consume(&self, group: &str, partition: &Partition) -> bool {
        log_of(self.name, partition, self.core).is_none_or(|log| self.may_subscribe(&log, group))
    }

    fn has_failed_over(&self) -> bool {
        self.core.directory.primary(self.name).is_some_and(|record| record.failed_over)
    }

    fn epoch_region(&self) -> Option<RegionId> {
        // An offset of an exact copy is valid in every region.
        self.core
            .directory
            .primary(self.name)
            .filter(|record| record.copies.is_none())
            .map(|_| self.core.options.region)
    }

    fn is_protected(&self) -> bool {
        self.core.directory.is_protected(self.name)
    }

    fn topics_digest(&self) -> u64 {
        self.core.directory.topic_digests(self.name).incarnations
    }

    fn is_replicated(&self, partition: &Partition, to: RegionId) -> bool {
        let policies = log_of(self.name, partition, self.core).and_then(|log| self.core.directory.effective(&log));
        policies.zip(self.core.region_names.get(&to)).is_some_and(|(own, to)| own.replication_clusters.contains(to))
    }

    fn may_use(&self, group: &str) -> bool {
        // As in Kafka, a role that may describe the cluster lists all groups.
        let caller = self.caller.map(|(caller, _)| caller);
        let core = self.core;
        tenancy::is_permitted(
            &core.directory,
            caller,
            &core.authorization,
            Operation::ReadAcls,
            Object::Namespace(self.name),
        ) || coordinator_topic(self.name).is_some_and(|topic| self.may_subscribe(&topic, group))
    }
}

/// The permission that a request needs, on its group and on each of its topics.
pub fn permission(op: &GroupOp) -> Operation {
    use api::group::consumer::ConsumerOp;
    use api::share_group::ShareOp;
    match op {
        GroupOp::FetchOffsets { .. }
        | GroupOp::Inspect(_)
        | GroupOp::Describe
        | GroupOp::List
        | GroupOp::Consumer(ConsumerOp::Describe)
        | GroupOp::Share(ShareOp::Configs | ShareOp::Describe) => Operation::DescribeGroup,
        GroupOp::DeleteOffsets(_) | GroupOp::Delete | GroupOp::Share(ShareOp::RemoveTopics(_) | ShareOp::Delete) => {
            Operation::DeleteGroup
        }
        GroupOp::Join(_)
        | GroupOp::Sync { .. }
        | GroupOp::Heartbeat { .. }
        | GroupOp::Leave(_)
        | GroupOp::Commit { .. }
        | GroupOp::Consumer(ConsumerOp::Heartbeat(_) | ConsumerOp::Refresh(_))
        | GroupOp::Share(ShareOp::Heartbeat(_) | ShareOp::AddTopics(_)) => Operation::Consume,
    }
}

pub fn share_configs(namespace: &NamespaceName, group: &str, core: &BrokerContext) -> ShareConfigs {
    core.directory
        .namespace(namespace)
        .map(|policies| ShareConfigs::of(group, &policies.properties))
        .unwrap_or_default()
}

/// The topic that would have a partition's messages; `None` for an invalid name or index.
pub fn log_of(namespace: &NamespaceName, partition: &Partition, core: &BrokerContext) -> Option<TopicName> {
    let topic = TopicName::new(base::Domain::Persistent, namespace.clone(), &partition.topic).ok()?;
    let index = u32::try_from(partition.index).ok()?;
    Some(if core.directory.partitions(&topic).is_some() { topic.with_partition(index) } else { topic })
}
