//! Schema registration: a version is stored in the metadata before any client learns it.
//!
//! Clients submit a schema with a producer or consumer, or on its own; so does the admin API. The waiting request is returned as
//! [`Registered`]: at once if the check is short and the schema is known, otherwise after more slices of the check or after the
//! metadata write.
//!
//! **Invariants**
//! - I1  each request is returned once, with a version or an error.
//! - I2  a version is written once: the loser of a race takes the winner's version if the schema is the same, otherwise the next.
//! - I3  all checks of one step share a budget of [`STEP_WORK`].
//! - I4  versions that are being written count towards the tenant's quotas.
//! - I5  a client's schema is refused only after the view has been brought up to date: another node may just have changed a policy.
//!
//! **Out of scope**  The stored schemas ([`schema::SchemaRegistry`]), permission to register (`session::schema`).

mod check;
mod queue;

use crate::ownership::check::refresh_key;
use crate::pending_meta::PendingMeta;
use api::admin_command::SchemaVerdict;
use api::event::{BrokerError, ErrorCode};
use api::io::{AdminId, ConnId};
use base::{Mono, Now, RequestId, TenantName, TopicName};
use bytes::Bytes;
use check::SchemaCheck;
use context::BrokerContext;
use context::outbox::Outbox;
use context::owners::Component;
use context::schema;
use meta_api::{Compare, MetaRequest, MetaResponse, VALUE_BYTES_MAX, Write};
use prost::Message;
use queue::FairQueue;
use schemas::Budget;
use std::task::Poll;
use std::time::Duration;
use tenancy::accounts::Growth;
use tenancy::{SchemaCompatibility, keys};
use topic::call::{ClientHandle, TopicCall};
use topic::log::replay::CreateTopic;
use wire::pulsar::Schema;

/// Largest schema definition, in bytes.
const SCHEMA_BYTES_MAX: usize = 512 * 1024;
/// Maximum number of concurrent writes, over all tenants.
const WRITES_MAX: usize = 10_000;
/// The work of one step: about a millisecond.
const STEP_WORK: usize = 128 * 1024;
/// The work that a request costs besides its check.
const REQUEST_WORK: usize = 256;
/// A request that is not checked within this time is refused. Clients give up after 30 seconds.
const CHECK_TIME_MAX: Duration = Duration::from_secs(25);

/// The request that continues once the version is known.
#[derive(Debug)]
pub(crate) enum SchemaWait {
    /// A producer or consumer.
    Call {
        create: CreateTopic,
        call: TopicCall,
    },
    Respond {
        conn: ConnId,
        request_id: u64,
    },
    /// A request of the admin API; a dry run writes nothing.
    Admin {
        id: AdminId,
        is_dry_run: bool,
        version_min: u64,
    },
    /// The producer or consumer was closed meanwhile.
    Cancelled,
}

impl SchemaWait {
    /// The producer or consumer being created.
    fn handle(&self) -> Option<ClientHandle> {
        if let Self::Call { call, .. } = self { call.handle() } else { None }
    }

    fn is_consumer(&self) -> bool {
        matches!(self, Self::Call { call: TopicCall::Subscribe(_), .. })
    }
}

/// A finished registration, with the request to continue.
#[derive(Debug)]
pub(crate) struct Registered {
    pub topic: TopicName,
    pub then: SchemaWait,
    /// [`SchemaVerdict::Compatible`]: nothing was written, and no version is needed.
    pub outcome: Result<SchemaVerdict, BrokerError>,
    /// Set when a version was added that Apache Pulsar would refuse.
    pub warning: Option<String>,
}

/// A schema submitted by a client.
#[derive(Debug)]
pub(crate) struct SchemaSubmission {
    pub topic: TopicName,
    pub schema: Schema,
    /// Whether the client may add a version.
    pub permission: Result<(), BrokerError>,
    pub then: SchemaWait,
}

impl SchemaSubmission {
    fn finish(self, outcome: Result<SchemaVerdict, BrokerError>) -> Registered {
        Registered { topic: self.topic, then: self.then, outcome, warning: None } // I1
    }

