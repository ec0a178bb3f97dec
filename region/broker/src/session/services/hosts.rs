//! The hosts of this node: decides when each starts and stops, and serves its requests. The I/O layer runs them.
//!
//! **States**  running → stopping → ended, when its session closes. A host may also end by itself.
//!
//! **Invariants**
//! - I1  a shard has at most one host here. It runs while this node owns its state topic and this region serves the namespace.
//! - I2  only a client or a declaration starts a service that has no state topic. Once one shard has one, all shards start,
//!   except for [`DELETION_TIME`] after a deletion.

mod eviction;

use super::evicted::{EvictedServices, IDLE_TIME_MIN, is_survey};
use super::placement::{NotHosted, assign_owner, check_namespace, check_owner, check_shards};
use crate::session::authentication::identity::ConnIdentity;
use crate::session::env::SessionEnv;
use crate::session::table::{Phase, Session};
use api::admin_command::{AdminReply, FailureKind};
use api::client::ConnInfo;
use api::event::ClientEvent;
use api::hosted::{HostEvent, HostRequest, HostSpec, NamespaceRegions, ServiceId};
use api::io::{AdminId, BrokerEffect, ClientEffect, ConnId};
use api::usage::{Amount, Meter, Usage};
use auth::{AuthSession, InternalIdentity, RefreshSupport, UserName};
use base::{Mono, NamespaceName, NodeId, OwnerId, TopicName, earliest};
use context::BrokerContext;
use context::limits::shared_dispatch_rate;
use context::outbox::Protocol;
use context::primary::Routing;
use eviction::{Stage, Usage as HostUsage};
use service::{AdminRequest, Kind, Metadata, Refusal, Shard, StopReason};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tenancy::accounts::Growth;
use tenancy::{DirectoryChange, Rate, RoleQuotas, ServiceTopic};
use topic::call::reply;

/// The sessions of hosts lie between those of the listeners and those of the relay.
const FIRST_CONN: u64 = 1 << 62;
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest time between two checks, each of which visits all services.
const CHECK_PAUSE: Duration = Duration::from_millis(20);
const STARTS_PER_CHECK: usize = 4;
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(5);
/// The additional delay of a restart without a client. A deleted state topic has left the directory by then (I2).
const IDLE_RESTART_DELAY: Duration = Duration::from_secs(4);
/// The time that an operator has to delete the state topic of the next shard, before the deleted ones are created again.
const DELETION_TIME: Duration = Duration::from_secs(60);
/// Every release that knows this data format also knows [`api::client::METERS_DELIVERIES`].
const METERING_FORMAT: u32 = 21;

/// A service and the index of one of its shards.
type HostId = (ServiceId, u8);

struct Host {
    service: ServiceId,
    topic: TopicName,
    /// Of the state topic, once the host has loaded it.
    slot: Option<OwnerId>,
    regions: NamespaceRegions,
    metadata: Metadata,
    role_quotas: Option<Arc<RoleQuotas>>,
    dispatch_rate: Rate,
    since: Mono,
    /// The delay of the next start, if this run fails early.
    backoff: Duration,
    is_stopping: bool,
    awaits_confirmation: bool,
    clients: BTreeSet<ConnId>,
    admin_requests: BTreeSet<AdminId>,
    usage: HostUsage,
}

impl Host {
    /// Tells the host of changes to the rates that it paces its clients to.
    fn update_rates(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        let rate = shared_dispatch_rate(&self.service.namespace, &env.router.core.directory);
        let is_still_unlimited = rate.is_none() && self.dispatch_rate.is_none();
        if rate != self.dispatch_rate && !is_still_unlimited {
            self.dispatch_rate = rate;
            emit(conn, HostEvent::DispatchRate(rate), env);
        }
        let quotas = env.router.limits.roles.quotas(self.topic.tenant());
        if quotas != self.role_quotas.as_ref() {
            self.role_quotas = quotas.cloned();
            emit(conn, HostEvent::RoleQuotas(self.role_quotas.clone().unwrap_or_default()), env);
        }
    }

