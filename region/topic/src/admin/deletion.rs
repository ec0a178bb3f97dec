//! Deletion of a topic.
//!
//! **Invariants**
//! - I1  one transaction deletes the topic's record and its log. An owner that stopped between two would leave an empty topic, which
//!   standbys and committed offsets take for the old one.
//!
//! **Tests**  `region/broker/src/topic_tests/delete.rs`.

use crate::TopicEnv;
use crate::accounting::account::Account;
use crate::admin::Admin;
use crate::call::TopicCall;
use crate::call::reply::{fail, reply};
use crate::clients::Clients;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::stats::lags::lags;
use api::admin_command::{AdminFailure, AdminReply, FailureKind, Force, TopicOp};
use api::io::AdminId;
use meta_api::Write;

/// A region that would follow the deletion, and may have messages that it could not send before a failover.
fn lost_region<'a>(log: &'a TopicLog, env: &TopicEnv<'_>) -> Option<&'a base::RegionName> {
    env.core.primary_record(log.name().namespace()).filter(|record| record.protected && record.failed_over)?;
    log.settings().remote_regions.iter().find(|region| !env.core.is_region_up(region))
}

impl Admin {
    pub(crate) fn admin_delete(
        &mut self,
        id: AdminId,
        force: Force,
        path: &mut DataPath,
        account: &mut Account,
        clients: &mut Clients,
        env: &mut TopicEnv<'_>,
    ) {
        let DataPath { log, subs, publishing, .. } = path;
        let connected = subs.by_id.values().any(|sub| sub.is_active());
        if force == Force::No && (!publishing.producers.is_empty() || connected) {
            let reason = format!("Topic {} has active producers/subscriptions; close them or use force", log.name());
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        if let Some((open, _)) = log.txns().oldest().filter(|_| force == Force::No) {
            let topic = log.name();
            let txn = open.txn;
            let reason = format!("Topic {topic} has messages of the open transaction {txn}; wait for it or use force");
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        if force == Force::No
            && let Some(link) = lags(env.now, path).into_iter().find(|link| link.lag.messages > 0)
        {
            let failure = AdminFailure::not_replicated(path.log.name(), link.region.as_str(), link.lag.messages);
            return reply(env.out, id, AdminReply::Failed(failure));
        }
        if let Some(region) = lost_region(&path.log, env).filter(|_| force == Force::No) {
            let reason = format!(
                "Topic {} may have messages that only region {region} has, which is unreachable since a failover; wait for it or use force",
                path.log.name()
            );
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        let held = path.log.tail_state().held_messages();
        if held > 0 {
            let topic = path.log.name();
            let messages = parity::pluralize(held, "late message");
            // A standby that does not follow a deletion is being rebuilt, and would not get them back.
            let is_rebuilt = path.log.is_copy_standby() && env.core.require_current(topic).is_ok();
            if force == Force::No || is_rebuilt {
                let reason =
                    format!("Topic {topic} holds {messages}; publish or drop them with `meridian geo late` first");
                return fail(env.out, id, FailureKind::Precondition, reason);
            }
            env.out.alarm(format!("{topic} is deleted with the {messages} that this region held"));
        }
        clients.disconnect_all(path, env);
        path.replication.links.stop("the topic is deleted", env.out);
        self.pending.or_default().deleting.push(id);
        account.delete_when_counted(&mut path.log, env);
    }

    /// Whether the call is a forced deletion that now waits for the outcome of an earlier request to delete the topic.
    pub(crate) fn join_deletion(&mut self, call: &TopicCall) -> bool {
        let TopicCall::Admin { id, op: TopicOp::Delete { force: Force::Yes } } = call else { return false };
        let joins = (1..crate::WAITERS_MAX).contains(&self.pending.deleting.len());
        if joins {
            self.pending.or_default().deleting.push(*id);
        }
        joins
    }

    /// Deletes the log, the topic's record and the metadata that only this topic uses (I1).
    pub(crate) fn delete_now(&self, log: &mut TopicLog, account: &Account, env: &TopicEnv<'_>) {
        // The tombstone comes first, so that no reader sees the topic deleted without it.
        let mut more = env.core.tombstone_topic(env.now, log.name(), None);
        more.extend(env.core.mirror_deletion(env.now, log.name()));
        // A partitioned topic of the same name keeps the policies and schemas.
        if env.core.directory.partitions(log.name()).is_none() {
            more.push(Write::Delete { key: tenancy::keys::topic_policies_key(log.name()) });
            more.extend(env.core.schema_deletions(log.name()));
        }
        let mut writes = self.pending.inactive.clone().unwrap_or(more);
        writes.extend(account.mark_deletion(log));
        log.delete(writes, env.now);
    }

    pub(crate) fn record_deleted(&mut self) {
        self.pending.or_default().is_deleted = true;
    }

    /// Responds to the requesters of a complete deletion. False while the topic must stay loaded.
    pub(crate) fn finish_deletion(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> bool {
        if !self.pending.is_deleted {
            return false;
        }
        if self.pending.inactive.is_some() && env.core.directory.has_topic(log.name()) {
            return false; // `upkeep::inactive` I1
        }
        log.release_id_claim(env);
        for id in std::mem::take(&mut self.pending.or_default().deleting) {
            reply(env.out, id, AdminReply::Done);
        }
        true
    }

    pub(crate) fn delete_as_inactive(
        &mut self,
        extra_writes: Vec<Write>,
        path: &mut DataPath,
        account: &mut Account,
        env: &mut TopicEnv<'_>,
    ) {
        let log = &mut path.log;
        let links = &mut path.replication.links;
        let name = log.name();
        if tenancy::is_temporary_topic(name) || env.core.directory.is_retired_topic(name) {
            env.debug(name, format_args!("the topic of a deleted queue is deleted"));
        } else {
            env.out.alarm(format!(
                "topic {name} is deleted: it was inactive for the time set in its inactiveTopicPolicies"
            ));
        }
        links.stop("the topic is deleted", env.out);
        self.pending.or_default().inactive = Some(extra_writes);
        account.delete_when_counted(log, env);
    }
}
