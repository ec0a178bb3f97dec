//! Routing of admin commands to topics, bundles and the broker itself.
//!
//! A topic command loads the topic if it exists and this node owns it. Broker-wide commands are handled here.
//!
//! **Out of scope**  HTTP and permissions (`admin`), the topic's handling (`topic::admin`).

use crate::broker::Broker;
use crate::registrar::{SchemaSubmission, SchemaWait};
use crate::replication::seals::drains;
use crate::router::TopicRouter;
use crate::session::authentication::password_queue::WaitingLogin;
use crate::topics::DUE_AT_ONCE_MAX;
use api::admin_command::{AdminCommand, AdminReply, FailureKind, TopicOp};
use api::io::AdminId;
use api::log_command::LogOp;
use base::{Now, OwnerId, TopicName};
use std::collections::BTreeMap;
use topic::call::TopicCall;
use topic::call::reply;
use topic::log::replay::CreateTopic;

impl Broker {
    pub(super) fn handle_admin(&mut self, now: Now, id: AdminId, command: AdminCommand) {
        if matches!(command, AdminCommand::Topic { .. } | AdminCommand::Service { .. }) {
            self.out.confirm_reply(id);
        }
        match command {
            AdminCommand::Topic { topic, op } => route_to_topic(id, &topic, op, &mut self.router(now)),
            AdminCommand::Service { topic, request } => {
                self.with_clients(now, |clients, env| clients.services.hosts.handle_admin(id, &topic, request, env))
            }
            AdminCommand::UnloadNamespace { namespace } => {
                self.router(now).unload_namespace(&namespace);
                reply::reply(&mut self.out, id, AdminReply::Done);
            }
            AdminCommand::BeginNamespaceDeletion { namespace } => {
                self.deleting_namespaces.begin(now.mono, namespace);
                self.clients.services.hosts.check_soon(now.mono);
                reply::reply(&mut self.out, id, AdminReply::Done);
            }
            AdminCommand::FindOwner { topic } => {
                self.router(now).with_bundles(|bundles, env| bundles.find_owner(id, &topic, env));
            }
            AdminCommand::UnloadBundle { namespace, bundle } => {
                self.router(now).with_bundles(|bundles, env| bundles.unload((namespace, bundle), env));
                reply::reply(&mut self.out, id, AdminReply::Done);
            }
            AdminCommand::SplitBundle { namespace, bundle, strategy, unload } => {
                let bundle = (namespace, bundle);
                self.router(now).with_bundles(|bundles, env| bundles.split(Some(id), &bundle, strategy, unload, env));
            }
            AdminCommand::ChargeRole { tenant, role, bytes } => self.charge_role(now, id, &tenant, &role, bytes),
            AdminCommand::CheckHealth => check_health(id, &mut self.router(now)),
            AdminCommand::CheckBacklogs { after } => check_backlogs(id, after, &mut self.router(now)),
            AdminCommand::Stop { bundles_per_s } => {
                self.router(now).with_bundles(|bundles, env| bundles.stop(bundles_per_s, env));
                reply::reply(&mut self.out, id, AdminReply::Done);
            }
            AdminCommand::CheckPassword { credentials, peer } => {
                let login = WaitingLogin::Admin { id, credentials, peer };
                self.with_clients(now, |clients, env| clients.auth.passwords.push(login, env))
            }
            AdminCommand::FetchKeys { issuer } => {
                self.with_clients(now, |clients, env| clients.auth.fetch_keys_for_admin(id, issuer, env))
            }
            AdminCommand::RegisterSchema { topic, schema, is_dry_run, version_min } => {
                let then = SchemaWait::Admin { id, is_dry_run, version_min };
                let submission = SchemaSubmission { topic, schema: *schema, permission: Ok(()), then };
                self.with_clients(now, |_, env| env.register_schema(submission));
            }
            AdminCommand::LoadedTopics { after } => {
                let reply = self.router(now).with_table(|topics, env| topics.stats_page(after, env));
                reply::reply(&mut self.out, id, reply);
            }
            AdminCommand::TopicMetrics { after } => self.reply_with_metrics(now, id, None, after),
            AdminCommand::TenantMetrics { tenant, after } => self.reply_with_metrics(now, id, Some(&tenant), after),
            AdminCommand::TenantView { .. } | AdminCommand::Revision { .. } => {
                unreachable!("the admin API forwards it")
            }
            AdminCommand::Lags { after } => reply::reply(&mut self.out, id, self.topics.lags(after, now, &self.core)),
            AdminCommand::ActiveTopics(request) => {
                let active = crate::replication::switchover::active_topics(&request, &mut self.topics, &self.core);
                self.reply_to_admin(id, AdminReply::ActiveTopics(active));
            }
            AdminCommand::Survey { from, scope } => {
                let loader = &mut self.maintenance.loader;
                let reply = crate::replication::lag::page(from, &scope, now, &self.topics, &self.core, loader);
                reply::reply(&mut self.out, id, reply);
            }
            AdminCommand::BrokerStats => self.reply_to_admin(id, AdminReply::BrokerStats(Box::new(self.stats(now)))),
            AdminCommand::Throttling { tenants } => {
                let found = tenants.into_iter().filter_map(|name| self.throttling(now, &name).map(|one| (name, one)));
                self.reply_to_admin(id, AdminReply::Throttling(found.collect()));
            }
            AdminCommand::HottestBundle { namespace } => {
                self.reply_to_admin(id, AdminReply::HottestBundle(self.hottest_bundle(now, &namespace)));
            }
            AdminCommand::DamagedTopics => {
                let damaged =
                    self.topics.salvages.damaged(&self.core).map(|(name, loss)| (name.clone(), loss)).collect();
                self.reply_to_admin(id, AdminReply::DamagedTopics(damaged));
            }
            AdminCommand::IsCreatingTopics { namespace } => {
                self.reply_to_admin(id, AdminReply::IsCreatingTopics(self.is_creating_in(&namespace)));
            }
        }
    }

