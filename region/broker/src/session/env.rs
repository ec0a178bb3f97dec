//! [`SessionEnv`]: the lower components that every part of a session uses, and the checks that several requests share.

use crate::ownership::check::OwnershipCheck;
use crate::registrar::Registrar;
use crate::router::TopicRouter;
use crate::session::table::{Phase, Session, Sessions};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::{BrokerEffect, ClientEffect, ConnId};
use base::{Now, TopicName};
use std::collections::BTreeMap;
use tenancy::Authorization;
use tenancy::accounts::Growth;
use topic::call::ClientHandle;
use topic::log::replay::CreateTopic;

/// The environment of the session components while they handle one input.
pub(crate) struct SessionEnv<'a> {
    pub now: Now,
    pub sessions: &'a mut Sessions,
    pub schemas: &'a mut Registrar,
    pub router: TopicRouter<'a>,
}

impl SessionEnv<'_> {
    /// The role that owns the transactions of a connection; `None` without authorization.
    pub(crate) fn txn_role(&self, conn: ConnId) -> Option<String> {
        self.checked_caller(conn).map(|caller| caller.original.unwrap_or(caller.principal).owner_name())
    }

    /// `None` without authorization.
    pub(crate) fn checked_caller(&self, conn: ConnId) -> Option<tenancy::Caller<'_>> {
        self.sessions.get(&conn)?.caller().filter(|_| self.router.core.authorization != Authorization::Off)
    }

    /// Cancels producers and consumers that closed before they reached their topics.
    pub(crate) fn cancel_pending(&mut self, has_ended: impl Fn(ClientHandle) -> bool) {
        self.schemas.cancel_pending(&has_ended);
        self.router.bundles.drop_held(has_ended);
    }

    pub(crate) fn reject_malformed(&mut self, conn: ConnId, reason: &str) {
        self.reject_connection(conn, ErrorCode::Failed, &format!("malformed frame: {reason}"));
    }

    /// Charges a partly received request or a large listing, and closes its connection if the tenant has no memory for it.
    pub(crate) fn charge_buffer(&mut self, conn: ConnId, bytes: usize) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        let idle_bytes = session.idle_bytes();
        let Some(memory) = &mut session.memory else { return };
        // Only the tenant's other memory decides, so that one message of any size can arrive.
        memory.set(idle_bytes);
        if bytes > 0
            && !memory.account().allows(Growth::Traffic)
            && let Err(text) = memory.account().check(Growth::Client, self.now.mono)
        {
            return self.reject_connection(conn, ErrorCode::TooMany, &text);
        }
        memory.set(idle_bytes + bytes);
    }

    /// Sends an unsolicited error and closes the connection.
    pub(crate) fn reject_connection(&mut self, conn: ConnId, code: ErrorCode, text: &str) {
        self.router.out.emit(conn, ClientEvent::ConnectionError { code, text: text.to_owned() });
        self.end_connection(conn, text);
    }

    pub(crate) fn end_connection(&mut self, conn: ConnId, reason: &str) {
        if let Some(session) = self.sessions.get_mut(&conn) {
            if matches!(session.phase, Phase::Closing) {
                return;
            }
            session.phase = Phase::Closing;
            self.sessions.record_closing(conn);
            self.router.out.effect(BrokerEffect::Client(ClientEffect::Close { conn, reason: reason.to_owned() }));
        }
    }

    /// Denied requests, and those of super users and hosts, do not count against the tenant's rate.
    pub(crate) fn take_lookup(
        &mut self,
        conn: ConnId,
        name: &Result<TopicName, BrokerError>,
    ) -> Result<(), BrokerError> {
        let name = name.as_ref().ok().filter(|_| !self.is_super_user(conn) && !self.sessions.is_host(conn));
        // A connection that only looks topics up meets no other limit on clients.
        if let Some(name) = name
            && let Some(Session { memory: Some(memory), tenants, .. }) = self.sessions.get(&conn)
            && tenants.is_empty()
            && tenancy::FunctionTopic::of(name).is_none()
            && let Err(text) = memory.account().check(Growth::Client, self.now.mono)
        {
            self.reject_connection(conn, ErrorCode::TooMany, &text);
            return Err((ErrorCode::NotReady, text));
        }
        name.map_or(Ok(()), |name| self.router.limits.take_lookup(self.now, name, &self.router.core.directory))
    }

    /// Precedes the response that something does not exist, on which clients give up. A region on empty disks cannot know that.
    pub(crate) fn require_complete(&self, namespace: &base::NamespaceName) -> Result<(), BrokerError> {
        if self.router.core.emptied.contains(namespace) {
            return Err((ErrorCode::NotReady, context::primary::Routing::Emptied.reason(namespace, true)));
        }
        Ok(())
    }

    pub(crate) fn require_namespace(&self, name: &TopicName) -> Result<(), BrokerError> {
        if self.router.core.directory.namespace(name.namespace()).is_some() {
            return Ok(());
        }
        self.require_complete(name.namespace())?;
        Err((ErrorCode::TopicNotFound, format!("namespace {} does not exist; create it first", name.namespace())))
    }

    /// Whether a topic may be opened, and what to do when it does not exist.
    ///
    /// # Errors
    /// `TopicNotFound`, or the limit that a new topic would exceed.
    pub(crate) fn creation_rule(
        &self,
        name: &TopicName,
        may_create: bool,
        check: OwnershipCheck,
    ) -> Result<CreateTopic, BrokerError> {
        self.require_namespace(name)?;
        self.router.bundles.require_owned(self.router.core, name)?;
        let directory = &self.router.core.directory;
        let exists = directory.has_topic(name) || self.router.topics.by_name.contains_key(name);
        if exists && name.is_persistent() {
            return Ok(CreateTopic::Never);
        }
        let fresh = CreateTopic::IfAbsent { properties: BTreeMap::new() };
        if self.router.core.is_existing_partition(name) {
            return Ok(fresh);
        }
        let policies = directory.effective_of_namespace(name.namespace());
        // A worker or host that reconnects must not bring a deleted system topic back.
        let may_create =
            may_create && tenancy::FunctionTopic::of(name).is_none() && tenancy::ServiceTopic::of(name).is_none();
        let allowed = may_create && policies.as_ref().is_some_and(|p| p.auto_topic_creation.allow_auto_topic_creation);
        if exists {
            // An idle non-persistent topic may be closing right now.
            return Ok(if allowed { fresh } else { CreateTopic::Never });
        }
        if directory.partitions(name).is_some_and(|count| count > 0) {
            let text = format!("topic {name} is partitioned; use its partitions");
            return Err((ErrorCode::NotAllowed, text));
        }
        if !allowed {
            self.require_complete(name.namespace())?;
            return Err((ErrorCode::TopicNotFound, format!("Topic {name} does not exist; create it first")));
        }
        if self.router.core.is_surplus_partition(name) {
            return Err(self.surplus_partition_error(name, check));
        }
        let missing = |reason: &str| {
            // Clients give up on `TopicNotFound`, so it needs a view that was checked against the store.
            let code = if check == OwnershipCheck::Done { ErrorCode::TopicNotFound } else { ErrorCode::NotReady };
            Err((code, format!("Topic {name} does not exist: {} {reason}", name.partitioned())))
        };
        if self.router.core.is_deleted_partition(name) {
            return missing("was deleted; create it again first");
        }
        if self.router.core.is_partition_of_plain_topic(name) {
            return missing("has no partitions; restart the client, or create a separate topic with the admin API");
        }
        self.router.check_topic_limits(name, 1)?;
        Ok(fresh)
    }

    /// The error for a partition index beyond the count; retriable if the partition may have just been added.
    fn surplus_partition_error(&self, name: &TopicName, check: OwnershipCheck) -> BrokerError {
        let topic = name.partitioned();
        let count = self.router.core.directory.partitions(&topic).unwrap_or(0);
        let text = format!("topic {topic} has {count} partitions, from 0, and {name} is none of them");
        match check {
            OwnershipCheck::Done => (ErrorCode::NotAllowed, format!("{text}: raise their number first")),
            OwnershipCheck::NotDone | OwnershipCheck::Failed => {
                (ErrorCode::NotReady, format!("{text} as far as this node knows: try again"))
            }
        }
    }
}