    /// Bills what the host has sent to its clients, and charges it to the dispatch rates that they share.
    fn charge_deliveries(&self, conn: ConnId, amount: Amount, was_throttled: bool, env: &mut SessionEnv<'_>) {
        let mut usage = Usage::default();
        for meter in [Meter::Out, Meter::Egress, Meter::Delivered] {
            usage[meter] = amount;
        }
        env.router.topics.accountant.add(env.now.mono, &self.service.namespace, usage);

        let Some(slot) = env.router.topics.slot_of(&self.topic) else { return };
        let Some(until) = env.router.limits.charge_deliveries(env.now.mono, slot, amount) else { return };
        if was_throttled {
            env.router.limits.record_dispatch_throttled(env.now, slot, &self.topic, None);
        }
        emit(conn, HostEvent::Throttled(until.since(env.now.mono)), env);
    }

    /// A host learns of an unload only when its state topic has closed. It would drop the clients that came meanwhile.
    fn accepts_clients(&self, env: &SessionEnv<'_>) -> bool {
        let is_open = |slot| env.router.topics.by_slot.get(&slot).is_some_and(|topic| topic.is_ready());
        !self.is_stopping
            && self.slot.is_none_or(is_open)
            && check_shards(&self.service, self.metadata.shard, env).is_ok()
    }
}

/// A pass over a host's clients, after a change that may affect their permissions.
#[derive(Default)]
struct Recheck {
    next: u64,
    /// Another change came during the pass.
    must_repeat: bool,
}

#[derive(Default)]
pub(crate) struct Hosts {
    by_conn: BTreeMap<ConnId, Host>,
    by_service: BTreeMap<HostId, ConnId>,
    /// The region's state topics.
    state_topics: BTreeMap<HostId, TopicName>,
    /// The services that have a state topic, apart from those that may stay evicted.
    wanted: BTreeSet<ServiceId>,
    evicted: EvictedServices,
    /// When a host that has ended may start again, and its last backoff.
    restarts: BTreeMap<HostId, (Mono, Duration)>,
    /// When a state topic of a service was deleted, unless one was created since.
    deletions: BTreeMap<ServiceId, Mono>,
    rechecks: BTreeMap<ConnId, Recheck>,
    /// The host whose client was rechecked last.
    last_rechecked: u64,
    started: u64,
    checked_at: Mono,
    due: Option<Mono>,
}

impl Hosts {
    /// Returns the session of the host of this state topic.
    pub(super) fn find_or_start(
        &mut self,
        service: &ServiceId,
        topic: &TopicName,
        env: &mut SessionEnv<'_>,
    ) -> Result<ConnId, NotHosted> {
        check_namespace(&service.namespace, env)?;
        assign_owner(topic, env);
        check_owner(service, topic, env)?;
        let id = (service.clone(), ServiceTopic::shard_index(topic));
        match self.by_service.get(&id) {
            Some(conn) if self.by_conn.get(conn).is_some_and(|host| host.accepts_clients(env)) => Ok(*conn),
            None if self.restarts.get(&id).is_none_or(|(at, _)| *at <= env.now.mono) => {
                if !env.router.core.directory.has_state_topic(service.kind, &service.namespace) {
                    let checked = env.router.core.accounts.of(topic.tenant()).check(Growth::Memory, env.now.mono);
                    checked.map_err(|text| NotHosted::Refused(Refusal::QuotaExceeded, text))?;
                }
                Ok(self.start(id, topic.clone(), env))
            }
            _ => Err(NotHosted::Refused(Refusal::Unavailable, format!("{service} is restarting; try again"))),
        }
    }

    fn start(&mut self, id: HostId, topic: TopicName, env: &mut SessionEnv<'_>) -> ConnId {
        self.started += 1;
        let service = id.0.clone();
        let conn = ConnId(FIRST_CONN + self.started);
        open_session(conn, &service, env);
        let regions = regions_of(&service.namespace, env.router.core);
        let resumption = self.evicted.take(&service, env);
        let idle_time = resumption.as_ref().map_or(IDLE_TIME_MIN, |resumption| resumption.idle_time);
        let memo = resumption.map(|resumption| resumption.memo);
        let metadata = Metadata { memo, ..metadata_of(service.kind, &topic, env.router.core) };
        if self.state_topics.contains_key(&id) {
            self.wanted.insert(service.clone());
        }
        let account = env.router.core.accounts.of(topic.tenant());
        let spec = Box::new(HostSpec {
            service: service.clone(),
            regions: regions.clone(),
            metadata: metadata.clone(),
            account,
        });
        env.router.out.effect(BrokerEffect::Client(ClientEffect::StartHost { conn, spec }));
        let backoff = self.restarts.remove(&id).map_or(BACKOFF_MIN, |(_, last)| BACKOFF_MAX.min(last * 2));
        let since = env.now.mono;
        let (clients, admin_requests) = Default::default();
        self.by_service.insert(id, conn);
        let mut host = Host {
            service,
            topic,
            slot: None,
            regions,
            metadata,
            role_quotas: None,
            dispatch_rate: Rate::NONE,
            since,
            backoff,
            is_stopping: false,
            awaits_confirmation: false,
            clients,
            admin_requests,
            usage: HostUsage::new(since, idle_time),
        };
        host.update_rates(conn, env);
        self.by_conn.insert(conn, host);
        self.due.get_or_insert(since + CHECK_INTERVAL);
        conn
    }

