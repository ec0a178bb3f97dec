//! Authorization of client requests, for all protocols.

use crate::session::env::SessionEnv;
use crate::session::table::{HostRoute, Session};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::hosted::{HostEvent, ServiceEvent, ServiceInput};
use api::io::{BrokerEffect, ConnId};
use auth::{AuditCaller, AuditEvent};
use base::{SubscriptionName, TopicName};
use tenancy::{Denied, Object, Operation};

/// The audit log's code for a missing permission; Pulsar's name for it.
const DENIED: &str = "AuthorizationError";

impl SessionEnv<'_> {
    /// Checks a permission without writing an audit event.
    ///
    /// # Errors
    /// The role, the operation and the missing grant.
    pub(crate) fn check_permission(
        &self,
        conn: ConnId,
        operation: Operation,
        object: Object<'_>,
    ) -> Result<(), Denied> {
        let caller = self.sessions.get(&conn).and_then(Session::caller);
        tenancy::authorize(&self.router.core.directory, caller, &self.router.core.authorization, operation, object)
    }

    /// Ignores a suspension, and writes no audit event.
    pub(crate) fn is_permitted(&self, conn: ConnId, operation: Operation, object: Object<'_>) -> bool {
        let core = &self.router.core;
        let caller = self.sessions.get(&conn).and_then(Session::caller);
        tenancy::is_permitted(&core.directory, caller, &core.authorization, operation, object)
    }

    pub(crate) fn may_auto_create(&self, conn: ConnId, topic: &TopicName) -> bool {
        self.is_permitted(conn, Operation::AutoCreateTopic, Object::Topic(topic))
    }

    /// False where authorization is off.
    pub(crate) fn is_super_user(&self, conn: ConnId) -> bool {
        self.router.core.authorization.is_super_user(self.sessions.get(&conn).and_then(|session| session.caller()))
    }

    /// # Errors
    /// `Unauthorized` with the role, the operation and the missing grant; also written to the audit log.
    pub(crate) fn authorize(
        &mut self,
        conn: ConnId,
        operation: Operation,
        object: Object<'_>,
    ) -> Result<(), BrokerError> {
        self.check_permission(conn, operation, object).map_err(|denied| {
            self.audit_denied(conn, operation, &denied);
            (ErrorCode::Unauthorized, denied.to_string())
        })
    }

    /// Writes a denied operation to the audit log.
    pub(crate) fn audit_denied(&mut self, conn: ConnId, operation: Operation, denied: &Denied) {
        if let Some(session) = self.sessions.get(&conn) {
            let caller = session.audit_caller();
            let target = (operation.audit_name(), denied.object());
            let event = AuditEvent::denied(&session.info.peer, caller, target, DENIED, &denied.to_string());
            self.router.out.effect(BrokerEffect::Audit(Box::new(event)));
        }
    }

    /// Writes a rejected or revoked authentication to the audit log.
    pub(crate) fn audit_auth_failure(&mut self, conn: ConnId, caller: AuditCaller, reason: &str) {
        if let Some(session) = self.sessions.get(&conn) {
            let event = AuditEvent::login_failed(&session.info.peer, caller, reason);
            self.router.out.effect(BrokerEffect::Audit(Box::new(event)));
        }
    }

    /// Audits a failed authentication, and closes the connection.
    pub(crate) fn reject_auth(&mut self, conn: ConnId, caller: AuditCaller, code: ErrorCode, reason: &str) {
        self.audit_auth_failure(conn, caller, reason);
        self.reject_connection(conn, code, reason);
    }

    /// Called before a client with revoked credentials is closed, so that its service does not publish its will.
    pub(crate) fn notify_host_of_revocation(&mut self, conn: ConnId) {
        match self.sessions.get(&conn).and_then(|session| session.host_route) {
            Some(HostRoute::Connection) => {
                self.router.out.emit(conn, ClientEvent::Service(ServiceEvent::CredentialsRevoked))
            }
            Some(HostRoute::Direct(host)) => {
                let event = HostEvent::Client(conn, ServiceInput::CredentialsRevoked);
                self.router.out.emit(host, ClientEvent::Host(Box::new(event)));
            }
            None => (),
        }
    }

    /// Assigns a connection to the tenant of a topic that it was authorized for.
    pub(super) fn set_class(&mut self, conn: ConnId, topic: &TopicName) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        session.last_authorized = self.now.mono;
        if self.router.core.directory.namespace(topic.namespace()).is_some() {
            session.topic = Some(topic.clone());
        }
        self.assign_to_tenant(conn, topic.tenant());
    }

    /// Parses a topic name and authorizes the operation.
    ///
    /// # Errors
    /// `InvalidName`, `Unauthorized`, or `NotAllowed` for the topic of a coordinator.
    pub(crate) fn authorize_topic(
        &mut self,
        conn: ConnId,
        text: &str,
        operation: Operation,
    ) -> Result<TopicName, BrokerError> {
        let name = parse_topic(text)?;
        // Also for a missing tenant, so that clients cannot discover which tenants exist.
        if let Err(denied) = self.authorize(conn, operation, Object::Topic(&name)) {
            // If only a suspension denies it, the connection is that tenant's, and is closed with the others.
            if self.is_permitted(conn, operation, Object::Topic(&name)) {
                self.assign_to_tenant(conn, name.tenant());
            }
            return Err(denied);
        }
        if name.is_group_coordinator() && operation != Operation::Lookup {
            return Err((ErrorCode::NotAllowed, api::group::reserved_for_coordinator(&name)));
        }
        if name.records_transactions() && operation != Operation::Lookup {
            return Err((ErrorCode::NotAllowed, api::commit_log::reserved(&name)));
        }
        if !name.is_coordinator() {
            self.set_class(conn, &name);
        } else if operation == Operation::Produce {
            return Err((ErrorCode::NotAllowed, api::txn::reserved_for_coordinator(&name)));
        }
        Ok(name)
    }

    /// Like [`Self::authorize_topic`], for consuming from a subscription. A bad subscription name has code 16, as in Pulsar.
    ///
    /// # Errors
    /// The same, and `ProducerBusy` (sic) for a bad subscription name.
    pub(crate) fn authorize_subscription(
        &mut self,
        conn: ConnId,
        topic: &str,
        subscription: &str,
        is_reader: bool,
    ) -> Result<(TopicName, SubscriptionName), BrokerError> {
        let name = parse_topic(topic)?;
        let subscription =
            SubscriptionName::parse(subscription).map_err(|error| (ErrorCode::ProducerBusy, error.to_string()))?;
        self.authorize(conn, Operation::Consume, consumed(&name, &subscription, is_reader))?;
        if name.is_coordinator() {
            return Err((ErrorCode::NotAllowed, api::txn::reserved_for_coordinator(&name)));
        }
        if name.is_group_coordinator() {
            return Err((ErrorCode::NotAllowed, api::group::reserved_for_coordinator(&name)));
        }
        if name.records_transactions() {
            return Err((ErrorCode::NotAllowed, api::commit_log::reserved(&name)));
        }
        self.set_class(conn, &name);
        Ok((name, subscription))
    }
}

/// On a non-persistent topic, a reader can join any subscription.
pub(super) fn consumed<'a>(topic: &'a TopicName, name: &'a SubscriptionName, is_reader: bool) -> Object<'a> {
    if is_reader && topic.is_persistent() { Object::Reader(topic, name) } else { Object::Subscription(topic, name) }
}

pub(crate) fn parse_topic(text: &str) -> Result<TopicName, BrokerError> {
    if let Some(Ok(name)) = text.strip_prefix("topic://").map(TopicName::parse) {
        return Err((
            ErrorCode::InvalidName,
            format!("{text} is a scalable topic, which Meridian does not support; use {name}"),
        ));
    }
    TopicName::parse(text).map_err(|error| (ErrorCode::InvalidName, error.to_string()))
}