    fn check_size(&self) -> Result<(), BrokerError> {
        let bytes = self.schema.schema_data.len();
        if bytes > SCHEMA_BYTES_MAX {
            return Err((
                ErrorCode::IncompatibleSchema,
                format!("a schema has at most {SCHEMA_BYTES_MAX} bytes, this one {bytes}"),
            ));
        }
        Ok(())
    }
}

/// An admitted request.
#[derive(Debug)]
struct QueuedCheck {
    new: SchemaSubmission,
    /// The size of its schema.
    bytes: u64,
    check: SchemaCheck,
    expires: Mono,
    /// The view has every change from before the request (I5). The admin API waits for that itself.
    is_view_current: bool,
}

/// A request that waits for the metadata store.
#[derive(Debug)]
enum Pending {
    Write(Box<PendingWrite>),
    /// It would be refused, and is checked again once the view is current (I5).
    Refresh(Box<QueuedCheck>),
}

impl Pending {
    fn into_request(self) -> QueuedCheck {
        match self {
            Self::Write(write) => write.request,
            Self::Refresh(request) => *request,
        }
    }

    fn request_mut(&mut self) -> &mut QueuedCheck {
        match self {
            Self::Write(write) => &mut write.request,
            Self::Refresh(request) => request,
        }
    }
}

/// A version that is being written.
#[derive(Debug)]
struct PendingWrite {
    request: QueuedCheck,
    version: u64,
    key: String,
    value: Bytes,
    warning: Option<String>,
}

/// The schemas that are being registered.
pub(crate) struct Registrar {
    queue: FairQueue<QueuedCheck>,
    pending: PendingMeta<Pending>,
    /// The time of the current step, and what is left of its budget.
    step: Mono,
    budget: Budget,
}

impl Registrar {
    pub(crate) fn new() -> Self {
        Self {
            queue: FairQueue::new(),
            pending: PendingMeta::new(Component::Schemas.id(), WRITES_MAX),
            step: Mono::default(),
            budget: Budget::new(STEP_WORK),
        }
    }

    /// Registers a schema unless it is known.
    pub(crate) fn register(
        &mut self,
        now: Now,
        new: SchemaSubmission,
        core: &BrokerContext,
        out: &mut Outbox,
    ) -> Option<Registered> {
        if !schema::is_registrable(&new.schema) && !matches!(new.then, SchemaWait::Admin { .. }) {
            return Some(new.finish(Ok(SchemaVerdict::Compatible)));
        }
        // A consumer may read with a larger schema, up to the size of a command.
        if let (Err(error), false) = (new.check_size(), new.then.is_consumer()) {
            return Some(new.finish(Err(error)));
        }
        let bytes = new.schema.encoded_len() as u64;
        if !self.queue.admit(new.topic.tenant(), bytes) {
            let error = too_many(&new.topic);
            return Some(new.finish(Err(error)));
        }
        let check = SchemaCheck::new(new.then.is_consumer());
        let expires = now.mono + CHECK_TIME_MAX;
        let is_view_current = matches!(new.then, SchemaWait::Admin { .. });
        self.submit(now, QueuedCheck { new, bytes, check, expires, is_view_current }, core, out)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        (!self.queue.is_idle()).then_some(self.step)
    }

    /// Runs a slice of the waiting checks.
    pub(crate) fn on_deadline(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) -> Vec<Registered> {
        self.step = now.mono;
        self.budget = Budget::new(STEP_WORK);
        let mut finished = Vec::new();
        while !self.budget.is_spent()
            && let Some(request) = self.queue.pop()
        {
            finished.extend(self.run(now, request, core, out));
        }
        finished
    }