    /// Does nothing for the session of a client.
    pub(super) fn close(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        let Some(mut host) = self.by_conn.remove(&conn) else { return };
        let reason = format!("{} has stopped; try again", host.service);
        host.clients.iter().for_each(|client| env.end_connection(*client, &reason));
        for id in &host.admin_requests {
            reply::fail(env.router.out, *id, FailureKind::Unavailable, reason.clone());
        }
        let id = (host.service.clone(), host.metadata.shard.index);
        self.by_service.remove(&id);
        if self.finish_eviction(conn, &mut host, env) {
            return;
        }
        let failed_early = !host.is_stopping && env.now.mono.since(host.since) < BACKOFF_MAX;
        let backoff = if failed_early { host.backoff } else { BACKOFF_MIN };
        let has_shards = env.router.core.service_shards(host.service.kind, &host.service.namespace) > 1;
        self.restarts.insert(id, (env.now.mono + backoff, backoff));
        if has_shards {
            self.check_soon(env.now.mono);
        }
    }

    /// The state topics of all services of the region.
    pub(crate) fn state_topics(&self) -> impl Iterator<Item = &TopicName> {
        self.state_topics.values()
    }

    pub(super) fn namespace_of(&self, host: ConnId) -> Option<NamespaceName> {
        self.by_conn.get(&host).map(|host| host.service.namespace.clone())
    }

    pub(super) fn add_client(&mut self, now: Mono, host: ConnId, client: ConnId) {
        if let Some(host) = self.by_conn.get_mut(&host) {
            host.clients.insert(client);
            host.usage.record_use(now);
        }
    }

    pub(super) fn remove_client(&mut self, now: Mono, host: ConnId, client: ConnId) {
        if let Some(host) = self.by_conn.get_mut(&host) {
            host.clients.remove(&client);
            host.usage.record_use(now);
        }
    }

    pub(crate) fn handle_request(&mut self, conn: ConnId, request: HostRequest, env: &mut SessionEnv<'_>) {
        let Some(host) = self.by_conn.get_mut(&conn) else { return };
        match request {
            HostRequest::Started => host.slot = env.router.topics.slot_of(&host.topic),
            HostRequest::Idle(state) => host.handle_idle(conn, state, env),
            // `Clients` passes it to the authentication.
            HostRequest::RenewCredentials(..) => (),
            HostRequest::ConfirmOwnership if check_owner(&host.service, &host.topic, env).is_ok() => {
                emit(conn, HostEvent::OwnershipConfirmed, env);
            }
            // The next check responds, or stops the host.
            HostRequest::ConfirmOwnership => {
                host.awaits_confirmation = true;
                self.check_soon(env.now.mono);
            }
            HostRequest::Forward(client, event) => env.router.out.emit(client, ClientEvent::Service(event)),
            HostRequest::AdminResponse(id, response) => {
                host.admin_requests.remove(&AdminId(id));
                reply::reply(env.router.out, AdminId(id), AdminReply::Service(response));
            }
            HostRequest::ChargePublishes { messages, bytes } => {
                let mut usage = Usage::default();
                usage[Meter::In] = Amount(messages.into(), bytes);
                env.router.topics.accountant.add(env.now.mono, &host.service.namespace, usage);
                let Some(slot) = host.slot else { return };
                if let Some(until) = env.router.limits.charge_unlogged(env.now, slot, &host.topic, messages, bytes) {
                    emit(conn, HostEvent::PublishThrottled(until.since(env.now.mono)), env);
                }
            }
            HostRequest::ChargeRole(role, direction, amount) => {
                if let Some(until) =
                    env.router.limits.charge_hosted_role(env.now, &host.topic, &role, direction, amount)
                {
                    emit(conn, HostEvent::RoleThrottled(role, direction, until.since(env.now.mono)), env);
                }
            }
            HostRequest::ChargeDeliveries { amount, was_throttled } => {
                host.charge_deliveries(conn, amount, was_throttled, env);
            }
        }
    }