    fn charge_role(
        &mut self,
        now: Now,
        id: AdminId,
        tenant: &base::TenantName,
        role: &std::sync::Arc<str>,
        bytes: u64,
    ) {
        if self.limits.roles.try_charge_read(now.mono, tenant, role, bytes) {
            return self.reply_to_admin(id, AdminReply::Done);
        }
        let reason =
            format!("role '{role}' has reached its dispatch quota in tenant {tenant}; try again, or raise the quota");
        reply::fail(&mut self.out, id, FailureKind::TooMany, reason);
    }

    fn reply_with_metrics(&mut self, now: Now, id: AdminId, tenant: Option<&base::TenantName>, after: Option<OwnerId>) {
        let reply = self.router(now).with_table(|topics, env| topics.metrics_page(tenant, after, env));
        self.reply_to_admin(id, reply);
    }

    fn reply_to_admin(&mut self, id: AdminId, reply: AdminReply) {
        reply::reply(&mut self.out, id, reply);
    }
}

/// The admin API numbers its commands from 1, and so drops the reply.
pub(super) fn route_without_reply(topic: &TopicName, op: TopicOp, router: &mut TopicRouter<'_>) {
    route_to_topic(AdminId(0), topic, op, router);
}

/// Whether the operation would end, delete, rewrite or index a log, or hold back its trimming.
fn is_for_messages(op: &TopicOp) -> bool {
    matches!(
        op,
        TopicOp::Terminate
            | TopicOp::Delete { .. }
            | TopicOp::Compact
            | TopicOp::Log(LogOp::Truncate)
            | TopicOp::CreateSubscription { .. }
            | TopicOp::GetKey { .. }
            | TopicOp::Delayed(_)
    )
}