    /// Starts a check now, unless the tenant has earlier ones.
    fn submit(&mut self, now: Now, request: QueuedCheck, core: &BrokerContext, out: &mut Outbox) -> Option<Registered> {
        if self.step != now.mono {
            self.step = now.mono;
            self.budget = Budget::new(STEP_WORK); // I3
        }
        let tenant = request.new.topic.tenant().clone();
        if self.queue.has_waiting(&tenant) {
            self.queue.push(&tenant, request, false);
            return None;
        }
        self.run(now, request, core, out)
    }

    fn run(
        &mut self,
        now: Now,
        mut request: QueuedCheck,
        core: &BrokerContext,
        out: &mut Outbox,
    ) -> Option<Registered> {
        self.budget.spend(REQUEST_WORK);
        let QueuedCheck { new, check, expires, .. } = &mut request;
        if now.mono >= *expires || matches!(new.then, SchemaWait::Cancelled) {
            let text = format!(
                "the schema of topic {} was not checked within {} s: try again, or delete old versions",
                new.topic,
                CHECK_TIME_MAX.as_secs()
            );
            return self.finish(request, Err((ErrorCode::NotReady, text)));
        }
        let strategy = strategy_of(&new.topic, core);
        let versions = core.schemas.versions(&new.topic).unwrap_or(&schema::NO_VERSIONS);
        let Poll::Ready(result) = check.advance(&new.schema, versions, strategy, &mut self.budget) else {
            let tenant = new.topic.tenant().clone();
            self.queue.push(&tenant, request, true);
            return None;
        };
        let topic = &new.topic;
        let is_dry_run = matches!(new.then, SchemaWait::Admin { is_dry_run: true, .. });
        let result = match result {
            SchemaVerdict::Compatible if !check.only_reads() && !is_dry_run => {
                return self.write(now, request, core, out);
            }
            SchemaVerdict::Incompatible(reason) if check.only_reads() => {
                SchemaVerdict::Incompatible(format!("topic {topic} cannot be read with this schema: {reason}"))
            }
            SchemaVerdict::Incompatible(reason) => SchemaVerdict::Incompatible(format!(
                "topic {topic} does not take this schema: {reason}; the topic's schema compatibility strategy is {}",
                schema::name_of(strategy)
            )),
            other => return self.finish(request, Ok(other)),
        };
        self.refuse(request, Ok(result), core, out)
    }

    /// Returns the refusal, unless the view may be stale (I5).
    fn refuse(
        &mut self,
        mut request: QueuedCheck,
        refusal: Result<SchemaVerdict, BrokerError>,
        core: &BrokerContext,
        out: &mut Outbox,
    ) -> Option<Registered> {
        let Some(key) = refresh_key(core).filter(|_| !request.is_view_current) else {
            return self.finish(request, refusal);
        };
        request.is_view_current = true;
        request.check = SchemaCheck::new(request.new.then.is_consumer());
        let tenant = request.new.topic.tenant().clone();
        self.send(tenant, MetaRequest::Get { key }, Pending::Refresh(Box::new(request)), out)
    }

    /// Returns the request if too many wait for the metadata store.
    fn send(
        &mut self,
        tenant: TenantName,
        request: MetaRequest,
        then: Pending,
        out: &mut Outbox,
    ) -> Option<Registered> {
        let unsent = self.pending.send_for(Some(tenant), request, then, out).err()?.into_request();
        let error = too_many(&unsent.new.topic);
        self.finish(unsent, Err(error))
    }

    fn finish(&mut self, request: QueuedCheck, outcome: Result<SchemaVerdict, BrokerError>) -> Option<Registered> {
        self.queue.release(request.new.topic.tenant(), request.bytes);
        Some(request.new.finish(outcome))
    }