    pub(crate) fn handle_admin(
        &mut self,
        id: AdminId,
        topic: &TopicName,
        request: AdminRequest,
        env: &mut SessionEnv<'_>,
    ) {
        let exists = |service: &_| self.state_topics.contains_key(service) || self.by_service.contains_key(service);
        let Some((service, _)) = host_of(topic).filter(|service| request.body.is_some() || exists(service)) else {
            return reply::fail(env.router.out, id, FailureKind::NotFound, format!("Topic {topic} not found")); // I2
        };
        if let Some(response) = self.evicted.respond(&service, &request, env) {
            return reply::reply(env.router.out, id, AdminReply::Service(Ok(response)));
        }
        let running = self.by_service.get(&(service.clone(), 0)).and_then(|conn| self.by_conn.get_mut(conn));
        if let Some(Stage::Leaving { waiting, .. }) = running.map(|host| &mut host.usage.stage) {
            return waiting.push((id, request));
        }
        let request = with_permissions(request, &service, env.router.core);
        match self.find_or_start(&service, topic, env) {
            Ok(conn) => {
                if let Some(host) = self.by_conn.get_mut(&conn) {
                    host.admin_requests.insert(id);
                    if !is_survey(&request) {
                        host.usage.record_admin_request(env.now.mono);
                    }
                }
                emit(conn, HostEvent::Admin(id.0, request), env);
            }
            Err(error) => {
                let failure = error.into_failure(&service, env.router.core.known_revision());
                reply::reply(env.router.out, id, AdminReply::Failed(failure));
            }
        }
    }

    /// `is_gone`: the record was deleted.
    pub(crate) fn handle_change(&mut self, now: Mono, change: &DirectoryChange, is_gone: bool) {
        match change {
            DirectoryChange::Topic(topic) if is_gone => self.record_activity(now, topic.namespace()),
            DirectoryChange::Namespace(namespace) | DirectoryChange::Primary(namespace) => {
                self.record_activity(now, namespace)
            }
            _ => (),
        }
        match change {
            DirectoryChange::Topic(topic) => match host_of(topic) {
                Some(id) if is_gone => {
                    self.state_topics.remove(&id);
                    self.deletions.insert(id.0, now);
                }
                Some(id) => {
                    self.deletions.remove(&id.0);
                    let service = id.0.clone();
                    if self.state_topics.insert(id, topic.clone()).is_none() {
                        self.wanted.insert(service);
                    }
                }
                None => return,
            },
            DirectoryChange::Tenant(tenant) => self.begin_rechecks(|own| own.tenant() == tenant),
            DirectoryChange::Namespace(namespace) | DirectoryChange::Acls(namespace) => {
                self.begin_rechecks(|own| own == namespace)
            }
            DirectoryChange::DynamicConfig(_) => self.begin_rechecks(|_| true),
            DirectoryChange::Primary(namespace) => {
                // Other regions lack the state until the primary's host has run.
                self.restarts.retain(|(service, _), _| service.namespace != *namespace);
                // A host must learn of a move before it fails on the producer that the move has closed.
                if self.by_service.keys().any(|(service, _)| service.namespace == *namespace) {
                    self.due = Some(now);
                }
            }
            _ => return,
        }
        self.check_soon(now);
    }

    fn begin_rechecks(&mut self, is_affected: impl Fn(&NamespaceName) -> bool) {
        for (conn, _) in self.by_conn.iter().filter(|(_, host)| is_affected(&host.service.namespace)) {
            self.rechecks.entry(*conn).and_modify(|pass| pass.must_repeat = true).or_default();
            // A host that must stop tells its clients why, so it is checked before they are.
            self.due = Some(self.checked_at);
        }
    }

    /// The next client whose permissions may have changed. Hosts take turns.
    pub(super) fn next_stale_client(&mut self) -> Option<(ConnId, NamespaceName)> {
        loop {
            let later = self.rechecks.range(ConnId(self.last_rechecked + 1)..);
            let conn = *later.chain(&self.rechecks).next()?.0;
            self.last_rechecked = conn.0;
            let pass = self.rechecks.get_mut(&conn)?;
            let host = self.by_conn.get(&conn).filter(|host| !host.is_stopping);
            match host.and_then(|host| Some((host, *host.clients.range(ConnId(pass.next)..).next()?))) {
                Some((host, client)) => {
                    pass.next = client.0 + 1;
                    return Some((client, host.service.namespace.clone()));
                }
                None if pass.must_repeat => *pass = Recheck::default(),
                None => _ = self.rechecks.remove(&conn),
            }
        }
    }