/// Passes an operation to its topic, loading the topic if it exists and this node owns it.
fn route_to_topic(id: AdminId, topic: &TopicName, op: TopicOp, router: &mut TopicRouter<'_>) {
    if let (TopicOp::Create { .. }, Some(_), Err(_)) =
        (&op, topic.partition(), router.bundles.require_owned(router.core, topic))
    {
        // A partition exists as soon as its topic's record does; its owner creates the rest on first use.
        return reply::reply(router.out, id, AdminReply::Done);
    }
    if topic.is_coordinator() && router.core.directory.defaults().transactions && is_for_messages(&op) {
        return reply::fail(router.out, id, FailureKind::NotAllowed, api::txn::reserved_for_coordinator(topic));
    }
    // It is deleted with its namespace.
    if topic.is_group_coordinator() && is_for_messages(&op) && !matches!(op, TopicOp::Delete { .. }) {
        return reply::fail(router.out, id, FailureKind::NotAllowed, api::group::reserved_for_coordinator(topic));
    }
    if topic.records_transactions()
        && matches!(
            op,
            TopicOp::Create { .. } | TopicOp::CreateSubscription { .. } | TopicOp::Terminate | TopicOp::Compact
        )
    {
        return reply::fail(router.out, id, FailureKind::NotAllowed, api::commit_log::reserved(topic));
    }
    let exists = router.core.directory.has_topic(topic) || router.topics.has(topic);
    let create = match (&op, exists) {
        (TopicOp::Create { .. }, true) => {
            let reason = format!("This topic already exists: {topic}");
            return reply::fail(router.out, id, FailureKind::AlreadyExists, reason);
        }
        (TopicOp::Create { properties }, false) => CreateTopic::IfAbsent { properties: properties.clone() },
        (_, true) => CreateTopic::Never,
        (TopicOp::Coordinator(_), false) if topic.is_coordinator() => {
            CreateTopic::IfAbsent { properties: BTreeMap::new() }
        }
        (TopicOp::Kafka(_), false) if topic.is_group_coordinator() => {
            CreateTopic::IfAbsent { properties: BTreeMap::new() }
        }
        (_, false) if router.core.is_existing_partition(topic) && router.core.deletion_reason(topic).is_none() => {
            CreateTopic::IfAbsent { properties: BTreeMap::new() }
        }
        (TopicOp::Unload, false) => {
            return reply::reply(router.out, id, AdminReply::Done);
        }
        (_, false) => {
            if let Some(reason) = router.core.lost_topics_reason(topic.namespace()) {
                return reply::fail(router.out, id, FailureKind::Unavailable, reason);
            }
            let reason = format!("Topic {topic} not found");
            return reply::fail(router.out, id, FailureKind::NotFound, reason);
        }
    };
    if let Err((_, text)) = router.bundles.require_owned(router.core, topic) {
        let kind = FailureKind::Moved { revision: router.core.known_revision() };
        return reply::fail(router.out, id, kind, text);
    }
    // A host that has not stopped yet would keep its namespace from becoming empty.
    if let (TopicOp::Create { .. }, Err((_, text))) =
        (&op, router.deleting_namespaces.require_open(router.now.mono, topic.namespace()))
    {
        return reply::fail(router.out, id, FailureKind::Unavailable, text);
    }
    let op = match op {
        // Replies once the topic is open.
        TopicOp::Create { .. } if topic.is_persistent() => TopicOp::LastMessageId,
        TopicOp::Create { .. } => TopicOp::Subscriptions,
        TopicOp::Drain if exists => return drains::request(id, topic, router),
        op => op,
    };
    router.call(topic, create, TopicCall::Admin { id, op });
}

/// Shard 0 probes the storage; the others only show that they respond.
fn check_health(id: AdminId, router: &mut TopicRouter<'_>) {
    if router.core.options.node.shard_index() > 0 {
        return reply::reply(router.out, id, AdminReply::Done);
    }
    let is_stopping = router.bundles.is_stopping();
    router.with_health(|health, env| health.check(id, is_stopping, env));
}

fn check_backlogs(id: AdminId, after: Option<OwnerId>, router: &mut TopicRouter<'_>) {
    let from = OwnerId(after.map_or(0, |slot| slot.0 + 1));
    let slots: Vec<OwnerId> =
        router.topics.by_slot.range(from..).map(|(slot, _)| *slot).take(DUE_AT_ONCE_MAX).collect();
    for slot in &slots {
        router.with_persistent(*slot, |topic, env| topic.check_backlog_now(env));
    }
    let last = slots.last().copied().filter(|_| slots.len() == DUE_AT_ONCE_MAX);
    reply::reply(router.out, id, AdminReply::Checked { last });
}