    fn write(
        &mut self,
        now: Now,
        mut request: QueuedCheck,
        core: &BrokerContext,
        out: &mut Outbox,
    ) -> Option<Registered> {
        let warning = request.check.warning().map(|reason| {
            let topic = &request.new.topic;
            let reason = reason.replace(char::is_control, "?");
            format!("topic {topic} accepted a schema that Apache Pulsar refuses and Java clients may fail to parse: {reason}")
        });
        // Frees the parsed definition. After a conflict the check starts over.
        request.check = SchemaCheck::new(request.new.then.is_consumer());
        let new = &request.new;
        let shared = core.region_if_replicated(&new.topic);
        let version = core.schemas.next_version(&new.topic, shared).max(match new.then {
            SchemaWait::Admin { version_min, .. } if shared.is_none() => version_min,
            _ => 0,
        });
        let key = keys::schema_version_key(&new.topic, version);
        let value = schema::encode(&new.schema, now.wall_ms);
        self.budget.spend(value.len() / 16);
        let bytes = schema::stored_bytes(&key, &value);
        let allowed = self.check_new(new, core).and_then(|()| check_record(value.len()));
        let allowed = allowed.and_then(|()| {
            core.check_growth(now.mono, &new.topic, Growth::Memory).map_err(|text| (ErrorCode::NotAllowed, text))
        });
        if let Err(error) = allowed.and_then(|()| self.check_quotas(new, &key, bytes, core)) {
            // A consumer that may not register reads with the existing schema.
            if new.then.is_consumer() {
                return self.finish(request, Ok(SchemaVerdict::Compatible));
            }
            return self.refuse(request, Err(error), core, out);
        }
        let tenant = new.topic.tenant().clone();
        let namespace = keys::namespace_key(new.topic.namespace());
        let compare = vec![Compare::Exists { key: namespace }, Compare::Absent { key: key.clone() }]; // I2
        let txn = MetaRequest::Txn { compare, writes: vec![Write::Put { key: key.clone(), value: value.clone() }] };
        let write = PendingWrite { request, version, key: key.clone(), value, warning };
        if let Some(refused) = self.send(tenant.clone(), txn, Pending::Write(Box::new(write)), out) {
            return Some(refused);
        }
        self.queue.reserve(&tenant, key, bytes); // I4
        None
    }