    /// Called after a change that may start or stop a host.
    pub(crate) fn check_soon(&mut self, now: Mono) {
        if !self.is_empty() {
            self.due = earliest(self.due, Some(now.max(self.checked_at + CHECK_PAUSE)));
        }
    }

    fn is_empty(&self) -> bool {
        self.by_conn.is_empty() && self.state_topics.is_empty() && self.restarts.is_empty() && self.evicted.len() == 0
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        if self.rechecks.is_empty() { self.due } else { Some(self.checked_at) }
    }

    pub(super) fn on_deadline(&mut self, env: &mut SessionEnv<'_>) {
        let now = env.now.mono;
        if self.due.is_none_or(|due| due > now) {
            return;
        }
        self.due = (!self.is_empty()).then_some(now + CHECK_INTERVAL);
        self.checked_at = now;
        for (conn, host) in self.by_conn.iter_mut().filter(|(_, host)| !host.is_stopping) {
            host.update_rates(*conn, env);
            let Host { service, topic, .. } = host;
            let regions = regions_of(&service.namespace, env.router.core);
            let checked = check_namespace(&service.namespace, env).and_then(|()| check_owner(service, topic, env));
            if let Err(error) = checked.and_then(|()| check_shards(service, host.metadata.shard, env)) {
                host.is_stopping = true; // I1
                let is_switchover =
                    matches!(env.router.core.consumer_routing(&service.namespace), Routing::Switchover(..));
                emit(*conn, HostEvent::Stop(StopReason { text: error.reason(service), is_switchover }), env);
                continue;
            }
            let memo = host.metadata.memo.clone();
            let metadata = Metadata { memo, ..metadata_of(service.kind, topic, env.router.core) };
            if metadata != host.metadata {
                host.metadata = metadata.clone();
                emit(*conn, HostEvent::Metadata(metadata), env);
            }
            if regions != host.regions {
                host.regions = regions.clone();
                emit(*conn, HostEvent::Regions(regions), env);
            }
            if std::mem::take(&mut host.awaits_confirmation) {
                emit(*conn, HostEvent::OwnershipConfirmed, env);
            }
        }
        self.restarts.retain(|_, (at, _)| now < *at + IDLE_RESTART_DELAY);
        self.deletions.retain(|_, at| now < *at + DELETION_TIME);
        self.wanted.extend(self.evicted.check(env));
        self.ask_unused(env);
        self.start_idle(env);
    }

    /// Starts services without a client, for their wills, expiry and dead-lettering, and because shards wait for each other.
    fn start_idle(&mut self, env: &mut SessionEnv<'_>) {
        let is_leader = env.router.core.leader == Some(env.router.core.options.node);
        let mut wanted = Vec::new();
        let mut deleted = Vec::new();
        for service in &self.wanted {
            if wanted.len() == STARTS_PER_CHECK {
                break;
            }
            if self.state_topics.range((service.clone(), 0)..=(service.clone(), u8::MAX)).next().is_none() {
                deleted.push(service.clone());
                continue;
            }
            let count = env.router.core.service_shards(service.kind, &service.namespace);
            for id in (0..count).map(|index| (service.clone(), index)) {
                if wanted.len() == STARTS_PER_CHECK || self.by_service.contains_key(&id) {
                    continue;
                }
                if let Some((at, _)) = self.restarts.get(&id).filter(|(at, _)| count == 1 || *at > env.now.mono) {
                    self.due = earliest(self.due, (count > 1).then_some(*at));
                    continue;
                }
                let may_create = !self.deletions.contains_key(service); // I2
                let new =
                    || ServiceTopic::state_of_shard(service.kind, &service.namespace, id.1).filter(|_| may_create);
                let topic = self.state_topics.get(&id).cloned().or_else(new);
                let Some(topic) = topic.filter(|_| check_namespace(&service.namespace, env).is_ok()) else { continue };
                if is_leader && !env.router.bundles.is_assigning_many() {
                    assign_owner(&topic, env);
                }
                if check_owner(service, &topic, env).is_ok() {
                    wanted.push((id, topic));
                }
            }
        }
        for service in deleted {
            self.wanted.remove(&service);
        }
        for (id, topic) in wanted {
            self.start(id, topic, env);
            self.check_soon(env.now.mono);
        }
    }
}

pub(super) fn emit(host: ConnId, event: HostEvent, env: &mut SessionEnv<'_>) {
    env.router.out.emit(host, ClientEvent::Host(Box::new(event)));
}

/// Resolves [`AdminRequest::AS_USER`]. The service knows no path that still starts with it.
fn with_permissions(mut request: AdminRequest, service: &ServiceId, core: &BrokerContext) -> AdminRequest {
    let [first, role, ..] = &request.path[..] else { return request };
    let Some(user) = UserName::of_role(role).filter(|_| first == AdminRequest::AS_USER) else { return request };
    let principal = InternalIdentity::User(user).into_principal();
    let caller = Some((&principal).into());
    let permissions = tenancy::service_permissions(&core.directory, caller, &core.authorization, &service.namespace);
    request.permissions = Some(Arc::new(permissions.for_service(service.kind)));
    request.path.drain(..2);
    request
}

fn host_of(topic: &TopicName) -> Option<HostId> {
    let ServiceTopic::State(kind) = ServiceTopic::of(topic)? else { return None };
    Some((ServiceId { namespace: topic.namespace().clone(), kind }, ServiceTopic::shard_index(topic)))
}

fn open_session(conn: ConnId, service: &ServiceId, env: &mut SessionEnv<'_>) {
    let info = ConnInfo {
        peer: format!("{}-service:0", service.kind.name()),
        tls_common_name: None,
        tls: false,
        listener: None,
    };
    let principal = InternalIdentity::Service(service.namespace.clone()).into_principal();
    let identity = ConnIdentity::Direct(AuthSession::new(principal, RefreshSupport::Unsupported));
    let session = Session::new(env.now, info, &env.router.core.options);
    env.router.out.open_window(conn, Protocol::Events);
    env.router.ingress.open(conn);
    env.sessions.insert(env.now, conn, Session { phase: Phase::Active(Box::new(identity)), ..session });
    env.sessions.stop_polling(conn);
}

fn metadata_of(kind: Kind, state_topic: &TopicName, core: &BrokerContext) -> Metadata {
    let nodes_billing_reads = nodes_billing_reads(core);
    match kind {
        Kind::Amqp => Metadata {
            nodes_billing_reads,
            awaits_format_15: !core.is_format_15_enabled(),
            older_standby: core.peer_without(&parity::Capability::amqp_policies(), state_topic.namespace()),
            has_remote_producers: core
                .primary_record(state_topic.namespace())
                .is_some_and(|record| record.publishers == tenancy::Publishers::Everywhere),
            consumer_timeout_ms: Some(core.options.amqp_consumer_timeout_ms).filter(|ms| *ms > 0),
            ..core.directory.queue_metadata(state_topic)
        },
        Kind::Mqtt => {
            let shard = Shard {
                index: ServiceTopic::shard_index(state_topic),
                count: core.service_shards(kind, state_topic.namespace()),
            };
            Metadata {
                shard,
                nodes_billing_reads,
                state_id: core.directory.incarnation(state_topic).filter(|_| !shard.is_alone()),
                supports_pages: core.knows_mqtt_pages_of(state_topic.namespace()),
                offline_memory_bytes: core.options.mqtt_offline_memory_bytes.unwrap_or(0),
                ..Metadata::default()
            }
        }
    }
}

fn nodes_billing_reads(core: &BrokerContext) -> BTreeSet<NodeId> {
    let nodes = core.cluster.view().into_iter().flat_map(membership::View::nodes);
    let older = nodes.filter(|(_, record, _)| record.newest_format < Some(METERING_FORMAT));
    older.map(|(node, ..)| node).collect()
}

pub(super) fn regions_of(namespace: &NamespaceName, core: &BrokerContext) -> NamespaceRegions {
    let regions = core.directory.namespace(namespace).into_iter().flat_map(|policies| &policies.replication_clusters);
    let record = core.primary_record(namespace);
    NamespaceRegions {
        primary: record.map(|record| (record.term, record.step)),
        failed_over_ms: record.filter(|record| record.failed_over).and_then(|record| record.changed_ms),
        regions: regions.map(ToString::to_string).collect(),
    }
}