    /// Handles a response of the metadata store.
    pub(crate) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        core: &mut BrokerContext,
        out: &mut Outbox,
    ) -> Option<Registered> {
        match self.pending.take(id)? {
            Pending::Write(write) => self.finish_write(now, *write, response, core, out),
            Pending::Refresh(request) if matches!(response, MetaResponse::Value(_)) => {
                self.submit(now, *request, core, out)
            }
            Pending::Refresh(request) => {
                let topic = &request.new.topic;
                let text = format!(
                    "the schema of topic {topic} is not checked, because the metadata is unavailable; try again"
                );
                self.finish(*request, Err((ErrorCode::NotReady, text)))
            }
        }
    }

    fn finish_write(
        &mut self,
        now: Now,
        write: PendingWrite,
        response: MetaResponse,
        core: &mut BrokerContext,
        out: &mut Outbox,
    ) -> Option<Registered> {
        let PendingWrite { request, version, key, value, warning } = write;
        let topic = &request.new.topic;
        self.queue.unreserve(topic.tenant(), &key);
        let outcome = match response {
            MetaResponse::Committed { .. } => {
                core.schemas.apply(&key, Some(&value));
                if let Some(text) = warning.clone() {
                    out.alarm(text);
                }
                let registered = self.finish(request, Ok(SchemaVerdict::Registered(version)));
                return registered.map(|registered| Registered { warning, ..registered });
            }
            // Lost a race with a concurrent registration (I2).
            MetaResponse::Conflict { index: 1, actual } => {
                core.schemas.apply(&key, actual.as_ref().map(|versioned| versioned.value.as_ref()));
                return self.submit(now, request, core, out);
            }
            MetaResponse::Conflict { .. } if matches!(request.new.then, SchemaWait::Admin { .. }) => {
                Err((ErrorCode::TopicNotFound, format!("Namespace {} does not exist", topic.namespace())))
            }
            other => Err((ErrorCode::NotReady, format!("the schema of topic {topic} could not be stored: {other:?}"))),
        };
        self.finish(request, outcome)
    }

    /// Checks that the topic accepts a new schema version.
    fn check_new(&self, new: &SchemaSubmission, core: &BrokerContext) -> Result<(), BrokerError> {
        new.permission.clone()?;
        new.check_size()?;
        let is_update = !core.schemas.is_empty(&new.topic) && !matches!(new.then, SchemaWait::Admin { .. });
        if is_update && core.directory.effective(&new.topic).is_some_and(|policies| !policies.allow_auto_update_schema)
        {
            let text = format!("Schema not found and schema auto updating is disabled on topic {}", new.topic);
            return Err((ErrorCode::IncompatibleSchema, text));
        }
        Ok(())
    }

    /// Whether the tenant has room for a version of `bytes` under `key`.
    fn check_quotas(
        &self,
        new: &SchemaSubmission,
        key: &str,
        bytes: u64,
        core: &BrokerContext,
    ) -> Result<(), BrokerError> {
        let topic = &new.topic;
        let tenant = new.topic.tenant();
        let Some(info) = core.directory.tenant(tenant) else { return Ok(()) };
        let (writing, writing_bytes) = self.queue.reserved_except(tenant, key);
        let schemas = core.schemas.usage_of_tenant(tenant);
        let used = core.usage.of(tenant).map_or(0, |usage| usage.stored_bytes()) + schemas.bytes + writing_bytes;
        if let Some(limit) = info.max_stored_bytes.filter(|limit| *limit > 0 && used + bytes > *limit) {
            let text = format!(
                "ProducerBlockedQuotaExceededException: a schema of {bytes} bytes for topic {topic} would exceed the limit \
                 maxStoredBytes of tenant {tenant}, which stores {used} of {limit} bytes: delete topics, erase schemas with \
                 --force, or have a super user raise it: meridian admin tenants update {tenant} --quota stored-bytes=N"
            );
            return Err((ErrorCode::BacklogQuotaExceeded, text));
        }
        // A client's topic has passed the limit on topics already; the admin API takes schemas for any name.
        let is_new_name = matches!(new.then, SchemaWait::Admin { .. })
            && core.schemas.is_empty(topic)
            && !(core.directory.has_topic(topic) || core.directory.exists_in_other_domain(topic))
            && core.directory.partitions(&topic.partitioned()).is_none();
        if let Some(limit) = info.max_topics.filter(|limit| is_new_name && schemas.topics + writing >= *limit as usize)
        {
            let text = format!(
                "topic {topic} does not exist, and tenant {tenant} has schemas for as many topics as its limit maxTopics of \
                 {limit}: create the topic first, erase schemas with --force, or raise the limit"
            );
            return Err((ErrorCode::TooMany, text));
        }
        Ok(())
    }

    /// Cancels the registrations of producers and consumers that have closed.
    pub(crate) fn cancel_pending(&mut self, has_ended: impl Fn(ClientHandle) -> bool) {
        let pending = self.pending.values_mut().map(Pending::request_mut);
        for request in self.queue.waiting_mut().chain(pending) {
            if request.new.then.handle().is_some_and(&has_ended) {
                request.new.then = SchemaWait::Cancelled;
            }
        }
    }
}

/// Whether a version fits into a metadata record. The store's own refusal would look like a fault that a retry can cure.
fn check_record(bytes: usize) -> Result<(), BrokerError> {
    if bytes > VALUE_BYTES_MAX {
        let limit = format!("a schema with its name and properties has at most {VALUE_BYTES_MAX} bytes");
        return Err((
            ErrorCode::IncompatibleSchema,
            format!("{limit}, this one {bytes}: shorten the name or the properties"),
        ));
    }
    Ok(())
}

fn too_many(topic: &TopicName) -> BrokerError {
    (ErrorCode::NotReady, format!("too many schemas are being registered to accept that of topic {topic}; try again"))
}

fn strategy_of(topic: &TopicName, core: &BrokerContext) -> SchemaCompatibility {
    core.directory.effective(topic).map_or(SchemaCompatibility::Full, |policies| policies.schema_compatibility)
}

#[cfg(test)]
mod tests;
